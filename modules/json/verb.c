/* See verb.h. */
#include "modules/json/verb.h"

#include "modules/json/change.h"

struct collector {
    struct gf_json_call *call;
    const struct gf_json_verb *verb;
    const void *arguments;
    uint32_t count;        /* of matches */
    enum gf_doc_kind kind; /* of the last one */
};

const char *gf_json_kind_name(enum gf_doc_kind kind)
{
    static const char *const names[] = {
        [GF_DOC_NULL] = "null",     [GF_DOC_BOOLEAN] = "boolean", [GF_DOC_INTEGER] = "integer",
        [GF_DOC_FLOAT] = "number",  [GF_DOC_STRING] = "string",   [GF_DOC_ARRAY] = "array",
        [GF_DOC_OBJECT] = "object",
    };

    return names[kind];
}

bool gf_json_fail_kind(struct gf_json_call *call, enum gf_doc_kind expected, enum gf_doc_kind found)
{
    return gf_json_fail(call, "WRONGTYPE wrong type of path value - expected %s but found %s",
                        gf_json_kind_name(expected), gf_json_kind_name(found));
}

static bool match_collect(void *context, struct gf_doc_node match)
{
    struct collector *collector = context;
    struct gf_json_call *call = collector->call;
    bool is_old = call->path.is_legacy;

    collector->count++;
    collector->kind = gf_doc_kind_of(match);
    if (collector->verb->kinds & 1u << match.kind) {
        if (is_old)
            call->results.buf.size = 0;
        collector->verb->visit(call, match, collector->arguments);
    } else if (!is_old) {
        gf_doc_put_null(&call->results);
    }
    return gf_budget_step(&call->budget, 1) && gf_json_is_ok(call) &&
           (!is_old || collector->verb->event);
}

static void missing_key_collect(struct gf_json_call *call, uint32_t manners)
{
    if ((manners & GF_JSON_NULL_WITHOUT_KEY) ||
        ((manners & GF_JSON_OLD_NULL_WITHOUT_KEY) && call->path.is_legacy))
        gf_doc_put_null(&call->results);
    else if (manners & GF_JSON_BLAMES_PATH)
        gf_json_fail_path(call, "");
    else
        gf_json_fail(call, GF_JSON_NO_KEY);
}

static void old_path_collect(struct collector *collector)
{
    const struct gf_json_verb *verb = collector->verb;
    struct gf_json_call *call = collector->call;

    if (!gf_json_visit(call, match_collect, collector) || call->results.buf.size > 0)
        return;
    if (collector->count == 0 && (verb->manners & GF_JSON_OLD_NULL_WITHOUT_MATCH))
        gf_doc_put_null(&call->results);
    else if (collector->count == 0 && !verb->event)
        gf_json_fail_path(call, "");
    else if (verb->complaint)
        gf_json_fail_path(call, verb->complaint);
    else
        gf_json_fail_kind(call, __builtin_ctz(verb->kinds), collector->kind);
}

bool gf_json_verb_collect(struct gf_json_call *call, const struct gf_json_verb *verb,
                          const void *arguments)
{
    struct collector collector = {.call = call, .verb = verb, .arguments = arguments};

    if (!gf_json_words_end(call))
        return false;
    if (!call->object) {
        missing_key_collect(call, verb->manners);
    } else if (call->path.is_legacy) {
        old_path_collect(&collector);
    } else {
        size_t start = gf_doc_open(&call->results);

        if (gf_json_visit(call, match_collect, &collector))
            gf_doc_close(&call->results, start, GF_DOC_ARRAY, collector.count);
    }
    return gf_json_results_fit(call);
}

static void elements_answer(struct gf_json_call *call, struct gf_doc_node array,
                            void (*answer)(struct gf_json_call *call, struct gf_doc_node result))
{
    gf_reply_array(call->x->reply, gf_doc_count(array));
    for (struct gf_doc_walk walk = gf_doc_walk_of(array); gf_doc_next(&walk);)
        answer(call, walk.node);
}

/* RESP has no integers above INT64_MAX. They go as text, which keeps all digits. */
static void integer_answer(struct gf_reply *reply, __int128 value)
{
    char text[GF_I64_TEXT_MAX];

    if (value <= INT64_MAX)
        gf_reply_int(reply, (int64_t)value);
    else
        gf_reply_bulk(reply, gf_bytes_of_u64(text, (uint64_t)value));
}

void gf_json_answer_node(struct gf_json_call *call, struct gf_doc_node node)
{
    struct gf_reply *reply = call->x->reply;

    GF_ASSERT(node.kind != GF_DOC_OBJECT);
    gf_exec_pause(call->x, 1 + node.size / GF_PACE_STEP_SIZE);
    if (node.kind == GF_DOC_INTEGER)
        integer_answer(reply, gf_doc_integer(node));
    else if (node.kind == GF_DOC_FLOAT)
        gf_reply_double(reply, gf_doc_double(node));
    else if (node.kind == GF_DOC_STRING)
        gf_json_answer_text(call, gf_doc_string(node));
    else if (node.kind == GF_DOC_BOOLEAN)
        gf_reply_status(reply, gf_doc_is_true(node) ? GF_BYTES("true") : GF_BYTES("false"));
    else if (node.kind == GF_DOC_ARRAY)
        elements_answer(call, node, gf_json_answer_node);
    else
        gf_reply_null(reply);
}

bool gf_json_verb_run(struct gf_json_call *call, const struct gf_json_verb *verb,
                      const void *arguments)
{
    if (gf_json_verb_collect(call, verb, arguments))
        gf_json_commit(call, verb->event);
    if (!gf_json_is_ok(call))
        return false;
    if (!verb->answer || !call->object)
        gf_json_answer_node(call, gf_json_result(call));
    else if (call->path.is_legacy)
        verb->answer(call, gf_json_result(call));
    else
        elements_answer(call, gf_json_result(call), verb->answer);
    return true;
}
