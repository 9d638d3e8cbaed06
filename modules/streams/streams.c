/* Streams: the type. */
#include "modules/streams/streams.h"

#include "modules/streams/stream_pieces.h"
#include "modules/streams/stream_save.h"

static const char *stream_encoding_name(const struct gf_object *object)
{
    (void)object;
    return "stream";
}

static void stream_free(void *value)
{
    gf_stream_destroy(value);
}

static bool stream_free_slice(void *value, uint64_t budget)
{
    return gf_stream_free_slice(value, budget);
}

static void *stream_copy(const void *value, struct gf_pace *pace)
{
    return gf_stream_copy(value, pace);
}

static size_t stream_memory(const void *value, uint64_t samples, struct gf_pace *pace)
{
    return gf_stream_memory(value, samples, pace);
}

static uint64_t stream_length(const void *value)
{
    return gf_stream_weight(value);
}

static uint64_t stream_digest(const struct gf_object *object, uint64_t seed)
{
    return gf_stream_digest(gf_object_pointer(object), seed);
}

static void stream_save(const struct gf_object *object, struct gf_saver *saver)
{
    gf_stream_save(gf_object_pointer(object), saver);
}

static bool stream_load(struct gf_loader *loader, struct gf_value *ret_value)
{
    struct gf_stream *stream = gf_stream_load(loader);

    if (stream)
        *ret_value = (struct gf_value){.type = GF_TYPE_STREAM, .pointer = stream};
    return stream != NULL;
}

static const struct gf_type stream_type = {
    .name = "stream",
    .id = GF_TYPE_STREAM,
    .encoding_name = stream_encoding_name,
    .free = stream_free,
    .free_slice = stream_free_slice,
    .copy = stream_copy,
    .memory = stream_memory,
    .length = stream_length,
    .digest = stream_digest,
    .save = stream_save,
    .load = stream_load,
};

const struct gf_module gf_streams_module = {
    .abi = GF_MODULE_ABI,
    .name = "streams",
    .type = &stream_type,
    .pieces = &gf_stream_pieces,
};
