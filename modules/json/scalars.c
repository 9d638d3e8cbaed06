/* Changing scalars: JSON.NUMINCRBY, NUMMULTBY, NUMPOWBY, STRAPPEND and TOGGLE. */
#include <math.h>

#include "modules/document/number.h"
#include "modules/document/print.h"
#include "modules/json/change.h"
#include "modules/json/verb.h"
#include "modules/json/rows.h"

enum operation { ADD, MULTIPLY, POWER };

/* ---- numbers --------------------------------------------------------------------------------- */

static bool power_overflows(__int128 base, uint64_t exponent, __int128 *power)
{
    for (*power = 1; exponent > 0; exponent /= 2) {
        if ((exponent % 2 == 1 && __builtin_mul_overflow(*power, base, power)) ||
            (exponent > 1 && __builtin_mul_overflow(base, base, &base)))
            return true;
    }
    return false;
}

static bool integer_put(struct gf_json_call *call, enum operation operation, __int128 a, __int128 b)
{
    __int128 result = a + b;

    if ((operation == MULTIPLY && __builtin_mul_overflow(a, b, &result)) ||
        (operation == POWER && power_overflows(a, (uint64_t)b, &result)) ||
        !gf_doc_put_integer(&call->values, result))
        return gf_json_fail(call, "ERR numeric overflow");
    return true;
}

static bool float_put(struct gf_json_call *call, enum operation operation, double a, double b)
{
    double result = a + b;

    if (operation != ADD)
        result = operation == MULTIPLY ? a * b : pow(a, b);
    return gf_doc_put_double(&call->values, result) ||
           gf_json_fail(call, "ERR result is not a number");
}

static void number_visit(struct gf_json_call *call, struct gf_doc_node number,
                         const void *arguments)
{
    enum operation operation = *(const enum operation *)arguments;
    struct gf_doc_node operand = gf_json_argument(call);
    size_t offset = call->values.buf.size;
    bool is_whole = number.kind == GF_DOC_INTEGER && operand.kind == GF_DOC_INTEGER &&
                    (operation != POWER || gf_doc_integer(operand) >= 0);
    bool is_put =
        is_whole ? integer_put(call, operation, gf_doc_integer(number), gf_doc_integer(operand))
                 : float_put(call, operation, gf_doc_double(number), gf_doc_double(operand));

    if (is_put && gf_json_replace(call, number, offset))
        gf_doc_put_node(&call->results, gf_doc_at(call->values.buf.data + offset));
}

/* Processors differ in pow(), so the log needs the result. This spares it the whole document. */
static void power_describe(struct gf_json_call *call)
{
    char text[GF_DOC_NUMBER_TEXT_MAX];
    struct gf_bytes power = {.data = text};

    if (!call->path.is_singular || gf_json_edits_count(call) == 0)
        return;
    power.size = gf_doc_number_format(text, gf_doc_at(gf_doc_end(gf_json_argument(call))));
    GF_EXEC_DID(call->x, GF_BYTES("JSON.SET"), call->place.key, call->path_text, power);
}

/* RESP2 gets the results as JSON text. It is made before the change, because that can fail. */
static bool numbers_commit(struct gf_json_call *call, const char *event)
{
    char room[GF_JSON_ROOM_SIZE];
    struct gf_doc_output text = gf_doc_output_in(room, sizeof(room), &call->budget);
    bool wants_text = call->x->reply->resp == 2;

    if (wants_text)
        gf_doc_print(&text, gf_json_result(call));
    gf_json_commit(call, event);
    if (gf_json_is_ok(call) && wants_text)
        gf_json_answer_text(call, gf_doc_output_bytes(&text));
    else if (gf_json_is_ok(call))
        gf_json_answer_node(call, gf_json_result(call));
    gf_doc_output_deinit(&text);
    return gf_json_is_ok(call);
}

static bool calculate(struct gf_json_call *call, enum operation operation, const char *event)
{
    const struct gf_json_verb verb = {.kinds = GF_JSON_KIND(INTEGER) | GF_JSON_KIND(FLOAT),
                                      .visit = number_visit,
                                      .event = event,
                                      .complaint = " or does not contains a number" /* sic */};

    if (!gf_json_begin(call) || !gf_json_parse(call, gf_args_next(call->x->args)))
        return false;
    if (!gf_doc_is_number(gf_json_argument(call)))
        return gf_json_fail(call, "ERR bad input number");
    if (call->x->reply->resp == 3) /* an array for any path, as in RedisJSON */
        call->path.is_legacy = false;
    if (!gf_json_verb_collect(call, &verb, &operation))
        return false;
    if (operation == POWER)
        power_describe(call);
    return numbers_commit(call, event);
}

static bool numincrby_body(struct gf_json_call *call)
{
    return calculate(call, ADD, "json.numincrby");
}

static bool nummultby_body(struct gf_json_call *call)
{
    return calculate(call, MULTIPLY, "json.nummultby");
}

static bool numpowby_body(struct gf_json_call *call)
{
    return calculate(call, POWER, "json.numpowby");
}

/* ---- strings and booleans -------------------------------------------------------------------- */

static void append_visit(struct gf_json_call *call, struct gf_doc_node string,
                         const void *arguments)
{
    struct gf_doc_node tail = gf_json_argument(call);

    (void)arguments;
    gf_json_edit(call, (struct gf_doc_edit){.node = string,
                                            .action = GF_DOC_INSERT,
                                            .offset = tail.head_size,
                                            .size = tail.size});
    gf_doc_put_integer(&call->results, (int64_t)string.size + tail.size);
}

static bool strappend_body(struct gf_json_call *call)
{
    static const struct gf_json_verb verb = {.kinds = GF_JSON_KIND(STRING),
                                             .visit = append_visit,
                                             .event = "json.strappend",
                                             .complaint = " or not a string"};
    struct gf_args *args = call->x->args;

    if (!gf_json_open(call, gf_place_next(call->x)) ||
        !gf_json_use_path(call, gf_args_left(args) > 1 ? gf_args_next(args) : GF_BYTES(".")) ||
        !gf_json_parse(call, gf_args_next(args)))
        return false;
    if (gf_json_argument(call).kind != GF_DOC_STRING)
        return gf_json_fail_kind(call, GF_DOC_STRING, gf_doc_kind_of(gf_json_argument(call)));
    return gf_json_verb_run(call, &verb, NULL);
}

static void toggle_visit(struct gf_json_call *call, struct gf_doc_node boolean,
                         const void *arguments)
{
    size_t offset = call->values.buf.size;
    bool value = !gf_doc_is_true(boolean);

    (void)arguments;
    gf_doc_put_boolean(&call->values, value);
    gf_json_replace(call, boolean, offset);
    if (call->path.is_legacy)
        gf_doc_put_string(&call->results, value ? GF_BYTES("true") : GF_BYTES("false"));
    else
        gf_doc_put_integer(&call->results, value);
}

static bool toggle_body(struct gf_json_call *call)
{
    static const struct gf_json_verb verb = {.kinds = GF_JSON_KIND(BOOLEAN),
                                             .visit = toggle_visit,
                                             .event = "json.toggle",
                                             .complaint = " or not a bool"};

    return gf_json_begin(call) && gf_json_verb_run(call, &verb, NULL);
}

GF_JSON_COMMAND(numincrby)
GF_JSON_COMMAND(nummultby)
GF_JSON_COMMAND(numpowby)
GF_JSON_COMMAND(strappend)
GF_JSON_COMMAND(toggle)

/* clang-format off */
#define NUMBER_ARGS .arity = 4, \
    GF_ARGS(GF_JSON_ARG_KEY, GF_JSON_ARG("path", 0), {.name = "value", .type = GF_ARG_DOUBLE})

static const struct gf_command commands[] = {
    {
        .name = "JSON.NUMINCRBY", .run = json_numincrby, GF_JSON_WRITES(GF_GROWS), NUMBER_ARGS,
        .since = "1.0.0", .summary = "Adds to the numbers at a path; answers the sums.",
    },
    {
        .name = "JSON.NUMMULTBY", .run = json_nummultby, GF_JSON_WRITES(GF_GROWS), NUMBER_ARGS,
        .since = "1.0.0", .summary = "Multiplies the numbers at a path; answers the products.",
    },
    {
        .name = "JSON.NUMPOWBY", .run = json_numpowby, GF_JSON_WRITES(GF_GROWS | GF_INEXACT),
        NUMBER_ARGS,
        .since = "2.0.0", .summary = "Raises the numbers at a path to a power; answers the powers.",
    },
    {
        .name = "JSON.STRAPPEND", .run = json_strappend, GF_JSON_WRITES(GF_GROWS),
        .arity = -3, .since = "1.0.0",
        .summary = "Appends a JSON string to the strings at a path; answers their lengths.",
        GF_ARGS(GF_JSON_ARG_KEY, GF_JSON_ARG("path", GF_ARG_OPTIONAL), GF_JSON_ARG("value", 0)),
    },
    {
        .name = "JSON.TOGGLE", .run = json_toggle, GF_JSON_WRITES(0), .arity = 3, .since = "2.0.0",
        .summary = "Turns the booleans at a path into their opposites; answers the new values.",
        GF_ARGS(GF_JSON_ARG_KEY, GF_JSON_ARG("path", 0)),
    },
};
/* clang-format on */

const struct gf_module gf_json_scalars_module = {
    .abi = GF_MODULE_ABI,
    .name = "json_scalars",
    .commands = commands,
    .commands_count = GF_COUNT(commands),
};
