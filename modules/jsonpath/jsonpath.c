/* See jsonpath.h. Simple paths are read and followed here. All others, and all mistakes, are left
 * to the parser and its tree. */
#include "modules/jsonpath/jsonpath.h"

#include <stdio.h>

#include "core/alloc.h"
#include "modules/document/tables.h"
#include "modules/jsonpath/parse.h"
#include "modules/jsonpath/run.h"
#include "modules/jsonpath/tokens.h"
#include "protocol/messages.h"

static struct gf_jsonpath_step step_of(struct gf_bytes name)
{
    return (struct gf_jsonpath_step){.name = name.data, .number = (int64_t)name.size};
}

static struct gf_bytes name_of(const struct gf_jsonpath_step *step)
{
    return (struct gf_bytes){.data = step->name, .size = (size_t)step->number};
}

/* Behind a bracket: an index, or a quoted name without escapes. */
static bool bracket_step_take(struct gf_bytes *rest, struct gf_jsonpath_step *step)
{
    char quote = gf_rest_peek(rest);

    if (quote != '"' && quote != '\'') {
        step->name = NULL;
        return gf_jsonpath_take_index(rest, &step->number) && gf_rest_accept(rest, "]");
    }
    gf_rest_take(rest, 1);
    *step = step_of(gf_jsonpath_take_plain(rest, quote));
    return quote == '"' ? gf_rest_accept(rest, "\"]") : gf_rest_accept(rest, "']");
}

static bool step_take(struct gf_bytes *rest, struct gf_jsonpath_step *step, bool needs_dot)
{
    bool has_dot = gf_rest_accept(rest, ".");

    if (gf_rest_accept(rest, "["))
        return bracket_step_take(rest, step);
    *step = step_of(gf_jsonpath_take_name(rest));
    return step->number > 0 && (has_dot || !needs_dot);
}

static bool steps_take(struct gf_jsonpath *path, struct gf_bytes rest)
{
    uint8_t count = 0;

    if (rest.size == 0 || rest.size > GF_JSONPATH_SIZE_MAX)
        return false;
    if (!path->is_legacy || (rest.size == 1 && rest.data[0] == '.'))
        gf_rest_take(&rest, 1);
    for (; rest.size > 0; count++)
        if (count == GF_JSONPATH_STEPS_MAX || !step_take(&rest, &path->steps[count], count > 0))
            return false;
    path->steps_count = count;
    return true;
}

/* As in Redis, $ref is the legacy path of a member with that name. */
static bool is_legacy(struct gf_bytes text)
{
    if (!gf_rest_accept(&text, "$"))
        return true;
    return text.size > 0 && text.data[0] != '.' && !gf_rest_is_at(&text, "[" GF_JSONPATH_SPACES);
}

bool gf_jsonpath_compile(struct gf_jsonpath *path, struct gf_bytes text)
{
    path->tree = NULL;
    path->tables = NULL;
    path->steps_count = 0;
    path->is_singular = true;
    path->needs_unicode = false;
    path->is_legacy = is_legacy(text);
    if (steps_take(path, text) || gf_jsonpath_parse(path, text))
        return true;
    gf_jsonpath_deinit(path);
    return false;
}

void gf_jsonpath_deinit(struct gf_jsonpath *path)
{
    while (path->tree) {
        struct gf_jsonpath_tree *node = path->tree;

        path->tree = node->owned;
        gf_free(GF_MEMORY_OTHER, node);
    }
}

const char *gf_jsonpath_error(const struct gf_jsonpath *path, char text[GF_JSONPATH_ERROR_SIZE])
{
    if (path->mistake)
        snprintf(text, GF_JSONPATH_ERROR_SIZE, "ERR invalid JSONPath at offset %u: %s",
                 path->mistake_at, path->mistake);
    else
        snprintf(text, GF_JSONPATH_ERROR_SIZE, "%s", gf_message_text(GF_MSG_OOM));
    return text;
}

static bool steps_follow(const struct gf_jsonpath *path, unsigned count, struct gf_budget *budget,
                         struct gf_doc_node *node)
{
    for (const struct gf_jsonpath_step *step = path->steps; count > 0; count--, step++) {
        if (step->name ? !gf_doc_tables_member(path->tables, *node, name_of(step), budget, node)
                       : !gf_jsonpath_element(*node, step->number, budget, node))
            return false;
    }
    return gf_budget_is_open(budget);
}

static void tree_run(const struct gf_jsonpath *path, struct gf_doc_node root,
                     struct gf_budget *budget, struct gf_jsonpath_sink sink)
{
    struct gf_jsonpath_run run = {.root = root, .tables = path->tables, .budget = budget};

    sink.run = &run;
    gf_jsonpath_select(&sink, path->tree, root);
    for (size_t i = 0; i < GF_JSONPATH_CACHED && run.patterns[i].source; i++)
        gf_regex_free(run.patterns[i].regex);
}

bool gf_jsonpath_run(const struct gf_jsonpath *path, struct gf_doc_node root,
                     struct gf_budget *budget, gf_jsonpath_visit *visit, void *context)
{
    if (path->tree)
        tree_run(path, root, budget, (struct gf_jsonpath_sink){.visit = visit, .context = context});
    else if (steps_follow(path, path->steps_count, budget, &root))
        visit(context, root);
    return gf_budget_is_open(budget);
}

bool gf_jsonpath_first(const struct gf_jsonpath *path, struct gf_doc_node root,
                       struct gf_budget *budget, struct gf_doc_node *ret_match)
{
    *ret_match = GF_JSONPATH_NOTHING;
    return gf_jsonpath_run(path, root, budget, gf_jsonpath_keep_first, ret_match) &&
           ret_match->body;
}

static const struct gf_jsonpath_tree *last_segment(const struct gf_jsonpath *path)
{
    const struct gf_jsonpath_tree *segment = path->tree->first;

    while (segment->next)
        segment = segment->next;
    return segment;
}

bool gf_jsonpath_last_name(const struct gf_jsonpath *path, struct gf_bytes *ret_name)
{
    const struct gf_jsonpath_tree *last = path->tree ? last_segment(path) : NULL;

    if (path->steps_count > 0 && path->steps[path->steps_count - 1].name)
        *ret_name = name_of(&path->steps[path->steps_count - 1]);
    else if (last && last->kind == GF_JSONPATH_CHILDREN && last->first->kind == GF_JSONPATH_NAME &&
             !last->first->next)
        *ret_name = gf_doc_string(last->first->literal);
    else
        return false;
    return true;
}

bool gf_jsonpath_run_parents(const struct gf_jsonpath *path, struct gf_doc_node root,
                             struct gf_budget *budget, gf_jsonpath_visit *visit, void *context)
{
    struct gf_jsonpath_sink sink = {.visit = visit, .context = context};

    GF_ASSERT(!gf_jsonpath_is_root(path));
    if (path->tree) {
        sink.end = last_segment(path);
        tree_run(path, root, budget, sink);
    } else if (steps_follow(path, path->steps_count - 1u, budget, &root)) {
        visit(context, root);
    }
    return gf_budget_is_open(budget);
}
