/* The draft learns of a layer before it gets its bytes. The counts come last, in a header. */
#include "modules/bloom/filter_pieces.h"

#include "core/alloc.h"
#include "core/text.h"

/* Indexes of the tap's cursor: what the draft has. */
#define BYTES 0
#define LAYERS 1

enum operation {
    OP_LAYER = 1, /* shape           one more layer */
    OP_WRITE,     /* offset, bytes   as gf_bloom_write */
    OP_ADD,       /* hash            an item, for the last layer */
};

static void write_save(struct gf_saver *saver, uint64_t offset, struct gf_bytes bytes)
{
    gf_save_u64(saver, OP_WRITE);
    gf_save_u64(saver, offset);
    gf_save_bytes(saver, bytes);
}

void gf_bloom_tell_added(struct gf_bloom *bloom, struct gf_bloom_hash hash)
{
    struct gf_saver *saver;

    if (GF_LIKELY(!bloom->tap) || gf_tap_cursor(bloom->tap)[LAYERS] < bloom->head.layers)
        return;
    saver = gf_tap_patch(bloom->tap, sizeof(hash));
    if (!saver)
        return;
    gf_save_u64(saver, OP_ADD);
    gf_save_u64(saver, hash.first);
    gf_save_u64(saver, hash.step);
}

void gf_bloom_tell_written(struct gf_bloom *bloom, uint64_t offset, struct gf_bytes bytes)
{
    struct gf_saver *saver;

    if (!bloom->tap || offset >= gf_tap_cursor(bloom->tap)[BYTES])
        return;
    saver = gf_tap_patch(bloom->tap, bytes.size);
    if (saver)
        write_save(saver, offset, bytes);
}

static void attach(void *bloom, struct gf_tap *tap)
{
    ((struct gf_bloom *)bloom)->tap = tap;
}

static bool piece_save(const struct gf_value *value, struct gf_tap *tap, struct gf_saver *saver,
                       size_t end)
{
    const struct gf_bloom *bloom = value->pointer;
    uint64_t *saved = gf_tap_cursor(tap);
    struct gf_bytes bytes =
        gf_text_head(gf_bloom_bytes_from(bloom, saved[BYTES]), end - gf_chain_size(saver->chain));
    const struct gf_bloom_layer *next = &bloom->layers[saved[LAYERS]];
    struct gf_buf header;

    if (saved[LAYERS] < bloom->head.layers && bytes.data == next->bits) {
        gf_save_u64(saver, OP_LAYER);
        gf_save_bytes(saver, (struct gf_bytes){(const char *)&next->shape, sizeof(next->shape)});
        saved[LAYERS]++;
    }
    write_save(saver, saved[BYTES], bytes);
    gf_save_u64(saver, GF_PIECE_END);
    saved[BYTES] += bytes.size;
    if (gf_bloom_bytes_from(bloom, saved[BYTES]).size > 0)
        return false;
    header = gf_bloom_header(bloom);
    gf_save_bytes(saver, gf_buf_bytes(&header));
    gf_buf_deinit(&header);
    return true;
}

static void *draft_create(uint64_t hash_seed)
{
    (void)hash_seed;
    return gf_alloc_zero(GF_MEMORY_DATA, sizeof(struct gf_bloom));
}

static bool layer_load(struct gf_bloom *bloom, struct gf_loader *loader)
{
    struct gf_budget budget = gf_budget_unlimited(loader->pace);
    struct gf_bytes shape = gf_load_bytes(loader);

    if (shape.size != sizeof(struct gf_bloom_shape) ||
        !gf_bloom_allocate(bloom, (const struct gf_bloom_shape *)shape.data, &budget))
        return false;
    bloom->head.layers++;
    return true;
}

static bool operation_load(struct gf_value *draft, uint64_t operation, struct gf_loader *loader)
{
    struct gf_bloom *bloom = draft->pointer;
    uint64_t first;

    if (operation == OP_LAYER)
        return layer_load(bloom, loader);
    first = gf_load_u64(loader);
    if (operation == OP_WRITE)
        return gf_bloom_write(bloom, first, gf_load_bytes(loader), loader->pace);
    if (operation != OP_ADD || bloom->head.layers == 0)
        return false;
    gf_bloom_layer_set(&bloom->layers[bloom->head.layers - 1],
                       (struct gf_bloom_hash){.first = first, .step = gf_load_u64(loader)});
    return true;
}

static bool draft_finish(struct gf_loader *loader, struct gf_value *draft)
{
    struct gf_bloom *bloom = draft->pointer;
    struct gf_bytes header = gf_load_bytes(loader);
    const struct gf_bloom_head *head = (const struct gf_bloom_head *)header.data;

    if (gf_bloom_header_check(header) == 0 || head->layers != bloom->head.layers)
        return false;
    bloom->head = *head;
    for (uint32_t i = 0; i < head->layers; i++)
        bloom->layers[i].shape.count = gf_bloom_header_shapes(header)[i].count;
    return true;
}

const struct gf_piece_type gf_bloom_pieces = {
    .attach = attach,
    .save = piece_save,
    .create = draft_create,
    .load = operation_load,
    .finish = draft_finish,
};
