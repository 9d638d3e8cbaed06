/* The lexer of the key proof. Each function `…_size` measures what begins its text. */
#include "modules/lua/tokens.h"

#include <ctype.h>
#include <string.h>

/* 0 behind the end. */
static int byte_at(struct gf_bytes text, size_t index)
{
    return index < text.size ? (unsigned char)text.data[index] : 0;
}

static struct gf_bytes bytes_pop(struct gf_bytes *rest, size_t size)
{
    struct gf_bytes front = {.data = rest->data, .size = size < rest->size ? size : rest->size};

    rest->data += front.size;
    rest->size -= front.size;
    return front;
}

/* The size of a bracket like [==[ or ]==] at `index`; or 0. */
static size_t bracket_at(struct gf_bytes text, size_t index, int bracket)
{
    size_t size = 1;

    if (byte_at(text, index) != bracket)
        return 0;
    while (byte_at(text, index + size) == '=')
        size++;
    return byte_at(text, index + size) == bracket ? size + 1 : 0;
}

static size_t long_string_size(struct gf_bytes text)
{
    size_t bracket_size = bracket_at(text, 0, '[');
    size_t size = bracket_size;

    while (size < text.size && bracket_at(text, size, ']') != bracket_size)
        size++;
    return size + bracket_size;
}

static size_t line_size(struct gf_bytes text)
{
    size_t size = 0;

    while (size < text.size && text.data[size] != '\n' && text.data[size] != '\r')
        size++;
    return size;
}

static size_t word_size(struct gf_bytes text, size_t size)
{
    while (isalnum(byte_at(text, size)) || byte_at(text, size) == '_')
        size++;
    return size;
}

static size_t number_size(struct gf_bytes text)
{
    size_t size = 0;

    while (isdigit(byte_at(text, size)) || byte_at(text, size) == '.')
        size++;
    if (tolower(byte_at(text, size)) == 'e' &&
        (byte_at(text, size + 1) == '+' || byte_at(text, size + 1) == '-'))
        size += 2;
    return word_size(text, size);
}

static size_t symbol_size(struct gf_bytes text)
{
    if (text.data[0] == '.' && byte_at(text, 1) == '.')
        return byte_at(text, 2) == '.' ? 3 : 2;
    return byte_at(text, 1) == '=' && strchr("=~<>", text.data[0]) ? 2 : 1;
}

static void spaces_skip(struct gf_bytes *rest)
{
    for (;;) {
        while (isspace(byte_at(*rest, 0)))
            bytes_pop(rest, 1);
        if (byte_at(*rest, 0) != '-' || byte_at(*rest, 1) != '-')
            return;
        bytes_pop(rest, 2);
        bytes_pop(rest, bracket_at(*rest, 0, '[') ? long_string_size(*rest) : line_size(*rest));
    }
}

static struct gf_lua_token quoted_pop(struct gf_bytes *rest)
{
    struct gf_lua_token token = {.kind = GF_LUA_TOKEN_STRING};
    char quote = bytes_pop(rest, 1).data[0];
    size_t size = 0;

    for (; size < rest->size && rest->data[size] != quote; size++) {
        if (rest->data[size] == '\\') {
            token.kind = GF_LUA_TOKEN_LITERAL;
            size++;
        }
    }
    token.text = bytes_pop(rest, size);
    bytes_pop(rest, 1);
    return token;
}

static struct gf_lua_token token_pop(struct gf_bytes *rest, enum gf_lua_token_kind kind,
                                     size_t size)
{
    return (struct gf_lua_token){.kind = kind, .text = bytes_pop(rest, size)};
}

struct gf_lua_token gf_lua_token_pop(struct gf_bytes *rest)
{
    int first;

    spaces_skip(rest);
    first = byte_at(*rest, 0);
    if (rest->size == 0)
        return (struct gf_lua_token){.kind = GF_LUA_TOKEN_END};
    if (first == '"' || first == '\'')
        return quoted_pop(rest);
    if (isalpha(first) || first == '_')
        return token_pop(rest, GF_LUA_TOKEN_WORD, word_size(*rest, 0));
    if (isdigit(byte_at(*rest, first == '.')))
        return token_pop(rest, GF_LUA_TOKEN_LITERAL, number_size(*rest));
    if (bracket_at(*rest, 0, '['))
        return token_pop(rest, GF_LUA_TOKEN_LITERAL, long_string_size(*rest));
    return token_pop(rest, GF_LUA_TOKEN_SYMBOL, symbol_size(*rest));
}
