/* Keys that are held or waited for: a name table in which the hash is the name. */
#include "shards/base/partitions/lock_key.h"

#include "core/alloc.h"
#include "core/assert.h"
#include "shards/base/partitions/lock_wait.h"

struct gf_lock_key *gf_lock_key_find(const struct gf_locks *locks, uint64_t hash)
{
    return (struct gf_lock_key *)gf_name_table_find(&locks->keys, hash);
}

bool gf_locks_has_writer(const struct gf_locks *locks, uint64_t hash)
{
    const struct gf_lock_key *key = gf_lock_key_find(locks, hash);

    return key &&
           ((key->held > 0 && key->has_writer) || gf_lock_is_placed(gf_lock_first(&key->queue)));
}

struct gf_lock_key *gf_lock_key_use(struct gf_locks *locks, uint64_t hash)
{
    struct gf_lock_key *key = gf_lock_key_find(locks, hash);

    if (key)
        return key;
    key = gf_alloc(GF_MEMORY_OTHER, sizeof(*key));
    *key = (struct gf_lock_key){0};
    gf_list_init(&key->queue);
    gf_name_table_add(&locks->keys, &key->named, hash);
    return key;
}

void gf_lock_key_forget(struct gf_locks *locks, struct gf_lock_key *key)
{
    GF_ASSERT(key->held == 0);
    GF_ASSERT(gf_list_empty(&key->queue));
    gf_name_table_remove(&locks->keys, &key->named);
    gf_free(GF_MEMORY_OTHER, key);
}
