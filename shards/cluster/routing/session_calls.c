/* The table of these commands, and how their replies are joined. See session_calls.h. */
#include "shards/cluster/routing/session_calls.h"

#include "core/alloc.h"
#include "modules/trait.h"
#include "shards/base/placement/directory.h"
#include "shards/base/placement/wire_format.h"
#include "shards/base/settings/scope.h"
#include "shards/cluster/routing/admin_request.h"
#include "shards/cluster/routing/each.h"
#include "shards/cluster/routing/figures.h"
#include "shards/cluster/routing/health_call.h"
#include "shards/cluster/routing/listeners.h"
#include "shards/cluster/routing/locks.h"
#include "shards/cluster/routing/pause_call.h"
#include "shards/cluster/routing/round.h"
#include "shards/cluster/routing/state.h"
#include "shards/cluster/routing/watches.h"
#include "shards/cluster/transport/resp.h"
#include "shards/execution/run/execute.h"
#include "shards/server.h"
#include "shards/worker.h"

#define ANSWER_TIMEOUTS 2u
#define LISTENERS_NS 100000u /* between two looks at them */
#define ADOPTION_NS 1000000u /* ... and at a node that is behind the shared commands */

struct span {
    struct gf_batch *batch;
    const struct gf_call *call;
    struct gf_conn *conn;
    struct gf_bytes own;            /* this node's reply */
    struct gf_round_of_nodes round; /* has the others' */
    struct gf_proposal proposal;    /* of a command that changes shared state */
    uint64_t adopted_version;       /* before it ran here */
};

static void nodes_send(struct span *span, struct gf_bytes request, bool with_self)
{
    span->round.terms.flags = span->call->caller.resp == 3 ? GF_CIRCUIT_RESP3 : 0;
    gf_round_add_all(&span->round, with_self);
    for (uint32_t i = 0; i < span->round.count; i++)
        gf_chain_append(gf_party_request(span->round.parties[i]), request);
    (void)gf_round_await(&span->round,
                         gf_directory_timeouts_ns(span->batch->hold.worker, ANSWER_TIMEOUTS));
}

static void nodes_ask(struct span *span, bool with_self)
{
    struct gf_buf request = {0};

    gf_resp_add_request(&request, span->call->words, span->call->words_count);
    nodes_send(span, gf_buf_bytes(&request), with_self);
    gf_buf_deinit(&request);
}

static void others_ask(struct span *span)
{
    nodes_ask(span, false);
}

/* ---- joining replies ------------------------------------------------------------------------- */

static void tell_all(struct span *span)
{
    others_ask(span);
    gf_call_reply_with(span->call, span->own);
}

static void add_up(struct span *span)
{
    uint64_t sum = (uint64_t)gf_resp_number(span->own);

    others_ask(span);
    for (uint32_t i = 0; i < span->round.count; i++) {
        struct gf_bytes reply = gf_party_reply(span->round.parties[i]);

        sum += gf_resp_is(reply, ':') ? (uint64_t)gf_resp_number(reply) : 0;
    }
    gf_resp_put_header(span->call->reply, ':', sum);
}

static void take_any(struct span *span)
{
    struct gf_bytes best = span->own;

    others_ask(span);
    for (uint32_t i = 0; i < span->round.count && !gf_resp_is(best, '+'); i++) {
        struct gf_bytes reply = gf_party_reply(span->round.parties[i]);

        if (reply.size > 0 && !gf_bytes_equal(reply, span->own) &&
            (gf_resp_is(reply, '+') || memcmp(best.data, "-NOTBUSY", strlen("-NOTBUSY")) == 0))
            best = reply;
    }
    gf_call_reply_with(span->call, best);
}

/* Appends the names in all replies, each once. Returns how many there are. */
static uint64_t names_unite(struct span *span, struct gf_chain *names)
{
    uint64_t seed = span->batch->hold.worker->server->hash_seed;
    struct gf_touched seen = {0};
    uint64_t count;

    for (uint32_t i = 0; i <= span->round.count; i++) {
        struct gf_bytes reply = i == 0 ? span->own : gf_party_reply(span->round.parties[i - 1]);
        struct gf_bytes rest = gf_resp_is(reply, '*') ? gf_resp_body(reply) : GF_BYTES("");
        struct gf_bytes name;

        while ((name = gf_resp_next(&rest)).size > 0) {
            if (gf_touched_find(&seen, gf_keyspace_hash(seed, name)))
                continue;
            gf_touched_add(&seen, gf_keyspace_hash(seed, name), 1);
            gf_chain_append(names, name);
        }
    }
    count = seen.count;
    gf_touched_deinit(&seen);
    return count;
}

static void unite(struct span *span)
{
    struct gf_chain names = {0};

    others_ask(span);
    gf_resp_put_header(span->call->reply, '*', names_unite(span, &names));
    gf_chain_splice(span->call->reply, &names);
}

/* On a circuit, PUBSUB NUMPAT answers the names. */
static void count_patterns(struct span *span)
{
    struct gf_chain names = {0};

    nodes_ask(span, true);
    gf_resp_put_header(span->call->reply, ':', names_unite(span, &names));
    gf_chain_clear(&names);
}

/* Pairs of a name and a count, in the same order on all nodes. */
static void add_up_pairs(struct span *span)
{
    struct gf_bytes own = gf_resp_body(span->own);
    struct gf_bytes *rests;
    struct gf_bytes name;

    others_ask(span);
    rests = gf_alloc(GF_MEMORY_OTHER, (span->round.count + 1) * sizeof(*rests));
    for (uint32_t i = 0; i < span->round.count; i++)
        rests[i] = gf_resp_body(gf_party_reply(span->round.parties[i]));
    gf_chain_append(span->call->reply,
                    (struct gf_bytes){span->own.data, span->own.size - own.size});
    while ((name = gf_resp_next(&own)).size > 0) {
        uint64_t sum = (uint64_t)gf_resp_number(gf_resp_next(&own));

        for (uint32_t i = 0; i < span->round.count; i++) {
            (void)gf_resp_next(&rests[i]);
            sum += (uint64_t)gf_resp_number(gf_resp_next(&rests[i]));
        }
        gf_chain_append(span->call->reply, name);
        gf_resp_put_header(span->call->reply, ':', sum);
    }
    gf_free(GF_MEMORY_OTHER, rests);
}

/* The client that a CLIENT TRACKING ON redirects to; or 0. */
static uint64_t redirect_of(const struct gf_call *call)
{
    uint64_t id = 0;

    for (uint32_t i = 3; i + 1 < call->words_count && gf_bytes_is(call->words[2], "ON"); i++) {
        if (gf_bytes_is(call->words[i], "PREFIX"))
            i++;
        else if (gf_bytes_is(call->words[i], "REDIRECT"))
            (void)gf_bytes_parse_u64(call->words[++i], &id);
    }
    return id;
}

/* This node takes any client of another node for a target, so that node is asked first. */
static enum gf_message_id track_check(struct span *span)
{
    struct gf_worker *worker = span->batch->hold.worker;
    uint64_t id = redirect_of(span->call);
    uint16_t node = gf_listeners_node_of(worker, id);
    struct gf_party *party;

    gf_listeners_renew(span->conn); /* RESET may have ended its tracking */
    if (node == GF_NO_NODE)
        return GF_MSG_NONE;
    party = gf_round_add(&span->round, node);
    gf_round_ask(&span->round,
                 GF_WORDS(GF_BYTES("CLIENT"), GF_BYTES("LIST"), GF_BYTES("ID"), GF_WORD_OF(id)),
                 gf_directory_timeouts_ns(worker, ANSWER_TIMEOUTS));
    return gf_resp_number(gf_party_reply(party)) > (int64_t)strlen("txt:")
               ? GF_MSG_NONE
               : GF_MSG_TRACKING_NO_CLIENT;
}

/* Lines of text. has_titles: the other nodes' texts begin with that of a section of INFO. */
static void texts_join(struct span *span, bool has_titles)
{
    struct gf_chain text = {0};

    gf_chain_append(&text, gf_resp_body(span->own));
    for (uint32_t i = 0; i < span->round.count; i++) {
        struct gf_bytes reply = gf_party_reply(span->round.parties[i]);
        struct gf_bytes lines = gf_resp_body(reply);

        if (gf_resp_is(reply, '$'))
            gf_chain_append(&text, has_titles ? gf_figures_line(lines) : lines);
    }
    gf_resp_put_chain(span->call->reply, &text);
}

static void concatenate(struct span *span)
{
    others_ask(span);
    texts_join(span, false);
}

static void join_health(struct span *span)
{
    others_ask(span);
    gf_health_call_join(span->batch->hold.worker, span->own, &span->round, span->call->reply);
}

static void join_figures(struct span *span)
{
    span->round.terms.flags = 0; /* in RESP2, INFO answers a bulk string */
    gf_round_add_all(&span->round, false);
    for (uint32_t i = 0; i < span->round.count; i++)
        gf_chain_append(gf_party_request(span->round.parties[i]), GF_FIGURES_REQUEST);
    (void)gf_round_await(&span->round, GF_FIGURES_PATIENCE_NS);
    texts_join(span, true);
}

/* This node's reply is the request for all nodes, which it has checked. The map may change during
 * the wait, so the names are copied before. */
static void ask_each(struct span *span)
{
    const struct gf_cluster_map *map = &span->batch->hold.worker->directory->map;
    struct gf_buf names = {0};
    struct gf_reply reply;
    const char *name;

    span->round.terms.flags = 0; /* RESP2 */
    for (uint16_t node = 0; node < map->nodes_count; node++) {
        const struct gf_map_node *it = &map->nodes[node];

        if (!gf_map_node_exists(it))
            continue;
        gf_buf_add(&names, (struct gf_bytes){it->name, strlen(it->name) + 1});
        gf_chain_append(gf_party_request(gf_round_add(&span->round, it->life ? node : GF_NO_NODE)),
                        gf_resp_body(span->own));
    }
    (void)gf_round_await(&span->round, GF_EACH_PATIENCE_NS);
    gf_reply_init(&reply, span->call->reply, span->call->caller.resp);
    gf_reply_array(&reply, span->round.count);
    name = names.data;
    for (uint32_t i = 0; i < span->round.count; i++, name += strlen(name) + 1)
        gf_each_reply_node(&reply, name, gf_party_reply(span->round.parties[i]));
    gf_buf_deinit(&names);
}

static void track(struct span *span)
{
    struct gf_hold *hold = &span->batch->hold;
    uint64_t end_ns =
        hold->worker->core->now_ns + gf_directory_timeouts_ns(hold->worker, ANSWER_TIMEOUTS);

    gf_listeners_change(span->conn);
    while (!gf_listeners_are_ready(span->conn) && hold->worker->core->now_ns < end_ns)
        gf_hold_yield(hold, LISTENERS_NS);
    gf_listeners_give_up(span->conn);
    gf_call_reply_with(span->call, span->own);
}

static void refuse(const struct gf_call *call, enum gf_message_id error)
{
    struct gf_reply reply;

    gf_reply_init(&reply, call->reply, call->caller.resp);
    gf_reply_error(&reply, error);
}

static void send_to_map(struct span *span)
{
    gf_admin_request_send(span->batch, span->call, span->own);
}

/* Submits what the command has proposed (admin/commands/shared_state.h). */
static void share(struct span *span)
{
    const struct gf_proposal *proposal = &span->proposal;
    enum gf_message_id error = GF_MSG_NONE;

    if (proposal->kind == GF_PROPOSAL_BROADCAST)
        nodes_send(span, gf_buf_bytes(&proposal->request), false);
    else if (proposal->kind != GF_PROPOSAL_NONE)
        error = gf_admin_request_propose(span->batch, proposal, span->adopted_version);
    if (error != GF_MSG_NONE)
        refuse(span->call, error);
    else if (span->own.size > 0)
        gf_call_reply_with(span->call, span->own);
}

/* Passes on another node's error, or tells that it has not answered. */
static void fail_with(struct span *span, struct gf_bytes reply)
{
    if (gf_resp_is(reply, '-'))
        gf_call_reply_with(span->call, reply);
    else
        refuse(span->call, GF_MSG_CLUSTER_DOWN);
}

/* The answer is an error unless all nodes agree. */
static void need_all(struct span *span)
{
    others_ask(span);
    for (uint32_t i = 0; i < span->round.count; i++) {
        struct gf_bytes reply = gf_party_reply(span->round.parties[i]);

        if (gf_bytes_equal(reply, span->own))
            continue;
        if (reply.size > 0)
            gf_call_reply_with(span->call, reply);
        else
            refuse(span->call, GF_MSG_CLUSTER_DOWN);
        return;
    }
    gf_call_reply_with(span->call, span->own);
}

/* Each node shows only the keys that the user may read. A sample without a node would mislead. */
static void join_samples(struct span *span)
{
    uint64_t count = gf_resp_count(span->own);
    struct gf_chain keys = {0};

    span->round.terms.user = span->conn->session.user;
    others_ask(span);
    gf_chain_append(&keys, gf_resp_body(span->own));
    for (uint32_t i = 0; i < span->round.count; i++) {
        struct gf_bytes reply = gf_party_reply(span->round.parties[i]);

        if (!gf_resp_is(reply, '*')) {
            gf_chain_clear(&keys);
            fail_with(span, reply);
            return;
        }
        count += gf_resp_count(reply);
        gf_chain_append(&keys, gf_resp_body(reply));
    }
    gf_resp_put_header(span->call->reply, '*', count);
    gf_chain_splice(span->call->reply, &keys);
}

static void pause_all(struct span *span)
{
    gf_pause_call_share(span->batch, span->call, &span->proposal);
}

static void ask_leader(struct span *span)
{
    const struct gf_cluster_map *map = &span->batch->hold.worker->directory->map;
    const struct gf_call *call = span->call;
    struct gf_party *party =
        gf_round_add(&span->round, gf_cluster_map_find_life(map, map->leader_life));
    struct gf_bytes reply;

    span->batch->job->request->passed_ns = span->batch->hold.worker->core->now_ns;
    gf_round_ask(&span->round, call->words, call->words_count, 0);
    reply = gf_party_reply(party);
    if (reply.size > 0)
        gf_call_reply_with(call, reply);
    else
        refuse(call, GF_MSG_CLUSTER_DOWN);
}

/* A node that the last change has not waited for has no lease until it has run that change. */
static enum gf_message_id adoption_await(struct span *span)
{
    struct gf_hold *hold = &span->batch->hold;
    uint64_t since_ns = hold->worker->core->now_ns;

    while (!gf_directory_look(hold->worker) || atomic_load(&hold->worker->server->is_adopting)) {
        if (gf_spread_is_down(hold->worker) || gf_directory_is_overdue(hold->worker, since_ns))
            return GF_MSG_CLUSTER_DOWN;
        gf_hold_yield(hold, ADOPTION_NS);
    }
    span->adopted_version = atomic_load(&hold->worker->server->adopted_version);
    return GF_MSG_NONE;
}

/* ---- the table ------------------------------------------------------------------------------- */

static bool sets_shared(const struct gf_conn *conn, const struct gf_bytes *words, uint32_t count)
{
    (void)conn;
    return gf_config_set_is_shared(words, count);
}

static bool asks_count(const struct gf_conn *conn, const struct gf_bytes *words, uint32_t count)
{
    (void)conn;
    return count == 3 && gf_bytes_is(words[1], "COUNT");
}

static bool has_logs(const struct gf_conn *conn, const struct gf_bytes *words, uint32_t count)
{
    (void)words;
    (void)count;
    return conn->worker->layout.has_copies;
}

static bool cancels_save(const struct gf_conn *conn, const struct gf_bytes *words, uint32_t count)
{
    return has_logs(conn, words, count) && gf_bytes_is(words[count - 1], "CANCEL");
}

static bool recovers_partitions(const struct gf_conn *conn, const struct gf_bytes *words,
                                uint32_t count)
{
    return has_logs(conn, words, count) && !gf_bytes_is(words[count - 1], "MAP") &&
           !gf_bytes_is(words[count - 1], "FORCE");
}

/* The other filters of CLIENT KILL, like CLIENT LIST, speak of one node. */
static bool kills_elsewhere(const struct gf_conn *conn, const struct gf_bytes *words,
                            uint32_t count)
{
    uint64_t id;

    for (uint32_t i = 2; i + 1 < count;) {
        bool names_ids = gf_bytes_is(words[i++], "ID");

        do { /* a filter has one value, or several numbers */
            if (names_ids && gf_bytes_parse_u64(words[i], &id) &&
                gf_listeners_node_of(conn->worker, id) != GF_NO_NODE)
                return true;
        } while (++i < count && gf_bytes_parse_u64(words[i], &id));
    }
    return false;
}

/* A drop that deletes documents does so first, and then sends a plain one. */
static bool keeps_documents(const struct gf_conn *conn, const struct gf_bytes *words,
                            uint32_t count)
{
    (void)conn;
    return (count > 2 && words[2].size > 0) == gf_bytes_is(words[0], "FT.DROP");
}

static const struct row {
    const char *name;
    const char *subcommand; /* or NULL */
    void (*run)(struct span *span);
    enum gf_message_id (*check)(struct span *span); /* before it runs here; or NULL */
    bool (*applies)(const struct gf_conn *conn, const struct gf_bytes *words, uint32_t count);
    bool is_per_port;    /* a cluster client asks each port itself */
    bool needs_no_lease; /* an operator asks it of a node that cannot join */
} table[] = {
    {.name = "PUBSUB", .subcommand = "CHANNELS", .run = unite, .is_per_port = true},
    {.name = "PUBSUB", .subcommand = "SHARDCHANNELS", .run = unite, .is_per_port = true},
    {.name = "PUBSUB", .subcommand = "NUMSUB", .run = add_up_pairs, .is_per_port = true},
    {.name = "PUBSUB", .subcommand = "SHARDNUMSUB", .run = add_up_pairs, .is_per_port = true},
    {.name = "PUBSUB", .subcommand = "NUMPAT", .run = count_patterns, .is_per_port = true},
    {.name = "CLIENT", .subcommand = "UNBLOCK", .run = add_up},
    {.name = "CLIENT", .subcommand = "KILL", .run = add_up, .applies = kills_elsewhere},
    {.name = "CLIENT", .subcommand = "PAUSE", .run = pause_all, .check = adoption_await},
    {.name = "CLIENT", .subcommand = "UNPAUSE", .run = pause_all},
    {.name = "CLIENT", .subcommand = "TRACKING", .run = track, .check = track_check},
    {.name = "SCRIPT", .subcommand = "LOAD", .run = share},
    {.name = "SCRIPT", .subcommand = "FLUSH", .run = share},
    {.name = "SCRIPT", .subcommand = "KILL", .run = take_any},
    {.name = "FUNCTION", .subcommand = "KILL", .run = take_any},
    {.name = "FUNCTION", .subcommand = "LOAD", .run = share, .check = adoption_await},
    {.name = "FUNCTION", .subcommand = "DELETE", .run = share, .check = adoption_await},
    {.name = "FUNCTION", .subcommand = "FLUSH", .run = share, .check = adoption_await},
    {.name = "FUNCTION", .subcommand = "RESTORE", .run = share, .check = adoption_await},
    {.name = "ACL", .subcommand = "SETUSER", .run = share, .check = adoption_await},
    {.name = "ACL", .subcommand = "DELUSER", .run = share, .check = adoption_await},
    {.name = "ACL", .subcommand = "LOAD", .run = share, .check = adoption_await},
    {.name = "FT.CREATE", .run = share, .check = adoption_await},
    {.name = "FT.ALTER", .run = share, .check = adoption_await},
    {.name = "FT.DROPINDEX", .run = share, .check = adoption_await, .applies = keeps_documents},
    {.name = "FT.DROP", .run = share, .check = adoption_await, .applies = keeps_documents},
    {.name = "FT._DROPALL", .run = share, .check = adoption_await},
    {.name = "FT.ALIASADD", .run = share, .check = adoption_await},
    {.name = "FT.ALIASUPDATE", .run = share, .check = adoption_await},
    {.name = "FT.ALIASDEL", .run = share, .check = adoption_await},
    {.name = "FT.SYNUPDATE", .run = share, .check = adoption_await},
    {.name = "FEED.CREATE", .run = share, .check = adoption_await},
    {.name = "FEED.DROP", .run = share, .check = adoption_await},
    {.name = "SITE.REJOIN", .run = share, .check = adoption_await},
    {.name = "SITE._AMEND", .run = share, .check = adoption_await},
    {.name = "SITE._STORE", .run = share, .check = adoption_await},
    {.name = "SITE.UNLINK", .run = share, .check = adoption_await},
    {.name = "FT.CONFIG", .subcommand = "SET", .run = share, .applies = sets_shared},
    {.name = "CONFIG", .subcommand = "SET", .run = share, .applies = sets_shared},
    {.name = "CLUSTER", .subcommand = "DRAIN", .run = send_to_map},
    {.name = "CLUSTER", .subcommand = "MOVE", .run = send_to_map},
    {.name = "CLUSTER", .subcommand = "PARTITIONS", .run = concatenate, .needs_no_lease = true},
    {.name = "REPLCONF", .run = add_up, .applies = asks_count},
    {.name = "REPLICAOF", .run = ask_leader},
    {.name = "SLAVEOF", .run = ask_leader},
    {.name = "SAVE", .run = need_all, .applies = has_logs, .is_per_port = true},
    {.name = "BGSAVE", .run = take_any, .applies = cancels_save, .is_per_port = true},
    {.name = "BGSAVE", .run = tell_all, .applies = has_logs, .is_per_port = true},
    {.name = "BGREWRITEAOF", .run = tell_all, .applies = has_logs, .is_per_port = true},
    {.name = "CLUSTER", .subcommand = "COMPARE", .run = need_all, .applies = has_logs},
    {.name = "CLUSTER",
     .subcommand = "RECOVER",
     .run = send_to_map,
     .applies = recovers_partitions},
    {.name = "MEMORY", .subcommand = "SAMPLE", .run = join_samples},
    {.name = "CLUSTER", .subcommand = "EACH", .run = ask_each},
    {.name = "CLUSTER", .subcommand = "STATUS", .run = concatenate, .needs_no_lease = true},
    {.name = "CLUSTER", .subcommand = "HEALTH", .run = join_health, .needs_no_lease = true},
    {.name = "CLUSTER", .subcommand = "FIGURES", .run = join_figures, .needs_no_lease = true},
};

static const struct row *row_find(const struct gf_conn *conn, const struct gf_command *command,
                                  const struct gf_bytes *words, uint32_t count)
{
    for (const struct row *row = table; row < table + GF_COUNT(table); row++) {
        if (!gf_bytes_is(words[0], row->name) ||
            (row->subcommand && strcmp(command->name, row->subcommand) != 0))
            continue;
        if ((row->is_per_port && gf_conn_sees_one_core(conn)) ||
            (row->applies && !row->applies(conn, words, count)))
            continue;
        return row;
    }
    return NULL;
}

bool gf_session_call_spans(const struct gf_conn *conn, const struct gf_command *command,
                           const struct gf_bytes *words, uint32_t count)
{
    if (conn->session.is_circuit)
        return false;
    if (command->traits & GF_WATCHES)
        return !conn->transaction;
    return row_find(conn, command, words, count) != NULL;
}

/* Settings and libraries may be secret, and may arrive before the password that guards them. */
bool gf_session_call_is_early(const struct gf_conn *conn, const struct gf_command *command,
                              const struct gf_bytes *words, uint32_t count)
{
    const struct row *row = row_find(conn, command, words, count);

    if (row && row->needs_no_lease)
        return false;
    if ((command->flags & (GF_READ | GF_WRITE | GF_PUBSUB)) ||
        (command->traits & (GF_RUNS_SCRIPT | GF_RUNS_TRANSACTION)) ||
        gf_bytes_is(words[0], "MONITOR") || gf_session_call_spans(conn, command, words, count))
        return true;
    return atomic_load(&conn->worker->server->is_adopting) &&
           (gf_bytes_is(words[0], "CONFIG") || gf_bytes_is(words[0], "FUNCTION") ||
            gf_bytes_is(words[0], "ACL"));
}

/* The reply is needed even if the client wants none. It is empty if the client has gone. */
static void span_run(struct span *span, const struct row *row)
{
    struct gf_conn *conn = span->conn;
    struct gf_call here = *span->call;
    struct gf_chain chain = {0};
    struct gf_buf own = {0};
    bool discard = conn->reply.discard;

    here.reply = &chain;
    here.caller.budget = GF_BUDGET_CLIENT;
    conn->reply.discard = false;
    GF_ASSERT(!conn->proposal);
    conn->proposal = &span->proposal;
    (void)gf_call_on_conn_here(span->batch, &here, conn); /* none of them counts keys */
    conn->proposal = NULL;
    conn->reply.discard = discard && conn->session.reply_mode == GF_REPLY_OFF;
    gf_buf_take_chain(&own, &chain);
    span->own = gf_buf_bytes(&own);
    if (span->proposal.kind != GF_PROPOSAL_NONE ||
        (own.size > 0 && (!gf_resp_is(span->own, '-') || row->run == take_any)))
        row->run(span);
    else if (own.size > 0)
        gf_call_reply_with(span->call, span->own);
    gf_buf_deinit(&own);
    gf_proposal_deinit(&span->proposal);
}

bool gf_session_call_on_conn(struct gf_batch *batch, const struct gf_call *call,
                             struct gf_conn *conn)
{
    const struct row *row = row_find(conn, call->command, call->words, call->words_count);
    struct span span = {.batch = batch, .call = call, .conn = conn};
    enum gf_message_id error;

    if (!row || (row->run == ask_leader && batch->job->transaction))
        return false;
    gf_round_init(&span.round, batch);
    error = row->check ? row->check(&span) : GF_MSG_NONE;
    if (row->run == ask_leader)
        ask_leader(&span);
    else if (error == GF_MSG_NONE)
        span_run(&span, row);
    else
        refuse(call, error);
    gf_round_deinit(&span.round);
    return true;
}

/* With the cluster's token, so that each node checks a change against all earlier ones. An EXEC
 * with such a command has the token, too. */
static enum gf_txn_verdict shared_change(struct gf_batch *batch, const struct gf_call *call,
                                         struct gf_conn *conn)
{
    if ((call->command->flags & GF_GROWS) && !gf_worker_has_room(conn->worker, 0))
        return GF_TXN_NO_MEMORY; /* in a job, the command leaves that check to its caller */
    (void)gf_coordinator_begin(batch, false);
    if (gf_node_locks_want_token(batch) == GF_TXN_GO)
        (void)gf_session_call_on_conn(batch, call, conn);
    return gf_coordinator_end(batch, GF_TXN_GO);
}

enum gf_txn_verdict gf_session_call_run(struct gf_batch *batch, struct gf_job *job)
{
    struct gf_call call = gf_job_call(job);

    if (call.command->traits & GF_WATCHES)
        return gf_watches_add(batch, &call, job->conn);
    if ((call.command->flags & GF_WRITE) || (call.command->traits & GF_CHANGES_USERS))
        return shared_change(batch, &call, job->conn);
    (void)gf_session_call_on_conn(batch, &call, job->conn);
    return GF_TXN_GO;
}
