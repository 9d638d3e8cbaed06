/* See call.h. */
#include "modules/json/call.h"

#include <stdarg.h>
#include <stdio.h>

#include "core/text.h"
#include "modules/document/edit.h"
#include "modules/store.h"
#include "protocol/reply_budget.h"

/* What a command may use: a base, and more for each byte of its documents and values. */
#define STEPS_BASE 10000000u
#define STEPS_PER_BYTE 8u
#define BASE_SIZE (64u << 20)
#define BYTES_PER_BYTE 16u
#define WRITE_COPIES 4u /* of proto-max-bulk-len, at most */
/* Under maxmemory it is at most a part of that, and some copies of what the command works on. */
#define MAXMEMORY_PARTS 8u
#define CAPPED_COPIES 5u /* the text of packed floats is so much longer */

#define TABLES_COPIES 4u /* a document with its tables is at most so much larger */
#define EDITS_ROOM 8
#define SLACK_PART 64u
#define QUOTED_SIZE_MAX 128u /* of a path in an error */

/* A logged command has succeeded once. So it must again, however this release counts steps. */
static bool is_replayed(const struct gf_exec *x)
{
    return x->reply->discard && x->at_once == UINT32_MAX;
}

uint64_t gf_json_size_max(const struct gf_json_call *call)
{
    return is_replayed(call->x) ? INT64_MAX : call->x->limits->bulk_size_max;
}

static void budget_init(struct gf_json_call *call)
{
    struct gf_exec *x = call->x;
    uint64_t cap = x->space->value_mib_max > 0
                       ? ((uint64_t)x->space->value_mib_max << 20) / MAXMEMORY_PARTS
                       : INT64_MAX;
    uint64_t size_max =
        x->limits->bulk_size_max < GF_DOC_SIZE_MAX ? x->limits->bulk_size_max : GF_DOC_SIZE_MAX;

    call->budget = (struct gf_budget){
        .pace = x->pace.pause ? &x->pace : NULL,
        .steps_left = x->may_postpone ? x->at_once : STEPS_BASE,
        .bytes_left = cap < BASE_SIZE ? cap : BASE_SIZE,
        .is_for_client = !is_replayed(x),
    };
    call->bytes_below_cap = cap - call->budget.bytes_left;
    call->largest_size = 0;
    call->bytes_in_reserve = size_max * (x->command->flags & GF_WRITE ? WRITE_COPIES : 1);
    if (is_replayed(x))
        call->budget.steps_left = call->budget.bytes_left = INT64_MAX;
}

/* A read may name one key many times, so only its largest document counts. */
static void cap_raise(struct gf_json_call *call, uint64_t size)
{
    if (call->x->command->flags & GF_WRITE) {
        call->bytes_below_cap += size * CAPPED_COPIES;
    } else if (size > call->largest_size) {
        call->bytes_below_cap += (size - call->largest_size) * CAPPED_COPIES;
        call->largest_size = size;
    }
}

void gf_json_allow(struct gf_json_call *call, uint64_t size)
{
    uint64_t bytes = size * BYTES_PER_BYTE;

    cap_raise(call, size);
    if (bytes > call->bytes_below_cap)
        bytes = call->bytes_below_cap;
    if (bytes > call->bytes_in_reserve)
        bytes = call->bytes_in_reserve;
    call->bytes_in_reserve -= bytes;
    call->bytes_below_cap -= bytes;
    gf_budget_give(&call->budget, bytes);
    if (!call->x->may_postpone)
        call->budget.steps_left += size * STEPS_PER_BYTE;
}

/* The budget comes first: after its end, a path seems to have no match. */
static void failure_answer(struct gf_json_call *call)
{
    struct gf_exec *x = call->x;

    GF_ASSERT(!gf_json_is_ok(call));
    if (call->budget.end == GF_BUDGET_NO_STEPS) {
        if (!gf_exec_postpone(x))
            gf_reply_error_text(x->reply, "ERR the command takes too much work");
    } else if (call->budget.end == GF_BUDGET_NO_BYTES) {
        gf_reply_error_text(x->reply, "ERR the result is too large");
    } else if (!gf_budget_is_open(&call->budget)) {
        gf_reply_error(x->reply, GF_MSG_OOM);
    } else if (gf_args_ok(x->args, x->reply)) {
        gf_reply_error_text(x->reply, call->error);
    }
}

void gf_json_run(struct gf_exec *x, bool (*body)(struct gf_json_call *call))
{
    char values[GF_JSON_ROOM_SIZE];
    char results[GF_JSON_ROOM_SIZE];
    struct gf_doc_edit edits[EDITS_ROOM];
    struct gf_json_call call; /* too large to clear for each command */

    call.x = x;
    call.tables.owner = NULL;
    call.path.tree = NULL;
    call.parsing.floats = GF_DOC_EXACT;
    call.values = gf_doc_output_in(values, sizeof(values), &call.budget);
    call.values_depth = 0;
    call.edits = gf_doc_output_in(edits, sizeof(edits), &call.budget);
    call.results = gf_doc_output_in(results, sizeof(results), &call.budget);
    call.edits.is_scratch = call.results.is_scratch = true;
    call.error[0] = '\0';
    budget_init(&call);
    if (!body(&call))
        failure_answer(&call);
    gf_jsonpath_deinit(&call.path);
    gf_doc_output_deinit(&call.values);
    gf_doc_output_deinit(&call.edits);
    gf_doc_output_deinit(&call.results);
}

bool gf_json_fail(struct gf_json_call *call, const char *format, ...)
{
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(call->error, sizeof(call->error), format, arguments); /* it may be cut */
    va_end(arguments);
    return false;
}

bool gf_json_fail_path(struct gf_json_call *call, const char *more)
{
    struct gf_bytes path = gf_text_head(call->path_text, QUOTED_SIZE_MAX);

    return gf_json_fail(call, "ERR Path '%.*s' does not exist%s", (int)path.size, path.data, more);
}

/* A write that does not grow also runs on a full node. */
static bool may_grow_tables(const struct gf_json_call *call)
{
    const struct gf_exec *x = call->x;

    if (x->command->flags & GF_GROWS)
        return gf_exec_has_room(x, call->document.size * TABLES_COPIES);
    return (x->command->flags & GF_WRITE) && x->space->value_mib_max == 0;
}

bool gf_json_open(struct gf_json_call *call, struct gf_place place)
{
    call->place = place;
    call->object = gf_place_find(call->x, &place);
    call->document = (struct gf_bytes){0};
    if (!call->object)
        return true;
    if (gf_object_type(call->object) != GF_TYPE_JSON)
        return gf_json_fail(call, "WRONGTYPE Existing key has wrong Redis type");
    call->document = gf_object_bytes(call->object);
    call->tables = (struct gf_doc_tables){call->object, may_grow_tables(call)};
    gf_json_allow(call, call->document.size);
    return true;
}

bool gf_json_use_path(struct gf_json_call *call, struct gf_bytes text)
{
    _Static_assert(GF_JSONPATH_ERROR_SIZE <= GF_JSON_ERROR_SIZE, "a path's error is not cut");
    char error[GF_JSONPATH_ERROR_SIZE];

    gf_jsonpath_deinit(&call->path);
    call->path_text = text;
    if (gf_jsonpath_compile(&call->path, text)) {
        call->path.tables = call->path.is_singular ? &call->tables : NULL;
        return gf_budget_step(&call->budget, 1 + text.size);
    }
    if (!call->path.mistake)
        return gf_json_fail_memory(call);
    return gf_json_fail(call, "%s", gf_jsonpath_error(&call->path, error));
}

bool gf_json_begin(struct gf_json_call *call)
{
    struct gf_args *args = call->x->args;

    return gf_json_open(call, gf_place_next(call->x)) &&
           gf_json_use_path(call, gf_args_left(args) > 0 ? gf_args_next(args) : GF_BYTES("."));
}

static bool parse_fail(struct gf_json_call *call, struct gf_bytes text)
{
    size_t line = 1;
    size_t column = 0;

    for (size_t at = 0; at < call->parsing.offset; at++) {
        line += text.data[at] == '\n';
        column = text.data[at] == '\n' ? 0 : column + 1;
        if (at % (GF_PACE_STEP_SIZE / 8) == 0)
            gf_exec_pause(call->x, 1);
    }
    return gf_json_fail(call, "ERR %s at line %zu column %zu", call->parsing.mistake, line, column);
}

void gf_json_reserve(struct gf_doc_output *out, size_t size)
{
    /* The steps keep a trial from making a large allocation. */
    if (size > GF_JSON_ROOM_SIZE && gf_budget_step(out->budget, size / GF_PACE_STEP_SIZE))
        gf_doc_output_reserve(out, size + size / SLACK_PART);
}

bool gf_json_parse(struct gf_json_call *call, struct gf_bytes text)
{
    gf_json_allow(call, text.size);
    gf_json_reserve(&call->values, text.size);
    if (!gf_doc_parse(&call->values, text, &call->parsing))
        return call->parsing.mistake && parse_fail(call, text);
    if (call->values_depth < call->parsing.depth)
        call->values_depth = call->parsing.depth;
    return true;
}

bool gf_json_words_end(struct gf_json_call *call)
{
    if (gf_json_is_ok(call) && gf_args_left(call->x->args) > 0)
        gf_args_fail(call->x->args, GF_MSG_SYNTAX);
    return gf_json_is_ok(call);
}

bool gf_json_visit(struct gf_json_call *call, gf_jsonpath_visit *visit, void *context)
{
    if (call->path.needs_unicode && (call->x->command->flags & GF_WRITE))
        gf_exec_set_inexact(call->x);
    gf_jsonpath_run(&call->path, gf_doc_root(call->document), &call->budget, visit, context);
    return gf_json_is_ok(call);
}

bool gf_json_results_fit(struct gf_json_call *call)
{
    if (call->results.buf.size > gf_json_size_max(call))
        gf_budget_close(&call->budget, GF_BUDGET_NO_BYTES);
    return gf_json_is_ok(call);
}

bool gf_json_answer_text(struct gf_json_call *call, struct gf_bytes text)
{
    if (call->budget.pace && text.size > GF_JSON_ROOM_SIZE)
        gf_reply_bulk_paced(call->x->reply, text, call->budget.pace);
    else
        gf_reply_bulk(call->x->reply, text);
    return true;
}

bool gf_json_answer_null(struct gf_json_call *call)
{
    gf_reply_null(call->x->reply);
    return true;
}
