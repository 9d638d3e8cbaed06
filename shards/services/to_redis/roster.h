/* The replicas of this node, for INFO and ROLE. An outflow writes its own entry; all cores read. */
#pragma once

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "core/driver.h"

#define GF_REPLICAS_MAX 16u /* of a node, with those that only fetch a file */
#define GF_BARS_COUNT 1024u

struct gf_replica {
    char ip[GF_ADDRESS_TEXT_MAX]; /* empty: there is none */
    uint16_t port;
    bool is_online;     /* it has loaded the snapshot */
    bool is_complete;   /* ... and all keys that were left out of it */
    uint64_t offset;    /* bytes of commands sent; one more while changes are unsent */
    uint64_t lacking;   /* of `offset`: what changes data, and is not acknowledged */
    uint64_t heard_ns;  /* its last sign of life */
    uint64_t synced_ns; /* if it is complete, it has every write from before this time */
};

/* A sequence lock. Zeroed: free. */
struct gf_roster_entry {
    _Atomic bool is_taken;
    _Atomic uint32_t sequence; /* odd while `words` change */
    _Atomic uint64_t words[sizeof(struct gf_replica) / sizeof(uint64_t)];
};

struct gf_roster {
    struct gf_roster_entry entries[GF_REPLICAS_MAX];
    _Atomic uint64_t barred_until_ns[GF_BARS_COUNT]; /* by the hash of a replica's address */
};

struct gf_replicas {
    struct gf_replica items[GF_REPLICAS_MAX];
    uint32_t count;
    uint64_t offset; /* the highest of theirs */
};

/* gf_roster_acquire - NULL: all entries are taken. */
struct gf_roster_entry *gf_roster_acquire(struct gf_roster *roster);
void gf_roster_release(struct gf_roster_entry *entry);

void gf_roster_write(struct gf_roster_entry *entry, const struct gf_replica *replica);
struct gf_replicas gf_roster_read(const struct gf_roster *roster);

/* gf_replica_offset - each outflow counts its own bytes. This is the offset to show beside the
 * master's: the two are equal when the replica lacks nothing. */
static inline uint64_t gf_replica_offset(const struct gf_replica *replica, uint64_t master_offset)
{
    if (!replica->is_online || replica->lacking > master_offset)
        return 0;
    return master_offset - replica->lacking;
}
