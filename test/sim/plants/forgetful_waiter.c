/* A planted fault: lines that became ready while their partition was on loan are not served when it
 * is back. In the place of shards/execution/blocking/wait_line.c. */
#define gf_waiters_returned waiters_returned_honest
#include "shards/execution/blocking/wait_line.c"
#undef gf_waiters_returned

void gf_waiters_returned(struct gf_worker *worker, struct gf_partition *partition);

void gf_waiters_returned(struct gf_worker *worker, struct gf_partition *partition)
{
    while (gf_list_pop_front(&partition->waited_ready))
        continue;
    waiters_returned_honest(worker, partition);
}
