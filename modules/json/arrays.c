/* Arrays in documents: JSON.ARRAPPEND, ARRINSERT, ARRPOP, ARRTRIM and ARRINDEX. */
#include "modules/document/compare.h"
#include "modules/json/change.h"
#include "modules/json/verb.h"
#include "modules/json/rows.h"
#include "modules/document/print.h"

#define ARRAY_WRITE(visit_, event_)                                                                \
    (&(const struct gf_json_verb){.kinds = GF_JSON_KIND(ARRAY),                                    \
                                  .visit = (visit_),                                               \
                                  .event = (event_),                                               \
                                  .complaint = GF_JSON_NO_ARRAY})

struct insertion {
    bool appends;
    int64_t index;
    uint32_t count;
};

struct range {
    int64_t start;
    int64_t stop;
};

static int64_t integer_read(struct gf_json_call *call, int64_t otherwise)
{
    return gf_args_left(call->x->args) > 0 ? gf_args_next_i64(call->x->args) : otherwise;
}

static struct range range_read(struct gf_json_call *call)
{
    int64_t start = integer_read(call, 0);

    return (struct range){.start = start, .stop = integer_read(call, 0)};
}

/* The nearest index that exists; 0 in an empty array. A negative one counts from the end. */
static uint32_t index_clamp(int64_t index, int64_t count)
{
    if (index < 0)
        index += count;
    if (index >= count)
        index = count - 1;
    return index < 0 ? 0 : (uint32_t)index;
}

static void insert_visit(struct gf_json_call *call, struct gf_doc_node array, const void *arguments)
{
    const struct insertion *insertion = arguments;
    int64_t count = gf_doc_count(array);
    int64_t index = insertion->index + (insertion->appends || insertion->index < 0 ? count : 0);

    if (index < 0 || index > count) {
        gf_json_fail(call, "ERR index out of bounds");
        return;
    }
    gf_json_edit(call, (struct gf_doc_edit){.node = array,
                                            .action = GF_DOC_INSERT,
                                            .index = (uint32_t)index,
                                            .count = insertion->count,
                                            .size = (uint32_t)call->values.buf.size});
    gf_doc_put_integer(&call->results, count + insertion->count);
}

static bool insert(struct gf_json_call *call, struct insertion insertion, const char *event)
{
    for (; gf_args_left(call->x->args) > 0 && gf_json_is_ok(call); insertion.count++)
        gf_json_parse(call, gf_args_next(call->x->args));
    return gf_json_verb_run(call, ARRAY_WRITE(insert_visit, event), &insertion);
}

static bool arrappend_body(struct gf_json_call *call)
{
    return gf_json_begin(call) &&
           insert(call, (struct insertion){.appends = true}, "json.arrappend");
}

static bool arrinsert_body(struct gf_json_call *call)
{
    return gf_json_begin(call) &&
           insert(call, (struct insertion){.index = integer_read(call, 0)}, "json.arrinsert");
}

static void pop_visit(struct gf_json_call *call, struct gf_doc_node array, const void *arguments)
{
    uint32_t index = index_clamp(*(const int64_t *)arguments, gf_doc_count(array));
    struct gf_doc_edit edit = {.action = GF_DOC_REMOVE};
    size_t start;

    if (!gf_doc_element(array, index, &call->budget, &edit.node)) {
        gf_doc_put_null(&call->results);
        return;
    }
    gf_json_edit(call, edit);
    start = gf_doc_open(&call->results);
    gf_doc_print(&call->results, edit.node);
    gf_doc_close(&call->results, start, GF_DOC_STRING, 0);
}

static bool arrpop_body(struct gf_json_call *call)
{
    return gf_json_begin(call) && gf_json_verb_run(call, ARRAY_WRITE(pop_visit, "json.arrpop"),
                                                   &(int64_t){integer_read(call, -1)});
}

static void trim_visit(struct gf_json_call *call, struct gf_doc_node array, const void *arguments)
{
    const struct range *range = arguments;
    uint32_t count = gf_doc_count(array);
    uint32_t first = index_clamp(range->start, count);
    uint32_t last = index_clamp(range->stop, count);
    uint32_t kept = count == 0 || range->start >= count || first > last ? 0 : last - first + 1;

    gf_json_edit(call, (struct gf_doc_edit){
                           .node = array, .action = GF_DOC_TRIM, .index = first, .count = kept});
    gf_doc_put_integer(&call->results, kept);
}

static bool arrtrim_body(struct gf_json_call *call)
{
    struct range range;

    if (!gf_json_begin(call))
        return false;
    range = range_read(call);
    return gf_json_verb_run(call, ARRAY_WRITE(trim_visit, "json.arrtrim"), &range);
}

/* The range is without its stop, and a stop of 0 is the end. */
static void index_visit(struct gf_json_call *call, struct gf_doc_node array, const void *arguments)
{
    const struct range *range = arguments;
    struct gf_doc_walk walk = gf_doc_walk_of(array);
    int64_t count = gf_doc_count(array);
    int64_t stop = range->stop + (range->stop <= 0 ? count : 0);
    int64_t index = index_clamp(range->start, count);

    gf_doc_skip(&walk, (uint64_t)index, &call->budget);
    for (; index < stop && gf_json_is_ok(call) && gf_doc_next(&walk); index++) {
        if (gf_doc_identical(walk.node, gf_json_argument(call), &call->budget)) {
            gf_doc_put_integer(&call->results, index);
            return;
        }
    }
    gf_doc_put_integer(&call->results, -1);
}

static bool arrindex_body(struct gf_json_call *call)
{
    static const struct gf_json_verb verb = {
        .kinds = GF_JSON_KIND(ARRAY), .manners = GF_JSON_BLAMES_PATH, .visit = index_visit};
    struct range range;

    if (!gf_json_begin(call) || !gf_json_parse(call, gf_args_next(call->x->args)))
        return false;
    range = range_read(call);
    return gf_json_verb_run(call, &verb, &range);
}

GF_JSON_COMMAND(arrappend)
GF_JSON_COMMAND(arrinsert)
GF_JSON_COMMAND(arrpop)
GF_JSON_COMMAND(arrtrim)
GF_JSON_COMMAND(arrindex)

/* clang-format off */
#define ARG_INTEGER(name_, flags_) {.name = (name_), .type = GF_ARG_INTEGER, .flags = (flags_)}

static const struct gf_command commands[] = {
    {
        .name = "JSON.ARRAPPEND", .run = json_arrappend, GF_JSON_WRITES(GF_GROWS),
        .arity = -4, .since = "1.0.0",
        .summary = "Appends values to the arrays at a path; answers their lengths.",
        GF_ARGS(GF_JSON_ARG_KEY, GF_JSON_ARG("path", 0), GF_JSON_ARG("value", GF_ARG_MULTIPLE)),
    },
    {
        .name = "JSON.ARRINSERT", .run = json_arrinsert, GF_JSON_WRITES(GF_GROWS),
        .arity = -5, .since = "1.0.0",
        .summary = "Inserts values into the arrays at a path; answers their lengths.",
        GF_ARGS(GF_JSON_ARG_KEY, GF_JSON_ARG("path", 0), ARG_INTEGER("index", 0),
                GF_JSON_ARG("value", GF_ARG_MULTIPLE)),
    },
    {
        .name = "JSON.ARRPOP", .run = json_arrpop, GF_JSON_WRITES(0), .arity = -2, .since = "1.0.0",
        .summary = "Takes one element from each array at a path; by default the last.",
        GF_ARGS(GF_JSON_ARG_KEY,
                {.name = "place", .type = GF_ARG_BLOCK, .flags = GF_ARG_OPTIONAL,
                 GF_ARGS(GF_JSON_ARG("path", 0), ARG_INTEGER("index", GF_ARG_OPTIONAL))}),
    },
    {
        .name = "JSON.ARRTRIM", .run = json_arrtrim, GF_JSON_WRITES(0),
        .arity = 5, .since = "1.0.0",
        .summary = "Keeps only a range of the arrays at a path; answers their lengths.",
        GF_ARGS(GF_JSON_ARG_KEY, GF_JSON_ARG("path", 0), ARG_INTEGER("start", 0),
                ARG_INTEGER("stop", 0)),
    },
    {
        .name = "JSON.ARRINDEX", .run = json_arrindex, GF_JSON_READS, .arity = -4, .since = "1.0.0",
        .summary = "The first index of a value in the arrays at a path, or -1.",
        GF_ARGS(GF_JSON_ARG_KEY, GF_JSON_ARG("path", 0), GF_JSON_ARG("value", 0),
                {.name = "range", .type = GF_ARG_BLOCK, .flags = GF_ARG_OPTIONAL,
                 GF_ARGS(ARG_INTEGER("start", 0), ARG_INTEGER("stop", GF_ARG_OPTIONAL))}),
    },
};
/* clang-format on */

const struct gf_module gf_json_arrays_module = {
    .abi = GF_MODULE_ABI,
    .name = "json_arrays",
    .commands = commands,
    .commands_count = GF_COUNT(commands),
};
