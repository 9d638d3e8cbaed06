/* A command on a fiber pauses for cold values that it has not named: those of the keys that SORT
 * finds, or of all keys. See gf_stub_store. */
#include "modules/keyspace/cursor.h"
#include "modules/keyspace/heap.h"
#include "modules/keyspace/stub.h"
#include "shards/base/partitions/command_run.h"
#include "shards/execution/jobs/job_fiber.h"
#include "shards/execution/run/slice.h"
#include "shards/server.h"
#include "shards/storage/cold/cold.h"
#include "shards/storage/cold/command.h"
#include "shards/storage/log/replay_cold.h"
#include "shards/worker.h"

#define WALK_KEYS 64u

/* ---- keys that a command finds --------------------------------------------------------------- */

static bool found_page_in(struct gf_exec *x, struct gf_found_keys *keys)
{
    struct gf_worker *worker = gf_worker_of(gf_core_here());
    struct gf_slice *slice = gf_slice_of_exec(worker, x);
    struct gf_page_in in = gf_slice_page_in(worker, slice);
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
            gf_slice_pause(slice, GF_SLICE_UNTIL_WOKEN);
    }
    return !in.is_refused;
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
    struct gf_page_in in = gf_slice_page_in(worker, slice); /* only for its fetch */
    struct gf_fetch *fetch = &in.fetch;
    struct window window = {
        .hash_seed = worker->server->hash_seed, .visit = visit, .context = context};

    do {
        uint64_t cursor = window.end;

        window.end = gf_fetch_add_ahead(home, fetch, keyspace, cursor);
        if (slice && !gf_fetch_start(worker, fetch)) {
            while (fetch->missing_count > 0)
                gf_slice_pause(slice, GF_SLICE_UNTIL_WOKEN);
            gf_fetch_hand_over(fetch);
        }
        do {
            cursor = gf_keyspace_scan_while(keyspace, cursor, WALK_KEYS, x->now_ms, window_visit,
                                            &window);
        } while (cursor != 0 && (window.end == 0 || cursor < window.end));
        gf_fetch_end(fetch);
        gf_exec_pause(x, WALK_KEYS);
    } while (window.end != 0);
}

/* ---- blocks on disk -------------------------------------------------------------------------- */

static bool fiber_rest(struct gf_worker *worker, bool in_key)
{
    struct gf_slice *slice = worker->slicing.running;

    if (!slice || !slice->may_rest || slice->fiber != worker->core->fiber)
        return gf_replay_rest(worker, in_key);
    gf_slice_pause(slice, GF_COLD_LOOK_NS);
    return true;
}

void gf_found_values_init(struct gf_worker *worker)
{
    if (!worker->cold)
        return;
    worker->heap->stubs->page_in = found_page_in;
    worker->heap->stubs->walk = values_walk;
    gf_cold_set_rest(worker, fiber_rest);
}
