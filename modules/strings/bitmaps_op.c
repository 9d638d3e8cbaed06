/* BITOP: strings combined bit by bit into another. Shorter ones have zeroes behind them. */
#include "core/alloc.h"
#include "modules/keyspace/stub.h"
#include "modules/place.h"
#include "modules/store.h"
#include "modules/strings/bitmaps.h"

#define BLOCK_SIZE 16384 /* bytes of every source at a time: what is written stays in the cache */
#define BLOCK_STEPS 32u  /* of gf_exec_pause, for each source */

enum kind {
    OP_AND,
    OP_OR,
    OP_XOR,
    OP_NOT,
    OP_DIFF,  /* in the first source, and in no other */
    OP_DIFF1, /* not in the first, but in another */
    OP_ANDOR, /* in the first, and in another */
    OP_ONE,   /* in exactly one */
};

static const char *const names[] = {"AND", "OR", "XOR", "NOT", "DIFF", "DIFF1", "ANDOR", "ONE"};

struct op {
    enum kind kind;
    struct gf_place to;
    uint32_t sources_count;
    size_t size; /* of the longest source */
};

static enum kind kind_read(struct gf_args *args)
{
    for (uint32_t i = 0; i < GF_COUNT(names); i++) {
        if (gf_args_skip_if(args, names[i]))
            return (enum kind)i;
    }
    gf_args_fail(args, GF_MSG_SYNTAX);
    return OP_AND;
}

/* One source's bytes; empty where there is no key. False for another type, which is answered. */
static bool source_read(struct gf_exec *x, struct gf_bytes key, char *text,
                        struct gf_bytes *ret_bytes)
{
    struct gf_place place = gf_place_of(x, x->db, key);
    const struct gf_object *object = gf_place_find(x, &place);

    if (!gf_string_check(x, object))
        return false;
    *ret_bytes = object != NULL ? gf_string_bytes(object, text) : GF_BYTES("");
    return true;
}

/* A block of the result. */
struct block {
    char *data;
    size_t begin;
    size_t size;
};

/* The bytes of a source that lie in the block. */
static struct gf_bytes block_part(const struct block *block, struct gf_bytes source)
{
    size_t left;

    if (source.size <= block->begin)
        return GF_BYTES("");
    left = source.size - block->begin;
    return (struct gf_bytes){.data = source.data + block->begin,
                             .size = left < block->size ? left : block->size};
}

static void block_combine(const struct block *block, enum gf_bits_op how, struct gf_bytes source)
{
    struct gf_bytes part = block_part(block, source);

    gf_bits_combine(how, block->data, part.data, part.size);
    if (how == GF_BITS_AND)
        memset(block->data + part.size, 0, block->size - part.size);
}

/* The first source is copied, and the others are combined with that. */
static void block_fold(const struct block *block, enum gf_bits_op how,
                       const struct gf_bytes *sources, uint32_t count)
{
    struct gf_bytes part = block_part(block, sources[0]);

    memcpy(block->data, part.data, part.size);
    memset(block->data + part.size, 0, block->size - part.size);
    for (uint32_t i = 1; i < count; i++)
        block_combine(block, how, sources[i]);
}

static void block_invert(const struct block *block)
{
    gf_bits_combine(GF_BITS_NOT, block->data, block->data, block->size);
}

/* The bits that any source has, without those that several have. */
static void block_one(const struct block *block, const struct gf_bytes *sources, uint32_t count)
{
    char *several = gf_alloc(GF_MEMORY_OTHER, 2 * block->size);
    char *again = several + block->size;

    memset(several, 0, block->size);
    memset(block->data, 0, block->size);
    for (uint32_t i = 0; i < count; i++) {
        struct gf_bytes part = block_part(block, sources[i]);

        memcpy(again, part.data, part.size);
        gf_bits_combine(GF_BITS_AND, again, block->data, part.size);
        gf_bits_combine(GF_BITS_OR, several, again, part.size);
        gf_bits_combine(GF_BITS_OR, block->data, part.data, part.size);
    }
    gf_bits_combine(GF_BITS_XOR, block->data, several, block->size);
    gf_free(GF_MEMORY_OTHER, several);
}

static void block_compute(const struct block *block, enum kind kind, const struct gf_bytes *sources,
                          uint32_t count)
{
    switch (kind) {
    case OP_AND:
        block_fold(block, GF_BITS_AND, sources, count);
        break;
    case OP_OR:
        block_fold(block, GF_BITS_OR, sources, count);
        break;
    case OP_XOR:
        block_fold(block, GF_BITS_XOR, sources, count);
        break;
    case OP_NOT:
        block_fold(block, GF_BITS_OR, sources, 1);
        block_invert(block);
        break;
    case OP_DIFF:
        block_fold(block, GF_BITS_OR, sources + 1, count - 1);
        block_invert(block);
        block_combine(block, GF_BITS_AND, sources[0]);
        break;
    case OP_DIFF1:
        block_fold(block, GF_BITS_OR, sources, count);
        block_combine(block, GF_BITS_XOR, sources[0]);
        break;
    case OP_ANDOR:
        block_fold(block, GF_BITS_OR, sources + 1, count - 1);
        block_combine(block, GF_BITS_AND, sources[0]);
        break;
    case OP_ONE:
        block_one(block, sources, count);
        break;
    }
}

static void sources_combine(struct gf_exec *x, const struct op *op, const struct gf_bytes *sources,
                            char *to)
{
    for (size_t begin = 0; begin < op->size; begin += BLOCK_SIZE) {
        size_t size = op->size - begin < BLOCK_SIZE ? op->size - begin : BLOCK_SIZE;
        struct block block = {.data = to + begin, .begin = begin, .size = size};

        block_compute(&block, op->kind, sources, op->sources_count);
        gf_exec_pause(x, BLOCK_STEPS * op->sources_count);
    }
}

/* `data` changes hands. */
static void result_put(struct gf_exec *x, const struct op *op, char *data)
{
    struct gf_value value = {.type = GF_TYPE_STRING,
                             .encoding = GF_STRING_RAW,
                             .bytes = {.data = data, .size = op->size}};

    if (!gf_exec_may_store(x, op->to.key, &value) ||
        gf_keyspace_give(op->to.keyspace, op->to.hash, op->to.key, &value, 0, x->now_ms) == NULL) {
        gf_value_deinit(&value, gf_keyspace_context_of(op->to.keyspace));
        gf_reply_error(x->reply, GF_MSG_OOM);
        return;
    }
    gf_exec_changed(x, x->db, op->to.key, GF_EVENT_STRING, "set");
    gf_reply_int(x->reply, (int64_t)op->size);
}

/* No source has a byte: nor has the destination, which means it is no key. */
static void result_remove(struct gf_exec *x, const struct op *op)
{
    struct gf_object *object =
        gf_keyspace_peek_key(op->to.keyspace, op->to.hash, op->to.key, x->now_ms);

    if (object != NULL) {
        gf_keyspace_remove(op->to.keyspace, op->to.hash, object);
        gf_exec_changed(x, x->db, op->to.key, GF_EVENT_GENERIC, "del");
    }
    gf_reply_int(x->reply, 0);
}

/* False when a source is no string, which is answered. */
static bool sources_read(struct gf_exec *x, struct op *op, struct gf_bytes *sources,
                         char (*texts)[GF_I64_TEXT_MAX])
{
    for (uint32_t i = 0; i < op->sources_count; i++) {
        if (!source_read(x, gf_args_next(x->args), texts[i], &sources[i]))
            return false;
        if (sources[i].size > op->size)
            op->size = sources[i].size;
    }
    return true;
}

static void op_run(struct gf_exec *x, struct op *op, struct gf_bytes *sources)
{
    char *data;

    if (op->size == 0) {
        result_remove(x, op);
        return;
    }
    data = gf_alloc_try(GF_MEMORY_DATA, op->size);
    if (data == NULL) {
        gf_reply_error(x->reply, GF_MSG_OOM);
        return;
    }
    sources_combine(x, op, sources, data);
    result_put(x, op, data);
}

static void bitop(struct gf_exec *x)
{
    struct op op = {.kind = kind_read(x->args)};
    struct gf_bytes *sources;
    char(*texts)[GF_I64_TEXT_MAX];

    if (!gf_args_ok(x->args, x->reply))
        return;
    op.to = gf_place_next(x);
    op.sources_count = gf_args_left(x->args);
    if (op.kind == OP_NOT && op.sources_count != 1) {
        gf_reply_error(x->reply, GF_MSG_BITOP_NOT);
        return;
    }
    if ((op.kind == OP_DIFF || op.kind == OP_DIFF1 || op.kind == OP_ANDOR) &&
        op.sources_count < 2) {
        gf_reply_error_explain(x->reply, GF_MSG_BITOP_SOURCES, names[op.kind], "");
        return;
    }
    sources = gf_alloc_try(GF_MEMORY_OTHER, op.sources_count * sizeof(*sources));
    texts = gf_alloc_try(GF_MEMORY_OTHER, op.sources_count * sizeof(*texts));
    if (sources == NULL || texts == NULL)
        gf_reply_error(x->reply, GF_MSG_OOM);
    else if (sources_read(x, &op, sources, texts))
        op_run(x, &op, sources);
    gf_free(GF_MEMORY_OTHER, sources);
    gf_free(GF_MEMORY_OTHER, texts);
}

/* clang-format off */

static const struct gf_key_spec op_keys[] = {
    {.flags = GF_KEY_OW | GF_KEY_UPDATE, .begin_index = 2, .step = 1},
    {.flags = GF_KEY_RO | GF_KEY_ACCESS, .begin_index = 3, .last = -1, .step = 1},
};

static const struct gf_command commands[] = {
    {
        .name = "BITOP", .run = bitop, .flags = GF_WRITE | GF_LOOKS_UP | GF_GROWS | GF_SLICED,
        .arity = -4,
        .key_first = 2, .key_last = -1, .key_step = 1,
        .key_specs = op_keys, .key_specs_count = GF_COUNT(op_keys),
        .since = "2.6.0", .group = "bitmap", .complexity = "O(N), N = bytes of all values",
        .summary = "Combines values bit by bit and stores the result.",
        GF_ARGS({.name = "operation", .type = GF_ARG_ONEOF,
                 GF_ARGS({.name = "and", .type = GF_ARG_TOKEN, .token = "AND"},
                         {.name = "or", .type = GF_ARG_TOKEN, .token = "OR"},
                         {.name = "xor", .type = GF_ARG_TOKEN, .token = "XOR"},
                         {.name = "not", .type = GF_ARG_TOKEN, .token = "NOT"},
                         {.name = "diff", .type = GF_ARG_TOKEN, .token = "DIFF"},
                         {.name = "diff1", .type = GF_ARG_TOKEN, .token = "DIFF1"},
                         {.name = "andor", .type = GF_ARG_TOKEN, .token = "ANDOR"},
                         {.name = "one", .type = GF_ARG_TOKEN, .token = "ONE"})},
                {.name = "destkey", .type = GF_ARG_KEY},
                {.name = "key", .type = GF_ARG_KEY, .flags = GF_ARG_MULTIPLE}),
    },
};

/* clang-format on */

const struct gf_module gf_bitmap_op_module = {
    .abi = GF_MODULE_ABI,
    .name = "bitmaps_op",
    .commands = commands,
    .commands_count = GF_COUNT(commands),
};
