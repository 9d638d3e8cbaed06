/* A chain whose owner decides how large the reply in it may grow.
 *
 * A gf_reply with `budgeted` set writes into such a chain, and asks before the chain grows. After a
 * refusal the reply is cut: it discards the rest, and its bytes are no longer valid RESP.
 */
#pragma once

#include "protocol/reply.h"

struct gf_reply_budget {
    struct gf_chain chain;
    /* Whether the chain may hold `size` bytes in all. */
    bool (*allows)(struct gf_reply_budget *budget, size_t size);
};

/* gf_reply_is_cut - a loop that only writes the reply may stop. */
static inline bool gf_reply_is_cut(const struct gf_reply *reply)
{
    return reply->discard && reply->budgeted;
}
