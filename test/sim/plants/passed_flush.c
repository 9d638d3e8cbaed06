/* A planted fault: a row passes a command that waits for a whole database. In the place of
 * shards/execution/batches/batch_run.c. */
#include "shards/base/partitions/lock.h"
#include "shards/base/partitions/lock_key.h"

static bool keys_are_free(const struct gf_locks *locks, const struct gf_claim *claim)
{
    for (uint32_t i = 0; i < claim->count; i++) {
        if (!gf_locks_let_tidy(locks, claim->partitions[i]) ||
            gf_lock_key_find(locks, claim->hashes[i]))
            return false;
    }
    return true;
}

#define gf_locks_would keys_are_free
#include "shards/execution/batches/batch_run.c"
