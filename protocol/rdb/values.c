/* A row for each RDB type, and the functions that read its elements. */
#include "protocol/rdb/values.h"

#include <math.h>
#include <string.h>

#include "core/assert.h"
#include "protocol/rdb/array.h"
#include "protocol/rdb/bloom.h"
#include "protocol/rdb/document.h"
#include "protocol/rdb/trie.h"
#include "protocol/rdb/packed.h"
#include "protocol/rdb/vector_set.h"

/* The latest expiry that HPEXPIREAT takes, in the year 4199. Valkey allows later ones. */
#define FIELD_EXPIRE_MS_MAX ((UINT64_C(1) << 46) - 1)

/* What a node of a quicklist is. */
enum node {
    NODE_PLAIN = 1, /* one element */
    NODE_PACKED = 2,
};

/* A value that is being read. */
struct reading {
    struct gf_rdb_reader *reader;
    struct gf_rdb_cursor *cursor; /* the reader's */
    const struct form *form;
    gf_rdb_visit *visit;
    void *context;
};

/* How a type is read. */
struct form {
    enum gf_rdb_kind kind;
    void (*read)(struct reading *reading);
    enum gf_rdb_packing packing; /* of its blocks */
};

static void element_give(struct reading *reading, struct gf_rdb_element *element)
{
    if (isnan(element->score))
        gf_rdb_fail(reading->cursor, "a score that is no number");
    if (element->expire_ms > FIELD_EXPIRE_MS_MAX)
        element->expire_ms = FIELD_EXPIRE_MS_MAX;
    if (gf_rdb_ok(reading->cursor))
        reading->visit(reading->context, element);
}

static double score_parse(struct gf_bytes text)
{
    double score;

    return gf_bytes_parse_double(text, &score) ? score : NAN;
}

/* ---- values element by element ------------------------------------------------------------- */

/* An element that has its first text only. */
static struct gf_rdb_element element_read(struct reading *reading)
{
    struct gf_bytes text = gf_rdb_read_string(reading->cursor, &reading->reader->text_room);

    return (struct gf_rdb_element){.text = text};
}

static void string_read(struct reading *reading)
{
    struct gf_rdb_element element = element_read(reading);

    element_give(reading, &element);
}

static void texts_read(struct reading *reading)
{
    struct gf_rdb_cursor *cursor = reading->cursor;

    for (uint64_t left = gf_rdb_read_count(cursor, 1); left > 0 && gf_rdb_ok(cursor); left--)
        string_read(reading);
}

static double score_text_read(struct gf_rdb_cursor *cursor)
{
    uint64_t size = gf_rdb_read_number(cursor, 1);

    switch (size) {
    case GF_RDB_SCORE_NAN:
        return NAN;
    case GF_RDB_SCORE_INFINITY:
        return INFINITY;
    case GF_RDB_SCORE_MINUS_INFINITY:
        return -INFINITY;
    default:
        return score_parse(gf_rdb_read_raw(cursor, size));
    }
}

static double score_bits_read(struct gf_rdb_cursor *cursor)
{
    uint64_t bits = gf_rdb_read_number(cursor, sizeof(double));
    double score;

    memcpy(&score, &bits, sizeof(score));
    return score;
}

static void scores_read(struct reading *reading)
{
    struct gf_rdb_cursor *cursor = reading->cursor;
    bool is_text = reading->reader->type == GF_RDB_ZSET;

    for (uint64_t left = gf_rdb_read_count(cursor, 2); left > 0 && gf_rdb_ok(cursor); left--) {
        struct gf_rdb_element member = element_read(reading);

        member.score = is_text ? score_text_read(cursor) : score_bits_read(cursor);
        element_give(reading, &member);
    }
}

static struct gf_rdb_element field_read(struct reading *reading)
{
    struct gf_rdb_element field = element_read(reading);

    field.value = gf_rdb_read_string(reading->cursor, &reading->reader->block_room);
    return field;
}

/* Valkey writes -1 for never, so its 0 is a time long ago. */
static uint64_t valkey_expiry_read(struct gf_rdb_cursor *cursor)
{
    int64_t expire_ms = (int64_t)gf_rdb_read_number(cursor, 8);

    if (expire_ms < 0)
        return 0;
    return expire_ms == 0 ? 1 : (uint64_t)expire_ms;
}

static void fields_read(struct reading *reading)
{
    struct gf_rdb_cursor *cursor = reading->cursor;

    for (uint64_t left = gf_rdb_read_count(cursor, 2); left > 0 && gf_rdb_ok(cursor); left--) {
        struct gf_rdb_element field = field_read(reading);

        if (reading->reader->type == GF_RDB_HASH_2)
            field.expire_ms = valkey_expiry_read(cursor);
        element_give(reading, &field);
    }
}

static void expiring_fields_read(struct reading *reading)
{
    struct gf_rdb_cursor *cursor = reading->cursor;
    bool is_absolute = reading->reader->type == GF_RDB_HASH_EXPIRING_RC;
    uint64_t earliest_ms = is_absolute ? 1 : gf_rdb_read_number(cursor, 8);

    for (uint64_t left = gf_rdb_read_count(cursor, 3); left > 0 && gf_rdb_ok(cursor); left--) {
        uint64_t distance = gf_rdb_read_length(cursor);
        struct gf_rdb_element field = field_read(reading);

        if (distance != 0)
            field.expire_ms = earliest_ms + distance - 1;
        element_give(reading, &field);
    }
}

/* ---- collections in blocks ----------------------------------------------------------------- */

/* False at the end of the block, and when it is damaged. */
static bool block_next(const struct reading *reading, struct gf_rdb_packed *packed,
                       struct gf_rdb_element *element)
{
    enum gf_rdb_kind kind = reading->form->kind;
    struct gf_bytes second;

    if (!gf_rdb_packed_next(packed, &element->text))
        return false;
    if (kind == GF_RDB_KIND_LIST || kind == GF_RDB_KIND_SET)
        return true;
    if (!gf_rdb_packed_next(packed, &second))
        gf_rdb_fail(&packed->cursor, "half a pair");
    else if (kind == GF_RDB_KIND_ZSET)
        element->score = score_parse(second);
    else
        element->value = second;
    if (reading->reader->type == GF_RDB_HASH_LISTPACK_EXPIRING ||
        reading->reader->type == GF_RDB_HASH_LISTPACK_EXPIRING_RC)
        element->expire_ms = (uint64_t)gf_rdb_packed_number(packed);
    return gf_rdb_ok(&packed->cursor);
}

static void block_read(struct reading *reading)
{
    struct gf_rdb_cursor *cursor = reading->cursor;
    uint64_t offset = gf_rdb_offset(cursor);
    struct gf_rdb_element element = {0};
    struct gf_rdb_packed packed;

    gf_rdb_packed_read(&packed, reading->form->packing, cursor, &reading->reader->block_room);
    while (gf_rdb_ok(cursor) && block_next(reading, &packed, &element))
        element_give(reading, &element);
    gf_rdb_fail_inside(cursor, offset, packed.cursor.problem);
}

static void expiring_block_read(struct reading *reading)
{
    (void)gf_rdb_read_number(reading->cursor, 8); /* the earliest expiry */
    block_read(reading);
}

/* A list in several blocks. */
static void quicklist_read(struct reading *reading)
{
    struct gf_rdb_cursor *cursor = reading->cursor;
    bool has_plain_nodes = reading->reader->type == GF_RDB_LIST_QUICKLIST_2;

    for (uint64_t left = gf_rdb_read_count(cursor, 1); left > 0 && gf_rdb_ok(cursor); left--) {
        uint64_t node = has_plain_nodes ? gf_rdb_read_length(cursor) : NODE_PACKED;

        if (node == NODE_PLAIN)
            string_read(reading);
        else if (node == NODE_PACKED)
            block_read(reading);
        else
            gf_rdb_fail(cursor, "a piece of a list of no kind");
    }
}

static void array_read(struct reading *reading)
{
    (void)gf_rdb_array_read(reading->reader, reading->visit, reading->context);
}

/* ---- any type ------------------------------------------------------------------------------ */

static const struct form forms[] = {
    [GF_RDB_STRING] = {.kind = GF_RDB_KIND_STRING, .read = string_read},
    [GF_RDB_LIST] = {.kind = GF_RDB_KIND_LIST, .read = texts_read},
    [GF_RDB_SET] = {.kind = GF_RDB_KIND_SET, .read = texts_read},
    [GF_RDB_ZSET] = {.kind = GF_RDB_KIND_ZSET, .read = scores_read},
    [GF_RDB_HASH] = {.kind = GF_RDB_KIND_HASH, .read = fields_read},
    [GF_RDB_ZSET_2] = {.kind = GF_RDB_KIND_ZSET, .read = scores_read},
    [GF_RDB_MODULE_2] = {.kind = GF_RDB_KIND_MODULE},
    [GF_RDB_HASH_ZIPMAP] = {GF_RDB_KIND_HASH, block_read, GF_RDB_PACKED_ZIPMAP},
    [GF_RDB_LIST_ZIPLIST] = {GF_RDB_KIND_LIST, block_read, GF_RDB_PACKED_ZIPLIST},
    [GF_RDB_SET_INTSET] = {GF_RDB_KIND_SET, block_read, GF_RDB_PACKED_INTSET},
    [GF_RDB_ZSET_ZIPLIST] = {GF_RDB_KIND_ZSET, block_read, GF_RDB_PACKED_ZIPLIST},
    [GF_RDB_HASH_ZIPLIST] = {GF_RDB_KIND_HASH, block_read, GF_RDB_PACKED_ZIPLIST},
    [GF_RDB_LIST_QUICKLIST] = {GF_RDB_KIND_LIST, quicklist_read, GF_RDB_PACKED_ZIPLIST},
    [GF_RDB_STREAM] = {.kind = GF_RDB_KIND_STREAM},
    [GF_RDB_HASH_LISTPACK] = {GF_RDB_KIND_HASH, block_read, GF_RDB_PACKED_LISTPACK},
    [GF_RDB_ZSET_LISTPACK] = {GF_RDB_KIND_ZSET, block_read, GF_RDB_PACKED_LISTPACK},
    [GF_RDB_LIST_QUICKLIST_2] = {GF_RDB_KIND_LIST, quicklist_read, GF_RDB_PACKED_LISTPACK},
    [GF_RDB_STREAM_2] = {.kind = GF_RDB_KIND_STREAM},
    [GF_RDB_SET_LISTPACK] = {GF_RDB_KIND_SET, block_read, GF_RDB_PACKED_LISTPACK},
    [GF_RDB_STREAM_3] = {.kind = GF_RDB_KIND_STREAM},
    [GF_RDB_HASH_EXPIRING_RC] = {.kind = GF_RDB_KIND_HASH, .read = expiring_fields_read},
    [GF_RDB_HASH_LISTPACK_EXPIRING_RC] = {GF_RDB_KIND_HASH, block_read, GF_RDB_PACKED_LISTPACK},
    [GF_RDB_HASH_EXPIRING] = {.kind = GF_RDB_KIND_HASH, .read = expiring_fields_read},
    [GF_RDB_HASH_LISTPACK_EXPIRING] = {GF_RDB_KIND_HASH, expiring_block_read,
                                       GF_RDB_PACKED_LISTPACK},
    [GF_RDB_STREAM_4] = {.kind = GF_RDB_KIND_STREAM},
    [GF_RDB_STREAM_5] = {.kind = GF_RDB_KIND_STREAM},
    [GF_RDB_ARRAY] = {.kind = GF_RDB_KIND_ARRAY, .read = array_read},
};

static void module_read(struct reading *reading)
{
    (void)gf_rdb_read_length(reading->cursor); /* the id */
    if (reading->form->kind == GF_RDB_KIND_JSON)
        gf_rdb_document_read(reading->reader, reading->visit, reading->context);
    else if (reading->form->kind == GF_RDB_KIND_TRIE)
        gf_rdb_trie_read(reading->reader, reading->visit, reading->context);
    else if (reading->form->kind == GF_RDB_KIND_VSET)
        gf_rdb_vset_read(reading->reader, reading->visit, reading->context);
    else
        gf_rdb_bloom_read(reading->reader, reading->visit, reading->context);
}

static const struct form *module_form_of(const struct gf_rdb_reader *reader)
{
    static const struct {
        const char *name;
        uint32_t oldest, newest; /* versions */
        struct form form;
    } known[] = {
        {GF_RDB_JSON_NAME, 2, 4, {.kind = GF_RDB_KIND_JSON, .read = module_read}},
        {GF_RDB_BLOOM_NAME, 2, 4, {.kind = GF_RDB_KIND_BLOOM, .read = module_read}},
        {GF_RDB_TRIE_NAME, 0, 2, {.kind = GF_RDB_KIND_TRIE, .read = module_read}},
        {GF_RDB_VSET_NAME, 0, 0, {.kind = GF_RDB_KIND_VSET, .read = module_read}},
    };

    for (size_t i = 0; i < GF_COUNT(known); i++) {
        if (strcmp(reader->module, known[i].name) == 0 &&
            reader->module_version >= known[i].oldest && reader->module_version <= known[i].newest)
            return &known[i].form;
    }
    return &forms[GF_RDB_MODULE_2];
}

static const struct form *form_of(const struct gf_rdb_reader *reader)
{
    static const struct form unknown = {.kind = GF_RDB_KIND_UNKNOWN};
    static const struct form valkey_hash = {.kind = GF_RDB_KIND_HASH, .read = fields_read};

    if (reader->type == GF_RDB_MODULE_2)
        return module_form_of(reader);
    if (reader->is_valkey && reader->type > GF_RDB_STREAM_3)
        return reader->type == GF_RDB_HASH_2 ? &valkey_hash : &unknown;
    return reader->type < GF_COUNT(forms) ? &forms[reader->type] : &unknown;
}

enum gf_rdb_kind gf_rdb_value_kind(const struct gf_rdb_reader *reader)
{
    return form_of(reader)->kind;
}

void gf_rdb_elements_read(struct gf_rdb_reader *reader, gf_rdb_visit *visit, void *context)
{
    struct reading reading = {
        .reader = reader, .cursor = &reader->cursor, .visit = visit, .context = context};

    GF_ASSERT(gf_rdb_value_kind(reader) != GF_RDB_KIND_UNKNOWN);
    reading.form = form_of(reader);
    GF_ASSERT(reading.form->read != NULL);
    reading.form->read(&reading);
}
