/* The end of one hold's share of a transaction over nodes, where partitions have logs.
 *
 * The transaction is a joint (log/joint_commit.h), with a part in each partition that it has used.
 * It counts when all parts are committed, whoever hears of that. All but the first function run on
 * the hold's fiber.
 */
#pragma once

#include "shards/execution/scripts/hold.h"

struct gf_undo;

/* gf_logged_is_preparing - a hold of this core is within gf_logged_prepare for that joint. */
bool gf_logged_is_preparing(const struct gf_worker *worker, uint64_t number);

/* gf_logged_prepare - logs the hold's parts, and waits until they are committed. Returns how many
 * they are. 0: there are none, and so the joint will never count. */
uint32_t gf_logged_prepare(struct gf_hold *hold, uint64_t number, const uint16_t *partitions,
                           uint32_t count);

/* gf_logged_resolve - for a prepared hold that has lost its coordinator: whether the joint counts.
 * A node that is deposed meanwhile gets false. If it takes long, its keys answer CLUSTERDOWN. */
bool gf_logged_resolve(struct gf_hold *hold);

/* gf_logged_abort - the hold's changes do not count, but for those that it keeps (gf_txn_keep). A
 * value without an undo record comes back from the log (log/retrieval.h), while its key stays
 * locked. Only if the log cannot be read is the node deposed. */
void gf_logged_abort(struct gf_hold *hold, struct gf_undo *undo);

/* gf_logged_drop_messages - those that the hold has published or caused (log/embargo.h). If its
 * transaction may count all the same, subscribers are closed. */
void gf_logged_drop_messages(struct gf_hold *hold, bool is_aborted);

/* gf_logged_confirm - a hold that has only read gives its keys back, and waits for a read check. */
void gf_logged_confirm(struct gf_hold *hold);
