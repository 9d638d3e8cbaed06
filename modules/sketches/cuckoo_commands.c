/* The type of cuckoo filters, and the commands about a filter as a whole. */
#include <inttypes.h>

#include "core/error.h"
#include "core/text.h"
#include "modules/sketches/call.h"
#include "modules/sketches/cuckoo.h"

#define CHUNK_SIZE (128u << 10)

/* What Redis adds to the fingerprints in CF.INFO's size. */
#define REPORTED_FILTER_SIZE 40u
#define REPORTED_LAYER_SIZE 16u

static struct gf_cuckoo *next_existing(struct gf_exec *x)
{
    struct gf_place place = gf_place_next(x);

    return gf_sketch_existing(x, &place, &gf_cuckoo_kind);
}

static uint32_t buckets_of(const struct gf_cuckoo *cuckoo)
{
    return cuckoo->sketch.tables[0].count / cuckoo->bucket_size;
}

static void info_reply(struct gf_reply *reply, const struct gf_cuckoo *cuckoo)
{
    uint64_t layers = cuckoo->sketch.tables_count;
    const struct gf_sketch_fact facts[] = {
        {"Size",
         REPORTED_FILTER_SIZE + layers * REPORTED_LAYER_SIZE + gf_sketch_size(&cuckoo->sketch)},
        {"Number of buckets", buckets_of(cuckoo)},
        {"Number of filters", layers},
        {"Number of items inserted", cuckoo->count},
        {"Number of items deleted", cuckoo->deleted},
        {"Bucket size", cuckoo->bucket_size},
        {"Expansion rate", cuckoo->expansion},
        {"Max iterations", cuckoo->iterations},
    };

    gf_reply_map(reply, GF_COUNT(facts));
    gf_sketch_reply_facts(reply, facts, GF_COUNT(facts));
}

static void info(struct gf_exec *x)
{
    const struct gf_cuckoo *cuckoo = next_existing(x);

    if (cuckoo)
        info_reply(x->reply, cuckoo);
}

static void debug(struct gf_exec *x)
{
    const struct gf_cuckoo *cuckoo = next_existing(x);
    struct gf_buf line = {0};

    if (!cuckoo)
        return;
    gf_text_format(&line,
                   "bktsize:%u buckets:%u items:%" PRIu64 " deletes:%" PRIu64
                   " filters:%u max_iterations:%u expansion:%u",
                   cuckoo->bucket_size, buckets_of(cuckoo), cuckoo->count, cuckoo->deleted,
                   cuckoo->sketch.tables_count, cuckoo->iterations, cuckoo->expansion);
    gf_reply_bulk(x->reply, gf_buf_bytes(&line));
    gf_buf_deinit(&line);
}

static void compact(struct gf_exec *x)
{
    struct gf_cuckoo *cuckoo = next_existing(x);
    bool is_done;

    if (!cuckoo || gf_exec_is_long(x, gf_sketch_size(&cuckoo->sketch)))
        return;
    is_done = gf_cuckoo_compact(cuckoo, &x->pace);
    gf_exec_changed(x, x->db, x->args->words[1], GF_EVENT_MODULE, NULL);
    if (is_done)
        gf_reply_ok(x->reply);
    else
        gf_reply_error(x->reply, GF_MSG_OOM);
}

/* ---- chunks: the iterator of one is 1 more than the offset at which it ends ------------------ */

/* The layer that has this byte of all layers, or their count. `offset` becomes the one in it. */
static uint32_t layer_at(const struct gf_sketch *sketch, uint64_t *offset)
{
    uint32_t layer = 0;

    while (layer < sketch->tables_count && *offset >= sketch->tables[layer].count)
        *offset -= sketch->tables[layer++].count;
    return layer;
}

static void chunk_reply(struct gf_reply *reply, const struct gf_sketch *sketch, uint64_t iterator)
{
    uint64_t offset = iterator - 1;
    uint32_t layer = layer_at(sketch, &offset);
    struct gf_buf chunk = {0};

    if (layer < sketch->tables_count) {
        uint64_t left = sketch->tables[layer].count - offset;
        size_t size = left < CHUNK_SIZE ? left : CHUNK_SIZE;

        if (gf_buf_try_reserve(&chunk, size) != GF_OK) {
            gf_reply_error(reply, GF_MSG_OOM);
            return;
        }
        gf_cells_read(&sketch->tables[layer], offset, size, chunk.data);
        chunk.size = size;
    }
    gf_reply_array(reply, 2);
    gf_reply_int(reply, chunk.size > 0 ? (int64_t)(iterator + chunk.size) : 0);
    if (chunk.size > 0)
        gf_reply_bulk(reply, gf_buf_bytes(&chunk));
    else
        gf_reply_null(reply);
    gf_buf_deinit(&chunk);
}

static bool iterator_read(struct gf_exec *x, int64_t min, uint64_t *ret_iterator)
{
    bool is_good = gf_sketch_next_within(x->args, min, INT64_MAX, ret_iterator);

    (void)gf_sketch_passes(x, is_good ? NULL : "Invalid position");
    return is_good;
}

/* The first chunk is the header. As in Redis, an empty filter has none at all. */
static void scandump(struct gf_exec *x)
{
    const struct gf_cuckoo *cuckoo = next_existing(x);
    struct gf_buf header;
    uint64_t iterator;

    if (!cuckoo || !iterator_read(x, 0, &iterator))
        return;
    if (iterator > 0 || cuckoo->count == 0) {
        chunk_reply(x->reply, &cuckoo->sketch, iterator);
        return;
    }
    header = gf_cuckoo_header(cuckoo);
    gf_reply_array(x->reply, 2);
    gf_reply_int(x->reply, 1);
    gf_reply_bulk(x->reply, gf_buf_bytes(&header));
    gf_buf_deinit(&header);
}

static bool header_load(struct gf_exec *x, const struct gf_place *place, struct gf_bytes header)
{
    uint64_t size = gf_cuckoo_header_size(header);

    return gf_sketch_passes(x, size > 0 ? NULL : "Invalid header") &&
           gf_sketch_may_create(x, place, &gf_cuckoo_kind, size) &&
           gf_sketch_store(x, place, gf_cuckoo_create_from_header(header, &x->pace));
}

static bool chunk_load(struct gf_exec *x, const struct gf_place *place, uint64_t offset,
                       struct gf_bytes chunk)
{
    struct gf_sketch *sketch = gf_sketch_existing(x, place, &gf_cuckoo_kind);
    uint32_t layer = sketch ? layer_at(sketch, &offset) : 0;

    if (!sketch || gf_exec_is_long(x, chunk.size / 16)) /* a sparse table takes them one by one */
        return false;
    if (chunk.size > CHUNK_SIZE || layer == sketch->tables_count ||
        !gf_cells_hold(&sketch->tables[layer], offset, chunk.size))
        return gf_sketch_passes(x, "Couldn't load chunk!");
    if (!gf_sketch_write(sketch, layer, offset, chunk)) {
        gf_reply_error(x->reply, GF_MSG_OOM);
        return false;
    }
    gf_exec_changed(x, x->db, place->key, GF_EVENT_MODULE, NULL);
    return true;
}

static void loadchunk(struct gf_exec *x)
{
    struct gf_place place = gf_place_next(x);
    struct gf_bytes chunk = x->args->words[3];
    uint64_t iterator;

    if (iterator_read(x, 1, &iterator) &&
        (iterator == 1 ? header_load(x, &place, chunk)
                       : chunk_load(x, &place, iterator - 1 - chunk.size, chunk)))
        gf_reply_ok(x->reply);
}

/* clang-format off */
#define ROW GF_SKETCH_ROW("cf")

static const struct gf_command commands[] = {
    {
        .name = "CF.INFO", .run = info, .arity = 2, ROW, GF_SKETCH_READS(GF_FAST),
        .complexity = "O(1)", .summary = "The size and options of a cuckoo filter.",
        GF_ARGS(GF_SKETCH_KEY),
    },
    {
        .name = "CF.DEBUG", .run = debug, .arity = 2, ROW, GF_SKETCH_READS(0),
        .complexity = "O(1)", .summary = "A line about a cuckoo filter.",
        GF_ARGS(GF_SKETCH_KEY),
    },
    {
        .name = "CF.COMPACT", .run = compact, .arity = 2, ROW, GF_SKETCH_WRITES(GF_SLICED),
        .complexity = "O(N), N = bytes of the filter",
        .summary = "Frees the layers of a cuckoo filter whose items fit into older ones.",
        GF_ARGS(GF_SKETCH_KEY),
    },
    {
        .name = "CF.SCANDUMP", .run = scandump, .arity = 3, ROW, GF_SKETCH_READS(0),
        .complexity = "O(N), N = bytes of the chunk",
        .summary = "The next chunk of a cuckoo filter, for CF.LOADCHUNK.",
        GF_ARGS(GF_SKETCH_KEY, GF_SKETCH_ARG("iterator", INTEGER)),
    },
    {
        .name = "CF.LOADCHUNK", .run = loadchunk, .arity = 4, ROW,
        GF_SKETCH_WRITES(GF_GROWS | GF_SLICED), .complexity = "O(N), N = bytes of the chunk",
        .summary = "Takes a chunk of a cuckoo filter, from CF.SCANDUMP.",
        GF_ARGS(GF_SKETCH_KEY, GF_SKETCH_ARG("iterator", INTEGER), GF_SKETCH_ARG("data", STRING)),
    },
};
/* clang-format on */

GF_SKETCH_TYPE(gf_cuckoo_kind, GF_TYPE_CUCKOO, "MBbloomCF");

const struct gf_module gf_cuckoo_module = {
    .abi = GF_MODULE_ABI,
    .name = "cuckoo",
    .type = &sketch_type,
    .commands = commands,
    .commands_count = GF_COUNT(commands),
    .pieces = &sketch_pieces,
};
