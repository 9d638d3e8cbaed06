/* Building a new sorted set and storing it under a key. An empty one is not kept. */
#include "core/alloc.h"
#include "core/assert.h"
#include "modules/keyspace/stub.h"
#include "modules/store.h"
#include "modules/zsets/zsets.h"

void gf_zset_init(const struct gf_exec *x, struct gf_zset *zset)
{
    /* All keyspaces of a node have one seed. */
    uint64_t hash_seed = gf_keyspace_context_of(x->keyspace)->hash_seed;

    *zset = (struct gf_zset){.limits = x->limits, .hash_seed = hash_seed};
}

void gf_zset_deinit(struct gf_zset *zset)
{
    if (zset->object != NULL)
        return;
    gf_zset_tree_destroy(zset->tree);
    gf_free(GF_MEMORY_DATA, zset->block.data);
    zset->tree = NULL;
    zset->block = (struct gf_block){0};
    zset->count = 0;
}

/* Is every key short enough for the small form? */
static bool dict_is_short(const struct gf_dict *scores, uint64_t size_max)
{
    struct gf_dict_entry entry;
    struct gf_dict_walk walk;

    gf_dict_walk_init(&walk, scores);
    while (gf_dict_walk_next(&walk, &entry)) {
        if (gf_packed_text_size(&entry.key) > size_max)
            return false;
    }
    return true;
}

static bool fill_small(struct gf_zset *zset, const struct gf_dict *scores)
{
    struct gf_dict_entry entry;
    struct gf_dict_walk walk;
    char text[GF_PACKED_TEXT_MAX];

    gf_dict_walk_init(&walk, scores);
    while (gf_dict_walk_next(&walk, &entry)) {
        enum gf_zset_added added =
            gf_zset_add(zset, gf_packed_text(&entry.key, text), 0, &entry.score);

        if (added == GF_ZSET_NO_MEMORY)
            return false;
    }
    return true;
}

bool gf_zset_fill(struct gf_zset *zset, struct gf_dict *scores, struct gf_pace *pace)
{
    bool filled = true;

    GF_ASSERT(zset->count == 0);
    if (gf_dict_count(scores) <= zset->limits->zset_max_listpack_entries &&
        gf_dict_count(scores) <= GF_ZSET_SMALL_MAX &&
        dict_is_short(scores, zset->limits->zset_max_listpack_value)) {
        filled = fill_small(zset, scores);
        gf_dict_deinit(scores);
        if (!filled)
            gf_zset_deinit(zset);
        return filled;
    }
    zset->tree = gf_zset_tree_create(zset->hash_seed);
    zset->tree->scores = *scores;
    gf_dict_init(scores, GF_DICT_SCORES, zset->hash_seed);
    gf_zset_tree_sort(zset->tree, pace);
    zset->count = zset->tree->order.count;
    return true;
}

static struct gf_value value_of(const struct gf_zset *zset)
{
    return (struct gf_value){
        .type = GF_TYPE_ZSET,
        .encoding = zset->tree ? GF_ZSET_TREE : GF_ZSET_PACKED,
        .bytes = {.data = zset->block.data, .size = zset->block.size},
        .pointer = zset->tree,
    };
}

bool gf_zset_store(struct gf_exec *x, const struct gf_place *place, struct gf_zset *zset)
{
    struct gf_value value = value_of(zset);

    GF_ASSERT(zset->object == NULL);
    if (zset->count == 0) {
        struct gf_object *object =
            gf_keyspace_peek_key(place->keyspace, place->hash, place->key, x->now_ms);

        if (object != NULL)
            gf_keyspace_remove(place->keyspace, place->hash, object);
    } else if (gf_keyspace_put(place->keyspace, place->hash, place->key, &value, 0, x->now_ms) ==
               NULL) {
        gf_zset_deinit(zset);
        return false;
    } else {
        zset->tree = NULL; /* the object's from now on */
    }
    gf_zset_deinit(zset);
    return true;
}

void gf_zset_store_result(struct gf_exec *x, const struct gf_place *place, struct gf_zset *zset,
                          const char *event)
{
    uint64_t count = zset->count;
    bool existed =
        gf_keyspace_peek_key(place->keyspace, place->hash, place->key, x->now_ms) != NULL;
    struct gf_value value = value_of(zset);

    if ((count > 0 && !gf_exec_may_store(x, place->key, &value)) ||
        !gf_zset_store(x, place, zset)) {
        gf_zset_deinit(zset);
        gf_reply_error(x->reply, GF_MSG_OOM);
        return;
    }
    gf_reply_int(x->reply, (int64_t)count);
    if (count > 0)
        gf_exec_changed(x, x->db, place->key, GF_EVENT_ZSET, event);
    else if (existed)
        gf_exec_changed(x, x->db, place->key, GF_EVENT_GENERIC, "del");
}

bool gf_zset_finish(struct gf_exec *x, struct gf_zset *zset)
{
    struct gf_place place = zset->place;

    if (zset->object != NULL || zset->count == 0) {
        gf_zset_deinit(zset);
        return true;
    }
    if (gf_zset_store(x, &place, zset))
        return true;
    gf_reply_error(x->reply, GF_MSG_OOM);
    return false;
}

void gf_zset_removed(struct gf_exec *x, struct gf_zset *zset, const char *event)
{
    struct gf_bytes key = zset->place.key;
    bool empty = zset->count == 0;

    if (empty)
        gf_keyspace_remove(zset->place.keyspace, zset->place.hash, zset->object);
    gf_exec_changed(x, x->db, key, GF_EVENT_ZSET, event);
    if (empty)
        gf_exec_event(x, x->db, key, GF_EVENT_GENERIC, "del");
}
