/* What a part is, for each built-in type. See digest.h. */
#include "modules/keys/digest.h"

#include "core/hash.h"
#include "modules/bloom/filter.h"
#include "modules/hashes/hashes.h"
#include "modules/lists/lists.h"
#include "modules/revisions/tree.h"
#include "modules/sets/sets.h"
#include "modules/shapes/dict_class.h"
#include "modules/streams/stream.h"
#include "modules/streams/stream_group.h"
#include "modules/strings/strings.h"
#include "modules/zsets/zsets.h"

#define PART_SIZE ((size_t)GF_DIGEST_COST_MAX * GF_PACE_STEP_SIZE)
#define EDGE_SIZE ((size_t)4096) /* of a long element, only so much of each end counts */
#define PACKED_SIZE 16u          /* bytes of a packed value that cost as much as an element */
#define KEY_COST 2u
#define CLASS_BUCKETS 4u /* in a part of a dict, up to twice as many */
#define CLASS_BITS_END 32u
#define SIZE_SAMPLES 16u

/* One part on its way. The functions that take it return whether another follows. */
struct run {
    const struct gf_digest *digest;
    uint64_t *at;
    uint64_t hash;
    uint64_t cost;
};

static void number_add(struct run *run, uint64_t number)
{
    run->hash = gf_hash64(&number, sizeof(number), run->hash);
}

static void element_add(struct run *run, struct gf_bytes text)
{
    if (text.size > 2 * EDGE_SIZE) {
        run->hash = gf_hash64(text.data + text.size - EDGE_SIZE, EDGE_SIZE, run->hash + text.size);
        text.size = EDGE_SIZE;
    }
    run->hash = gf_hash64(text.data, text.size, run->hash);
    run->cost += 1 + text.size / GF_PACE_STEP_SIZE;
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

static bool bloom_part(struct run *run, const struct gf_bloom *bloom)
{
    const struct gf_bloom_layer *layer;

    run->hash = gf_hash64(&bloom->head, sizeof(bloom->head), run->hash);
    if (run->at[1] >= bloom->head.layers)
        return false;
    layer = &bloom->layers[run->at[1]];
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

/* ---- by id ----------------------------------------------------------------------------------- */

static void stream_entry_add(struct run *run, struct gf_stream_entry *entry)
{
    struct gf_stream_value pair[2];
    char text[GF_I64_TEXT_MAX];

    run->hash = gf_hash64(&entry->id, sizeof(entry->id), run->hash + entry->count);
    for (uint32_t i = 0; i < entry->count && run->cost / 2 < GF_DIGEST_COST_MAX; i++) {
        gf_stream_entry_pair(entry, pair);
        for (size_t k = 0; k < GF_COUNT(pair); k++)
            element_add(run, pair[k].bytes.data
                                 ? pair[k].bytes
                                 : (struct gf_bytes){text, gf_i64_format(text, pair[k].number)});
    }
}

static bool stream_part(struct run *run, const struct gf_stream *stream)
{
    struct gf_stream_walk walk;
    struct gf_stream_entry entry;

    run->hash = gf_hash64(&stream->last_id, sizeof(stream->last_id), run->hash + stream->length);
    for (uint32_t i = 0; i < stream->groups_count && i < GF_DIGEST_COST_MAX; i++)
        run->hash = gf_hash64(&stream->groups[i]->last_id, sizeof(struct gf_id),
                              run->hash + stream->groups[i]->pending.count);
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

/* ---- by hash --------------------------------------------------------------------------------- */

static void member_visit(void *context, const struct gf_dict_entry *entry)
{
    char text[GF_PACKED_TEXT_MAX];
    struct run member = {0};

    element_add(&member, gf_packed_text(&entry->key, text));
    ((struct run *)context)->hash += member.hash;
}

static void field_visit(void *context, const struct gf_dict_entry *entry)
{
    struct run *run = context;
    char text[GF_PACKED_TEXT_MAX];
    struct run field = {.hash = entry->expire_ms};

    if (entry->expire_ms != 0 && entry->expire_ms <= run->digest->now_ms)
        return;
    element_add(&field, gf_packed_text(&entry->key, text));
    element_add(&field, gf_packed_text(&entry->value, text));
    run->hash += field.hash;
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
        for (gf_set_walk_init(&members, object); gf_set_walk_next(&members, &entry.key);)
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

/* A module's type has no parts. Each change of a tree shows in its head. */
static bool part_run(struct run *run, const struct gf_object *object)
{
    char text[GF_I64_TEXT_MAX];

    switch ((uint8_t)gf_object_type(object)) {
    case GF_TYPE_STRING:
        return bytes_part(run, gf_string_bytes(object, text));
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
    case GF_TYPE_REVISIONS:
        run->hash = gf_hash64(&((const struct gf_rev_tree *)gf_object_pointer(object))->head,
                              sizeof(struct gf_rev_head), run->hash);
        return false;
    default:
        return false;
    }
}

uint64_t gf_digest_value(const struct gf_type *type, const struct gf_object *object, uint64_t seed,
                         uint64_t now_ms)
{
    /* Whether an expired field is still in memory depends on the background. */
    if (type->id == GF_TYPE_HASH)
        return gf_hash_digest(object, seed, now_ms);
    if (type->digest)
        return type->digest(object, seed);
    if (object->flags & GF_OBJECT_POINTER)
        return seed;
    return gf_hash64(gf_object_bytes(object).data, gf_object_bytes(object).size, seed);
}

uint64_t gf_digest_key(const struct gf_digest *digest, const struct gf_object *object,
                       struct gf_digest_part *part)
{
    const struct gf_type *type = digest->context->types[gf_object_type(object)];
    struct run run = {.digest = digest, .at = part->at, .hash = type->id};

    element_add(&run, gf_object_key(object));
    number_add(&run, gf_object_expire_ms(object));
    /* A module's digest may count parts that have expired, which each node purges in its time. */
    if (part->form == 0 && (!type->purge || type->id == GF_TYPE_HASH))
        number_add(&run, gf_digest_value(type, object, run.hash, digest->now_ms));
    else if (part->form != 1u + type->id || !part_run(&run, object))
        part->form = 0;
    return run.hash;
}

uint64_t gf_digest_cost(const struct gf_keyspace_context *context, const struct gf_object *object)
{
    const struct gf_type *type = context->types[gf_object_type(object)];
    uint64_t cost = KEY_COST + gf_type_steps(type, object);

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
    struct gf_digest_part part = {.form = 1u + gf_object_type(object)};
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
