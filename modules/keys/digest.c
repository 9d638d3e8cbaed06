/* What a part is, for each built-in type. See digest.h. */
#include "modules/keys/digest.h"

#include <string.h>

#include "core/alloc.h"
#include "core/hash.h"
#include "modules/bloom/filter.h"
#include "modules/hashes/hashes.h"
#include "modules/keys/digest_module.h"
#include "modules/keyspace/stub.h"
#include "modules/lists/lists.h"
#include "modules/revisions/part.h"
#include "modules/sets/sets.h"
#include "modules/shapes/dict_class.h"
#include "modules/streams/stream.h"
#include "modules/streams/stream_group.h"
#include "modules/streams/stream_idmp.h"
#include "modules/strings/strings.h"
#include "modules/suggest/dictionary.h"
#include "modules/zsets/zsets.h"

#define PART_SIZE ((size_t)GF_DIGEST_COST_MAX * GF_PACE_STEP_SIZE)
#define WIDTH_MIN ((size_t)4096) /* of a window; the first one is so wide */
#define PACKED_SIZE 16u          /* bytes of a packed value that cost as much as an element */
#define KEY_COST 2u
#define CLASS_BUCKETS 4u /* in a part of a dict, up to twice as many */
#define CLASS_BITS_END 32u
#define SIZE_SAMPLES 16u

/* One part on its way. The functions that take it return whether another follows. */
struct run {
    const struct gf_digest *digest;
    const struct gf_digest_part *part;
    uint64_t at[3]; /* moves on from the part's */
    uint64_t hash;
    uint64_t cost;                       /* the same for each window */
    uint64_t longer_count;               /* elements that go on behind the window */
    const struct gf_stream_group *group; /* whose pending entries it reads */
};

static void number_add(struct run *run, uint64_t number)
{
    run->hash = gf_hash64(&number, sizeof(number), run->hash);
}

static uint64_t least(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

static void facts_add(struct run *run, const void *facts, size_t size)
{
    run->hash = gf_hash64(facts, size, run->hash);
    run->cost++;
}

static void element_add(struct run *run, struct gf_bytes text)
{
    size_t from = least(run->part->offset, text.size);
    size_t size = least(run->part->width, text.size - from);

    run->hash = gf_hash64(size > 0 ? text.data + from : "", size, run->hash + text.size);
    run->longer_count += from + size < text.size;
    run->cost += 1 + least(text.size, WIDTH_MIN) / GF_PACE_STEP_SIZE;
}

static bool has_time(const struct run *run)
{
    return run->cost < GF_DIGEST_COST_MAX;
}

/* ---- by offset or rank ----------------------------------------------------------------------- */

static bool bytes_part(struct run *run, struct gf_bytes bytes)
{
    size_t from = run->at[0] < bytes.size ? run->at[0] : bytes.size;
    size_t size = bytes.size - from < PART_SIZE ? bytes.size - from : PART_SIZE;

    run->hash = gf_hash64(bytes.data + from, size, run->hash + bytes.size);
    run->at[0] = from + size;
    return run->at[0] < bytes.size;
}

/* The same, of a string on disk. A part that cannot be read differs. */
static bool long_stub_part(struct run *run, const struct gf_object *stub)
{
    size_t all = gf_object_cold_size(stub), from = least(run->at[0], all);
    size_t size = least(all - from, PART_SIZE);
    char *bytes = gf_alloc(GF_MEMORY_BUFFERS, PART_SIZE);

    if (run->digest->stubs->copy_part(stub, from, size, bytes))
        run->hash = gf_hash64(bytes, size, run->hash + all);
    gf_free(GF_MEMORY_BUFFERS, bytes);
    run->at[0] = from + size;
    return run->at[0] < all;
}

static bool bloom_part(struct run *run, const struct gf_bloom *bloom)
{
    const struct gf_bloom_layer *layer;

    run->hash = gf_hash64(&bloom->head, sizeof(bloom->head), run->hash);
    if (run->at[1] >= bloom->head.layers)
        return false;
    layer = &bloom->layers[run->at[1]];
    facts_add(run, &layer->shape, sizeof(layer->shape));
    if (bytes_part(run, (struct gf_bytes){layer->bits, layer->shape.size}))
        return true;
    run->at[0] = 0;
    return ++run->at[1] < bloom->head.layers;
}

static bool deque_part(struct run *run, const struct gf_deque *deque)
{
    struct gf_deque_cursor cursor;
    struct gf_element element;

    number_add(run, deque->count);
    if (run->at[0] >= deque->count)
        return false;
    cursor = gf_deque_seek(deque, run->at[0]);
    for (; has_time(run) && gf_deque_read(&cursor, &element); run->at[0]++)
        element_add(run, gf_element_text(&element));
    return run->at[0] < deque->count;
}

static bool small_list_part(struct run *run, struct gf_run list)
{
    struct gf_element element;
    uint32_t offset = list.begin;
    uint32_t i = 0;

    number_add(run, list.count);
    for (; i < list.count && has_time(run); i++) {
        offset = gf_run_get(&list, offset, &element);
        if (i >= run->at[0])
            element_add(run, gf_element_text(&element));
    }
    run->at[0] = i;
    return i < list.count;
}

static bool zset_part(struct run *run, const struct gf_object *object)
{
    struct gf_zset zset = gf_zset_of(object);
    struct gf_zset_walk walk;
    struct gf_order_pair pair;

    number_add(run, gf_zset_count_of(object));
    gf_zset_walk_init(&walk, &zset, run->at[0], GF_DIGEST_COST_MAX, false);
    for (; has_time(run) && gf_zset_walk_next(&walk, &pair); run->at[0]++) {
        double score = pair.score == 0 ? 0 : pair.score; /* -0 is equal to 0 */

        run->hash = gf_hash64(&score, sizeof(score), run->hash);
        element_add(run, pair.member);
    }
    return run->at[0] < gf_zset_count_of(object);
}

static bool suggestions_part(struct run *run, const struct gf_suggestions *dictionary)
{
    uint32_t count = gf_suggestion_count(dictionary->root);

    number_add(run, count);
    for (; has_time(run) && run->at[0] < count; run->at[0]++) {
        struct gf_rdb_element content =
            gf_suggestion_content(gf_suggestions_at(dictionary, run->at[0]));

        facts_add(run, &content.score, sizeof(content.score));
        element_add(run, content.text);
        element_add(run, content.value);
    }
    return run->at[0] < count;
}

/* ---- by id, in sections: at[2] counts those -------------------------------------------------- */

static void section_end(struct run *run)
{
    run->at[0] = run->at[1] = 0;
    run->at[2]++;
}

/* Each record begins with its id. */
static bool records_part(struct run *run, const struct gf_id_tree *records,
                         void (*add)(struct run *run, const void *record))
{
    struct gf_id_cursor cursor = gf_id_tree_seek(records, (struct gf_id){run->at[0], run->at[1]});

    for (const struct gf_id *id; (id = gf_id_cursor_at(records, cursor));
         gf_id_cursor_next(&cursor)) {
        run->at[0] = id->ms;
        run->at[1] = id->seq;
        if (!has_time(run))
            return true;
        add(run, id);
    }
    return false;
}

static void stream_entry_add(struct run *run, struct gf_stream_entry *entry)
{
    struct gf_stream_value pair[2];
    char text[GF_I64_TEXT_MAX];

    run->hash = gf_hash64(&entry->id, sizeof(entry->id), run->hash + entry->count);
    for (uint32_t i = 0; i < entry->count; i++) {
        gf_stream_entry_pair(entry, pair);
        for (size_t k = 0; k < GF_COUNT(pair); k++)
            element_add(run, pair[k].bytes.data
                                 ? pair[k].bytes
                                 : (struct gf_bytes){text, gf_i64_format(text, pair[k].number)});
    }
}

static bool entries_part(struct run *run, const struct gf_stream *stream)
{
    struct gf_stream_walk walk;
    struct gf_stream_entry entry;

    gf_stream_walk_start(&walk, stream, (struct gf_id){run->at[0], run->at[1]}, GF_ID_MAX);
    while (gf_stream_walk_next(&walk, &entry)) {
        run->at[0] = entry.id.ms;
        run->at[1] = entry.id.seq;
        if (!has_time(run))
            return true;
        stream_entry_add(run, &entry);
    }
    return false;
}

static void receipt_add(struct run *run, const void *record)
{
    const struct gf_stream_receipt_slot *slot = record;

    number_add(run, slot->key.ms);
    facts_add(run, &slot->receipt->entry, sizeof(struct gf_id));
}

/* The rank of a released entry depends on how the stream was loaded. */
static void pending_add(struct run *run, const void *record)
{
    const struct gf_stream_pending *pending = record;
    const uint64_t facts[] = {pending->id.ms, pending->id.seq, pending->deliveries,
                              gf_stream_pending_time(run->group, pending)};

    facts_add(run, facts, sizeof(facts));
    element_add(run, gf_stream_consumer_name(pending->consumer));
}

/* A read that finds nothing sets a consumer's seen_ms, and is not logged. */
static bool consumers_part(struct run *run, const struct gf_stream_group *group)
{
    const uint64_t facts[] = {group->last_id.ms, group->last_id.seq, (uint64_t)group->entries_read};

    facts_add(run, facts, sizeof(facts));
    element_add(run, gf_stream_group_name(group));
    for (; run->at[0] < group->consumers_count && has_time(run); run->at[0]++) {
        number_add(run, (uint64_t)group->consumers[run->at[0]]->active_ms);
        element_add(run, gf_stream_consumer_name(group->consumers[run->at[0]]));
    }
    return run->at[0] < group->consumers_count;
}

/* Each group has two sections. The entries come last, because they may outgrow the pass. */
static bool stream_part(struct run *run, const struct gf_stream *stream)
{
    const struct gf_stream_idmp *idmp = gf_stream_idmp_of(stream);
    const uint64_t facts[] = {stream->length,      stream->entries_added,  stream->last_id.ms,
                              stream->last_id.seq, stream->max_deleted.ms, stream->max_deleted.seq};

    facts_add(run, facts, sizeof(facts));
    facts_add(run, &idmp->head, sizeof(idmp->head));
    for (; run->at[2] / 2 < stream->groups_count; section_end(run)) {
        run->group = stream->groups[run->at[2] / 2];
        if (!has_time(run) ||
            (run->at[2] % 2 == 0 ? consumers_part(run, run->group)
                                 : records_part(run, &run->group->pending, pending_add)))
            return true;
    }
    if (run->at[2] == 2 * (uint64_t)stream->groups_count) {
        if (records_part(run, &idmp->by_hash, receipt_add))
            return true;
        section_end(run);
    }
    return entries_part(run, stream);
}

static void lease_add(struct run *run, const void *record)
{
    struct gf_rev_part part = gf_rev_part_of_lease(GF_REV_LEASE, record);

    facts_add(run, part.numbers, sizeof(part.numbers));
}

static bool leases_part(struct run *run, const struct gf_rev_tree *tree)
{
    return records_part(run, &tree->leases, lease_add);
}

static void tree_entry_add(struct run *run, const struct gf_rev_entry *entry)
{
    struct gf_rev_part part = gf_rev_part_of_entry(GF_REV_PATH, entry);

    facts_add(run, part.numbers, sizeof(part.numbers));
    element_add(run, part.path);
    element_add(run, part.value);
}

/* By rank, and each lock with its waiters. */
static bool paths_part(struct run *run, const struct gf_rev_tree *tree)
{
    struct gf_rev_walk walk = gf_rev_walk_of(&tree->paths, GF_REV_ALL, GF_BYTES(""));
    const struct gf_rev_entry *entry;

    walk.cursor = gf_tree_at(&tree->paths.lists, run->at[0]);
    for (; has_time(run) && (entry = gf_rev_walk_next(&walk)); run->at[0]++) {
        struct gf_id_cursor queue = gf_id_tree_seek(&tree->queues, (struct gf_id){walk.handle, 0});

        for (; entry; entry = gf_rev_record_next(&tree->queues, &queue, walk.handle))
            tree_entry_add(run, entry);
    }
    return !has_time(run);
}

/* By revision, and rank in it. Tickets differ between nodes, but have no gaps within a revision. */
static bool history_part(struct run *run, const struct gf_rev_tree *tree)
{
    const struct gf_rev_record *first = gf_rev_seek(&tree->history, run->at[0], 0);
    struct gf_id_cursor cursor = gf_id_tree_seek(
        &tree->history, (struct gf_id){run->at[0], first ? first->key.seq + run->at[1] : 0});
    const struct gf_rev_entry *entry;

    while (has_time(run) && (entry = gf_rev_record_next(&tree->history, &cursor, UINT64_MAX))) {
        run->at[1] = entry->revision == run->at[0] ? run->at[1] + 1 : 1;
        run->at[0] = entry->revision;
        tree_entry_add(run, entry);
    }
    return !has_time(run);
}

static bool tree_part(struct run *run, const struct gf_rev_tree *tree)
{
    static bool (*const sections[])(struct run *, const struct gf_rev_tree *) = {
        leases_part, paths_part, history_part};

    facts_add(run, &tree->head, sizeof(tree->head));
    for (; run->at[2] < GF_COUNT(sections); section_end(run)) {
        if (sections[run->at[2]](run, tree))
            return true;
    }
    return false;
}

/* ---- by hash --------------------------------------------------------------------------------- */

/* These two sum up, because the order differs between nodes. */
static void member_visit(void *context, const struct gf_dict_entry *entry)
{
    struct run *run = context;
    char text[GF_PACKED_TEXT_MAX];
    uint64_t sum = run->hash;

    if (entry->expire_ms != 0 && entry->expire_ms <= run->digest->now_ms)
        return;
    run->hash = entry->expire_ms;
    element_add(run, gf_packed_text(&entry->key, text));
    run->hash += sum;
}

static void field_visit(void *context, const struct gf_dict_entry *entry)
{
    struct run *run = context;
    char text[GF_PACKED_TEXT_MAX];
    struct gf_bytes name = gf_packed_text(&entry->key, text);
    uint64_t sum = run->hash;

    if (entry->expire_ms != 0 && entry->expire_ms <= run->digest->now_ms)
        return;
    /* Each window of a value is bound to its field. */
    run->hash = gf_hash64(name.data, least(name.size, WIDTH_MIN), entry->expire_ms);
    element_add(run, name);
    element_add(run, gf_packed_text(&entry->value, text));
    run->hash += sum;
}

static bool dict_part(struct run *run, const struct gf_dict *dict)
{
    struct gf_dict_class class = {.bits = run->at[1] % CLASS_BITS_END,
                                  .value = (uint32_t)run->at[0]};

    gf_dict_class_visit(dict, class, dict->kind == GF_DICT_KEYS ? member_visit : field_visit, run);
    return ++run->at[0] < UINT64_C(1) << class.bits;
}

/* Another node may hold the same hash or set as a dict, and name its parts by that. */
static bool packed_part(struct run *run, const struct gf_object *object)
{
    bool is_hash = gf_object_type(object) == GF_TYPE_HASH;
    char key[GF_PACKED_TEXT_MAX], value[GF_PACKED_TEXT_MAX];
    struct gf_hash_walk fields;
    struct gf_set_walk members;
    struct gf_dict_entry entry;
    struct gf_dict dict;
    bool has_more;

    gf_dict_init(&dict, is_hash ? GF_DICT_BYTES : GF_DICT_KEYS, run->digest->context->hash_seed);
    if (is_hash) {
        for (gf_hash_walk_all(&fields, object); gf_hash_walk_next(&fields, &entry);)
            (void)gf_dict_put(&dict, gf_packed_text(&entry.key, key),
                              &(struct gf_dict_draft){.value = gf_packed_text(&entry.value, value),
                                                      .expire_ms = entry.expire_ms},
                              NULL);
    } else {
        for (gf_set_walk_init(&members, object, NULL); gf_set_walk_next(&members, &entry.key);)
            (void)gf_dict_put(&dict, gf_packed_text(&entry.key, key), NULL, NULL);
    }
    has_more = dict_part(run, &dict);
    gf_dict_deinit(&dict);
    return has_more;
}

/* ---- any type -------------------------------------------------------------------------------- */

static bool is_dict(const struct gf_object *object)
{
    return (object->flags & GF_OBJECT_POINTER) &&
           (gf_object_type(object) == GF_TYPE_HASH || gf_object_type(object) == GF_TYPE_SET);
}

static bool part_run(struct run *run, const struct gf_object *object)
{
    char text[GF_I64_TEXT_MAX];

    switch ((uint8_t)gf_object_type(object)) {
    case GF_TYPE_STRING:
        return gf_object_is_long_stub(object) ? long_stub_part(run, object)
                                              : bytes_part(run, gf_string_bytes(object, text));
    case GF_TYPE_JSON:
        return bytes_part(run, gf_object_bytes(object));
    case GF_TYPE_BLOOM:
        return bloom_part(run, gf_object_pointer(object));
    case GF_TYPE_LIST:
        return object->flags & GF_OBJECT_POINTER
                   ? deque_part(run, gf_object_pointer(object))
                   : small_list_part(run, gf_list_open_bytes(gf_object_bytes(object)));
    case GF_TYPE_ZSET:
        return zset_part(run, object);
    case GF_TYPE_STREAM:
        return stream_part(run, gf_object_pointer(object));
    case GF_TYPE_HASH:
    case GF_TYPE_SET:
        return is_dict(object) ? dict_part(run, gf_object_pointer(object))
                               : packed_part(run, object);
    case GF_TYPE_SUGGESTIONS:
        return suggestions_part(run, gf_object_pointer(object));
    case GF_TYPE_REVISIONS:
        return tree_part(run, gf_object_pointer(object));
    default:
        return gf_digest_module_part(run->digest, object, run->at, &run->hash);
    }
}

uint64_t gf_digest_value(const struct gf_type *type, const struct gf_object *object, uint64_t seed,
                         uint64_t now_ms)
{
    /* Whether an expired field is still in memory depends on the background. */
    if (type->id == GF_TYPE_HASH)
        return gf_hash_digest(object, seed, now_ms);
    if (type->id == GF_TYPE_SET)
        return gf_set_digest(object, seed, now_ms);
    if (type->digest)
        return type->digest(object, seed);
    if (object->flags & GF_OBJECT_POINTER)
        return seed;
    return gf_hash64(gf_object_bytes(object).data, gf_object_bytes(object).size, seed);
}

static void part_advance(struct gf_digest_part *part, const struct run *run, bool has_more)
{
    if (run->longer_count > 0) {
        part->offset += part->width;
        part->width = WIDTH_MIN + PART_SIZE / run->longer_count;
        return;
    }
    *part = (struct gf_digest_part){.form = has_more ? part->form : 0, .width = WIDTH_MIN};
    memcpy(part->at, run->at, sizeof(part->at));
}

uint64_t gf_digest_key(const struct gf_digest *digest, const struct gf_object *object,
                       struct gf_digest_part *part)
{
    const struct gf_type *type = digest->context->types[gf_object_type(object)];
    struct gf_bytes key = gf_object_key(object);
    struct run run = {
        .digest = digest, .part = part, .hash = gf_hash64(key.data, key.size, type->id)};
    bool has_more = false;

    memcpy(run.at, part->at, sizeof(run.at));
    number_add(&run, gf_object_expire_ms(object));
    if (gf_type_is_plugin(type->id) || (type->id >= GF_TYPE_SERIES && part->form == 0))
        number_add(&run, gf_digest_module_value(digest, object));
    else if (part->form == 0)
        number_add(&run, gf_digest_value(type, object, run.hash, digest->now_ms));
    else if (part->form == 1u + type->id)
        has_more = part_run(&run, object);
    part_advance(part, &run, has_more);
    return run.hash;
}

uint64_t gf_digest_cost(const struct gf_keyspace_context *context, const struct gf_object *object)
{
    const struct gf_type *type = context->types[gf_object_type(object)];
    uint64_t cost = KEY_COST + gf_type_steps(type, object);

    if (gf_object_is_stub(object)) /* it is read whole */
        return cost < GF_DIGEST_COST_MAX ? cost : GF_DIGEST_COST_MAX;
    if (cost > GF_DIGEST_COST_MAX || type->id == GF_TYPE_STRING)
        return cost;
    if (object->flags & GF_OBJECT_POINTER)
        return cost + gf_type_memory(type, object, 0, NULL) / GF_PACE_STEP_SIZE;
    cost += gf_object_bytes(object).size / PACKED_SIZE;
    /* The options keep a packed collection small. */
    return cost < GF_DIGEST_COST_MAX || type->id == GF_TYPE_JSON ? cost : GF_DIGEST_COST_MAX;
}

struct gf_digest_part gf_digest_first_part(const struct gf_object *object)
{
    struct gf_digest_part part = {.form = 1u + gf_object_type(object), .width = WIDTH_MIN};
    const struct gf_dict *dict = is_dict(object) ? gf_object_pointer(object) : NULL;

    while (dict && dict->buckets_count >> part.at[1] >= 2 * CLASS_BUCKETS)
        part.at[1]++;
    return part;
}

uint64_t gf_digest_parts_max(const struct gf_keyspace_context *context,
                             const struct gf_object *object)
{
    const struct gf_type *type = context->types[gf_object_type(object)];

    return 1 + gf_type_steps(type, object) +
           gf_type_memory(type, object, SIZE_SAMPLES, NULL) / GF_PACE_STEP_SIZE;
}

bool gf_digest_part_fits(const struct gf_digest_part *part, const struct gf_object *object)
{
    struct gf_digest_part first = gf_digest_first_part(object);

    return part->form == first.form && first.at[1] <= part->at[1] + 1;
}
