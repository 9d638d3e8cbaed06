/* What a command knows of its connection. */
#pragma once

#include "shards/base/partitions/caller.h"
#include "shards/execution/clients/conn.h"

/* gf_conn_caller - of the next command of a connection, whose home is `core`. */
static inline struct gf_caller gf_conn_caller(const struct gf_conn *conn, uint16_t core)
{
    return (struct gf_caller){
        .client = conn->session.id,
        .db = conn->session.db,
        .core = core,
        .resp = conn->session.resp,
        .budget = gf_conn_budget(conn),
        .no_touch = conn->session.no_touch,
        .imports = conn->session.imports,
        .hasty = conn->session.hasty,
        .tracks = conn->tracks,
        .one_core = gf_conn_sees_one_core(conn),
        .is_followed = conn->order.is_followed,
    };
}
