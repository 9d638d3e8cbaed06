/* Stores the records of a move. See move_in.h. */
#include "shards/cluster/ownership/move_in.h"

#include "core/alloc.h"
#include "core/fiber.h"
#include "core/pace.h"
#include "modules/keyspace/catch_up.h"
#include "modules/keyspace/pieces.h"
#include "shards/base/placement/directory.h"
#include "shards/base/placement/wire_format.h"
#include "shards/cluster/ownership/move_records.h"
#include "shards/cluster/ownership/parcel.h"
#include "shards/cluster/ownership/state.h"
#include "shards/cluster/transport/served.h"
#include "shards/execution/run/execute.h"
#include "shards/execution/transactions/partition_task.h"
#include "shards/server.h"
#include "shards/storage/cold/cold.h"
#include "shards/storage/memory/background.h"
#include "shards/storage/memory/eviction.h"
#include "shards/storage/memory/reclaim.h"
#include "shards/worker.h"

#define WORK_PER_PARCEL 4u /* buckets: the tables grow as fast as they fill */
#define CLOCK_TIMEOUTS 2u  /* a sender's clock that is further ahead is taken to be wrong */
#define LOOK_ELEMENTS 256u /* between two looks at the clock */
#define ROOM_NS 200000u    /* between two looks of a message that waits for memory */
#define SPARED_PART 32u    /* of maxmemory: a node that does not evict keeps it for its clients */

#define STORED "+OK\r\n"
#define OUTDATED "@0\r\n"
#define NO_ROOM "-its target has no memory for it, and may not evict\r\n"
#define UNREADABLE "-its target cannot read a value; all nodes need the same modules\r\n"

/* What one move has brought so far. */
struct arrival {
    struct gf_link link; /* gf_nodes.arrivals */
    struct gf_partition *partition;
    uint64_t move;
    uint64_t attempt;
    bool is_complete;
    bool has_draft;
    struct gf_fibers fibers;
    struct gf_fiber *fiber;   /* while a message is half stored; or NULL */
    struct delivery *storing; /* that message */
    uint64_t slice_end_ns;
    struct gf_piece_draft draft;     /* of the one value that comes in pieces */
    struct gf_keyspace *databases[]; /* owned; NULL until they are used */
};

/* One message. It goes to the partition's core again and again, until it has an answer. */
struct delivery {
    struct gf_partition_task task; /* first */
    struct gf_conn *conn;          /* pinned */
    uint16_t partition;
    uint64_t kind, move, attempt, wall_us;
    const char *answer; /* or NULL */
    uint64_t delay_ns;  /* before it goes there again */
    struct gf_timer timer;
    size_t size;
    char records[];
};

static struct arrival *arrival_find(const struct gf_worker *worker, uint16_t partition)
{
    const struct gf_list *list = &worker->nodes->arrivals;

    for (struct gf_link *link = gf_list_peek_front(list); link; link = gf_list_next(list, link)) {
        if (gf_container(link, struct arrival, link)->partition->id == partition)
            return gf_container(link, struct arrival, link);
    }
    return NULL;
}

static void draft_drop(struct gf_worker *worker, struct arrival *arrival)
{
    gf_draft_drop(&arrival->draft, worker->heap, gf_registry_types(worker->plugins->registry));
    arrival->has_draft = false;
}

static void database_clear(struct gf_worker *worker, struct arrival *arrival, uint32_t db)
{
    if (arrival->databases[db])
        gf_partition_retire(arrival->partition, arrival->databases[db]);
    arrival->databases[db] = NULL;
    gf_background_poke(worker);
}

static void arrival_drop(struct gf_worker *worker, struct arrival *arrival)
{
    gf_eviction_include(worker, arrival->partition->id, NULL);
    for (uint32_t db = 0; db < arrival->partition->databases_count; db++)
        database_clear(worker, arrival, db);
    draft_drop(worker, arrival);
    gf_fibers_deinit(&arrival->fibers);
    gf_list_remove(&arrival->link);
    gf_free(GF_MEMORY_OTHER, arrival);
}

static void arrival_create(struct gf_worker *worker, const struct delivery *delivery)
{
    struct gf_partition *partition = worker->partitions[delivery->partition];
    struct arrival *arrival = gf_alloc_zero(
        GF_MEMORY_OTHER, sizeof(*arrival) + partition->databases_count * sizeof(void *));

    arrival->partition = partition;
    arrival->move = delivery->move;
    arrival->attempt = delivery->attempt;
    gf_fibers_init(&arrival->fibers);
    gf_eviction_include(worker, partition->id, arrival->databases);
    gf_list_push_back(&worker->nodes->arrivals, &arrival->link);
}

/* ---- on the fiber ---------------------------------------------------------------------------- */

/* Commands copy the pace, so it cannot lead to its arrival. That is the first in the list. */
static void pace_pause(struct gf_pace *pace)
{
    struct gf_core *core = gf_core_here();
    const struct gf_list *list = &gf_worker_of(core)->nodes->arrivals;
    const struct arrival *arrival = gf_container(gf_list_peek_front(list), struct arrival, link);

    pace->left = LOOK_ELEMENTS;
    if (arrival->fiber && gf_core_clock_ns(core) >= arrival->slice_end_ns)
        gf_fiber_leave(arrival->fiber);
}

static bool piece_store(struct gf_worker *worker, struct arrival *arrival,
                        const struct gf_parcel *parcel, const struct gf_parcel_place *place)
{
    if (parcel->is_first) { /* its earlier state goes now, so that it is not here twice */
        draft_drop(worker, arrival);
        (void)gf_parcel_store(&(struct gf_parcel){.key = parcel->key}, place, NULL);
        gf_background_poke(worker);
    }
    if (!(parcel->is_first || arrival->has_draft) ||
        !gf_parcel_store_piece(parcel, place, worker->plugins->registry, &arrival->draft))
        return false;
    arrival->has_draft = !parcel->is_last;
    return true;
}

static bool parcel_store(struct gf_worker *worker, struct arrival *arrival,
                         struct gf_loader *loader)
{
    struct gf_parcel_place place = {.now_ms = gf_source_clock_now_ms(worker), .pace = loader->pace};
    struct gf_parcel parcel;

    if (!gf_parcel_load(loader, arrival->partition->databases_count, &parcel) ||
        gf_router_partition(&worker->server->router, parcel.key) != arrival->partition->id)
        return false;
    if (!arrival->databases[parcel.db])
        arrival->databases[parcel.db] = gf_keyspace_create(&arrival->partition->context);
    place.keyspace = arrival->databases[parcel.db];
    (void)gf_keyspace_work_slice(place.keyspace, WORK_PER_PARCEL);
    return parcel.kind == GF_PARCEL_PIECE ? piece_store(worker, arrival, &parcel, &place)
                                          : gf_parcel_store(&parcel, &place, NULL);
}

/* A command may pause in the middle of its key, which must not be evicted then. */
static bool command_run(struct gf_worker *worker, struct arrival *arrival, struct gf_loader *loader)
{
    bool has_run;

    gf_eviction_include(worker, arrival->partition->id, NULL);
    has_run = gf_move_command_run(worker, arrival->partition, arrival->databases, loader);
    gf_eviction_include(worker, arrival->partition->id, arrival->databases);
    return has_run;
}

/* Nobody hears of it, because the keyspace is none of the partition's yet. */
static bool fields_purge(struct gf_worker *worker, struct arrival *arrival,
                         struct gf_loader *loader)
{
    uint64_t db = gf_load_up_to(loader, arrival->partition->databases_count - 1);
    uint64_t until_ms = gf_load_up_to(loader, INT64_MAX);
    struct gf_bytes key = gf_load_bytes(loader);
    uint64_t hash = gf_keyspace_hash(worker->server->hash_seed, key);

    while (gf_loader_ok(loader) && arrival->databases[db] &&
           gf_keyspace_catch_up(arrival->databases[db], hash, key, until_ms) == GF_CATCH_UP_MORE)
        gf_pace_step(loader->pace, LOOK_ELEMENTS);
    return gf_loader_ok(loader);
}

static bool record_store(struct gf_worker *worker, struct arrival *arrival,
                         struct gf_loader *loader)
{
    uint64_t kind = gf_load_up_to(loader, GF_MOVE_PURGE);
    uint32_t db_max = arrival->partition->databases_count - 1;
    struct gf_keyspace *keyspace;
    uint64_t a, b;

    if (kind == GF_MOVE_PARCEL)
        return parcel_store(worker, arrival, loader);
    if (kind == GF_MOVE_COMMAND)
        return command_run(worker, arrival, loader);
    if (kind == GF_MOVE_PURGE)
        return fields_purge(worker, arrival, loader);
    a = gf_load_up_to(loader, db_max);
    if (kind == GF_MOVE_CLEAR) {
        database_clear(worker, arrival, (uint32_t)a);
        return gf_loader_ok(loader);
    }
    b = gf_load_up_to(loader, db_max);
    keyspace = arrival->databases[a];
    arrival->databases[a] = arrival->databases[b];
    arrival->databases[b] = keyspace;
    return gf_loader_ok(loader);
}

static void records_store(void *context)
{
    struct arrival *arrival = context;
    struct delivery *delivery = arrival->storing;
    struct gf_loader loader = gf_loader_of((struct gf_bytes){delivery->records, delivery->size});
    struct gf_pace pace = {.left = LOOK_ELEMENTS, .pause = pace_pause};
    bool is_good = true;

    loader.pace = &pace;
    while (is_good && !gf_loader_is_done(&loader)) {
        is_good = record_store(gf_worker_of(gf_core_here()), arrival, &loader);
        gf_pace_step(&pace, 1);
    }
    delivery->answer = is_good ? STORED : UNREADABLE;
}

/* ---- on the partition's core ----------------------------------------------------------------- */

/* By its last message, a move has also taken the memory of its part of the indexes (preview.h). If
 * that did not fit, the hand-over would make all queries of the cluster fail. */
static bool ends_preview(const struct gf_worker *worker, const struct delivery *delivery)
{
    return delivery->kind == GF_MOVE_END && worker->settings.search_indexes[0] &&
           gf_preview_keys(worker, delivery->partition).keyspace;
}

bool gf_move_in_would_fill(struct gf_worker *worker, uint64_t size)
{
    uint64_t limit = worker->settings.maxmemory;
    uint64_t cold_size = gf_pressure_may_spill(worker) ? gf_cold_room_size(worker) : 0;

    return limit != 0 && gf_maxmemory_free_size(worker) + cold_size < size + limit / SPARED_PART;
}

/* The delivery would fill the node, and eviction will not make room. */
static bool lacks_room(struct gf_worker *worker, const struct delivery *delivery)
{
    if (ends_preview(worker, delivery) && gf_preview_lacks_room(worker))
        return true;
    if (worker->settings.maxmemory_policy != GF_NOEVICTION &&
        (!worker->maxmemory.spared.has_any || gf_pressure_has_keys(worker->server)))
        return false;
    return gf_move_in_would_fill(worker, delivery->size);
}

/* Returns false: the delivery is refused, or waits like a write while memory is being freed. */
static bool room_find(struct gf_worker *worker, struct delivery *delivery)
{
    bool is_full = lacks_room(worker, delivery);

    if (delivery->size == 0 && !ends_preview(worker, delivery))
        return true;
    if (worker->shutdown.since_ms != 0)
        delivery->answer = OUTDATED;
    else if (is_full ? gf_reclaim_is_pending(worker->server) : worker->maxmemory.is_waiting)
        delivery->delay_ns = ROOM_NS;
    else if (is_full || !gf_worker_has_room(worker, delivery->size))
        delivery->answer = NO_ROOM;
    else
        return true;
    return false;
}

static void slice_store(struct gf_worker *worker, struct arrival *arrival,
                        struct delivery *delivery)
{
    arrival->slice_end_ns = gf_core_clock_ns(worker->core) + GF_BACKGROUND_SLICE_NS;
    gf_list_remove(&arrival->link);
    gf_list_push_front(&worker->nodes->arrivals, &arrival->link);
    if (arrival->fiber) {
        if (gf_fiber_enter(&arrival->fibers, arrival->fiber))
            arrival->fiber = NULL;
    } else if (arrival->has_draft && !gf_cold_relieve(worker, &arrival->draft.value)) {
        delivery->delay_ns = GF_COLD_LOOK_NS;
    } else if (room_find(worker, delivery)) {
        arrival->storing = delivery;
        if (!gf_fiber_start(&arrival->fibers, records_store, arrival, &arrival->fiber))
            records_store(arrival); /* without pauses */
    }
}

/* A key that clients have seen expire over there must not come back here. */
static void clock_catch_up(struct gf_worker *worker, uint64_t wall_us)
{
    if (wall_us <= worker->core->wall_us + gf_directory_timeouts_ns(worker, CLOCK_TIMEOUTS) / 1000)
        gf_core_raise_clock_soon(worker->core, wall_us);
}

static void delivery_run(struct gf_worker *worker, struct gf_partition_task *task)
{
    struct delivery *delivery = gf_container(task, struct delivery, task);
    struct arrival *arrival = arrival_find(worker, delivery->partition);
    bool is_same_move = arrival && arrival->move == delivery->move;

    delivery->delay_ns = 0;
    if (arrival && arrival->fiber && arrival->storing != delivery) {
        delivery->delay_ns = ROOM_NS;
    } else if (delivery->kind == GF_MOVE_BEGIN) {
        delivery->answer = OUTDATED;
        if (arrival &&
            (is_same_move ? arrival->attempt >= delivery->attempt : arrival->move > delivery->move))
            return;
        if (arrival)
            arrival_drop(worker, arrival);
        arrival_create(worker, delivery);
        delivery->answer = STORED;
    } else if (!is_same_move || arrival->attempt != delivery->attempt || arrival->is_complete) {
        delivery->answer = OUTDATED;
    } else {
        slice_store(worker, arrival, delivery);
        if (delivery->answer && delivery->answer[0] != '+') {
            worker->nodes->has_refused = true;
            arrival_drop(worker, arrival);
        } else if (delivery->answer && delivery->kind == GF_MOVE_END) {
            arrival->is_complete = true;
            clock_catch_up(worker, delivery->wall_us);
        }
    }
}

struct gf_preview_keys gf_move_in_preview(const struct gf_worker *worker, uint16_t partition)
{
    const struct arrival *arrival = arrival_find(worker, partition);

    if (!arrival)
        return (struct gf_preview_keys){0};
    return (struct gf_preview_keys){arrival->databases[0], arrival->fiber != NULL};
}

bool gf_move_in_adopt(struct gf_worker *worker, struct gf_partition *partition, uint64_t move)
{
    struct arrival *arrival = arrival_find(worker, partition->id);

    if (!arrival || arrival->move != move || !arrival->is_complete)
        return false;
    for (uint32_t db = 0; db < partition->databases_count; db++) {
        struct gf_keyspace *empty = partition->databases[db];

        partition->databases[db] = arrival->databases[db];
        arrival->databases[db] = empty;
    }
    arrival_drop(worker, arrival);
    return true;
}

void gf_move_in_look(struct gf_worker *worker)
{
    const struct gf_directory *directory = worker->directory;
    const struct gf_list *list = &worker->nodes->arrivals;

    for (struct gf_link *link = gf_list_peek_front(list), *next; link; link = next) {
        struct arrival *arrival = gf_container(link, struct arrival, link);
        const struct gf_map_partition *it = &directory->map.partitions[arrival->partition->id];

        next = gf_list_next(list, link);
        if (directory->map.version >= arrival->move && it->move != arrival->move &&
            !(it->came_by == arrival->move && it->owner == directory->self) && !arrival->fiber &&
            !gf_locks_is_away(&worker->locks, arrival->partition->id))
            arrival_drop(worker, arrival);
    }
}

void gf_move_in_stop(struct gf_worker *worker)
{
    struct gf_link *link;

    while ((link = gf_list_peek_front(&worker->nodes->arrivals)))
        arrival_drop(worker, gf_container(link, struct arrival, link));
}

/* ---- on the circuit's core ------------------------------------------------------------------- */

static void delivery_send(struct gf_timer *timer)
{
    struct delivery *delivery = gf_container(timer, struct delivery, timer);
    struct gf_worker *worker = delivery->conn->worker;

    gf_partition_task_start(worker, &delivery->task,
                            worker->server->router.owners[delivery->partition]);
}

static void delivery_done(struct gf_worker *worker, struct gf_partition_task *task)
{
    struct delivery *delivery = gf_container(task, struct delivery, task);

    if (!delivery->answer) {
        gf_timer_start(worker->core, &delivery->timer, delivery->delay_ns);
        return;
    }
    worker->nodes->busy_count--;
    gf_served_answer(delivery->conn, gf_bytes_of(delivery->answer));
    gf_free(GF_MEMORY_BUFFERS, delivery);
}

void gf_move_in_receive(struct gf_conn *conn, const struct gf_bytes *words, uint32_t count)
{
    const struct gf_router *router = &conn->worker->server->router;
    struct delivery head = {
        .task = {.partitions_count = 1, .run = delivery_run, .done = delivery_done},
        .conn = conn,
        .timer.fired = delivery_send};
    struct delivery *delivery;
    uint64_t partition;

    if (count != 7 || !gf_bytes_parse_u64(words[1], &head.kind) ||
        !gf_bytes_parse_u64(words[2], &partition) || partition >= router->partitions_count ||
        !gf_bytes_parse_u64(words[3], &head.move) || !gf_bytes_parse_u64(words[4], &head.attempt) ||
        !gf_bytes_parse_u64(words[5], &head.wall_us)) {
        gf_served_refuse(conn);
        return;
    }
    delivery = gf_alloc(GF_MEMORY_BUFFERS, sizeof(*delivery) + words[6].size);
    *delivery = head;
    delivery->partition = (uint16_t)partition;
    delivery->task.partitions = &delivery->partition;
    delivery->size = words[6].size;
    memcpy(delivery->records, words[6].data, words[6].size);
    gf_served_defer(conn);
    conn->worker->nodes->busy_count++;
    delivery_send(&delivery->timer);
}
