/* Reads a request's cold values. See request_fetch.h.
 *
 *     await fetch; await its partitions, which a long command may have taken; run
 */
#include "shards/execution/requests/request_fetch.h"

#include "core/alloc.h"
#include "core/assert.h"
#include "shards/execution/requests/request.h"
#include "shards/storage/cold/command.h"
#include "shards/worker.h"

struct wait {
    struct gf_fetch fetch;
    struct gf_claim claim;
    struct gf_worker *worker;
    struct gf_request *request;
};

static struct gf_cold_command command_of(const struct gf_request *request)
{
    return (struct gf_cold_command){.row = request->command,
                                    .words = request->words,
                                    .words_count = request->words_count,
                                    .db = request->db};
}

bool gf_request_is_cold(struct gf_worker *worker, const struct gf_request *request)
{
    return worker->cold && !request->errand && !request->multi && !request->waiter &&
           request->partitions_count > 0 &&
           gf_cold_command_would_block(worker, command_of(request));
}

static void wait_destroy(struct wait *wait)
{
    gf_fetch_end(&wait->fetch);
    gf_free(GF_MEMORY_BUFFERS, wait);
}

static void wait_granted(struct gf_claim *claim)
{
    struct wait *wait = gf_container(claim, struct wait, claim);

    GF_ASSERT(wait->request->holds);
    if (gf_request_run(wait->worker, wait->request))
        gf_request_ran(wait->worker, wait->request);
    wait_destroy(wait);
}

static void wait_fetched(struct gf_fetch *fetch)
{
    struct wait *wait = gf_container(fetch, struct wait, fetch);
    const struct gf_request *request = wait->request;
    struct gf_worker *worker = wait->worker;

    gf_timing_begin(worker, &(struct gf_timing_span){0});
    wait->claim = (struct gf_claim){.partitions = request->partitions,
                                    .count = request->partitions_count,
                                    .takes = true,
                                    .granted = wait_granted};
    if (!request->hashes || gf_locks_claim(&worker->locks, &wait->claim))
        wait_granted(&wait->claim);
    (void)gf_timing_batch(worker);
}

bool gf_request_fetch(struct gf_worker *worker, struct gf_request *request)
{
    struct wait *wait = gf_alloc(GF_MEMORY_BUFFERS, sizeof(*wait));
    bool is_ready;

    GF_ASSERT(request->holds);
    *wait = (struct wait){.fetch.done = wait_fetched, .worker = worker, .request = request};
    gf_cold_command_fetch(worker, command_of(request), &wait->fetch);
    if (!gf_fetch_fits(worker, &wait->fetch)) {
        wait_destroy(wait);
        gf_request_refuse(worker, request, GF_MSG_OOM);
        return true;
    }
    is_ready = gf_fetch_start(worker, &wait->fetch);
    GF_ASSERT(!is_ready);
    return false;
}
