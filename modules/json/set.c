/* Whole values at a path: JSON.SET, JSON.MERGE, JSON.DEL and JSON.CLEAR. */
#include "modules/json/set.h"

#include "modules/document/check.h"
#include "modules/document/merge.h"
#include "modules/json/change.h"
#include "modules/json/rows.h"

#define NARROW_SIZE_MAX (256u << 10) /* of a patch that is taken apart */
#define WHOLE_SIZE_MAX 1024u         /* of an object for which one edit is cheaper than several */
#define SEARCHES_MAX 4u /* through an object without a table: they cost as much as a merge */

enum condition { ALWAYS, IF_MISSING, IF_PRESENT };

/* ---- JSON.SET and JSON.MERGE ----------------------------------------------------------------- */

static bool match_replace(void *call, struct gf_doc_node match)
{
    return gf_json_replace(call, match, 0);
}

/* Moves the argument to the unused `results`. There it stays while `values` grow. */
static void argument_set_aside(struct gf_json_call *call)
{
    struct gf_doc_output empty = call->results;

    if (empty.buf.size > 0)
        return;
    call->results = call->values;
    call->values = empty;
}

static void merged_write(struct gf_doc_output *out, struct gf_doc_node target,
                         const struct gf_doc_output *patch)
{
    if (target.kind == GF_DOC_OBJECT)
        gf_json_reserve(out, target.size + patch->buf.size);
    gf_doc_merge(out, target, gf_doc_at(patch->buf.data));
}

/* Whether an edit for each member of the patch costs less than a copy of the target. */
static bool suits_members(const struct gf_json_call *call, struct gf_doc_node target,
                          struct gf_doc_node patch)
{
    if (target.kind != GF_DOC_OBJECT || patch.kind != GF_DOC_OBJECT)
        return false;
    if (target.size <= WHOLE_SIZE_MAX)
        return gf_doc_count(patch) == 1;
    return gf_doc_count(patch) <= SEARCHES_MAX || gf_doc_tables_serve(&call->tables, target);
}

static void members_append(struct gf_json_call *call, struct gf_doc_node target,
                           struct gf_bytes members, uint32_t count)
{
    gf_json_edit(call, (struct gf_doc_edit){.node = target,
                                            .action = GF_DOC_INSERT,
                                            .index = gf_doc_count(target),
                                            .count = count,
                                            .offset = (uint32_t)call->values.buf.size,
                                            .size = (uint32_t)members.size});
    gf_doc_output_append(&call->values, members);
}

static void members_plan(struct gf_json_call *call, struct gf_doc_node target,
                         struct gf_doc_node patch)
{
    struct gf_doc_output added = {.budget = &call->budget, .is_scratch = true};
    struct gf_doc_walk walk = gf_doc_walk_of(patch);
    uint32_t added_count = 0;

    while (gf_doc_next(&walk) && gf_budget_step(&call->budget, 1)) {
        size_t offset = call->values.buf.size;
        struct gf_doc_node old;

        if (!gf_doc_tables_member(&call->tables, target, walk.name, &call->budget, &old)) {
            if (walk.node.kind == GF_DOC_NULL)
                continue;
            gf_doc_put_string(&added, walk.name);
            gf_doc_merge(&added, (struct gf_doc_node){0}, walk.node);
            added_count++;
        } else if (walk.node.kind == GF_DOC_NULL) {
            gf_json_edit(call, (struct gf_doc_edit){.node = old, .action = GF_DOC_REMOVE});
        } else if (suits_members(call, old, walk.node)) {
            members_plan(call, old, walk.node);
        } else {
            gf_doc_merge(&call->values, old, walk.node);
            gf_json_replace(call, old, offset);
        }
    }
    if (added_count > 0)
        members_append(call, target, gf_doc_output_bytes(&added), added_count);
    gf_doc_output_deinit(&added);
}

/* For the only match. The patch becomes an edit at each place that it touches, so the match need
 * not be copied. Returns false, and has planned nothing, if that does not pay. */
static bool narrow_merge_plan(struct gf_json_call *call, struct gf_doc_node target)
{
    struct gf_doc_node patch = gf_json_argument(call);
    size_t path_depth_max = call->path.tree ? call->path_text.size / 2 + 1 : call->path.steps_count;

    GF_ASSERT(call->results.buf.size == 0);
    if (patch.size > NARROW_SIZE_MAX || path_depth_max + call->values_depth > GF_DOC_DEPTH_MAX ||
        !suits_members(call, target, patch))
        return false;
    argument_set_aside(call);
    call->values_depth = 0; /* no edit can be too deep */
    members_plan(call, target, patch);
    if (gf_json_edits_count(call) == 0) /* it counts as a write all the same */
        members_append(call, target, GF_BYTES(""), 0);
    return true;
}

static bool match_merge(void *context, struct gf_doc_node match)
{
    struct gf_json_call *call = context;
    size_t offset;

    if (call->path.is_singular && narrow_merge_plan(call, match))
        return true;
    argument_set_aside(call);
    offset = call->values.buf.size;
    merged_write(&call->values, match, &call->results);
    return gf_json_replace(call, match, offset);
}

static bool member_add(void *context, struct gf_doc_node parent)
{
    struct gf_json_call *call = context;
    struct gf_bytes name;
    bool has_name = gf_jsonpath_last_name(&call->path, &name);

    GF_ASSERT(has_name);
    if (parent.kind != GF_DOC_OBJECT)
        return false;
    if (!gf_doc_check_utf8(name, &call->budget))
        return gf_json_fail(call, "ERR the name of a member must be UTF-8");
    argument_set_aside(call);
    gf_doc_put_string(&call->values, name);
    gf_doc_output_append(&call->values, gf_doc_output_bytes(&call->results));
    return gf_json_edit(call, (struct gf_doc_edit){.node = parent,
                                                   .action = GF_DOC_INSERT,
                                                   .index = gf_doc_count(parent),
                                                   .count = 1,
                                                   .size = (uint32_t)call->values.buf.size});
}

/* For a path without a match. Only its last name can be new. */
static bool addition_plan(struct gf_json_call *call)
{
    struct gf_bytes name;

    if (!call->path.is_singular)
        return gf_json_fail(call, "ERR wrong static path");
    if (!gf_jsonpath_last_name(&call->path, &name))
        return gf_json_fail(call, "ERR array index out of range");
    gf_jsonpath_run_parents(&call->path, gf_doc_root(call->document), &call->budget, member_add,
                            call);
    return gf_json_is_ok(call);
}

static bool edits_plan(struct gf_json_call *call, gf_jsonpath_visit *visit,
                       enum condition condition)
{
    if (call->document.size == 0)
        return gf_json_fail(call, "ERR new objects must be created at the root");
    if (!gf_json_visit(call, visit, call))
        return false;
    if (gf_json_edits_count(call) == 0)
        return condition == IF_PRESENT || addition_plan(call);
    if (condition == IF_MISSING)
        call->edits.buf.size = 0;
    return true;
}

bool gf_json_set_plan(struct gf_json_call *call)
{
    return edits_plan(call, match_replace, ALWAYS);
}

static bool outcome_answer(struct gf_json_call *call, bool has_changed)
{
    if (!has_changed)
        return gf_json_is_ok(call) && gf_json_answer_null(call);
    gf_reply_ok(call->x->reply);
    return true;
}

static void floats_read(struct gf_json_call *call, struct gf_bytes word)
{
    static const struct {
        const char *name;
        enum gf_doc_floats floats;
    } types[] = {
        {"FP16", GF_DOC_FP16}, {"BF16", GF_DOC_BF16}, {"FP32", GF_DOC_FP32}, {"FP64", GF_DOC_FP64}};

    for (size_t i = 0; i < GF_COUNT(types); i++) {
        if (gf_bytes_is(word, types[i].name))
            call->parsing.floats = types[i].floats;
    }
    if (call->parsing.floats == GF_DOC_EXACT)
        gf_json_fail(call, "ERR invalid FPHA type");
}

static enum condition options_read(struct gf_json_call *call)
{
    struct gf_args *args = call->x->args;
    enum condition condition = ALWAYS;

    while (gf_args_left(args) > 0 && gf_json_is_ok(call)) {
        if (condition == ALWAYS && gf_args_skip_if(args, "NX"))
            condition = IF_MISSING;
        else if (condition == ALWAYS && gf_args_skip_if(args, "XX"))
            condition = IF_PRESENT;
        else if (call->parsing.floats == GF_DOC_EXACT && gf_args_skip_if(args, "FPHA"))
            floats_read(call, gf_args_next(args));
        else
            gf_args_fail(args, GF_MSG_SYNTAX);
    }
    return condition;
}

static bool set_body(struct gf_json_call *call)
{
    static const char event[] = "json.set";
    enum condition condition;
    struct gf_bytes text;

    if (!gf_json_begin(call))
        return false;
    text = gf_args_next(call->x->args);
    condition = options_read(call);
    if (!gf_json_is_ok(call) || !gf_json_parse(call, text))
        return false;
    if (!call->object && condition == IF_PRESENT)
        return gf_json_answer_null(call);
    if (gf_jsonpath_is_root(&call->path) && (!call->object || condition != IF_MISSING))
        return outcome_answer(call, gf_json_store(call, &call->values, event));
    return edits_plan(call, match_replace, condition) &&
           outcome_answer(call, gf_json_commit(call, event) > 0);
}

static bool merge_body(struct gf_json_call *call)
{
    static const char event[] = "json.merge";

    if (!gf_json_begin(call) || !gf_json_parse(call, gf_args_next(call->x->args)))
        return false;
    if (!gf_jsonpath_is_root(&call->path))
        return edits_plan(call, match_merge, ALWAYS) &&
               outcome_answer(call, gf_json_commit(call, event) > 0);
    if (!call->object)
        return outcome_answer(call, gf_json_store(call, &call->values, event));
    if (narrow_merge_plan(call, gf_doc_root(call->document)))
        return outcome_answer(call, gf_json_commit(call, event) > 0);
    call->results.is_scratch = false; /* it is still empty, and becomes the document */
    merged_write(&call->results, gf_doc_root(call->document), &call->values);
    return outcome_answer(call, gf_json_store(call, &call->results, event));
}

/* ---- JSON.DEL and JSON.CLEAR ----------------------------------------------------------------- */

static bool count_answer(struct gf_json_call *call, size_t count)
{
    if (gf_json_is_ok(call))
        gf_reply_int(call->x->reply, (int64_t)count);
    return gf_json_is_ok(call);
}

static bool match_remove(void *call, struct gf_doc_node match)
{
    return gf_json_edit(call, (struct gf_doc_edit){.node = match, .action = GF_DOC_REMOVE});
}

static void key_remove(struct gf_json_call *call, const char *event)
{
    gf_keyspace_remove(call->place.keyspace, call->place.hash, call->object);
    gf_exec_changed(call->x, call->x->db, call->place.key, GF_EVENT_MODULE, event);
}

/* As in Redis 8, the key goes with the root's last child, unless KEEPEMPTY is given. */
static bool del_body(struct gf_json_call *call)
{
    static const char event[] = "json.del";
    bool keeps_empty;
    size_t count;

    if (!gf_json_begin(call))
        return false;
    keeps_empty = gf_args_skip_if(call->x->args, "KEEPEMPTY");
    if (!gf_json_words_end(call) || !call->object)
        return count_answer(call, 0);
    if (gf_jsonpath_is_root(&call->path)) {
        key_remove(call, event);
        return count_answer(call, 1);
    }
    gf_json_visit(call, match_remove, call);
    count = gf_json_commit(call, event);
    if (count > 0 && !keeps_empty && gf_doc_root(gf_object_bytes(call->object)).size == 0)
        key_remove(call, NULL);
    return count_answer(call, count);
}

static bool match_clear(void *context, struct gf_doc_node match)
{
    struct gf_json_call *call = context;
    size_t offset = call->values.buf.size;

    if (gf_doc_is_container(match) && match.size > 0)
        gf_doc_close(&call->values, gf_doc_open(&call->values), gf_doc_kind_of(match), 0);
    else if (gf_doc_is_number(match) && gf_doc_double(match) != 0)
        gf_doc_put_integer(&call->values, 0);
    else
        return true;
    return gf_json_replace(call, match, offset);
}

static bool clear_body(struct gf_json_call *call)
{
    if (!gf_json_begin(call) || !gf_json_words_end(call))
        return false;
    if (!call->object)
        return gf_json_fail(call, GF_JSON_NO_KEY);
    return gf_json_visit(call, match_clear, call) &&
           count_answer(call, gf_json_commit(call, "json.clear"));
}

GF_JSON_COMMAND(set)
GF_JSON_COMMAND(merge)
GF_JSON_COMMAND(del)
GF_JSON_COMMAND(clear)

/* clang-format off */
#define ARG_TOKEN(name_, token_) {.name = (name_), .type = GF_ARG_TOKEN, .token = (token_)}
#define DEL_ARGS                                                                                   \
    GF_ARGS(GF_JSON_ARG_KEY, GF_JSON_ARG("path", GF_ARG_OPTIONAL),                                 \
            {.name = "keepempty", .type = GF_ARG_TOKEN, .token = "KEEPEMPTY",                      \
             .flags = GF_ARG_OPTIONAL})

static const struct gf_command commands[] = {
    {
        .name = "JSON.SET", .run = json_set, GF_JSON_WRITES(GF_GROWS),
        .arity = -4, .since = "1.0.0",
        .summary = "Stores a document, or a value at a path of one.",
        GF_ARGS(GF_JSON_ARG_KEY, GF_JSON_ARG("path", 0), GF_JSON_ARG("value", 0),
                {.name = "condition", .type = GF_ARG_ONEOF, .flags = GF_ARG_OPTIONAL,
                 GF_ARGS(ARG_TOKEN("nx", "NX"), ARG_TOKEN("xx", "XX"))},
                {.name = "fpha", .type = GF_ARG_ONEOF, .token = "FPHA", .flags = GF_ARG_OPTIONAL,
                 GF_ARGS(ARG_TOKEN("bf16", "BF16"), ARG_TOKEN("fp16", "FP16"),
                         ARG_TOKEN("fp32", "FP32"), ARG_TOKEN("fp64", "FP64"))}),
    },
    {
        .name = "JSON.MERGE", .run = json_merge, GF_JSON_WRITES(GF_GROWS),
        .arity = 4, .since = "2.6.0",
        .summary = "Applies a merge patch to the values at a path.",
        GF_ARGS(GF_JSON_ARG_KEY, GF_JSON_ARG("path", 0), GF_JSON_ARG("value", 0)),
    },
    {
        .name = "JSON.DEL", .run = json_del, GF_JSON_WRITES(0), .arity = -2, .since = "1.0.0",
        .summary = "Removes the values at a path; answers how many.", DEL_ARGS,
    },
    {
        .name = "JSON.FORGET", .run = json_del, GF_JSON_WRITES(0), .arity = -2, .since = "1.0.0",
        .summary = "The same as JSON.DEL.", DEL_ARGS,
    },
    {
        .name = "JSON.CLEAR", .run = json_clear, GF_JSON_WRITES(0), .arity = -2, .since = "2.0.0",
        .summary = "Empties the arrays and objects at a path, and sets numbers to 0.",
        GF_JSON_ARGS_KEY_PATH,
    },
};
/* clang-format on */

const struct gf_module gf_json_set_module = {
    .abi = GF_MODULE_ABI,
    .name = "json_set",
    .commands = commands,
    .commands_count = GF_COUNT(commands),
};
