/* Watched keys: partition tasks register them, and EXEC compares them. See watch.h. */
#include "shards/execution/transactions/watch.h"

#include <string.h>

#include "core/alloc.h"
#include "core/assert.h"
#include "core/core.h"
#include "core/hash.h"
#include "modules/keyspace/stub.h"
#include "shards/execution/clients/conn.h"
#include "shards/execution/requests/answer.h"
#include "shards/execution/requests/session_exec.h"
#include "shards/execution/transactions/partition_task.h"
#include "shards/server.h"
#include "shards/worker.h"

/* WATCH under way: done when all cores have been asked. */
struct watch_job {
    struct gf_conn *conn; /* pinned */
    const struct gf_command *command;
    uint32_t waiting;     /* tasks, and one while they are being started */
    bool held;            /* the connection is, for this */
    bool discard;         /* CLIENT REPLY says: nobody wants the answer */
    struct gf_list added; /* gf_watch.link */
};

/* Keys of one core, on their way to be watched or not to be. */
struct watch_task {
    struct gf_partition_task base; /* first */
    struct watch_job *job;         /* NULL: they are dropped */
    struct gf_watch **watches;     /* in this block, as partitions and hashes */
    uint32_t count;
};

static struct gf_watch *watch_of(struct gf_link *link)
{
    return gf_container(link, struct gf_watch, link);
}

/* ---- at the partition ---------------------------------------------------------------------- */

static void sink_count(struct gf_worker *worker, int by)
{
    struct gf_watch_sink *watch = &worker->watch;

    watch->count += (uint32_t)by;
    gf_events_want(&worker->events, &watch->sink, watch->count > 0 ? GF_EVENT_CHANGED : 0);
}

static bool key_is_there(struct gf_worker *worker, struct gf_partition *partition,
                         const struct gf_watch *watch)
{
    const struct gf_keyspace *keyspace = partition->databases[watch->db];

    return keyspace && gf_keyspace_peek_key(keyspace, watch->hash, watch->key,
                                            gf_core_now_ms(worker->core)) != NULL;
}

static void partition_watch(struct gf_worker *worker, struct gf_watch *watch)
{
    struct gf_partition *partition = worker->partitions[watch->partition];
    struct gf_key_node *found;

    gf_core_assert_here(partition->owner);
    found = gf_key_table_find(&partition->watched, watch->db, watch->hash, watch->key);
    if (!found) {
        found = gf_key_node_create(sizeof(struct gf_watched), watch->db, watch->hash, watch->key);
        gf_key_table_add(&partition->watched, found);
        sink_count(worker, 1);
    }
    watch->watched = gf_container(found, struct gf_watched, node);
    watch->watched->watchers++;
    watch->version = watch->watched->version;
    watch->present = key_is_there(worker, partition, watch);
}

static void partition_unwatch(struct gf_worker *worker, struct gf_watch *watch)
{
    struct gf_partition *partition = worker->partitions[watch->partition];
    struct gf_watched *watched = watch->watched;

    gf_core_assert_here(partition->owner);
    GF_ASSERT(watched->watchers > 0);
    watch->watched = NULL;
    if (--watched->watchers > 0)
        return;
    gf_key_table_remove(&partition->watched, &watched->node);
    gf_free(GF_MEMORY_OTHER, watched);
    sink_count(worker, -1);
}

bool gf_watch_holds(struct gf_worker *worker, const struct gf_list *watches)
{
    for (struct gf_link *link = gf_list_peek_front(watches); link;
         link = gf_list_next(watches, link)) {
        const struct gf_watch *watch = watch_of(link);
        struct gf_partition *partition = worker->partitions[watch->partition];

        gf_core_assert_here(partition->owner);
        if (watch->watched->version != watch->version ||
            key_is_there(worker, partition, watch) != watch->present)
            return false;
    }
    return true;
}

static void watch_take(struct gf_event_sink *sink, const struct gf_event *event)
{
    const struct gf_watch_sink *watch = gf_container(sink, struct gf_watch_sink, sink);
    const struct gf_worker *worker = watch->worker;
    const struct gf_server *server = worker->server;
    const struct gf_partition *partition;
    struct gf_key_node *found;

    if (!event->x)
        return; /* it went by itself: see the header */
    partition = worker->partitions[gf_router_partition(&server->router, event->key)];
    if (partition->watched.count == 0)
        return;
    found = gf_key_table_find(&partition->watched, event->db,
                              gf_keyspace_hash(server->hash_seed, event->key), event->key);
    if (found)
        gf_container(found, struct gf_watched, node)->version++;
}

/* What a walk over the watched keys of a partition needs to know. */
struct swap {
    const struct gf_partition *partition;
    uint32_t a;
    uint32_t b;
    uint64_t now_ms;
};

static void watched_swap(void *context, struct gf_key_node *node)
{
    const struct swap *swap = context;
    uint32_t dbs[] = {swap->a, swap->b};

    if (node->db != swap->a && node->db != swap->b)
        return;
    for (uint32_t i = 0; i < 2; i++) {
        const struct gf_keyspace *keyspace = swap->partition->databases[dbs[i]];

        if (keyspace && gf_keyspace_peek_key(keyspace, node->named.hash, node->key, swap->now_ms)) {
            gf_container(node, struct gf_watched, node)->version++;
            return;
        }
    }
}

static void watch_swapped(struct gf_event_sink *sink, struct gf_partition *partition, uint32_t a,
                          uint32_t b)
{
    const struct gf_watch_sink *watch = gf_container(sink, struct gf_watch_sink, sink);
    struct swap swap = {
        .partition = partition, .a = a, .b = b, .now_ms = gf_core_now_ms(watch->worker->core)};

    gf_key_table_visit(&partition->watched, watched_swap, &swap);
}

void gf_watch_init(struct gf_worker *worker)
{
    worker->watch = (struct gf_watch_sink){
        .worker = worker,
        .sink = {.wanted_lent = GF_EVENT_CHANGED, .take = watch_take, .swapped = watch_swapped},
    };
    gf_events_add(&worker->events, &worker->watch.sink);
}

void gf_watch_deinit(struct gf_worker *worker)
{
    GF_ASSERT(worker->watch.count == 0);
    gf_name_table_deinit(&worker->watch.watches);
    gf_events_remove(&worker->events, &worker->watch.sink);
}

/* ---- tasks --------------------------------------------------------------------------------- */

static void task_run(struct gf_worker *worker, struct gf_partition_task *base)
{
    struct watch_task *task = gf_container(base, struct watch_task, base);

    for (uint32_t i = 0; i < task->count; i++) {
        if (task->job)
            partition_watch(worker, task->watches[i]);
        else
            partition_unwatch(worker, task->watches[i]);
    }
}

static void job_done(struct watch_job *job)
{
    struct gf_conn *conn = job->conn;
    bool reads = conn->state == GF_CONN_OPEN || conn->state == GF_CONN_DRAINING;
    bool discard = conn->reply.discard;

    gf_list_splice_back(&conn->watches, &job->added);
    if (conn->state != GF_CONN_OPEN)
        gf_watch_forget(conn);
    if (reads) {
        conn->reply.discard = job->discard;
        gf_reply_ok(&conn->reply);
        if (job->held) {
            gf_answer_end(conn, job->command);
            gf_conn_flush_later(conn);
        }
        conn->reply.discard = discard;
    }
    if (job->held)
        gf_conn_release(conn);
    gf_free(GF_MEMORY_OTHER, job);
    gf_conn_unpin(conn);
}

static void task_done(struct gf_worker *worker, struct gf_partition_task *base)
{
    struct watch_task *task = gf_container(base, struct watch_task, base);
    struct watch_job *job = task->job;

    (void)worker;
    for (uint32_t i = 0; !job && i < task->count; i++)
        gf_free(GF_MEMORY_OTHER, task->watches[i]);
    gf_free(GF_MEMORY_OTHER, task);
    if (job && --job->waiting == 0)
        job_done(job);
}

static uint32_t count_of_core(const struct gf_worker *worker, const struct gf_list *watches,
                              uint16_t core)
{
    const uint16_t *owners = worker->server->router.owners;
    uint32_t count = 0;

    for (struct gf_link *link = gf_list_peek_front(watches); link;
         link = gf_list_next(watches, link))
        count += owners[watch_of(link)->partition] == core;
    return count;
}

/* One task with all of the list's watches of one core. They stay in the list of a job; others are
 * taken out. */
static void task_start(struct gf_worker *worker, struct gf_list *watches, uint16_t core,
                       struct watch_job *job)
{
    const uint16_t *owners = worker->server->router.owners;
    uint32_t count = count_of_core(worker, watches, core);
    struct gf_link *link = gf_list_peek_front(watches);
    struct watch_task *task;
    uint16_t *partitions;
    uint64_t *hashes;

    if (count == 0)
        return;
    task =
        gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*task) + count * sizeof(*task->watches) +
                                           count * sizeof(*hashes) + count * sizeof(*partitions));
    task->watches = (struct gf_watch **)(void *)(task + 1);
    hashes = (uint64_t *)(void *)(task->watches + count);
    partitions = (uint16_t *)(void *)(hashes + count);
    task->job = job;
    while (link) {
        struct gf_watch *watch = watch_of(link);

        link = gf_list_next(watches, link);
        if (owners[watch->partition] != core)
            continue;
        if (!job) {
            gf_list_remove(&watch->link);
            gf_name_table_remove(&worker->watch.watches, &watch->named);
        }
        partitions[task->count] = watch->partition;
        hashes[task->count] = watch->hash;
        task->watches[task->count++] = watch;
    }
    task->base.partitions = partitions;
    task->base.hashes = hashes;
    task->base.partitions_count = count;
    task->base.run = task_run;
    task->base.done = task_done;
    if (job)
        job->waiting++;
    gf_partition_task_start(worker, &task->base, core);
}

void gf_watch_drop(struct gf_worker *worker, struct gf_list *watches)
{
    for (uint16_t core = 0; core < worker->core->count && !gf_list_empty(watches); core++)
        task_start(worker, watches, core, NULL);
    GF_ASSERT(gf_list_empty(watches));
}

/* The EXEC of a connection that drains may still need the watches on other nodes. */
void gf_watch_forget(struct gf_conn *conn)
{
    gf_watch_drop(conn->worker, &conn->watches);
    if (conn->remote && gf_conn_is_open(conn))
        conn->worker->request_hooks->unwatch(conn);
}

/* ---- WATCH --------------------------------------------------------------------------------- */

/* Enters the watch into the core's table. false: its list has that key already. */
static bool watch_enter(struct gf_worker *worker, struct gf_watch *wanted)
{
    const uint64_t place[] = {wanted->list, wanted->db};
    uint64_t hash = gf_hash64(place, sizeof(place), wanted->hash);
    struct gf_named *named = gf_name_table_find(&worker->watch.watches, hash);

    for (; named; named = gf_name_table_next(named)) {
        const struct gf_watch *watch = gf_container(named, struct gf_watch, named);

        if (watch->list == wanted->list && watch->db == wanted->db &&
            gf_bytes_equal(watch->key, wanted->key))
            return false;
    }
    gf_name_table_add(&worker->watch.watches, &wanted->named, hash);
    return true;
}

static struct gf_watch *watch_create(const struct gf_worker *worker, uint32_t db,
                                     struct gf_bytes key)
{
    const struct gf_server *server = worker->server;
    struct gf_watch *watch = gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*watch) + key.size);
    char *copy = (char *)(watch + 1);

    if (key.size > 0)
        memcpy(copy, key.data, key.size);
    watch->key = (struct gf_bytes){.data = copy, .size = key.size};
    watch->db = db;
    watch->hash = gf_keyspace_hash(server->hash_seed, key);
    watch->partition = (uint16_t)gf_router_partition(&server->router, key);
    return watch;
}

void gf_watch_add(struct gf_exec *x)
{
    struct gf_session_exec *session = gf_session_of(x);
    struct gf_worker *worker = session->worker;
    struct gf_conn *conn = session->conn;
    struct watch_job *job = gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*job));
    struct gf_link *first = gf_list_peek_front(&conn->watches);
    uint64_t list = first ? watch_of(first)->list : ++worker->watch.lists;

    job->conn = conn;
    job->command = x->command;
    job->discard = conn->reply.discard;
    job->waiting = 1;
    gf_list_init(&job->added);
    for (uint32_t i = 1; i < x->args->count; i++) {
        struct gf_watch *watch = watch_create(worker, x->db, x->args->words[i]);

        watch->list = list;
        if (watch_enter(worker, watch))
            gf_list_push_back(&job->added, &watch->link);
        else
            gf_free(GF_MEMORY_OTHER, watch);
    }
    gf_conn_pin(conn);
    for (uint16_t core = 0; core < worker->core->count; core++)
        task_start(worker, &job->added, core, job);
    if (--job->waiting == 0) {
        job_done(job);
        return;
    }
    job->held = true;
    gf_conn_hold(conn);
}
