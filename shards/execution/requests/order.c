/* Decides which commands wait for earlier ones, and runs pipelines in two waves. See order.h. */
#include "shards/execution/requests/order.h"

#include <string.h>

#include "modules/registry.h"
#include "modules/strict.h"
#include "modules/trait.h"
#include "shards/base/placement/directory.h"
#include "shards/execution/clients/conn_log.h"
#include "shards/execution/requests/answer.h"
#include "shards/execution/requests/batching.h"
#include "shards/server.h"
#include "shards/worker.h"

#define DEFERRED_MAX 512u
#define DEFERRED_SIZE_MAX (256u << 10) /* bytes */
#define KEY_SLOTS (2 * DEFERRED_MAX)
#define BULK_MIN 16u /* so many pushes with one command load data, and hand nothing over */
#define CHAIN_KEYS_MAX 16u  /* behind more, a round trip is cheap enough, but for the disk */
#define CHAIN_COMMANDS 1024u

struct deferred {
    uint64_t key_hash;
    size_t kept_size; /* bytes of the replies between its own and that of the next one */
    uint32_t place;   /* so many replies come before it, counted as `replies_count` does */
};

struct gf_waves {
    bool is_second;
    uint32_t count;  /* of deferred commands */
    uint32_t passed; /* ... that the replies have passed; in the second wave: that have run */
    uint32_t replies_count; /* that have left conn->requests in the first wave */
    struct gf_buf commands;
    struct gf_chain kept;
    size_t kept_offset;       /* bytes of its first chunk that have been released */
    uint16_t keys[KEY_SLOTS]; /* open addressing: 1 + an index of `deferred`; or 0 */
    struct deferred deferred[];
};

/* ---- the first wave -------------------------------------------------------------------------- */

static uint16_t *key_slot(struct gf_waves *waves, uint64_t key_hash)
{
    for (uint64_t i = key_hash;; i++) {
        uint16_t *slot = &waves->keys[i % KEY_SLOTS];

        if (*slot == 0 || waves->deferred[*slot - 1].key_hash == key_hash)
            return slot;
    }
}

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
    struct gf_waves *waves = conn->order.waves;

    if (ahead->parsed.size + (waves ? waves->commands.size : 0) > DEFERRED_SIZE_MAX ||
        (waves && waves->count == DEFERRED_MAX))
        return wait_for_all(conn);
    if (!waves) {
        waves =
            gf_alloc(GF_MEMORY_BUFFERS, sizeof(*waves) + DEFERRED_MAX * sizeof(struct deferred));
        *waves = (struct gf_waves){0};
        conn->order.waves = waves;
    }
    waves->deferred[waves->count++] = (struct deferred){
        .key_hash = ahead->key_hash, .place = waves->replies_count + conn->requests_count};
    *key_slot(waves, ahead->key_hash) = (uint16_t)waves->count;
    gf_buf_add(&waves->commands,
               (struct gf_bytes){.data = data + ahead->offset, .size = ahead->parsed.size});

    /* It is counted, and logged as large, when it runs. */
    conn->session.commands--;
    ahead->parsed.size = 0;
    return GF_ORDER_DEFERRED;
}

void gf_waves_close(struct gf_conn *conn)
{
    if (conn->order.waves->is_second || conn->held || !gf_conn_is_open(conn))
        return;
    if (conn->requests_count > 0)
        gf_conn_drain(conn);
    else if (!gf_op_is_deferred(&conn->resume))
        gf_core_defer(conn->worker->core, GF_PHASE_WORK, &conn->resume);
}

bool gf_waves_keep(struct gf_conn *conn, struct gf_request *request)
{
    struct gf_waves *waves = conn->order.waves;
    size_t size_before = gf_chain_size(&waves->kept);

    if (waves->is_second)
        return false;
    while (waves->passed < waves->count &&
           waves->deferred[waves->passed].place == waves->replies_count)
        waves->passed++;
    waves->replies_count++;
    if (waves->passed == 0)
        return false;
    gf_request_move_reply(request, &waves->kept);
    if (gf_chain_size(&waves->kept) > GF_CHUNK_SIZE &&
        !gf_conn_may_buffer(conn->worker->core, (uint8_t)gf_conn_budget(conn),
                            gf_chain_size(&waves->kept)))
        gf_chain_cut(&waves->kept);
    if (gf_chain_is_cut(&waves->kept))
        gf_chain_cut(&conn->out);
    else
        waves->deferred[waves->passed - 1].kept_size += gf_chain_size(&waves->kept) - size_before;
    return true;
}

/* ---- the second wave ------------------------------------------------------------------------- */

void gf_waves_turn(struct gf_conn *conn)
{
    struct gf_waves *waves = conn->order.waves;
    struct gf_buf *in = &conn->in;

    if (waves->is_second || conn->held || !gf_conn_is_open(conn) || gf_conn_limit_output(conn))
        return;
    if (conn->requests_count > 0) {
        gf_conn_drain(conn);
        return;
    }
    if (gf_buf_reserve(in, waves->commands.size) != GF_OK) {
        gf_conn_cut_off(conn, GF_INCIDENT_CUT_OFF, "no memory for its input");
        return;
    }
    memmove(in->data + waves->commands.size, in->data, in->size);
    memcpy(in->data, waves->commands.data, waves->commands.size);
    in->size += waves->commands.size;
    gf_buf_deinit(&waves->commands);
    gf_parser_reset(&conn->parser);
    gf_chain_seal(&waves->kept);
    waves->is_second = true;
    waves->passed = 0;
}

static void kept_release(struct gf_conn *conn, size_t size)
{
    struct gf_waves *waves = conn->order.waves;
    struct gf_request *parked = NULL;
    struct gf_reply unused;

    if (conn->requests_count > 0) {
        parked = gf_answer_park(conn, &unused);
        parked->discard = false;
    }
    while (size > 0) {
        struct gf_bytes chunk = gf_chunk_bytes(waves->kept.first);
        size_t left = chunk.size - waves->kept_offset;
        struct gf_bytes piece = {.data = chunk.data + waves->kept_offset,
                                 .size = left < size ? left : size};

        gf_chain_append(parked ? &parked->reply : &conn->out, piece);
        size -= piece.size;
        waves->kept_offset = piece.size < left ? waves->kept_offset + piece.size : 0;
        if (piece.size == left)
            gf_chain_consume(&waves->kept, chunk.size);
    }
    if (parked)
        gf_answer_parked(conn, parked);
}

size_t gf_waves_size(const struct gf_conn *conn)
{
    const struct gf_waves *waves = conn->order.waves;

    return waves ? waves->commands.size + gf_chain_size(&waves->kept) : 0;
}

void gf_waves_destroy(struct gf_conn *conn)
{
    gf_buf_deinit(&conn->order.waves->commands);
    gf_chain_clear(&conn->order.waves->kept);
    gf_free(GF_MEMORY_BUFFERS, conn->order.waves);
    conn->order.waves = NULL;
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

bool gf_order_events_are_heard(const struct gf_worker *worker)
{
    bool is_heard = worker->layout.splits_keys;

    if (!worker->audience.wants_command_events)
        return false;
    for (uint16_t core = 0; core < worker->core->count && !is_heard; core++)
        is_heard = atomic_load(&worker->server->workers[core].audience.subscriptions[0]) > 0;
    return is_heard;
}

/* A crash could keep a write without an earlier one of another core, although both were promised. */
static bool logs_need_order(const struct gf_worker *worker)
{
    return worker->record.on && (worker->durable.sync || !gf_record_is_replicated(&worker->record));
}

static bool events_need_order(const struct gf_conn *conn)
{
    return gf_order_is_strict(conn) && gf_order_events_are_heard(conn->worker);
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

static enum gf_order_verdict wait_and_chain(struct gf_conn *conn)
{
    if (!conn->worker->layout.splits_keys && !conn->tracking &&
        (conn->worker->durable.sync || conn->batched_count + conn->requests_count <= CHAIN_KEYS_MAX)) {
        conn->attention |= GF_ATTENTION_CHAIN;
        conn->order.chain_end = conn->session.commands + CHAIN_COMMANDS;
    }
    return wait_for_all(conn);
}

bool gf_order_chains(struct gf_conn *conn, const struct gf_command *command)
{
    if (conn->session.commands >= conn->order.chain_end || conn->tracking)
        conn->attention &= ~(uint32_t)GF_ATTENTION_CHAIN;
    return (conn->attention & GF_ATTENTION_CHAIN) && !gf_command_is_strict(command) &&
           ((command->flags & GF_WRITE) || conn->jobs_count > 0);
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
        return conn->jobs_count > 0;
    return conn->order.key_hash != 0 && conn->order.key_hash == script_hash(conn, ahead);
}

enum gf_order_verdict gf_order_admit(struct gf_conn *conn, struct gf_ahead *ahead, const char *data)
{
    const struct gf_conn_order *order = &conn->order;
    const struct gf_command *command;

    if (order->waves && order->waves->is_second)
        return GF_ORDER_GO;
    if (order->waves) {
        if (conn->requests_count == 0 || !fits_waves(ahead))
            return wait_for_all(conn);
        return is_push(ahead->command) || *key_slot(order->waves, ahead->key_hash) != 0
                   ? defer(conn, ahead, data)
                   : GF_ORDER_GO;
    }
    if (is_unbound(conn, ahead))
        return GF_ORDER_GO;
    command = row_of(conn, ahead);
    if (has_order(conn, ahead, command))
        return GF_ORDER_GO;
    if (gf_order_is_strict(conn))
        return command && (command->flags & GF_WRITE) ? wait_and_chain(conn) : wait_for_all(conn);
    if (!is_push(command))
        return GF_ORDER_GO;
    if (command->traits & GF_RUNS_SCRIPT)
        return follows_scripts(conn, ahead) ? GF_ORDER_GO : wait_for_all(conn);
    if (!conn->worker->layout.splits_keys || !fits_waves(ahead) || !may_have_waves(conn))
        return command == order->command ? GF_ORDER_GO : wait_and_chain(conn);
    return command == order->command && conn->requests_count >= BULK_MIN ? GF_ORDER_GO
                                                                         : defer(conn, ahead, data);
}

/* Later commands may have to wait for this one. */
static void note(struct gf_conn_order *order, const struct gf_command *command, uint64_t key_hash)
{
    order->command = !order->is_awaited || order->command == command ? command : NULL;
    order->key_hash = !order->is_awaited || order->key_hash == key_hash ? key_hash : 0;
    order->is_awaited = true;
}

void gf_order_note(struct gf_conn *conn, const struct gf_command *exec)
{
    note(&conn->order, exec, 0);
}

static __attribute__((noinline)) bool may_follow(struct gf_conn *conn, const struct gf_ahead *ahead)
{
    if (is_unbound(conn, ahead) || has_order(conn, ahead, ahead->command))
        return true;
    return !conn->order.is_away && !conn->order.is_loose && !events_need_order(conn) &&
           gf_batching_tie_span(conn->worker);
}

bool gf_order_join(struct gf_conn *conn, const struct gf_ahead *ahead)
{
    struct gf_conn_order *order = &conn->order;
    bool is_handing = (ahead->command->more_flags & GF_HANDS_OVER) && order->command != ahead->command;

    if (GF_UNLIKELY(is_handing || gf_order_is_strict(conn)) && !may_follow(conn, ahead))
        return false;
    if (!(ahead->command->flags & GF_READ) || conn->worker->layout.splits_keys)
        note(order, ahead->command, ahead->key_hash);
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
    struct gf_waves *waves = conn->order.waves;
    size_t kept_size;

    if (!gf_batching_is_filling(conn->worker) && is_awaited(conn, command)) {
        bool is_script = command && (command->traits & GF_RUNS_SCRIPT);

        note(&conn->order, command, is_script ? script_hash(conn, ahead) : ahead->key_hash);
        conn->order.is_loose = true;
        conn->order.is_away |= !stays_on_node(conn->worker, ahead);
    }
    if (!waves || !waves->is_second)
        return;
    kept_size = waves->deferred[waves->passed++].kept_size;
    if (kept_size > 0)
        kept_release(conn, kept_size);
    if (waves->passed == waves->count) {
        GF_ASSERT(gf_chain_empty(&waves->kept));
        gf_waves_destroy(conn);
    }
}
