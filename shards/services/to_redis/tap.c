/* See tap.h. */
#include "shards/services/to_redis/tap.h"

#include "core/alloc.h"
#include "core/hash.h"
#include "shards/base/placement/local_map.h"
#include "shards/execution/dispatch/fanout_command.h"
#include "shards/execution/script_store/catalog.h"
#include "shards/server.h"
#include "shards/services/to_redis/key_queue.h"
#include "shards/worker.h"

#define REPORT_SIZE (128u << 10) /* bytes, after which a report takes no further key */
#define SWEEP_COUNT 1024u        /* notes that are freed in one turn */
#define MAXMEMORY_PART 8u
#define OVERFLOW "too many changed keys wait for it: see client-output-buffer-limit and maxmemory"

/* All cores use it. */
struct gf_tap {
    _Atomic uint32_t references; /* by its connection, a poll, and the notes of each core */
    _Atomic bool is_closed;
    bool is_guard;
    struct gf_tap_notes *notes[]; /* by core, for that core; NULL before the first poll */
};

struct gf_tap_notes {
    struct gf_tap_notes *next; /* worker->tap_notes */
    struct gf_worker *worker;
    struct gf_tap *tap;
    struct gf_event_sink sink;
    const char *gap;    /* why a change may be missing; or NULL */
    struct gf_op sweep; /* frees the keys after that */
    int64_t ownership;
    uint64_t library_changes; /* at the last report */
    size_t size_max;
    struct gf_key_queue keys; /* with the time of the first change */
    bool is_replaced[];       /* by database */
};

static void tap_release(struct gf_tap *tap)
{
    if (--tap->references == 0)
        gf_free(GF_MEMORY_OTHER, tap);
}

static uint64_t pair_hash(uint64_t first, uint64_t second, uint64_t seed)
{
    uint64_t pair[] = {first, second};

    return gf_hash64(pair, sizeof(pair), seed);
}

int64_t gf_tap_ownership(const struct gf_worker *worker)
{
    const struct gf_view *view = &worker->view;
    const struct gf_cluster_map *map = gf_local_map(worker);
    uint64_t hash =
        worker->layout.splits_keys ? 0 : pair_hash(view->leader_since_ms, view->role, 0);

    for (uint32_t i = 0; i < map->partitions_count; i++)
        hash = pair_hash(map->partitions[i].owner, map->partitions[i].since, hash);
    return (int64_t)(hash >> 16);
}

/* ---- taking notes ---------------------------------------------------------------------------- */

static void sweep_done(struct gf_op *op, int result)
{
    struct gf_tap_notes *notes = gf_container(op, struct gf_tap_notes, sweep);

    (void)result; /* always GF_OK */
    if (!gf_key_queue_drop(&notes->keys, SWEEP_COUNT))
        gf_core_defer(notes->worker->core, GF_PHASE_WORK, op);
}

static void notes_give_up(struct gf_tap_notes *notes, const char *why)
{
    if (notes->gap)
        return;
    notes->gap = why;
    gf_events_want(&notes->worker->events, &notes->sink, 0);
    gf_core_defer(notes->worker->core, GF_PHASE_WORK, &notes->sweep);
}

static void key_changed(struct gf_event_sink *sink, const struct gf_event *event)
{
    struct gf_tap_notes *notes = gf_container(sink, struct gf_tap_notes, sink);

    if (notes->keys.size + event->key.size > notes->size_max ||
        !gf_key_queue_push(&notes->keys, event->db, event->key, notes->worker->core->now_ns))
        notes_give_up(notes, OVERFLOW);
}

/* A node also clears a partition when it stops serving it. */
static void database_cleared(struct gf_event_sink *sink, struct gf_partition *partition,
                             uint32_t db)
{
    struct gf_tap_notes *notes = gf_container(sink, struct gf_tap_notes, sink);
    enum gf_partition_state state = gf_local_state(notes->worker, partition->id);

    if (state == GF_PARTITION_CLOSED)
        notes_give_up(notes, GF_TAP_MOVED);
    else if (state != GF_PARTITION_AWAY)
        notes->is_replaced[db] = true;
}

static void databases_swapped(struct gf_event_sink *sink, struct gf_partition *partition,
                              uint32_t a, uint32_t b)
{
    struct gf_tap_notes *notes = gf_container(sink, struct gf_tap_notes, sink);

    if (notes->tap->is_guard)
        notes_give_up(notes, "after a SWAPDB, the file may lack a database");
    database_cleared(sink, partition, a);
    database_cleared(sink, partition, b);
}

static size_t notes_size_max(const struct gf_worker *worker)
{
    uint64_t size = worker->output_limits[GF_OUTPUT_REPLICA].hard_size;
    uint64_t part = worker->settings.maxmemory / MAXMEMORY_PART;

    if (part != 0 && (size == 0 || part < size))
        size = part;
    return size != 0 ? size / worker->core->count : SIZE_MAX;
}

static struct gf_tap_notes *notes_create(struct gf_worker *worker, struct gf_tap *tap)
{
    struct gf_tap_notes *notes =
        gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*notes) + worker->settings.databases * sizeof(bool));

    notes->next = worker->tap_notes;
    notes->worker = worker;
    notes->tap = tap;
    notes->sink = (struct gf_event_sink){.wanted = tap->is_guard ? 0 : GF_EVENT_CHANGED,
                                         .take = key_changed,
                                         .cleared = tap->is_guard ? NULL : database_cleared,
                                         .swapped = databases_swapped};
    notes->sweep.done = sweep_done;
    notes->ownership = gf_tap_ownership(worker);
    notes->size_max = notes_size_max(worker);
    gf_key_queue_init(&notes->keys, worker->server->hash_seed);
    gf_events_add(&worker->events, &notes->sink);
    worker->tap_notes = notes;
    tap->references++;
    return notes;
}

static void notes_destroy(struct gf_tap_notes **place)
{
    struct gf_tap_notes *notes = *place;

    *place = notes->next;
    gf_core_defer_cancel(notes->worker->core, &notes->sweep);
    gf_events_remove(&notes->worker->events, &notes->sink);
    (void)gf_key_queue_drop(&notes->keys, UINT64_MAX);
    tap_release(notes->tap);
    gf_free(GF_MEMORY_OTHER, notes);
}

void gf_taps_tick(struct gf_worker *worker)
{
    for (struct gf_tap_notes **place = &worker->tap_notes; *place;) {
        struct gf_tap_notes *notes = *place;
        bool is_closed = notes->tap->is_closed;

        notes->size_max = notes_size_max(worker);
        if (is_closed)
            notes_give_up(notes, "the tap is closed");
        if (is_closed && notes->keys.size == 0)
            notes_destroy(place);
        else
            place = &notes->next;
    }
}

void gf_taps_deinit(struct gf_worker *worker)
{
    while (worker->tap_notes)
        notes_destroy(&worker->tap_notes);
}

/* ---- reporting ------------------------------------------------------------------------------- */

struct poll {
    struct gf_fanout_command fanout; /* first */
    struct gf_tap *tap;
};

struct report {
    const char *gap;
    struct gf_chain chain;
};

static void databases_report(struct gf_tap_notes *notes, struct gf_reply *reply)
{
    struct gf_reply_open array = gf_reply_array_open(reply);
    uint64_t count = 0;

    for (uint32_t db = 0; db < notes->worker->settings.databases; db++) {
        if (!notes->is_replaced[db])
            continue;
        notes->is_replaced[db] = false;
        gf_reply_int(reply, db);
        count++;
    }
    gf_reply_close(reply, array, count);
}

static void keys_report(struct gf_tap_notes *notes, struct gf_reply *reply)
{
    struct gf_reply_open array = gf_reply_array_open(reply);
    struct gf_queued_key *key;
    uint64_t count = 0;

    while ((key = gf_key_queue_next(&notes->keys, NULL)) && count < GF_TAP_KEYS_MAX &&
           gf_chain_size(reply->chain) < REPORT_SIZE) {
        gf_reply_int(reply, key->node.db);
        gf_reply_bulk(reply, key->node.key);
        gf_key_queue_remove(&notes->keys, key);
        count++;
    }
    gf_reply_close(reply, array, 2 * count);
}

/* Without a lease, another node may have been taking the writes since its end. */
static int64_t notes_age_ns(const struct gf_tap_notes *notes)
{
    const struct gf_queued_key *oldest = gf_key_queue_next(&notes->keys, NULL);
    const struct gf_worker *worker = notes->worker;
    uint64_t since_ns = gf_local_lease_end_ns(worker);

    if (oldest && oldest->time_ns < since_ns)
        since_ns = oldest->time_ns;
    return since_ns <= worker->core->now_ns ? (int64_t)(worker->core->now_ns - since_ns) : -1;
}

static void notes_report(struct gf_tap_notes *notes, struct gf_chain *out)
{
    uint64_t library_changes = notes->worker->catalog->libraries.changes_count;
    struct gf_reply reply;

    gf_reply_init(&reply, out, 2);
    gf_reply_array(&reply, 5);
    gf_reply_int(&reply, notes->ownership);
    gf_reply_int(&reply, library_changes != notes->library_changes);
    databases_report(notes, &reply);
    keys_report(notes, &reply);
    gf_reply_int(&reply, notes_age_ns(notes));
    gf_reply_end(&reply);
    notes->library_changes = library_changes;
}

static void poll_on_core(struct gf_worker *worker, struct gf_fanout_command *fanout)
{
    struct gf_tap *tap = gf_container(fanout, struct poll, fanout)->tap;
    struct report *report = gf_fanout_command_slot(fanout, worker->core->id);
    struct gf_tap_notes *notes = tap->notes[worker->core->id];

    if (tap->is_closed) { /* the notes may be gone */
        report->gap = GF_TAP_MOVED;
        return;
    }
    if (!notes)
        notes = tap->notes[worker->core->id] = notes_create(worker, tap);
    if (!tap->is_guard && notes->ownership != gf_tap_ownership(worker))
        notes_give_up(notes, GF_TAP_MOVED);
    report->gap = notes->gap;
    if (!notes->gap)
        notes_report(notes, &report->chain);
}

static void poll_answer(struct gf_fanout_command *fanout, struct gf_reply *reply)
{
    struct gf_chain all = {0};

    for (uint32_t core = 0; core < fanout->cores_count; core++) {
        const struct report *report = gf_fanout_command_slot(fanout, core);

        if (report->gap) {
            gf_reply_error_explain(reply, GF_MSG_PROTOCOL, report->gap, "");
            return;
        }
    }
    for (uint32_t core = 0; core < fanout->cores_count; core++)
        gf_chain_splice(&all, &((struct report *)gf_fanout_command_slot(fanout, core))->chain);
    gf_reply_bulk_chain(reply, &all);
}

static void poll_deinit(struct gf_fanout_command *fanout)
{
    for (uint32_t core = 0; core < fanout->cores_count; core++)
        gf_chain_clear(&((struct report *)gf_fanout_command_slot(fanout, core))->chain);
    tap_release(gf_container(fanout, struct poll, fanout)->tap);
}

void gf_tap_poll(struct gf_tap *tap, struct gf_exec *x)
{
    static const struct gf_fanout_command_kind kind = {
        .size = sizeof(struct poll),
        .slot_size = sizeof(struct report),
        .on_core = poll_on_core,
        .answer = poll_answer,
        .deinit = poll_deinit,
    };
    struct gf_fanout_command *fanout = gf_fanout_command_create(x, &kind);

    gf_container(fanout, struct poll, fanout)->tap = tap;
    tap->references++;
    gf_fanout_command_start(fanout);
}

struct gf_tap *gf_tap_create(const struct gf_worker *worker, bool is_guard)
{
    struct gf_tap *tap = gf_alloc_zero(
        GF_MEMORY_OTHER, sizeof(*tap) + worker->core->count * sizeof(struct gf_tap_notes *));

    tap->references = 1;
    tap->is_guard = is_guard;
    return tap;
}

void gf_tap_close(struct gf_tap *tap)
{
    if (!tap)
        return;
    tap->is_closed = true;
    tap_release(tap);
}
