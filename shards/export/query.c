/* See query.h. */
#include "shards/export/query.h"

#include "core/error.h"
#include "core/text.h"
#include "shards/export/feed.h"

static void header_add(struct gf_buf *bytes, char type, uint64_t number)
{
    char text[GF_I64_TEXT_MAX + 3] = {type};
    size_t size = 1 + gf_u64_format(text + 1, number);

    text[size++] = '\r';
    text[size++] = '\n';
    gf_buf_add(bytes, (struct gf_bytes){text, size});
}

void gf_query_add(struct gf_query *query, const struct gf_bytes *words, uint32_t count)
{
    header_add(&query->bytes, '*', count);
    for (uint32_t i = 0; i < count; i++) {
        header_add(&query->bytes, '$', words[i].size);
        if (gf_buf_append(&query->bytes, words[i]) != GF_OK)
            gf_feed_fail(query->feed, "there is no memory for the name of a key");
        gf_buf_add(&query->bytes, GF_BYTES("\r\n"));
    }
    query->count++;
}

void gf_query_run(struct gf_query *query)
{
    struct gf_bridge *bridge = &query->feed->bridge;

    query->rest = GF_BYTES("");
    if (!gf_feed_is_on(query->feed))
        return;
    gf_bridge_submit(bridge, &query->bytes, query->count);
    while (bridge->owed_count > 0) {
        if (!gf_feed_wait(query->feed))
            return;
    }
    query->bytes = bridge->replies;
    query->rest = gf_buf_bytes(&query->bytes);
    bridge->replies = (struct gf_buf){0};
    bridge->whole_size = 0;
}

struct gf_bytes gf_query_check(struct gf_feed *feed, struct gf_bytes reply)
{
    if (gf_resp_is(reply, '-')) {
        struct gf_bytes why = gf_text_skip(gf_text_cut(&reply, '\r'), 1);

        (void)gf_text_take(&why, "ERR ");
        gf_feed_fail(feed, "%.*s", (int)why.size, why.data);
    }
    return gf_feed_is_on(feed) ? reply : GF_BYTES("");
}

struct gf_bytes gf_query_next(struct gf_query *query)
{
    return gf_query_check(query->feed, gf_resp_next(&query->rest));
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
