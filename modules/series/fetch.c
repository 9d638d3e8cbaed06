/* See fetch.h. A few series at a time, so that a query locks few keys, and not for long. */
#include "modules/series/fetch.h"

#include "core/pace.h"
#include "modules/series/wire.h"

#define TOGETHER_MAX 128u

struct round {
    struct gf_calls *calls;
    const struct gf_series_request *request;
    struct gf_fetched *all;
    size_t count;
    struct gf_peeks sources; /* for LATEST, one for each target */
    struct gf_buf ranges;    /* saved, one for each series */
    struct gf_peeks rows;
};

static bool wants_latest(const struct round *round, const struct gf_fetched *it)
{
    return round->request->wants_latest && gf_series_is_target(&it->head);
}

static bool sources_ask(struct round *round)
{
    for (const struct gf_fetched *it = round->all; it < round->all + round->count; it++) {
        if (wants_latest(round, it))
            gf_peeks_add(&round->sources, it->head.links->rules[0].key, GF_PEEK_LATEST, it->key);
    }
    return gf_peeks_ask(&round->sources, round->calls);
}

static bool rows_ask(struct round *round)
{
    struct gf_range range = round->request->range;
    size_t ends[TOGETHER_MAX + 1] = {0}, sources_count = 0;
    struct gf_chain chain = {0};

    for (size_t i = 0; i < round->count; i++) {
        const struct gf_fetched *it = &round->all[i];
        struct gf_bytes latest = wants_latest(round, it)
                                     ? gf_peeks_at(&round->sources, sources_count++)->answer
                                     : GF_BYTES("");

        range.has_latest = latest.size == sizeof(range.latest);
        if (range.has_latest)
            memcpy(&range.latest, latest.data, latest.size);
        if (it->aggregators)
            (void)gf_series_aggregators_parse(*it->aggregators, &range.aggregators);
        round->all[i].rows.width = gf_range_width(&range);
        gf_range_save(&range, &(struct gf_saver){.chain = &chain});
        ends[i + 1] = gf_chain_size(&chain);
    }
    if (!gf_series_flatten(&chain, &round->ranges)) {
        gf_reply_error(round->calls->exec.reply, GF_MSG_OOM);
        return false;
    }
    for (size_t i = 0; i < round->count; i++)
        gf_peeks_add(&round->rows, round->all[i].key, GF_PEEK_ROWS,
                     (struct gf_bytes){round->ranges.data + ends[i], ends[i + 1] - ends[i]});
    return gf_peeks_ask(&round->rows, round->calls);
}

static bool rows_take(const struct round *round)
{
    struct gf_exec *x = &round->calls->exec;

    for (size_t i = 0; i < round->count; i++) {
        const struct gf_peek *peek = gf_peeks_at(&round->rows, i);
        struct gf_buf *cells = &round->all[i].rows.cells;

        if (peek->status == GF_PEEK_TOO_LARGE ||
            gf_buf_try_reserve(cells, peek->answer.size) != GF_OK)
            return !gf_series_refuse(x, GF_SERIES_TOO_MANY_ROWS);
        round->all[i].status = peek->status;
        cells->size = peek->answer.size;
        if (cells->size > 0)
            gf_pace_copy(&x->pace, cells->data, peek->answer);
    }
    return true;
}

bool gf_series_fetch(struct gf_calls *calls, const struct gf_series_request *request,
                     struct gf_fetched *all, size_t count)
{
    bool is_done = true;

    for (size_t first = 0; first < count && is_done; first += TOGETHER_MAX) {
        struct round round = {.calls = calls, .request = request, .all = all + first};

        round.count = count - first < TOGETHER_MAX ? count - first : TOGETHER_MAX;
        is_done = sources_ask(&round) && rows_ask(&round) && rows_take(&round);
        gf_peeks_deinit(&round.sources);
        gf_buf_deinit(&round.ranges);
        gf_peeks_deinit(&round.rows);
    }
    return is_done;
}

bool gf_series_fetch_named(struct gf_calls *calls, const struct gf_series_request *request,
                           struct gf_fetched *all, size_t count)
{
    struct gf_peeks heads = {0};
    bool are_found;

    for (size_t i = 0; i < count && request->wants_latest; i++)
        gf_peeks_add(&heads, all[i].key, GF_PEEK_HEAD, GF_BYTES(""));
    are_found = gf_peeks_ask(&heads, calls);
    for (size_t i = 0; i < gf_peeks_count(&heads) && are_found; i++) {
        if (gf_peeks_at(&heads, i)->status == GF_PEEK_FOUND)
            are_found = gf_peek_head(&calls->exec, gf_peeks_at(&heads, i), &all[i].head);
        gf_exec_pause(&calls->exec, 1);
    }
    gf_peeks_deinit(&heads);
    are_found = are_found && gf_series_fetch(calls, request, all, count);
    for (size_t i = 0; i < count && are_found; i++)
        are_found = gf_peek_is_found(&calls->exec, &(struct gf_peek){.status = all[i].status});
    return are_found;
}

void gf_fetched_deinit(struct gf_fetched *fetched)
{
    gf_series_head_deinit(&fetched->head);
    gf_buf_deinit(&fetched->rows.cells);
}
