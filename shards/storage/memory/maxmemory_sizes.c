/* The largest reply, request and value that maxmemory allows. See maxmemory.h. */
#include "shards/server.h"
#include "shards/storage/memory/maxmemory.h"
#include "shards/worker.h"

#define VALUE_SIZE_MIN (8 << 20)      /* any limit allows it: no server starts with less */
#define BUFFER_SIZE_FREE (256 << 10)  /* a client is never refused a buffer of this size */
#define OVERDRAFT_SIZE_MIN (64 << 20) /* see OVERDRAFT_PART */
#define OVERDRAFT_PART 4              /* of maxmemory, that replies may take beyond the limit */
#define MODEST_PART 16                /* an output below this part may take twice the overdraft */

/* Bytes that client buffers may hold before clients are refused: what the rest leaves of `limit`,
 * and an overdraft, so that a full server still answers. */
static int64_t buffers_size_max(struct gf_worker *worker, int64_t limit, int64_t overdrafts)
{
    int64_t rest = gf_server_memory_of(worker->server, GF_MEMORY_DATA) +
                   gf_server_memory_of(worker->server, GF_MEMORY_OTHER);
    int64_t overdraft = limit / OVERDRAFT_PART;

    return (limit > rest ? limit - rest : 0) +
           overdrafts * (overdraft > OVERDRAFT_SIZE_MIN ? overdraft : OVERDRAFT_SIZE_MIN);
}

/* Without maxmemory: with two overdrafts, nearly all that the process may use. 0: not known. */
static int64_t clients_limit(const struct gf_worker *worker)
{
    uint64_t maxmemory = worker->settings.maxmemory;
    int64_t limit = maxmemory < INT64_MAX / 2 ? (int64_t)maxmemory : INT64_MAX / 2;

    return limit != 0 ? limit : (int64_t)(worker->server->memory_size / 8 * 5);
}

/* The bytes that are asked for are not counted yet, so any stored string can be read. The largest
 * outputs are refused first. */
bool gf_maxmemory_may_reply(struct gf_worker *worker, size_t size)
{
    int64_t limit = clients_limit(worker);

    return size <= BUFFER_SIZE_FREE || limit == 0 ||
           gf_server_memory_of(worker->server, GF_MEMORY_BUFFERS) <=
               buffers_size_max(worker, limit, (int64_t)size > limit / MODEST_PART ? 1 : 2);
}

bool gf_maxmemory_may_receive(struct gf_worker *worker, size_t size)
{
    return size <= BUFFER_SIZE_FREE || clients_limit(worker) == 0 ||
           (int64_t)size <= buffers_size_max(worker, clients_limit(worker), 2);
}

uint32_t gf_maxmemory_value_mib_max(const struct gf_worker *worker)
{
    uint64_t limit = worker->settings.maxmemory;

    if (limit == 0 || limit >> 20 >= UINT32_MAX)
        return 0;
    return (uint32_t)((limit > VALUE_SIZE_MIN ? limit : VALUE_SIZE_MIN) >> 20);
}
