/* Stores the parcels of a move. See move_in.h. */
#include "shards/nodes/move_in.h"

#include "core/alloc.h"
#include "modules/keyspace/pieces.h"
#include "shards/memory/background.h"
#include "shards/nodes/parcel.h"
#include "shards/nodes/state.h"
#include "shards/placement/directory.h"
#include "shards/placement/wire_format.h"
#include "shards/relay/served.h"
#include "shards/requests/execute.h"
#include "shards/requests/partition_task.h"
#include "shards/server.h"
#include "shards/worker.h"

#define WORK_PER_PARCEL 4u /* buckets: the tables grow as fast as they fill */
#define CLOCK_TIMEOUTS 2u  /* a sender's clock that is further ahead is taken to be wrong */

/* What one move has brought so far. */
struct arrival {
    struct gf_link link; /* gf_nodes.arrivals */
    struct gf_partition *partition;
    uint64_t move;
    uint64_t attempt;
    bool is_complete;
    bool has_draft;
    struct gf_piece_draft draft;     /* of the one value that comes in pieces */
    struct gf_keyspace *databases[]; /* owned; NULL until they are used */
};

/* One message on its way to the partition's core. */
struct delivery {
    struct gf_partition_task task; /* first */
    struct gf_conn *conn;          /* pinned */
    uint16_t partition;
    uint64_t kind, move, attempt, wall_us;
    const char *answer;
    size_t size;
    char parcels[];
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

static void arrival_drop(struct gf_worker *worker, struct arrival *arrival)
{
    for (uint32_t db = 0; db < arrival->partition->databases_count; db++) {
        if (arrival->databases[db])
            gf_partition_retire(arrival->partition, arrival->databases[db]);
    }
    draft_drop(worker, arrival);
    gf_list_remove(&arrival->link);
    gf_free(GF_MEMORY_OTHER, arrival);
    gf_background_poke(worker);
}

static void arrival_create(struct gf_worker *worker, const struct delivery *delivery)
{
    struct gf_partition *partition = worker->partitions[delivery->partition];
    struct arrival *arrival = gf_alloc_zero(
        GF_MEMORY_OTHER, sizeof(*arrival) + partition->databases_count * sizeof(void *));

    arrival->partition = partition;
    arrival->move = delivery->move;
    arrival->attempt = delivery->attempt;
    gf_list_push_back(&worker->nodes->arrivals, &arrival->link);
}

/* ---- on the partition's core ----------------------------------------------------------------- */

static bool piece_store(struct gf_worker *worker, struct arrival *arrival,
                        const struct gf_parcel *parcel, const struct gf_parcel_place *place)
{
    const struct gf_registry *registry = worker->plugins->registry;
    uint8_t id = parcel->bytes.size > 0 ? (uint8_t)parcel->bytes.data[0] : GF_TYPES_MAX;
    const struct gf_piece_type *type = gf_registry_pieces(registry, id);
    struct gf_loader loader = gf_loader_of(parcel->bytes);
    struct gf_value value;

    loader.hash_seed = worker->server->hash_seed;
    if (parcel->is_first) { /* its earlier state goes now, so that it is not here twice */
        draft_drop(worker, arrival);
        (void)gf_parcel_store(&(struct gf_parcel){.key = parcel->key}, place, NULL);
        gf_background_poke(worker);
    }
    if (!type || !(parcel->is_first || arrival->has_draft) ||
        !gf_piece_load(type, gf_registry_types(registry)[id]->name, &loader, parcel->is_last,
                       &arrival->draft))
        return false;
    arrival->has_draft = !parcel->is_last;
    if (!parcel->is_last)
        return true;
    value = arrival->draft.value;
    arrival->draft.value = (struct gf_value){0};
    return gf_parcel_store(parcel, place, &value);
}

static bool parcel_store(struct gf_worker *worker, struct arrival *arrival,
                         const struct gf_parcel *parcel)
{
    struct gf_keyspace **keyspace = &arrival->databases[parcel->db];
    struct gf_parcel_place place = {.now_ms = gf_core_now_ms(worker->core)};

    if (gf_router_partition(&worker->server->router, parcel->key) != arrival->partition->id)
        return false;
    if (!*keyspace)
        *keyspace = gf_keyspace_create(&arrival->partition->context);
    place.keyspace = *keyspace;
    (void)gf_keyspace_work_slice(*keyspace, WORK_PER_PARCEL);
    return parcel->kind == GF_PARCEL_PIECE ? piece_store(worker, arrival, parcel, &place)
                                           : gf_parcel_store(parcel, &place, NULL);
}

static const char *keys_store(struct gf_worker *worker, struct arrival *arrival,
                              const struct delivery *delivery)
{
    struct gf_loader loader = gf_loader_of((struct gf_bytes){delivery->parcels, delivery->size});
    struct gf_parcel parcel;

    if (!gf_worker_has_room(worker, delivery->size))
        return "-its target has no memory for it, and may not evict\r\n";
    while (!gf_loader_is_done(&loader)) {
        if (!gf_parcel_load(&loader, arrival->partition->databases_count, &parcel) ||
            !parcel_store(worker, arrival, &parcel))
            return "-its target cannot read a value; all nodes need the same modules\r\n";
    }
    return "+OK\r\n";
}

/* A key that clients have seen expire over there must not come back here. */
static void clock_catch_up(struct gf_worker *worker, uint64_t wall_us)
{
    if (wall_us <= worker->core->wall_us + gf_directory_timeouts_ns(worker, CLOCK_TIMEOUTS) / 1000)
        gf_core_raise_clock(worker->core, wall_us);
}

static void delivery_run(struct gf_worker *worker, struct gf_partition_task *task)
{
    struct delivery *delivery = gf_container(task, struct delivery, task);
    struct arrival *arrival = arrival_find(worker, delivery->partition);
    bool is_same_move = arrival && arrival->move == delivery->move;

    delivery->answer = "@0\r\n";
    if (delivery->kind == GF_MOVE_BEGIN) {
        if (arrival &&
            (is_same_move ? arrival->attempt >= delivery->attempt : arrival->move > delivery->move))
            return;
        if (arrival)
            arrival_drop(worker, arrival);
        arrival_create(worker, delivery);
        delivery->answer = "+OK\r\n";
    } else if (is_same_move && arrival->attempt == delivery->attempt && !arrival->is_complete) {
        delivery->answer = keys_store(worker, arrival, delivery);
        arrival->is_complete = delivery->kind == GF_MOVE_END;
        if (delivery->answer[0] != '+')
            arrival_drop(worker, arrival);
        else if (arrival->is_complete)
            clock_catch_up(worker, delivery->wall_us);
    }
}

void gf_move_in_adopt(struct gf_worker *worker, struct gf_partition *partition, uint64_t move)
{
    struct arrival *arrival = arrival_find(worker, partition->id);

    if (!arrival || arrival->move != move || !arrival->is_complete)
        return;
    for (uint32_t db = 0; db < partition->databases_count; db++) {
        struct gf_keyspace *empty = partition->databases[db];

        partition->databases[db] = arrival->databases[db];
        arrival->databases[db] = empty;
    }
    arrival_drop(worker, arrival);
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
            !(it->came_by == arrival->move && it->owner == directory->self) &&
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

static void delivery_done(struct gf_worker *worker, struct gf_partition_task *task)
{
    struct delivery *delivery = gf_container(task, struct delivery, task);

    (void)worker;
    gf_served_answer(delivery->conn, gf_bytes_of(delivery->answer));
    gf_free(GF_MEMORY_BUFFERS, delivery);
}

void gf_move_in_receive(struct gf_conn *conn, const struct gf_bytes *words, uint32_t count)
{
    const struct gf_router *router = &conn->worker->server->router;
    struct delivery head = {
        .task = {.partitions_count = 1, .run = delivery_run, .done = delivery_done}, .conn = conn};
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
    memcpy(delivery->parcels, words[6].data, words[6].size);
    gf_served_defer(conn);
    gf_partition_task_start(conn->worker, &delivery->task, router->owners[partition]);
}
