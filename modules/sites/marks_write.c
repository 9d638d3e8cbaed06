/* Finds the bits, ranks and items that a write sets. See marks_write.h. */
#include "modules/sites/marks_write.h"

#include "core/text.h"
#include "modules/sites/effect.h"
#include "modules/sites/marks.h"
#include "modules/strings/hll.h"
#include "modules/strings/strings.h"

#define MARK_SIZE 32u        /* bytes in a message, about */
#define RANGE_SIZE_MAX 2048u /* bytes of a SETRANGE: its bits fit into one message */

#define BYTES_OF(it) ((struct gf_bytes){(const char *)&(it), sizeof(it)})

static struct gf_bytes string_of(struct gf_site_key *key, char *text)
{
    const struct gf_object *object = gf_site_find(key, GF_SITE_DATA);

    return gf_site_kind_of(object) == GF_SITE_STRING ? gf_string_bytes(object, text) : GF_BYTES("");
}

/* ---- bits ---- */

/* false: a mark cannot name them all. */
static bool bits_list(struct gf_site_write *write, int64_t first, int64_t count)
{
    if (first < 0 || count < 0 || first > (int64_t)UINT32_MAX + 1 - count)
        return false;
    for (int64_t i = 0; i < count; i++) {
        uint32_t offset = (uint32_t)(first + i);

        gf_site_put_id(&write->cells, GF_SITE_BIT, BYTES_OF(offset));
    }
    return true;
}

static void setbit_prepare(struct gf_site_key *key, struct gf_site_write *write)
{
    (void)key;
    if (bits_list(write, gf_site_word_number(write, 2, -1), 1))
        write->marks = GF_SITE_BIT;
}

/* A type is i or u and a width. An offset with # counts in widths. An empty id begins a new stamp,
 * by which the sender knows a field's bits. */
static bool field_list(struct gf_site_write *write, struct gf_bytes type, struct gf_bytes offset)
{
    bool is_scaled = gf_text_take(&offset, "#");
    int64_t width, first;

    gf_site_put_bytes(&write->cells, GF_BYTES(""));
    return type.size > 1 && gf_bytes_parse_i64(gf_text_skip(type, 1), &width) && width > 0 &&
           width <= 64 && gf_bytes_parse_i64(offset, &first) &&
           !__builtin_mul_overflow(first, is_scaled ? width : 1, &first) &&
           bits_list(write, first, width);
}

static void bitfield_prepare(struct gf_site_key *key, struct gf_site_write *write)
{
    (void)key;
    for (uint32_t at = 2; at < write->count;) {
        if (gf_bytes_is(write->words[at], "OVERFLOW")) {
            at += 2;
        } else if (gf_bytes_is(write->words[at], "GET")) {
            at += 3;
        } else if (field_list(write, gf_site_word(write, at + 1), gf_site_word(write, at + 2))) {
            at += 4;
        } else {
            return;
        }
    }
    write->marks = GF_SITE_BIT;
}

/* Only if its bits are less than the string. */
static void setrange_prepare(struct gf_site_key *key, struct gf_site_write *write)
{
    int64_t offset = gf_site_word_number(write, 2, -1);
    size_t size = gf_site_word(write, 3).size;
    char text[GF_I64_TEXT_MAX];

    if (offset >= 0 && offset <= UINT32_MAX / 8 && size <= RANGE_SIZE_MAX &&
        8 * size * MARK_SIZE < string_of(key, text).size &&
        bits_list(write, 8 * offset, 8 * (int64_t)size))
        write->marks = GF_SITE_BIT;
}

/* ---- ranks ---- */

static void rank_list(struct gf_buf *ids, uint32_t index, uint8_t rank)
{
    const struct gf_site_rank it = {.index = (uint16_t)index, .rank = rank};

    gf_site_put_id(ids, GF_SITE_RANK, BYTES_OF(it));
}

static void pfadd_prepare(struct gf_site_key *key, struct gf_site_write *write)
{
    (void)key;
    if (write->count == 2)
        rank_list(&write->cells, 0, 0);
    for (uint32_t i = 2; i < write->count; i++) {
        struct gf_hll_mark mark = gf_hll_mark(write->words[i]);

        rank_list(&write->cells, mark.index, mark.rank);
    }
    write->marks = GF_SITE_RANK;
}

static bool registers_read(struct gf_site_key *key, uint8_t ret_registers[GF_HLL_REGISTERS])
{
    char text[GF_I64_TEXT_MAX];
    struct gf_bytes hll = string_of(key, text);

    memset(ret_registers, 0, GF_HLL_REGISTERS);
    return hll.size == 0 || (gf_hll_valid(hll) && gf_hll_merge(ret_registers, hll));
}

/* `cells` has the registers, and `length` their number. */
static void pfmerge_prepare(struct gf_site_key *key, struct gf_site_write *write)
{
    uint8_t registers[GF_HLL_REGISTERS];

    if (!registers_read(key, registers))
        return;
    gf_buf_add(&write->cells, BYTES_OF(registers));
    write->length = GF_HLL_REGISTERS;
    write->marks = GF_SITE_RANK;
}

static bool raised_list(struct gf_site_key *key, const struct gf_site_write *write,
                        struct gf_buf *ids)
{
    uint8_t registers[GF_HLL_REGISTERS];

    if (!registers_read(key, registers))
        return false;
    rank_list(ids, 0, 0);
    for (uint32_t i = 0; i < GF_HLL_REGISTERS; i++) {
        if (registers[i] > (uint8_t)write->cells.data[i])
            rank_list(ids, i, registers[i]);
    }
    return true;
}

/* ---- items ---- */

/* `cells` has the hashes of the new items, and `number` the count of the last layer. */
static void filter_prepare(struct gf_site_key *key, struct gf_site_write *write)
{
    const struct gf_bloom *bloom = gf_site_filter_of(gf_site_find(key, GF_SITE_DATA));
    uint32_t first = 2;

    if (strcmp(write->row->name, "BF.RESERVE") == 0)
        first = write->count;
    else if (strcmp(write->row->name, "BF.INSERT") == 0)
        first = gf_site_word_find(write, 2, "ITEMS") + 1;
    for (uint32_t i = first; i < write->count; i++) {
        struct gf_bloom_hash hash = gf_bloom_hash(write->words[i], NULL);

        if (!bloom || !gf_bloom_has(bloom, hash))
            gf_buf_add(&write->cells, BYTES_OF(hash));
    }
    write->length = bloom ? bloom->head.layers : 0;
    write->number = bloom ? (int64_t)bloom->layers[write->length - 1].shape.count : 0;
    write->marks = GF_SITE_ITEM;
}

/* An item went into the first layer that has it: a layer takes no more once the next has begun. */
static void items_list(const struct gf_bloom *bloom, const struct gf_site_write *write,
                       struct gf_buf *ids)
{
    for (size_t at = 0; at < write->cells.size; at += sizeof(struct gf_bloom_hash)) {
        uint32_t number = write->length > 0 ? (uint32_t)write->length - 1 : 0;
        struct gf_site_item item;
        struct gf_bloom_hash hash;

        memcpy(&hash, write->cells.data + at, sizeof(hash));
        while (number < bloom->head.layers && !gf_bloom_layer_has(&bloom->layers[number], hash))
            number++;
        item = (struct gf_site_item){gf_site_layer_of(bloom, number), hash.first, hash.step};
        if (number < bloom->head.layers)
            gf_site_put_id(ids, GF_SITE_ITEM, BYTES_OF(item));
    }
}

static void layers_stamp(struct gf_site_hint *hint, const struct gf_bloom *bloom,
                         const struct gf_site_write *write, uint64_t stamp)
{
    for (uint32_t i = write->length > 0 ? (uint32_t)write->length - 1 : 0; i < bloom->head.layers;
         i++) {
        struct __attribute__((packed)) {
            uint8_t kind;
            struct gf_site_layer layer;
        } id = {GF_SITE_LAYER, gf_site_layer_of(bloom, i)};
        struct gf_site_cell cell;
        struct gf_site_sum *sum = &cell.sums[hint->key->site];

        gf_site_hint_find(hint, BYTES_OF(id), i < write->length, &cell);
        sum->total +=
            (int64_t)bloom->layers[i].shape.count - (i < write->length ? write->number : 0);
        sum->born = sum->stamp == GF_STAMP_NEVER ? stamp : sum->born;
        sum->stamp = stamp;
        gf_site_hint_store(hint, &cell, true);
    }
}

/* ---- all ---- */

struct verb {
    const char *name;
    void (*prepare)(struct gf_site_key *key, struct gf_site_write *write);
};

/* Sorted by name. */
static const struct verb verbs[] = {
    {.name = "BF.ADD", .prepare = filter_prepare},
    {.name = "BF.INSERT", .prepare = filter_prepare},
    {.name = "BF.MADD", .prepare = filter_prepare},
    {.name = "BF.RESERVE", .prepare = filter_prepare},
    {.name = "BITFIELD", .prepare = bitfield_prepare},
    {.name = "PFADD", .prepare = pfadd_prepare},
    {.name = "PFMERGE", .prepare = pfmerge_prepare},
    {.name = "SETBIT", .prepare = setbit_prepare},
    {.name = "SETRANGE", .prepare = setrange_prepare},
};

void gf_site_marks_prepare(struct gf_site_key *key, struct gf_site_write *write)
{
    const struct verb *verb = gf_site_write_lookup(write, verbs, GF_COUNT(verbs), sizeof(*verb));

    if (verb)
        verb->prepare(key, write);
    else if (gf_site_write_is_in(write, "list"))
        gf_site_list_prepare(key, write);
}

static bool marks_list(struct gf_site_hint *hint, const struct gf_site_write *write, uint64_t stamp,
                       struct gf_buf *ids)
{
    const struct gf_bloom *bloom = gf_site_filter_of(gf_site_find(hint->key, GF_SITE_DATA));

    if (write->marks == GF_SITE_ELEMENT)
        return gf_site_list_follow(hint, write, ids);
    if (write->marks == GF_SITE_ITEM && bloom && bloom->size <= GF_SITE_FILTER_SIZE_MAX / 2) {
        items_list(bloom, write, ids);
        layers_stamp(hint, bloom, write, stamp);
        return true;
    }
    if (write->marks == GF_SITE_RANK && write->length > 0)
        return raised_list(hint->key, write, ids);
    gf_buf_add(ids, gf_site_bytes(&write->cells));
    return write->marks != GF_SITE_ITEM;
}

bool gf_site_marks_stamp(struct gf_site_hint *hint, const struct gf_site_write *write,
                         uint64_t stamp)
{
    struct gf_buf ids = {0};
    bool is_told =
        gf_site_hint_takes_marks(hint, write->marks) && marks_list(hint, write, stamp, &ids);

    for (struct gf_loader rest = gf_site_loader(gf_site_bytes(&ids));
         is_told && gf_loader_left(&rest) > 0;) {
        struct gf_bytes id = gf_load_bytes(&rest);

        if (id.size == 0)
            (void)gf_site_hint_stamp(hint, 0);
        else
            gf_site_hint_stamp_cell(hint, id, hint->head.top);
    }
    hint->head.marks = write->marks;
    gf_buf_deinit(&ids);
    return is_told;
}
