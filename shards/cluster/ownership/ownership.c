/* The rounds that renew the directories, and the phases of partitions. See ownership.h. */
#include "shards/cluster/ownership/ownership.h"

#include "core/alloc.h"
#include "raft/recovery.h"
#include "shards/base/placement/directory.h"
#include "shards/cluster/ownership/adoption.h"
#include "shards/cluster/ownership/heartbeat.h"
#include "shards/cluster/ownership/holdings.h"
#include "shards/cluster/ownership/inheritance.h"
#include "shards/cluster/ownership/metering.h"
#include "shards/cluster/ownership/move_in.h"
#include "shards/cluster/ownership/pacing.h"
#include "shards/cluster/ownership/reach.h"
#include "shards/cluster/ownership/releases.h"
#include "shards/cluster/ownership/state.h"
#include "shards/cluster/ownership/weighing.h"
#include "shards/cluster/peers/identity.h"
#include "shards/cluster/peers/peers.h"
#include "shards/cluster/transport/relay.h"
#include "shards/execution/transactions/partition_task.h"
#include "shards/server.h"
#include "shards/storage/hints/feed_hint.h"
#include "shards/storage/log/fanout.h"
#include "shards/storage/memory/background.h"
#include "shards/worker.h"

#define DRAINING_NS 100000u   /* between two rounds while a partition drains, at first */
#define PATIENCE_NS 20000000u /* for the requests before a pause; it doubles at each refusal */
#define SWAPPING_NS 1000000u  /* between two rounds while a swap waits for its partition */
#define PENDING_NS 500000u    /* between two rounds while a copy is pending, at first */
#define INDEXING_NS 4000000u  /* between two rounds while something waits for an index */
#define FULL_TIMEOUTS 40u     /* after a refusal; longer than a giver rests before it tries again */
#define DOUBLINGS_MAX 6u
#define TICKS_PER_TIMEOUT 10u
#define NO_OWNERSHIP UINT64_MAX /* in `held`: keys that no map gives to anybody */

enum phase {
    OPEN,     /* the node holds what the map wants, and no pause is asked for */
    DRAINING, /* from OPEN, with keys: the requests that were admitted end */
    QUIET,    /* from DRAINING, or from OPEN without keys: no request uses it */
    SWAPPING, /* from QUIET: a task changes its keys, and only that task's end opens it */
};

struct core_report {
    struct gf_pause_wish wish;
    uint64_t sent_size;
    uint64_t owed_size;
    struct gf_weights weights;
    uint32_t work;
    bool is_drained;
    bool has_guests;
    bool has_dismissed;
    bool has_refused;
    bool is_indexing;
    bool has_new_holdings;
    struct gf_node_set suspects;
    struct gf_copies_report copies;
};

/* What a round tells the cores. Core 0 changes it only between two rounds. */
struct order {
    struct gf_cluster_map map;
    uint16_t self;
    uint64_t *held; /* as gf_ownership.held; owned */
    uint64_t lease_end_ns;
    uint64_t owed_size;  /* of all cores, by their last reports */
    uint64_t generation; /* of requests */
    uint32_t flags;      /* of the node */
    bool is_at_rest;     /* for each partition, this order is the last one, which was fulfilled */
    bool is_draining;
    bool is_swapping;           /* a swap waits for its partition */
    struct gf_pause_wish pause; /* number 0: none */
    uint64_t paused_generation;
    struct gf_pause_news news;
    bool dismisses;
    /* With copies: */
    enum gf_tenure tenure;
    bool gives_up;
    struct gf_wave_news wave;
    bool *may_begin; /* owned */
};

struct gf_ownership {
    struct gf_worker *worker;
    struct gf_cluster_map map; /* the newest */
    uint64_t lease_end_ns;
    uint64_t *held;  /* by partition: `since` of the ownership whose keys are here, or 0; owned */
    uint8_t *phases; /* enum phase; owned */
    uint64_t draining_ns; /* since when */
    uint32_t refusals;    /* of pauses in a row */
    uint64_t full_end_ns; /* until then it counts as full */
    uint64_t busy_ns;     /* when the map, or what the node holds, last changed */
    bool gives_up;
    struct gf_wave_news wave;
    bool dismisses;
    bool is_out;
    bool is_due; /* there is news for the next round */
    bool has_left;
    bool awaits_index; /* of this node, or a pause waits for that of another */
    struct gf_pacing pacing;
    struct order order;
    struct core_report *cores;   /* each core writes its own during a round; owned */
    struct gf_holding *holdings; /* the same, by partition; owned */
    struct gf_ownership_report report;
    struct gf_fanout fanout;
    struct gf_timer rest;
};

/* The ownership that the map gives this node; or 0. */
static uint64_t given_of(const struct order *order, uint32_t id)
{
    const struct gf_map_partition *it = &order->map.partitions[id];

    return it->owner != GF_NO_NODE && it->owner == order->self ? it->since : 0;
}

static bool is_paused(const struct order *order, uint32_t id)
{
    return order->pause.number != 0 && order->pause.partition == id;
}

/* The same, unless the node is giving the partition up. */
static uint64_t wanted_of(const struct order *order, uint32_t id)
{
    uint64_t move = order->map.partitions[id].move;
    bool is_yielded = is_paused(order, id) && move != 0 && order->pause.yields == move;

    return order->tenure != GF_TENURE_STEADY || order->gives_up || is_yielded ? 0
                                                                              : given_of(order, id);
}

/* ---- on each core ---------------------------------------------------------------------------- */

static enum gf_partition_state state_of(const struct order *order, uint32_t id)
{
    if (given_of(order, id) == 0)
        return GF_PARTITION_AWAY;
    if (wanted_of(order, id) == 0 || wanted_of(order, id) != order->held[id])
        return GF_PARTITION_CLOSED;
    return is_paused(order, id) ? GF_PARTITION_PAUSED : GF_PARTITION_SERVED;
}

static void states_renew(struct gf_worker *worker, const struct order *order)
{
    struct gf_directory *directory = worker->directory;

    directory->is_settled = true;
    directory->owned_count = 0;
    for (uint32_t id = 0; id < order->map.partitions_count; id++) {
        directory->states[id] = (uint8_t)state_of(order, id);
        directory->owned_count += directory->states[id] != GF_PARTITION_AWAY;
        directory->homes[id] = directory->states[id] == GF_PARTITION_SERVED
                                   ? worker->server->router.owners[id]
                                   : GF_NOT_HERE;
        if (directory->states[id] != GF_PARTITION_CLOSED &&
            order->map.partitions[id].owner != GF_NO_NODE)
            directory->unserved_ns[id] = 0;
        else if (directory->unserved_ns[id] == 0)
            directory->unserved_ns[id] = worker->core->now_ns;
        directory->is_settled &=
            wanted_of(order, id) == order->held[id] && given_of(order, id) == order->held[id];
    }
}

static void directory_renew(struct gf_worker *worker, const struct order *order)
{
    struct gf_directory *directory = worker->directory;
    struct gf_cluster_map old = directory->map;
    bool is_news = old.version != order->map.version;

    if (is_news) {
        directory->map = (struct gf_cluster_map){0};
        gf_cluster_map_copy(&directory->map, &order->map);
        gf_releases_follow(worker);
    }
    worker->view.seats[worker->view.self].status.flags = order->flags;
    directory->self = order->self;
    directory->lease_end_ns = order->lease_end_ns;
    directory->paused_generation = order->paused_generation;
    directory->dismisses = order->dismisses;
    worker->nodes->is_at_rest = order->is_at_rest;
    if (!order->is_at_rest)
        states_renew(worker, order);
    (void)gf_directory_look(worker);
    worker->nodes->renewed(worker, is_news);
    if (is_news) {
        gf_relays_follow(worker, &old);
        gf_cluster_map_deinit(&old);
    }
}

static bool has_guests(const struct gf_worker *worker)
{
    for (struct gf_link *link = gf_list_peek_front(&worker->conns); link;
         link = gf_list_next(&worker->conns, link)) {
        const struct gf_conn *conn = gf_container(link, struct gf_conn, link);

        if (conn->session.is_circuit && conn->jobs_count > 0)
            return true;
    }
    return false;
}

/* Returns whether all their requests are answered. */
static bool clients_dismiss(struct gf_worker *worker)
{
    bool is_done = true;

    for (struct gf_link *link = gf_list_peek_front(&worker->conns), *next; link; link = next) {
        struct gf_conn *conn = gf_container(link, struct gf_conn, link);

        next = gf_list_next(&worker->conns, link);
        if (conn->session.is_circuit)
            continue;
        is_done &= conn->requests_count == 0 && !conn->order.waves;
        if (!conn->order.waves)
            gf_conn_close(conn, true);
    }
    return is_done;
}

static void round_on_core(struct gf_worker *worker, struct gf_fanout *fanout)
{
    struct gf_ownership *ownership = gf_container(fanout, struct gf_ownership, fanout);
    const struct order *order = &ownership->order;
    struct core_report *report = &ownership->cores[worker->core->id];
    struct gf_copies_order copies_order = {.tenure = order->tenure,
                                           .has_new_map =
                                               worker->directory->map.version != order->map.version,
                                           .gives_up = order->gives_up,
                                           .news = order->news,
                                           .wave = order->wave,
                                           .may_begin = order->may_begin,
                                           .holdings = ownership->holdings};

    worker->nodes->others_owed_size = order->owed_size - report->owed_size;
    *report = (struct core_report){.suspects = worker->directory->suspects};
    worker->directory->suspects = (struct gf_node_set){0};
    if (worker->nodes->has_left)
        return;
    directory_renew(worker, order);
    gf_requests_begin_generation(worker, order->generation);
    if (order->is_swapping)
        (void)gf_locks_back_off(&worker->locks, GF_LOCK_ANY_KEY);
    if (worker->nodes->copies) {
        gf_copies_look(worker, &copies_order, &report->copies);
        report->wish = report->copies.wish;
    } else {
        gf_move_in_look(worker);
        report->wish = gf_move_out_look(worker, &order->news);
    }
    report->sent_size = gf_move_out_sent(worker);
    report->weights = gf_weighing_look(worker, ownership->holdings);
    report->work = gf_metering_look(worker, ownership->holdings);
    report->has_new_holdings = worker->nodes->has_new_holdings;
    worker->nodes->has_new_holdings = false;
    report->is_indexing = worker->request_hooks->is_indexing(worker);
    report->owed_size = gf_preview_owed_size(worker);
    report->has_refused = worker->nodes->has_refused;
    worker->nodes->has_refused = false;
    report->has_guests = atomic_load(&worker->server->stopping) != 0 && has_guests(worker);
    report->has_dismissed = order->dismisses && clients_dismiss(worker);
    report->is_drained =
        order->is_draining && gf_waiters_send_away(worker) == 0 && worker->requests_older == 0;
    /* The cluster's token is that of this partition's node, so a move would make a second one. */
    report->is_drained &= !is_paused(order, 0) || !atomic_load(&worker->server->holds.token);
}

/* ---- swapping -------------------------------------------------------------------------------- */

struct swap {
    struct gf_partition_task task; /* first */
    uint16_t partition;
    uint64_t since;
    uint64_t came_by;
    bool had_keys;
};

static void round_soon(struct gf_ownership *ownership)
{
    ownership->is_due = true;
    if (!ownership->is_out && !ownership->has_left)
        gf_timer_start(ownership->worker->core, &ownership->rest, 0);
}

/* Clients that cache keys of the partition hear of a flush. */
static void swap_run(struct gf_worker *worker, struct gf_partition_task *task)
{
    const struct swap *swap = gf_container(task, struct swap, task);
    struct gf_partition *partition = worker->partitions[swap->partition];

    (void)gf_worker_seed(worker);
    for (uint32_t db = 0; db < partition->databases_count && swap->had_keys; db++) {
        gf_events_cleared(&worker->events, partition, db);
        gf_partition_clear(partition, db);
    }
    if (swap->since != 0 && !gf_move_in_adopt(worker, partition, swap->came_by))
        gf_feed_hints_note_loss(worker, swap->partition);
    gf_stamps_note_partition(worker, swap->partition);
    gf_background_poke(worker);
}

/* With copies. A partition may have ceased to be ready since the last round. */
static void swap_run_logged(struct gf_worker *worker, struct gf_partition_task *task)
{
    struct swap *swap = gf_container(task, struct swap, task);
    struct gf_partition *partition = worker->partitions[swap->partition];

    if (swap->had_keys) {
        gf_serving_end(worker, swap->partition);
        for (uint32_t db = 0; db < partition->databases_count; db++)
            gf_events_cleared(&worker->events, partition, db);
    }
    if (!swap->had_keys && gf_copies_may_begin(worker, swap->partition))
        gf_inheritance_begin(worker, swap->partition);
    else
        swap->since = 0;
    gf_stamps_note_partition(worker, swap->partition);
    gf_background_poke(worker);
}

static void swap_done(struct gf_worker *worker, struct gf_partition_task *task)
{
    struct gf_ownership *ownership = worker->nodes->ownership;
    struct swap *swap = gf_container(task, struct swap, task);

    GF_ASSERT(ownership->phases[swap->partition] == SWAPPING);
    GF_ASSERT(swap->had_keys == (ownership->held[swap->partition] != 0));
    ownership->held[swap->partition] = swap->since;
    ownership->phases[swap->partition] = OPEN;
    if (swap->since != 0 && swap->came_by != 0)
        ownership->full_end_ns = 0;
    ownership->busy_ns = worker->core->now_ns;
    gf_free(GF_MEMORY_OTHER, swap);
    round_soon(ownership);
}

/* A command on all keys may wait for a script that waits for this partition. So the swap passes
 * such a command, and makes it give the partition back if it has that already. */
static void swap_start(struct gf_ownership *ownership, uint32_t id)
{
    struct gf_worker *worker = ownership->worker;
    struct swap *swap = gf_alloc(GF_MEMORY_OTHER, sizeof(*swap));

    GF_ASSERT(ownership->phases[id] == QUIET);
    GF_ASSERT(wanted_of(&ownership->order, id) != ownership->held[id]);
    *swap = (struct swap){
        .task = {.partitions = &swap->partition,
                 .partitions_count = 1,
                 .is_first = true,
                 .run = worker->nodes->copies ? swap_run_logged : swap_run,
                 .done = swap_done},
        .partition = (uint16_t)id,
        .since = wanted_of(&ownership->order, id),
        .came_by = ownership->order.map.partitions[id].came_by,
        .had_keys = ownership->held[id] != 0,
    };
    ownership->phases[id] = SWAPPING;
    gf_partition_task_start(worker, &swap->task, worker->server->router.owners[id]);
}

/* ---- between two rounds ---------------------------------------------------------------------- */

/* The shared settings say which feeds must hear of a lost partition, or of its expired keys. A node
 * gets its lease only when it has them, and that starts a round. */
static bool may_begin(const struct gf_ownership *ownership, uint32_t id)
{
    const struct gf_worker *worker = ownership->worker;

    return (!ownership->order.may_begin || ownership->order.may_begin[id]) &&
           (gf_adoption_is_whole(worker) || worker->core->now_ns < ownership->lease_end_ns);
}

/* All cores have acted on the order. Returns whether the partition begins to drain. */
static bool phase_advance(struct gf_ownership *ownership, uint32_t id, bool is_drained)
{
    const struct order *order = &ownership->order;
    bool must_swap = wanted_of(order, id) != ownership->held[id];
    uint8_t *phase = &ownership->phases[id];

    if (*phase == SWAPPING || order->held[id] != ownership->held[id])
        return false;
    if (!must_swap && !is_paused(order, id)) {
        *phase = OPEN;
    } else if (*phase == OPEN && ownership->held[id] != 0) {
        GF_ASSERT(state_of(order, id) != GF_PARTITION_SERVED);
        *phase = DRAINING;
        return true;
    } else if (*phase != DRAINING || is_drained) {
        GF_ASSERT(state_of(order, id) != GF_PARTITION_SERVED);
        GF_ASSERT(*phase != DRAINING || ownership->held[id] != 0);
        *phase = QUIET;
        if (must_swap && (ownership->held[id] != 0 || may_begin(ownership, id)))
            swap_start(ownership, id);
    }
    return false;
}

static void phases_advance(struct gf_ownership *ownership)
{
    struct order *order = &ownership->order;
    bool is_drained = true;
    bool begins = false;

    ownership->report.has_guests = false;
    ownership->report.has_dismissed = true;
    for (uint16_t core = 0; core < ownership->worker->core->count; core++) {
        is_drained &= ownership->cores[core].is_drained;
        ownership->report.has_guests |= ownership->cores[core].has_guests;
        ownership->report.has_dismissed &= ownership->cores[core].has_dismissed;
    }
    if (order->is_at_rest)
        return;
    order->is_draining = order->is_swapping = false;
    ownership->report.holds_keys = false;
    ownership->report.loaded_count = 0;
    for (uint32_t id = 0; id < order->map.partitions_count; id++) {
        begins |= phase_advance(ownership, id, is_drained);
        order->is_draining |= ownership->phases[id] == DRAINING;
        order->is_swapping |= ownership->phases[id] == SWAPPING;
        ownership->report.loaded_count += ownership->held[id] != 0;
        ownership->report.holds_keys |=
            order->held[id] != 0 || ownership->held[id] != 0 || ownership->phases[id] == SWAPPING;
    }
    if (!begins)
        return;
    order->generation++;
    ownership->draining_ns = ownership->worker->core->now_ns;
    ownership->is_due = true;
}

/* The wish that is being granted, if it still stands; otherwise any other. */
static struct gf_pause_wish wish_find(const struct gf_ownership *ownership)
{
    const struct order *order = &ownership->order;

    for (uint16_t core = 0; core < ownership->worker->core->count; core++) {
        const struct gf_pause_wish *wish = &ownership->cores[core].wish;

        if (order->pause.number != 0 ? wish->number == order->pause.number
                                     : wish->number != 0 && wish->number != order->news.refused)
            return *wish;
    }
    return (struct gf_pause_wish){0};
}

static void indexes_advance(struct gf_ownership *ownership)
{
    const struct gf_worker *worker = ownership->worker;

    ownership->awaits_index = false;
    ownership->order.owed_size = 0;
    for (uint16_t core = 0; core < worker->core->count; core++) {
        ownership->awaits_index |= ownership->cores[core].is_indexing;
        ownership->order.owed_size += ownership->cores[core].owed_size;
    }
    if (!ownership->awaits_index && worker->directory->is_settled)
        atomic_store(&worker->server->searchable_version, ownership->order.map.version);
}

/* One pause ends in a round of its own before the next begins, so that its partition is OPEN. */
static void pause_advance(struct gf_ownership *ownership)
{
    struct order *order = &ownership->order;
    struct gf_pause_wish wish = wish_find(ownership);
    uint64_t waited_ns = ownership->worker->core->now_ns - ownership->draining_ns;
    enum phase phase = ownership->phases[wish.partition];

    if (wish.number != 0 && order->pause.number == 0) {
        if (!gf_pacing_allows(&ownership->pacing, ownership->worker, wish.partition)) {
            ownership->awaits_index = true;
            return;
        }
        order->paused_generation = order->generation + 1;
    } else if (wish.number != 0 && phase == QUIET && order->news.quiet != wish.number) {
        order->news.quiet = wish.number;
        ownership->refusals = 0;
        ownership->is_due = true;
    } else if (wish.number != 0 && phase == DRAINING &&
               waited_ns > (uint64_t)PATIENCE_NS << ownership->refusals) {
        order->news.refused = wish.number;
        ownership->refusals += ownership->refusals < DOUBLINGS_MAX;
        wish = (struct gf_pause_wish){0};
    }
    ownership->is_due |= wish.number != order->pause.number || wish.yields != order->pause.yields;
    order->pause = wish;
}

static const char *loss_of(const struct gf_ownership *ownership)
{
    const struct order *order = &ownership->order;

    for (uint32_t id = 0; id < order->map.partitions_count && !order->is_at_rest; id++) {
        if (order->held[id] != 0 && order->held[id] != given_of(order, id))
            return "the map has given one of its partitions to another node";
    }
    return ownership->report.copies.tenure.loss;
}

/* All cores have acted on the present tenure. */
static enum gf_tenure tenure_next(struct gf_ownership *ownership)
{
    struct gf_tenure_report sum = ownership->report.copies.tenure;
    enum gf_tenure next;

    sum.loss = loss_of(ownership);
    sum.serves |= ownership->report.holds_keys;
    next = gf_tenure_next(ownership->worker, ownership->order.tenure, &sum);
    if (next == GF_TENURE_FREEZING)
        gf_log_line(GF_LOG_WARNING, "cluster: this node closes its waiting clients: %s", sum.loss);
    return next;
}

static void copies_advance(struct gf_ownership *ownership)
{
    struct gf_worker *worker = ownership->worker;
    struct gf_ownership_report *report = &ownership->report;
    enum gf_tenure tenure = ownership->order.tenure;

    report->copies = ownership->cores[0].copies;
    for (uint16_t core = 1; core < worker->core->count; core++)
        gf_copies_add(&report->copies, &ownership->cores[core].copies);
    ownership->order.tenure = tenure_next(ownership);
    ownership->is_due |= ownership->order.tenure != tenure;
    report->holds_keys |= report->copies.is_ending;
    report->loaded_count = report->copies.loaded_count;
    report->has_given_up = ownership->order.gives_up && !report->holds_keys;
    report->has_caught_up |= !report->copies.is_behind;
    if (report->copies.is_stale && atomic_load(&worker->server->stopping) == 0)
        gf_peers_rejoin(worker);
}

/* Groups tell nobody what happens to them. So rounds come often while something is expected. */
static uint64_t copies_rest_ns(const struct gf_ownership *ownership)
{
    uint64_t tick_ns = gf_directory_timeouts_ns(ownership->worker, 1) / TICKS_PER_TIMEOUT;
    uint64_t rest_ns = PENDING_NS + (ownership->worker->core->now_ns - ownership->busy_ns) / 16;

    return ownership->report.copies.is_pending && rest_ns < tick_ns ? rest_ns : tick_ns;
}

/* A node with a wrong copy applies or discards its entries, which looks like keeping up. */
static void flags_sum(struct gf_ownership *ownership)
{
    const struct gf_worker *worker = ownership->worker;
    struct gf_ownership_report *report = &ownership->report;

    report->flags = GF_NODE_CURRENT | gf_health_of_process(worker) | report->copies.tenure.flags;
    if (report->flags & (GF_NODE_BROKEN | GF_NODE_LOADING))
        report->has_caught_up = false;
    if (report->flags & GF_NODE_BROKEN)
        report->flags &= ~(uint32_t)GF_NODE_LOADING;
    else if (worker->nodes->copies && !report->has_caught_up)
        report->flags |= GF_NODE_LOADING;
    gf_health_say(ownership->order.flags, report->flags);
    ownership->order.flags = report->flags;
}

static void suspects_call(struct gf_ownership *ownership, const struct gf_node_set *suspects)
{
    const struct gf_cluster_map *map = &ownership->order.map;

    for (uint32_t node = 0; node < map->nodes_count; node++) {
        if (suspects->words[node / 64] >> node % 64 & 1)
            gf_reach_suspect(ownership->worker, map->nodes[node].life);
    }
}

static void holdings_report(struct gf_ownership *ownership)
{
    uint32_t count = ownership->map.partitions_count;
    bool has_news = false;

    for (uint16_t core = 0; core < ownership->worker->core->count; core++)
        has_news |= ownership->cores[core].has_new_holdings;
    if (!has_news)
        return;
    gf_holdings_format(ownership->holdings, count, &ownership->report.holdings);
    gf_holdings_format_rates(ownership->holdings, count, &ownership->report.rates);
}

/* With the same map, the next round would change the state and the phase of no partition. */
static bool is_at_rest(const struct gf_ownership *ownership)
{
    const struct order *order = &ownership->order;

    if (ownership->is_due || ownership->awaits_index || ownership->report.copies.is_ending ||
        order->tenure != GF_TENURE_STEADY || order->pause.number != 0 || order->owed_size != 0 ||
        !ownership->worker->directory->is_settled)
        return false;
    for (uint32_t id = 0; id < order->map.partitions_count && !order->is_at_rest; id++) {
        if (ownership->phases[id] != OPEN || order->map.partitions[id].move != 0)
            return false;
    }
    return true;
}

static void round_done(struct gf_worker *worker, struct gf_fanout *fanout)
{
    struct gf_ownership *ownership = gf_container(fanout, struct gf_ownership, fanout);
    struct gf_ownership_report *report = &ownership->report;

    GF_ASSERT(ownership->is_out);
    worker->nodes->busy_count--;
    if (ownership->has_left)
        return;
    phases_advance(ownership);
    indexes_advance(ownership);
    pause_advance(ownership);
    if (worker->nodes->copies)
        copies_advance(ownership);
    flags_sum(ownership);
    report->wish = ownership->order.pause;
    report->lease_end_ns = ownership->order.lease_end_ns;
    holdings_report(ownership);
    ownership->order.is_at_rest = is_at_rest(ownership);
    report->sent_size = report->work = 0;
    report->weights = (struct gf_weights){0};
    for (uint16_t core = 0; core < worker->core->count; core++) {
        report->work += ownership->cores[core].work / worker->core->count;
        report->sent_size += ownership->cores[core].sent_size;
        gf_weights_add(&report->weights, &ownership->cores[core].weights);
        suspects_call(ownership, &ownership->cores[core].suspects);
        if (ownership->cores[core].has_refused)
            ownership->full_end_ns =
                worker->core->now_ns + gf_directory_timeouts_ns(worker, FULL_TIMEOUTS);
    }
    report->is_full = worker->core->now_ns < ownership->full_end_ns;
    ownership->is_out = false;
    if (ownership->is_due)
        round_soon(ownership);
    else if (ownership->order.is_draining)
        gf_timer_start(worker->core, &ownership->rest,
                       DRAINING_NS + (worker->core->now_ns - ownership->draining_ns) / 16);
    else if (ownership->order.is_swapping)
        gf_timer_start(worker->core, &ownership->rest, SWAPPING_NS);
    else if (ownership->awaits_index)
        gf_timer_start(worker->core, &ownership->rest, INDEXING_NS);
    else if (worker->nodes->copies)
        gf_timer_start(worker->core, &ownership->rest, copies_rest_ns(ownership));
    gf_heartbeat_look(worker);
}

static void round_start(struct gf_timer *timer)
{
    struct gf_ownership *ownership = gf_container(timer, struct gf_ownership, rest);
    struct gf_worker *worker = ownership->worker;
    struct order *order = &ownership->order;

    GF_ASSERT(!ownership->is_out);
    order->is_at_rest &= order->map.version == ownership->map.version && !ownership->gives_up;
    if (order->map.version != ownership->map.version)
        gf_cluster_map_copy(&order->map, &ownership->map);
    order->self = gf_cluster_map_find_life(&order->map, worker->server->identity->life);
    order->lease_end_ns = ownership->lease_end_ns;
    order->gives_up = ownership->gives_up;
    order->dismisses = ownership->dismisses;
    order->wave = ownership->wave;
    if (!order->is_at_rest)
        memcpy(order->held, ownership->held, order->map.partitions_count * sizeof(*order->held));
    ownership->is_due = false;
    ownership->is_out = true;
    worker->nodes->busy_count++;
    gf_fanout_start(worker, &ownership->fanout);
}

/* ---- for others ------------------------------------------------------------------------------ */

static void poke_on_core(struct gf_worker *worker, struct gf_fanout *fanout)
{
    (void)fanout;
    if (worker->nodes->ownership)
        round_soon(worker->nodes->ownership);
}

static void poke_done(struct gf_worker *worker, struct gf_fanout *fanout)
{
    worker->nodes->busy_count--;
    gf_free(GF_MEMORY_OTHER, fanout);
}

void gf_ownership_poke(struct gf_worker *worker)
{
    struct gf_fanout *fanout;

    if (worker->nodes->ownership) {
        round_soon(worker->nodes->ownership);
        return;
    }
    fanout = gf_alloc(GF_MEMORY_OTHER, sizeof(*fanout));
    *fanout = (struct gf_fanout){.on_core = poke_on_core, .done = poke_done};
    worker->nodes->busy_count++;
    gf_fanout_start(worker, fanout);
}

/* A recovered map may name an ownership that a lost one has ended. If its keys are still draining,
 * they must not be served again. */
static void ended_disown(struct gf_ownership *ownership)
{
    for (uint32_t id = 0; id < ownership->map.partitions_count; id++) {
        if (ownership->held[id] != 0 && ownership->held[id] != ownership->map.partitions[id].since)
            ownership->held[id] = NO_OWNERSHIP;
    }
}

void gf_ownership_follow(struct gf_worker *worker, const struct gf_cluster_map *map)
{
    struct gf_ownership *ownership = worker->nodes->ownership;

    if (map->version <= ownership->map.version)
        return;
    if (!worker->nodes->copies &&
        gf_recoveries_of(map->version) > gf_recoveries_of(ownership->map.version))
        ended_disown(ownership);
    gf_cluster_map_copy(&ownership->map, map);
    ownership->busy_ns = worker->core->now_ns;
    round_soon(ownership);
}

void gf_ownership_lease(struct gf_worker *worker, uint64_t end_ns)
{
    worker->nodes->ownership->lease_end_ns = end_ns;
    round_soon(worker->nodes->ownership);
}

void gf_ownership_wave(struct gf_worker *worker, struct gf_wave_news wave)
{
    worker->nodes->ownership->wave = wave;
}

void gf_ownership_give_up(struct gf_worker *worker)
{
    worker->nodes->ownership->gives_up = true;
    round_soon(worker->nodes->ownership);
}

void gf_ownership_dismiss(struct gf_worker *worker)
{
    worker->nodes->ownership->dismisses = true;
    round_soon(worker->nodes->ownership);
}

const struct gf_ownership_report *gf_ownership_report(const struct gf_worker *worker)
{
    return &worker->nodes->ownership->report;
}

void gf_ownership_start(struct gf_worker *worker)
{
    struct gf_ownership *ownership = gf_alloc(GF_MEMORY_OTHER, sizeof(*ownership));
    uint32_t count = worker->server->router.partitions_count;

    *ownership = (struct gf_ownership){
        .worker = worker,
        .held = gf_alloc_zero(GF_MEMORY_OTHER, count * sizeof(uint64_t)),
        .phases = gf_alloc_zero(GF_MEMORY_OTHER, count),
        .order.held = gf_alloc_zero(GF_MEMORY_OTHER, count * sizeof(uint64_t)),
        .order.tenure = worker->nodes->copies ? GF_TENURE_OPENING : GF_TENURE_STEADY,
        .order.may_begin =
            worker->nodes->copies ? gf_alloc_zero(GF_MEMORY_OTHER, count * sizeof(bool)) : NULL,
        .order.generation = worker->requests_generation,
        .cores = gf_alloc_zero(GF_MEMORY_OTHER, worker->core->count * sizeof(struct core_report)),
        .holdings = gf_alloc_zero(GF_MEMORY_OTHER, count * sizeof(struct gf_holding)),
        .fanout = {.on_core = round_on_core, .done = round_done},
        .rest.fired = round_start,
    };
    gf_cluster_map_init(&ownership->map, count);
    gf_cluster_map_init(&ownership->order.map, count);
    worker->nodes->ownership = ownership;
    ownership->busy_ns = worker->core->now_ns;
    if (worker->nodes->copies)
        gf_timer_start(worker->core, &ownership->rest, PENDING_NS);
}

void gf_ownership_leave(struct gf_worker *worker)
{
    worker->nodes->ownership->has_left = true;
    gf_pacing_deinit(&worker->nodes->ownership->pacing);
    gf_timer_stop(worker->core, &worker->nodes->ownership->rest);
}

void gf_ownership_stop(struct gf_worker *worker)
{
    struct gf_ownership *ownership = worker->nodes->ownership;

    gf_cluster_map_deinit(&ownership->map);
    gf_cluster_map_deinit(&ownership->order.map);
    gf_free(GF_MEMORY_OTHER, ownership->held);
    gf_free(GF_MEMORY_OTHER, ownership->phases);
    gf_free(GF_MEMORY_OTHER, ownership->order.held);
    gf_free(GF_MEMORY_OTHER, ownership->order.may_begin);
    gf_free(GF_MEMORY_OTHER, ownership->cores);
    gf_free(GF_MEMORY_OTHER, ownership->holdings);
    gf_buf_deinit(&ownership->report.holdings);
    gf_buf_deinit(&ownership->report.rates);
    gf_free(GF_MEMORY_OTHER, ownership);
}
