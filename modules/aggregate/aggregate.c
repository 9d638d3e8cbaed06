/* The rounds of FT.AGGREGATE: the statistics of terms if ADDSCORES needs them, then the rows. */
#include "modules/aggregate/aggregate.h"

#include "core/text.h"
#include "modules/aggregate/pipeline.h"
#include "modules/aggregate/scroll_parts.h"

static struct gf_aggregate_plan *plan_of(struct gf_search_plan *base)
{
    return (struct gf_aggregate_plan *)base;
}

static void aggregate_destroy(struct gf_search_plan *base)
{
    gf_content_deinit(&plan_of(base)->content);
    gf_buf_deinit(&plan_of(base)->result.rows);
}

static struct gf_search_plan *aggregate_parse(struct gf_work *work,
                                              const struct gf_search_request *request)
{
    struct gf_aggregate_plan *plan = gf_work_alloc(work, 1, sizeof(*plan));

    if (!plan)
        return NULL;
    plan->base = (struct gf_search_plan){.work = work, .request = *request, .timeout_ms = -1};
    plan->selection = gf_selection_create(&plan->base);
    if (!plan->selection || !gf_aggregate_parse(plan) ||
        !gf_selection_compile(plan->selection, plan->adds_scores))
        return NULL;
    plan->content.plan = &plan->base;
    plan->content.selection = plan->selection;
    plan->content.dialect = gf_selection_dialect(plan->selection);
    if (gf_aggregate_bind(plan))
        return &plan->base;
    aggregate_destroy(&plan->base);
    return NULL;
}

static bool aggregate_answer(struct gf_search_plan *base, struct gf_search_host *host,
                             struct gf_bytes question, struct gf_buf *answer)
{
    struct gf_aggregate_plan *plan = plan_of(base);

    if (gf_bytes_equal(gf_text_head(question, GF_SCROLL_MARK.size), GF_SCROLL_MARK))
        return gf_scroll_answer(plan, host, gf_text_skip(question, GF_SCROLL_MARK.size), answer);
    if (question.size == 0 && gf_selection_needs_statistics(plan->selection))
        return gf_selection_count(plan->selection, host, answer);
    return gf_aggregate_answer(plan, host, question, answer);
}

static enum gf_search_next aggregate_merge(struct gf_search_plan *base,
                                           const struct gf_bytes *answers, struct gf_buf *question)
{
    struct gf_aggregate_plan *plan = plan_of(base);

    if (plan->scroll)
        return gf_scroll_merge(plan, answers) ? GF_SEARCH_REPLY : GF_SEARCH_FAILED;
    if (plan->has_statistics || !gf_selection_needs_statistics(plan->selection))
        return gf_aggregate_merge(plan, answers) ? GF_SEARCH_REPLY : GF_SEARCH_FAILED;
    plan->has_statistics = gf_selection_sum(plan->selection, answers, question);
    return plan->has_statistics ? GF_SEARCH_ASK_AGAIN : GF_SEARCH_FAILED;
}

static void aggregate_reply(struct gf_search_plan *base, struct gf_reply *reply)
{
    gf_aggregate_reply(&plan_of(base)->result, UINT64_MAX, reply, base->work->budget.pace);
}

const struct gf_search_engine gf_aggregate_engine = {
    .parse = aggregate_parse,
    .answer = aggregate_answer,
    .merge = aggregate_merge,
    .reply = aggregate_reply,
    .destroy = aggregate_destroy,
};

struct gf_aggregate_cursor gf_aggregate_cursor(const struct gf_search_plan *plan)
{
    return ((const struct gf_aggregate_plan *)plan)->cursor;
}

struct gf_aggregate_result gf_aggregate_take(struct gf_search_plan *plan)
{
    struct gf_aggregate_result result = plan_of(plan)->result;

    plan_of(plan)->result = (struct gf_aggregate_result){0};
    return result;
}
