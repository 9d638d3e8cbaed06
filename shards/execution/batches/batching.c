/* Fills the open set of batches, and posts it. See batching.h. */
#include "shards/execution/batches/batching.h"

#include "modules/registry.h"
#include "modules/trait.h"
#include "shards/execution/batches/batch_fill.h"
#include "shards/execution/batches/batch_intents.h"
#include "shards/execution/batches/order.h"
#include "shards/execution/jobs/job_fiber.h"
#include "shards/execution/requests/calling.h"
#include "shards/execution/run/execute.h"
#include "shards/execution/transactions/transaction.h"
#include "shards/server.h"
#include "shards/worker.h"

/* A set is full with so many keys for each core, or bytes in all. Then the owners begin while the
 * home core parses on, and the set stays in the CPU's cache. */
#define SET_KEYS_PER_CORE 128u
#define SET_SIZE (128u << 10)

/* ---- the set --------------------------------------------------------------------------------- */

void gf_batch_set_open(struct gf_batching *batching)
{
    struct gf_core *core = batching->worker->core;
    struct gf_batch_set *set = batching->set;

    if (set)
        return;
    set = gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*set) + core->count * sizeof(*set->batches));
    gf_multicast_init(&set->multicast);
    batching->set = set;
    gf_core_defer(core, GF_PHASE_POST, &batching->post);
}

/* The set has its number. A span lets go of what it has kept in case that it is turned back. */
static void spans_leave(struct gf_worker *worker, struct gf_batch_set *set)
{
    const struct gf_buf *turned_back = gf_batch_verdict(worker, set);
    struct gf_batch_span *spans = (void *)set->spans.data;

    for (struct gf_batch_span *span = spans; span < spans + set->spans.size / sizeof(*spans);
         span++) {
        if (GF_UNLIKELY(turned_back != NULL) &&
            gf_batch_is_turned_back(turned_back, span->conn->session.id))
            gf_batch_turn_back(worker, set, span);
        if (span->transaction) {
            gf_timing_book(worker, span->transaction->exec, 0);
            gf_transaction_free(worker, span->transaction);
        }
        if (span->is_rider)
            span->place = NULL;
        gf_conn_unpin(span->conn);
    }
}

static void set_post(struct gf_op *op, int result)
{
    struct gf_batching *batching = gf_container(op, struct gf_batching, post);
    struct gf_worker *worker = batching->worker;
    struct gf_batch_set *set = batching->set;
    struct gf_link *first = gf_list_peek_front(&set->multicast.parts);

    (void)result; /* always GF_OK */
    GF_ASSERT(!batching->span.place);
    GF_ASSERT(worker->borrowing.taken_count == 0); /* they would not stay level */
    batching->batch_size = gf_container(first, struct gf_core_batch, part.link)->commands.size;
    gf_list_push_back(&batching->posted, &set->posted_link);
    batching->set = NULL;
    batching->serial++;
    gf_multicast_post(worker->core, &set->multicast);
    spans_leave(worker, set);
    (void)gf_multicast_catch_up(worker->core);
}

static void set_post_now(struct gf_worker *worker)
{
    gf_core_defer_cancel(worker->core, &worker->batching->post);
    set_post(&worker->batching->post, GF_OK);
}

void gf_batching_post_if_full(struct gf_worker *worker)
{
    const struct gf_batch_set *set = worker->batching->set;

    if (set && (set->keys_count >= SET_KEYS_PER_CORE * worker->core->count ||
                set->requests_size >= SET_SIZE))
        set_post_now(worker);
}

/* ---- writes ---------------------------------------------------------------------------------- */

/* A row behind a long command would keep its epoch from ending. */
static bool may_enter_epoch(const struct gf_worker *worker)
{
    return gf_epochs_are_on(worker) && !gf_loading_is_on(worker) && !gf_slices_anywhere(worker) &&
           !gf_epochs_are_held_up(worker);
}

static bool epoch_enter(struct gf_batching *batching)
{
    if (batching->set && batching->set->is_in_epoch)
        return true;
    if (!may_enter_epoch(batching->worker) || gf_epoch_try_enter(batching->worker) == 0)
        return false;
    gf_batch_set_open(batching);
    batching->set->is_in_epoch = true;
    return true;
}

/* The logs must have epochs, so that a crash keeps all rows or none. A client that tracks keys by
 * broadcast gets those of one command in one message, and other nodes get its events in order. */
static bool takes_joint_write(const struct gf_worker *worker)
{
    if (worker->record.on && !may_enter_epoch(worker))
        return false;
    for (uint16_t core = 0; core < worker->core->count; core++) {
        if (atomic_load(&worker->server->workers[core].audience.bcast_trackers) > 0)
            return false;
    }
    return !(worker->audience.sends_events_away && worker->audience.wants_command_events);
}

bool gf_batch_begin_joint_write(struct gf_batching *batching)
{
    if (!(batching->set && batching->set->has_joint_write) &&
        (!takes_joint_write(batching->worker) ||
         (batching->worker->record.on && !epoch_enter(batching))))
        return false;
    gf_batch_set_open(batching);
    batching->set->has_joint_write = true;
    return true;
}

bool gf_batching_tie_span(struct gf_worker *worker)
{
    struct gf_batching *batching = worker->batching;
    struct gf_batch_span *span = &batching->span;
    const union gf_batch_slot *slots;

    if (!span->place || !epoch_enter(batching))
        return false;
    slots = (const void *)batching->set->slots.data;
    for (; span->untied < gf_batch_next_slot(batching->set);
         span->untied += gf_batch_slots_count(slots + span->untied)) {
        if (slots[span->untied].core != GF_BATCH_SPLIT) /* a split write is tied anyway */
            gf_batched_at(batching->set, slots + span->untied)->marks |= GF_BATCHED_TIED;
    }
    return true;
}

bool gf_batching_share_commit(const struct gf_conn *conn)
{
    const struct gf_batching *batching = conn->worker->batching;
    uint64_t client = conn->session.id;

    if (conn->order.first_serial != batching->serial)
        return false;
    if (!gf_batch_is_turned_back(&batching->set->sharers, client))
        gf_buf_add(&batching->set->sharers, (struct gf_bytes){(char *)&client, sizeof(client)});
    return true;
}

/* It may make a key that a blocked pop waits for. */
static bool may_feed(const struct gf_command *command)
{
    const char *group = command->group ? command->group : "";

    return (command->flags & (GF_GROWS | GF_TWO_DATABASES)) && strcmp(group, "string") != 0 &&
           strcmp(group, "hash") != 0 && strcmp(group, "set") != 0;
}

void gf_batch_note_write(struct gf_conn *conn, const struct gf_command *command, uint64_t key_hash)
{
    struct gf_batching *batching = conn->worker->batching;

    if (command == batching->barren || batching->set->is_feeding)
        return;
    if (!may_feed(command)) {
        batching->barren = command;
    } else if (conn->order.fed_hash == 0 || conn->order.fed_hash == key_hash) {
        conn->order.fed_hash = key_hash;
    } else {
        batching->set->is_feeding = true;
        atomic_fetch_add(&conn->worker->server->feeding_count, 1);
    }
}

/* ---- spans ----------------------------------------------------------------------------------- */

static __attribute__((noinline)) void span_open(struct gf_conn *conn)
{
    struct gf_batching *batching = conn->worker->batching;
    struct gf_request *place = gf_request_acquire(conn, NULL);

    gf_batch_set_open(batching);
    gf_conn_pin(conn);
    gf_request_line_up(place);
    if (conn->requests_count == 1)
        conn->order.first_serial = batching->serial;
    conn->has_hopped = true;
    conn->order.has_spans = true;
    batching->span = (struct gf_batch_span){
        .place = place,
        .conn = conn,
        .untied = gf_batch_next_slot(batching->set),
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
    conn->order.is_loose = conn->order.is_awaited;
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

bool gf_batching_has_room(const struct gf_worker *worker, uint16_t core)
{
    const struct gf_batch_set *set = worker->batching->set;

    return core != GF_NOT_HERE &&
           ((set && set->batches[core]) || gf_multicast_can_add(worker->core, core));
}

bool gf_batch_admits(const struct gf_conn *conn, const struct gf_ahead *ahead)
{
    const struct gf_worker *worker = conn->worker;
    const struct gf_bytes *words = &worker->words.items[ahead->parsed.words_first];
    uint32_t count = ahead->parsed.words_count;

    return count <= GF_BATCH_WORDS_MAX &&
           (gf_admit_may_skip(worker->attention | conn->attention, ahead->command, count) ||
            worker->request_hooks->admit_user(conn, ahead, words)) &&
           (ahead->located || !gf_calling_is_needed(worker, ahead->command, words, count));
}

static bool one_key_may_join(struct gf_conn *conn, const struct gf_ahead *ahead, bool is_strict)
{
    const struct gf_worker *worker = conn->worker;

    return ahead->located && gf_batch_admits(conn, ahead) &&
           ahead->parsed.size <= GF_REQUEST_LARGE && !gf_command_is_strict(ahead->command) &&
           gf_batching_has_room(worker, worker->homes[ahead->partition]) &&
           (!((ahead->command->flags & GF_WRITE) || is_strict) || gf_order_join(conn, ahead));
}

/* Returns how many of the first commands have one key, and have joined. */
static uint32_t one_keys_add(struct gf_conn *conn, const struct gf_ahead *ahead, uint32_t count)
{
    const struct gf_caller caller = gf_conn_caller(conn, conn->worker->core->id);
    struct gf_worker *worker = conn->worker;
    struct gf_batching *batching = worker->batching;
    const bool is_strict = gf_order_is_strict(conn);
    uint32_t joined = 0, local_count = 0, other_cores = 0;
    uint16_t first_core = 0, home = worker->core->id;

    for (; joined < count && one_key_may_join(conn, ahead, is_strict); joined++, ahead++) {
        const struct gf_batch_command command = gf_batch_command_of(worker, ahead);
        uint16_t core = worker->homes[ahead->partition];
        struct gf_batched *batched;

        if (joined == 0) {
            gf_batch_span_grow(conn, 0);
            first_core = core;
        }
        batched = gf_batch_put(gf_batch_of(batching, core), &caller, &command,
                               (uint16_t)ahead->partition, gf_batch_add_slots(batching->set, 1));
        batched->key_hash = ahead->key_hash;
        batched->marks = 0;
        if (command.row->flags & GF_WRITE)
            gf_batch_note_write(conn, command.row, ahead->key_hash);
        local_count += core == home;
        other_cores |= core ^ first_core;
    }
    if (joined == 0)
        return 0;
    gf_batch_span_grow(conn, joined);
    worker->counters.commands_local += local_count;
    worker->counters.commands_remote += joined - local_count;
    for (uint32_t i = 0; i < joined && !other_cores; i++)
        gf_conn_note_owner(conn, first_core);
    if (other_cores)
        conn->away_count = 0;
    return joined;
}

/* ---- the interface --------------------------------------------------------------------------- */

/* Riders run behind the rows of their batch. */
bool gf_batch_is_allowed(const struct gf_conn *conn, uint32_t harmless)
{
    return !conn->order.waves && !conn->session.imports &&
           conn->order.rider_serial != conn->worker->batching->serial &&
           !((conn->worker->attention | conn->attention) & ~(harmless | GF_ATTENTION_USER));
}

bool gf_batching_may_begin(const struct gf_conn *conn)
{
    return conn->requests_count == 0 && gf_batch_is_allowed(conn, 0);
}

bool gf_batching_is_filling(const struct gf_worker *worker)
{
    return worker->batching->span.place != NULL;
}

/* How many more keys the connection may have under way. */
static uint32_t window_of(const struct gf_conn *conn)
{
    uint32_t used = conn->batched_count + conn->requests_count - (conn->batched_count > 0);

    return used < conn->requests_max ? conn->requests_max - used : 0;
}

uint32_t gf_batching_add(struct gf_conn *conn, const struct gf_ahead *ahead, uint32_t count)
{
    struct gf_batching *batching = conn->worker->batching;
    uint32_t joined = 0, window;

    if (!gf_batch_is_allowed(conn, 0))
        return 0;
    while (joined < count && (window = window_of(conn)) > 0) {
        uint32_t more =
            one_keys_add(conn, ahead + joined, count - joined < window ? count - joined : window);

        if (more == 0 && !gf_batch_split_add(conn, ahead + joined))
            break;
        joined += more > 0 ? more : 1;
    }
    if (joined > 0) {
        const struct gf_ahead *last = &ahead[joined - 1];

        batching->set->requests_size += last->offset + last->parsed.size - ahead->offset;
        conn->session.last_command = last->command;
    }
    return joined;
}

/* It goes to other cores in messages, without waiting for earlier commands. */
static bool may_overtake(const struct gf_worker *worker, const struct gf_ahead *ahead)
{
    const struct gf_command *command = ahead->command;

    if (!command || (command->flags & (GF_DISABLED | GF_BLOCKING)) ||
        (command->traits & GF_PUBLISHES))
        return true;
    return worker->layout.splits_keys && !ahead->located && !(command->flags & GF_HOME);
}

bool gf_batching_leave(struct gf_conn *conn, const struct gf_ahead *ahead)
{
    struct gf_worker *worker = conn->worker;

    gf_batching_close(conn);
    if (window_of(conn) == 0 && worker->durable.sync) {
        conn->full = true; /* until any span is answered, so that the disk stays at work */
        gf_conn_hold(conn);
    } else if (window_of(conn) == 0) {
        gf_conn_drain(conn);
    } else if (worker->batching->set && may_overtake(worker, ahead)) {
        gf_borrow_give_back(worker);
        set_post_now(worker);
    }
    return !conn->held && gf_conn_is_open(conn);
}

void gf_batching_tick(struct gf_worker *worker)
{
    const struct gf_batching *batching = worker->batching;

    for (struct gf_link *link = gf_list_peek_front(&batching->posted); link;
         link = gf_list_next(&batching->posted, link))
        gf_batch_answer_early(worker, gf_container(link, struct gf_batch_set, posted_link));
}

void gf_batching_init(struct gf_worker *worker)
{
    static const struct gf_multicast_hooks hooks = {.run = gf_batch_run,
                                                    .returned = gf_batch_returned};

    worker->batching = gf_alloc(GF_MEMORY_OTHER, sizeof(*worker->batching));
    *worker->batching = (struct gf_batching){.worker = worker, .post.done = set_post, .serial = 1};
    gf_list_init(&worker->batching->posted);
    worker->core->multicast_hooks = &hooks;
}

void gf_batching_deinit(struct gf_worker *worker)
{
    GF_ASSERT(!worker->batching || !worker->batching->set);
    worker->core->multicast_hooks = NULL;
    gf_free(GF_MEMORY_OTHER, worker->batching);
    worker->batching = NULL;
}
