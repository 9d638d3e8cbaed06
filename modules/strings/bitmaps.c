/* One bit of a string: SETBIT, GETBIT. */
#include "modules/strings/bitmaps.h"

uint64_t gf_bitmap_offset_next(struct gf_exec *x, uint32_t width)
{
    struct gf_bytes word = gf_args_next(x->args);
    int64_t times = 1;
    int64_t offset;

    if (width > 0 && word.size > 0 && word.data[0] == '#') {
        word = (struct gf_bytes){.data = word.data + 1, .size = word.size - 1};
        times = width;
    }
    if (gf_bytes_parse_i64(word, &offset) && !__builtin_mul_overflow(offset, times, &offset) &&
        offset >= 0 && (uint64_t)offset / 8 < x->limits->bulk_size_max)
        return (uint64_t)offset;
    gf_args_fail(x->args, GF_MSG_BIT_OFFSET);
    return 0;
}

static bool bit_next(struct gf_args *args)
{
    int64_t bit;

    if (!gf_bytes_parse_i64(gf_args_next(args), &bit) || (bit != 0 && bit != 1)) {
        gf_args_fail(args, GF_MSG_BIT_VALUE);
        return false;
    }
    return bit != 0;
}

static void setbit(struct gf_exec *x)
{
    struct gf_bytes key = gf_args_next(x->args);
    uint64_t offset = gf_bitmap_offset_next(x, 0);
    bool bit = bit_next(x->args);
    char text[GF_I64_TEXT_MAX];
    struct gf_object *object;

    if (!gf_args_finish(x->args, x->reply) || !gf_string_find(x, key, &object))
        return;

    size_t before = object != NULL ? gf_string_bytes(object, text).size : 0;
    size_t size = offset / 8 < before ? before : offset / 8 + 1;
    char *data = gf_string_edit(x, key, object, size);

    if (data == NULL)
        return;

    bool old = gf_bits_get((struct gf_bytes){.data = data, .size = size}, offset, 1);

    gf_bits_set(data, offset, 1, bit);
    gf_string_edited(x, key, data, offset / 8, 1);
    if (size > before || old != bit)
        gf_exec_changed(x, x->db, key, GF_EVENT_STRING, "setbit");
    gf_reply_int(x->reply, old);
}

static void getbit(struct gf_exec *x)
{
    struct gf_bytes key = gf_args_next(x->args);
    uint64_t offset = gf_bitmap_offset_next(x, 0);
    struct gf_bytes bytes = GF_BYTES("");
    char text[GF_I64_TEXT_MAX];
    struct gf_object *object;

    if (!gf_args_finish(x->args, x->reply) || !gf_string_find(x, key, &object))
        return;
    if (object != NULL)
        bytes = gf_string_bytes(object, text);
    gf_reply_int(x->reply, (int64_t)gf_bits_get(bytes, offset, 1));
}

/* clang-format off */

static const struct gf_command commands[] = {
    {
        .name = "SETBIT", .run = setbit, .flags = GF_WRITE | GF_GROWS, .arity = 4,
        .key_first = 1, .key_last = 1, .key_step = 1,
        .key_flags = GF_KEY_RW | GF_KEY_ACCESS | GF_KEY_UPDATE,
        .since = "2.2.0", .group = "bitmap", .complexity = "O(1)",
        .summary = "Sets or clears one bit and answers what it was; the value grows as needed.",
        GF_ARGS({.name = "key", .type = GF_ARG_KEY},
                {.name = "offset", .type = GF_ARG_INTEGER},
                {.name = "value", .type = GF_ARG_INTEGER}),
    },
    {
        .name = "GETBIT", .run = getbit, .flags = GF_READ | GF_FAST, .arity = 3,
        .key_first = 1, .key_last = 1, .key_step = 1, .key_flags = GF_KEY_RO | GF_KEY_ACCESS,
        .since = "2.2.0", .group = "bitmap", .complexity = "O(1)",
        .summary = "One bit of a value.",
        GF_ARGS({.name = "key", .type = GF_ARG_KEY}, {.name = "offset", .type = GF_ARG_INTEGER}),
    },
};

/* clang-format on */

const struct gf_module gf_bitmaps_module = {
    .abi = GF_MODULE_ABI,
    .name = "bitmaps",
    .commands = commands,
    .commands_count = GF_COUNT(commands),
};
