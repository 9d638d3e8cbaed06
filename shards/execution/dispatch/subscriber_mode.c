/* The state of a RESP2 subscriber, and its PING. See subscriber_mode.h. */
#include "shards/execution/dispatch/subscriber_mode.h"

#include <string.h>

#include "shards/execution/clients/conn.h"
#include "shards/execution/clients/envelope.h"

bool gf_subscriber_mode_is_on(const struct gf_conn *conn)
{
    return (conn->subscriber || (conn->upstream_state & GF_STATE_SUBSCRIBED)) &&
           conn->session.resp == 2;
}

void gf_subscriber_mode_ping(struct gf_exec *x)
{
    if (x->args->count > 2) {
        gf_reply_error_format(x->reply, GF_MSG_WRONG_ARITY, GF_BYTES("ping"), GF_BYTES(""));
        return;
    }
    gf_reply_array(x->reply, 2);
    gf_reply_bulk_text(x->reply, "pong");
    gf_reply_bulk(x->reply, x->args->count == 2 ? x->args->words[1] : GF_BYTES(""));
}
