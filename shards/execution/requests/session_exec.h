/* What a session command (dispatch/session.h) runs in. */
#pragma once

#include <stdbool.h>

#include "core/list.h"
#include "modules/module.h"
#include "shards/base/stats/timing.h"

struct gf_conn;
struct gf_worker;

struct gf_session_exec {
    struct gf_exec exec;        /* keyspace is NULL */
    struct gf_conn *conn;       /* its reply is exec.reply */
    struct gf_worker *worker;   /* conn->worker */
    bool queued;                /* of a transaction: it waits for nothing */
    struct gf_timing_span span; /* since it began to run */
    bool books_itself;          /* set: it takes effect later, and enters the statistics then */
};

/* gf_session_of - of an exec that a GF_HOME command was given. */
static inline struct gf_session_exec *gf_session_of(struct gf_exec *x)
{
    return gf_container(x, struct gf_session_exec, exec);
}
