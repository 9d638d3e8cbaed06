/* What is known about a client: its names, addresses, age and idle time. */
#include <string.h>

#include "core/alloc.h"
#include "core/core.h"
#include "shards/base/placement/client_ids.h"
#include "shards/base/placement/directory.h"
#include "shards/execution/clients/conn.h"
#include "shards/worker.h"

void gf_session_deinit(struct gf_session *session)
{
    gf_free(GF_MEMORY_OTHER, session->name);
    gf_free(GF_MEMORY_OTHER, session->library_name);
    gf_free(GF_MEMORY_OTHER, session->library_version);
    gf_free(GF_MEMORY_OTHER, session->peer);
    gf_free(GF_MEMORY_OTHER, session->local);
    session->peer = NULL;
    session->local = NULL;
    session->name = NULL;
    session->library_name = NULL;
    session->library_version = NULL;
}

uint64_t gf_conn_turn_ms(const struct gf_worker *worker)
{
    return worker->core->now_ns / 1000000u;
}

/* The turn of a core that it came from may have begun after this one's. */
static uint64_t conn_since_ms(const struct gf_conn *conn, uint64_t then_ms)
{
    uint64_t now_ms = gf_conn_turn_ms(conn->worker);

    return now_ms > then_ms ? now_ms - then_ms : 0;
}

uint64_t gf_conn_age_ms(const struct gf_conn *conn)
{
    return conn_since_ms(conn, conn->session.created_ms);
}

uint64_t gf_conn_idle_ms(const struct gf_conn *conn)
{
    return conn_since_ms(conn, conn->session.active_ms);
}

bool gf_conn_is_own_circuit(const struct gf_conn *conn)
{
    const struct gf_directory *directory = conn->worker->directory;

    if (conn->session.is_step)
        return true;
    return conn->session.is_circuit && directory && directory->self != GF_NO_NODE &&
           gf_life_has_client(directory->map.nodes[directory->self].life, conn->session.id);
}

static char *address_copy(const struct gf_address *address)
{
    size_t size = strlen(address->text) + 1;
    char *copy = gf_alloc(GF_MEMORY_OTHER, size);

    memcpy(copy, address->text, size);
    return copy;
}

static void conn_find_addresses(struct gf_conn *conn)
{
    struct gf_driver *driver = conn->worker->core->driver;
    struct gf_address local;
    struct gf_address peer;

    if (conn->session.peer)
        return;
    driver->ops->addresses(driver, conn->handle, &local, &peer);
    conn->session.local = address_copy(&local);
    conn->session.peer = address_copy(&peer);
}

const char *gf_conn_peer(struct gf_conn *conn)
{
    conn_find_addresses(conn);
    return conn->session.peer;
}

const char *gf_conn_local(struct gf_conn *conn)
{
    conn_find_addresses(conn);
    return conn->session.local;
}
