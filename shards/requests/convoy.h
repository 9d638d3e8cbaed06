/* Convoys: commands of several connections that want the same keys lock them once.
 *
 * A command over several cores (multi.h) needs several messages to lock and unlock. With a hot key,
 * such commands would do that strictly one after the other. So each home core sends only one of
 * them at a time, the *leader*. Later commands that share a key with it wait at home, as its
 * *followers*. When the leader is done, the oldest follower leads, and the others *ride* with it:
 * it locks their keys too, runs them behind itself, and logs all changes as one.
 *
 *     new ---- no leader has one of its keys ----------------------------> leader
 *      '-----> follower --+-- the leader is done; it is the oldest ------> leader
 *                         +-- the next leader departs -------------------> rider
 *                         '-- the leader has its locks; the same keys ---> rider
 *
 * A follower holds no lock, so it cannot cause a deadlock. Its connection is held.
 *
 * A convoy must not make a command wait for a long one that has none of its keys:
 *
 *   - While a long command runs anywhere, only commands with exactly the same keys go together.
 *   - A command that turns out to be long leaves its convoy, and locks for itself.
 *   - A convoy that is refused with BUSY breaks up. Each command then gets its own verdict.
 */
#pragma once

#include <stdint.h>

#include "core/list.h"

struct gf_multi;
struct gf_worker;

#define GF_CONVOY_SLOTS 512

/* One core's leaders, by the hashes of their keys. A collision forgets the older leader. That costs
 * only speed, because the locks keep commands apart. Zeroed = empty. */
struct gf_convoys {
    struct gf_convoy_slot {
        uint64_t hash;
        struct gf_multi *leader; /* borrowed; or NULL */
    } slots[GF_CONVOY_SLOTS];
};

/* A multi's place in a convoy. */
struct gf_convoy {
    struct gf_link link;      /* of a follower: in its leader's `followers` */
    uint64_t key_hash;        /* ... of the key that they share */
    bool has_earlier;         /* ... its connection had other requests under way */
    struct gf_list followers; /* of a leader: oldest first; owned */
    struct gf_multi *rider;   /* of a leader or rider: the next one to run; owned */
};

/* gf_convoy_start - a multi has all its members. It begins to lock, or becomes a follower. */
void gf_convoy_start(struct gf_worker *worker, struct gf_multi *multi);

/* gf_convoy_board_late - the leader is about to run. Followers with the same keys become riders. */
void gf_convoy_board_late(struct gf_multi *leader);

/* gf_convoy_run_riders - a lent leader has run, and still has the partitions. Runs its riders for
 * the time of one slice. Afterwards only those that have run are its riders.
 *
 * readied    gf_waiting.readied before the leader ran: blocked clients come before further riders
 */
void gf_convoy_run_riders(struct gf_worker *worker, struct gf_multi *leader, uint32_t readied);

/* gf_convoy_break_up - nothing has run. Each rider and follower begins to lock for itself. */
void gf_convoy_break_up(struct gf_worker *worker, struct gf_multi *leader);

/* gf_convoy_resign - the multi leads no more, if it did. Appends its followers to `followers`.
 * gf_convoy_resume - start those, once the messages that unlock have been sent. */
void gf_convoy_resign(struct gf_worker *worker, struct gf_multi *leader, struct gf_list *followers);
void gf_convoy_resume(struct gf_worker *worker, struct gf_list *followers);
