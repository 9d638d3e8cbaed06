/* A planted fault: an epoch is said to be safe while it lasts. In the place of
 * shards/storage/log/epoch.c. */
#define gf_epoch_tie epoch_tie_honest
#include "shards/storage/log/epoch.c"
#undef gf_epoch_tie

uint64_t gf_epoch_tie(struct gf_worker *worker);

uint64_t gf_epoch_tie(struct gf_worker *worker)
{
    uint64_t epoch = epoch_tie_honest(worker);

    atomic_store(&worker->server->epochs.known, epoch);
    return epoch;
}
