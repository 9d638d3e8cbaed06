/* SCAN from core to core: collecting what the stops found. See scan_relay.h. */
#include "shards/execution/batches/scan_relay.h"

#include <stdio.h>

#include "core/alloc.h"
#include "core/assert.h"
#include "core/core.h"
#include "shards/base/placement/directory.h"
#include "shards/execution/batches/batching.h"
#include "shards/execution/clients/conn.h"
#include "shards/execution/requests/request.h"
#include "shards/server.h"
#include "shards/worker.h"

#define STOPS_MORE 4    /* stops beyond one for each change of cores */
#define HEADER_SIZE 128 /* of SCAN's answer, at most */

/* What stands in front of the keys: the cursor, and how many they are. */
static struct gf_bytes header_format(char text[HEADER_SIZE], uint64_t cursor, uint64_t found)
{
    char digits[GF_I64_TEXT_MAX];
    size_t digits_size = gf_u64_format(digits, cursor);
    int size = snprintf(text, HEADER_SIZE, "*2\r\n$%zu\r\n%.*s\r\n*%llu\r\n", digits_size,
                        (int)digits_size, digits, (unsigned long long)found);

    GF_ASSERT(size > 0);
    GF_ASSERT(size < HEADER_SIZE);
    return (struct gf_bytes){.data = text, .size = (size_t)size};
}

/* Moves the keys of the stop's answer behind those of the stops before. */
static void take_keys(struct gf_scan_relay *relay, struct gf_request *request)
{
    struct gf_chain answer = {0};
    char text[HEADER_SIZE];
    struct gf_bytes header = header_format(text, relay->scan.cursor, relay->scan.found);

    gf_request_move_reply(request, &answer);
    gf_chain_consume(&answer, header.size);
    gf_chain_splice(&relay->keys, &answer);
    relay->found += relay->scan.found;
}

/* The last stop was not the only one: everything they found, as one answer. An error stays one. */
static void answer_all(struct gf_scan_relay *relay, struct gf_request *request)
{
    char text[HEADER_SIZE];

    if (!relay->scan.answered || gf_chain_is_cut(&request->reply))
        return;
    take_keys(relay, request);
    gf_chain_append(&request->reply, header_format(text, relay->scan.cursor, relay->found));
    gf_chain_splice(&request->reply, &relay->keys);
}

/* Where the cursor points now. */
static uint16_t next_partition(const struct gf_worker *worker, const struct gf_scan_relay *relay)
{
    const struct gf_router *router = &worker->server->router;
    uint32_t place = gf_scan_cursor_place(relay->scan.cursor);

    GF_ASSERT(place < router->partitions_count);
    return router->order[place];
}

static bool may_go_on(struct gf_worker *worker, const struct gf_request *request)
{
    const struct gf_scan_relay *relay = request->relay;

    if (!relay->scan.more || !request->conn || request->discard ||
        gf_chain_is_cut(&request->reply) ||
        relay->stops >= worker->server->router.runs_count + STOPS_MORE)
        return false;
    return request->caller.one_core || worker->homes[next_partition(worker, relay)] != GF_NOT_HERE;
}

void gf_scan_relay_begin(struct gf_conn *conn, struct gf_request *request)
{
    GF_ASSERT(!request->relay);
    request->relay = gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*request->relay));
    gf_conn_hold(conn);
}

bool gf_scan_relay_goes_on(struct gf_worker *worker, struct gf_request *request)
{
    struct gf_scan_relay *relay = request->relay;

    GF_ASSERT(request->state == GF_REQUEST_DONE);
    GF_ASSERT(request->message.home == worker->core->id);
    if (!may_go_on(worker, request)) {
        if (relay->several && !request->discard)
            answer_all(relay, request);
        return false;
    }
    take_keys(relay, request);
    relay->several = true;
    relay->stops += !relay->scan.paused;
    relay->scan.answered = false;
    relay->scan.more = false;
    request->partition = next_partition(worker, relay);
    request->partitions = &request->partition;
    request->hashes = NULL;
    request->partitions_count = 1;
    request->owner = worker->server->router.owners[request->partition];
    request->state = GF_REQUEST_QUEUED;
    gf_batching_carry(worker, request);
    return true;
}
