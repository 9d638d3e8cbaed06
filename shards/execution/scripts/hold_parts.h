/* What the files of a hold share. Private to hold*.c. All run on the fiber. */
#pragma once

#include "shards/execution/scripts/hold.h"

typedef void gf_txn_call(struct gf_txn *txn, gf_txn_done *done);

/* gf_hold_call - a function of txn.h, on the core's stack. Returns its verdict when it is done. */
enum gf_txn_verdict gf_hold_call(struct gf_hold *hold, gf_txn_call *call);

/* gf_hold_resume - a paused hold takes its partitions again, and forgets keys that it only
 * wanted. */
void gf_hold_resume(struct gf_hold *hold);

/* gf_hold_ask - gf_hold_try, but refused keys stay wanted. */
bool gf_hold_ask(struct gf_hold *hold, const struct gf_hold_key *keys, uint32_t count);

/* gf_hold_forget_whole - after the commit of a hold with terms.is_whole. */
void gf_hold_forget_whole(struct gf_hold *hold);

void gf_hold_release_token(struct gf_hold *hold);
