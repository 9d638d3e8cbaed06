/* One covered key, as the server lends it to the merge of two sites (sites.h).
 *
 * The key's *hint* is two ordinary hashes with the key's own name, in two hidden databases. They
 * change only through `run`, so they are logged, replicated and moved like any key.
 */
#pragma once

#include <stdint.h>

#include "core/bytes.h"

struct gf_keyspace;

enum gf_site_db {
    GF_SITE_DATA,        /* what clients see */
    GF_SITE_UNCONFIRMED, /* has the key exactly while something is to be sent; nothing expires */
    GF_SITE_STAMPS,      /* fields expire here, so it needs gf_keyspace_purge_slice */
};

struct gf_site_key {
    struct gf_bytes name; /* must not point into a keyspace */
    uint64_t hash;        /* gf_keyspace_hash of the name */
    uint64_t now_ms;      /* also the clock of `run` */
    uint8_t site;         /* 0 or 1 */
    /* Runs an ordinary one-key command in that database, and logs it if it changes something.
     * words[1] is `name`. It never pauses, and maxmemory does not refuse it. All runs within one
     * call of sites.h are atomic. Returns the RESP2 reply, which is valid until the next run. */
    struct gf_bytes (*run)(struct gf_site_key *key, enum gf_site_db db,
                           const struct gf_bytes *words, uint32_t count);
    /* For reading only. May return NULL for a hidden database that is empty. */
    struct gf_keyspace *(*keyspace)(struct gf_site_key *key, enum gf_site_db db);
};
