/* The type of Bloom filters, and the commands about a filter as a whole. */
#include "modules/bloom/bloom.h"

#include <inttypes.h>

#include "core/hash.h"
#include "core/text.h"
#include "modules/bloom/filter_pieces.h"

#define BAD_DATA "ERR received bad data"

/* What Redis adds to the bits in BF.INFO's size. */
#define REPORTED_FILTER_SIZE 32u
#define REPORTED_LAYER_SIZE 64u

/* ---- the type -------------------------------------------------------------------------------- */

static struct gf_bytes bits_of(const struct gf_bloom *bloom, uint32_t layer)
{
    return (struct gf_bytes){bloom->layers[layer].bits, bloom->layers[layer].shape.size};
}

static const char *bloom_encoding_name(const struct gf_object *object)
{
    (void)object;
    return "raw";
}

static void bloom_free(void *bloom)
{
    gf_bloom_destroy(bloom);
}

static uint64_t bloom_length(const void *bloom)
{
    return ((const struct gf_bloom *)bloom)->size / GF_PACE_STEP_SIZE;
}

static size_t bloom_memory(const void *value, uint64_t samples, struct gf_pace *pace)
{
    const struct gf_bloom *bloom = value;

    (void)samples;
    (void)pace;
    return sizeof(*bloom) + bloom->allocated * sizeof(*bloom->layers) + bloom->size;
}

static void *bloom_copy(const void *bloom, struct gf_pace *pace)
{
    struct gf_buf header = gf_bloom_header(bloom);
    struct gf_budget budget = gf_budget_unlimited(pace);
    struct gf_bloom *copy = gf_bloom_create_from_header(gf_buf_bytes(&header), &budget);

    gf_buf_deinit(&header);
    for (uint32_t i = 0; copy && i < copy->head.layers; i++)
        gf_pace_copy(pace, copy->layers[i].bits, bits_of(bloom, i));
    return copy;
}

static uint64_t bloom_digest(const struct gf_object *object, uint64_t seed)
{
    const struct gf_bloom *bloom = gf_object_pointer(object);
    uint64_t digest = gf_hash64(&bloom->head, sizeof(bloom->head), seed);

    for (uint32_t i = 0; i < bloom->head.layers; i++) {
        const struct gf_bloom_layer *layer = &bloom->layers[i];

        digest = gf_hash64(&layer->shape, sizeof(layer->shape), digest);
        digest = gf_hash64(layer->bits, layer->shape.size, digest);
    }
    return digest;
}

static void bloom_save(const struct gf_object *object, struct gf_saver *saver)
{
    const struct gf_bloom *bloom = gf_object_pointer(object);
    struct gf_buf header = gf_bloom_header(bloom);

    gf_save_bytes(saver, gf_buf_bytes(&header));
    gf_buf_deinit(&header);
    for (uint32_t i = 0; i < bloom->head.layers; i++)
        gf_save_bytes(saver, bits_of(bloom, i));
}

static bool bloom_load(struct gf_loader *loader, struct gf_value *ret_value)
{
    struct gf_budget budget = gf_budget_unlimited(loader->pace);
    struct gf_bytes header = gf_load_bytes(loader);
    struct gf_bloom *bloom;

    if (gf_bloom_header_check(header) > gf_loader_left(loader))
        return false;
    bloom = gf_bloom_create_from_header(header, &budget);
    for (uint32_t i = 0; bloom && i < bloom->head.layers; i++) {
        struct gf_bytes bits = gf_load_bytes(loader);

        if (bits.size != bloom->layers[i].shape.size) {
            gf_bloom_destroy(bloom);
            return false;
        }
        gf_pace_copy(loader->pace, bloom->layers[i].bits, bits);
    }
    *ret_value = (struct gf_value){.type = GF_TYPE_BLOOM, .pointer = bloom};
    return bloom != NULL;
}

static const struct gf_type bloom_type = {
    .name = GF_RDB_BLOOM_NAME,
    .id = GF_TYPE_BLOOM,
    .encoding_name = bloom_encoding_name,
    .free = bloom_free,
    .length = bloom_length,
    .memory = bloom_memory,
    .copy = bloom_copy,
    .digest = bloom_digest,
    .save = bloom_save,
    .load = bloom_load,
};

/* ---- the commands ---------------------------------------------------------------------------- */

bool gf_bloom_find(struct gf_exec *x, const struct gf_place *place, struct gf_bloom **ret_bloom)
{
    struct gf_object *object = gf_place_find(x, place);

    if (object && gf_object_type(object) != GF_TYPE_BLOOM) {
        gf_reply_error(x->reply, GF_MSG_WRONGTYPE);
        return false;
    }
    *ret_bloom = object ? gf_object_pointer(object) : NULL;
    return true;
}

struct gf_budget gf_bloom_budget(struct gf_exec *x, uint64_t size)
{
    struct gf_budget budget = gf_budget_unlimited(&x->pace);
    uint64_t size_max = (uint64_t)x->space->value_mib_max << 20;

    if (size_max > 0)
        budget.bytes_left = size < size_max ? size_max - size : 0;
    return budget;
}

bool gf_bloom_store(struct gf_exec *x, const struct gf_place *place, struct gf_bloom *bloom)
{
    struct gf_value value = {.type = GF_TYPE_BLOOM, .pointer = bloom};

    if (bloom && gf_keyspace_put(place->keyspace, place->hash, place->key, &value, 0, x->now_ms))
        return true;
    if (bloom)
        gf_bloom_destroy(bloom);
    gf_reply_error(x->reply, GF_MSG_OOM);
    return false;
}

/* The filter of the next word; or NULL, which is answered. */
static const struct gf_bloom *next_existing(struct gf_exec *x)
{
    struct gf_place place = gf_place_next(x);
    struct gf_bloom *bloom = NULL;

    if (gf_bloom_find(x, &place, &bloom) && !bloom)
        gf_reply_error_text(x->reply, GF_BLOOM_NOT_FOUND);
    return bloom;
}

static void card(struct gf_exec *x)
{
    struct gf_place place = gf_place_next(x);
    struct gf_bloom *bloom;

    if (gf_bloom_find(x, &place, &bloom))
        gf_reply_int(x->reply, bloom ? (int64_t)bloom->head.count : 0);
}

static uint64_t capacity_of(const struct gf_bloom *bloom)
{
    uint64_t capacity = 0;

    for (uint32_t i = 0; i < bloom->head.layers; i++)
        capacity += bloom->layers[i].shape.capacity;
    return capacity;
}

struct fact {
    const char *option;
    const char *name;
    uint64_t value;
    bool is_null;
};

/* Under RESP2, a single fact has no name. */
static void facts_reply(struct gf_reply *reply, const struct fact *facts, size_t count)
{
    bool has_names = count > 1 || reply->resp == 3;

    (has_names ? gf_reply_map : gf_reply_array)(reply, count);
    for (size_t i = 0; i < count; i++) {
        if (has_names)
            gf_reply_status(reply, gf_bytes_of(facts[i].name));
        if (facts[i].is_null)
            gf_reply_null(reply);
        else
            gf_reply_int(reply, (int64_t)facts[i].value);
    }
}

static void info_reply(struct gf_exec *x, const struct gf_bloom *bloom)
{
    uint64_t layers = bloom->head.layers;
    const struct fact facts[] = {
        {"CAPACITY", "Capacity", .value = capacity_of(bloom)},
        {"SIZE", "Size",
         .value = REPORTED_FILTER_SIZE + layers * REPORTED_LAYER_SIZE + bloom->size},
        {"FILTERS", "Number of filters", .value = layers},
        {"ITEMS", "Number of items inserted", .value = bloom->head.count},
        {"EXPANSION", "Expansion rate", .value = bloom->head.expansion,
         .is_null = bloom->head.options & GF_BLOOM_NONSCALING},
    };
    size_t chosen = 0;

    if (gf_args_left(x->args) == 0) {
        facts_reply(x->reply, facts, GF_COUNT(facts));
        return;
    }
    while (chosen < GF_COUNT(facts) && !gf_args_skip_if(x->args, facts[chosen].option))
        chosen++;
    if (chosen == GF_COUNT(facts))
        gf_reply_error_text(x->reply, "Invalid information value");
    else if (gf_args_finish(x->args, x->reply))
        facts_reply(x->reply, &facts[chosen], 1);
}

static void info(struct gf_exec *x)
{
    const struct gf_bloom *bloom = next_existing(x);

    if (bloom)
        info_reply(x, bloom);
}

static void debug(struct gf_exec *x)
{
    const struct gf_bloom *bloom = next_existing(x);
    struct gf_buf line = {0};

    if (!bloom)
        return;
    gf_reply_array(x->reply, 1 + bloom->head.layers);
    gf_text_format(&line, "size:%" PRIu64, bloom->head.count);
    gf_reply_bulk(x->reply, gf_buf_bytes(&line));
    for (uint32_t i = 0; i < bloom->head.layers; i++) {
        const struct gf_bloom_shape *shape = &bloom->layers[i].shape;

        line.size = 0;
        gf_text_format(&line,
                       "bytes:%" PRIu64 " bits:%" PRIu64 " hashes:%u hashwidth:64 capacity:%" PRIu64
                       " size:%" PRIu64 " ratio:%g",
                       shape->size, shape->bits, shape->hashes, shape->capacity, shape->count,
                       shape->error_rate);
        gf_reply_bulk(x->reply, gf_buf_bytes(&line));
    }
    gf_buf_deinit(&line);
}

/* The iterator of a chunk is 1 more than the offset at which it ends. That of the header is 1. */
static void scandump(struct gf_exec *x)
{
    const struct gf_bloom *bloom = next_existing(x);
    uint64_t iterator = (uint64_t)gf_args_next_i64(x->args);
    struct gf_buf header = {0};
    struct gf_bytes chunk;

    if (!bloom || !gf_args_finish(x->args, x->reply))
        return;
    if (iterator == 0) {
        header = gf_bloom_header(bloom);
        chunk = gf_buf_bytes(&header);
        iterator = 1;
    } else {
        chunk = gf_text_head(gf_bloom_bytes_from(bloom, iterator - 1), GF_BLOOM_CHUNK_SIZE);
        iterator = chunk.size > 0 ? iterator + chunk.size : 0;
    }
    gf_reply_array(x->reply, 2);
    gf_reply_int(x->reply, (int64_t)iterator);
    gf_reply_bulk(x->reply, chunk);
    gf_buf_deinit(&header);
}

static bool refuse(struct gf_exec *x, const char *error)
{
    gf_reply_error_text(x->reply, error);
    return false;
}

static bool chunk_load(struct gf_exec *x, const struct gf_place *place, uint64_t iterator,
                       struct gf_bytes chunk)
{
    uint64_t offset = iterator - 1 - chunk.size;
    struct gf_budget budget = gf_bloom_budget(x, 0);
    struct gf_bloom *bloom;

    if (!gf_bloom_find(x, place, &bloom))
        return false;
    if (!bloom && iterator != 1)
        return refuse(x, GF_BLOOM_NOT_FOUND);
    if (!bloom && gf_bloom_header_check(chunk) > 0)
        return gf_bloom_store(x, place, gf_bloom_create_from_header(chunk, &budget));
    if (!bloom || !gf_bloom_write(bloom, offset, chunk, &x->pace))
        return refuse(x, BAD_DATA);
    gf_bloom_tell_written(bloom, offset, chunk);
    return true;
}

static void loadchunk(struct gf_exec *x)
{
    struct gf_place place = gf_place_next(x);
    uint64_t iterator = (uint64_t)gf_args_next_i64(x->args);
    struct gf_bytes chunk = gf_args_next(x->args);
    uint64_t size = iterator == 1 ? gf_bloom_header_check(chunk) : chunk.size;

    if (!gf_args_finish(x->args, x->reply) || gf_exec_is_long(x, size / GF_PACE_STEP_SIZE) ||
        !chunk_load(x, &place, iterator, chunk))
        return;
    gf_exec_changed(x, x->db, place.key, GF_EVENT_MODULE, NULL);
    gf_reply_ok(x->reply);
}

/* clang-format off */
static const struct gf_command commands[] = {
    {
        .name = "BF.CARD", .run = card, .flags = GF_READ | GF_FAST, .arity = 2,
        GF_BLOOM_ROW, .key_flags = GF_KEY_RO | GF_KEY_ACCESS, .complexity = "O(1)",
        .summary = "How many items a Bloom filter has taken as new.",
        GF_ARGS({.name = "key", .type = GF_ARG_KEY}),
    },
    {
        .name = "BF.INFO", .run = info, .flags = GF_READ | GF_FAST, .arity = -2,
        GF_BLOOM_ROW, .key_flags = GF_KEY_RO | GF_KEY_ACCESS, .complexity = "O(L), L = layers",
        .summary = "The capacity and size of a Bloom filter.",
        GF_ARGS({.name = "key", .type = GF_ARG_KEY},
                {.name = "fact", .type = GF_ARG_ONEOF, .flags = GF_ARG_OPTIONAL,
                 GF_ARGS({.name = "capacity", .type = GF_ARG_TOKEN, .token = "CAPACITY"},
                         {.name = "size", .type = GF_ARG_TOKEN, .token = "SIZE"},
                         {.name = "filters", .type = GF_ARG_TOKEN, .token = "FILTERS"},
                         {.name = "items", .type = GF_ARG_TOKEN, .token = "ITEMS"},
                         {.name = "expansion", .type = GF_ARG_TOKEN, .token = "EXPANSION"})}),
    },
    {
        .name = "BF.DEBUG", .run = debug, .flags = GF_READ, .arity = 2,
        GF_BLOOM_ROW, .key_flags = GF_KEY_RO | GF_KEY_ACCESS, .complexity = "O(L), L = layers",
        .summary = "A line about each layer of a Bloom filter.",
        GF_ARGS({.name = "key", .type = GF_ARG_KEY}),
    },
    {
        .name = "BF.SCANDUMP", .run = scandump, .flags = GF_READ, .arity = 3,
        GF_BLOOM_ROW, .key_flags = GF_KEY_RO | GF_KEY_ACCESS,
        .complexity = "O(N), N = bytes of the chunk",
        .summary = "The next chunk of a Bloom filter, for BF.LOADCHUNK.",
        GF_ARGS({.name = "key", .type = GF_ARG_KEY}, {.name = "iterator", .type = GF_ARG_INTEGER}),
    },
    {
        .name = "BF.LOADCHUNK", .run = loadchunk, .flags = GF_WRITE | GF_GROWS | GF_SLICED,
        .arity = 4, GF_BLOOM_ROW, .key_flags = GF_KEY_RW | GF_KEY_UPDATE,
        .complexity = "O(N), N = bytes of the chunk",
        .summary = "Takes a chunk of a Bloom filter, from BF.SCANDUMP.",
        GF_ARGS({.name = "key", .type = GF_ARG_KEY}, {.name = "iterator", .type = GF_ARG_INTEGER},
                {.name = "data", .type = GF_ARG_STRING}),
    },
};
/* clang-format on */

const struct gf_module gf_bloom_module = {
    .abi = GF_MODULE_ABI,
    .name = "bloom",
    .type = &bloom_type,
    .commands = commands,
    .commands_count = GF_COUNT(commands),
    .pieces = &gf_bloom_pieces,
};
