/* Writes and values that two sites cannot merge, each with its reason. */
#include "modules/sites/sites.h"

#include <math.h>

#include "modules/keyspace/payload.h"
#include "modules/keyspace/stub.h"
#include "modules/lists/lists.h"
#include "modules/sets/sets.h"
#include "modules/sites/effect.h"
#include "modules/sites/hint.h"
#include "modules/sites/marks.h"
#include "modules/sites/marks_write.h"
#include "modules/sketches/sizes.h"
#include "protocol/rdb/format.h"

#define STREAM "two sites cannot merge a stream"
#define TREE "two sites cannot merge a tree with revisions"
#define FIELDS "two sites cannot merge hash fields that expire"
#define MEMBERS "two sites cannot merge set members that expire"
#define FLUSH "two sites cannot merge a flush or swap of a database: unlink them first"
#define CHUNKS "two sites cannot merge a Bloom filter that is loaded in chunks: use RESTORE"
#define CUCKOO "two sites cannot merge a cuckoo filter that is loaded in chunks: use RESTORE"
#define LARGE "a value of this type goes to the other site whole, and must not exceed 1 MiB"
#define LAYER                                                                                      \
    "two sites cannot merge a Bloom filter that may grow past 32 MB: use a lower EXPANSION"
#define SUM "the increments of one site must add up to at most 61 bits: set the counter anew"
#define EDGE "increment or decrement would overflow, if the other site made the same"
#define MANY "two sites cannot merge SPOP with a count on more than 1024 members: pop one at a time"
#define DUE "both sites would hand out the same member when it is due"
#define CONDITION                                                                                  \
    "this condition could hold at both sites at once: link them with ALLOW-RACES to accept that"
#define POP "both sites could hand out the same element: link them with ALLOW-RACES to accept that"

#define OPTIONS_MAX 16 /* words after the pairs of MSETEX */
#define MSET_WORDS 192 /* of JSON.MSET or TS.MADD, searched before a key for itself */
/* The defaults of BF.INSERT: */
#define FILTER_ERROR_RATE 0.01
#define FILTER_CAPACITY 100
#define FILTER_EXPANSION 2

struct rule {
    const char *name;
    const char *refusal;                              /* always */
    const char *race;                                 /* without ALLOW-RACES ... */
    bool (*races)(const struct gf_site_write *write); /* ... if this is true, or both are NULL */
    bool (*also_races)(const struct gf_site_write *write); /* the same, for GF_SITE_REFUSES_ALL */
    const char *(*check)(struct gf_site_key *key, const struct gf_site_write *write);
};

/* ---- values ---- */

static size_t value_size(const struct gf_keyspace *keyspace, const struct gf_object *object)
{
    const struct gf_type *type = gf_keyspace_context_of(keyspace)->types[gf_object_type(object)];

    if (gf_object_is_stub(object))
        return gf_object_cold_size(object);
    if (!gf_object_is_structure(object))
        return gf_object_bytes(object).size;
    return gf_type_memory(type, object, gf_type_samples(type, gf_object_pointer(object)), NULL);
}

static const char *type_refusal(uint8_t type, size_t size)
{
    if (type == GF_TYPE_STREAM)
        return STREAM;
    if (type == GF_TYPE_REVISIONS)
        return TREE;
    return gf_site_type_goes_whole(type) && size > GF_SITE_WHOLE_SIZE_MAX ? LARGE : NULL;
}

const char *gf_site_value_refusal(const struct gf_keyspace *keyspace,
                                  const struct gf_object *object)
{
    uint8_t type = gf_object_type(object);

    if (type == GF_TYPE_HASH && gf_object_goes(object))
        return FIELDS;
    if (type == GF_TYPE_SET && gf_object_goes(object))
        return MEMBERS;
    return type_refusal(type, gf_site_type_goes_whole(type) ? value_size(keyspace, object) : 0);
}

static const char *rdb_refusal(struct gf_bytes payload)
{
    switch ((uint8_t)payload.data[0]) {
    case GF_RDB_STREAM:
    case GF_RDB_STREAM_2:
    case GF_RDB_STREAM_3:
    case GF_RDB_STREAM_4:
    case GF_RDB_STREAM_5:
        return STREAM;
    case GF_RDB_HASH_EXPIRING_RC:
    case GF_RDB_HASH_LISTPACK_EXPIRING_RC:
    case GF_RDB_HASH_EXPIRING:
    case GF_RDB_HASH_LISTPACK_EXPIRING:
        return FIELDS;
    case GF_RDB_ARRAY:
    case GF_RDB_LIST:
    case GF_RDB_LIST_ZIPLIST:
    case GF_RDB_LIST_QUICKLIST:
    case GF_RDB_LIST_QUICKLIST_2:
    case GF_RDB_MODULE_2:
        return payload.size > GF_SITE_WHOLE_SIZE_MAX ? LARGE : NULL;
    default:
        return NULL;
    }
}

static const char *check_restore(struct gf_site_key *key, const struct gf_site_write *write)
{
    struct gf_bytes payload = gf_site_word(write, 3);

    (void)key;
    if (payload.size == 0)
        return NULL;
    if (!gf_payload_is_own(payload))
        return rdb_refusal(payload);
    /* DUMP never gives a hash in this format, and only loading it would tell its expiries. */
    if (payload.data[0] == GF_TYPE_HASH)
        return FIELDS;
    if (gf_set_payload_expires(payload))
        return MEMBERS;
    return type_refusal((uint8_t)payload.data[0], payload.size);
}

static bool write_moves_element(const struct gf_site_write *write)
{
    return gf_site_write_is_in(write, "list") && write->row->key_last == 2;
}

static size_t element_size(const struct gf_element *element)
{
    return element->is_number ? sizeof(element->number) : element->prefix.size + element->rest.size;
}

/* Counts no further than the limit. */
static size_t end_size(const struct gf_deque *deque, uint64_t count, bool is_front)
{
    struct gf_deque_cursor cursor = gf_deque_seek(deque, is_front ? 0 : deque->count - count);
    struct gf_element element;
    size_t size = 0;

    while (count-- > 0 && size <= GF_SITE_WHOLE_SIZE_MAX && gf_deque_read(&cursor, &element))
        size += element_size(&element) + 1;
    return size;
}

static size_t moved_size(const struct gf_site_write *write)
{
    struct gf_object *source = write->source;
    struct gf_list_value list;
    struct gf_element element;
    bool is_front = gf_bytes_is(gf_site_word(write, 3), "LEFT");
    uint64_t count;

    if (!write_moves_element(write) || !source || gf_object_type(source) != GF_TYPE_LIST ||
        gf_object_is_stub(source))
        return 0;
    gf_list_open((struct gf_place){0}, source, &list);
    count = gf_site_list_moved(write, source);
    if (count > 1)
        return list.deque ? end_size(list.deque, count, is_front) : list.run.weight;
    gf_list_peek(&list, is_front, &element);
    return element_size(&element);
}

/* A command that edits a whole value is taken to add its words, or this key's share of them. */
static const char *check_growth(struct gf_site_key *key, const struct gf_site_write *write)
{
    const struct gf_object *object = gf_site_find_key(key, GF_SITE_DATA);
    bool is_mset = strcmp(write->row->name, "JSON.MSET") == 0;
    bool is_set = is_mset || strcmp(write->row->name, "JSON.SET") == 0;
    bool has_triples = is_mset || strcmp(write->row->name, "TS.MADD") == 0;
    uint32_t first = has_triples && write->key_at > MSET_WORDS ? write->key_at - MSET_WORDS : 2;
    uint32_t end = has_triples ? write->key_at + 3 : write->count;
    size_t size = moved_size(write);

    if (write_moves_element(write) && gf_bytes_equal(write->words[1], key->name))
        return NULL;
    if (gf_site_kind_of(object) == GF_SITE_WHOLE)
        size += value_size(key->keyspace(key, GF_SITE_DATA), object);
    else if (object)
        return NULL;
    for (uint32_t i = first; i < end; i++) {
        struct gf_bytes word = gf_site_word(write, i);

        if (has_triples && !gf_bytes_equal(gf_site_word(write, i - (i - 1) % 3), key->name))
            continue;
        if (is_set && i % 3 == 2 && (gf_bytes_is(word, "$") || gf_bytes_is(word, ".")))
            size = 0; /* the path is the root */
        size += word.size;
    }
    return size > GF_SITE_WHOLE_SIZE_MAX ? LARGE : NULL;
}

static bool write_grows_whole(const struct gf_site_write *write)
{
    if (gf_site_write_is_in(write, "string") || !(write->row->flags & GF_GROWS))
        return false;
    return gf_site_write_is_in(write, "array") || gf_site_write_is_in(write, "list") ||
           gf_site_write_is_in(write, "json") || gf_site_write_is_in(write, "bf") ||
           gf_site_write_is_in(write, "search") || gf_site_write_is_in(write, "timeseries") ||
           gf_site_write_is_in(write, "module") || gf_site_write_is_of_sketch(write);
}

/* A Bloom filter has -ln(rate) / ln(2)^2 bits for each item. */
static double layer_size(double capacity, double error_rate)
{
    return capacity * -log(error_rate) / (M_LN2 * M_LN2) / 8;
}

/* The last layer of a filter. A scaling one halves its rate with each. */
struct growth {
    double capacity, error_rate, expansion, room;
};

/* One write can take a filter far past its limit, but no mark makes a huge layer. */
static const char *layers_refusal(struct growth it, uint32_t items_count)
{
    double size = GF_SITE_WHOLE_SIZE_MAX;

    while (it.expansion > 0 && it.capacity > 0 && it.room < items_count) {
        it.capacity *= it.expansion;
        it.error_rate /= 2;
        it.room += it.capacity;
        size += layer_size(it.capacity, it.error_rate);
    }
    return size > GF_SITE_FILTER_SIZE_MAX / 2.0 ? LAYER : NULL;
}

static const char *filter_refusal(struct gf_site_key *key, struct growth made, uint32_t items_count)
{
    const struct gf_object *object = key ? gf_site_find_key(key, GF_SITE_DATA) : NULL;
    const struct gf_bloom *bloom =
        object && !gf_object_is_stub(object) ? gf_site_filter_of(object) : NULL;
    const struct gf_bloom_shape *last = bloom ? &bloom->layers[bloom->head.layers - 1].shape : NULL;

    if (!bloom)
        return layers_refusal(made, items_count);
    if (bloom->head.options & GF_BLOOM_NONSCALING)
        return NULL;
    return layers_refusal((struct growth){(double)last->capacity, last->error_rate,
                                          bloom->head.expansion, (double)gf_bloom_room(bloom)},
                          items_count);
}

static const char *check_items(struct gf_site_key *key, const struct gf_site_write *write)
{
    return filter_refusal(key, (struct growth){0}, write->count - 2);
}

static const char *check_filter(struct gf_site_key *key, const struct gf_site_write *write)
{
    struct gf_site_write options = *write;
    struct growth made = {.error_rate = FILTER_ERROR_RATE};
    uint32_t rate_at = 2, capacity_at = 3;

    if (strcmp(write->row->name, "BF.INSERT") == 0) {
        options.count = gf_site_word_find(write, 2, "ITEMS");
        rate_at = gf_site_word_find(&options, 2, "ERROR") + 1;
        capacity_at = gf_site_word_find(&options, 2, "CAPACITY") + 1;
    }
    (void)gf_bytes_parse_double(gf_site_word(&options, rate_at), &made.error_rate);
    if (!(made.error_rate > 0))
        return NULL;
    made.error_rate /= 2;
    made.capacity = made.room = (double)gf_site_word_number(&options, capacity_at, FILTER_CAPACITY);
    made.expansion = (double)gf_site_word_number(
        &options, gf_site_word_find(&options, 2, "EXPANSION") + 1, FILTER_EXPANSION);
    if (layer_size(made.capacity, made.error_rate) > GF_SITE_WHOLE_SIZE_MAX)
        return LARGE;
    return options.count < write->count
               ? filter_refusal(key, made, write->count - options.count - 1)
               : NULL;
}

static const char *check_sketch(struct gf_site_key *key, const struct gf_site_write *write)
{
    struct gf_args args = {.words = write->words, .count = write->count, .index = 2};
    uint64_t size = gf_site_write_is_in(write, "cf")    ? gf_cuckoo_size_asked(&args)
                    : gf_site_write_is_in(write, "cms") ? gf_count_min_size_asked(&args)
                                                        : gf_top_k_size_asked(&args);

    (void)key;
    return size >= GF_SITE_WHOLE_SIZE_MAX ? LARGE : NULL;
}

/* ---- options ---- */

/* HSETEX and HGETEX take options before and after their fields. */
static bool fields_have_option(const struct gf_site_write *write, const char *option)
{
    uint32_t step = strcmp(write->row->name, "HSETEX") == 0 ? 2 : 1;
    uint32_t at = gf_site_word_find(write, 2, "FIELDS");
    uint32_t after = at + 2 + step * (uint32_t)gf_site_word_number(write, at + 1, 0);

    return gf_site_word_find(write, 2, option) < at ||
           gf_site_word_find(write, after, option) < write->count;
}

static const char *check_fields(struct gf_site_key *key, const struct gf_site_write *write)
{
    bool expires = fields_have_option(write, "EX") || fields_have_option(write, "PX") ||
                   fields_have_option(write, "EXAT") || fields_have_option(write, "PXAT");

    (void)key;
    return expires ? FIELDS : NULL;
}

static const char *check_members(struct gf_site_key *key, const struct gf_site_write *write)
{
    (void)key;
    return gf_set_words_expire(write->words, write->count) ? MEMBERS : NULL;
}

/* A member of this name counts, too. */
static bool saddex_has_condition(const struct gf_site_write *write)
{
    return gf_site_word_find(write, 2, "MNX") < write->count ||
           gf_site_word_find(write, 2, "MXX") < write->count;
}

static bool hsetex_has_condition(const struct gf_site_write *write)
{
    return fields_have_option(write, "NX") || fields_have_option(write, "FNX");
}

static bool has_condition_from(const struct gf_site_write *write, uint32_t first)
{
    static const char *const conditions[] = {"NX", "IFEQ", "IFNE", "IFDEQ", "IFDNE"};

    for (size_t i = 0; i < GF_COUNT(conditions) && first < write->count; i++) {
        if (gf_site_word_find(write, first, conditions[i]) < write->count)
            return true;
    }
    return false;
}

static bool delex_has_condition(const struct gf_site_write *write)
{
    return has_condition_from(write, 2);
}

static bool set_has_condition(const struct gf_site_write *write)
{
    return has_condition_from(write, 3);
}

static bool json_set_has_condition(const struct gf_site_write *write)
{
    return has_condition_from(write, 4);
}

static bool msetex_has_condition(const struct gf_site_write *write)
{
    uint32_t first = 2 + 2 * (uint32_t)gf_site_word_number(write, 1, 0);

    /* This runs for each key, so a long tail is not searched: it counts as a condition. */
    return first < write->count &&
           (write->count - first > OPTIONS_MAX || has_condition_from(write, first));
}

static bool always(const struct gf_site_write *write)
{
    (void)write;
    return true;
}

static bool set_has_xx(const struct gf_site_write *write)
{
    return gf_site_word_find(write, 3, "XX") < write->count;
}

static bool json_set_has_xx(const struct gf_site_write *write)
{
    return gf_site_word_find(write, 4, "XX") < write->count;
}

static bool msetex_has_xx(const struct gf_site_write *write)
{
    return gf_site_word_find(write, 2 + 2 * (uint32_t)gf_site_word_number(write, 1, 0), "XX") <
           write->count;
}

static bool hsetex_has_xx(const struct gf_site_write *write)
{
    return fields_have_option(write, "XX") || fields_have_option(write, "FXX");
}

/* ZADD and GEOADD: their options end at the first number. */
static bool scored_has_condition(const struct gf_site_write *write)
{
    double score;

    for (uint32_t i = 2; i < write->count && !gf_bytes_parse_double(write->words[i], &score); i++) {
        if (gf_bytes_is(write->words[i], "NX") || gf_bytes_is(write->words[i], "XX"))
            return true;
    }
    return false;
}

static bool copy_lacks_replace(const struct gf_site_write *write)
{
    return gf_site_word_find(write, 3, "REPLACE") == write->count;
}

/* ---- amounts ---- */

/* As a replacement, each such pop would send the rest of a large set anew. */
static const char *check_spop(struct gf_site_key *key, const struct gf_site_write *write)
{
    int64_t members = (int64_t)gf_site_count(gf_site_find(key, GF_SITE_DATA));
    int64_t count = gf_site_word_number(write, 2, 1);

    return members > GF_SITE_POP_MEMBERS_MAX && count > 1 && count < members ? MANY : NULL;
}

static bool total_add(const struct gf_site_write *write, int64_t *total)
{
    const char *name = write->row->name;
    uint32_t at = strcmp(name, "HINCRBY") == 0 ? 3 : 2;
    int64_t amount;

    if (strcmp(name, "INCREX") == 0)
        at = gf_site_word_find(write, 2, "BYINT") + 1;
    amount = gf_site_word_number(write, at, 1);
    if (strstr(name, "DECR"))
        return !__builtin_sub_overflow(*total, amount, total) && gf_site_sum_fits(*total);
    return !__builtin_add_overflow(*total, amount, total) && gf_site_sum_fits(*total);
}

/* Each site may use half of what is left of 64 bits beside the base. */
static const char *check_sum(struct gf_site_key *key, const struct gf_site_write *write)
{
    const char *refusal = NULL;
    struct gf_buf ids = {0};

    if (gf_site_effect_of(key, write, &ids) == GF_SITE_INCREMENTS) {
        struct gf_loader loader = gf_site_loader(gf_site_bytes(&ids));
        struct gf_site_hint hint;
        struct gf_site_cell cell;
        int64_t base;

        gf_site_hint_open(&hint, key);
        gf_site_hint_load(&hint, gf_site_find(key, GF_SITE_DATA), gf_load_bytes(&loader), &cell);
        if (!total_add(write, &cell.sums[key->site].total))
            refusal = SUM;
        else if (cell.has_base && gf_bytes_parse_i64(cell.base, &base) &&
                 __builtin_add_overflow(base, 2 * cell.sums[key->site].total, &base))
            refusal = EDGE;
    }
    gf_buf_deinit(&ids);
    return refusal;
}

/* Sorted by name. Blocking writes without a row count as pops. */
static const struct rule rules[] = {
    {.name = "BF.ADD", .check = check_items},
    {.name = "BF.INSERT", .check = check_filter},
    {.name = "BF.LOADCHUNK", .refusal = CHUNKS},
    {.name = "BF.MADD", .check = check_items},
    {.name = "BF.RESERVE", .check = check_filter},
    {.name = "BZMOVEDUE", .refusal = DUE},
    {.name = "BZPOPDUE", .refusal = DUE},
    {.name = "CF.INSERT", .check = check_sketch},
    {.name = "CF.INSERTNX", .check = check_sketch},
    {.name = "CF.LOADCHUNK", .refusal = CUCKOO},
    {.name = "CF.RESERVE", .check = check_sketch},
    {.name = "CMS.INITBYDIM", .check = check_sketch},
    {.name = "CMS.INITBYPROB", .check = check_sketch},
    {.name = "COPY", .race = CONDITION, .also_races = copy_lacks_replace},
    {.name = "DECR", .check = check_sum},
    {.name = "DECRBY", .check = check_sum},
    {.name = "DELEX", .race = CONDITION, .races = delex_has_condition},
    {.name = "DELIFEQ", .race = CONDITION},
    {.name = "FLUSHALL", .refusal = FLUSH},
    {.name = "FLUSHDB", .refusal = FLUSH},
    {.name = "GEOADD", .race = CONDITION, .also_races = scored_has_condition},
    {.name = "GETDEL", .race = POP},
    {.name = "HEXPIRE", .refusal = FIELDS},
    {.name = "HEXPIREAT", .refusal = FIELDS},
    {.name = "HGETDEL", .race = POP},
    {.name = "HGETEX", .check = check_fields},
    {.name = "HINCRBY", .check = check_sum},
    {.name = "HPEXPIRE", .refusal = FIELDS},
    {.name = "HPEXPIREAT", .refusal = FIELDS},
    {.name = "HSETEX",
     .race = CONDITION,
     .races = hsetex_has_condition,
     .also_races = hsetex_has_xx,
     .check = check_fields},
    {.name = "HSETNX", .race = CONDITION},
    {.name = "INCR", .check = check_sum},
    {.name = "INCRBY", .check = check_sum},
    {.name = "INCREX", .check = check_sum},
    {.name = "JSON.ARRPOP", .race = POP},
    {.name = "JSON.SET",
     .race = CONDITION,
     .races = json_set_has_condition,
     .also_races = json_set_has_xx},
    {.name = "LMOVE", .race = POP},
    {.name = "LMOVEM", .race = POP},
    {.name = "LMPOP", .race = POP},
    {.name = "LPOP", .race = POP},
    {.name = "MSETEX",
     .race = CONDITION,
     .races = msetex_has_condition,
     .also_races = msetex_has_xx},
    {.name = "MSETNX", .race = CONDITION},
    {.name = "RENAMENX", .race = CONDITION},
    {.name = "RESTORE", .check = check_restore},
    {.name = "RESTORE-ASKING", .check = check_restore},
    {.name = "RPOP", .race = POP},
    {.name = "RPOPLPUSH", .race = POP},
    {.name = "SADDEX", .race = CONDITION, .races = saddex_has_condition, .check = check_members},
    {.name = "SET", .race = CONDITION, .races = set_has_condition, .also_races = set_has_xx},
    {.name = "SETNX", .race = CONDITION},
    {.name = "SEXPIRE", .refusal = MEMBERS},
    {.name = "SEXPIREAT", .refusal = MEMBERS},
    {.name = "SMOVE", .race = POP, .also_races = always},
    {.name = "SPEXPIRE", .refusal = MEMBERS},
    {.name = "SPEXPIREAT", .refusal = MEMBERS},
    {.name = "SPOP", .race = POP, .check = check_spop},
    {.name = "SWAPDB", .refusal = FLUSH},
    {.name = "TOPK.RESERVE", .check = check_sketch},
    {.name = "WATCH", .race = CONDITION},
    {.name = "ZADD", .race = CONDITION, .also_races = scored_has_condition},
    {.name = "ZMOVE", .race = POP},
    {.name = "ZMOVEDUE", .refusal = DUE},
    {.name = "ZMOVEMEMBER", .race = POP},
    {.name = "ZMPOP", .race = POP},
    {.name = "ZPOPDUE", .refusal = DUE},
    {.name = "ZPOPMAX", .race = POP},
    {.name = "ZPOPMIN", .race = POP},
};

static const char *rule_refusal(struct gf_site_key *key, const struct gf_site_write *write,
                                enum gf_site_races races)
{
    const struct rule *rule = gf_site_write_lookup(write, rules, GF_COUNT(rules), sizeof(*rule));
    const char *refusal;

    if (!rule)
        return races != GF_SITE_ALLOWS_RACES && write->row->flags & GF_BLOCKING ? POP : NULL;
    refusal = rule->check ? rule->check(key, write) : rule->refusal;
    if (refusal || races == GF_SITE_ALLOWS_RACES)
        return refusal;
    if (rule->races ? rule->races(write) : !rule->also_races)
        return rule->race;
    return races == GF_SITE_REFUSES_ALL && rule->also_races && rule->also_races(write) ? rule->race
                                                                                       : NULL;
}

const char *gf_site_refusal(struct gf_site_key *key, const struct gf_site_write *write,
                            enum gf_site_races races)
{
    const char *refusal;

    if (!write->row)
        return NULL;
    if (gf_site_write_is_in(write, "stream"))
        return STREAM;
    if (gf_site_write_is_in(write, "coordination"))
        return TREE;
    refusal = rule_refusal(key, write, races);
    if (refusal || !key)
        return refusal;
    return write_grows_whole(write) ? check_growth(key, write) : NULL;
}
