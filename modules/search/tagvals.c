/* FT.TAGVALS: each part answers the tags of a field; the origin sorts them and drops repeats. */
#include "modules/index/lookup.h"
#include "modules/search/engine.h"
#include "modules/search/wire.h"
#include "modules/shapes/rows.h"
#include "modules/search/results.h"

struct tagvals {
    struct gf_search_plan plan;
    const struct gf_field *field;
    struct gf_rows tags; /* struct gf_bytes, in the answers */
};

static struct gf_search_plan *tagvals_parse(struct gf_work *work,
                                            const struct gf_search_request *request)
{
    const struct gf_field *field = gf_work_field(work, request->schema, request->words[2]);
    struct tagvals *tagvals;

    if (!field || field->type != GF_FIELD_TAG)
        gf_work_fail(work, field ? "Not a tag field" : "No such field");
    tagvals = gf_work_alloc(work, 1, sizeof(*tagvals));
    if (!tagvals)
        return NULL;
    tagvals->plan = (struct gf_search_plan){.work = work, .request = *request, .timeout_ms = -1};
    tagvals->field = field;
    tagvals->tags.size = sizeof(struct gf_bytes);
    return &tagvals->plan;
}

struct lister {
    struct gf_search_host *host;
    const struct gf_index *index;
    struct gf_search_wire wire;
};

static bool tag_put(void *context, const struct gf_term *term)
{
    struct gf_docset_walk walk = {.set = term->docs};
    struct lister *lister = context;
    struct gf_search_host *host = lister->host;

    for (uint32_t doc; gf_work_step(lister->wire.work, 1) && gf_docset_next(&walk, &doc);) {
        if (!gf_docset_has(gf_index_all(lister->index), doc))
            continue;
        if (!host->may_read || host->may_read(host, gf_index_key(lister->index, doc))) {
            gf_search_put_bytes(&lister->wire, term->text);
            break;
        }
    }
    return true;
}

static bool tagvals_answer(struct gf_search_plan *plan, struct gf_search_host *host,
                           struct gf_bytes question, struct gf_buf *answer)
{
    struct gf_term_pattern any = {.match = GF_TERM_PREFIX, .text = GF_BYTES("")};
    struct lister lister = {host, host->enter(host), {plan->work, answer}};
    const struct tagvals *tagvals = (const struct tagvals *)plan;

    (void)question;
    if (!lister.index)
        return false;
    gf_index_expand(lister.index, tagvals->field, &any, &plan->work->budget, tag_put, &lister);
    host->leave(host);
    return gf_work_ok(plan->work);
}

static void tags_load(struct gf_work *work, struct gf_rows *tags, struct gf_bytes answer)
{
    struct gf_loader loader = gf_search_loader(answer);

    while (gf_loader_left(&loader) > 0 && gf_work_step(work, 1) &&
           gf_budget_take(&work->budget, 2 * tags->size)) { /* sorting needs a second copy */
        struct gf_bytes *tag = gf_rows_add(tags);

        if (tag)
            *tag = gf_load_bytes(&loader);
        else
            gf_budget_close(&work->budget, GF_BUDGET_NO_MEMORY);
    }
    gf_search_loaded(work, &loader);
}

static int tags_compare(const void *context, const void *a, const void *b)
{
    (void)context;
    return gf_bytes_compare(*(const struct gf_bytes *)a, *(const struct gf_bytes *)b);
}

static enum gf_search_next tagvals_merge(struct gf_search_plan *plan,
                                         const struct gf_bytes *answers, struct gf_buf *question)
{
    struct gf_rows *tags = &((struct tagvals *)plan)->tags;
    struct gf_work *work = plan->work;
    uint64_t kept = 0;

    (void)question;
    for (uint32_t i = 0; i < plan->request.parts_count; i++)
        tags_load(work, tags, answers[i]);
    if (gf_work_ok(work) && !gf_rows_sort(tags, tags_compare, NULL, work->budget.pace))
        gf_budget_close(&work->budget, GF_BUDGET_NO_MEMORY);
    for (uint64_t i = 0; i < tags->count && gf_work_step(work, 1); i++)
        if (kept == 0 || tags_compare(NULL, gf_rows_at(tags, kept - 1), gf_rows_at(tags, i)) != 0)
            memmove(gf_rows_at(tags, kept++), gf_rows_at(tags, i), tags->size);
    tags->count = kept;
    return gf_work_ok(work) ? GF_SEARCH_REPLY : GF_SEARCH_FAILED;
}

static void tagvals_reply(struct gf_search_plan *plan, struct gf_reply *reply)
{
    const struct gf_rows *tags = &((struct tagvals *)plan)->tags;

    gf_reply_set(reply, tags->count);
    for (uint64_t i = 0; i < tags->count; i++)
        gf_results_bytes(reply, *(const struct gf_bytes *)gf_rows_at(tags, i),
                         plan->work->budget.pace);
}

static void tagvals_destroy(struct gf_search_plan *plan)
{
    gf_rows_deinit(&((struct tagvals *)plan)->tags, plan->work->budget.pace);
}

const struct gf_search_engine gf_tagvals_engine = {
    .parse = tagvals_parse,
    .answer = tagvals_answer,
    .merge = tagvals_merge,
    .reply = tagvals_reply,
    .destroy = tagvals_destroy,
};
