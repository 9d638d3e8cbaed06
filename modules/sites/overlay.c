/* See overlay.h. Each kind has two steps: one keeps what it needs of this site's value, and the
 * other returns whether it has changed the value that has arrived. */
#include "modules/sites/overlay.h"

#include "modules/sites/dropped.h"
#include "modules/sites/marks.h"
#include "modules/sites/order.h"
#include "modules/strings/hll.h"
#include "modules/strings/strings.h"

#define BYTES_OF(it) ((struct gf_bytes){(const char *)&(it), sizeof(it)})

/* A mark with a record was written later, and has been merged. */
static bool has_record(struct gf_site_merge *merge, struct gf_bytes id)
{
    struct gf_site_cell cell;

    gf_site_hint_find(&merge->hint, id, false, &cell);
    return cell.has_record && !cell.is_void && !cell.is_dropped;
}

static bool run_check(struct gf_site_merge *merge, bool has_run)
{
    if (!has_run)
        merge->result.refusal = GF_SITE_NO_ROOM;
    return has_run;
}

/* ---- strings ---- */

static bool bit_is_own(struct gf_site_merge *merge, size_t offset)
{
    const struct __attribute__((packed)) {
        uint8_t kind;
        uint32_t offset;
    } id = {GF_SITE_BIT, (uint32_t)offset};

    return gf_site_dropped_names(merge->key, BYTES_OF(id)) && !has_record(merge, BYTES_OF(id));
}

/* The last byte also counts where it is 0: its write has made the string longer. */
static bool bits_lay(struct gf_site_merge *merge, struct gf_bytes theirs)
{
    struct gf_buf *own = &merge->overlay.kept;
    size_t size = theirs.size;
    bool is_changed = false;

    for (size_t at = 0; at < own->size; at++) {
        uint8_t other = at < theirs.size ? (uint8_t)theirs.data[at] : 0, mask = 0;
        uint8_t rest =
            at >= theirs.size && at + 1 == own->size ? 0xff : other ^ (uint8_t)own->data[at];

        for (uint32_t bit = 0; rest != 0 && bit < 8; bit++)
            mask |= (rest << bit & 0x80) && bit_is_own(merge, 8 * at + bit) ? 0x80 >> bit : 0;
        own->data[at] = (char)((own->data[at] & mask) | (other & ~mask));
        is_changed |= mask != 0;
        size = mask != 0 && at >= size ? at + 1 : size;
    }
    if (size > own->size)
        gf_buf_add(own, (struct gf_bytes){theirs.data + own->size, size - own->size});
    own->size = size;
    return is_changed;
}

static bool ranks_lay(struct gf_buf *hll, struct gf_bytes theirs)
{
    uint8_t registers[GF_HLL_REGISTERS] = {0};
    bool is_changed = false;

    if (!gf_hll_valid(theirs) || !gf_hll_merge(registers, gf_site_bytes(hll)))
        return false;
    hll->size = 0;
    gf_buf_add(hll, theirs);
    if (!gf_hll_to_dense(hll))
        return false;
    for (uint32_t i = 0; i < GF_HLL_REGISTERS; i++) {
        const struct gf_hll_mark mark = {.index = i, .rank = registers[i]};

        is_changed |= mark.rank > 0 && gf_hll_dense_set(hll->data, mark) == GF_HLL_CHANGED;
    }
    gf_hll_forget_count(hll->data);
    return is_changed;
}

static bool string_lay(struct gf_site_merge *merge, const struct gf_object *object)
{
    struct gf_buf *own = &merge->overlay.kept;
    char text[GF_I64_TEXT_MAX];
    struct gf_bytes theirs = gf_string_bytes(object, text);

    if (!(merge->overlay.kind == GF_SITE_RANK ? ranks_lay(own, theirs) : bits_lay(merge, theirs)))
        return false;
    return run_check(merge,
                     gf_site_reply_is_ok(GF_SITE_RUN(merge->key, GF_SITE_DATA, "SET",
                                                     gf_site_bytes(own), GF_BYTES("KEEPTTL"))));
}

/* ---- Bloom filters ---- */

/* For each layer its id, its count and its bits. */
static void layers_keep(const struct gf_bloom *bloom, struct gf_buf *kept)
{
    for (uint32_t i = 0; i < bloom->head.layers; i++) {
        const struct gf_bloom_layer *layer = &bloom->layers[i];
        struct gf_site_layer name = gf_site_layer_of(bloom, i);

        gf_site_put_id(kept, GF_SITE_LAYER, BYTES_OF(name));
        gf_site_put_u64(kept, layer->shape.count);
        gf_site_put_bytes(kept, (struct gf_bytes){layer->bits, layer->shape.size});
    }
}

/* Adds theirs to `own`. Returns whether that had more. */
static bool bytes_join(char *own, struct gf_bytes theirs)
{
    bool has_more = false;

    for (size_t at = 0; at < theirs.size; at++) {
        has_more |= (own[at] & ~theirs.data[at]) != 0;
        own[at] = (char)(own[at] | theirs.data[at]);
    }
    return has_more;
}

static bool layers_lay(struct gf_site_merge *merge)
{
    struct gf_loader kept = gf_site_loader(gf_site_bytes(&merge->overlay.kept));
    struct gf_site_key *key = merge->key;
    bool is_changed = false;
    uint64_t end = 1; /* as BF.LOADCHUNK counts */

    for (uint32_t i = 0; gf_loader_left(&kept) > 0; i++) {
        const struct gf_bloom *bloom = gf_site_filter_of(gf_site_find(key, GF_SITE_DATA));
        struct gf_bytes id = gf_load_bytes(&kept);
        uint64_t count = gf_load_u64(&kept);
        struct gf_bytes bits = gf_load_bytes(&kept);
        char text[GF_I64_TEXT_MAX];

        end += bits.size;
        if (i >= bloom->head.layers || bloom->layers[i].shape.count < count) {
            if (!run_check(merge, gf_site_mark_set(key, id, gf_bytes_of_u64(text, count))))
                break;
            is_changed = true;
        }
        if (bloom->layers[i].shape.size == bits.size &&
            bytes_join((char *)bits.data, (struct gf_bytes){bloom->layers[i].bits, bits.size})) {
            (void)GF_SITE_RUN(key, GF_SITE_DATA, "BF.LOADCHUNK", gf_bytes_of_u64(text, end), bits);
            is_changed = true;
        }
    }
    return is_changed;
}

/* ---- lists ---- */

/* Appends the ids of all elements. A list without positions has those of its first copy. */
static struct gf_loader elements_name(struct gf_site_key *key, struct gf_buf *ids)
{
    uint64_t length = gf_site_order_length(gf_site_find(key, GF_SITE_DATA));

    gf_site_order_prepare(key, length);
    gf_site_order_name(key, (struct gf_site_order_span){.count = length}, ids);
    return gf_site_loader(gf_site_bytes(ids));
}

/* For each dropped push its id and its element. */
static void pushes_keep(struct gf_site_key *key, const struct gf_object *list, struct gf_buf *kept)
{
    struct gf_buf ids = {0};
    struct gf_loader rest = elements_name(key, &ids);
    char text[GF_SITE_TEXT_MAX];

    for (uint64_t index = 0; gf_loader_left(&rest) > 0; index++) {
        struct gf_bytes id = gf_load_bytes(&rest);

        if (!gf_site_dropped_has_push(key, id))
            continue;
        gf_site_put_bytes(kept, id);
        gf_site_put_bytes(kept, gf_site_order_element(list, index, text));
    }
    gf_buf_deinit(&ids);
}

static bool pops_lay(struct gf_site_merge *merge)
{
    struct gf_buf ids = {0};
    bool is_changed = false;

    for (struct gf_loader rest = elements_name(merge->key, &ids); gf_loader_left(&rest) > 0;) {
        struct gf_bytes id = gf_load_bytes(&rest);

        if (!gf_site_dropped_names(merge->key, id) || has_record(merge, id))
            continue;
        gf_site_mark_remove(merge->key, id);
        is_changed = true;
    }
    gf_buf_deinit(&ids);
    return is_changed;
}

static bool pushes_lay(struct gf_site_merge *merge)
{
    struct gf_loader kept = gf_site_loader(gf_site_bytes(&merge->overlay.kept));
    struct gf_site_key *key = merge->key;
    bool is_changed = false;

    while (gf_loader_left(&kept) > 0 && !merge->result.refusal) {
        struct gf_bytes id = gf_load_bytes(&kept), element = gf_load_bytes(&kept), theirs;
        char text[GF_SITE_TEXT_MAX];

        if (has_record(merge, id) ||
            (gf_site_get(key, gf_site_find(key, GF_SITE_DATA), id, text, &theirs) &&
             gf_bytes_equal(theirs, element)))
            continue;
        is_changed |= run_check(merge, gf_site_mark_set(key, id, element));
    }
    return is_changed;
}

/* ---- all ---- */

/* Of the marks that this value takes. A list may have been emptied. */
static enum gf_site_kind kind_of(const struct gf_object *object)
{
    char text[GF_I64_TEXT_MAX];

    if (!object || gf_object_type(object) == GF_TYPE_LIST)
        return GF_SITE_ELEMENT;
    if (gf_object_type(object) == GF_TYPE_STRING)
        return gf_hll_valid(gf_string_bytes(object, text)) ? GF_SITE_RANK : GF_SITE_BIT;
    return gf_site_filter_of(object) ? GF_SITE_ITEM : GF_SITE_NONE;
}

static bool cell_fits(const struct gf_site_cell *cell, enum gf_site_kind kind,
                      const struct gf_object *own)
{
    switch ((int)gf_site_id_kind(cell->id)) {
    case GF_SITE_STRING:
        return cell->has_base && !gf_site_cell_has_sums(cell) &&
               kind == (gf_hll_valid(cell->base) ? GF_SITE_RANK : GF_SITE_BIT);
    case GF_SITE_WHOLE:
        return cell->has_base &&
               (cell->base.data[0] == GF_TYPE_LIST
                    ? kind == GF_SITE_ELEMENT
                    : kind == GF_SITE_ITEM && cell->base.data[0] == GF_TYPE_BLOOM);
    case GF_SITE_ITEM:
    case GF_SITE_LAYER:
        return own && gf_site_fits(own, cell->id);
    default:
        return gf_site_id_kind(cell->id) == kind;
    }
}

/* An expiry ends this site's value with its marks. An emptied list's dropped pops still apply. */
static bool message_fits(const struct gf_site_message *message, enum gf_site_kind kind,
                         const struct gf_object *own)
{
    bool fits = message->part == GF_SITE_PART_ALL && (message->cause.expired_ms == 0 || !own) &&
                message->known_size == 0;
    struct gf_loader cells = message->cells;
    bool has_ground = kind == GF_SITE_ELEMENT;

    for (struct gf_site_cell cell; fits && gf_site_message_next(&cells, message->version, &cell);) {
        fits = !gf_site_cell_is_live(&cell) || cell_fits(&cell, kind, own);
        has_ground |= gf_site_cell_is_live(&cell) && gf_site_id_kind(cell.id) <= GF_SITE_WHOLE;
    }
    return fits && has_ground;
}

bool gf_site_overlay_prepare(struct gf_site_merge *merge)
{
    const struct gf_object *object = gf_site_merge_value(merge);
    struct gf_site_overlay *overlay = &merge->overlay;
    enum gf_site_kind kind = kind_of(object);
    char text[GF_I64_TEXT_MAX];

    GF_ASSERT(overlay->kind == GF_SITE_NONE);
    if (!message_fits(&merge->message, kind, object))
        return false;
    overlay->kind = kind;
    if (!object || merge->hint.dropped_marks <= merge->message.seen)
        return true;
    if (kind == GF_SITE_ELEMENT)
        pushes_keep(merge->key, object, &overlay->kept);
    else if (kind == GF_SITE_ITEM)
        layers_keep(gf_site_filter_of(object), &overlay->kept);
    else
        gf_buf_add(&overlay->kept, gf_string_bytes(object, text));
    return true;
}

/* Pops count even if the other site has seen them: it may have laid an older push over them. */
static bool marks_lay(struct gf_site_merge *merge)
{
    const struct gf_object *object = gf_site_merge_value(merge);
    enum gf_site_kind kind = merge->overlay.kind;

    if (kind_of(object) != kind)
        return false;
    if (kind == GF_SITE_ELEMENT) {
        bool has_pushed = pushes_lay(merge);

        return pops_lay(merge) || has_pushed;
    }
    if (merge->overlay.kept.size == 0)
        return false;
    return kind == GF_SITE_ITEM ? layers_lay(merge) : string_lay(merge, object);
}

void gf_site_overlay_apply(struct gf_site_merge *merge)
{
    const struct gf_site_message *message = &merge->message;
    struct gf_site_hint *hint = &merge->hint;
    /* A list that was emptied here has come again. The comparison will send these pops. */
    bool is_repeated = merge->has_new_ground && hint->dropped_marks > hint->head.floor;

    if (merge->overlay.kind == GF_SITE_NONE && !is_repeated)
        return;
    gf_site_hint_flush(hint);
    if (merge->overlay.kind == GF_SITE_NONE)
        (void)pops_lay(merge);
    else if (hint->head.floor == message->floor && marks_lay(merge))
        gf_site_dropped_cover(hint, gf_stamp_after(message->floor, merge->key->site),
                              gf_stamp_max(message->floor, message->dropped));
    gf_buf_deinit(&merge->overlay.kept);
}
