/* See query.h. */
#include "shards/services/to_redis/query.h"

#include "core/core.h"
#include "core/error.h"
#include "core/text.h"
#include "shards/services/to_redis/outflow.h"

#define BUSY_NS 50000000u

void gf_query_add(struct gf_query *query, const struct gf_bytes *words, uint32_t count)
{
    char room[GF_RESP_HEADER_SIZE_MAX];

    gf_buf_add(&query->bytes, gf_resp_format_header(room, '*', count));
    for (uint32_t i = 0; i < count; i++) {
        gf_buf_add(&query->bytes, gf_resp_format_header(room, '$', words[i].size));
        if (gf_buf_append(&query->bytes, words[i]) != GF_OK)
            gf_outflow_fail(query->outflow, "there is no memory for the name of a key");
        gf_buf_add(&query->bytes, GF_BYTES("\r\n"));
    }
    query->count++;
}

bool gf_query_outwait(struct gf_outflow *outflow, struct gf_bytes replies)
{
    const struct gf_core *core = outflow->bridge.core;
    uint64_t end_ns = core->now_ns + BUSY_NS;

    while (!gf_text_take(&replies, "-BUSY ")) {
        if (gf_resp_next(&replies).size == 0)
            return false;
    }
    while (gf_outflow_wait(outflow) && core->now_ns < end_ns)
        continue;
    return gf_outflow_is_on(outflow);
}

/* Returns the replies; none if the outflow has failed. */
static struct gf_buf commands_run(struct gf_outflow *outflow, struct gf_bytes commands,
                                  uint32_t count)
{
    struct gf_bridge *bridge = &outflow->bridge;
    struct gf_buf bytes = {0};

    if (gf_outflow_is_on(outflow) && gf_buf_append(&bytes, commands) != GF_OK)
        gf_outflow_fail(outflow, "there is no memory for the name of a key");
    if (!gf_outflow_is_on(outflow))
        return bytes;
    gf_bridge_submit(bridge, &bytes, count);
    while (bridge->owed_count > 0) {
        if (!gf_outflow_wait(outflow))
            return bytes;
    }
    return gf_bridge_take_replies(bridge);
}

void gf_query_run(struct gf_query *query)
{
    struct gf_buf replies = {0};

    do {
        gf_buf_deinit(&replies);
        replies = commands_run(query->outflow, gf_buf_bytes(&query->bytes), query->count);
    } while (gf_query_outwait(query->outflow, gf_buf_bytes(&replies)));
    gf_buf_deinit(&query->bytes);
    query->bytes = replies;
    query->rest = gf_buf_bytes(&replies);
}

struct gf_bytes gf_query_check(struct gf_outflow *outflow, struct gf_bytes reply)
{
    if (gf_resp_is(reply, '-')) {
        struct gf_bytes why = gf_text_skip(gf_text_cut(&reply, '\r'), 1);

        (void)gf_text_take(&why, "ERR ");
        gf_outflow_fail(outflow, "%.*s", (int)why.size, why.data);
    }
    return gf_outflow_is_on(outflow) ? reply : GF_BYTES("");
}

struct gf_bytes gf_query_next(struct gf_query *query)
{
    return gf_query_check(query->outflow, gf_resp_next(&query->rest));
}

struct gf_bytes gf_query_ask(struct gf_query *query, const struct gf_bytes *words, uint32_t count)
{
    gf_query_add(query, words, count);
    gf_query_run(query);
    return gf_query_next(query);
}

void gf_query_deinit(struct gf_query *query)
{
    gf_buf_deinit(&query->bytes);
}
