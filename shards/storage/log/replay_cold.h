/* A replay's waits for values on disk: for room between two steps, and for reads before one.
 *
 * With cold-size, every replay runs on a fiber, and gf_replay.pace is that of a gf_replay_fiber.
 * Only the few steps that run without a pace read on the spot.
 *
 * Failure: data that fits neither into memory nor into the file is still replayed, with a warning.
 * A node that was full must be able to start, so that keys can be deleted.
 *
 * On close: a read is awaited, room is not.
 */
#pragma once

#include "core/pace.h"
#include "core/timer.h"
#include "shards/storage/cold/fetch.h"
#include "shards/storage/cold/offer.h"
#include "shards/storage/log/read_ahead.h"

/* Embedded in the owner of the fiber, which zeroes it and sets the first three fields. */
struct gf_replay_fiber {
    struct gf_pace pace;
    struct gf_fiber **stack; /* where the owner keeps the fiber; NULL there: it cannot wait */
    struct gf_op *wake;      /* deferred when a wait is over */
    bool pins_heap;          /* the owner does; a wait for room lifts that pin */
    bool is_waiting;         /* the fiber must not be entered */
    bool has_waited;         /* the owner may clear it */
    bool has_warned;
    struct gf_cold_offer offer; /* the owner sets `has_all` */
    struct gf_timer look;
    struct gf_fetch fetch;
    bool is_cold[GF_READ_AHEAD_STEPS]; /* the steps of gf_read_ahead.keys that need a read */
};

/* The following are only for a core with gf_worker.cold. */

/* gf_replay_await_room - between two steps. Objects may move. */
void gf_replay_await_room(struct gf_worker *worker);

/* gf_replay_rest - a moment for the disk, within a step. false: no replay runs that can wait.
 * in_key: the caller is in the middle of a value that the keyspace has. */
bool gf_replay_rest(struct gf_worker *worker, bool in_key);

/* gf_replay_await_values - before the command that `reader` has just read. */
void gf_replay_await_values(struct gf_worker *worker, const struct gf_entry_reader *reader,
                            const struct gf_command *row);

/* gf_replay_await_range - before a walk over the cursors from `from` up to `to`. */
void gf_replay_await_range(struct gf_worker *worker, struct gf_keyspace *keyspace, uint64_t from,
                           uint64_t to, uint64_t now_ms, bool skips_long);

/* gf_replay_note_ahead - gf_read_ahead has read a step. Its value joins an earlier step's read. */
void gf_replay_note_ahead(struct gf_worker *worker, enum gf_entry_result step);

/* gf_replay_drop_values - at the end of an entry. */
void gf_replay_drop_values(struct gf_worker *worker);
