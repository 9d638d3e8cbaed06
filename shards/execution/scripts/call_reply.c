/* The reply to one redis.call. See call_reply.h. */
#include "shards/execution/scripts/call_reply.h"

#include "core/alloc.h"
#include "core/list.h"

/* Shorter replies are not charged, so small scripts work while another one holds all memory. */
#define CHARGED_SIZE_MIN (64u << 10)

/* Each byte is charged twice: for the chain, and for the joined copy. */
static bool budget_allows(struct gf_reply_budget *budget, size_t size)
{
    struct gf_call_reply *reply = gf_container(budget, struct gf_call_reply, budget);

    if (!reply->is_refused && size >= CHARGED_SIZE_MIN && 2 * size > reply->charged_size) {
        if (gf_lua_charge_host(reply->lua, 2 * size - reply->charged_size))
            reply->charged_size = 2 * size;
        else
            reply->is_refused = true;
    }
    return !reply->is_refused;
}

static void charge_lower(struct gf_call_reply *reply, size_t size)
{
    gf_lua_refund(reply->lua, reply->charged_size - size);
    reply->charged_size = size;
}

void gf_call_reply_init(struct gf_call_reply *reply, struct gf_lua *lua)
{
    gf_chain_init_inside(&reply->budget.chain, (struct gf_chunk *)(void *)reply->inside,
                         GF_CALL_REPLY_INSIDE_SIZE);
    reply->budget.allows = budget_allows;
    reply->lua = lua;
    reply->charged_size = 0;
    reply->is_refused = false;
    reply->joined = NULL;
}

void gf_call_reply_clear(struct gf_call_reply *reply)
{
    if (reply->joined)
        gf_free(GF_MEMORY_BUFFERS, reply->joined);
    charge_lower(reply, 0);
    gf_call_reply_init(reply, reply->lua);
}

void gf_call_reply_drain(struct gf_chain *chain, char *to, struct gf_pace *pace)
{
    gf_chain_seal(chain);
    while (!gf_chain_empty(chain)) {
        uint32_t size = chain->first->used;

        if (to) {
            gf_pace_copy(pace, to, gf_chunk_bytes(chain->first));
            to += size;
        }
        gf_chain_consume(chain, size);
        gf_pace_step(pace, size / GF_PACE_STEP_SIZE);
    }
    gf_chain_clear(chain);
}

static struct gf_bytes inside_bytes(const struct gf_chain *chain)
{
    return (struct gf_bytes){.data = chain->first->data, .size = gf_chain_size(chain)};
}

struct gf_bytes gf_call_reply_finish(struct gf_call_reply *reply, struct gf_pace *pace)
{
    struct gf_chain *chain = &reply->budget.chain;
    size_t size = gf_chain_size(chain);
    struct gf_reply error;

    if ((char *)chain->last == reply->inside && !reply->is_refused)
        return inside_bytes(chain);
    if (!gf_chain_is_cut(chain) && budget_allows(&reply->budget, size))
        reply->joined = gf_alloc_try(GF_MEMORY_BUFFERS, size);
    gf_call_reply_drain(chain, reply->joined, pace);
    if (reply->joined) {
        charge_lower(reply, reply->charged_size / 2);
        return (struct gf_bytes){.data = reply->joined, .size = size};
    }
    gf_call_reply_clear(reply);
    gf_reply_init(&error, chain, 2);
    gf_reply_error(&error, GF_MSG_SCRIPT_REPLY_TOO_LARGE);
    return inside_bytes(chain);
}
