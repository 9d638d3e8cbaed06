/* A cut: where the logs of all partitions end at one moment. It locks no key, and logs nothing.
 *
 * On a node, that moment is the rise of one number. A core looks at it before it appends, and notes
 * the ends of its logs when it has risen. So the logs look as after a crash that loses nothing: a
 * joint may be undecided, and the restore decides it (tools/backup_joints.h). With epochs, a change
 * over cores is no joint. The number then rises between two epochs, where none is half logged.
 *
 * Nodes share no moment, and a client may write to one as soon as another has answered. So in a
 * spread cluster each node *holds* new writes, from before any node cuts until it has cut itself.
 * Reads and running commands go on, and a hold ends by itself at a limit.
 *
 *     node A   PREPARE   HOLD -------------- MARK
 *     node B    PREPARE    HOLD --------------- MARK
 *                               ^ all hold
 *
 *   Order   A write that a cut lacks is answered after all hold. So whatever a client sends next
 *           is logged behind the cut of its node.
 *   Atomic  A node that holds hears no outcome of a joint. So the parts of each DONE in the cut
 *           were committed before any node has cut.
 *
 * What cannot wait *spoils* the hold, and the backup tries again.
 *
 * Without `sync` and without epochs, a change over cores is answered *early*: before its logs have
 * it. A core that is *prepared* for a cut gives no early answers.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/buf.h"
#include "core/list.h"
#include "shards/storage/log/archive_format.h"

struct gf_worker;

#define GF_CUT_LOOK_NS 200000u /* between two looks of a fiber at whether a hold has ended */

/* One backup's next cut, on one core. Zeroed: there is none. */
struct gf_cut {
    struct gf_link link; /* among the core's, while it is prepared */
    uint64_t hold_end_ns;
    bool is_spoiled;
};

/* What a core has noted for a cut. */
struct gf_cut_ends {
    uint64_t number;
    uint64_t time_ms;     /* no write in front of the cut is later */
    uint64_t position;    /* of the journal: once it is settled, no other node has led */
    struct gf_buf places; /* of the served partitions, as in archive_format.h; owned */
};

/* ---- for a backup, in this order; while the core records ------------------------------------- */

/* gf_cut_prepare - may be repeated. Returns whether all early answers are in the logs. */
bool gf_cut_prepare(struct gf_worker *worker, struct gf_cut *cut);

/* gf_cut_hold - in a spread cluster. Does nothing unless the cut is prepared. */
void gf_cut_hold(struct gf_worker *worker, struct gf_cut *cut, uint64_t limit_ns);

/* gf_cut_next - on any one core: the number that the cut will have at least.
 * gf_cut_reach - repeated until it returns true: the node has that number. */
uint64_t gf_cut_next(const struct gf_worker *worker);
bool gf_cut_reach(struct gf_worker *worker, uint64_t number);

/* gf_cut_take - ends the cut. `ends` is zeroed, and is filled if the result is GF_CUT_GOOD. All
 * cores must get the same number: another backup may have raised it meanwhile. */
enum gf_cut_result gf_cut_take(struct gf_worker *worker, struct gf_cut *cut,
                               struct gf_cut_ends *ends);

/* gf_cut_is_lost - the core has lost one of those partitions since, so its position proves
 * nothing. */
bool gf_cut_is_lost(const struct gf_worker *worker, const struct gf_cut_ends *ends);

/* gf_cut_cancel - at any time. */
void gf_cut_cancel(struct gf_cut *cut);

/* ---- for those who write --------------------------------------------------------------------- */

/* gf_cut_look - before a write, or before several that are atomic. The core may be borrowed. */
void gf_cut_look(struct gf_worker *worker);

/* gf_cut_between_epochs - no change over cores is under way, and none can begin. */
void gf_cut_between_epochs(struct gf_worker *worker);

bool gf_cut_is_prepared(const struct gf_worker *worker);
bool gf_cut_holds(const struct gf_worker *worker);
void gf_cut_spoil(const struct gf_worker *worker);

/* gf_cut_stop - all cuts were cancelled. */
void gf_cut_stop(struct gf_worker *worker);
