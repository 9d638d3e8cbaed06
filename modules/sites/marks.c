/* Reads marks off their ground, and puts them there. See marks.h. */
#include "modules/sites/marks.h"

#include "modules/sites/order.h"
#include "modules/strings/hll.h"
#include "modules/strings/strings.h"

#define RANK_MAX 51u
#define COUNT_MAX (INT64_C(1) << 40) /* of a layer; a filter of 1 MiB holds far less */

bool gf_site_whole_takes_marks(const struct gf_object *object)
{
    return gf_object_type(object) == GF_TYPE_LIST || gf_object_type(object) == GF_TYPE_BLOOM;
}

const struct gf_bloom *gf_site_filter_of(const struct gf_object *object)
{
    return object && gf_object_type(object) == GF_TYPE_BLOOM ? gf_object_pointer(object) : NULL;
}

struct gf_site_layer gf_site_layer_of(const struct gf_bloom *bloom, uint32_t number)
{
    return (struct gf_site_layer){.error_rate = bloom->layers[0].shape.error_rate,
                                  .capacity = (uint32_t)bloom->layers[0].shape.capacity,
                                  .expansion = (uint16_t)bloom->head.expansion,
                                  .is_nonscaling = (bloom->head.options & GF_BLOOM_NONSCALING) != 0,
                                  .number = (uint16_t)number};
}

bool gf_site_layer_fits(const struct gf_bloom *bloom, struct gf_site_layer layer)
{
    struct gf_site_layer own = gf_site_layer_of(bloom, layer.number);

    return gf_bytes_equal((struct gf_bytes){(const char *)&own, sizeof(own)},
                          (struct gf_bytes){(const char *)&layer, sizeof(layer)});
}

static struct gf_site_layer layer_in(struct gf_bytes id)
{
    struct gf_site_layer layer;

    memcpy(&layer, gf_site_id_name(id).data, sizeof(layer));
    return layer;
}

static struct gf_site_rank rank_in(struct gf_bytes id)
{
    struct gf_site_rank rank;

    memcpy(&rank, gf_site_id_name(id).data, sizeof(rank));
    return rank;
}

static uint32_t offset_in(struct gf_bytes id)
{
    uint32_t offset;

    memcpy(&offset, gf_site_id_name(id).data, sizeof(offset));
    return offset;
}

bool gf_site_mark_is_valid(const struct gf_site_cell *cell)
{
    enum gf_site_kind kind = gf_site_id_kind(cell->id);
    size_t size = gf_site_id_name(cell->id).size;
    int64_t number = 0;

    if (kind == GF_SITE_LAYER)
        return size == sizeof(struct gf_site_layer) && !gf_site_cell_is_real(cell) &&
               (!cell->has_base || gf_bytes_parse_i64(cell->base, &number)) &&
               number > -COUNT_MAX && number < COUNT_MAX;
    if (gf_site_cell_has_sums(cell))
        return false;
    if (kind == GF_SITE_BIT)
        return size == sizeof(uint32_t) &&
               (!cell->has_base || gf_bytes_is(cell->base, "0") || gf_bytes_is(cell->base, "1"));
    if (kind == GF_SITE_RANK)
        return size == sizeof(struct gf_site_rank) && rank_in(cell->id).index < GF_HLL_REGISTERS &&
               rank_in(cell->id).rank <= RANK_MAX;
    if (kind == GF_SITE_ITEM)
        return size == sizeof(struct gf_site_item);
    return gf_site_order_is_position(gf_site_id_name(cell->id));
}

static bool is_hyperloglog(const struct gf_object *string)
{
    char text[GF_I64_TEXT_MAX];

    return gf_hll_valid(gf_string_bytes(string, text));
}

bool gf_site_mark_fits(const struct gf_object *object, struct gf_bytes id)
{
    enum gf_site_kind kind = gf_site_id_kind(id);

    if (kind == GF_SITE_BIT || kind == GF_SITE_RANK)
        return gf_object_type(object) == GF_TYPE_STRING &&
               (kind == GF_SITE_BIT || is_hyperloglog(object));
    if (kind == GF_SITE_ELEMENT)
        return gf_object_type(object) == GF_TYPE_LIST;
    return gf_site_filter_of(object) && gf_site_layer_fits(gf_site_filter_of(object), layer_in(id));
}

/* Whether a ground has a rank or an item matters to nobody: only its stamp is compared. */
bool gf_site_mark_get(struct gf_site_key *key, const struct gf_object *object, struct gf_bytes id,
                      char *text, struct gf_bytes *ret_value)
{
    enum gf_site_kind kind = gf_site_id_kind(id);
    const struct gf_bloom *bloom = gf_site_filter_of(object);
    uint64_t index;

    if (kind == GF_SITE_BIT) {
        struct gf_bytes bits = gf_string_bytes(object, text);

        index = offset_in(id);
        if (index / 8 >= bits.size)
            return false;
        *ret_value = gf_bytes_of((uint8_t)bits.data[index / 8] << index % 8 & 0x80 ? "1" : "0");
    } else if (kind == GF_SITE_ELEMENT) {
        if (!gf_site_order_find(key, gf_site_order_length(object), gf_site_id_name(id), &index))
            return false;
        *ret_value = gf_site_order_element(object, index, text);
    } else if (kind == GF_SITE_LAYER) {
        if (layer_in(id).number >= bloom->head.layers)
            return false;
        *ret_value = gf_bytes_of_u64(text, bloom->layers[layer_in(id).number].shape.count);
    }
    return true;
}

/* A broken HyperLogLog takes no rank at either site, so a failure is none of the merge. */
static void rank_set(struct gf_site_key *key, struct gf_site_rank rank)
{
    uint64_t element;

    if (rank.rank == 0) {
        gf_site_run_plain(key, GF_SITE_DATA, "PFADD");
        return;
    }
    element = gf_hll_element_for((struct gf_hll_mark){.index = rank.index, .rank = rank.rank});
    (void)GF_SITE_RUN(key, GF_SITE_DATA, "PFADD", {(const char *)&element, sizeof(element)});
}

bool gf_site_mark_set(struct gf_site_key *key, struct gf_bytes id, struct gf_bytes value)
{
    enum gf_site_kind kind = gf_site_id_kind(id);
    char text[GF_I64_TEXT_MAX];
    struct gf_bytes reply;

    if (kind == GF_SITE_ELEMENT)
        return gf_site_order_set(key, gf_site_id_name(id), value);
    if (kind == GF_SITE_RANK) {
        rank_set(key, rank_in(id));
        return true;
    }
    if (kind == GF_SITE_BIT)
        reply =
            GF_SITE_RUN(key, GF_SITE_DATA, "SETBIT", gf_bytes_of_u64(text, offset_in(id)), value);
    else if (kind == GF_SITE_ITEM)
        reply = GF_SITE_RUN(key, GF_SITE_DATA, "SITE._BLOOM", gf_site_id_name(id));
    else
        reply = GF_SITE_RUN(key, GF_SITE_DATA, "SITE._BLOOM", gf_site_id_name(id), value);
    return gf_site_reply_is_ok(reply);
}

void gf_site_mark_remove(struct gf_site_key *key, struct gf_bytes id)
{
    if (gf_site_id_kind(id) == GF_SITE_ELEMENT)
        gf_site_order_remove(key, gf_site_id_name(id));
}
