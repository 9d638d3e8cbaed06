/* What the files of the coordinator share. Private to this room. */
#pragma once

#include "shards/execution/txn/txn.h"

/* gf_txn_send - a round of the steps in `next`. `then` follows, at once if there are none. */
void gf_txn_send(struct gf_txn *txn, gf_txn_done *then);

/* gf_txn_send_holders - a round of one step, for all participants that hold anything. */
void gf_txn_send_holders(struct gf_txn *txn, enum gf_txn_step step, gf_txn_done *then);

/* gf_txn_must_catch_up - a transaction that has announced its keys gets those of this core only
 * behind the sets that have been numbered, and some have yet to run. */
bool gf_txn_must_catch_up(const struct gf_txn *txn);
