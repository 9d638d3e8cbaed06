/* Documents as text: JSON.GET and JSON.MGET. */
#include "modules/document/print.h"
#include "modules/json/verb.h"
#include "modules/json/rows.h"

struct get {
    struct gf_doc_style style;
    bool has_style;
    bool are_old; /* all of the paths */
    uint32_t paths_count;
};

static bool match_print(void *context, struct gf_doc_node match)
{
    struct gf_doc_printer *printer = context;

    gf_doc_print_node(printer, match);
    return gf_budget_step(printer->out->budget, 1);
}

static bool first_find(struct gf_json_call *call, struct gf_doc_node *ret_match)
{
    return gf_jsonpath_first(&call->path, gf_doc_root(call->document), &call->budget, ret_match);
}

/* Appends the text for one path to the results. False: it is an old path without a match. */
static bool path_print(struct gf_json_call *call, const struct gf_doc_style *style)
{
    struct gf_doc_printer printer = gf_doc_printer_of(&call->results, style);
    struct gf_doc_node match;

    if (call->path.is_legacy)
        return first_find(call, &match) && match_print(&printer, match);
    gf_doc_print_begin(&printer, '[');
    gf_json_visit(call, match_print, &printer);
    gf_doc_print_end(&printer, ']');
    return true;
}

/* ---- JSON.GET -------------------------------------------------------------------------------- */

static bool option_read(struct gf_json_call *call, struct get *get)
{
    struct gf_args *args = call->x->args;
    struct gf_bytes word = args->words[args->index];

    if (word.size == 0 || word.data[0] < 'A') /* as most paths */
        return false;
    if (gf_args_skip_if(args, "INDENT"))
        get->style.indent = gf_args_next(args);
    else if (gf_args_skip_if(args, "NEWLINE"))
        get->style.newline = gf_args_next(args);
    else if (gf_args_skip_if(args, "SPACE"))
        get->style.space = gf_args_next(args);
    else if (gf_args_left(args) == 1 || !gf_args_skip_if(args, "FORMAT"))
        return gf_args_skip_if(args, "NOESCAPE");
    else if (!gf_args_skip_if(args, "STRING"))
        gf_json_fail(call, "ERR only FORMAT STRING is supported");
    get->has_style = true;
    return true;
}

/* Compiles the next path. Options may stand anywhere between the paths. */
static bool path_next(struct gf_json_call *call, struct get *get)
{
    struct gf_args *args = call->x->args;

    while (gf_args_left(args) > 0 && gf_json_is_ok(call)) {
        if (!option_read(call, get))
            return gf_json_use_path(call, gf_args_next(args));
        gf_budget_step(&call->budget, 1);
    }
    return false;
}

struct copier {
    struct gf_doc_output *out;
    uint32_t count;
};

static bool match_copy(void *context, struct gf_doc_node match)
{
    struct copier *copier = context;

    gf_doc_put_node(copier->out, match);
    copier->count++;
    return gf_budget_step(copier->out->budget, 1);
}

static void member_put(struct gf_json_call *call, bool is_old)
{
    struct copier copier = {.out = &call->values};
    struct gf_doc_node match;

    gf_doc_put_string(copier.out, call->path_text);
    if (!is_old) {
        size_t start = gf_doc_open(copier.out);

        gf_json_visit(call, match_copy, &copier);
        gf_doc_close(copier.out, start, GF_DOC_ARRAY, copier.count);
    } else if (first_find(call, &match)) {
        gf_doc_put_node(copier.out, match);
    } else {
        gf_json_fail_path(call, "");
    }
}

/* An object with a member for each path. It is packed first, which removes repeated paths. */
static void paths_print(struct gf_json_call *call, struct get *get,
                        const struct gf_doc_style *style)
{
    struct gf_doc_printer printer = gf_doc_printer_of(&call->results, style);
    size_t start = gf_doc_open(&call->values);

    for (call->x->args->index = 2; path_next(call, get);)
        member_put(call, get->are_old);
    if (gf_json_is_ok(call))
        gf_doc_close_object(&call->values, start, get->paths_count);
    if (gf_json_is_ok(call))
        gf_doc_print_node(&printer, gf_json_argument(call));
}

static bool get_body(struct gf_json_call *call)
{
    struct get get = {.are_old = true};
    const struct gf_doc_style *style;

    gf_json_open(call, gf_place_next(call->x));
    for (; path_next(call, &get); get.paths_count++)
        get.are_old = get.are_old && call->path.is_legacy;
    if (!gf_json_is_ok(call) || (get.paths_count == 0 && !gf_json_use_path(call, GF_BYTES("."))))
        return false;
    if (!call->object)
        return gf_json_answer_null(call);
    style = get.has_style ? &get.style : NULL;
    if (get.paths_count > 1)
        paths_print(call, &get, style);
    else if (!path_print(call, style))
        gf_json_fail_path(call, "");
    return gf_json_results_fit(call) &&
           gf_json_answer_text(call, gf_doc_output_bytes(&call->results));
}

/* ---- JSON.MGET ------------------------------------------------------------------------------- */

/* Another type is no error here: one key must not spoil the others' answers. */
static void key_print(struct gf_json_call *call, const struct gf_object *object)
{
    size_t start = gf_doc_open(&call->results);

    if (object && gf_object_type(object) == GF_TYPE_JSON) {
        call->document = gf_object_bytes(object);
        gf_json_allow(call, call->document.size);
        if (path_print(call, NULL)) {
            gf_doc_close(&call->results, start, GF_DOC_STRING, 0);
            return;
        }
    }
    call->results.buf.size = start;
    gf_doc_put_null(&call->results);
}

static bool mget_body(struct gf_json_call *call)
{
    struct gf_exec *x = call->x;
    size_t start = gf_doc_open(&call->results);

    gf_json_use_path(call, x->args->words[x->args->count - 1]);
    while (gf_args_left(x->args) > 1) { /* all keys: only a trial counts hits and misses */
        struct gf_place place = gf_place_next(x);
        const struct gf_object *object = gf_place_find(x, &place);

        if (gf_json_is_ok(call) && gf_budget_step(&call->budget, 1))
            key_print(call, object);
        else
            gf_exec_pause(x, 1);
    }
    gf_doc_close(&call->results, start, GF_DOC_ARRAY, x->args->count - 2);
    if (!gf_json_results_fit(call))
        return false;
    gf_json_answer_node(call, gf_json_result(call));
    return true;
}

GF_JSON_COMMAND(get)
GF_JSON_COMMAND(mget)

/* clang-format off */
#define ARG_STYLE(name_, token_) \
    {.name = (name_), .type = GF_ARG_STRING, .token = (token_), .flags = GF_ARG_OPTIONAL}

static const struct gf_command commands[] = {
    {
        .name = "JSON.GET", .run = json_get, GF_JSON_READS, .arity = -2, .since = "1.0.0",
        .summary = "The values at some paths of a document, as JSON text.",
        GF_ARGS(GF_JSON_ARG_KEY, ARG_STYLE("indent", "INDENT"), ARG_STYLE("newline", "NEWLINE"),
                ARG_STYLE("space", "SPACE"),
                GF_JSON_ARG("path", GF_ARG_OPTIONAL | GF_ARG_MULTIPLE)),
    },
    {
        .name = "JSON.MGET", .run = json_mget, .flags = GF_READ | GF_SLICED | GF_POSTPONES,
        .arity = -3,
        .key_first = 1, .key_last = -2, .key_step = 1, .key_flags = GF_KEY_RO | GF_KEY_ACCESS,
        .since = "1.0.0", .group = "json", .complexity = "O(N) in the size of the documents",
        .summary = "The values at one path of several documents, as JSON text.",
        GF_ARGS({.name = "key", .type = GF_ARG_KEY, .flags = GF_ARG_MULTIPLE},
                GF_JSON_ARG("path", 0)),
    },
};
/* clang-format on */

const struct gf_module gf_json_get_module = {
    .abi = GF_MODULE_ABI,
    .name = "json_get",
    .commands = commands,
    .commands_count = GF_COUNT(commands),
};
