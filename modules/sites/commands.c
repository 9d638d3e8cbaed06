/* The two changes that a merge needs, and no command of Redis makes. A log has only commands. */
#include "modules/bloom/bloom.h"
#include "modules/bloom/filter_pieces.h"
#include "modules/lists/lists.h"
#include "modules/sites/marks.h"

/* ---- lists ---- */

static void element_remove(struct gf_exec *x, struct gf_list_value *list, uint64_t index)
{
    uint64_t marks[GF_RUN_COUNT_MAX / 64 + 1] = {0};
    struct gf_deque_cursor at = {.index = (uint32_t)index};

    if (list->deque)
        at = gf_deque_seek(list->deque, index);
    marks[at.index / 64] = UINT64_C(1) << at.index % 64;
    gf_list_remove_marked(list, at.block, marks);
    gf_list_settle(list, &x->pace);
}

static void list_edit(struct gf_exec *x)
{
    struct gf_place place = gf_place_next(x);
    uint64_t index = (uint64_t)gf_args_next_range(x->args, 1, INT64_MAX, GF_MSG_LIST_INDEX);
    bool inserts = gf_args_left(x->args) > 0;
    struct gf_bytes text = inserts ? gf_args_next(x->args) : GF_BYTES("");
    struct gf_list_value list;

    if (!gf_args_finish(x->args, x->reply) || !gf_list_find(x, place, &list))
        return;
    if (index >= gf_list_count(&list)) {
        gf_reply_error(x->reply, GF_MSG_LIST_INDEX);
        return;
    }
    if (inserts)
        gf_list_grows(x, &list, text.size, 1);
    else
        element_remove(x, &list, index);
    if ((inserts && !gf_list_insert(&list, index, text)) || !gf_list_store(x, &list, !inserts)) {
        gf_list_forget(&list);
        gf_reply_error(x->reply, GF_MSG_OOM);
        return;
    }
    gf_exec_changed(x, x->db, place.key, GF_EVENT_LIST, inserts ? "linsert" : "lrem");
    gf_reply_ok(x->reply);
}

/* ---- Bloom filters ---- */

static struct gf_bloom *filter_create(struct gf_site_layer layer, struct gf_budget *budget)
{
    const struct gf_bloom_options options = {
        .error_rate = layer.is_nonscaling ? layer.error_rate : 2 * layer.error_rate,
        .capacity = layer.capacity,
        .expansion = layer.expansion,
        .is_nonscaling = layer.is_nonscaling,
    };

    if (!(options.error_rate > 0 && options.error_rate < 1) ||
        gf_bloom_first_shape(&options).size > GF_SITE_FILTER_SIZE_MAX)
        return NULL;
    return gf_bloom_create(&options, budget);
}

/* It changes nothing unless the filter gets the layer. */
static bool filter_grow(struct gf_bloom *bloom, struct gf_site_layer layer,
                        struct gf_budget *budget)
{
    uint32_t layers = bloom->head.layers;

    while (bloom->head.layers <= layer.number &&
           bloom->layers[bloom->head.layers - 1].shape.size * layer.expansion <=
               GF_SITE_FILTER_SIZE_MAX &&
           bloom->size <= GF_SITE_FILTER_SIZE_MAX &&
           gf_bloom_reserve(bloom, gf_bloom_room(bloom) + 1, budget) &&
           bloom->allocated > bloom->head.layers)
        bloom->head.layers++;
    if (bloom->head.layers <= layer.number)
        bloom->head.layers = layers;
    gf_bloom_trim(bloom);
    return bloom->head.layers > layer.number;
}

/* Returns the filter, with the layer; or NULL, which is answered. */
static struct gf_bloom *filter_prepare(struct gf_exec *x, const struct gf_place *place,
                                       struct gf_site_layer layer)
{
    struct gf_budget budget = gf_budget_unlimited(&x->pace);
    struct gf_bloom *found, *bloom;

    if (!gf_bloom_find(x, place, &found))
        return NULL;
    bloom = found ?: filter_create(layer, &budget);
    if (bloom && gf_site_layer_fits(bloom, layer) && filter_grow(bloom, layer, &budget))
        return found || gf_bloom_store(x, place, bloom) ? bloom : NULL;
    if (bloom && !found)
        gf_bloom_destroy(bloom);
    gf_reply_error_text(x->reply, "ERR the filter cannot have this layer");
    return NULL;
}

static void item_set(struct gf_bloom *bloom, struct gf_site_item item)
{
    const struct gf_bloom_hash hash = {.first = item.first, .step = item.step};
    struct gf_bloom_layer *layer = &bloom->layers[item.layer.number];
    uint64_t offset = 0;

    gf_bloom_layer_set(layer, hash);
    for (uint32_t i = 0; i < item.layer.number; i++)
        offset += bloom->layers[i].shape.size;
    for (uint32_t i = 0; bloom->tap && i < layer->shape.hashes; i++) {
        uint64_t byte = gf_bloom_bit_of(&layer->shape, hash, i) / 8;

        gf_bloom_tell_written(bloom, offset + byte, (struct gf_bytes){layer->bits + byte, 1});
    }
}

static void count_set(struct gf_bloom *bloom, uint32_t number, uint64_t count)
{
    bloom->head.count += count - bloom->layers[number].shape.count;
    bloom->layers[number].shape.count = count;
}

static void filter_edit(struct gf_exec *x)
{
    struct gf_place place = gf_place_next(x);
    struct gf_bytes name = gf_args_next(x->args);
    bool counts = gf_args_left(x->args) > 0;
    int64_t count = counts ? gf_args_next_range(x->args, 0, UINT32_MAX, GF_MSG_SYNTAX) : 0;
    struct gf_site_item item = {0};
    struct gf_bloom *bloom;

    if (name.size != (counts ? sizeof(item.layer) : sizeof(item)))
        gf_args_fail(x->args, GF_MSG_SYNTAX);
    if (!gf_args_finish(x->args, x->reply))
        return;
    memcpy(&item, name.data, name.size);
    bloom = filter_prepare(x, &place, item.layer);
    if (!bloom)
        return;
    if (counts)
        count_set(bloom, item.layer.number, (uint64_t)count);
    else
        item_set(bloom, item);
    gf_exec_changed(x, x->db, place.key, GF_EVENT_MODULE, NULL);
    gf_reply_ok(x->reply);
}

/* clang-format off */
#define ROW \
    .flags = GF_WRITE | GF_GROWS | GF_ADMIN | GF_NOSCRIPT, .arity = -3, \
    .key_first = 1, .key_last = 1, .key_step = 1, .key_flags = GF_KEY_RW | GF_KEY_UPDATE, \
    .since = "8.0.0", .group = "server", .categories = "-@write"
#define KEY {.name = "key", .type = GF_ARG_KEY}

static const struct gf_command commands[] = {
    {
        .name = "SITE._LIST", .run = list_edit, ROW, .complexity = "O(B) in the blocks of the list",
        .summary = "Internal. Inserts or removes an element in the middle of a list.",
        GF_ARGS(KEY, {.name = "index", .type = GF_ARG_INTEGER},
                {.name = "element", .type = GF_ARG_STRING, .flags = GF_ARG_OPTIONAL}),
    },
    {
        .name = "SITE._BLOOM", .run = filter_edit, ROW, .complexity = "O(K), K = hashes of the layer",
        .summary = "Internal. Sets an item or the count of one layer of a Bloom filter.",
        GF_ARGS(KEY, {.name = "mark", .type = GF_ARG_STRING},
                {.name = "count", .type = GF_ARG_INTEGER, .flags = GF_ARG_OPTIONAL}),
    },
};
/* clang-format on */

const struct gf_module gf_site_edits_module = {
    .abi = GF_MODULE_ABI,
    .name = "site_edits",
    .commands = commands,
    .commands_count = GF_COUNT(commands),
};
