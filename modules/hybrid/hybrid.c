/* The rounds of FT.HYBRID, and its reply.
 *
 *   PHASE    ROUNDS
 *   TEXT     those of FT.SEARCH: the statistics of terms, if there are several parts; the best keys
 *   VECTOR   that of FT.SEARCH: the nearest keys
 *   ROWS     see rows.h; none if keys and scores are enough
 *
 * A question is the phase, and then that phase's own question. The very first one is empty.
 */
#include "modules/hybrid/hybrid.h"

#include "core/text.h"
#include "modules/aggregate/result.h"
#include "modules/hybrid/fusion.h"
#include "modules/hybrid/rows.h"
#include "protocol/reply.h"

static struct gf_hybrid_plan *plan_of(struct gf_search_plan *base)
{
    return (struct gf_hybrid_plan *)base;
}

static void hybrid_destroy(struct gf_search_plan *base)
{
    struct gf_hybrid_plan *plan = plan_of(base);

    for (uint32_t i = 0; i < GF_HYBRID_RANKINGS; i++)
        if (plan->rankings[i].find)
            gf_search_engine.destroy(&plan->rankings[i].find->plan);
    gf_aggregate_engine.destroy(&plan->tail.base);
}

static struct gf_search_plan *hybrid_parse(struct gf_work *work,
                                           const struct gf_search_request *request)
{
    struct gf_hybrid_plan *plan = gf_work_alloc(work, 1, sizeof(*plan));

    if (!plan)
        return NULL;
    plan->base = plan->tail.base = (struct gf_search_plan){.work = work, .request = *request};
    plan->tail.selection = gf_selection_create(&plan->tail.base);
    for (uint32_t i = 0; i < GF_HYBRID_RANKINGS; i++)
        plan->rankings[i].selection = gf_selection_create(&plan->base);
    if (gf_work_ok(work) && gf_hybrid_parse(plan) && gf_hybrid_bind(plan))
        return &plan->base;
    hybrid_destroy(&plan->base);
    return NULL;
}

static bool hybrid_answer(struct gf_search_plan *base, struct gf_search_host *host,
                          struct gf_bytes question, struct gf_buf *answer)
{
    struct gf_loader loader = gf_search_loader(question);
    uint64_t phase = question.size > 0 ? gf_load_u64(&loader) : GF_HYBRID_TEXT;

    if (phase > GF_HYBRID_ROWS)
        gf_loader_fail(&loader);
    if (!gf_loader_ok(&loader))
        return gf_search_loaded(base->work, &loader);
    if (phase == GF_HYBRID_ROWS)
        return gf_hybrid_rows_answer(plan_of(base), host, &loader, answer);
    return gf_search_engine.answer(&plan_of(base)->rankings[phase].find->plan, host,
                                   (struct gf_bytes){loader.at, gf_loader_left(&loader)}, answer);
}

static void phase_begin(struct gf_hybrid_plan *plan, enum gf_hybrid_phase phase,
                        struct gf_search_wire *question)
{
    GF_ASSERT(phase == plan->phase + 1);
    plan->phase = phase;
    gf_search_put_u64(question, phase);
}

/* Returns whether the ranking is finished, and among the candidates. */
static bool ranking_merge(struct gf_hybrid_plan *plan, const struct gf_bytes *answers,
                          struct gf_search_wire *question)
{
    struct gf_buf own = {0};
    enum gf_search_next next =
        gf_search_engine.merge(&plan->rankings[plan->phase].find->plan, answers, &own);

    if (next == GF_SEARCH_ASK_AGAIN) {
        gf_search_put_u64(question, plan->phase);
        gf_work_append(question->work, question->buf, gf_buf_bytes(&own));
    } else if (next == GF_SEARCH_REPLY) {
        gf_fusion_add(plan);
    }
    gf_buf_deinit(&own);
    return next == GF_SEARCH_REPLY;
}

static void candidates_choose(struct gf_hybrid_plan *plan, struct gf_search_wire *question)
{
    gf_fusion_rank(plan, gf_hybrid_rows_needed(plan));
    if (plan->fused.count > 0 && gf_hybrid_rows_have_fields(plan)) {
        phase_begin(plan, GF_HYBRID_ROWS, question);
        gf_hybrid_rows_ask(plan, question);
    }
}

static enum gf_search_next hybrid_merge(struct gf_search_plan *base, const struct gf_bytes *answers,
                                        struct gf_buf *question)
{
    struct gf_search_wire wire = {base->work, question};
    struct gf_hybrid_plan *plan = plan_of(base);

    switch (plan->phase) {
    case GF_HYBRID_TEXT:
        if (ranking_merge(plan, answers, &wire))
            phase_begin(plan, GF_HYBRID_VECTOR, &wire);
        break;
    case GF_HYBRID_VECTOR:
        if (ranking_merge(plan, answers, &wire))
            candidates_choose(plan, &wire);
        break;
    case GF_HYBRID_ROWS:
        gf_hybrid_rows_merge(plan, answers);
        break;
    }
    if (question->size == 0)
        gf_hybrid_rows_finish(plan);
    if (!gf_work_ok(base->work))
        return GF_SEARCH_FAILED;
    return question->size > 0 ? GF_SEARCH_ASK_AGAIN : GF_SEARCH_REPLY;
}

static void hybrid_reply(struct gf_search_plan *base, struct gf_reply *reply)
{
    const struct gf_aggregate_result *result = &plan_of(base)->tail.result;

    gf_reply_map(reply, 4);
    gf_reply_status(reply, GF_BYTES("total_results"));
    gf_reply_int(reply, (int64_t)result->total);
    gf_reply_status(reply, GF_BYTES("results"));
    gf_aggregate_reply_maps(result, reply, base->work->budget.pace);
    gf_reply_status(reply, GF_BYTES("warnings"));
    gf_reply_array(reply, result->lacks_rows);
    if (result->lacks_rows)
        gf_reply_status(reply, GF_BYTES(GF_AGGREGATE_LACK));
    gf_reply_status(reply, GF_BYTES("execution_time"));
    gf_reply_double(reply, (double)base->elapsed_ns / 1e6);
}

const struct gf_search_engine gf_hybrid_engine = {
    .parse = hybrid_parse,
    .answer = hybrid_answer,
    .merge = hybrid_merge,
    .reply = hybrid_reply,
    .destroy = hybrid_destroy,
};
