/* What a keyspace remembers of the keys that it has evicted: 2 bytes for each key that it holds.
 *
 * A ghost is 13 bits of a key's hash and 3 of its uses. Other bits of the hash choose a row of
 * eight, in which a new ghost pushes the oldest out. One key in a thousand finds another's ghost.
 * Ghosts are lent with their keyspace, but never logged or sent to another node.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct gf_ghosts {
    struct gf_ghost_row *rows; /* or NULL; owned */
    uint32_t rows_count;
};

/* gf_ghosts_init - returns the bytes allocated. 0: there is no memory, so no ghost is kept. */
size_t gf_ghosts_init(struct gf_ghosts *ghosts, uint64_t keys_count);
void gf_ghosts_deinit(struct gf_ghosts *ghosts);

/* gf_ghosts_fit - there are rows, and the keys have neither doubled nor halved since. */
bool gf_ghosts_fit(const struct gf_ghosts *ghosts, uint64_t keys_count);

void gf_ghosts_add(struct gf_ghosts *ghosts, uint64_t hash, uint32_t uses);

/* gf_ghosts_take - removes the key's ghost. false: it has none. */
bool gf_ghosts_take(struct gf_ghosts *ghosts, uint64_t hash, uint32_t *ret_uses);
