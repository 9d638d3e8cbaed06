/* The value of an expression for one row. */
#include "modules/aggregate/expression.h"

#include <math.h>

#define DIVISION_STEPS 16 /* fmod of a huge number goes bit by bit */

static double number_of(struct gf_work *work, struct gf_datum datum)
{
    double number = NAN;

    if (!gf_datum_to_number(datum, &number))
        gf_work_fail(work, "Could not convert value to a number");
    return number;
}

/* Negative, zero or positive; NaN if the two have no order. As in Redis, a text beside a number is
 * a number, and a list beside a text is an empty text. */
static double difference_of(struct gf_work *work, struct gf_datum a, struct gf_datum b)
{
    double x, y;

    if (!gf_datum_exists(a) || !gf_datum_exists(b) ||
        (a.kind == b.kind && a.kind != GF_DATUM_NUMBER))
        return gf_datums_compare(work, &a, &b, 1);
    if (a.kind != GF_DATUM_NUMBER && b.kind != GF_DATUM_NUMBER)
        return a.kind == GF_DATUM_TEXT ? a.length : -(double)b.length;
    if (!gf_datum_to_number(a, &x) || !gf_datum_to_number(b, &y))
        return NAN;
    return x == y ? 0 : x - y;
}

/* For < and >, a value that is no number beside a number is an error. */
static double order_of(struct gf_work *work, struct gf_datum a, struct gf_datum b)
{
    struct gf_datum other = a.kind == GF_DATUM_NUMBER ? b : a;
    struct gf_bytes text = other.kind == GF_DATUM_TEXT ? gf_datum_text(other) : GF_BYTES("");
    double difference = difference_of(work, a, b), number;

    if (isnan(difference) && !gf_datum_to_number(other, &number))
        gf_work_fail(work, "Error converting string '%.*s' to number", GF_WORK_QUOTE(text));
    return difference;
}

static double quotient(double dividend, double divisor)
{
    return divisor == 0 ? NAN : dividend / divisor;
}

static double operate(struct gf_work *work, struct gf_datum a, enum gf_operator sign,
                      struct gf_datum b)
{
    switch (sign) {
    case GF_OPERATOR_OR:
    case GF_OPERATOR_AND:
        return gf_datum_is_true(b); /* `a` has not decided */
    case GF_OPERATOR_EQUAL:
        return difference_of(work, a, b) == 0;
    case GF_OPERATOR_UNEQUAL:
        return difference_of(work, a, b) != 0;
    case GF_OPERATOR_AT_MOST:
        return order_of(work, a, b) <= 0;
    case GF_OPERATOR_AT_LEAST:
        return order_of(work, a, b) >= 0;
    case GF_OPERATOR_LESS:
        return order_of(work, a, b) < 0;
    case GF_OPERATOR_GREATER:
        return order_of(work, a, b) > 0;
    case GF_OPERATOR_PLUS:
        return number_of(work, a) + number_of(work, b);
    case GF_OPERATOR_MINUS:
        return number_of(work, a) - number_of(work, b);
    case GF_OPERATOR_TIMES:
        return number_of(work, a) * number_of(work, b);
    case GF_OPERATOR_DIVIDE:
        return quotient(number_of(work, a), number_of(work, b));
    case GF_OPERATOR_MODULO:
        gf_work_step(work, DIVISION_STEPS);
        return fmod(trunc(number_of(work, a)), trunc(number_of(work, b)));
    case GF_OPERATOR_POWER:
        return pow(number_of(work, a), number_of(work, b));
    }
    return NAN;
}

static struct gf_datum chain_evaluate(const struct gf_expression *first, const struct gf_datum *row,
                                      struct gf_scratch *scratch)
{
    struct gf_datum left = gf_expression_evaluate(first, row, scratch);
    struct gf_work *work = scratch->work;

    for (const struct gf_expression *it = first->next; it && gf_work_step(work, 1); it = it->next) {
        bool truth = gf_datum_is_true(left);

        if (it->sign == (truth ? GF_OPERATOR_OR : GF_OPERATOR_AND))
            left = gf_datum_of_number(truth);
        else
            left = gf_datum_of_number(
                operate(work, left, it->sign, gf_expression_evaluate(it, row, scratch)));
    }
    return left;
}

static struct gf_datum call_evaluate(const struct gf_expression *node, const struct gf_datum *row,
                                     struct gf_scratch *scratch)
{
    struct gf_datum *values = gf_scratch_alloc(scratch, node->operands_count * sizeof(*values));
    struct gf_apply_call call = {
        .function = node->function, .scratch = scratch, .arguments = values};

    if (!values)
        return GF_NULL_DATUM;
    for (const struct gf_expression *it = node->operands; it; it = it->next) {
        values[call.count++] = gf_expression_evaluate(it, row, scratch);
        if (!gf_work_ok(scratch->work))
            return GF_NULL_DATUM;
    }
    return gf_apply_function_call(&call);
}

/* The result may be missing. */
static struct gf_datum node_evaluate(const struct gf_expression *node, const struct gf_datum *row,
                                     struct gf_scratch *scratch)
{
    const struct gf_expression *first = node->operands;

    if (!gf_work_step(scratch->work, 1))
        return GF_NULL_DATUM;
    switch (node->kind) {
    case GF_EXPRESSION_CONSTANT:
        return node->constant;
    case GF_EXPRESSION_COLUMN:
        return row[node->column];
    case GF_EXPRESSION_CHAIN:
        return chain_evaluate(first, row, scratch);
    case GF_EXPRESSION_NOT:
        return gf_datum_of_number(!gf_datum_is_true(gf_expression_evaluate(first, row, scratch)));
    case GF_EXPRESSION_NEGATIVE:
        return gf_datum_of_number(
            -number_of(scratch->work, gf_expression_evaluate(first, row, scratch)));
    case GF_EXPRESSION_CALL:
        return call_evaluate(node, row, scratch);
    case GF_EXPRESSION_EXISTS:
        return gf_datum_of_number(gf_datum_exists(node_evaluate(first, row, scratch)));
    case GF_EXPRESSION_CASE:
        if (gf_datum_is_true(gf_expression_evaluate(first, row, scratch)))
            return gf_expression_evaluate(first->next, row, scratch);
        return gf_expression_evaluate(first->next->next, row, scratch);
    }
    return GF_NULL_DATUM;
}

struct gf_datum gf_expression_evaluate(const struct gf_expression *node, const struct gf_datum *row,
                                       struct gf_scratch *scratch)
{
    struct gf_datum value = node_evaluate(node, row, scratch);

    if (value.kind == GF_DATUM_MISSING) {
        GF_ASSERT(node->kind == GF_EXPRESSION_COLUMN);
        gf_work_fail(scratch->work,
                     "Could not find the value for a parameter name, consider using EXISTS if "
                     "applicable for %.*s",
                     GF_WORK_QUOTE(node->name));
        return GF_NULL_DATUM;
    }
    /* This pays for one pass of the parent over the text. */
    gf_work_step(scratch->work, value.length / GF_DATUM_STEP_SIZE);
    return value;
}

uint64_t gf_expression_steps_min(const struct gf_expression *node, struct gf_work *work)
{
    uint64_t steps = 1;

    for (const struct gf_expression *it = node->operands; it && gf_work_step(work, 1);
         it = it->next) {
        bool is_logical = node->kind == GF_EXPRESSION_CHAIN && it->sign <= GF_OPERATOR_AND;
        bool is_certain = it == node->operands || !(is_logical || node->kind == GF_EXPRESSION_CASE);

        steps += is_certain ? gf_expression_steps_min(it, work) : is_logical;
    }
    return steps;
}
