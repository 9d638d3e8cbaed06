/* See site_scan.h. */
#include "shards/services/courier/site_scan.h"

#include "core/text.h"
#include "shards/cluster/transport/resp.h"

#define PAGE_KEYS "1000"

static void adopt_add(const struct gf_site_scan *scan, struct gf_bytes key)
{
    gf_courier_add(scan->courier,
                   GF_WORDS(GF_BYTES("HINTS"), GF_BYTES("ADOPT"), key, GF_WORD_OF(scan->link)));
}

/* Takes keys off a page, up to the next covered one. */
static bool covered_next(const struct gf_site_scan *scan, struct gf_bytes *keys,
                         struct gf_bytes *ret_key)
{
    for (struct gf_bytes word; (word = gf_resp_next(keys)).size > 0;) {
        *ret_key = gf_resp_body(word);
        if (gf_destination_has_prefix_of(scan->site, *ret_key))
            return true;
    }
    return false;
}

static bool reply_check(struct gf_site_scan *scan, struct gf_bytes key, struct gf_bytes *replies)
{
    struct gf_bytes reply = *replies;

    if (gf_text_take(&reply, "-ERR ")) {
        key = gf_text_head(key, GF_SITE_KEY_SHOWN_SIZE);
        reply = gf_text_cut(&reply, '\r');
        return gf_courier_fail(scan->courier, "the key '%.*s' cannot be sent: %.*s", (int)key.size,
                               key.data, (int)reply.size, reply.data);
    }
    reply = gf_courier_next(scan->courier, replies);
    if (gf_resp_number(reply) != 0 && !scan->is_crowded) {
        scan->is_crowded = true;
        scan->crowded.size = 0;
        gf_buf_add(&scan->crowded, key);
    }
    return reply.size > 0;
}

static bool page_adopt(struct gf_site_scan *scan, struct gf_bytes page)
{
    struct gf_bytes cursor = gf_resp_next_text(&page);
    struct gf_bytes keys = gf_resp_next_text(&page);
    struct gf_bytes key, replies;

    for (struct gf_bytes rest = keys; covered_next(scan, &rest, &key); scan->keys_count++)
        adopt_add(scan, key);
    replies = gf_courier_run(scan->courier);
    while (covered_next(scan, &keys, &key)) {
        if (!reply_check(scan, key, &replies))
            return false;
    }
    if (!gf_bytes_parse_u64(cursor, &scan->cursor))
        return false;
    scan->is_over = scan->cursor == 0;
    return true;
}

/* To adopt a key again does no harm, and asks its node. */
static bool is_still_crowded(struct gf_site_scan *scan)
{
    adopt_add(scan, gf_buf_bytes(&scan->crowded));
    scan->is_crowded = gf_bytes_equal(gf_courier_run(scan->courier), GF_BYTES(":1\r\n"));
    return scan->is_crowded;
}

bool gf_site_scan_step(struct gf_site_scan *scan)
{
    struct gf_buf page = {0};
    struct gf_bytes replies;
    bool is_done;

    GF_ASSERT(!scan->is_over);
    if (scan->is_crowded && is_still_crowded(scan))
        return false;
    gf_courier_add(scan->courier, GF_WORDS(GF_BYTES("SCAN"), GF_WORD_OF(scan->cursor),
                                           GF_BYTES("COUNT"), GF_BYTES(PAGE_KEYS)));
    replies = gf_courier_run(scan->courier);
    gf_buf_add(&page, gf_courier_next(scan->courier, &replies));
    is_done = page.size > 0 && page_adopt(scan, gf_resp_body(gf_buf_bytes(&page)));
    gf_buf_deinit(&page);
    return is_done;
}
