/* Finds the keys of a partition that is about to be served here. See preview.h. */
#include "shards/cluster/ownership/preview.h"

#include "core/alloc.h"
#include "shards/base/placement/directory.h"
#include "shards/cluster/ownership/move_in.h"
#include "shards/cluster/ownership/ownership.h"
#include "shards/cluster/ownership/state.h"
#include "shards/cluster/transport/served.h"
#include "shards/execution/transactions/partition_task.h"
#include "shards/server.h"
#include "shards/storage/log/serving.h"
#include "shards/storage/memory/eviction.h"
#include "shards/storage/memory/reclaim.h"
#include "shards/storage/memory/shortage.h"
#include "shards/worker.h"

struct question {
    struct gf_partition_task task; /* first */
    struct gf_conn *conn;          /* pinned */
    uint16_t partition;
    uint64_t move;
    bool is_indexed;
};

static bool is_coming(const struct gf_directory *directory, uint16_t partition, uint64_t move)
{
    const struct gf_map_partition *it = &directory->map.partitions[partition];

    return (it->move == move && it->target == directory->self) ||
           (it->came_by == move && it->owner == directory->self);
}

struct gf_preview_keys gf_preview_keys(const struct gf_worker *worker, uint16_t partition)
{
    uint64_t move = worker->nodes ? worker->nodes->previews[partition].move : 0;

    if (move == 0 || worker->nodes->previews[partition].is_refused ||
        !is_coming(worker->directory, partition, move))
        return (struct gf_preview_keys){0};
    if (!worker->nodes->copies)
        return gf_move_in_preview(worker, partition);
    if (worker->durable.serving->partitions[partition].state != GF_SERVING_FOLLOWED)
        return (struct gf_preview_keys){0};
    return (struct gf_preview_keys){worker->replay.partitions[partition]->databases[0],
                                    !gf_serving_followed(worker, partition)};
}

bool gf_preview_may_exist(const struct gf_worker *worker)
{
    return !worker->nodes->is_at_rest;
}

uint64_t gf_preview_owed_size(const struct gf_worker *worker)
{
    uint64_t size = 0;

    for (uint32_t i = 0; i < worker->owned_count && gf_preview_may_exist(worker); i++)
        size += worker->nodes->previews[worker->owned[i]].owed_size;
    return size;
}

static bool may_evict(const struct gf_worker *worker)
{
    return worker->settings.maxmemory_policy != GF_NOEVICTION &&
           (gf_eviction_takes_all(worker) || gf_pressure_has_keys(worker->server) ||
            gf_shortage_has_keys(worker));
}

bool gf_preview_lacks_room(struct gf_worker *worker)
{
    return !may_evict(worker) && gf_move_in_would_fill(worker, gf_preview_owed_size(worker) +
                                                                   worker->nodes->others_owed_size);
}

/* With copies. Memory that is being freed may be enough, so the owner waits for that. Once the map
 * has given the partition to this node, it is too late. */
static void room_look(struct gf_worker *worker, uint16_t partition, struct gf_preview *preview)
{
    if (worker->directory->map.partitions[partition].move != preview->move ||
        !gf_preview_keys(worker, partition).keyspace || !gf_preview_lacks_room(worker))
        return;
    preview->is_indexed = false;
    if (gf_reclaim_is_pending(worker->server))
        return;
    preview->is_refused = worker->nodes->has_refused = true;
    gf_incident_log(
        worker, GF_INCIDENT_PEER,
        "cluster: this node refuses partition %u: it has no memory to index it, and may not evict",
        partition);
}

void gf_preview_report(struct gf_worker *worker, uint16_t partition,
                       struct gf_preview_report report)
{
    struct gf_preview *preview = &worker->nodes->previews[partition];

    preview->is_indexed = report.is_indexed && !preview->is_refused;
    if (worker->directory->states[partition] == GF_PARTITION_SERVED)
        *preview = (struct gf_preview){0};
    preview->owed_size = report.owed_size;
    if (worker->nodes->copies && report.has_documents)
        room_look(worker, partition, preview);
}

/* The map that begins the move may not be here yet. */
static void question_run(struct gf_worker *worker, struct gf_partition_task *task)
{
    struct question *question = gf_container(task, struct question, task);
    struct gf_preview *preview = &worker->nodes->previews[question->partition];

    if (worker->nodes->has_left || worker->directory->self == GF_NO_NODE ||
        !is_coming(worker->directory, question->partition, question->move))
        return;
    if (preview->move != question->move)
        *preview = (struct gf_preview){.move = question->move};
    question->is_indexed = preview->is_indexed;
    gf_ownership_poke(worker);
}

static void question_done(struct gf_worker *worker, struct gf_partition_task *task)
{
    struct question *question = gf_container(task, struct question, task);

    worker->nodes->busy_count--;
    gf_served_answer(question->conn, gf_bytes_of(question->is_indexed ? ":1\r\n" : ":0\r\n"));
    gf_free(GF_MEMORY_OTHER, question);
}

void gf_preview_answer(struct gf_conn *conn, const struct gf_bytes *words, uint32_t count)
{
    const struct gf_router *router = &conn->worker->server->router;
    struct question *question;
    uint64_t partition, move;

    if (count != 3 || !gf_bytes_parse_u64(words[1], &partition) ||
        partition >= router->partitions_count || !gf_bytes_parse_u64(words[2], &move)) {
        gf_served_refuse(conn);
        return;
    }
    question = gf_alloc(GF_MEMORY_OTHER, sizeof(*question));
    *question = (struct question){.task = {.partitions = &question->partition,
                                           .partitions_count = 1,
                                           .run = question_run,
                                           .done = question_done},
                                  .conn = conn,
                                  .partition = (uint16_t)partition,
                                  .move = move};
    gf_served_defer(conn);
    conn->worker->nodes->busy_count++;
    gf_partition_task_start(conn->worker, &question->task, router->owners[partition]);
}
