/* Fills the open set of batches, and posts it. See batching.h. */
#include "shards/execution/requests/batching.h"

#include "modules/registry.h"
#include "shards/execution/requests/batch_fill.h"
#include "shards/execution/requests/execute.h"
#include "shards/execution/requests/handover.h"
#include "shards/execution/requests/order.h"
#include "shards/server.h"
#include "shards/worker.h"

/* A set is full with so many keys for each core, or bytes in all. Then the owners begin while the
 * home core parses on, and the set stays in the CPU's cache. */
#define SET_KEYS_PER_CORE 128u
#define SET_SIZE (128u << 10)

/* A command that cannot join costs a round trip. That does not pay behind so few keys, and never
 * with `sync`. The connection then *rests*: its next commands travel as requests. */
#define SPAN_KEYS_MIN 8u
#define REST_COMMANDS 1024u

/* ---- the set --------------------------------------------------------------------------------- */

static void set_open(struct gf_batching *batching)
{
    struct gf_core *core = batching->worker->core;
    struct gf_batch_set *set =
        gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*set) + core->count * sizeof(*set->batches));

    gf_multicast_init(&set->multicast);
    batching->set = set;
    gf_core_defer(core, GF_PHASE_POST, &batching->post);
}

static void set_post(struct gf_op *op, int result)
{
    struct gf_batching *batching = gf_container(op, struct gf_batching, post);
    struct gf_worker *worker = batching->worker;
    struct gf_batch_set *set = batching->set;
    struct gf_link *first = gf_list_peek_front(&set->multicast.parts);
    uint64_t number;

    (void)result; /* always GF_OK */
    GF_ASSERT(!batching->span.place);
    GF_ASSERT(worker->borrowing.taken_count == 0); /* they would not stay level */
    batching->batch_size = gf_container(first, struct gf_core_batch, part.link)->commands.size;
    gf_list_push_back(&batching->posted, &set->posted_link);
    batching->set = NULL;
    number = gf_multicast_post(worker->core, &set->multicast);
    if (set->is_latched)
        gf_latch_leave(worker, number);
    (void)gf_multicast_catch_up(worker->core);
}

void gf_batching_post_if_full(struct gf_worker *worker)
{
    const struct gf_batch_set *set = worker->batching->set;

    if (!set || (set->keys_count < SET_KEYS_PER_CORE * worker->core->count &&
                 set->requests_size < SET_SIZE))
        return;
    gf_core_defer_cancel(worker->core, &worker->batching->post);
    set_post(&worker->batching->post, GF_OK);
}

/* Somebody may get an event of a command. Those of several cores would not keep their order. */
static bool events_are_heard(const struct gf_worker *worker)
{
    bool is_heard = worker->layout.splits_keys;

    for (uint16_t core = 0; core < worker->core->count && !is_heard; core++)
        is_heard = atomic_load(&worker->server->workers[core].audience.subscriptions[0]) > 0;
    return is_heard;
}

/* The logs must have epochs, so that a crash keeps all rows or none. A row behind a long command
 * would keep its epoch from ending. A client that tracks keys by broadcast gets those of one
 * command in one message. */
bool gf_batch_may_latch_writes(const struct gf_worker *worker)
{
    if (worker->record.on && (!gf_epochs_are_on(worker) || gf_loading_is_on(worker) ||
                              gf_slices_anywhere(worker) || gf_epochs_are_held_up(worker)))
        return false;
    for (uint16_t core = 0; core < worker->core->count; core++) {
        if (atomic_load(&worker->server->workers[core].audience.bcast_trackers) > 0)
            return false;
    }
    return !worker->audience.wants_command_events || !events_are_heard(worker);
}

bool gf_batch_latch(struct gf_batching *batching, bool writes)
{
    struct gf_worker *worker = batching->worker;
    const struct gf_batch_set *set = batching->set;
    bool is_first_write = writes && !(set && set->may_write);
    bool needs_epoch = is_first_write && worker->record.on;

    if ((is_first_write && !gf_batch_may_latch_writes(worker)) ||
        (needs_epoch && gf_epoch_try_enter(worker) == 0))
        return false;
    if (!(set && set->is_latched) && !gf_latch_try_enter(worker)) {
        if (needs_epoch)
            gf_epoch_leave(worker);
        return false;
    }
    if (!set)
        set_open(batching);
    batching->set->is_latched = true;
    batching->set->may_write |= writes;
    batching->set->is_in_epoch |= needs_epoch;
    worker->latch.wait_end_turn = 0;
    return true;
}

bool gf_batch_may_feed(const struct gf_command *command)
{
    const char *group = command->group ? command->group : "";

    return (command->flags & (GF_GROWS | GF_TWO_DATABASES)) && strcmp(group, "string") != 0 &&
           strcmp(group, "hash") != 0 && strcmp(group, "set") != 0;
}

void gf_batch_set_feeding(struct gf_batching *batching)
{
    if (!batching->set->is_feeding)
        atomic_fetch_add(&batching->worker->server->feeding_count, 1);
    batching->set->is_feeding = true;
}

/* ---- spans ----------------------------------------------------------------------------------- */

static __attribute__((noinline)) void span_open(struct gf_conn *conn)
{
    struct gf_batching *batching = conn->worker->batching;
    struct gf_request *place = gf_request_acquire(conn->worker, conn);

    if (!batching->set)
        set_open(batching);
    place->command = NULL;
    gf_list_push_back(&conn->requests, &place->link);
    conn->requests_count++;
    conn->has_hopped = true;
    batching->span = (struct gf_batch_span){
        .place = place,
        .first = gf_batch_next_slot(batching->set),
        .awaited = gf_batch_next_slot(batching->set),
    };
}

void gf_batch_span_grow(struct gf_conn *conn, uint32_t keys_count)
{
    struct gf_batching *batching = conn->worker->batching;

    if (!batching->span.place)
        span_open(conn);
    batching->span.keys_count += keys_count;
    conn->batched_count += keys_count;
}

void gf_batching_close(struct gf_conn *conn)
{
    struct gf_batching *batching = conn->worker->batching;
    struct gf_batch_span *span = &batching->span;

    if (!span->place)
        return;
    span->end = gf_batch_next_slot(batching->set);
    if (span->holds)
        gf_conn_hold(conn);
    else
        span->held = span->end;
    batching->set->keys_count += span->keys_count;
    gf_buf_add(&batching->set->spans,
               (struct gf_bytes){.data = (const char *)span, .size = sizeof(*span)});
    *span = (struct gf_batch_span){0};
}

/* ---- commands -------------------------------------------------------------------------------- */

__attribute__((noinline)) struct gf_core_batch *gf_batch_create(struct gf_batching *batching,
                                                                uint16_t core)
{
    struct gf_core_batch *batch = gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*batch));
    size_t share = 2 * SET_SIZE / batching->worker->core->count;
    size_t likely = batching->batch_size + batching->batch_size / 4;

    gf_multicast_add(batching->worker->core, &batching->set->multicast, &batch->part, core);
    (void)gf_buf_try_reserve(&batch->commands, likely < share ? likely : share);
    batching->set->batches[core] = batch;
    batching->set->away_count++;
    batching->set->unwritten_count++;
    return batch;
}

bool gf_batch_fits_at(const struct gf_worker *worker, uint16_t core)
{
    const struct gf_batch_set *set = worker->batching->set;

    return core != GF_NOT_HERE &&
           ((set && set->batches[core]) || gf_multicast_can_add(worker->core, core));
}

bool gf_batch_admits(const struct gf_conn *conn, const struct gf_ahead *ahead)
{
    return ahead->parsed.words_count <= GF_BATCH_WORDS_MAX &&
           (gf_admit_may_skip(conn->worker->attention | conn->attention, ahead->command,
                              ahead->parsed.words_count) ||
            gf_admit_user(conn, ahead, &conn->worker->words.items[ahead->parsed.words_first]));
}

/* Returns how many of the first commands have one key, and are to join. */
static uint32_t one_keys_admit(struct gf_conn *conn, const struct gf_ahead *ahead, uint32_t count)
{
    const struct gf_worker *worker = conn->worker;
    uint32_t found = 0;

    for (; found < count; found++, ahead++) {
        if (!ahead->located || !gf_batch_admits(conn, ahead) ||
            ahead->parsed.size > GF_REQUEST_LARGE || gf_command_is_strict(ahead->command) ||
            !gf_batch_fits_at(worker, worker->homes[ahead->partition]) ||
            ((ahead->command->flags & GF_WRITE) && !gf_order_join(conn, ahead)))
            break;
    }
    return found;
}

/* With `strict`, only the latch lets a command join behind others. Returns how many do. */
static uint32_t one_keys_latch(struct gf_conn *conn, const struct gf_ahead *ahead, uint32_t count)
{
    uint32_t flags = 0;

    for (uint32_t i = 0; i < count; i++)
        flags |= ahead[i].command->flags;
    conn->order.is_unlatched = !gf_batch_latch(conn->worker->batching, flags & GF_WRITE);
    if (conn->order.is_unlatched)
        return conn->batched_count == 0;
    for (uint32_t i = conn->batched_count == 0; i < count; i++) {
        if (gf_batch_may_feed(ahead[i].command))
            gf_batch_set_feeding(conn->worker->batching);
    }
    return count;
}

static void one_keys_add(struct gf_conn *conn, const struct gf_ahead *ahead, uint32_t count)
{
    const struct gf_caller caller = gf_conn_caller(conn, conn->worker->core->id);
    struct gf_worker *worker = conn->worker;
    struct gf_batching *batching = worker->batching;
    uint16_t first_core = worker->homes[ahead->partition], home = worker->core->id;
    uint8_t marks = gf_order_is_strict(conn) && !conn->order.is_unlatched ? GF_BATCHED_LATCHED : 0;
    uint32_t local_count = 0, other_cores = 0;
    union gf_batch_slot *slots;

    gf_batch_span_grow(conn, count);
    slots = gf_batch_add_slots(batching->set, count);
    for (uint32_t i = 0; i < count; i++, ahead++) {
        const struct gf_batch_command command = gf_batch_command_of(worker, ahead);
        uint16_t core = worker->homes[ahead->partition];
        struct gf_batched *batched = gf_batch_put(gf_batch_of(batching, core), &caller, &command,
                                                  (uint16_t)ahead->partition, &slots[i]);

        batched->key_hash = ahead->key_hash;
        batched->marks = marks;
        local_count += core == home;
        other_cores |= core ^ first_core;
    }
    worker->counters.commands_local += local_count;
    worker->counters.commands_remote += count - local_count;
    for (uint32_t i = 0; i < count && !other_cores; i++)
        gf_handover_note(conn, first_core);
    if (other_cores)
        conn->away_count = 0;
}

/* ---- the interface --------------------------------------------------------------------------- */

bool gf_batch_is_allowed(const struct gf_conn *conn, uint32_t harmless)
{
    return conn->worker->batching && !conn->order.waves && !conn->session.imports &&
           !((conn->worker->attention | conn->attention) & ~(harmless | GF_ATTENTION_USER));
}

bool gf_batching_may_begin(const struct gf_conn *conn)
{
    return conn->requests_count == 0 && gf_batch_is_allowed(conn, 0);
}

bool gf_batching_wait(struct gf_conn *conn, const struct gf_ahead *ahead)
{
    struct gf_worker *worker = conn->worker;

    if (!gf_batch_is_allowed(conn, 0) || !gf_batch_could_split(conn, ahead))
        return false;
    if (ahead->command->flags & GF_READ) {
        if (conn->requests_count == 0 || worker->durable.sync) /* locks are quicker than a disk */
            return false;
    } else if (conn->requests_count == 0 || gf_latch_is_resting(worker)) {
        return gf_epochs_are_closing(worker) || gf_latch_may_wait(worker);
    }
    gf_conn_drain(conn);
    return true;
}

/* How many more keys the connection may have under way. */
static uint32_t window_of(const struct gf_conn *conn)
{
    uint32_t most = gf_order_is_strict(conn) && conn->batched_count > 0 && conn->order.is_unlatched
                        ? 1
                        : conn->requests_max;
    uint32_t used = conn->batched_count + conn->requests_count - (conn->batched_count > 0);

    return used < most ? most - used : 0;
}

/* The connection's next command cannot join. */
static void conn_wait(struct gf_conn *conn)
{
    gf_batching_close(conn);
    if (conn->held)
        return;
    if (conn->worker->durable.sync && window_of(conn) == 0 && !gf_order_is_strict(conn)) {
        conn->full = true; /* until any span is answered, so that the disk stays at work */
        gf_conn_hold(conn);
        return;
    }
    if (conn->worker->durable.sync ||
        (conn->batched_count < SPAN_KEYS_MIN && !gf_borrow_is_usual(conn->worker) &&
         !gf_order_is_strict(conn)))
        conn->batches_from = conn->session.commands + REST_COMMANDS;
    gf_conn_drain(conn);
}

/* Without `sync`, a split command begins a batch even in a rest, and others may then join it. */
static bool is_resting(const struct gf_conn *conn)
{
    return conn->session.commands < conn->batches_from && conn->batched_count == 0;
}

/* Returns how many of the first commands have joined, all of one kind. */
static uint32_t some_add(struct gf_conn *conn, const struct gf_ahead *ahead, uint32_t count)
{
    uint32_t window = window_of(conn), joined = 0;

    if (is_resting(conn) && conn->worker->durable.sync)
        return 0;
    if (!conn->worker->batching->span.holds && !is_resting(conn))
        joined = one_keys_admit(conn, ahead, count < window ? count : window);
    if (joined == 0)
        return window > 0 && gf_batch_split_add(conn, ahead);
    if (gf_order_is_strict(conn))
        joined = one_keys_latch(conn, ahead, joined);
    if (joined > 0)
        one_keys_add(conn, ahead, joined);
    return joined;
}

uint32_t gf_batching_add(struct gf_conn *conn, const struct gf_ahead *ahead, uint32_t count)
{
    struct gf_batching *batching = conn->worker->batching;
    uint32_t joined = 0;

    if (conn->batched_count == 0 && !gf_batching_may_begin(conn))
        return 0;
    for (uint32_t more = 1; joined < count && more > 0; joined += more)
        more = some_add(conn, ahead + joined, count - joined);
    if (joined > 0) {
        const struct gf_ahead *last = &ahead[joined - 1];

        batching->set->requests_size += last->offset + last->parsed.size - ahead->offset;
        conn->session.last_command = last->command;
    }
    if (joined < count && conn->batched_count > 0)
        conn_wait(conn);
    return joined;
}

void gf_batching_tick(struct gf_worker *worker)
{
    const struct gf_batching *batching = worker->batching;

    for (struct gf_link *link = batching ? gf_list_peek_front(&batching->posted) : NULL; link;
         link = gf_list_next(&batching->posted, link))
        gf_batch_answer_early(worker, gf_container(link, struct gf_batch_set, posted_link));
}

void gf_batching_init(struct gf_worker *worker)
{
    static const struct gf_multicast_hooks hooks = {.run = gf_batch_run,
                                                    .returned = gf_batch_returned};

    if (worker->core->count == 1)
        return;
    worker->batching = gf_alloc(GF_MEMORY_OTHER, sizeof(*worker->batching));
    *worker->batching = (struct gf_batching){.worker = worker, .post.done = set_post};
    gf_list_init(&worker->batching->posted);
    gf_row_queue_init(&worker->batching->rows, worker);
    worker->core->multicast_hooks = &hooks;
    gf_latch_init(worker);
}

void gf_batching_deinit(struct gf_worker *worker)
{
    GF_ASSERT(!worker->batching || !worker->batching->set);
    gf_latch_deinit(worker);
    worker->core->multicast_hooks = NULL;
    gf_free(GF_MEMORY_OTHER, worker->batching);
    worker->batching = NULL;
}
