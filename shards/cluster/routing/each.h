/* The reply of CLUSTER EACH, in any kind of cluster (commands/each_command.h). */
#pragma once

#include "protocol/reply.h"
#include "shards/cluster/transport/resp.h"

/* Not in election timeouts: somebody waits in front of the console, however long those are. */
#define GF_EACH_PATIENCE_NS 2000000000u

/* gf_each_reply_node - one element. `answer` is in RESP2, and empty if the node has given none. */
static inline void gf_each_reply_node(struct gf_reply *reply, const char *name,
                                      struct gf_bytes answer)
{
    gf_reply_array(reply, 2);
    gf_reply_bulk_text(reply, name);
    if (answer.size == 0)
        gf_reply_raw(reply, GF_BYTES("-ERR the node does not answer\r\n"), 1);
    else if (gf_resp_is_null(answer))
        gf_reply_null(reply);
    else
        gf_reply_raw(reply, answer, 1);
}
