/* Limits on the size of a reply, which hold while the reply is written.
 *
 * A gf_reply with a budget asks before its chain grows. After a refusal, or when there is no
 * memory, the chain is cut (core/buf.h) and the reply discards the rest. The command runs to its
 * end. The cut travels with the chain, and whoever would send or read the bytes finds it there.
 */
#pragma once

#include "core/pace.h"
#include "protocol/reply.h"

/* The values of gf_reply.budgeted. */
enum gf_reply_limit {
    GF_BUDGET_NONE,
    GF_BUDGET_CHAIN,      /* the chain is part of a gf_reply_budget, which decides */
    GF_BUDGET_CLIENT,     /* gf_core.may_buffer decides, for a normal client */
    GF_BUDGET_SUBSCRIBER, /* ... for a client with subscriptions */
    GF_BUDGET_SERVER,     /* ... for the server itself: only memory limits it */
};

struct gf_reply_budget {
    struct gf_chain chain;
    /* Whether the chain may hold `size` bytes in all. */
    bool (*allows)(struct gf_reply_budget *budget, size_t size);
};

/* gf_reply_init_budgeted - gf_reply_init for a reply whose size a client decides. */
static inline void gf_reply_init_budgeted(struct gf_reply *reply, struct gf_chain *chain,
                                          uint8_t resp, enum gf_reply_limit budget)
{
    gf_reply_init(reply, chain, resp);
    reply->budgeted = (uint8_t)budget;
}

/* gf_reply_is_cut - nobody will read the rest: a loop that only writes the reply may stop. */
static inline bool gf_reply_is_cut(const struct gf_reply *reply)
{
    return reply->discard && reply->budgeted != GF_BUDGET_NONE;
}

/* gf_reply_may_buffer - whether a client's reply could have `size` bytes now. For a command that
 * prepares its result elsewhere. Always true outside a server. */
bool gf_reply_may_buffer(size_t size);

/* gf_reply_cut - give the reply up, because a part of it was cut elsewhere. */
void gf_reply_cut(struct gf_reply *reply);

/* gf_reply_bulk_paced - gf_reply_bulk with pauses; nobody else writes to the chain meanwhile. */
void gf_reply_bulk_paced(struct gf_reply *reply, struct gf_bytes bytes, struct gf_pace *pace);

/* gf_reply_takes_shares - the reply is for a client, so its readers use gf_chunk_bytes. */
static inline bool gf_reply_takes_shares(const struct gf_reply *reply)
{
    return reply->budgeted >= GF_BUDGET_CLIENT && !reply->discard;
}

/* gf_reply_bulk_shared - gf_reply_bulk of the first `size` bytes of a block, without a copy. */
void gf_reply_bulk_shared(struct gf_reply *reply, struct gf_share *share, size_t size);

/* gf_reply_splice - gf_reply_raw for all that `chain` holds; the chain is empty then. */
void gf_reply_splice(struct gf_reply *reply, struct gf_chain *chain, uint64_t elements);
