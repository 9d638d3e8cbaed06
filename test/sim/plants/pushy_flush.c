/* A planted fault: a command on a whole database passes the rows that wait. In the place of
 * shards/execution/txn/participant_locks.c. */
#include "shards/base/partitions/lock.h"

/* To pass another participant would only end in a deadlock. */
static bool claim_pushily(struct gf_locks *locks, struct gf_claim *claim)
{
    claim->is_first = claim->holds && !claim->hashes && !claim->names && !claim->takes;
    for (struct gf_link *link = gf_list_peek_front(&locks->waiting); link;
         link = gf_list_next(&locks->waiting, link))
        claim->is_first &= gf_container(link, struct gf_claim, link)->granted != claim->granted;
    return gf_locks_claim(locks, claim);
}

#define gf_locks_claim claim_pushily
#include "shards/execution/txn/participant_locks.c"
