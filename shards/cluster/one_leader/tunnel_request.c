/* Takes over the session of the other end of a tunnel. See tunnel_request.h. */
#include "shards/cluster/one_leader/tunnel_request.h"

#include <string.h>

#include "shards/cluster/one_leader/state.h"
#include "shards/cluster/one_leader/upstream.h"
#include "shards/execution/clients/conn_log.h"
#include "shards/execution/clients/permit.h"
#include "shards/execution/clients/session_record.h"
#include "shards/execution/pubsub/pubsub.h"
#include "shards/worker.h"

static void set_attention(struct gf_conn *conn, uint32_t bit, bool on)
{
    conn->attention = on ? conn->attention | bit : conn->attention & ~bit;
}

static void set_reply_mode(struct gf_conn *conn, enum gf_reply_mode mode)
{
    conn->session.reply_mode = mode;
    conn->reply.discard = mode == GF_REPLY_OFF;
    set_attention(conn, GF_ATTENTION_REPLY, mode != GF_REPLY_ON);
}

/* Swaps the two, unless the other one was only cut. */
static void take_text(char **own, char **other)
{
    char *old = *own;

    if (old && *other && strncmp(old, *other, GF_SESSION_TEXT_MAX) == 0)
        return;
    *own = *other;
    *other = old;
}

/* What a client's commands can change, except for the reply mode. */
static void take_choices(struct gf_conn *conn, struct gf_session *other)
{
    struct gf_session *own = &conn->session;

    if (!own->on_sentinel_port)
        gf_permit_bind(conn, other->user);
    own->db = other->db;
    own->no_evict = other->no_evict;
    own->no_touch = other->no_touch;
    own->imports = other->imports;
    own->hasty = other->hasty;
    own->was_hasty = other->was_hasty;
    own->read_only = other->read_only;
    set_attention(conn, GF_ATTENTION_NO_TOUCH, own->no_touch);
    gf_conn_set_resp(conn, other->resp);
    take_text(&own->name, &other->name);
    take_text(&own->library_name, &other->library_name);
    take_text(&own->library_version, &other->library_version);
}

static void take_identity(struct gf_conn *conn, struct gf_session *other)
{
    conn->session.id = other->id;
    conn->session.tunnel = other->tunnel;
    conn->session.on_balancer_port = other->on_balancer_port;
    (void)gf_conn_local(conn); /* looks up both addresses, for the only time */
    if (other->peer)
        take_text(&conn->session.peer, &other->peer);
    conn->worker->gate->has_detours |= other->tunnel.hops > 1;
}

bool gf_tunnel_take_report(struct gf_conn *conn, struct gf_bytes record)
{
    struct gf_session other;

    if (!gf_session_record_read(record, (uint32_t)conn->worker->settings.databases, &other))
        return false;
    take_choices(conn, &other);
    if (other.reply_mode != conn->upstream->reply_mode)
        set_reply_mode(conn, other.reply_mode);
    conn->upstream->reply_mode = other.reply_mode;
    gf_session_deinit(&other);
    return true;
}

static bool run_session(struct gf_conn *conn, struct gf_bytes record)
{
    bool opens = !gf_conn_is_tunnel(conn);
    struct gf_session other;

    if (opens && (gf_client_state(conn) != 0 || conn->upstream))
        return false; /* that state is filed under its old id */
    if (!gf_session_record_read(record, (uint32_t)conn->worker->settings.databases, &other))
        return false;
    if (opens)
        take_identity(conn, &other);
    take_choices(conn, &other);
    if (conn->upstream)
        conn->upstream->has_session = false;
    gf_session_deinit(&other);
    return true;
}

static bool run_reply(struct gf_conn *conn, struct gf_bytes mode)
{
    if (gf_bytes_is(mode, "ON"))
        set_reply_mode(conn, GF_REPLY_ON);
    else if (gf_bytes_is(mode, "OFF"))
        set_reply_mode(conn, GF_REPLY_OFF);
    else if (gf_bytes_is(mode, "SKIP"))
        set_reply_mode(conn, GF_REPLY_SKIP_NEXT);
    else
        return false;
    return true;
}

bool gf_tunnel_request(struct gf_conn *conn, const struct gf_bytes *words, uint32_t count)
{
    bool is_good = true;

    if (count == 2 && gf_bytes_equal(words[0], GF_BYTES("@session")))
        is_good = run_session(conn, words[1]);
    else if (count == 2 && gf_bytes_equal(words[0], GF_BYTES("@reply")))
        is_good = run_reply(conn, words[1]);
    else if (count == 2 && gf_bytes_equal(words[0], GF_BYTES("@subscribe")))
        (void)gf_pubsub_subscribe(conn, GF_SUBSCRIPTION_CHANNEL, words[1]);
    else if (count == 1 && gf_bytes_equal(words[0], GF_BYTES("@report")))
        conn->session.tunnel.owes_session = true;
    else
        return false;
    if (!is_good)
        gf_conn_cut_off(conn, GF_INCIDENT_CUT_OFF, "a peer sent a malformed session");
    return true;
}
