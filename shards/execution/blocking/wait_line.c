/* Lines at keys: joined, made ready by changes, served. See wait_line.h. */
#include "shards/execution/blocking/wait_line.h"

#include <string.h>

#include "core/alloc.h"
#include "core/assert.h"
#include "core/core.h"
#include "modules/keyspace/stub.h"
#include "modules/revisions/wake.h"
#include "shards/execution/blocking/wait_confirm.h"
#include "shards/server.h"
#include "shards/worker.h"

static struct gf_wait_line *line_of(struct gf_key_node *node)
{
    return node ? gf_container(node, struct gf_wait_line, keyed) : NULL;
}

static struct gf_wait_place *place_of(struct gf_link *link)
{
    return gf_container(link, struct gf_wait_place, link);
}

static bool is_borrowed(const struct gf_worker *worker, uint32_t partition)
{
    return worker->server->router.owners[partition] != worker->core->id;
}

const struct gf_object *gf_wait_place_value(const struct gf_worker *worker,
                                            const struct gf_wait_place *place)
{
    const struct gf_partition *partition = worker->partitions[place->partition];
    const struct gf_keyspace *keyspace = partition->databases[place->waiter->caller.db];

    GF_ASSERT(partition->owner == worker->core->id);
    return keyspace ? gf_keyspace_peek_key(keyspace, place->hash, gf_wait_place_key(place),
                                           gf_core_now_ms(worker->core))
                    : NULL;
}

bool gf_wait_place_is_served_by(const struct gf_wait_place *place, const struct gf_object *value)
{
    uint8_t type = place->waiter->type;

    return value && (type == GF_TYPE_IDS || type == gf_object_type(value));
}

/* ---- lines --------------------------------------------------------------------------------- */

/* Lines came or went. Those of a borrowed partition are counted when it is back. */
static void lines_count(struct gf_worker *worker, struct gf_partition *partition)
{
    struct gf_waiting *waiting = &worker->waiting;

    if (is_borrowed(worker, partition->id))
        return;
    waiting->lines += partition->waited.count - partition->waited_known;
    partition->waited_known = partition->waited.count;
    gf_events_want(&worker->events, &waiting->sink, waiting->lines > 0 ? GF_EVENT_CHANGED : 0);
}

static struct gf_wait_line *line_find(const struct gf_worker *worker,
                                      const struct gf_wait_place *place)
{
    const struct gf_partition *partition = worker->partitions[place->partition];

    gf_core_assert_here(partition->owner);
    if (partition->waited.count == 0)
        return NULL;
    return line_of(gf_key_table_find(&partition->waited, place->waiter->caller.db, place->hash,
                                     gf_wait_place_key(place)));
}

static struct gf_wait_line *line_create(struct gf_worker *worker, const struct gf_wait_place *place)
{
    struct gf_partition *partition = worker->partitions[place->partition];
    struct gf_wait_line *line = gf_key_node_create(sizeof(*line), place->waiter->caller.db,
                                                   place->hash, gf_wait_place_key(place));

    line->partition = place->partition;
    line->marked_ns = UINT64_MAX;
    atomic_init(&line->missing_at, UINT64_MAX);
    gf_list_init(&line->places);
    gf_key_table_add(&partition->waited, &line->keyed);
    lines_count(worker, partition);
    return line;
}

static void line_destroy(struct gf_worker *worker, struct gf_wait_line *line)
{
    struct gf_partition *partition = worker->partitions[line->partition];

    GF_ASSERT(!line->stalled);
    GF_ASSERT(line->needs_key == 0);
    if (!gf_link_is_free(&line->ready_link))
        gf_list_remove(&line->ready_link);
    gf_key_table_remove(&partition->waited, &line->keyed);
    gf_free(GF_MEMORY_OTHER, line);
    lines_count(worker, partition);
}

static void line_set_filled(struct gf_wait_line *line)
{
    atomic_store(&line->missing_at, UINT64_MAX);
    atomic_store(&line->filled, true);
}

/* Whoever holds the key may have taken its value, and not have committed that yet. */
static bool line_is_held(const struct gf_worker *worker, const struct gf_wait_line *line)
{
    return gf_locks_key_is_held(&worker->locks, line->partition, line->keyed.named.hash);
}

static void line_rewind(struct gf_wait_line *line)
{
    line->next = gf_list_peek_front(&line->places);
    line->round_served = line->round;
}

static void line_make_ready(struct gf_worker *worker, struct gf_wait_line *line)
{
    struct gf_waiting *waiting = &worker->waiting;

    if (!gf_link_is_free(&line->ready_link))
        return;
    line_rewind(line);
    if (worker->events.lent > 0 || !gf_list_empty(&waiting->ready))
        line_set_filled(line);
    if (is_borrowed(worker, line->partition)) {
        gf_list_push_back(&worker->partitions[line->partition]->waited_ready, &line->ready_link);
        return;
    }
    gf_list_push_back(&waiting->ready, &line->ready_link);
    if (line->eager > 0)
        waiting->due = true;
    else if (!gf_op_is_deferred(&waiting->serve_later))
        gf_core_defer(worker->core, GF_PHASE_WORK, &waiting->serve_later);
}

static bool line_is_busy(const struct gf_wait_line *line)
{
    return line->stalled || !gf_link_is_free(&line->ready_link);
}

bool gf_wait_line_is_busy(const struct gf_worker *worker, const struct gf_wait_place *place)
{
    const struct gf_wait_line *line = line_find(worker, place);

    return line && line_is_busy(line);
}

void gf_wait_line_unmark(struct gf_worker *worker, const struct gf_wait_place *place)
{
    struct gf_wait_line *line = line_find(worker, place);

    if (line)
        line->marked_ns = UINT64_MAX;
}

static void line_note_if_busy(void *is_busy, struct gf_key_node *node)
{
    *(bool *)is_busy |= line_is_busy(line_of(node));
}

bool gf_waiters_have_turns(const struct gf_worker *worker)
{
    bool is_busy = false;

    for (uint32_t i = 0; i < worker->owned_count && !is_busy; i++) {
        const struct gf_partition *partition = worker->partitions[worker->owned[i]];

        if (partition->owner == worker->core->id)
            gf_key_table_visit(&partition->waited, line_note_if_busy, &is_busy);
        else
            is_busy = partition->waited_known > 0;
    }
    return is_busy;
}

static void line_count_if_needed(void *context, struct gf_key_node *node)
{
    *(uint64_t *)context += line_of(node)->needs_key > 0;
}

uint64_t gf_waiters_needed_keys(const struct gf_partition *partition)
{
    uint64_t count = 0;

    gf_key_table_visit(&partition->waited, line_count_if_needed, &count);
    return count;
}

/* ---- places -------------------------------------------------------------------------------- */

static void place_end_turn(struct gf_worker *worker, struct gf_wait_place *place, bool behind)
{
    struct gf_wait_line *line = place->line;

    line->behind += (uint32_t)behind - place->behind;
    place->behind = behind;
    if (line->stalled != place)
        return;
    line->stalled = NULL;
    line_make_ready(worker, line);
}

/* A waiter that returns goes in front of those that began later, unless turns are under way. */
static void place_insert(struct gf_wait_place *place)
{
    struct gf_link *head = &place->line->places.head;
    struct gf_link *behind = head;
    bool may_pass = place->waiter->returns && !line_is_busy(place->line);

    while (may_pass && behind->prev != head &&
           place_of(behind->prev)->waiter->since_us > place->waiter->since_us)
        behind = behind->prev;
    gf_list_insert_before(behind, &place->link);
}

void gf_wait_line_join(struct gf_worker *worker, struct gf_wait_place *place, bool behind)
{
    bool is_new = !place->line;

    if (is_new) {
        struct gf_wait_line *line = line_find(worker, place);

        place->line = line ? line : line_create(worker, place);
        place->line->needs_key += gf_waiter_acquire(place->waiter)->needs_key;
        place->line->eager += !place->waiter->is_lazy;
        place_insert(place);
        if (!place->line->next)
            place->line->next = &place->link;
    }
    if (is_new || !place->waiter->is_scout) /* a scout has not seen the changes since its turn */
        place->round = place->line->round;
    place_end_turn(worker, place, behind);
}

uint64_t gf_wait_line_missing_at(struct gf_worker *worker, const struct gf_wait_place *place)
{
    struct gf_wait_line *line = place->line;
    uint64_t position = atomic_load(&line->missing_at);

    if (position != UINT64_MAX)
        return position;
    position = gf_durable_certain(worker);
    if (!atomic_load(&line->filled) && !line_is_held(worker, line))
        atomic_store(&line->missing_at, position);
    return position;
}

void gf_wait_line_leave(struct gf_worker *worker, struct gf_wait_place *place)
{
    struct gf_wait_line *line = place->line;

    if (!line)
        return;
    place_end_turn(worker, place, false);
    if (line->next == &place->link)
        line->next = gf_list_next(&line->places, &place->link);
    gf_list_remove(&place->link);
    place->line = NULL;
    line->needs_key -= place->waiter->needs_key;
    line->eager -= !place->waiter->is_lazy;
    if (gf_list_empty(&line->places))
        line_destroy(worker, line);
    gf_waiter_release(place->waiter);
}

void gf_wait_line_leave_soon(struct gf_worker *worker, struct gf_wait_place *place)
{
    struct gf_partition *partition = worker->partitions[place->partition];

    if (partition->owner == worker->core->id) {
        gf_wait_line_leave(worker, place);
        return;
    }
    (void)gf_waiter_acquire(place->waiter);
    gf_list_push_back(&partition->waited_leaving, &place->leave_link);
}

void gf_wait_line_yield(struct gf_worker *worker, struct gf_wait_place *place)
{
    if (worker->partitions[place->partition]->owner == worker->core->id && place->line &&
        (atomic_load(&place->waiter->ticket) & GF_TICKET_ASIDE))
        place_end_turn(worker, place, place->behind);
}

/* ---- serving ------------------------------------------------------------------------------- */

/* XREAD gets a turn when there is an entry more, and not after XGROUP: it would look at its other
 * keys, too, and might find one that has become a string. */
static bool place_is_due(const struct gf_wait_place *place, const struct gf_object *value)
{
    if (atomic_load(&place->waiter->ticket) & (GF_TICKET_SPENT | GF_TICKET_ASIDE))
        return false;
    if (place->behind)
        return true;
    if (place->waiter->needs_key)
        return place->round != place->line->round;
    return (int32_t)(place->line->round_fertile - place->round) > 0 &&
           gf_wait_place_is_served_by(place, value);
}

/* The line may be gone afterwards, or on loan. */
static void place_begin_turn(struct gf_worker *worker, struct gf_wait_place *place)
{
    struct gf_waiter *waiter = place->waiter;

    place->round = place->line->round;
    /* A reader takes nothing from those behind it. */
    if ((waiter->command->flags & GF_WRITE) && !waiter->is_lazy)
        place->line->stalled = place;
    atomic_fetch_or(&waiter->ticket, GF_TICKET_LATE);
    if (waiter->pops && gf_wait_confirm_is_needed(worker, place))
        gf_wait_confirm_begin(worker, place);
    else if (waiter->pops)
        gf_waiter_look(worker, place, GF_WAIT_TURN);
    else if (waiter->is_scout)
        gf_wait_step(worker, waiter, GF_WAIT_WOKEN, 0);
    else
        gf_waiter_want_all(worker, waiter, gf_wait_place_index(place));
}

/* The next place in this pass that is due for a turn; or NULL. */
static struct gf_wait_place *line_next(const struct gf_worker *worker, struct gf_wait_line *line,
                                       struct gf_rev_filter *filter)
{
    const struct gf_object *value =
        line->next ? gf_wait_place_value(worker, place_of(line->next)) : NULL;
    bool may_look = line->needs_key > 0 && !line_is_held(worker, line);

    while (line->next && (value || line->behind + line->needs_key > 0)) {
        struct gf_wait_place *place = place_of(line->next);

        line->next = gf_list_next(&line->places, line->next);
        if (place_is_due(place, value) &&
            (!place->waiter->is_lazy || !may_look ||
             gf_rev_wakes(&place->waiter->run.interest, value, filter)))
            return place;
    }
    return NULL;
}

static void line_rest(const struct gf_worker *worker, struct gf_wait_line *line)
{
    bool filled = gf_wait_place_value(worker, place_of(gf_list_peek_front(&line->places))) != NULL;

    gf_list_remove(&line->ready_link);
    line->swapped &= line->stalled != NULL;
    if (filled || line_is_held(worker, line))
        atomic_store(&line->missing_at, UINT64_MAX);
    atomic_store(&line->filled, filled);
}

/* One turn, or the end of a pass. Passes are repeated until one has changed nothing. */
static void line_serve(struct gf_worker *worker, struct gf_wait_line *line,
                       struct gf_rev_filter *filter)
{
    struct gf_wait_place *place = line->stalled ? NULL : line_next(worker, line, filter);

    if (!place || !place->waiter->is_lazy)
        filter->tree = NULL; /* other commands may run */
    if (place) {
        place_begin_turn(worker, place);
    } else if (!line->stalled && line->round_served != line->round) {
        line_rewind(line);
    } else {
        line_rest(worker, line);
    }
}

void gf_waiters_serve(struct gf_worker *worker)
{
    struct gf_waiting *waiting = &worker->waiting;
    struct gf_rev_filter filter;
    struct gf_link *link;

    if (waiting->serving)
        return; /* the call further up comes to it */
    waiting->serving = true;
    filter.tree = NULL;
    while ((link = gf_list_peek_front(&waiting->ready)))
        line_serve(worker, gf_container(link, struct gf_wait_line, ready_link), &filter);
    waiting->serving = false;
    waiting->due = false;
}

static void serve_later_done(struct gf_op *op, int result)
{
    (void)result; /* always GF_OK */
    gf_waiters_serve(gf_container(op, struct gf_worker, waiting.serve_later));
}

/* ---- loans --------------------------------------------------------------------------------- */

void gf_waiters_lend(struct gf_worker *worker)
{
    struct gf_list *ready = &worker->waiting.ready;

    for (struct gf_link *link = gf_list_peek_front(ready), *next; link; link = next) {
        struct gf_wait_line *line = gf_container(link, struct gf_wait_line, ready_link);
        struct gf_partition *partition = worker->partitions[line->partition];

        next = gf_list_next(ready, link);
        if (partition->owner == worker->core->id)
            continue;
        line_set_filled(line);
        gf_list_remove(link);
        gf_list_push_back(&partition->waited_ready, link);
    }
}

void gf_waiters_returned(struct gf_worker *worker, struct gf_partition *partition)
{
    struct gf_link *link;

    lines_count(worker, partition);
    while ((link = gf_list_pop_front(&partition->waited_ready)))
        line_make_ready(worker, gf_container(link, struct gf_wait_line, ready_link));
    while ((link = gf_list_pop_front(&partition->waited_leaving))) {
        struct gf_wait_place *place = gf_container(link, struct gf_wait_place, leave_link);

        gf_wait_line_leave(worker, place);
        gf_waiter_release(place->waiter);
    }
}

/* ---- changes of keys ----------------------------------------------------------------------- */

static struct gf_worker *worker_of(struct gf_event_sink *sink)
{
    return gf_container(gf_container(sink, struct gf_waiting, sink), struct gf_worker, waiting);
}

static void line_changed(struct gf_worker *worker, struct gf_wait_line *line, bool barren)
{
    if (barren && line->eager == 0)
        return;
    line->round++;
    worker->waiting.readied += !barren && line->eager > 0;
    if (!barren)
        line->round_fertile = line->round;
    line_make_ready(worker, line);
}

static void waiting_take(struct gf_event_sink *sink, const struct gf_event *event)
{
    struct gf_worker *worker = worker_of(sink);
    const struct gf_server *server = worker->server;
    const struct gf_partition *partition;
    struct gf_key_node *found;

    partition = worker->partitions[gf_router_partition(&server->router, event->key)];
    if (partition->waited.count == 0)
        return;
    found = gf_key_table_find(&partition->waited, event->db,
                              gf_keyspace_hash(server->hash_seed, event->key), event->key);
    if (found)
        line_changed(worker, line_of(found), (event->classes & GF_EVENT_BARREN) != 0);
}

/* Two databases that change places; or one, twice, that is flushed. */
struct exchange {
    struct gf_worker *worker;
    uint32_t a;
    uint32_t b;
};

static void line_exchange(void *context, struct gf_key_node *node)
{
    const struct exchange *exchange = context;

    if (node->db != exchange->a && node->db != exchange->b)
        return;
    line_of(node)->swapped = true;
    line_changed(exchange->worker, line_of(node), false);
}

static void waiting_swapped(struct gf_event_sink *sink, struct gf_partition *partition, uint32_t a,
                            uint32_t b)
{
    struct exchange exchange = {.worker = worker_of(sink), .a = a, .b = b};

    gf_key_table_visit(&partition->waited, line_exchange, &exchange);
}

static void waiting_cleared(struct gf_event_sink *sink, struct gf_partition *partition, uint32_t db)
{
    waiting_swapped(sink, partition, db, db);
}

void gf_waiters_init(struct gf_worker *worker)
{
    struct gf_waiting *waiting = &worker->waiting;

    gf_list_init(&waiting->ready);
    waiting->serve_later.done = serve_later_done;
    waiting->serve = gf_waiters_serve;
    waiting->stand_in = &gf_stand_in_hooks;
    waiting->none = gf_keyspace_create(&worker->partitions[worker->owned[0]]->context);
    waiting->sink = (struct gf_event_sink){
        .wanted_lent = GF_EVENT_CHANGED,
        .take = waiting_take,
        .cleared = waiting_cleared,
        .swapped = waiting_swapped,
    };
    gf_events_add(&worker->events, &waiting->sink);
}

void gf_waiters_deinit(struct gf_worker *worker)
{
    GF_ASSERT(worker->waiting.lines == 0);
    GF_ASSERT(worker->waiting.clients == 0);
    GF_ASSERT(atomic_load(&worker->waiting.alive) == 0);
    gf_core_defer_cancel(worker->core, &worker->waiting.serve_later);
    gf_events_remove(&worker->events, &worker->waiting.sink);
    gf_keyspace_destroy(worker->waiting.none);
}

/* ---- checks -------------------------------------------------------------------------------- */

void gf_waiters_check(const struct gf_worker *worker)
{
    uint32_t lines = 0;

    for (uint32_t i = 0; i < worker->owned_count; i++) {
        const struct gf_partition *partition = worker->partitions[worker->owned[i]];

        lines += partition->waited_known;
        if (partition->owner != worker->core->id)
            continue;
        gf_name_table_check(&partition->waited);
        GF_ASSERT(partition->waited_known == partition->waited.count);
    }
    GF_ASSERT(lines == worker->waiting.lines);
}

/* It stands still, or its first waiter could pop the value that is there. */
static bool line_is_neglected(const struct gf_worker *worker, const struct gf_wait_line *line)
{
    const struct gf_wait_place *first = place_of(gf_list_peek_front(&line->places));

    return line->stalled || first->behind ||
           (first->waiter->pops &&
            gf_wait_place_is_served_by(first, gf_wait_place_value(worker, first)));
}

static void line_check_settled(void *context, struct gf_key_node *node)
{
    const struct gf_worker *const *worker = context;

    GF_ASSERT(!gf_list_empty(&line_of(node)->places));
    GF_ASSERT(!line_is_neglected(*worker, line_of(node)));
}

void gf_waiters_check_settled(const struct gf_worker *worker)
{
    GF_ASSERT(gf_list_empty(&worker->waiting.ready));
    for (uint32_t i = 0; i < worker->owned_count; i++)
        gf_key_table_visit(&worker->partitions[worker->owned[i]]->waited, line_check_settled,
                           &worker);
}
