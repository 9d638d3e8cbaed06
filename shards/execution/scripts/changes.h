/* The commit of a batch that has changed libraries, users, indexes or shared settings.
 *
 * Libraries are staged like writes to keys, so a crash keeps both or neither. The EXEC has a key in
 * their partition, and keeps the token until other clients may use them.
 *
 * The other changes are in the log already, and the answers wait until they are committed. The keys
 * wait too only if a crash could otherwise keep the batch's writes without those changes.
 */
#pragma once

#include "shards/execution/script_store/change.h"

struct gf_batch;

/* Of one batch; zeroed at first. */
struct gf_batch_changes {
    struct gf_change_scope scope;
    struct gf_fanout logs;
    struct gf_change release;
    bool is_waiting; /* for one of those two */
};

/* gf_batch_only_answers - nothing but the answers tells of what it has read, so no log need confirm
 * that under locks. */
bool gf_batch_only_answers(const struct gf_batch *batch);

/* gf_batch_changes_commit - on the fiber, in place of gf_hold_commit. */
uint64_t gf_batch_changes_commit(struct gf_batch *batch);
