/* Admission: the checks that a command passes before it runs, whoever sent it.
 *
 * One table, gf_checks, has them all in order. A row says on which paths its check applies, and
 * what calls for it: a bit of gf_attention, or an oddity of the request. A check runs only when it
 * is called for. A request that calls for none may skip admission, as the hot path does. So a check
 * cannot hold on the slow path and be missed on the hot one.
 *
 * A queued command is admitted when it is queued. The checks of EXEC speak for the whole queue.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "modules/row.h"
#include "shards/base/partitions/attention.h"
#include "shards/execution/requests/hooks.h"

struct gf_ahead;
struct gf_conn;
struct gf_worker;

enum gf_path {
    GF_PATH_CLIENT = 1u << 0,   /* a client's command that runs now */
    GF_PATH_QUEUE = 1u << 1,    /* ... that is queued for EXEC */
    GF_PATH_EXEC = 1u << 2,     /* EXEC itself */
    GF_PATH_SENTINEL = 1u << 3, /* any command on sentinel-port */
    GF_PATH_SCRIPT = 1u << 4,   /* redis.call; the script's EVAL has come by another path */
};

/* What calls for a check while no bit of gf_attention is set. */
enum gf_oddity {
    GF_ODD_UNKNOWN = 1u << 0,   /* it has no row */
    GF_ODD_ARITY = 1u << 1,     /* it has too few words, or too many */
    GF_ODD_HOME = 1u << 2,      /* its row has GF_HOME */
    GF_ODD_CONTAINER = 1u << 3, /* a client has named a command that has subcommands */
    GF_ODD_SCRIPT = 1u << 4,    /* a script calls it; no call skips admission */
    GF_ODD_ALL_KEYS = 1u << 5,  /* its row has GF_ALL_KEYS */
};

/* The script that calls a command. */
struct gf_admission_script {
    struct gf_user *limits;            /* as gf_conn.limits */
    struct gf_permit_refusal *refusal; /* gets what they deny, for the caller to log */
    uint32_t db;
    bool read_only;
    bool has_begun;    /* it has written, or its transaction was admitted as a whole */
    bool lacks_memory; /* it began over maxmemory, and has not declared whether it may */
};

/* One request that is being admitted. Everything is borrowed. */
struct gf_admission {
    struct gf_conn *conn; /* NULL for a script's call: the script may run on another core */
    struct gf_worker *worker;
    const struct gf_command *command;   /* the row that runs; NULL if unknown */
    const struct gf_command *container; /* the row that a client named, if it has subcommands */
    const struct gf_bytes *words;
    uint32_t words_count;
    struct gf_reply *reply;            /* where a refusal is written */
    bool queued;                       /* EXEC runs the command */
    struct gf_admission_script script; /* without a connection */
};

struct gf_check {
    enum gf_admission_verdict (*run)(struct gf_admission *a);
    uint32_t paths;     /* enum gf_path */
    uint32_t attention; /* enum gf_attention, of the worker or the connection */
    uint32_t oddities;  /* enum gf_oddity */
};

extern const struct gf_check gf_checks[];
extern const uint32_t gf_checks_count;

/* gf_admit - a request of a connection. */
enum gf_admission_verdict gf_admit(struct gf_admission *a);

/* gf_admit_call - a script's call, which never waits. false: `reply` has the error. */
bool gf_admit_call(struct gf_admission *a);

/* gf_admit_user - the request calls for no check but that of its user, and passes it. Most clients
 * in production have such limits, so they stay on the hot path. */
bool gf_admit_user(const struct gf_conn *conn, const struct gf_ahead *ahead,
                   const struct gf_bytes *words);
