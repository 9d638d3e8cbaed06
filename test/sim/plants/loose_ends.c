/* A planted fault: of a command over several partitions, each log keeps what it has. In the place
 * of shards/storage/log/epoch.c. */
#define gf_epoch_tie epoch_tie_honest
#include "shards/storage/log/epoch.c"
#undef gf_epoch_tie

uint64_t gf_epoch_tie(struct gf_worker *worker);

uint64_t gf_epoch_tie(struct gf_worker *worker)
{
    (void)worker;
    return 0;
}
