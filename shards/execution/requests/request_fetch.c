/* Reads a request's cold values. See request_fetch.h.
 *
 *     await fetch; await its partitions, which a long command may have taken; run
 */
#include "shards/execution/requests/request_fetch.h"

#include "core/alloc.h"
#include "core/assert.h"
#include "modules/keyspace/cursor.h"
#include "modules/keyspace/heap.h"
#include "modules/keyspace/stub.h"
#include "shards/execution/requests/request.h"
#include "shards/execution/requests/slice_pace.h"
#include "shards/execution/requests/waiter.h"
#include "shards/server.h"
#include "shards/storage/cold/command.h"
#include "shards/worker.h"

#define LOOK_NS 100000u /* about one read */
#define WALK_KEYS 64u

struct wait {
    struct gf_page_in in;
    struct gf_claim claim;
    struct gf_request *request;
};

/* A blocking command uses a stub's value only in a run on all keys (wait_run.c). */
static void keys_add(const struct gf_request *request, struct gf_page_in *in)
{
    const struct gf_cold_command command = {.row = request->command,
                                            .words = request->words,
                                            .words_count = request->words_count,
                                            .db = request->caller.db};

    in->no_touch = request->caller.no_touch;
    if (!request->waiter || request->wait_step == GF_WAIT_RUN)
        gf_cold_command_page_in(command, in);
}

bool gf_request_is_cold(struct gf_worker *worker, const struct gf_request *request)
{
    struct gf_page_in in = {.worker = worker};

    if (!worker->cold || request->partitions_count == 0)
        return false;
    keys_add(request, &in);
    return gf_page_in_trim(&in, 0);
}

/* Returns false if the values cannot fit: then the request is DONE with an error. */
static bool cold_find(struct gf_request *request, struct gf_page_in *in)
{
    uint32_t others_count = request->row.others_count;

    /* The other rows of a write have run. Those of a read are taken to need as much as this one. */
    in->must_run |= request->row.is_in_exec && gf_request_writes(request);
    keys_add(request, in);
    if ((others_count > 0 && gf_request_writes(request)) ||
        gf_page_in_fits(in, in->size * others_count))
        return true;
    (void)gf_page_in_trim(in, 0);
    if (request->waiter)
        gf_waiter_refuse(in->worker, request, GF_MSG_OOM);
    else
        gf_request_refuse(in->worker, request, GF_MSG_OOM);
    return false;
}

/* Returns as gf_request_run. */
static bool wait_step(struct wait *wait)
{
    struct gf_worker *worker = wait->in.worker;
    struct gf_request *request = wait->request;

    GF_ASSERT(request->holds);
    if (!gf_page_in_step(&wait->in))
        return false;
    gf_free(GF_MEMORY_BUFFERS, wait);
    return gf_request_run(worker, request);
}

static void wait_granted(struct gf_claim *claim)
{
    struct wait *wait = gf_container(claim, struct wait, claim);
    struct gf_worker *worker = wait->in.worker;
    struct gf_request *request = wait->request;

    if (wait_step(wait))
        gf_request_ran(worker, request);
}

static void wait_fetched(struct gf_fetch *fetch)
{
    struct wait *wait = gf_container(fetch, struct wait, in.fetch);
    const struct gf_request *request = wait->request;
    struct gf_worker *worker = wait->in.worker;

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

    *wait = (struct wait){.in = {.worker = worker, .fetch.done = wait_fetched}, .request = request};
    if (cold_find(request, &wait->in))
        return wait_step(wait);
    gf_free(GF_MEMORY_BUFFERS, wait);
    return true;
}

/* ---- keys that a command finds --------------------------------------------------------------- */

/* A slice cannot be woken, so its command looks for itself. */
static void found_fetched(struct gf_fetch *fetch)
{
    (void)fetch;
}

static bool found_page_in(struct gf_exec *x, struct gf_found_keys *keys)
{
    struct gf_worker *worker = gf_worker_of(gf_core_here());
    struct gf_page_in in = {.worker = worker, .fetch.done = found_fetched};
    struct gf_slice *slice = gf_slice_of_exec(worker, x);
    struct gf_bytes key;

    if (!slice)
        return true;
    in.no_touch = slice->inner->caller.no_touch;
    in.must_run = slice->must_run || gf_cold_is_copying(worker, x->command->flags);
    while (keys->next(keys, &key)) {
        gf_page_in_add_key(&in, x->db, key);
        if (!gf_page_in_fits(&in, 0)) {
            (void)gf_page_in_trim(&in, 0);
            return false;
        }
    }
    while (!gf_page_in_step(&in)) {
        while (gf_page_in_is_waiting(&in))
            gf_slice_pause(slice, LOOK_NS);
    }
    return true;
}

/* ---- a command that reads all values --------------------------------------------------------- */

/* The keys that have been read ahead. */
struct window {
    uint64_t hash_seed;
    uint64_t end; /* the cursor behind them; 0: they are the last */
    void (*visit)(void *context, struct gf_object *object);
    void *context;
};

static bool window_visit(void *context, struct gf_object *object)
{
    const struct window *window = context;
    uint64_t hash = gf_keyspace_hash(window->hash_seed, gf_object_key(object));

    if (window->end != 0 && gf_cursor_of(hash) >= window->end)
        return false;
    window->visit(window->context, object);
    return true;
}

static struct gf_worker *home_of(const struct gf_server *server, const struct gf_keyspace *keyspace)
{
    struct gf_worker *home = server->workers;

    while (home->heap != gf_keyspace_context_of(keyspace)->heap)
        home++;
    return home;
}

static void values_walk(struct gf_exec *x, struct gf_keyspace *keyspace,
                        void (*visit)(void *context, struct gf_object *object), void *context)
{
    struct gf_worker *worker = gf_worker_of(gf_core_here());
    struct gf_worker *home = home_of(worker->server, keyspace);
    struct gf_slice *slice = gf_slice_of_exec(worker, x);
    struct gf_fetch fetch = {.done = found_fetched};
    struct window window = {
        .hash_seed = worker->server->hash_seed, .visit = visit, .context = context};

    do {
        uint64_t cursor = window.end;

        window.end = gf_fetch_add_ahead(home, &fetch, keyspace, cursor);
        if (slice && !gf_fetch_start(worker, &fetch)) {
            while (fetch.missing_count > 0)
                gf_slice_pause(slice, LOOK_NS);
            gf_fetch_hand_over(&fetch);
        }
        do {
            cursor = gf_keyspace_scan_while(keyspace, cursor, WALK_KEYS, x->now_ms, window_visit,
                                            &window);
        } while (cursor != 0 && (window.end == 0 || cursor < window.end));
        gf_fetch_end(&fetch);
        gf_exec_pause(x, WALK_KEYS);
    } while (window.end != 0);
}

void gf_request_fetch_init(struct gf_worker *worker)
{
    if (!worker->cold)
        return;
    worker->heap->stubs->page_in = found_page_in;
    worker->heap->stubs->walk = values_walk;
}
