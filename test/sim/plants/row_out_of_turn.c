/* A planted fault: a queued row starts before the earlier ones on its keys. In the place of
 * shards/execution/requests/row_queue.c. */
#include "shards/base/partitions/lock_key.h"

#define gf_list_push_back gf_list_push_front
#define gf_row_add row_add_honest
#include "shards/execution/requests/row_queue.c"
#undef gf_row_add

void gf_row_add(struct gf_worker *worker, struct gf_request *request,
                const struct gf_row_origin *origin);

void gf_row_add(struct gf_worker *worker, struct gf_request *request,
                const struct gf_row_origin *origin)
{
    for (uint32_t i = 0; i < request->partitions_count; i++) {
        struct gf_lock_key *key = gf_lock_key_find(&worker->locks, request->hashes[i]);

        if (key)
            key->last_row = NULL;
    }
    row_add_honest(worker, request, origin);
}
