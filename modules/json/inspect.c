/* Questions about values: JSON.TYPE, STRLEN, ARRLEN, OBJLEN, OBJKEYS, RESP and DEBUG. */
#include "modules/command/command.h"
#include "modules/json/verb.h"
#include "modules/json/rows.h"

#define RESP_STEP_SIZE 4 /* packed bytes for which JSON.RESP takes about a step */

static bool ask(struct gf_json_call *call, struct gf_json_verb verb)
{
    return gf_json_begin(call) && gf_json_verb_run(call, &verb, NULL);
}

static void type_visit(struct gf_json_call *call, struct gf_doc_node match, const void *arguments)
{
    (void)arguments;
    gf_doc_put_string(&call->results, gf_bytes_of(gf_json_kind_name(gf_doc_kind_of(match))));
}

static bool type_body(struct gf_json_call *call)
{
    static const struct gf_json_verb verb = {.kinds = GF_JSON_ANY_KIND,
                                             .manners = GF_JSON_NULL_WITHOUT_KEY |
                                                        GF_JSON_OLD_NULL_WITHOUT_MATCH,
                                             .visit = type_visit};

    if (!gf_json_begin(call) || !gf_json_verb_collect(call, &verb, NULL))
        return false;
    if (call->x->reply->resp == 3) /* one more level, as in RedisJSON */
        gf_reply_array(call->x->reply, 1);
    gf_json_answer_node(call, gf_json_result(call));
    return true;
}

static void length_visit(struct gf_json_call *call, struct gf_doc_node match, const void *arguments)
{
    (void)arguments;
    gf_doc_put_integer(&call->results,
                       match.kind == GF_DOC_STRING ? match.size : gf_doc_count(match));
}

static bool strlen_body(struct gf_json_call *call)
{
    return ask(call, (struct gf_json_verb){.kinds = GF_JSON_KIND(STRING),
                                           .manners = GF_JSON_OLD_NULL_WITHOUT_KEY,
                                           .visit = length_visit});
}

static bool arrlen_body(struct gf_json_call *call)
{
    return ask(call, (struct gf_json_verb){.kinds = GF_JSON_KIND(ARRAY),
                                           .manners = GF_JSON_OLD_NULL_WITHOUT_KEY,
                                           .visit = length_visit,
                                           .complaint = GF_JSON_NO_ARRAY});
}

static bool objlen_body(struct gf_json_call *call)
{
    return ask(call, (struct gf_json_verb){.kinds = GF_JSON_KIND(OBJECT),
                                           .manners = GF_JSON_OLD_NULL | GF_JSON_BLAMES_PATH,
                                           .visit = length_visit});
}

static void names_visit(struct gf_json_call *call, struct gf_doc_node object, const void *arguments)
{
    struct gf_doc_walk walk = gf_doc_walk_of(object);
    size_t start = gf_doc_open(&call->results);

    (void)arguments;
    while (gf_doc_next(&walk) && gf_budget_step(&call->budget, 1))
        gf_doc_put_string(&call->results, walk.name);
    gf_doc_close(&call->results, start, GF_DOC_ARRAY, gf_doc_count(object));
}

static bool objkeys_body(struct gf_json_call *call)
{
    return ask(call, (struct gf_json_verb){.kinds = GF_JSON_KIND(OBJECT),
                                           .manners = GF_JSON_OLD_NULL,
                                           .visit = names_visit,
                                           .complaint = " or not an object"});
}

static void resp_visit(struct gf_json_call *call, struct gf_doc_node match, const void *arguments)
{
    (void)arguments;
    if (gf_budget_step(&call->budget, match.size / RESP_STEP_SIZE))
        gf_doc_put_node(&call->results, match);
}

/* An array or an object is a RESP array that begins with its bracket. */
static void resp_answer(struct gf_json_call *call, struct gf_doc_node node)
{
    struct gf_doc_walk walk = gf_doc_walk_of(node);

    if (!gf_doc_is_container(node)) {
        gf_json_answer_node(call, node);
        return;
    }
    gf_exec_pause(call->x, 1);
    gf_reply_array(call->x->reply, 1 + (uint64_t)gf_doc_count(node) * (walk.has_names ? 2 : 1));
    gf_reply_status(call->x->reply, walk.has_names ? GF_BYTES("{") : GF_BYTES("["));
    while (gf_doc_next(&walk)) {
        if (walk.has_names)
            gf_json_answer_text(call, walk.name);
        resp_answer(call, walk.node);
    }
}

static bool resp_body(struct gf_json_call *call)
{
    return ask(call, (struct gf_json_verb){.kinds = GF_JSON_ANY_KIND,
                                           .manners = GF_JSON_NULL_WITHOUT_KEY,
                                           .visit = resp_visit,
                                           .answer = resp_answer});
}

static void memory_visit(struct gf_json_call *call, struct gf_doc_node match, const void *arguments)
{
    (void)arguments;
    gf_doc_put_integer(&call->results, match.head_size + match.size);
}

static bool memory_body(struct gf_json_call *call)
{
    static const struct gf_json_verb verb = {.kinds = GF_JSON_ANY_KIND, .visit = memory_visit};

    call->x->args->index = 2;
    if (!gf_json_begin(call) || !gf_json_words_end(call))
        return false;
    if (call->object)
        return gf_json_verb_run(call, &verb, NULL);
    if (call->path.is_legacy)
        gf_reply_int(call->x->reply, 0);
    else
        gf_reply_array(call->x->reply, 0);
    return true;
}

GF_JSON_COMMAND(type)
GF_JSON_COMMAND(strlen)
GF_JSON_COMMAND(arrlen)
GF_JSON_COMMAND(objlen)
GF_JSON_COMMAND(objkeys)
GF_JSON_COMMAND(resp)
GF_JSON_COMMAND(memory)

/* clang-format off */
#define QUESTION GF_JSON_READS, .arity = -2, .since = "1.0.0", GF_JSON_ARGS_KEY_PATH

static const struct gf_command debug_subcommands[] = {
    {
        .name = "MEMORY", .run = json_memory, .flags = GF_READ | GF_SLICED, .arity = -3,
        .key_first = 2, .key_last = 2, .key_step = 1, .key_flags = GF_KEY_RO | GF_KEY_ACCESS,
        .since = "1.0.0", .group = "json", .complexity = "O(N) in the size of the document",
        .summary = "Bytes that the values at a path take.", GF_JSON_ARGS_KEY_PATH,
    },
    GF_HELP_ROW("1.0.0", "json"),
};

static const struct gf_command commands[] = {
    {
        .name = "JSON.TYPE", .run = json_type, QUESTION,
        .summary = "The types of the values at a path.",
    },
    {
        .name = "JSON.STRLEN", .run = json_strlen, QUESTION,
        .summary = "The lengths of the strings at a path, in bytes.",
    },
    {
        .name = "JSON.ARRLEN", .run = json_arrlen, QUESTION,
        .summary = "The lengths of the arrays at a path.",
    },
    {
        .name = "JSON.OBJLEN", .run = json_objlen, QUESTION,
        .summary = "How many members the objects at a path have.",
    },
    {
        .name = "JSON.OBJKEYS", .run = json_objkeys, QUESTION,
        .summary = "The names in the objects at a path.",
    },
    {
        .name = "JSON.RESP", .run = json_resp, QUESTION,
        .summary = "The values at a path, as nested replies.",
    },
    {
        .name = "JSON.DEBUG", .arity = -2,
        .since = "1.0.0", .group = "json", .complexity = "As the subcommand's.",
        .summary = "How a document is stored.",
        .subcommands = debug_subcommands, .subcommands_count = GF_COUNT(debug_subcommands),
    },
};
/* clang-format on */

const struct gf_module gf_json_inspect_module = {
    .abi = GF_MODULE_ABI,
    .name = "json_inspect",
    .commands = commands,
    .commands_count = GF_COUNT(commands),
};
