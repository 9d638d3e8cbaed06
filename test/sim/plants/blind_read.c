/* A planted fault: a read over several cores does not look whether a key has changed since it
 * began. In the place of shards/txn/stamps.c. */
#define gf_stamps_are_before stamps_are_before_honest
#include "shards/txn/stamps.c"
#undef gf_stamps_are_before

bool gf_stamps_are_before(struct gf_worker *worker, const uint16_t *partitions,
                          const uint64_t *hashes, uint32_t count, uint64_t turn);

bool gf_stamps_are_before(struct gf_worker *worker, const uint16_t *partitions,
                          const uint64_t *hashes, uint32_t count, uint64_t turn)
{
    (void)turn;
    return stamps_are_before_honest(worker, partitions, hashes, count, UINT64_MAX);
}
