/* See splice.h. */
#include "modules/document/splice.h"

#include "core/text.h"

#define SKIPS_PER_STEP 8u
#define WIDENED_SIZE_MAX (128u << 10) /* heads change their size only up to 64 KB */

/* A range of the block, and the nodes whose bodies hold it, from the root down. */
struct range {
    const struct gf_doc_tables *tables;
    const char *start;
    const char *end;
    int32_t added_count; /* children that the innermost holder gains */
    uint32_t depth;
    struct gf_doc_node holders[GF_DOC_SPLICE_HEADS_MAX];
};

static bool holder_add(struct range *range, struct gf_doc_node node)
{
    if (range->depth == GF_DOC_SPLICE_HEADS_MAX || node.tag == GF_DOC_TAG_FLOATS)
        return false;
    range->holders[range->depth++] = node;
    return true;
}

/* Adds the ancestors of `target`. The range then starts at its name, if it has one. */
static bool ancestors_add(struct range *range, struct gf_doc_node node, struct gf_doc_node target,
                          struct gf_budget *budget)
{
    while (gf_doc_start(node) != gf_doc_start(target)) {
        struct gf_doc_walk walk = gf_doc_walk_of(node);

        if (!holder_add(range, node))
            return false;
        walk.at = gf_doc_tables_seek(range->tables, node, gf_doc_start(target));
        for (uint32_t count = 1; walk.at <= gf_doc_start(target); count++) {
            range->start = walk.at;
            if (!gf_doc_next(&walk) || (count % SKIPS_PER_STEP == 0 && !gf_budget_step(budget, 1)))
                return false;
        }
        node = walk.node;
    }
    return true;
}

static bool insertion_find(struct range *range, const struct gf_doc_edit *edit,
                           struct gf_budget *budget)
{
    struct gf_doc_walk walk = gf_doc_walk_of(edit->node);

    if (gf_doc_is_container(edit->node) && edit->index < gf_doc_count(edit->node)) {
        if (!gf_doc_skip(&walk, edit->index, budget))
            return false;
        range->end = walk.at;
    }
    range->start = range->end;
    range->added_count = (int32_t)edit->count;
    return holder_add(range, edit->node);
}

static bool range_find(struct range *range, struct gf_doc_node root,
                       const struct gf_doc_edits *edits, struct gf_budget *budget)
{
    const struct gf_doc_edit *edit = edits->list;

    range->start = gf_doc_start(edit->node);
    range->end = gf_doc_end(edit->node);
    range->added_count = edit->action == GF_DOC_REMOVE ? -1 : 0;
    range->depth = 0;
    if (edit->action == GF_DOC_TRIM || edit->node.head_size == 0)
        return false;
    if (edit->action == GF_DOC_REPLACE && edit->size == range->end - range->start &&
        edits->depth == 0)
        return true; /* no ancestor matters */
    if (!ancestors_add(range, root, edit->node, budget))
        return false;
    if (edit->action == GF_DOC_REPLACE)
        range->start = gf_doc_start(edit->node);
    return edit->action != GF_DOC_INSERT || insertion_find(range, edit, budget);
}

/* False if the head would get another size. */
static bool head_mend(struct gf_doc_head *head, struct gf_doc_node node, size_t size,
                      int32_t added_count)
{
    bool has_count = gf_doc_is_container(node) && size > UINT8_MAX;
    uint32_t count = has_count ? gf_doc_count(node) + (uint32_t)added_count : 0;

    head->size = (uint8_t)gf_doc_head_write(head->bytes, gf_doc_kind_of(node), size, count);
    return head->size == node.head_size;
}

/* Returns how many holders, from the root down, keep the size of their head. */
static uint32_t splice_fill(struct gf_doc_splice *splice, const struct range *range,
                            struct gf_doc_node root)
{
    splice->offset = (size_t)(range->start - gf_doc_start(root));
    splice->old_size = (size_t)(range->end - range->start);
    splice->heads_count = range->depth;
    for (uint32_t i = 0; i < range->depth; i++) {
        struct gf_doc_node node = range->holders[i];

        splice->heads[i].offset = (uint32_t)(gf_doc_start(node) - gf_doc_start(root));
        if (!head_mend(&splice->heads[i], node, node.size - splice->old_size + splice->bytes.size,
                       i + 1 == range->depth ? range->added_count : 0))
            return i;
    }
    return range->depth;
}

/* The range becomes all of the holder at `depth`, and `room` gets that holder after the edit. */
static bool range_widen(struct range *range, uint32_t depth, struct gf_doc_edits edits,
                        struct gf_doc_output *room)
{
    struct gf_doc_node holder = range->holders[depth];

    if (depth == 0 || (size_t)holder.size + edits.list->size > WIDENED_SIZE_MAX)
        return false;
    range->start = gf_doc_start(holder);
    range->end = gf_doc_end(holder);
    range->added_count = 0;
    range->depth = depth;
    room->buf.size = 0;
    return gf_doc_edit(room, holder, edits) > 0 && gf_budget_is_open(room->budget);
}

bool gf_doc_splice_plan(struct gf_doc_splice *splice, struct gf_doc_node root,
                        struct gf_doc_edits edits, const struct gf_doc_tables *tables,
                        struct gf_doc_output *room)
{
    struct range range;
    uint32_t depth;

    range.tables = tables;
    if (edits.count != 1 || !range_find(&range, root, &edits, room->budget) ||
        range.depth + edits.depth > GF_DOC_DEPTH_MAX)
        return false;
    splice->bytes = gf_doc_edit_bytes(&edits, edits.list);
    while ((depth = splice_fill(splice, &range, root)) < range.depth) {
        if (!range_widen(&range, depth, edits, room))
            return false;
        splice->bytes = gf_doc_output_bytes(room);
    }
    return true;
}

void gf_doc_splice_mend(const struct gf_doc_splice *splice, char *block)
{
    for (uint32_t i = 0; i < splice->heads_count; i++)
        memcpy(block + splice->heads[i].offset, splice->heads[i].bytes, splice->heads[i].size);
}

void gf_doc_splice_copy(const struct gf_doc_splice *splice, struct gf_bytes block,
                        struct gf_doc_output *out)
{
    GF_ASSERT(out->buf.size == 0);
    gf_doc_output_append(out, gf_text_head(block, splice->offset));
    gf_doc_output_append(out, splice->bytes);
    gf_doc_output_append(out, gf_text_skip(block, splice->offset + splice->old_size));
    if (gf_budget_is_open(out->budget))
        gf_doc_splice_mend(splice, out->buf.data);
}
