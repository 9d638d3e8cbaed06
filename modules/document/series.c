/* See series.h. */
#include "modules/document/series.h"

#define SPLICE_STEPS 2u
#define COMPARISONS_PER_STEP 4u

void gf_doc_series_init(struct gf_doc_series *series, struct gf_budget *budget)
{
    *series = (struct gf_doc_series){
        .splices.budget = budget, .bytes.budget = budget, .steps_at_start = budget->steps_left};
}

void gf_doc_series_deinit(struct gf_doc_series *series)
{
    gf_doc_output_deinit(&series->splices);
    gf_doc_output_deinit(&series->bytes);
}

static bool splice_add(struct gf_doc_series *series, struct gf_doc_node root,
                       struct gf_doc_edits edit, const struct gf_doc_tables *tables)
{
    struct gf_budget *budget = series->bytes.budget;
    struct gf_doc_output room = {.budget = budget};
    struct gf_doc_splice *splice = gf_doc_output_extend(&series->splices, sizeof(*splice));
    bool is_planned = splice && gf_doc_splice_plan(splice, root, edit, tables, &room);

    GF_ASSERT(edit.list->action != GF_DOC_INSERT || edit.list->node.kind == GF_DOC_OBJECT);
    if (is_planned)
        gf_doc_output_append(&series->bytes, splice->bytes);
    gf_doc_output_deinit(&room);
    return is_planned && gf_budget_step(budget, SPLICE_STEPS);
}

/* Without tables, each edit passes over its siblings. A new block does so only once. */
bool gf_doc_series_add(struct gf_doc_series *series, struct gf_doc_node root,
                       struct gf_doc_edits edits, const struct gf_doc_tables *tables)
{
    const struct gf_doc_edit *end = edits.list + edits.count;

    if (gf_doc_series_splices(series).count + edits.count > GF_DOC_SERIES_MAX)
        return false;
    for (edits.count = 1; edits.list < end; edits.list++) {
        if (series->bytes.budget->steps_left + root.size < series->steps_at_start ||
            series->splices.buf.size + series->bytes.buf.size + edits.list->size > root.size ||
            !splice_add(series, root, edits, tables))
            return false;
    }
    return true;
}

/* At one offset, the end of an inner object comes before what its holders have there. */
static bool lies_before(const struct gf_doc_splice *a, const struct gf_doc_splice *b)
{
    return a->offset != b->offset ? a->offset < b->offset : a->heads_count > b->heads_count;
}

static bool adds_same_name(const struct gf_doc_splice *a, const struct gf_doc_splice *b,
                           struct gf_budget *budget)
{
    return a->offset == b->offset && a->heads_count == b->heads_count && a->old_size == 0 &&
           b->old_size == 0 &&
           gf_doc_bytes_equal(gf_doc_string(gf_doc_at(a->bytes.data)),
                              gf_doc_string(gf_doc_at(b->bytes.data)), budget);
}

/* Moves list[last] to its place among the earlier ones. False if it repeats a name. */
static bool splice_place(struct gf_doc_splice *list, size_t last, struct gf_budget *budget)
{
    struct gf_doc_splice splice = list[last];
    size_t at = last;

    GF_ASSERT(splice.old_size + splice.bytes.size > 0);
    for (; at > 0 && !lies_before(&splice, &list[at - 1]); at--) {
        if (adds_same_name(&splice, &list[at - 1], budget))
            return false;
        list[at] = list[at - 1];
    }
    list[at] = splice;
    return gf_budget_step(budget, (last - at) / COMPARISONS_PER_STEP);
}

/* An insertion at the end of a value lies behind that value's range, but mends its head. */
static bool are_apart(const struct gf_doc_splice *front, const struct gf_doc_splice *back)
{
    size_t end = front->offset + front->old_size;

    for (uint32_t i = 0; i < back->heads_count; i++) {
        if (back->heads[i].offset >= front->offset && back->heads[i].offset < end)
            return false;
    }
    return end <= back->offset;
}

/* `head` also gets what `earlier` has changed. False if it would get another size. */
static bool head_sum(struct gf_doc_head *head, const struct gf_doc_head *earlier,
                     struct gf_doc_node root)
{
    struct gf_doc_node old = gf_doc_at(gf_doc_start(root) + head->offset);
    struct gf_doc_node a = gf_doc_at(head->bytes), b = gf_doc_at(earlier->bytes);
    bool has_count = gf_doc_forms[old.tag].size > 1;
    uint32_t count = has_count ? gf_doc_count(a) + gf_doc_count(b) - gf_doc_count(old) : 0;

    return gf_doc_head_write(head->bytes, gf_doc_kind_of(old), (size_t)a.size + b.size - old.size,
                             count) == head->size;
}

bool gf_doc_series_close(struct gf_doc_series *series, struct gf_doc_node root)
{
    const struct gf_doc_head *latest[GF_DOC_SPLICE_HEADS_MAX] = {0}; /* at each depth */
    struct gf_doc_splice *list = (void *)series->splices.buf.data;
    size_t count = gf_doc_series_splices(series).count;
    const char *bytes = series->bytes.buf.data ? series->bytes.buf.data : "";

    for (size_t i = 0; i < count; i++) {
        list[i].bytes.data = bytes;
        bytes += list[i].bytes.size;
        if (!splice_place(list, i, series->bytes.budget))
            return false;
    }
    for (size_t i = 0; i < count; i++) {
        if (i > 0 && !are_apart(&list[i], &list[i - 1]))
            return false;
        for (uint32_t depth = 0; depth < list[i].heads_count; depth++) {
            struct gf_doc_head *head = &list[i].heads[depth];

            if (latest[depth] && latest[depth]->offset == head->offset &&
                !head_sum(head, latest[depth], root))
                return false;
            latest[depth] = head;
        }
    }
    return true;
}
