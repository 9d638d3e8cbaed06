/* The checks of admission, and their table. The first check that objects decides.
 *
 * A check relies on its row, and does not test again what has called for it.
 */
#include "shards/execution/dispatch/admission.h"

#include <string.h>

#include "core/assert.h"
#include "modules/registry.h"
#include "modules/trait.h"
#include "shards/base/partitions/release.h"
#include "shards/execution/clients/auth.h"
#include "shards/execution/clients/conn_log.h"
#include "shards/execution/clients/pause.h"
#include "shards/execution/clients/permit.h"
#include "shards/execution/dispatch/hints_mode.h"
#include "shards/execution/dispatch/script_mode.h"
#include "shards/execution/dispatch/sentinel_mode.h"
#include "shards/execution/dispatch/source_check.h"
#include "shards/execution/dispatch/subscriber_mode.h"
#include "shards/execution/requests/request.h"
#include "shards/execution/requests/words.h"
#include "shards/execution/run/execute.h"
#include "shards/execution/run/source_mode.h"
#include "shards/execution/transactions/transaction.h"
#include "shards/storage/log/cut.h"
#include "shards/storage/memory/headroom.h"
#include "shards/worker.h"

static enum gf_admission_verdict check_known(struct gf_admission *a)
{
    if (!a->conn) {
        gf_reply_error(a->reply, GF_MSG_SCRIPT_UNKNOWN_COMMAND);
    } else if (a->container) {
        char name[64];
        const struct gf_registry *registry = a->worker->plugins->registry;
        uint32_t id = gf_registry_row_id(registry, a->container);

        /* Redis says the container's name in upper case here. */
        size_t size = gf_registry_row_name(registry, id, name);

        for (size_t i = 0; i < size; i++)
            name[i] = (char)(name[i] >= 'a' && name[i] <= 'z' ? name[i] - 32 : name[i]);
        gf_reply_error_format(a->reply, GF_MSG_UNKNOWN_SUBCOMMAND, a->words[1],
                              (struct gf_bytes){.data = name, .size = size});
    } else if (gf_bytes_is(a->words[0], "POST") || gf_bytes_is(a->words[0], "Host:")) {
        /* A browser was made to send an HTTP request here; its body may hold commands. */
        gf_conn_cut_off(a->conn, GF_INCIDENT_CUT_OFF, "it sent an HTTP request");
        return GF_ADMIT_LATER;
    } else {
        gf_reply_error_unknown(a->reply, a->words, a->words_count);
    }
    return GF_ADMIT_REFUSE;
}

static enum gf_admission_verdict check_arity(struct gf_admission *a)
{
    char name[64];
    const struct gf_registry *registry = a->worker->plugins->registry;
    size_t size;

    if (!a->conn) {
        gf_reply_error(a->reply, GF_MSG_SCRIPT_ARITY);
        return GF_ADMIT_REFUSE;
    }
    size = gf_registry_row_name(registry, gf_registry_row_id(registry, a->command), name);
    gf_reply_error_format(a->reply, GF_MSG_WRONG_ARITY,
                          (struct gf_bytes){.data = name, .size = size}, GF_BYTES(""));
    return GF_ADMIT_REFUSE;
}

static enum gf_admission_verdict check_authenticated(struct gf_admission *a)
{
    if (a->command->flags & GF_NO_AUTH)
        return GF_ADMIT_GO;
    gf_reply_error(a->reply, GF_MSG_NOAUTH);
    return GF_ADMIT_REFUSE;
}

/* DEBUG must be enabled, because it can stop the server. This check comes first, so that other
 * clients cannot find out which subcommands exist. */
static enum gf_admission_verdict check_debug(struct gf_admission *a)
{
    if (a->words_count < 2 || !gf_bytes_is(a->words[0], "DEBUG") ||
        gf_auth_allows(a->conn, a->conn->worker->settings.enable_debug_command))
        return GF_ADMIT_GO;
    gf_reply_error(a->reply, GF_MSG_DEBUG_NOT_ALLOWED);
    return GF_ADMIT_REFUSE;
}

/* Some clients take whoever knows this command for a Sentinel. */
static enum gf_admission_verdict check_sentinel(struct gf_admission *a)
{
    if (!gf_bytes_is(a->words[0], "SENTINEL") ||
        (gf_view_is_cluster(&a->worker->view) && a->worker->settings.sentinel_master_name[0]))
        return GF_ADMIT_GO;
    gf_reply_error_unknown(a->reply, a->words, a->words_count);
    return GF_ADMIT_REFUSE;
}

static bool lacks_cluster(const struct gf_worker *worker, const struct gf_command *command)
{
    const char *group = command->group; /* a module's command may have none */

    if (worker->settings.cluster_enabled || !group || strcmp(group, "cluster") != 0)
        return false;
    return !worker->layout.has_peers || !(command->traits & GF_ABOUT_REPLICAS);
}

/* Some clients take whoever answers CLUSTER NODES for a cluster, and use one database only. */
static enum gf_admission_verdict check_cluster(struct gf_admission *a)
{
    if (!lacks_cluster(a->worker, a->command))
        return GF_ADMIT_GO;
    gf_reply_error(a->reply, GF_MSG_CLUSTER_OFF);
    return GF_ADMIT_REFUSE;
}

/* A subscriber's answers and messages look alike in RESP2: it may do little else. */
static enum gf_admission_verdict check_subscribed(struct gf_admission *a)
{
    const struct gf_registry *registry = a->worker->plugins->registry;
    char name[64];
    size_t size;

    if (!gf_subscriber_mode_is_on(a->conn) || (a->command->traits & GF_SUBSCRIBER_OK))
        return GF_ADMIT_GO;
    if (a->conn->upstream && a->conn->requests_count > 0) {
        gf_conn_drain(a->conn); /* the leader may be about to end its subscriptions */
        return GF_ADMIT_LATER;
    }
    size = gf_registry_row_name(registry, gf_registry_row_id(registry, a->command), name);
    gf_reply_error_format(a->reply, GF_MSG_SUBSCRIBER_ONLY,
                          (struct gf_bytes){.data = name, .size = size}, GF_BYTES(""));
    return GF_ADMIT_REFUSE;
}

/* EXEC locks the watched keys, even if none of its commands has a key. */
static bool checks_watches(const struct gf_admission *a)
{
    return a->conn->transaction && gf_command_is_exec(a->command) &&
           !gf_list_empty(&a->conn->watches);
}

/* The log is still being read. Transactions are refused, because they may use any key. */
static enum gf_admission_verdict check_loading(struct gf_admission *a)
{
    if (!gf_loading_is_on(a->worker)) {
        a->worker->attention &= ~(uint32_t)GF_ATTENTION_LOADING;
        return GF_ADMIT_GO;
    }
    if (((a->command->flags & GF_LOADING_OK) && !checks_watches(a)) ||
        (!a->conn->transaction &&
         gf_loading_admits(a->worker, a->command, a->words, a->conn->limits != NULL)))
        return GF_ADMIT_GO;
    gf_reply_error(a->reply, GF_MSG_LOADING);
    return GF_ADMIT_REFUSE;
}

/* The command's flags. For EXEC, they include the flags of the queued commands. */
static uint32_t flags_of(const struct gf_admission *a)
{
    if (a->conn->transaction && gf_command_is_exec(a->command))
        return a->command->flags | a->conn->transaction->flags;
    return a->command->flags;
}

/* CLIENT PAUSE: the request waits; what pauses and what does not is pause.h's. */
static enum gf_admission_verdict check_paused(struct gf_admission *a)
{
    if (a->worker->pause.writes_only && !a->conn->transaction &&
        (a->command->traits & GF_RUNS_SCRIPT))
        return GF_ADMIT_GO; /* that depends on the script's flags */
    if (!gf_pause_applies(a->worker, a->command, flags_of(a)) ||
        gf_pause_spares(a->conn, a->command))
        return GF_ADMIT_GO;
    gf_pause_hold(a->conn);
    return GF_ADMIT_LATER;
}

/* Elsewhere, a write that gets past the gate is only queued in a transaction. */
static bool leads(const struct gf_admission *a)
{
    return a->worker->view.role == GF_ROLE_LEADER;
}

/* Far over maxmemory: a write is tried again after the background has evicted some more. */
static enum gf_admission_verdict check_memory(struct gf_admission *a)
{
    bool waits = (a->command->flags & GF_GROWS) && leads(a) &&
                 gf_maxmemory_delays(a->worker, a->conn->requests_count > 0);

    return waits ? GF_ADMIT_LATER : GF_ADMIT_GO;
}

static enum gf_admission_verdict check_backlog(struct gf_admission *a)
{
    if (!leads(a) || !a->worker->request_hooks->awaits_index(a))
        return GF_ADMIT_GO;
    gf_throttle_hold(a->conn);
    return GF_ADMIT_LATER;
}

/* Another node has answered QUEUED for it, so only the reply to EXEC can tell why it is refused. */
static bool was_queued_elsewhere(const struct gf_admission *a)
{
    return (gf_conn_is_tunnel(a->conn) || a->conn->session.is_circuit) &&
           gf_transaction_takes(a->conn, a->command);
}

/* A node sends these on its own for a client that it has checked: a refused MULTI would let the
 * commands run singly, and a relay may turn EVALSHA into EVAL. A script's calls are checked. */
static bool is_peers_doing(const struct gf_admission *a)
{
    if (!a->conn->session.from_peer)
        return false;
    return was_queued_elsewhere(a) ||
           (a->command->traits & (GF_BEGINS_TRANSACTION | GF_UNWATCHES)) ||
           (a->conn->session.is_circuit && (a->command->flags & GF_HOME));
}

/* The rules may have changed since the commands were queued. */
static bool queue_is_refused(struct gf_conn *conn, struct gf_permit_refusal *ret_refusal)
{
    uint32_t db = conn->session.db;

    for (uint32_t i = 0; i < conn->transaction->commands_count; i++) {
        const struct gf_queued *queued = &conn->transaction->commands[i];
        struct gf_rights_request request =
            gf_permit_request(conn->worker, queued->command, queued->words, queued->words_count);

        request.db = db;
        if (gf_permit_refuses(conn, request, ret_refusal))
            return true;
        db = gf_rights_db_after(&request);
    }
    return false;
}

static enum gf_admission_verdict check_user(struct gf_admission *a)
{
    struct gf_conn *conn = a->conn;
    struct gf_transaction *transaction = conn->transaction;
    struct gf_rights_request request =
        gf_permit_request_of(conn, a->command, a->words, a->words_count);
    struct gf_permit_refusal refusal;

    if (transaction)
        request.db = transaction->queue_db;
    if ((!is_peers_doing(a) && gf_permit_refuses(conn, request, &refusal)) ||
        (transaction && gf_command_is_exec(a->command) && queue_is_refused(conn, &refusal))) {
        gf_permit_reply(&refusal, a->reply);
        return GF_ADMIT_REFUSE;
    }
    if (transaction)
        transaction->queue_db = gf_rights_db_after(&request);
    return GF_ADMIT_GO;
}

static enum gf_admission_verdict check_scripts_user(struct gf_admission *a)
{
    struct gf_permit_refusal *refusal = a->script.refusal;

    if (!a->script.limits)
        return GF_ADMIT_GO;
    *refusal = (struct gf_permit_refusal){
        .request = gf_permit_request(a->worker, a->command, a->words, a->words_count),
        .user = gf_bytes_of(a->script.limits->name),
        .is_of_script = true,
    };
    refusal->request.db = a->script.db;
    refusal->denial = gf_rights_check(a->script.limits, &refusal->request);
    if (refusal->denial.reason == GF_DENIED_NOTHING)
        return GF_ADMIT_GO;
    gf_permit_reply(refusal, a->reply);
    return GF_ADMIT_REFUSE;
}

static enum gf_admission_verdict check_source(struct gf_admission *a)
{
    return a->conn && was_queued_elsewhere(a) ? GF_ADMIT_GO : gf_source_mode_check(a);
}

/* In a transaction, it is EXEC that runs a command. */
static bool runs_trait(const struct gf_admission *a, uint32_t trait)
{
    const struct gf_transaction *transaction = a->conn->transaction;

    if (!transaction)
        return a->command->traits & trait;
    if (!gf_command_is_exec(a->command))
        return false;
    for (uint32_t i = 0; i < transaction->commands_count; i++) {
        if (transaction->commands[i].command->traits & trait)
            return true;
    }
    return false;
}

/* Users can change for as long as the log takes FLUSHALL. A spread cluster keeps them with its map,
 * and a node's own edits wait for room. */
static bool users_lack_disk(const struct gf_admission *a)
{
    return runs_trait(a, GF_CHANGES_USERS) && a->worker->layout.logs_shared_state &&
           a->conn->session.user != GF_USER_UNCHECKED &&
           gf_durable_admits(a->worker, GF_WRITE | GF_ALL_KEYS) == GF_DURABLE_FULL;
}

/* A script that is alone waits for a backup's cut by itself (scripts/job.c). */
static uint32_t disk_flags_of(const struct gf_admission *a)
{
    const struct gf_transaction *transaction = a->conn->transaction;
    bool may_write = transaction && gf_command_is_exec(a->command) && transaction->has_scripts &&
                     (transaction->flags & GF_MAY_REPLICATE);

    return flags_of(a) | (may_write && gf_cut_holds(a->worker) ? GF_WRITE : 0);
}

/* The log must have room for what a write changes. */
static enum gf_admission_verdict check_disk(struct gf_admission *a)
{
    if (!leads(a) || was_queued_elsewhere(a))
        return GF_ADMIT_GO;
    switch (users_lack_disk(a) ? GF_DURABLE_FULL : gf_durable_admits(a->worker, disk_flags_of(a))) {
    case GF_DURABLE_GO:
        return GF_ADMIT_GO;
    case GF_DURABLE_LATER:
        gf_throttle_hold(a->conn);
        return GF_ADMIT_LATER;
    case GF_DURABLE_FULL:
        break;
    }
    gf_reply_error(a->reply, GF_MSG_DISK_FULL);
    return GF_ADMIT_REFUSE;
}

static bool reads_libraries(const struct gf_command *command)
{
    return (command->flags & GF_NOSCRIPT) && strcmp(command->group, "scripting") == 0 &&
           (strncmp(command->name, "FCALL", strlen("FCALL")) == 0 ||
            strcmp(command->name, "LIST") == 0 || strcmp(command->name, "DUMP") == 0);
}

/* Another client's EXEC has changed libraries, and a crash may still take that back. */
static enum gf_admission_verdict check_libraries(struct gf_admission *a)
{
    const struct gf_transaction *transaction = a->conn->transaction;
    bool is_exec = transaction && gf_command_is_exec(a->command);
    bool waits = reads_libraries(a->command);

    for (uint32_t i = 0; is_exec && i < transaction->commands_count; i++)
        waits |= reads_libraries(transaction->commands[i].command);
    if (!waits)
        return GF_ADMIT_GO;
    gf_throttle_hold(a->conn);
    return GF_ADMIT_LATER;
}

/* A monitor only watches: it may not use keys. */
static enum gf_admission_verdict check_monitoring(struct gf_admission *a)
{
    if (!(a->command->flags & (GF_READ | GF_WRITE)))
        return GF_ADMIT_GO;
    gf_reply_error(a->reply, GF_MSG_MONITOR_KEYS);
    return GF_ADMIT_REFUSE;
}

/* Some commands are not allowed in a transaction, and the queue must fit under maxmemory. */
static enum gf_admission_verdict check_transaction(struct gf_admission *a)
{
    size_t size = 0;

    if ((a->command->flags & GF_NO_MULTI) || gf_source_mode_is_order(a)) {
        gf_reply_error(a->reply, GF_MSG_NOT_IN_MULTI);
        return GF_ADMIT_REFUSE;
    }
    if ((a->command->traits & GF_GUARDS) && a->conn->transaction->has_effects) {
        gf_reply_error_text(a->reply, "ERR REV.CHECK guards only the commands behind it. Put it "
                                      "before the writes of the transaction");
        return GF_ADMIT_REFUSE;
    }
    if ((a->command->traits & GF_ENDS_TRANSACTION) || was_queued_elsewhere(a) ||
        a->conn->session.is_internal)
        return GF_ADMIT_GO;
    for (uint32_t i = 0; i < a->words_count; i++)
        size += a->words[i].size;
    if (gf_worker_has_room_to_queue(a->worker, size))
        return GF_ADMIT_GO;
    gf_reply_error(a->reply, GF_MSG_OOM);
    return GF_ADMIT_REFUSE;
}

/* Under a cap on the process's memory, a command must not begin unless it can end. */
static enum gf_admission_verdict check_headroom(struct gf_admission *a)
{
    const struct gf_transaction *transaction = a->conn->transaction;
    size_t queued_size = 0;

    /* A small request beside the large one: to refuse a MULTI would let its commands run singly. */
    if (!transaction && gf_words_copy_size(a->words, a->words_count) < GF_CONN_IN_LARGE / 2)
        return GF_ADMIT_GO;
    if (transaction && gf_command_is_exec(a->command))
        queued_size = transaction->size;
    else if (transaction && a->words_count == 1 && (a->command->traits & GF_ENDS_TRANSACTION))
        return GF_ADMIT_GO;
    if (gf_headroom_admits(a->worker, a->words, a->words_count, queued_size))
        return GF_ADMIT_GO;
    gf_reply_error(a->reply, GF_MSG_OOM);
    return GF_ADMIT_REFUSE;
}

/* A connection outlives a leader, but with `async` its last writes may not. The next leader knows
 * nothing of them, so it must not confirm them. */
static enum gf_admission_verdict check_wait(struct gf_admission *a)
{
    struct gf_session *session = &a->conn->session;
    uint64_t since_ms = a->worker->view.leader_since_ms;

    if (session->failover == since_ms || a->worker->layout.splits_keys || /* see wait_nodes.h */
        (a->worker->settings.durability == GF_DURABILITY_SYNC && !session->was_hasty) ||
        !runs_trait(a, GF_CONFIRMS_WRITES))
        return GF_ADMIT_GO;
    session->failover = since_ms;
    session->was_hasty = session->hasty;
    gf_reply_error(a->reply, GF_MSG_LEADER_CHANGED);
    return GF_ADMIT_REFUSE;
}

/* This node does not lead, or the client's earlier requests are still with one that did. */
static enum gf_admission_verdict check_gate(struct gf_admission *a)
{
    return a->worker->request_hooks->gate(a);
}

/* A transaction may have been queued while this node followed. */
static enum gf_message_id why_held_back(const struct gf_admission *a)
{
    const struct gf_transaction *transaction = a->conn ? a->conn->transaction : NULL;
    enum gf_message_id why = GF_MSG_NONE;

    if (transaction && was_queued_elsewhere(a))
        return GF_MSG_NONE;
    if (!transaction || !gf_command_is_exec(a->command))
        return gf_release_holds_back(a->worker, a->command, a->words, a->words_count);
    for (uint32_t i = 0; i < transaction->commands_count && why == GF_MSG_NONE; i++) {
        const struct gf_queued *queued = &transaction->commands[i];

        why = gf_release_holds_back(a->worker, queued->command, queued->words, queued->words_count);
    }
    return why;
}

/* Other nodes of the cluster may be unable to apply the command. */
static enum gf_admission_verdict check_version(struct gf_admission *a)
{
    enum gf_message_id why = why_held_back(a);

    if (why == GF_MSG_NONE)
        return GF_ADMIT_GO;
    gf_reply_error(a->reply, why);
    return GF_ADMIT_REFUSE;
}

/* An earlier leader may have had a script that it could not log (script_store/script_record.h).
 * Without that script, half of the transaction would run. The connection is closed, because some
 * clients send the text of a script only once on each connection. */
static enum gf_admission_verdict check_scripts(struct gf_admission *a)
{
    const struct gf_transaction *transaction = a->conn->transaction;

    if (!transaction->has_scripts || transaction->broken || !a->worker->view.may_lack_scripts ||
        !leads(a) || !a->worker->request_hooks->script_is_missing(a->conn))
        return GF_ADMIT_GO;
    if (a->conn->requests_count > 0) {
        gf_conn_drain(a->conn); /* an earlier request may add the script */
        return GF_ADMIT_LATER;
    }
    gf_reply_error(a->reply, GF_MSG_NO_SCRIPT);
    gf_conn_log(a->conn, GF_INCIDENT_CLOSED, "closed: its transaction needs an unknown script");
    gf_conn_close(a->conn, true);
    return GF_ADMIT_REFUSE;
}

static enum gf_admission_verdict check_searches(struct gf_admission *a)
{
    const char *error = a->conn->transaction->flags & GF_HOME
                            ? a->worker->request_hooks->why_no_search(a->conn)
                            : NULL;

    if (!error)
        return GF_ADMIT_GO;
    gf_reply_error_text(a->reply, error);
    return GF_ADMIT_REFUSE;
}

/* ---- the table ----------------------------------------------------------------------------- */

#define CLIENT GF_PATH_CLIENT
#define QUEUE GF_PATH_QUEUE
#define EXEC GF_PATH_EXEC
#define SENTINEL GF_PATH_SENTINEL
#define SCRIPT GF_PATH_SCRIPT

/* The order is that of Redis's errors. A Sentinel has no data, so it answers whatever state the
 * node's data is in. A script's call has what its EVAL was granted: the password, the leader, and
 * the absence of a pause. The headroom for its write is measured later, when it has its keys. */
/* clang-format off */
const struct gf_check gf_checks[] = {
    /* check                         paths                                      attention                  oddities */
    {gf_sentinel_mode_check_offered,                         SENTINEL,          GF_ATTENTION_SENTINEL,     0},
    {check_debug,                    CLIENT | QUEUE,                            0,                         GF_ODD_UNKNOWN | GF_ODD_CONTAINER},
    {check_sentinel,                 CLIENT | QUEUE,                            0,                         GF_ODD_UNKNOWN | GF_ODD_CONTAINER},
    {check_known,                    CLIENT | QUEUE        | SENTINEL | SCRIPT, 0,                         GF_ODD_UNKNOWN},
    {check_arity,                    CLIENT | QUEUE | EXEC | SENTINEL | SCRIPT, 0,                         GF_ODD_ARITY},
    {check_authenticated,            CLIENT | QUEUE | EXEC | SENTINEL,          GF_ATTENTION_AUTH,         0},
    {gf_script_mode_check_allowed,                                      SCRIPT, 0,                         GF_ODD_SCRIPT},
    {check_user,                     CLIENT | QUEUE | EXEC,                     GF_ATTENTION_USER,         0},
    {check_scripts_user,                                                SCRIPT, 0,                         GF_ODD_SCRIPT},
    {check_cluster,                  CLIENT | QUEUE                   | SCRIPT, 0,                         GF_ODD_HOME | GF_ODD_CONTAINER},
    {check_loading,                  CLIENT | QUEUE | EXEC,                     GF_ATTENTION_LOADING,      0},
    {check_subscribed,               CLIENT | QUEUE | EXEC | SENTINEL,          GF_ATTENTION_SUBSCRIBED |
                                                                                GF_ATTENTION_GATE,         0},
    {gf_sentinel_mode_check_allowed,                         SENTINEL,          GF_ATTENTION_SENTINEL,     0},
    {check_transaction,              CLIENT | QUEUE | EXEC,                     GF_ATTENTION_MULTI,        0},
    {check_headroom,                 CLIENT | QUEUE | EXEC,                     GF_ATTENTION_LARGE |
                                                                                GF_ATTENTION_MULTI,        0},
    {check_wait,                     CLIENT         | EXEC,                     0,                         GF_ODD_HOME},
    {check_source,                   CLIENT | QUEUE | EXEC            | SCRIPT, GF_ATTENTION_SOURCE,       0},
    {check_gate,                     CLIENT | QUEUE | EXEC | SENTINEL,          GF_ATTENTION_GATE,         0},
    {check_version,                  CLIENT | QUEUE | EXEC            | SCRIPT, GF_ATTENTION_VERSION,      0},
    {gf_hints_mode_check_allowed,    CLIENT         | EXEC            | SCRIPT, 0,                         GF_ODD_HOME | GF_ODD_CONTAINER | GF_ODD_ALL_KEYS},
    {gf_script_mode_check_write,                                        SCRIPT, 0,                         GF_ODD_SCRIPT},
    {check_disk,                     CLIENT | QUEUE | EXEC,                     GF_ATTENTION_DISK,         0},
    {check_paused,                   CLIENT | QUEUE | EXEC,                     GF_ATTENTION_PAUSE,        0},
    {check_memory,                   CLIENT | QUEUE,                            GF_ATTENTION_MEMORY,       0},
    {check_backlog,                  CLIENT         | EXEC,                     GF_ATTENTION_BACKLOG,      0},
    {gf_hints_mode_check_room,       CLIENT         | EXEC            | SCRIPT, GF_ATTENTION_HINTS,        0},
    {check_monitoring,               CLIENT | QUEUE,                            GF_ATTENTION_MONITORING,   0},
    {check_libraries,                CLIENT         | EXEC,                     GF_ATTENTION_LIBRARIES,    0},
    {check_searches,                                  EXEC,                     GF_ATTENTION_MULTI,        0},
    {check_scripts,                                   EXEC,                     GF_ATTENTION_MULTI,        0},
};
/* clang-format on */

const uint32_t gf_checks_count = GF_COUNT(gf_checks);

static inline uint32_t oddities_of(const struct gf_admission *a)
{
    uint32_t oddities = a->container ? GF_ODD_CONTAINER : 0;

    if (!a->command)
        return oddities | GF_ODD_UNKNOWN;
    if (!gf_command_arity_ok(a->command, a->words_count))
        oddities |= GF_ODD_ARITY;
    if (a->command->flags & GF_ALL_KEYS)
        oddities |= GF_ODD_ALL_KEYS;
    return oddities | (a->command->flags & GF_HOME ? GF_ODD_HOME : 0);
}

/* Inlined and unrolled, a row costs one test of constant bits, or nothing if it is off the path. */
static inline __attribute__((always_inline)) enum gf_admission_verdict
checks_run(struct gf_admission *a, enum gf_path path)
{
    uint32_t oddities = oddities_of(a) | (path == SCRIPT ? GF_ODD_SCRIPT : 0);

#pragma GCC unroll 32
    for (size_t i = 0; i < GF_COUNT(gf_checks); i++) {
        const struct gf_check *check = &gf_checks[i];
        /* A check may set a bit for a later one. */
        uint32_t attention = a->worker->attention | (path == SCRIPT ? 0 : a->conn->attention);
        enum gf_admission_verdict verdict;

        if (!(check->paths & path) ||
            !((check->attention & attention) | (check->oddities & oddities)))
            continue;
        verdict = check->run(a);
        if (verdict != GF_ADMIT_GO)
            return verdict;
    }
    return GF_ADMIT_GO;
}

static enum gf_admission_verdict admit_on(struct gf_admission *a, enum gf_path path)
{
    enum gf_admission_verdict verdict;

    GF_ASSERT(path != SCRIPT);
    verdict = checks_run(a, path);
    if (verdict == GF_ADMIT_REFUSE && (a->conn->attention & GF_ATTENTION_SOURCE) && a->command)
        gf_source_mode_note_error(a->worker, a->command, a->reply->failure);
    return verdict;
}

/* A refused EXEC answers EXECABORT, with the original error as the reason. */
static enum gf_admission_verdict admit_exec(struct gf_admission *a)
{
    struct gf_reply *reply = a->reply;
    struct gf_chain said = {0};
    struct gf_reply aside;
    enum gf_admission_verdict verdict;

    gf_reply_init(&aside, &said, reply->resp);
    a->reply = &aside;
    verdict = admit_on(a, EXEC);
    a->reply = reply;
    if (verdict == GF_ADMIT_REFUSE) {
        char text[256];
        size_t skip;

        gf_chain_seal(&said);
        skip = memcmp(said.first->data, "-ERR ", 5) == 0 ? 5 : 1;
        GF_ASSERT(said.first->used > skip + 2 && said.first->used < sizeof(text));
        memcpy(text, said.first->data + skip, said.first->used - skip - 2);
        text[said.first->used - skip - 2] = '\0';
        gf_reply_error_explain(reply, GF_MSG_EXEC_ABORTED_FOR, text, "");
    }
    gf_chain_clear(&said);
    return verdict;
}

enum gf_admission_verdict gf_admit(struct gf_admission *a)
{
    if (GF_UNLIKELY(a->conn->attention & GF_ATTENTION_SENTINEL))
        return admit_on(a, SENTINEL);
    if (!a->command)
        return admit_on(a, a->conn->transaction ? QUEUE : CLIENT);
    if (GF_UNLIKELY(gf_command_is_exec(a->command)))
        return admit_exec(a);
    return admit_on(a, gf_transaction_takes(a->conn, a->command) ? QUEUE : CLIENT);
}

bool gf_admit_call(struct gf_admission *a)
{
    enum gf_admission_verdict verdict = checks_run(a, SCRIPT);

    GF_ASSERT(verdict == GF_ADMIT_GO || verdict == GF_ADMIT_REFUSE);
    return verdict == GF_ADMIT_GO;
}

static __attribute__((noinline)) bool
user_allows(const struct gf_conn *conn, const struct gf_ahead *ahead, const struct gf_bytes *words)
{
    struct gf_rights_request request =
        gf_permit_request_of(conn, ahead->command, words, ahead->parsed.words_count);

    return gf_admit_may_skip(0, ahead->command, ahead->parsed.words_count) &&
           gf_rights_check(conn->limits, &request).reason == GF_DENIED_NOTHING;
}

bool gf_admit_user(const struct gf_conn *conn, const struct gf_ahead *ahead,
                   const struct gf_bytes *words)
{
    const struct gf_command *command = ahead->command;

    if ((conn->worker->attention | conn->attention) != GF_ATTENTION_USER)
        return false;
    if (ahead->located && gf_command_arity_ok(command, ahead->parsed.words_count) &&
        gf_rights_allow_quickly(conn->limits,
                                gf_registry_row_id(conn->worker->plugins->registry, command),
                                words[command->key_first]))
        return true;
    return user_allows(conn, ahead, words);
}
