/* Parts of a string: APPEND, GETRANGE, SETRANGE. */
#include "core/alloc.h"
#include "modules/keyspace/heap.h"
#include "modules/keyspace/stub.h"
#include "modules/strings/strings.h"

#define PART_SIZE_MAX (1u << 20)

/* size_is_allowed - `size` and `more` bytes together; otherwise the error is answered. */
static bool size_is_allowed(struct gf_exec *x, uint64_t size, uint64_t more)
{
    uint64_t total;

    if (!__builtin_add_overflow(size, more, &total) && total <= x->limits->bulk_size_max)
        return true;
    gf_reply_error(x->reply, GF_MSG_STRING_TOO_LONG);
    return false;
}

char *gf_string_make_raw(struct gf_exec *x, struct gf_bytes key, struct gf_object *object,
                         size_t size)
{
    bool made = object == NULL;
    char text[GF_I64_TEXT_MAX];
    char *data;

    if (!gf_exec_has_room(x, size) && (made || size > gf_string_bytes(object, text).size)) {
        gf_reply_error(x->reply, GF_MSG_OOM);
        return NULL;
    }
    if (object == NULL || gf_object_encoding(object) == GF_STRING_INT) {
        /* A number is no text yet: its digits become the value first. */
        struct gf_value value = {
            .type = GF_TYPE_STRING,
            .encoding = GF_STRING_RAW,
            .bytes = object ? gf_string_bytes(object, text) : GF_BYTES(""),
        };

        object = gf_keyspace_put(x->keyspace, x->key_hash, key, &value, made ? 0 : GF_KEEP_EXPIRE,
                                 x->now_ms);
    }
    if (object != NULL &&
        gf_keyspace_resize(x->keyspace, x->key_hash, object, size, GF_STRING_RAW, &data) != NULL) {
        x->changed = true; /* its form, at least: clients see the same, and the log has to say it */
        return data;
    }
    if (made && object != NULL)
        gf_keyspace_remove(x->keyspace, x->key_hash, object);
    gf_reply_error(x->reply, GF_MSG_OOM);
    return NULL;
}

static void append(struct gf_exec *x)
{
    struct gf_bytes key = gf_args_next(x->args);
    struct gf_bytes more = gf_args_next(x->args);
    char text[GF_I64_TEXT_MAX];
    struct gf_object *object;
    size_t size = 0;

    if (gf_string_is_long(x, more.size) || !gf_string_find(x, key, &object))
        return;
    if (object == NULL) {
        if (!gf_string_put(x, key, more, 0))
            return;
        gf_exec_changed(x, x->db, key, GF_EVENT_STRING, "append");
        gf_reply_int(x->reply, (int64_t)more.size);
        return;
    }
    size = gf_string_bytes(object, text).size;
    if (!size_is_allowed(x, size, more.size))
        return;

    char *data = gf_string_edit(x, key, object, size + more.size);
    if (data == NULL)
        return;
    gf_pace_copy(&x->pace, data + size, more);
    gf_exec_changed(x, x->db, key, GF_EVENT_STRING, "append");
    gf_reply_int(x->reply, (int64_t)(size + more.size));
}

struct range {
    size_t offset, size;
};

/* range_cut - bytes start .. end of so many, both included; negative ones count from the end. */
static struct range range_cut(int64_t size, int64_t start, int64_t end)
{
    if (start < 0 && end < 0 && start > end)
        return (struct range){0};
    if (start < 0)
        start = start + size > 0 ? start + size : 0;
    if (end < 0)
        end = end + size > 0 ? end + size : 0;
    if (end >= size)
        end = size - 1;
    if (start > end)
        return (struct range){0};
    return (struct range){.offset = (size_t)start, .size = (size_t)(end - start + 1)};
}

struct one_key {
    struct gf_found_keys keys; /* first */
    struct gf_bytes key;       /* its data is NULL once it has been given */
};

static bool one_key_next(struct gf_found_keys *keys, struct gf_bytes *ret_key)
{
    *ret_key = ((struct one_key *)keys)->key;
    ((struct one_key *)keys)->key.data = NULL;
    return ret_key->data != NULL;
}

/* A short range comes from the extents that have it. For a long one the whole string is brought in,
 * so that it counts against the budget of memory. Returns whether it has answered. */
static bool range_answer_from_disk(struct gf_exec *x, struct gf_bytes key,
                                   const struct gf_object *stub, struct range range)
{
    struct gf_stub_store *store = gf_keyspace_context_of(x->keyspace)->heap->stubs;
    char *part;
    bool is_read;

    if (range.size > PART_SIZE_MAX) {
        if (!store->page_in || store->page_in(x, &(struct one_key){{one_key_next}, key}.keys))
            return false;
        gf_reply_error(x->reply, GF_MSG_OOM);
        return true;
    }
    part = gf_alloc(GF_MEMORY_BUFFERS, range.size + 1);
    is_read = store->copy_part(stub, range.offset, range.size, part);
    if (is_read)
        gf_reply_bulk(x->reply, (struct gf_bytes){part, range.size});
    gf_free(GF_MEMORY_BUFFERS, part);
    return is_read;
}

static void getrange(struct gf_exec *x)
{
    struct gf_bytes key = gf_args_next(x->args);
    int64_t start = gf_args_next_i64(x->args);
    int64_t end = gf_args_next_i64(x->args);
    struct gf_bytes bytes = GF_BYTES("");
    char text[GF_I64_TEXT_MAX];
    const struct gf_object *stub;
    struct gf_object *object;
    struct range range;

    if (!gf_args_finish(x->args, x->reply))
        return;
    stub = gf_string_find_long(x, key);
    if (stub &&
        range_answer_from_disk(x, key, stub, range_cut(gf_object_cold_size(stub), start, end)))
        return;
    if (stub)
        object = gf_keyspace_peek(x->keyspace, x->key_hash, key, x->now_ms);
    else if (!gf_string_find(x, key, &object))
        return;
    if (object != NULL)
        bytes = gf_string_bytes(object, text);
    range = range_cut((int64_t)bytes.size, start, end);
    gf_string_answer_long(x, (struct gf_bytes){bytes.data + range.offset, range.size});
}

/* A new string, with zeroes in front of `part`: the key is there when all of it is. */
static bool range_make(struct gf_exec *x, struct gf_bytes key, size_t offset, struct gf_bytes part)
{
    struct gf_value value = {.type = GF_TYPE_STRING, .encoding = GF_STRING_RAW};
    size_t size = offset + part.size;
    char *block = gf_exec_has_room(x, size) ? gf_alloc_zero_try(GF_MEMORY_DATA, size) : NULL;

    if (block != NULL) {
        gf_pace_copy(&x->pace, block + offset, part);
        value.bytes = (struct gf_bytes){.data = block, .size = size};
        if (gf_keyspace_give(x->keyspace, x->key_hash, key, &value, 0, x->now_ms) != NULL)
            return true;
        gf_free(GF_MEMORY_DATA, block);
    }
    gf_reply_error(x->reply, GF_MSG_OOM);
    return false;
}

static void setrange(struct gf_exec *x)
{
    struct gf_bytes key = gf_args_next(x->args);
    int64_t offset = gf_args_next_range(x->args, 0, INT64_MAX, GF_MSG_OFFSET_OUT_OF_RANGE);
    struct gf_bytes part = gf_args_next(x->args);
    char text[GF_I64_TEXT_MAX];
    struct gf_object *object;
    size_t size = 0;

    if (!gf_args_finish(x->args, x->reply) || gf_string_is_long(x, part.size) ||
        !gf_string_find(x, key, &object))
        return;
    if (object != NULL)
        size = gf_string_bytes(object, text).size;
    if (part.size == 0) {
        gf_reply_int(x->reply, (int64_t)size);
        return;
    }
    if (!size_is_allowed(x, (uint64_t)offset, part.size))
        return;

    if (size < (size_t)offset + part.size)
        size = (size_t)offset + part.size;
    if (object == NULL) {
        if (!range_make(x, key, (size_t)offset, part))
            return;
    } else {
        char *data = gf_string_edit(x, key, object, size);

        if (data == NULL)
            return;
        gf_pace_copy(&x->pace, data + offset, part);
        gf_string_edited(x, key, data, (size_t)offset, part.size);
    }
    gf_exec_changed(x, x->db, key, GF_EVENT_STRING, "setrange");
    gf_reply_int(x->reply, (int64_t)size);
}

/* clang-format off */

static const struct gf_command commands[] = {
    {
        .name = "APPEND", .run = append, .arity = 3,
        .flags = GF_WRITE | GF_GROWS | GF_FAST | GF_SLICED,
        .key_first = 1, .key_last = 1, .key_step = 1, .key_flags = GF_KEY_RW | GF_KEY_INSERT,
        .since = "2.0.0", .group = "string", .complexity = "O(1) for each byte added, on average",
        .summary = "Adds bytes to the end of a value.",
        GF_ARGS({.name = "key", .type = GF_ARG_KEY}, {.name = "value", .type = GF_ARG_STRING}),
    },
    {
        .name = "GETRANGE", .run = getrange, .flags = GF_READ | GF_SLICED, .arity = 4,
        .more_flags = GF_READS_PART,
        .key_first = 1, .key_last = 1, .key_step = 1, .key_flags = GF_KEY_RO | GF_KEY_ACCESS,
        .since = "2.4.0", .group = "string", .complexity = "O(N) in the size of the answer",
        .summary = "A part of a value, given by its first and last byte.",
        GF_ARGS({.name = "key", .type = GF_ARG_KEY},
                {.name = "start", .type = GF_ARG_INTEGER},
                {.name = "end", .type = GF_ARG_INTEGER}),
    },
    {
        .name = "SUBSTR", .run = getrange, .flags = GF_READ | GF_SLICED, .arity = 4,
        .more_flags = GF_READS_PART,
        .key_first = 1, .key_last = 1, .key_step = 1, .key_flags = GF_KEY_RO | GF_KEY_ACCESS,
        .deprecated_since = "2.0.0", .replaced_by = "`GETRANGE`",
        .since = "1.0.0", .group = "string", .complexity = "O(N) in the size of the answer",
        .summary = "An older name of GETRANGE.",
        GF_ARGS({.name = "key", .type = GF_ARG_KEY},
                {.name = "start", .type = GF_ARG_INTEGER},
                {.name = "end", .type = GF_ARG_INTEGER}),
    },
    {
        .name = "SETRANGE", .run = setrange, .arity = 4,
        .flags = GF_WRITE | GF_GROWS | GF_SLICED,
        .key_first = 1, .key_last = 1, .key_step = 1, .key_flags = GF_KEY_RW | GF_KEY_UPDATE,
        .since = "2.2.0", .group = "string", .complexity = "O(N) in the size of the new part",
        .summary = "Overwrites a part of a value; what was missing before it becomes zero bytes.",
        GF_ARGS({.name = "key", .type = GF_ARG_KEY},
                {.name = "offset", .type = GF_ARG_INTEGER},
                {.name = "value", .type = GF_ARG_STRING}),
    },
};

/* clang-format on */

const struct gf_module gf_string_range_module = {
    .abi = GF_MODULE_ABI,
    .name = "strings_range",
    .commands = commands,
    .commands_count = GF_COUNT(commands),
};
