/* See edit.h. Only the ancestors of edited nodes are taken apart; all else is copied whole. */
#include "modules/document/edit.h"

struct editor {
    struct gf_doc_output *out;
    struct gf_doc_edits edits;
    size_t next; /* the first edit that the pass has not reached */
    size_t done_count;
    uint32_t depth; /* open arrays and objects */
    bool is_too_deep;
};

static bool has_edit_before(const struct editor *editor, const char *at)
{
    return editor->next < editor->edits.count &&
           gf_doc_start(editor->edits.list[editor->next].node) < at;
}

/* Passes over the edits up to this node, and returns the node's own; or NULL. */
static const struct gf_doc_edit *edit_take(struct editor *editor, struct gf_doc_node node)
{
    const struct gf_doc_edit *own = NULL;

    while (has_edit_before(editor, gf_doc_start(node) + 1) &&
           gf_budget_step(editor->out->budget, 1))
        own = &editor->edits.list[editor->next++];
    if (!own || gf_doc_start(own->node) != gf_doc_start(node))
        return NULL;
    editor->done_count++;
    return own;
}

static bool edit_is(const struct gf_doc_edit *edit, enum gf_doc_action action)
{
    return edit && edit->action == action;
}

static void new_bytes_put(struct editor *editor, const struct gf_doc_edit *edit)
{
    if (editor->edits.depth > 0 && editor->depth + editor->edits.depth > GF_DOC_DEPTH_MAX)
        editor->is_too_deep = true;
    gf_doc_output_append(editor->out, gf_doc_edit_bytes(&editor->edits, edit));
}

static void node_edit(struct editor *editor, struct gf_doc_node node,
                      const struct gf_doc_edit *own);

/* Returns whether the child remains. */
static bool child_edit(struct editor *editor, const struct gf_doc_walk *walk)
{
    const struct gf_doc_edit *own = edit_take(editor, walk->node);

    if (edit_is(own, GF_DOC_REMOVE))
        return false;
    if (walk->has_names)
        gf_doc_put_string(editor->out, walk->name);
    node_edit(editor, walk->node, own);
    return true;
}

static void body_edit(struct editor *editor, struct gf_doc_node node, const struct gf_doc_edit *own)
{
    struct gf_doc_walk walk = gf_doc_walk_of(node);
    size_t start = gf_doc_open(editor->out);
    uint32_t count = 0;

    if (node.kind == GF_DOC_STRING)
        gf_doc_output_append(editor->out, gf_doc_string(node));
    editor->depth++;
    for (uint32_t index = 0; gf_budget_step(editor->out->budget, 1); index++) {
        if (edit_is(own, GF_DOC_INSERT) && index == own->index) {
            new_bytes_put(editor, own);
            count += own->count;
        }
        if (!gf_doc_next(&walk))
            break;
        if (!edit_is(own, GF_DOC_TRIM) || index - own->index < own->count)
            count += child_edit(editor, &walk);
    }
    editor->depth--;
    gf_doc_close(editor->out, start, gf_doc_kind_of(node), count);
}

static void node_edit(struct editor *editor, struct gf_doc_node node, const struct gf_doc_edit *own)
{
    if (edit_is(own, GF_DOC_REPLACE))
        new_bytes_put(editor, own);
    else if (own || has_edit_before(editor, gf_doc_end(node)))
        body_edit(editor, node, own);
    else
        gf_doc_put_node(editor->out, node);
}

size_t gf_doc_edit(struct gf_doc_output *out, struct gf_doc_node root, struct gf_doc_edits edits)
{
    struct editor editor = {.out = out, .edits = edits};

    node_edit(&editor, root, edit_take(&editor, root));
    return editor.is_too_deep ? 0 : editor.done_count;
}
