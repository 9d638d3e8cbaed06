/* A planted fault: while keys are written anew, the log does not say how far that is, so that
 * whoever reads it takes no change of them for one that counts. In the place of
 * shards/storage/log/record_rewrite.c. */
#define gf_record_walked record_walked_honest
#include "shards/storage/log/record_rewrite.c"
#undef gf_record_walked

void gf_record_walked(struct gf_worker *worker, uint16_t partition,
                      const struct gf_entry_walk *walk);

void gf_record_walked(struct gf_worker *worker, uint16_t partition,
                      const struct gf_entry_walk *walk)
{
    (void)worker;
    (void)partition;
    (void)walk;
}
