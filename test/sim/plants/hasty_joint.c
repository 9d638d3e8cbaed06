/* A planted fault: what a command over several cores did is said to count before all of them have
 * it on the disk. In the place of shards/execution/txn/participant.c. */
#include "shards/storage/log/record.h"

static void record_staged_and_done(struct gf_worker *worker, const struct gf_staged_entry *entry,
                                   const struct gf_joint *joint);

#define gf_record_staged record_staged_and_done
#include "shards/execution/txn/participant.c"
#undef gf_record_staged

static void record_staged_and_done(struct gf_worker *worker, const struct gf_staged_entry *entry,
                                   const struct gf_joint *joint)
{
    gf_record_staged(worker, entry, joint);
    if (joint->number != 0)
        gf_record_done(worker, entry->partition, joint->number);
}
