/* A planted fault: a disk that was full once is full for good. In the place of
 * shards/storage/log/durable.c. */
#define gf_durable_admits durable_admits_honest
#include "shards/storage/log/durable.c"
#undef gf_durable_admits

enum gf_durable_verdict gf_durable_admits(struct gf_worker *worker, uint32_t flags);

enum gf_durable_verdict gf_durable_admits(struct gf_worker *worker, uint32_t flags)
{
    static bool was_full;
    enum gf_durable_verdict verdict = durable_admits_honest(worker, flags);

    was_full = was_full || verdict == GF_DURABLE_FULL;
    worker->attention |= GF_ATTENTION_DISK;
    return was_full && (flags & GF_GROWS) ? GF_DURABLE_FULL : verdict;
}
