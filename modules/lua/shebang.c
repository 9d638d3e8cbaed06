/* The first line of a script or library. Its words are quoted like those of an inline command. */
#include "modules/lua/shebang.h"

#include <ctype.h>

#include "core/alloc.h"
#include "modules/lua/errors.h"
#include "protocol/inline.h"
#include "protocol/parser.h"

#define LINE_SIZE_MAX (64u << 10)

static const struct {
    const char *name;
    enum gf_script_flag flag;
} known_flags[] = {
    {.name = "no-writes", .flag = GF_SCRIPT_NO_WRITES},
    {.name = "allow-oom", .flag = GF_SCRIPT_ALLOW_OOM},
    {.name = "allow-stale", .flag = GF_SCRIPT_ALLOW_STALE},
    {.name = "no-cluster", .flag = GF_SCRIPT_NO_CLUSTER},
    {.name = "allow-cross-slot-keys", .flag = GF_SCRIPT_ALLOW_CROSS_SLOT},
};

static bool spells(struct gf_bytes bytes, const char *word, bool nocase)
{
    return nocase ? gf_bytes_is(bytes, word) : gf_bytes_equal(bytes, gf_bytes_of(word));
}

uint32_t gf_lua_flag_find(struct gf_bytes name, bool nocase)
{
    for (size_t i = 0; i < GF_COUNT(known_flags); i++) {
        if (spells(name, known_flags[i].name, nocase))
            return known_flags[i].flag;
    }
    return 0;
}

bool gf_lua_name_is_valid(struct gf_bytes name)
{
    for (size_t i = 0; i < name.size; i++) {
        if (!isalnum((unsigned char)name.data[i]) && name.data[i] != '_')
            return false;
    }
    return name.size > 0;
}

static bool refuse(struct gf_buf *error, const char *text)
{
    gf_buf_add_text(error, text);
    return false;
}

static struct gf_bytes front_take(struct gf_bytes *bytes, size_t size)
{
    struct gf_bytes front = {.data = bytes->data, .size = size};

    bytes->data += size;
    bytes->size -= size;
    return front;
}

static bool prefix_take(struct gf_bytes *bytes, const char *prefix, bool nocase)
{
    struct gf_bytes rest = *bytes;

    if (rest.size < strlen(prefix) || !spells(front_take(&rest, strlen(prefix)), prefix, nocase))
        return false;
    *bytes = rest;
    return true;
}

static bool has_shebang(struct gf_bytes body)
{
    return prefix_take(&body, "#!", false);
}

static bool line_take(struct gf_bytes *body, struct gf_bytes *ret_line)
{
    size_t size = strnlen(body->data, body->size < LINE_SIZE_MAX ? body->size : LINE_SIZE_MAX);
    const char *end = memchr(body->data, '\n', size);

    if (!end)
        return false;
    *ret_line = front_take(body, (size_t)(end - body->data));
    return true;
}

static bool line_split(struct gf_bytes line, struct gf_words *words)
{
    words->capacity = (uint32_t)(line.size / 2 + 1);
    words->items = gf_alloc(GF_MEMORY_BUFFERS, words->capacity * sizeof(*words->items));
    return gf_inline_split(line, words);
}

static bool flags_parse(struct gf_bytes list, uint32_t *flags, struct gf_buf *error)
{
    for (bool more = list.size > 0; more; more = prefix_take(&list, ",", false)) {
        const char *comma = memchr(list.data, ',', list.size);
        struct gf_bytes name = front_take(&list, comma ? (size_t)(comma - list.data) : list.size);
        uint32_t flag = gf_lua_flag_find(name, false);

        /* Upstash's flag to lock only the script's keys. That needs no flag here. */
        if (flag == 0 && !spells(name, "allow-key-locking", false))
            return gf_lua_error_add(error, "ERR Unexpected flag in script shebang: ", name);
        *flags |= flag;
    }
    return true;
}

static bool script_parse(const struct gf_words *words, uint32_t *ret_flags, struct gf_buf *error)
{
    uint32_t flags = 0;

    if (!spells(words->items[0], "#!lua", false))
        return gf_lua_error_add(error,
                                "ERR Unexpected engine in script shebang: ", words->items[0]);
    for (uint32_t i = 1; i < words->count; i++) {
        struct gf_bytes word = words->items[i];

        if (!prefix_take(&word, "flags=", false))
            return gf_lua_error_add(error, "ERR Unknown lua shebang option: ", word);
        if (!flags_parse(word, &flags, error))
            return false;
    }
    *ret_flags = flags;
    return true;
}

bool gf_lua_shebang_parse_script(struct gf_bytes *body, uint32_t *ret_flags, struct gf_buf *error)
{
    struct gf_words words = {0};
    struct gf_bytes line;
    bool is_valid;

    if (!has_shebang(*body)) {
        *ret_flags = GF_SCRIPT_LEGACY;
        return true;
    }
    if (!line_take(body, &line))
        return refuse(error, "ERR Invalid script shebang");
    is_valid = line_split(line, &words) ? script_parse(&words, ret_flags, error)
                                        : refuse(error, "ERR Invalid engine in script shebang");
    gf_words_deinit(&words);
    return is_valid;
}

static bool library_parse(const struct gf_words *words, struct gf_buf *name, struct gf_buf *error)
{
    struct gf_bytes engine = words->items[0];
    struct gf_bytes given = {0};

    for (uint32_t i = 1; i < words->count; i++) {
        given = words->items[i];
        if (!prefix_take(&given, "name=", true))
            return gf_lua_error_add(error, "ERR Invalid metadata value given: ", given);
        if (i > 1)
            return refuse(error,
                          "ERR Invalid metadata value, name argument was given multiple times");
    }
    if (!given.data)
        return refuse(error, "ERR Library name was not given");
    if (!gf_lua_name_is_valid(given))
        return refuse(error, GF_LUA_NAME_ERROR);
    if (!prefix_take(&engine, "#!", false) || !gf_bytes_is(engine, "lua")) {
        gf_lua_error_add(error, "ERR Engine '", engine);
        return refuse(error, "' not found");
    }
    gf_buf_add(name, given);
    return true;
}

bool gf_lua_shebang_parse_library(struct gf_bytes *body, struct gf_buf *name, struct gf_buf *error)
{
    struct gf_words words = {0};
    struct gf_bytes line;
    bool is_valid;

    if (!has_shebang(*body))
        return refuse(error, "ERR Missing library metadata");
    is_valid = line_take(body, &line) && line_split(line, &words)
                   ? library_parse(&words, name, error)
                   : refuse(error, "ERR Invalid library metadata");
    gf_words_deinit(&words);
    return is_valid;
}
