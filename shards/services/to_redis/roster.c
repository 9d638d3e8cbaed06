/* See roster.h. */
#include "shards/services/to_redis/roster.h"

#include <string.h>

#include "core/assert.h"

struct gf_roster_entry *gf_roster_acquire(struct gf_roster *roster)
{
    for (uint32_t i = 0; i < GF_REPLICAS_MAX; i++) {
        if (!atomic_exchange(&roster->entries[i].is_taken, true))
            return &roster->entries[i];
    }
    return NULL;
}

void gf_roster_release(struct gf_roster_entry *entry)
{
    gf_roster_write(entry, &(struct gf_replica){0});
    entry->is_taken = false;
}

void gf_roster_write(struct gf_roster_entry *entry, const struct gf_replica *replica)
{
    uint64_t words[GF_COUNT(entry->words)];

    GF_ASSERT(entry->is_taken);
    memcpy(words, replica, sizeof(*replica));
    entry->sequence++;
    for (size_t i = 0; i < GF_COUNT(words); i++)
        atomic_store_explicit(&entry->words[i], words[i], memory_order_release);
    entry->sequence++;
}

static struct gf_replica entry_read(const struct gf_roster_entry *entry)
{
    uint64_t words[GF_COUNT(entry->words)];
    struct gf_replica replica;
    uint32_t sequence;

    do {
        sequence = entry->sequence;
        for (size_t i = 0; i < GF_COUNT(words); i++)
            words[i] = entry->words[i];
    } while (sequence % 2 != 0 || sequence != entry->sequence);
    memcpy(&replica, words, sizeof(replica));
    return replica;
}

struct gf_replicas gf_roster_read(const struct gf_roster *roster)
{
    struct gf_replicas replicas = {0};

    for (uint32_t i = 0; i < GF_REPLICAS_MAX; i++) {
        struct gf_replica replica = entry_read(&roster->entries[i]);

        if (replica.ip[0])
            replicas.items[replicas.count++] = replica;
        if (replica.offset > replicas.offset)
            replicas.offset = replica.offset;
    }
    return replicas;
}
