/* The type of time series. */
#include "modules/series/type.h"

#include "core/hash.h"
#include "modules/series/pieces.h"
#include "modules/series/reader.h"
#include "modules/series/wire.h"

static const char *series_encoding_name(const struct gf_object *object)
{
    (void)object;
    return "raw";
}

static void series_free(void *series)
{
    gf_series_destroy(series);
}

static bool series_free_slice(void *series, uint64_t budget)
{
    return gf_series_free_slice(series, budget);
}

/* A block takes as long to save as many elements of other types. */
static uint64_t series_length(const void *value)
{
    const struct gf_series *series = value;

    return 1 + series->blocks_count + series->packed_size / GF_PACE_STEP_SIZE;
}

static size_t series_memory(const void *series, uint64_t samples, struct gf_pace *pace)
{
    (void)samples;
    (void)pace;
    return gf_series_memory(series);
}

/* As in Redis, a copy has no part in any rule. */
static void *series_copy(const void *value, struct gf_pace *pace)
{
    const struct gf_series *series = value;
    struct gf_series *copy = gf_series_create();
    bool has_room = gf_series_set_labels(&copy->head, series->head.labels);

    copy->head.settings = series->head.settings;
    gf_series_set_tail(copy, series->tail, series->tail_count);
    for (uint32_t i = 0; i < series->blocks_count && has_room; i++) {
        struct gf_series_block *block = gf_series_block_copy(series->blocks[i]);

        gf_series_splice(copy, copy->blocks_count, 0, block);
        has_room = block != NULL;
        gf_pace_step(pace, 2);
    }
    if (has_room)
        return copy;
    gf_series_destroy(copy);
    return NULL;
}

static bool sample_digest(void *context, struct gf_sample sample)
{
    uint64_t *digest = context;

    *digest = gf_hash64(&sample, sizeof(sample), *digest);
    return true;
}

static uint64_t series_digest(const struct gf_object *object, uint64_t seed)
{
    const struct gf_series *series = gf_object_pointer(object);
    struct gf_series_reader reader;
    struct gf_chain chain = {0};
    struct gf_buf head = {0};

    gf_series_head_save(&series->head, &(struct gf_saver){.chain = &chain});
    (void)gf_series_flatten(&chain, &head);
    seed = gf_hash64(head.data, head.size, seed);
    gf_buf_deinit(&head);
    gf_series_reader_init(&reader, series, NULL, gf_series_kept_ms(series), NULL);
    (void)gf_series_walk(&reader, (struct gf_period){0, INT64_MAX}, false, sample_digest, &seed);
    return seed;
}

static void series_save(const struct gf_object *object, struct gf_saver *saver)
{
    gf_series_save(gf_object_pointer(object), saver);
}

static bool series_load(struct gf_loader *loader, struct gf_value *ret_value)
{
    *ret_value = (struct gf_value){.type = GF_TYPE_SERIES, .pointer = gf_series_load(loader)};
    return ret_value->pointer != NULL;
}

static const struct gf_type series_type = {
    .name = "TSDB-TYPE",
    .id = GF_TYPE_SERIES,
    .encoding_name = series_encoding_name,
    .free = series_free,
    .free_slice = series_free_slice,
    .length = series_length,
    .memory = series_memory,
    .copy = series_copy,
    .digest = series_digest,
    .save = series_save,
    .load = series_load,
};

struct gf_series *gf_series_existing(struct gf_exec *x, const struct gf_object *object)
{
    if (!object)
        gf_reply_error_text(x->reply, GF_SERIES_NO_KEY);
    else if (!gf_series_of(object))
        gf_reply_error(x->reply, GF_MSG_WRONGTYPE);
    return gf_series_of(object);
}

struct gf_calls *gf_series_calls(struct gf_exec *x)
{
    if (!gf_calls_of(x))
        gf_reply_error_text(x->reply, GF_SERIES_ERROR("this command cannot reach other keys here"));
    return gf_calls_of(x);
}

const struct gf_module gf_series_module = {
    .abi = GF_MODULE_ABI,
    .name = "series",
    .type = &series_type,
    .pieces = &gf_series_pieces,
};
