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
 * a number, a list beside a text is an empty text, and nan equals every number. */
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
    return (x > y) - (x < y);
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

static bool is_missing(struct gf_datum datum)
{
    return datum.kind == GF_DATUM_MISSING;
}

/* Joins the value of a chain so far, and the value `b` of its next operand. */
static struct gf_datum operands_join(struct gf_work *work, struct gf_datum a,
                                     const struct gf_expression *operand, struct gf_datum b)
{
    if (operand->sign == GF_OPERATOR_AND || !(is_missing(a) || is_missing(b)))
        return gf_datum_of_number(operate(work, a, operand->sign, b));
    if (operand->is_lenient && operand->sign <= GF_OPERATOR_GREATER)
        return gf_datum_of_number(operand->sign == GF_OPERATOR_OR && gf_datum_is_true(b));
    return is_missing(a) ? a : b;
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
            left = operands_join(work, left, it, gf_expression_evaluate(it, row, scratch));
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
        if (is_missing(values[call.count - 1]))
            return values[call.count - 1];
    }
    return gf_apply_function_call(&call);
}

/* NOT, NEGATIVE and CASE: the value of the first operand decides. */
static struct gf_datum first_evaluate(const struct gf_expression *node, const struct gf_datum *row,
                                      struct gf_scratch *scratch)
{
    struct gf_datum value = gf_expression_evaluate(node->operands, row, scratch);
    const struct gf_expression *then = node->operands->next;

    if (is_missing(value) && (!node->is_lenient || node->kind == GF_EXPRESSION_NEGATIVE))
        return value;
    if (node->kind == GF_EXPRESSION_NOT)
        return gf_datum_of_number(!gf_datum_is_true(value));
    if (node->kind == GF_EXPRESSION_NEGATIVE)
        return gf_datum_of_number(-number_of(scratch->work, value));
    return gf_expression_evaluate(gf_datum_is_true(value) ? then : then->next, row, scratch);
}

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
        if (is_missing(row[node->column]))
            return (struct gf_datum){.kind = GF_DATUM_MISSING, .column = node->column};
        return row[node->column];
    case GF_EXPRESSION_CHAIN:
        return chain_evaluate(first, row, scratch);
    case GF_EXPRESSION_NOT:
    case GF_EXPRESSION_NEGATIVE:
    case GF_EXPRESSION_CASE:
        return first_evaluate(node, row, scratch);
    case GF_EXPRESSION_CALL:
        return call_evaluate(node, row, scratch);
    case GF_EXPRESSION_EXISTS:
        return gf_datum_of_number(gf_datum_exists(node_evaluate(first, row, scratch)));
    }
    return GF_NULL_DATUM;
}

struct gf_datum gf_expression_evaluate(const struct gf_expression *node, const struct gf_datum *row,
                                       struct gf_scratch *scratch)
{
    struct gf_datum value = node_evaluate(node, row, scratch);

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
