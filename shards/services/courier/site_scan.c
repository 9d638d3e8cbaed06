/* See site_scan.h. */
#include "shards/services/courier/site_scan.h"

#include "core/text.h"
#include "shards/base/stats/bounds.h"
#include "shards/cluster/transport/resp.h"
#include "shards/storage/hints/survey.h"
#include "shards/worker.h"

#define PAGE_KEYS 1000u
#define STEP_PAGES 16u
#define STEP_KEYS 8000u    /* for each round trip */
#define STEP_KEY_SIZE 512u /* of the limit of hints for each of those: a few times a hint */
#define OTHER_CROWDED_NS (GF_SECOND_NS / 10)

/* Lists of keys are in RESP, one word after the other. */
static bool key_next(struct gf_bytes *keys, struct gf_bytes *ret_key)
{
    struct gf_bytes word = gf_resp_next(keys);

    *ret_key = gf_resp_body(word);
    return word.size > 0;
}

/* Appends covered keys, and moves the cursor on. */
static bool pages_read(struct gf_site_scan *scan, uint64_t *cursor, struct gf_buf *keys)
{
    uint64_t wanted =
        gf_lesser(gf_survey_limit(scan->courier->worker) / STEP_KEY_SIZE + 1, STEP_KEYS);
    uint64_t count = 0;

    for (uint32_t i = 0; i < STEP_PAGES && count < wanted && (i == 0 || *cursor != 0); i++) {
        struct gf_bytes replies, page, rest, key;

        gf_courier_add(scan->courier,
                       GF_WORDS(GF_BYTES("SCAN"), GF_WORD_OF(*cursor), GF_BYTES("COUNT"),
                                GF_WORD_OF(gf_lesser(wanted, PAGE_KEYS))));
        replies = gf_courier_run(scan->courier);
        page = gf_resp_body(gf_courier_next(scan->courier, &replies));
        if (!gf_bytes_parse_u64(gf_resp_next_text(&page), cursor))
            return false;
        for (rest = gf_resp_next_text(&page); key_next(&rest, &key);) {
            if (gf_destination_has_prefix_of(scan->site, key)) {
                gf_resp_add_word(keys, key);
                count++;
            }
        }
    }
    scan->keys_count += count;
    return true;
}

/* ---- checking -------------------------------------------------------------------------------- */

static bool checks_add(struct gf_site_scan *scan, struct gf_bytes keys)
{
    struct gf_courier *courier = scan->courier;
    struct gf_bytes link = GF_WORD_OF(scan->link), key, replies;

    for (struct gf_bytes rest = keys; key_next(&rest, &key); gf_courier_step(courier))
        gf_courier_add(courier, GF_WORDS(GF_BYTES("HINTS"), GF_BYTES("CHECK"), key, link,
                                         GF_WORD_OF(scan->role)));
    for (replies = gf_courier_run(courier); key_next(&keys, &key); gf_courier_step(courier)) {
        struct gf_bytes check = gf_resp_body(gf_courier_next(courier, &replies));

        gf_courier_add(courier,
                       GF_WORDS(GF_BYTES("SITE.MERGE"), key, link, GF_WORD_OF(scan->site->side),
                                GF_WORD_OF(scan->other_dropped_ms), check));
    }
    if (courier->error[0]) {
        gf_chain_clear(&courier->commands);
        courier->commands_count = 0;
    }
    return !courier->error[0];
}

/* Leaves the keys whose values the other site wants. */
static bool keys_check(struct gf_site_scan *scan, struct gf_buf *keys)
{
    struct gf_bytes rest = gf_buf_bytes(keys), key, replies;
    struct gf_buf wanted = {0};
    int64_t all = 0;

    if (!checks_add(scan, rest))
        return false;
    for (replies = gf_site_dialog_run(scan->dialog); key_next(&rest, &key);
         gf_courier_step(scan->courier)) {
        int64_t checked = gf_resp_number(gf_courier_next(scan->courier, &replies));

        if (checked & GF_CHECKED_WANTS_VALUE)
            gf_resp_add_word(&wanted, key);
        all |= checked;
    }
    gf_buf_deinit(keys);
    *keys = wanted;
    if (all & GF_CHECKED_IS_CROWDED)
        gf_courier_sleep(scan->courier, OTHER_CROWDED_NS);
    return !scan->courier->error[0];
}

/* ---- adopting -------------------------------------------------------------------------------- */

static void adopt_add(const struct gf_site_scan *scan, struct gf_bytes key)
{
    const struct gf_bytes words[] = {
        GF_BYTES("HINTS"),      GF_BYTES("ADOPT"),      key,
        GF_WORD_OF(scan->link), GF_WORD_OF(scan->role), GF_WORD_OF(scan->dropped_ms)};

    gf_courier_add(scan->courier, words, GF_COUNT(words) - (scan->dialog ? 0 : 2));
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
    if (gf_resp_number(reply) != 0 && scan->crowded_ns == 0 && scan->link != 0) {
        scan->crowded_ns = scan->courier->worker->core->now_ns;
        scan->crowded.size = 0;
        gf_buf_add(&scan->crowded, key);
    }
    return reply.size > 0;
}

static bool keys_adopt(struct gf_site_scan *scan, struct gf_bytes keys)
{
    struct gf_bytes key, replies;

    for (struct gf_bytes rest = keys; key_next(&rest, &key); gf_courier_step(scan->courier))
        adopt_add(scan, key);
    for (replies = gf_courier_run(scan->courier); key_next(&keys, &key);
         gf_courier_step(scan->courier)) {
        if (!reply_check(scan, key, &replies))
            return false;
    }
    return true;
}

/* With link 0, ADOPT only asks the key's node. Clients may keep that crowded for ever, so the scan
 * still takes a step each second, while the link delivers. */
static bool is_still_crowded(struct gf_site_scan *scan)
{
    const struct gf_worker *worker = scan->courier->worker;

    gf_courier_add(scan->courier, GF_WORDS(GF_BYTES("HINTS"), GF_BYTES("ADOPT"),
                                           gf_buf_bytes(&scan->crowded), GF_BYTES("0")));
    if (!gf_bytes_equal(gf_courier_run(scan->courier), GF_BYTES(":1\r\n")) ||
        (worker->core->now_ns > scan->crowded_ns + GF_SECOND_NS && !gf_survey_site_is_away(worker)))
        scan->crowded_ns = 0;
    return scan->crowded_ns != 0;
}

bool gf_site_scan_step(struct gf_site_scan *scan)
{
    uint64_t cursor = scan->cursor;
    struct gf_buf keys = {0};
    bool is_done;

    GF_ASSERT(!scan->is_over);
    if (scan->crowded_ns != 0 && is_still_crowded(scan))
        return false;
    gf_buf_add(&keys, gf_buf_bytes(&scan->extra));
    is_done = pages_read(scan, &cursor, &keys) &&
              (keys.size == 0 || !scan->dialog || keys_check(scan, &keys)) &&
              keys_adopt(scan, gf_buf_bytes(&keys));
    gf_buf_deinit(&keys);
    if (!is_done)
        return false;
    scan->extra.size = 0;
    scan->cursor = cursor;
    scan->is_over = cursor == 0;
    scan->steps_count++;
    return true;
}

void gf_site_scan_deinit(struct gf_site_scan *scan)
{
    gf_buf_deinit(&scan->extra);
    gf_buf_deinit(&scan->crowded);
}
