/* Counts the buffers of clients, and closes the largest. See client_memory.h. */
#include "shards/execution/clients/client_memory.h"

#include "core/core.h"
#include "shards/base/stats/bounds.h"
#include "shards/execution/clients/conn.h"
#include "shards/execution/clients/conn_log.h"
#include "shards/server.h"
#include "shards/worker.h"

#define RECOUNT_NS 10000000u
#define LIMIT_MIN (128u << 10) /* as in Redis: a client must be able to correct a tiny limit */
#define ALIKE_PART 8           /* clients within this part of the largest are closed in any order */
#define WINDOW_MIN 16u         /* requests in flight */
#define WINDOW_SIZE (256u << 10) /* bytes of their replies, beyond that number */

static bool may_close(const struct gf_conn *conn)
{
    return conn->state <= GF_CONN_DRAINING && !conn->session.no_evict;
}

/* The buffers of a closed connection are about to be freed. */
static size_t held_size(const struct gf_conn *conn)
{
    if (conn->state > GF_CONN_DRAINING || conn->worker->maxmemory.clients_limit == 0)
        return 0;
    return conn->in.size + gf_chain_size(&conn->out) + gf_chain_size(&conn->leaving) +
           conn->worker->conn_hooks->queued_size(conn);
}

static void book(struct gf_conn *conn, size_t size)
{
    struct gf_client_memory *memory = &conn->worker->client_memory;

    if (conn->counted_size == 0 && size > 0)
        gf_list_push_back(&memory->conns, &conn->counted_link);
    else if (conn->counted_size > 0 && size == 0)
        gf_list_remove(&conn->counted_link);
    gf_figure_store(&memory->size, gf_figure_load(&memory->size) - conn->counted_size + size);
    conn->counted_size = size;
}

/* The size from which a client of this node is to be closed; SIZE_MAX while all of them fit. */
static size_t victim_size_min(const struct gf_worker *worker)
{
    const struct gf_server *server = worker->server;
    size_t largest_size = 0;
    size_t size = 0;

    for (uint16_t core = 0; core < server->cores_count; core++) {
        const struct gf_client_memory *memory = &server->workers[core].client_memory;
        size_t candidate = gf_figure_load(&memory->largest_size);

        size += gf_figure_load(&memory->size);
        largest_size = candidate > largest_size ? candidate : largest_size;
    }
    if (size <= worker->maxmemory.clients_limit || largest_size == 0)
        return SIZE_MAX;
    return largest_size - largest_size / ALIKE_PART;
}

static bool is_victim(const struct gf_conn *conn)
{
    return conn->counted_size > 0 && may_close(conn) &&
           conn->counted_size >= victim_size_min(conn->worker);
}

static void evict(struct gf_conn *conn)
{
    conn->worker->counters.clients_evicted++;
    book(conn, 0);
    gf_conn_cut_off(conn, GF_INCIDENT_CUT_OFF, "all clients together are over maxmemory-clients");
}

static void recount(struct gf_client_memory *memory)
{
    struct gf_link *link = gf_list_peek_front(&memory->conns);
    size_t largest_size = 0;

    while (link) {
        struct gf_conn *conn = gf_container(link, struct gf_conn, counted_link);

        link = gf_list_next(&memory->conns, link);
        book(conn, held_size(conn));
        if (may_close(conn) && conn->counted_size > largest_size)
            largest_size = conn->counted_size;
    }
    gf_figure_store(&memory->largest_size, largest_size);
}

/* Returns whether it closed any. */
static bool evict_largest(struct gf_worker *worker)
{
    const struct gf_list *conns = &worker->client_memory.conns;
    struct gf_link *link = gf_list_peek_front(conns);
    size_t size_min = victim_size_min(worker);
    bool has_evicted = false;

    while (link && size_min != SIZE_MAX) {
        struct gf_conn *conn = gf_container(link, struct gf_conn, counted_link);

        link = gf_list_next(conns, link);
        if (!may_close(conn) || conn->counted_size < size_min)
            continue;
        evict(conn);
        has_evicted = true;
        size_min = victim_size_min(worker);
    }
    return has_evicted;
}

static void recount_fired(struct gf_timer *timer)
{
    struct gf_worker *worker = gf_container(timer, struct gf_worker, client_memory.recount);

    do
        recount(&worker->client_memory);
    while (evict_largest(worker));
    if (!gf_list_empty(&worker->client_memory.conns))
        gf_timer_start(worker->core, timer, RECOUNT_NS);
}

void gf_client_memory_count(struct gf_conn *conn)
{
    struct gf_client_memory *memory = &conn->worker->client_memory;

    if (GF_LIKELY(conn->worker->maxmemory.clients_limit == 0))
        return;
    book(conn, held_size(conn));
    if (conn->counted_size == 0)
        return;
    if (gf_timer_is_idle(&memory->recount))
        gf_timer_start(conn->worker->core, &memory->recount, RECOUNT_NS);
    if (may_close(conn) && conn->counted_size > gf_figure_load(&memory->largest_size))
        gf_figure_store(&memory->largest_size, conn->counted_size);
}

bool gf_client_memory_enforce(struct gf_conn *conn)
{
    struct gf_client_memory *memory = &conn->worker->client_memory;

    gf_client_memory_count(conn);
    if (!is_victim(conn))
        return false;
    recount(memory); /* the others may have sent their output since */
    if (!is_victim(conn))
        return false;
    evict(conn);
    recount(memory);
    return true;
}

void gf_client_memory_reset_window(struct gf_conn *conn)
{
    conn->requests_max =
        conn->worker->maxmemory.clients_limit != 0 ? WINDOW_MIN : GF_CONN_REQUESTS_MAX;
}

void gf_client_memory_fit_window(struct gf_conn *conn, size_t reply_size)
{
    size_t fitting = WINDOW_SIZE / (reply_size + 1);

    if (fitting < conn->requests_max)
        conn->requests_max = fitting > WINDOW_MIN ? (uint32_t)fitting : WINDOW_MIN;
    else if (conn->requests_max < GF_CONN_REQUESTS_MAX)
        conn->requests_max++;
}

void gf_client_memory_forget(struct gf_conn *conn)
{
    book(conn, 0);
}

void gf_client_memory_apply(struct gf_worker *worker)
{
    uint64_t limit = gf_settings_clients_size(&worker->settings);
    struct gf_link *link = gf_list_peek_front(&worker->conns);
    bool is_switched = (limit > 0) != (worker->maxmemory.clients_limit > 0);

    worker->maxmemory.clients_limit = limit > 0 && limit < LIMIT_MIN ? LIMIT_MIN : limit;
    for (; link && is_switched; link = gf_list_next(&worker->conns, link)) {
        gf_client_memory_reset_window(gf_container(link, struct gf_conn, link));
        gf_client_memory_count(gf_container(link, struct gf_conn, link));
    }
}

void gf_client_memory_init(struct gf_worker *worker)
{
    gf_list_init(&worker->client_memory.conns);
    worker->client_memory.recount.fired = recount_fired;
}
