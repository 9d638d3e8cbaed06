/* Writes requests, and takes replies apart. See resp.h. */
#include "shards/cluster/transport/resp.h"

#include <string.h>

#define COUNT_MAX (INT64_C(1) << 48) /* of bytes or elements; no sum of two overflows */

/* The first line of a string or an aggregate. Returns false: it is malformed. */
static bool count_take(struct gf_resp_scanner *scanner)
{
    struct gf_bytes digits = {.data = scanner->line + 1, .size = scanner->line_size - 2u};
    char type = scanner->line[0];
    int64_t count;

    if (!gf_bytes_parse_i64(digits, &count) || count < -1 || count > COUNT_MAX)
        return false;
    if (count == -1) {
        scanner->elements_left--;
        return type == '$' || type == '*';
    }
    scanner->ends_bulk = type == '$' || type == '=' || type == '!';
    if (scanner->ends_bulk)
        scanner->bytes_left = (uint64_t)count;
    else if (type == '|') /* attributes stand in front of their element */
        scanner->elements_left += 2 * (uint64_t)count;
    else
        scanner->elements_left += (uint64_t)(type == '%' ? 2 * count : count) - 1;
    return scanner->elements_left <= COUNT_MAX;
}

/* A line has ended. The scanner has it without its LF. Returns false: it is malformed. */
static bool line_take(struct gf_resp_scanner *scanner)
{
    if (scanner->ends_bulk) {
        scanner->ends_bulk = false;
        scanner->elements_left--;
        return scanner->line_size == 1;
    }
    switch (scanner->line[0]) {
    case '$':
    case '=':
    case '!':
    case '*':
    case '~':
    case '%':
    case '|':
    case GF_RESP_PUSH:
        return count_take(scanner);
    case '+':
    case '-':
    case ':':
    case ',':
    case '(':
    case '#':
    case '_':
    case GF_RESP_BOUNCE:
        scanner->elements_left--;
        return true;
    default:
        return false;
    }
}

static const char *line_scan(struct gf_resp_scanner *scanner, const char *at, const char *end)
{
    for (; at < end; at++) {
        if (*at == '\n' && scanner->last == '\r') {
            scanner->is_broken = !line_take(scanner);
            scanner->line_size = 0;
            scanner->last = 0;
            return at + 1;
        }
        if (scanner->line_size < sizeof(scanner->line))
            scanner->line[scanner->line_size++] = *at;
        scanner->last = *at;
    }
    return end;
}

size_t gf_resp_scan(struct gf_resp_scanner *scanner, struct gf_bytes bytes)
{
    const char *at = bytes.data;
    const char *end = at + bytes.size;

    if (scanner->elements_left == 0 && at < end)
        scanner->elements_left = 1;
    while (at < end && scanner->elements_left > 0 && !scanner->is_broken) {
        size_t size = (size_t)(end - at);

        size = size < scanner->bytes_left ? size : scanner->bytes_left;
        scanner->bytes_left -= size;
        at = line_scan(scanner, at + size, end);
    }
    return scanner->elements_left == 0 && !scanner->is_broken ? (size_t)(at - bytes.data) : 0;
}

/* Bytes of the first line, with its end. */
static size_t line_size(struct gf_bytes reply)
{
    const char *end = reply.size > 0 ? memchr(reply.data, '\n', reply.size) : NULL;

    return end ? (size_t)(end - reply.data) + 1 : reply.size;
}

int64_t gf_resp_number(struct gf_bytes reply)
{
    size_t size = line_size(reply);
    int64_t number;

    return size > 3 && gf_bytes_parse_i64((struct gf_bytes){reply.data + 1, size - 3}, &number)
               ? number
               : 0;
}

uint64_t gf_resp_count(struct gf_bytes reply)
{
    bool has_elements =
        gf_resp_is(reply, '*') || gf_resp_is(reply, '~') || gf_resp_is(reply, GF_RESP_PUSH);

    return has_elements && gf_resp_number(reply) > 0 ? (uint64_t)gf_resp_number(reply) : 0;
}

bool gf_resp_is_null(struct gf_bytes reply)
{
    return gf_resp_is(reply, '_') ||
           ((gf_resp_is(reply, '$') || gf_resp_is(reply, '*')) && gf_resp_number(reply) < 0);
}

struct gf_bytes gf_resp_body(struct gf_bytes reply)
{
    size_t size = line_size(reply);
    struct gf_bytes body = {.data = reply.data + size, .size = reply.size - size};

    if (gf_resp_is(reply, '$') && body.size >= 2)
        body.size -= 2;
    return body;
}

struct gf_bytes gf_resp_next(struct gf_bytes *rest)
{
    struct gf_resp_scanner scanner = {0};
    struct gf_bytes first = {.data = rest->data, .size = gf_resp_scan(&scanner, *rest)};

    *rest = (struct gf_bytes){.data = rest->data + first.size, .size = rest->size - first.size};
    return first;
}

struct gf_bytes gf_resp_next_text(struct gf_bytes *rest)
{
    return gf_resp_body(gf_resp_next(rest));
}

/* ---- requests -------------------------------------------------------------------------------- */

struct gf_bytes gf_resp_format_header(char room[GF_RESP_HEADER_SIZE_MAX], char type,
                                      uint64_t number)
{
    size_t size = 1 + gf_u64_format(room + 1, number);

    room[0] = type;
    room[size] = '\r';
    room[size + 1] = '\n';
    return (struct gf_bytes){.data = room, .size = size + 2};
}

void gf_resp_put_header(struct gf_chain *out, char type, uint64_t number)
{
    char *line = gf_chain_reserve(out, GF_RESP_HEADER_SIZE_MAX);

    gf_chain_commit(out, gf_resp_format_header(line, type, number).size);
}

void gf_resp_put_word(struct gf_chain *out, struct gf_bytes word)
{
    gf_resp_put_header(out, '$', word.size);
    gf_chain_append(out, word);
    gf_chain_append(out, GF_BYTES("\r\n"));
}

void gf_resp_put_number(struct gf_chain *out, uint64_t number)
{
    char text[GF_I64_TEXT_MAX];

    gf_resp_put_word(out, (struct gf_bytes){.data = text, .size = gf_u64_format(text, number)});
}

void gf_resp_put_chain(struct gf_chain *out, struct gf_chain *word)
{
    gf_resp_put_header(out, '$', gf_chain_size(word));
    gf_chain_splice(out, word);
    gf_chain_append(out, GF_BYTES("\r\n"));
}

void gf_resp_put_request(struct gf_chain *out, const struct gf_bytes *words, uint32_t count)
{
    gf_resp_put_header(out, '*', count);
    for (uint32_t i = 0; i < count; i++)
        gf_resp_put_word(out, words[i]);
}

void gf_resp_add_word(struct gf_buf *out, struct gf_bytes word)
{
    char room[GF_RESP_HEADER_SIZE_MAX];

    gf_buf_add(out, gf_resp_format_header(room, '$', word.size));
    gf_buf_add(out, word);
    gf_buf_add(out, GF_BYTES("\r\n"));
}

void gf_resp_add_request(struct gf_buf *out, const struct gf_bytes *words, uint32_t count)
{
    char room[GF_RESP_HEADER_SIZE_MAX];

    gf_buf_add(out, gf_resp_format_header(room, '*', count));
    for (uint32_t i = 0; i < count; i++)
        gf_resp_add_word(out, words[i]);
}
