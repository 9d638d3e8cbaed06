/* A planted fault: with `--durability sync`, answers leave before the disk has what they speak of.
 * In the place of shards/storage/log/durable.c. */
#define gf_durable_answers durable_answers_honest
#include "shards/storage/log/durable.c"
#undef gf_durable_answers

uint64_t gf_durable_answers(struct gf_worker *worker, const struct gf_run *run, bool changed);

uint64_t gf_durable_answers(struct gf_worker *worker, const struct gf_run *run, bool changed)
{
    (void)durable_answers_honest(worker, run, changed);
    return 0;
}
