/* Routing a command with at most one key. multi_route.c routes the others. */
#include "shards/requests/route.h"

#include "core/assert.h"
#include "core/core.h"
#include "modules/keyspace/keyspace.h"
#include "modules/registry.h"
#include "shards/clients/conn.h"
#include "shards/map/outbox.h"
#include "shards/requests/execute.h"
#include "shards/requests/handover.h"
#include "shards/requests/multi.h"
#include "shards/requests/plan.h"
#include "shards/requests/request.h"
#include "shards/requests/words.h"
#include "shards/server.h"
#include "shards/worker.h"

/* A request that keeps a copy of the words, behind the others of its connection. */
static struct gf_request *request_make(struct gf_conn *conn, const struct gf_ahead *ahead,
                                       const struct gf_bytes *words, uint16_t owner)
{
    struct gf_request *request = gf_request_acquire(conn->worker, conn);

    request->command = ahead->command;
    request->db = conn->session.db;
    request->resp = conn->session.resp;
    request->owner = owner;
    gf_request_set_key(request, (uint16_t)ahead->partition, ahead->key_hash);
    gf_request_keep_words(request, words, ahead->parsed.words_count);
    gf_list_push_back(&conn->requests, &request->link);
    conn->requests_count++;
    return request;
}

void gf_route_to_slices(struct gf_conn *conn, struct gf_worker *owner, const struct gf_ahead *ahead,
                        const struct gf_bytes *words)
{
    struct gf_worker *worker = conn->worker;
    struct gf_request *request = request_make(conn, ahead, words, owner->core->id);
    struct gf_plan plan;

    if (!gf_command_has_one_key(ahead->command)) {
        gf_plan_init(&plan, worker, ahead->command);
        (void)gf_plan_keys(&plan, words, ahead->parsed.words_count);
        gf_request_set_partitions(request, plan.partitions, gf_plan_hashes(&plan),
                                  plan.partitions_count);
        gf_plan_deinit(&plan);
    }
    request->message.kind = GF_MESSAGE_DETACHED; /* it has no place in a ring */
    gf_request_slice(owner, request);
}

/* Another core owns the key, or a command over several cores is busy with it here. */
static bool run_elsewhere(struct gf_conn *conn, const struct gf_ahead *ahead,
                          const struct gf_bytes *words)
{
    struct gf_worker *worker = conn->worker;
    uint16_t owner = worker->server->router.owners[ahead->partition];
    size_t size = gf_words_size(words, ahead->parsed.words_count);
    struct gf_request *request;

    if (size > GF_REQUEST_LARGE)
        (void)gf_worker_has_room(worker, size); /* for the copy; its owner may refuse it */
    if (owner != worker->core->id && !gf_outbox_room_for_request(worker, owner))
        return false;
    request = request_make(conn, ahead, words, owner);
    gf_handover_note(conn, owner);
    gf_request_start(worker, request);
    return true;
}

/* Its key is here and free: it runs at once. */
static bool runs_here(const struct gf_worker *worker, const struct gf_ahead *ahead)
{
    return worker->server->router.owners[ahead->partition] == worker->core->id &&
           gf_locks_free_key(&worker->locks, ahead->partition, ahead->key_hash);
}

/* The key of a subcommand or of a renamed command is known only after admission. */
static __attribute__((noinline)) void locate(const struct gf_server *server, struct gf_ahead *ahead,
                                             const struct gf_bytes *words)
{
    uint32_t index = (uint32_t)ahead->command->key_first;

    GF_ASSERT(index < ahead->parsed.words_count);
    ahead->key_hash = gf_keyspace_hash(server->hash_seed, words[index]);
    ahead->partition = gf_router_partition(&server->router, words[index]);
    ahead->located = true;
}

bool gf_route(struct gf_conn *conn, const struct gf_ahead *ahead, const struct gf_bytes *words)
{
    struct gf_worker *worker = conn->worker;
    struct gf_ahead one = *ahead;

    if (!gf_command_has_keys(one.command)) {
        (void)gf_execute(conn, worker, &one, words, 1);
        return true;
    }
    if (!gf_command_has_one_key(one.command))
        return gf_multi_dispatch(conn, &one, words);
    if (!one.located)
        locate(worker->server, &one, words);
    if (runs_here(worker, &one)) {
        (void)gf_execute(conn, worker, &one, words, 1);
        return true;
    }
    return run_elsewhere(conn, &one, words);
}
