/* The engine of FT.INFO: it adds up the figures of all parts.
 *
 * The figures include all earlier writes, since some clients name new keys by num_docs. But it
 * waits only briefly for an index that is being built or is stuck, and then tells how far that is.
 */
#include <string.h>

#include "modules/index/lookup.h"
#include "modules/index/statistics.h"
#include "modules/search/wire.h"
#include "shards/services/search/commands.h"
#include "shards/services/search/cursor.h"
#include "shards/worker.h"

#define BUILD_PATIENCE_NS 500000000u
#define PATIENCE_NS 2000000000u
#define OLD_FIGURES GF_INDEX_PENDING /* the others follow the texts */
#define PROGRESS_MIN 0.001

struct info {
    struct gf_search_plan plan; /* first */
    struct gf_index_statistics sum;
};

static struct gf_search_plan *info_parse(struct gf_work *work,
                                         const struct gf_search_request *request)
{
    struct gf_search_plan *plan = gf_work_alloc(work, 1, sizeof(struct info));

    if (plan)
        *plan = (struct gf_search_plan){.work = work, .request = *request, .timeout_ms = -1};
    return plan;
}

static enum gf_instance_entry index_enter(struct gf_host *host)
{
    const struct gf_worker *worker = host->instance->worker;
    uint64_t patience_ns = host->instance->is_building ? BUILD_PATIENCE_NS : PATIENCE_NS;
    uint64_t timeout_ns = worker->settings.search_timeout * 1000000u;

    if (timeout_ns > 0 && patience_ns > timeout_ns / 2)
        patience_ns = timeout_ns / 2;
    return gf_instance_enter_until(host->instance, &host->runner->task, false,
                                   worker->core->now_ns + patience_ns);
}

static void unscanned_count(const struct gf_host *host, struct gf_index_statistics *own)
{
    double progress = gf_instance_progress(host->instance);
    double docs_count = (double)own->figures[GF_INDEX_DOCS];

    own->figures[GF_INDEX_UNSCANNED] =
        1 + (uint64_t)(docs_count * (1 - progress) / (progress + PROGRESS_MIN));
}

/* A user who may read only some of the documents learns their number, and nothing else. */
static void finished_count(struct gf_host *host, struct gf_index_statistics *own)
{
    struct gf_search_host *callbacks = &host->host;
    const struct gf_index *index = host->instance->index;
    struct gf_docset_walk walk = {.set = gf_index_all(index)};
    uint32_t doc;

    if (!callbacks->may_read)
        gf_index_add_statistics(index, own);
    while (callbacks->may_read && gf_docset_next(&walk, &doc) &&
           gf_work_step(&host->runner->work, 1))
        own->figures[GF_INDEX_DOCS] += callbacks->may_read(callbacks, gf_index_key(index, doc));
}

static void figures_count(struct gf_host *host, struct gf_index_statistics *own)
{
    enum gf_instance_entry entry = index_enter(host);

    if (entry == GF_INSTANCE_ENTERED) {
        finished_count(host, own);
        gf_instance_leave(host->instance);
    } else if (entry == GF_INSTANCE_DROPPED) {
        gf_runner_fail(host->runner, GF_SEARCH_UNSETTLED);
    } else if (host->instance->index && !host->host.may_read) {
        gf_index_add_statistics(host->instance->index, own);
    }
    if (entry != GF_INSTANCE_ENTERED || host->instance->is_backfilling)
        unscanned_count(host, own);
    if (!host->host.may_read)
        own->figures[GF_INDEX_PENDING] = gf_backlog_pending_count(&host->instance->backlog);
}

static void text_put(struct gf_search_wire *wire, const char *text, size_t size_max)
{
    gf_search_put_bytes(wire, (struct gf_bytes){text, strnlen(text, size_max)});
}

static void text_load(struct gf_loader *loader, char *text, size_t size_max)
{
    struct gf_bytes bytes = gf_load_bytes(loader);

    if (bytes.size > size_max)
        gf_loader_fail(loader);
    else if (bytes.size > 0)
        memcpy(text, bytes.data, bytes.size);
}

static bool info_answer(struct gf_search_plan *plan, struct gf_search_host *callbacks,
                        struct gf_bytes question, struct gf_buf *answer)
{
    struct gf_host *host = gf_container(callbacks, struct gf_host, host);
    struct gf_search_wire wire = {plan->work, answer};
    struct gf_index_statistics own = {0};

    (void)question; /* there is one round */
    figures_count(host, &own);
    own.figures[GF_INDEX_CURSORS] = gf_cursors_count(host->instance);
    for (uint32_t i = 0; i < OLD_FIGURES; i++)
        gf_search_put_u64(&wire, own.figures[i]);
    text_put(&wire, own.failure, sizeof(own.failure));
    text_put(&wire, own.failed_key, sizeof(own.failed_key));
    for (uint32_t i = OLD_FIGURES; i < GF_INDEX_FIGURES; i++)
        gf_search_put_u64(&wire, own.figures[i]);
    return gf_work_ok(plan->work);
}

static enum gf_search_next info_merge(struct gf_search_plan *plan, const struct gf_bytes *answers,
                                      struct gf_buf *question)
{
    (void)question;
    for (uint32_t part = 0; part < plan->request.parts_count; part++) {
        struct gf_loader loader = gf_search_loader(answers[part]);
        struct gf_index_statistics one = {0};

        for (uint32_t i = 0; i < OLD_FIGURES; i++)
            one.figures[i] = gf_load_u64(&loader);
        text_load(&loader, one.failure, sizeof(one.failure));
        text_load(&loader, one.failed_key, sizeof(one.failed_key));
        for (uint32_t i = OLD_FIGURES; i < GF_INDEX_FIGURES && gf_loader_left(&loader) > 0; i++)
            one.figures[i] = gf_load_u64(&loader);
        if (!gf_search_loaded(plan->work, &loader))
            return GF_SEARCH_FAILED;
        gf_index_statistics_add(&gf_container(plan, struct info, plan)->sum, &one);
    }
    return GF_SEARCH_REPLY;
}

static void info_reply(struct gf_search_plan *plan, struct gf_reply *reply)
{
    gf_index_reply_info(reply, plan->request.schema, &gf_container(plan, struct info, plan)->sum);
}

static void info_destroy(struct gf_search_plan *plan)
{
    (void)plan; /* all of it is in the work */
}

const struct gf_search_engine gf_info_engine = {
    .parse = info_parse,
    .answer = info_answer,
    .merge = info_merge,
    .reply = info_reply,
    .destroy = info_destroy,
};
