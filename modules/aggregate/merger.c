/* A k-way merge with a heap of the parts. See merger.h. */
#include "modules/aggregate/merger.h"

#include "modules/search/top.h"

struct gf_merger_source {
    struct gf_loader loader;
    struct gf_scratch scratch;
    struct gf_datum *row;
};

uint64_t gf_merger_load_unsent(struct gf_work *work, struct gf_loader *loader)
{
    double count = gf_load_double(loader);

    if (!(count >= 0 && count <= UINT32_MAX))
        gf_loader_fail(loader);
    return gf_search_loaded(work, loader) ? (uint64_t)count : 0;
}

static const struct gf_datum *key_of(const struct gf_merger *merger, const struct gf_datum *row)
{
    bool is_incomplete = row[GF_KEY_PROPERTY].kind == GF_DATUM_NUMBER && merger->width > 1;

    return &row[is_incomplete ? GF_INCOMPLETE_KEY_PROPERTY : GF_KEY_PROPERTY];
}

/* Reversed, because a gf_top has the last item at its root. */
static bool source_follows(const void *context, const void *first, const void *second)
{
    const struct gf_datum *a = (*(struct gf_merger_source *const *)first)->row;
    const struct gf_datum *b = (*(struct gf_merger_source *const *)second)->row;
    const struct gf_merger *merger = context;

    if (merger->order)
        return gf_best_precedes(merger->plan->work, merger->order, b, a);
    return gf_datums_compare(merger->plan->work, key_of(merger, a), key_of(merger, b), 1) > 0;
}

static struct gf_top top_of(const struct gf_merger *merger)
{
    return (struct gf_top){merger->heap, sizeof(void *), source_follows, merger};
}

/* Returns whether the source has another row. */
static bool source_advance(struct gf_merger *merger, struct gf_merger_source *source)
{
    gf_scratch_reset(&source->scratch);
    source->row = gf_loader_left(&source->loader) > sizeof(double)
                      ? gf_datums_load(&source->scratch, &source->loader, merger->width)
                      : NULL;
    if (!source->row)
        merger->unsent_count += gf_merger_load_unsent(merger->plan->work, &source->loader);
    return source->row != NULL;
}

void gf_merger_init(struct gf_merger *merger, const struct gf_bytes *answers)
{
    struct gf_work *work = merger->plan->work;
    uint32_t count = merger->plan->request.parts_count;
    struct gf_merger_source *sources = gf_work_alloc(work, count, sizeof(*sources));

    merger->heap = gf_work_alloc(work, count, sizeof(void *));
    for (uint32_t i = 0; i < count && gf_work_step(work, 1); i++) {
        struct gf_merger_source *source = &sources[i];

        source->loader = gf_search_loader(answers[i]);
        source->scratch.work = work;
        if (source_advance(merger, source))
            gf_top_add(top_of(merger), merger->heap_count++, &source);
    }
}

struct gf_datum *gf_merger_next(struct gf_merger *merger)
{
    if (merger->has_given) {
        struct gf_merger_source *source = merger->heap[0];

        if (!source_advance(merger, source))
            source = merger->heap[--merger->heap_count];
        gf_top_replace(top_of(merger), merger->heap_count, &source);
    }
    merger->has_given = merger->heap_count > 0 && gf_work_ok(merger->plan->work);
    return merger->has_given ? merger->heap[0]->row : NULL;
}
