/* The cells of strings, hashes, sets, sorted sets and whole values. */
#include "modules/sites/value.h"

#include "modules/hashes/hashes.h"
#include "modules/keyspace/stub.h"
#include "modules/sets/sets.h"
#include "modules/sites/marks.h"
#include "modules/strings/strings.h"
#include "modules/zsets/zsets.h"

#define WALK_CELLS 256u

_Static_assert(GF_SITE_TEXT_MAX >= GF_PACKED_TEXT_MAX, "a packed value fits the text of a cell");

void gf_site_run_plain(struct gf_site_key *key, enum gf_site_db db, const char *verb)
{
    const struct gf_bytes words[] = {gf_bytes_of(verb), key->name};

    (void)key->run(key, db, words, GF_COUNT(words));
}

const struct gf_object *gf_site_find(struct gf_site_key *key, enum gf_site_db db)
{
    const struct gf_keyspace *keyspace = key->keyspace(key, db);

    return keyspace ? gf_keyspace_peek(keyspace, key->hash, key->name, key->now_ms) : NULL;
}

const struct gf_object *gf_site_find_key(struct gf_site_key *key, enum gf_site_db db)
{
    const struct gf_keyspace *keyspace = key->keyspace(key, db);

    return keyspace ? gf_keyspace_peek_key(keyspace, key->hash, key->name, key->now_ms) : NULL;
}

static enum gf_site_kind kind_of_type(uint8_t type)
{
    switch (type) {
    case GF_TYPE_STRING:
        return GF_SITE_STRING;
    case GF_TYPE_HASH:
        return GF_SITE_HASH;
    case GF_TYPE_SET:
        return GF_SITE_SET;
    case GF_TYPE_ZSET:
        return GF_SITE_ZSET;
    default:
        return GF_SITE_WHOLE;
    }
}

enum gf_site_kind gf_site_kind_of(const struct gf_object *object)
{
    return object ? kind_of_type(gf_object_type(object)) : GF_SITE_NONE;
}

bool gf_site_type_goes_whole(uint8_t type)
{
    return kind_of_type(type) == GF_SITE_WHOLE && type != GF_TYPE_STREAM &&
           type != GF_TYPE_REVISIONS;
}

uint64_t gf_site_count(const struct gf_object *object)
{
    enum gf_site_kind kind = gf_site_kind_of(object);
    struct gf_hash_packed packed;

    if (kind == GF_SITE_SET)
        return gf_set_count(object, 0);
    if (kind == GF_SITE_ZSET)
        return gf_zset_count_of(object);
    if (kind != GF_SITE_HASH)
        return 0;
    if (gf_object_is_structure(object))
        return gf_dict_count(gf_hash_dict(object));
    packed = gf_hash_packed_of(object);
    return gf_hash_packed_count(&packed);
}

bool gf_site_field(const struct gf_object *hash, struct gf_bytes name,
                   struct gf_dict_entry *ret_entry)
{
    struct gf_exec before_all_expiry = {.now_ms = 0};
    struct gf_hash view = {.x = &before_all_expiry, .object = (struct gf_object *)hash};

    return gf_site_kind_of(hash) == GF_SITE_HASH && gf_hash_get(&view, name, ret_entry);
}

bool gf_site_fits(const struct gf_object *object, struct gf_bytes id)
{
    if (gf_site_kind_is_mark(gf_site_id_kind(id)))
        return gf_site_mark_fits(object, id);
    return gf_site_kind_of(object) == gf_site_id_kind(id);
}

bool gf_site_get(struct gf_site_key *key, const struct gf_object *object, struct gf_bytes id,
                 char *text, struct gf_bytes *ret_value)
{
    enum gf_site_kind kind = gf_site_id_kind(id);
    struct gf_bytes name = gf_site_id_name(id);
    struct gf_dict_entry entry;

    *ret_value = GF_BYTES("");
    if (!object || !gf_site_fits(object, id))
        return false;
    if (gf_site_kind_is_mark(kind))
        return gf_site_mark_get(key, object, id, text, ret_value);
    if (kind == GF_SITE_STRING) {
        *ret_value = gf_string_bytes(object, text);
    } else if (kind == GF_SITE_HASH) {
        if (!gf_site_field(object, name, &entry))
            return false;
        *ret_value = gf_packed_text(&entry.value, text);
    } else if (kind == GF_SITE_ZSET) {
        struct gf_zset zset = gf_zset_of(object);
        double score;

        if (!gf_zset_score(&zset, name, &score))
            return false;
        *ret_value = (struct gf_bytes){.data = text, .size = gf_double_format(text, score)};
    }
    return kind != GF_SITE_SET || gf_set_has(object, name, 0);
}

struct scan {
    enum gf_site_kind kind;
    struct gf_buf *ids;
};

static void scan_visit(void *context, const struct gf_dict_entry *entry)
{
    struct scan *scan = context;
    char text[GF_PACKED_TEXT_MAX];

    gf_site_put_id(scan->ids, scan->kind, gf_packed_text(&entry->key, text));
}

static void scan_small(struct scan *scan, const struct gf_object *object)
{
    struct gf_dict_entry entry;

    if (scan->kind == GF_SITE_HASH) {
        struct gf_hash_walk walk;

        gf_hash_walk_all(&walk, object);
        while (gf_hash_walk_next(&walk, &entry))
            scan_visit(scan, &entry);
    } else if (scan->kind == GF_SITE_SET) {
        struct gf_set_walk walk;

        gf_set_walk_init(&walk, object, NULL);
        while (gf_set_walk_next(&walk, &entry.key))
            scan_visit(scan, &entry);
    } else {
        struct gf_zset zset = gf_zset_of(object);
        struct gf_zset_walk walk;
        struct gf_order_pair pair;

        gf_zset_walk_init(&walk, &zset, 0, zset.count, false);
        while (gf_zset_walk_next(&walk, &pair))
            gf_site_put_id(scan->ids, scan->kind, pair.member);
    }
}

static void scan_ground(struct scan *scan, const struct gf_object *object)
{
    const struct gf_bloom *bloom = gf_site_filter_of(object);

    gf_site_put_id(scan->ids, scan->kind, GF_BYTES(""));
    for (uint32_t i = 0; bloom && i < bloom->head.layers; i++) {
        struct gf_site_layer layer = gf_site_layer_of(bloom, i);

        gf_site_put_id(scan->ids, GF_SITE_LAYER,
                       (struct gf_bytes){(const char *)&layer, sizeof(layer)});
    }
}

uint64_t gf_site_scan(const struct gf_object *object, uint64_t cursor, uint32_t count,
                      struct gf_buf *ids)
{
    struct scan scan = {.kind = gf_site_kind_of(object), .ids = ids};

    if (!object)
        return 0;
    if (!gf_site_kind_is_collection(scan.kind))
        scan_ground(&scan, object);
    else if (!gf_object_is_structure(object))
        scan_small(&scan, object);
    else if (scan.kind == GF_SITE_ZSET)
        return gf_dict_scan(&gf_zset_of(object).tree->scores, cursor, count, scan_visit, &scan);
    else
        return gf_dict_scan(gf_object_pointer(object), cursor, count, scan_visit, &scan);
    return 0;
}

bool gf_site_walk_next(struct gf_site_walk *walk, struct gf_bytes *ret_id)
{
    while (!walk->has_begun || walk->cursor != 0 || gf_loader_left(&walk->rest) > 0) {
        if (walk->has_begun && gf_loader_left(&walk->rest) > 0) {
            *ret_id = gf_load_bytes(&walk->rest);
            if (walk->db != GF_SITE_DATA && walk->db != GF_SITE_DRAFT)
                *ret_id = gf_site_id_name(*ret_id); /* a record's name is an id */
            if (ret_id->size > 0)                   /* the head has none */
                return true;
            continue;
        }
        walk->has_begun = true;
        walk->ids.size = 0;
        walk->cursor =
            gf_site_scan(gf_site_find(walk->key, walk->db), walk->cursor, WALK_CELLS, &walk->ids);
        walk->rest = gf_site_loader(gf_site_bytes(&walk->ids));
    }
    gf_buf_deinit(&walk->ids);
    return false;
}

bool gf_site_set_in(struct gf_site_key *key, enum gf_site_db db, struct gf_bytes id,
                    struct gf_bytes value)
{
    enum gf_site_kind kind = gf_site_id_kind(id);

    GF_ASSERT(gf_site_kind_is_collection(kind));
    if (kind == GF_SITE_HASH)
        return gf_site_reply_is_ok(GF_SITE_RUN(key, db, "HSET", gf_site_id_name(id), value));
    if (kind == GF_SITE_SET)
        return gf_site_reply_is_ok(GF_SITE_RUN(key, db, "SADD", gf_site_id_name(id)));
    return gf_site_reply_is_ok(GF_SITE_RUN(key, db, "ZADD", value, gf_site_id_name(id)));
}

bool gf_site_set(struct gf_site_key *key, struct gf_bytes id, struct gf_bytes value,
                 uint64_t deadline_ms)
{
    enum gf_site_kind kind = gf_site_id_kind(id);
    bool expires = deadline_ms > key->now_ms;
    char text[GF_I64_TEXT_MAX];
    struct gf_bytes deadline = gf_bytes_of_u64(text, expires ? deadline_ms : 0);
    struct gf_bytes reply;

    if (gf_site_kind_is_mark(kind))
        return gf_site_mark_set(key, id, value);
    if (gf_site_kind_is_collection(kind))
        return gf_site_set_in(key, GF_SITE_DATA, id, value);
    if (kind == GF_SITE_WHOLE)
        reply = GF_SITE_RUN(key, GF_SITE_DATA, "RESTORE", deadline, value, GF_BYTES("REPLACE"),
                            GF_BYTES("ABSTTL"));
    else if (expires)
        reply = GF_SITE_RUN(key, GF_SITE_DATA, "SET", value, GF_BYTES("PXAT"), deadline);
    else
        reply = GF_SITE_RUN(key, GF_SITE_DATA, "SET", value);
    return gf_site_reply_is_ok(reply);
}

bool gf_site_increment(struct gf_site_key *key, struct gf_bytes id, int64_t amount)
{
    char text[GF_I64_TEXT_MAX];
    struct gf_bytes word = gf_bytes_of_i64(text, amount);
    struct gf_bytes name = gf_site_id_name(id);

    if (gf_site_id_kind(id) == GF_SITE_HASH)
        return gf_site_reply_is_ok(GF_SITE_RUN(key, GF_SITE_DATA, "HINCRBY", name, word));
    return gf_site_id_kind(id) == GF_SITE_STRING &&
           gf_site_reply_is_ok(GF_SITE_RUN(key, GF_SITE_DATA, "INCRBY", word));
}

void gf_site_remove(struct gf_site_key *key, struct gf_bytes id)
{
    enum gf_site_kind kind = gf_site_id_kind(id);

    if (gf_site_kind_is_mark(kind))
        gf_site_mark_remove(key, id);
    else if (kind == GF_SITE_HASH)
        (void)GF_SITE_RUN(key, GF_SITE_DATA, "HDEL", gf_site_id_name(id));
    else if (kind == GF_SITE_SET)
        (void)GF_SITE_RUN(key, GF_SITE_DATA, "SREM", gf_site_id_name(id));
    else if (kind == GF_SITE_ZSET)
        (void)GF_SITE_RUN(key, GF_SITE_DATA, "ZREM", gf_site_id_name(id));
    else
        gf_site_run_plain(key, GF_SITE_DATA, "DEL");
}
