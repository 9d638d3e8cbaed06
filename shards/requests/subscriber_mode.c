/* The commands that a RESP2 subscriber may use. See subscriber_mode.h. */
#include "shards/requests/subscriber_mode.h"

#include <string.h>

#include "modules/module.h"
#include "shards/clients/conn.h"
#include "shards/clients/envelope.h"

bool gf_subscriber_mode_is_on(const struct gf_conn *conn)
{
    return (conn->subscriber || (conn->upstream_state & GF_STATE_SUBSCRIBED)) &&
           conn->session.resp == 2;
}

bool gf_subscriber_mode_allows(const struct gf_command *command)
{
    static const char *const names[] = {
        "SUBSCRIBE",    "PSUBSCRIBE", "SSUBSCRIBE", "UNSUBSCRIBE", "PUNSUBSCRIBE",
        "SUNSUBSCRIBE", "PING",       "QUIT",       "RESET",
    };

    for (size_t i = 0; i < GF_COUNT(names); i++) {
        if (strcmp(command->name, names[i]) == 0)
            return true;
    }
    return false;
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
