/* A planted fault: whoever reads the log takes a rewrite that a stop has interrupted for one that
 * is still under way. In the place of shards/storage/log/replay.c. */
#define gf_replay_restarted replay_restarted_honest
#include "shards/storage/log/replay.c"
#undef gf_replay_restarted

void gf_replay_restarted(struct gf_worker *worker, uint16_t partition);

void gf_replay_restarted(struct gf_worker *worker, uint16_t partition)
{
    if (!gf_list_empty(&worker->replay.logs[partition].held)) /* epochs stay right */
        replay_restarted_honest(worker, partition);
}
