/* Keys that are held or waited for: a hash table that grows and never shrinks. */
#include "shards/base/partitions/lock_key.h"

#include "core/alloc.h"
#include "core/assert.h"
#include "shards/base/partitions/lock_wait.h"

#define BUCKETS_FIRST 16u

static struct gf_lock_key **key_bucket(const struct gf_locks *locks, uint64_t hash)
{
    return &locks->keys[hash & (locks->buckets_count - 1)];
}

struct gf_lock_key *gf_lock_key_find(const struct gf_locks *locks, uint64_t hash)
{
    struct gf_lock_key *key = locks->keys_count > 0 ? *key_bucket(locks, hash) : NULL;

    while (key && key->hash != hash)
        key = key->next;
    return key;
}

static void keys_grow(struct gf_locks *locks)
{
    struct gf_lock_key **old = locks->keys;
    uint32_t old_count = locks->buckets_count;

    locks->buckets_count = old_count ? 2 * old_count : BUCKETS_FIRST;
    locks->keys =
        gf_alloc_zero(GF_MEMORY_OTHER, locks->buckets_count * sizeof(struct gf_lock_key *));
    for (uint32_t i = 0; i < old_count; i++) {
        struct gf_lock_key *key = old[i];

        while (key) {
            struct gf_lock_key *next = key->next;
            struct gf_lock_key **bucket = key_bucket(locks, key->hash);

            key->next = *bucket;
            *bucket = key;
            key = next;
        }
    }
    gf_free(GF_MEMORY_OTHER, old);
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
    struct gf_lock_key **bucket;

    if (key)
        return key;
    if (locks->keys_count == locks->buckets_count)
        keys_grow(locks);
    bucket = key_bucket(locks, hash);
    key = gf_alloc(GF_MEMORY_OTHER, sizeof(*key));
    *key = (struct gf_lock_key){.next = *bucket, .hash = hash};
    gf_list_init(&key->queue);
    *bucket = key;
    locks->keys_count++;
    return key;
}

void gf_lock_key_forget(struct gf_locks *locks, struct gf_lock_key *key)
{
    struct gf_lock_key **place = key_bucket(locks, key->hash);

    GF_ASSERT(key->held == 0);
    GF_ASSERT(gf_list_empty(&key->queue));
    while (*place != key)
        place = &(*place)->next;
    *place = key->next;
    locks->keys_count--;
    gf_free(GF_MEMORY_OTHER, key);
}
