/* Which keys of a moving partition go next. Private to move_out.c.
 *
 * First a walk sends all keys. Then those follow that have changed behind it, in rounds. A locked
 * key may be half changed, and waits for a later round. A large one goes in pieces while it is in
 * use (modules/keyspace/pieces.h). Then the commands on it follow (move_notes.h).
 *
 * Values on disk stay there. A slice ends before one that has not been read, and the records of the
 * next keys are then fetched together.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/buf.h"
#include "shards/storage/cold/fetch.h"

struct gf_move_note;
struct gf_partition;
struct gf_worker;

/* Zeroed but for the first three: nothing was sent. */
struct gf_move_keys {
    struct gf_worker *worker;
    struct gf_partition *partition; /* it has notes, and is not lent during a call */
    struct gf_fetch fetch;          /* the caller sets `done`, and ends it with the move */
    uint32_t rounds;
    uint32_t round_left;         /* small keys */
    struct gf_move_note *tapped; /* the large key that is being sent; or NULL */
    bool has_pieces;             /* of it have left */
    uint32_t taps_lost;
    uint64_t keys_count; /* of the partition, when the walk began */
    uint64_t walked_count;
};

/* gf_move_keys_next - appends the queue, and the records of one slice; none if all keys that are
 * left are locked, or the next is being fetched. Returns whether the target will need more than a
 * moment for them. */
bool gf_move_keys_next(struct gf_move_keys *keys, struct gf_chain *out);

/* gf_move_keys_has_large - a large key is left that should not be sent in the pause.
 * gf_move_keys_are_few - the rest takes a moment, or is not getting smaller.
 * gf_move_keys_are_sent - the target has all. */
bool gf_move_keys_has_large(const struct gf_move_keys *keys);
bool gf_move_keys_are_few(const struct gf_move_keys *keys);
bool gf_move_keys_are_sent(const struct gf_move_keys *keys);

/* gf_move_keys_abandon - the move ends, perhaps between two pieces. */
void gf_move_keys_abandon(struct gf_move_keys *keys);
