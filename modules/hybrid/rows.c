/* Loads the candidates, and runs the stages. See rows.h. */
#include "modules/hybrid/rows.h"

#include <math.h>

#include "modules/aggregate/matches.h"
#include "modules/aggregate/pipeline.h"
#include "modules/hybrid/fusion.h"

uint64_t gf_hybrid_rows_needed(const struct gf_hybrid_plan *plan)
{
    const struct gf_stage *stage = plan->tail.stages;

    GF_ASSERT(plan->tail.page); /* so the loop ends there at the latest */
    while (stage->kind <= GF_STAGE_APPLY && gf_work_step(plan->base.work, 1))
        stage = stage->next;
    return stage == plan->tail.page && stage->kind == GF_STAGE_LIMIT ? stage->order.limit
                                                                     : UINT64_MAX;
}

bool gf_hybrid_rows_have_fields(const struct gf_hybrid_plan *plan)
{
    const struct gf_layout *layout = &plan->tail.documents;

    for (uint32_t i = GF_KEY_PROPERTY + 1; i < layout->width; i++)
        if (layout->columns[i].origin != GF_PROPERTY_GIVEN &&
            layout->columns[i].origin != GF_PROPERTY_COMPUTED)
            return true;
    return false;
}

void gf_hybrid_rows_ask(const struct gf_hybrid_plan *plan, struct gf_search_wire *question)
{
    for (uint64_t i = 0; i < plan->fused.count && gf_work_step(question->work, 1); i++) {
        gf_search_put_u64(question, plan->fused.rows[i].part);
        gf_search_put_bytes(question, plan->fused.rows[i].key);
    }
}

bool gf_hybrid_rows_answer(struct gf_hybrid_plan *plan, struct gf_search_host *host,
                           struct gf_loader *question, struct gf_buf *answer)
{
    struct gf_search_wire wire = {plan->base.work, answer};
    struct gf_scratch scratch = {.work = wire.work};
    struct gf_aggregate_matches matches = {
        .plan = &plan->tail, .host = host, .scratch = &scratch, .needs_keys = true};
    struct gf_args keys = {0};
    const struct gf_datum *row;

    keys.words = gf_search_load_keys(wire.work, question, host->part, &keys.count);
    plan->tail.selection->keys = keys;
    if (keys.count > 0 && gf_aggregate_matches_find(&matches, GF_BYTES("")))
        while ((row = gf_aggregate_matches_next(&matches)) && gf_work_ok(wire.work))
            gf_datums_put(&wire, row, plan->tail.documents.width);
    gf_aggregate_matches_deinit(&matches);
    return gf_work_ok(wire.work);
}

void gf_hybrid_rows_merge(struct gf_hybrid_plan *plan, const struct gf_bytes *answers)
{
    struct gf_scratch memory = {.work = plan->base.work}; /* never reset, so the rows last */

    for (uint32_t i = 0; i < plan->base.request.parts_count; i++) {
        struct gf_loader loader = gf_search_loader(answers[i]);

        while (gf_loader_left(&loader) > 0 && gf_work_step(memory.work, 1)) {
            struct gf_datum *row = gf_datums_load(&memory, &loader, plan->tail.documents.width);
            struct gf_hybrid_candidate *candidate =
                row ? gf_fusion_find(plan, row[GF_KEY_PROPERTY]) : NULL;

            if (candidate)
                candidate->row = row;
            else
                gf_loader_fail(&loader);
        }
        gf_search_loaded(memory.work, &loader);
    }
}

static struct gf_datum score_datum(double score)
{
    return isnan(score) ? (struct gf_datum){.kind = GF_DATUM_MISSING} : gf_datum_of_number(score);
}

static void given_fill(const struct gf_layout *layout, const struct gf_hybrid_candidate *candidate,
                       struct gf_datum key)
{
    const struct gf_datum values[GF_HYBRID_GIVEN_COUNT] = {
        [GF_HYBRID_TEXT] = score_datum(candidate->scores[GF_HYBRID_TEXT]),
        [GF_HYBRID_VECTOR] = score_datum(candidate->scores[GF_HYBRID_VECTOR]),
        [GF_HYBRID_KEY] = key,
        [GF_HYBRID_SCORE] = gf_datum_of_number(candidate->fused_score),
        [GF_HYBRID_YIELDED_SCORE] = gf_datum_of_number(candidate->fused_score),
    };

    candidate->row[GF_KEY_PROPERTY] = key;
    for (uint32_t i = 0; i < layout->width; i++)
        if (layout->columns[i].origin == GF_PROPERTY_GIVEN)
            candidate->row[i] = values[layout->columns[i].given_index];
}

void gf_hybrid_rows_finish(struct gf_hybrid_plan *plan)
{
    const struct gf_layout *layout = &plan->tail.documents;
    struct gf_work *work = plan->base.work;
    struct gf_datum **rows = gf_work_alloc(work, plan->fused.count, sizeof(void *));
    uint64_t count = 0;

    for (uint64_t i = 0; i < plan->fused.count && gf_work_step(work, 1 + layout->width / 4); i++) {
        struct gf_datum key = gf_datum_of_text(work, plan->fused.rows[i].key);
        struct gf_hybrid_candidate *candidate = gf_fusion_find(plan, key);

        if (candidate && plan->phase != GF_HYBRID_ROWS)
            candidate->row = gf_work_alloc(work, layout->width, sizeof(*candidate->row));
        if (candidate && candidate->row) {
            given_fill(layout, candidate, key);
            rows[count++] = candidate->row;
        }
    }
    gf_aggregate_run(&plan->tail, rows, count);
    plan->tail.result.total += plan->candidates.count - plan->fused.count;
}
