/* What is sent upstream for one request. See pass.h and tunnel_request.h. */
#include "shards/cluster/one_leader/pass.h"

#include "core/text.h"
#include "modules/trait.h"
#include "shards/cluster/one_leader/upstream.h"
#include "shards/cluster/transport/resp.h"
#include "shards/execution/clients/auth.h"
#include "shards/execution/clients/session_record.h"
#include "shards/execution/dispatch/admission.h"
#include "shards/execution/pubsub/pubsub.h"
#include "shards/execution/transactions/transaction.h"
#include "shards/worker.h"

static void send_session(struct gf_conn *conn)
{
    uint8_t self = (uint8_t)conn->worker->view.self;
    struct gf_buf record = {0};
    struct gf_session session;

    (void)gf_conn_peer(conn); /* fills it in */
    session = conn->session;
    session.tunnel.origin = gf_conn_is_tunnel(conn) ? session.tunnel.origin : self;
    session.tunnel.via = self;
    session.tunnel.hops++;
    session.tunnel.is_local = gf_auth_is_local(conn);
    gf_session_record_write(&session, &record);
    gf_upstream_send(conn->upstream, GF_WORDS(GF_BYTES("@session"), gf_buf_bytes(&record)));
    gf_buf_deinit(&record);
    conn->upstream->has_session = true;
}

static void want_replies(struct gf_conn *conn, bool wanted)
{
    enum gf_reply_mode mode = wanted ? GF_REPLY_ON : GF_REPLY_OFF;

    if (conn->upstream->reply_mode != mode)
        gf_upstream_send(conn->upstream,
                         GF_WORDS(GF_BYTES("@reply"), gf_bytes_of(wanted ? "ON" : "OFF")));
    conn->upstream->reply_mode = mode;
}

/* One node must have all of a client's subscriptions, because confirmations count them. */
static void move_subscriptions(struct gf_conn *conn)
{
    const struct gf_subscription *first;

    while ((first = gf_pubsub_first(conn, GF_SUBSCRIPTION_CHANNEL))) {
        gf_upstream_send(conn->upstream, GF_WORDS(GF_BYTES("@subscribe"), first->channel->name));
        (void)gf_pubsub_unsubscribe(conn, GF_SUBSCRIPTION_CHANNEL, first->channel->name);
    }
}

/* The client has had its OK and QUEUED from this node. */
static void move_transaction(struct gf_conn *conn)
{
    const struct gf_transaction *transaction = conn->transaction;

    want_replies(conn, false);
    gf_upstream_send(conn->upstream, &GF_BYTES("MULTI"), 1);
    for (uint32_t i = 0; i < transaction->commands_count; i++)
        gf_upstream_send(conn->upstream, transaction->commands[i].words,
                         transaction->commands[i].words_count);
    gf_transaction_end(conn);
}

void gf_pass_on(const struct gf_admission *a)
{
    struct gf_conn *conn = a->conn;
    uint32_t flags = conn->transaction ? conn->transaction->flags : a->command->flags;
    bool may_change_session = (flags & GF_HOME) && (conn->transaction || (flags & GF_NO_AUTH) ||
                                                    (a->command->traits & GF_SETS_PROTOCOL));

    if (!conn->upstream->has_session)
        send_session(conn);
    if (flags & GF_PUBSUB)
        move_subscriptions(conn);
    if (conn->transaction)
        move_transaction(conn);
    want_replies(conn, !conn->reply.discard);
    gf_upstream_send(conn->upstream, a->words, a->words_count);
    if (may_change_session) {
        gf_upstream_send(conn->upstream, &GF_BYTES("@report"), 1);
        gf_conn_drain(conn);
    }
}

bool gf_pass_cleanup(const struct gf_admission *a)
{
    struct gf_conn *conn = a->conn;
    const char *name;

    if ((conn->upstream_state & ~GF_STATE_TARGET) && gf_bytes_is(a->words[0], "RESET"))
        name = "RESET";
    else if ((conn->upstream_state & GF_STATE_WATCHES) && conn->transaction &&
             (a->command->traits & GF_ENDS_TRANSACTION))
        name = "UNWATCH";
    else
        return false;
    gf_upstream_send(conn->upstream, GF_WORDS(GF_BYTES("@reply"), GF_BYTES("SKIP")));
    gf_upstream_send(conn->upstream, GF_WORDS(gf_bytes_of(name)));
    conn->upstream->reply_mode = GF_REPLY_ON;
    return true;
}
