/* Decides which commands wait for earlier ones. See order.h. */
#include "shards/execution/batches/order.h"

#include "modules/registry.h"
#include "modules/strict.h"
#include "modules/trait.h"
#include "shards/base/placement/directory.h"
#include "shards/execution/batches/batching.h"
#include "shards/execution/requests/waves.h"
#include "shards/server.h"
#include "shards/worker.h"

#define BULK_MIN 16u /* so many pushes with one command load data, and hand nothing over */

/* It uses nothing but its key, and has one place in conn->requests. */
static bool fits_waves(const struct gf_ahead *ahead)
{
    return ahead->key_hash != 0 && !(ahead->command->flags & (GF_HOME | GF_DISABLED | GF_PUBSUB)) &&
           !gf_command_is_strict(ahead->command) && !gf_command_sees_names(ahead->command);
}

/* The other states concern "the next command", and monitors see the order that was sent. A
 * connection that a stop or a new leader closes must not be left between two waves. */
static bool may_have_waves(const struct gf_conn *conn)
{
    const struct gf_worker *worker = conn->worker;
    uint32_t harmless = GF_ATTENTION_USER | GF_ATTENTION_ROUTE | GF_ATTENTION_NO_TOUCH |
                        (conn->session.reply_mode == GF_REPLY_OFF ? GF_ATTENTION_REPLY : 0);

    return !(conn->attention & ~harmless) && !conn->order.has_spans &&
           !(worker->attention & (GF_ATTENTION_MONITOR | GF_ATTENTION_GATE)) &&
           !(worker->directory && worker->directory->dismisses) && worker->shutdown.since_ms == 0 &&
           gf_list_empty(&conn->watches) && !conn->redirect_target;
}

static enum gf_order_verdict wait_for_all(struct gf_conn *conn)
{
    if (conn->requests_count > 0)
        gf_conn_drain(conn);
    return GF_ORDER_LATER;
}

static enum gf_order_verdict defer(struct gf_conn *conn, struct gf_ahead *ahead, const char *data)
{
    return gf_waves_defer(conn, ahead, data) ? GF_ORDER_DEFERRED : wait_for_all(conn);
}

/* ---- who waits ------------------------------------------------------------------------------- */

static const struct gf_command *row_of(const struct gf_conn *conn, const struct gf_ahead *ahead)
{
    const struct gf_worker *worker = conn->worker;

    if (ahead->command && (!(ahead->command->flags & GF_DISABLED) || conn->session.from_peer))
        return ahead->command;
    return gf_registry_find_public(worker->plugins->registry,
                                   worker->words.items[ahead->parsed.words_first]);
}

static bool is_push(const struct gf_command *command)
{
    return command && ((command->more_flags & GF_HANDS_OVER) ||
                       ((command->traits & GF_RUNS_SCRIPT) && !(command->flags & GF_READ)));
}

/* The client's node orders a circuit, and the leader a follower's client. No client writes during
 * an import, so none can take a job. */
static bool is_exempt(const struct gf_conn *conn)
{
    return conn->session.is_circuit || conn->upstream || conn->session.imports ||
           (conn->attention & GF_ATTENTION_SOURCE);
}

/* A crash could keep a write without an earlier one of another core, although both were
 * promised. */
static bool logs_need_order(const struct gf_worker *worker)
{
    return worker->record.on && (worker->durable.sync || !gf_record_is_replicated(&worker->record));
}

/* Each core sends its own events to the other nodes. */
static bool events_need_order(const struct gf_conn *conn)
{
    const struct gf_audience *audience = &conn->worker->audience;

    return gf_order_is_strict(conn) && audience->sends_events_away &&
           audience->wants_command_events;
}

bool gf_order_stays_home(const struct gf_conn *conn)
{
    return (conn->worker->attention & GF_ATTENTION_MONITOR) || events_need_order(conn);
}

static bool stays_on_node(const struct gf_worker *worker, const struct gf_ahead *ahead)
{
    return !worker->layout.splits_keys ||
           (ahead->located && worker->homes[ahead->partition] != GF_NOT_HERE);
}

/* The setting promises nothing between the command and those under way, or their key does it. */
static bool is_unbound(const struct gf_conn *conn, const struct gf_ahead *ahead)
{
    return !conn->order.is_awaited ||
           (ahead->key_hash != 0 && ahead->key_hash == conn->order.key_hash) ||
           conn->worker->settings.pipeline_order == GF_PIPELINE_KEYS || is_exempt(conn);
}

/* The order of the node is all that it needs. Jobs keep the order of commits and events, too. */
static bool has_order(const struct gf_conn *conn, const struct gf_ahead *ahead,
                      const struct gf_command *command)
{
    if (conn->order.is_away || !stays_on_node(conn->worker, ahead))
        return false;
    return (command && (command->flags & GF_READ)) || conn->jobs_count > 0 ||
           !(logs_need_order(conn->worker) || events_need_order(conn));
}

/* A job runs at home, which logs nothing while it still reads its own log. */
static bool shares_commit(struct gf_conn *conn)
{
    return !conn->worker->layout.splits_keys && !conn->tracking && !conn->order.is_away &&
           !(conn->worker->attention & GF_ATTENTION_LOADING) && gf_batching_share_commit(conn);
}

/* Over nodes, a script's text or name takes the place of a key. */
static uint64_t script_hash(const struct gf_conn *conn, const struct gf_ahead *ahead)
{
    const struct gf_worker *worker = conn->worker;

    if (!worker->layout.splits_keys || ahead->parsed.words_count < 2)
        return 0;
    return ~gf_keyspace_hash(worker->server->hash_seed,
                             worker->words.items[ahead->parsed.words_first + 1]);
}

/* The scripts of one node keep their order by themselves. */
static bool follows_scripts(const struct gf_conn *conn, const struct gf_ahead *ahead)
{
    if (!conn->worker->layout.splits_keys)
        return conn->jobs_count > 0 && !conn->order.is_away;
    return conn->order.key_hash != 0 && conn->order.key_hash == script_hash(conn, ahead);
}

enum gf_order_verdict gf_order_admit(struct gf_conn *conn, struct gf_ahead *ahead, const char *data)
{
    const struct gf_conn_order *order = &conn->order;
    const struct gf_command *command;

    if (order->has_lone && !is_exempt(conn))
        return wait_for_all(conn);
    if (order->waves && !gf_waves_are_first(conn))
        return GF_ORDER_GO;
    if (order->waves) {
        if (conn->requests_count == 0 || !fits_waves(ahead))
            return wait_for_all(conn);
        return is_push(ahead->command) || gf_waves_have_key(conn, ahead->key_hash)
                   ? defer(conn, ahead, data)
                   : GF_ORDER_GO;
    }
    if (is_unbound(conn, ahead))
        return GF_ORDER_GO;
    command = row_of(conn, ahead);
    if (has_order(conn, ahead, command))
        return GF_ORDER_GO;
    if (gf_order_is_strict(conn))
        return command && (command->flags & GF_WRITE) && shares_commit(conn) ? GF_ORDER_GO
                                                                             : wait_for_all(conn);
    if (!is_push(command))
        return GF_ORDER_GO;
    if (command->traits & GF_RUNS_SCRIPT)
        return follows_scripts(conn, ahead) ? GF_ORDER_GO : wait_for_all(conn);
    if (!conn->worker->layout.splits_keys || !fits_waves(ahead) || !may_have_waves(conn))
        return command == order->command || shares_commit(conn) ? GF_ORDER_GO : wait_for_all(conn);
    return command == order->command && conn->requests_count >= BULK_MIN ? GF_ORDER_GO
                                                                         : defer(conn, ahead, data);
}

void gf_order_note(struct gf_conn_order *order, const struct gf_command *command, uint64_t hash)
{
    order->command = !order->is_awaited || order->command == command ? command : NULL;
    order->key_hash = !order->is_awaited || order->key_hash == hash ? hash : 0;
    order->is_awaited = true;
}

void gf_order_expect(struct gf_conn *conn, bool has_more)
{
    conn->order.is_followed =
        (has_more || conn->requests_count > 0) && !conn->worker->layout.splits_keys;
}

static __attribute__((noinline)) bool may_follow(struct gf_conn *conn, const struct gf_ahead *ahead)
{
    if (is_unbound(conn, ahead) || has_order(conn, ahead, ahead->command))
        return true;
    return (!conn->order.is_away && !conn->order.is_loose && gf_batching_tie_span(conn->worker)) ||
           shares_commit(conn);
}

bool gf_order_join(struct gf_conn *conn, const struct gf_ahead *ahead)
{
    struct gf_conn_order *order = &conn->order;
    bool is_handing =
        (ahead->command->more_flags & GF_HANDS_OVER) && order->command != ahead->command;

    if (GF_UNLIKELY(is_handing || gf_order_is_strict(conn)) && !may_follow(conn, ahead))
        return false;
    if (!(ahead->command->flags & GF_READ) || conn->worker->layout.splits_keys)
        gf_order_note(order, ahead->command, ahead->key_hash);
    return true;
}

static bool is_awaited(const struct gf_conn *conn, const struct gf_command *command)
{
    if (conn->requests_count == 0 ||
        gf_container(conn->requests.head.prev, struct gf_request, link)->answered)
        return false;
    return !command || !(command->flags & (GF_READ | GF_PUBSUB)) ||
           conn->worker->settings.pipeline_order == GF_PIPELINE_STRICT;
}

void gf_order_started(struct gf_conn *conn, const struct gf_ahead *ahead)
{
    const struct gf_command *command = conn->session.last_command;

    conn->order.has_lone = !conn->order.is_followed && !conn->worker->layout.splits_keys &&
                           command && (command->flags & GF_SLICED) && (command->flags & GF_WRITE);
    if (!gf_batching_is_filling(conn->worker) && is_awaited(conn, command)) {
        bool is_script = command && (command->traits & GF_RUNS_SCRIPT);

        gf_order_note(&conn->order, command,
                      is_script ? script_hash(conn, ahead) : ahead->key_hash);
        conn->order.is_loose = true;
        conn->order.is_away |=
            !stays_on_node(conn->worker, ahead) ||
            (command && (command->traits & GF_PUBLISHES) && gf_order_is_strict(conn));
    }
    if (conn->order.waves)
        gf_waves_started(conn);
}
