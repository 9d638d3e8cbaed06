/* See functions.h. Writes are replayed, so this uses only arithmetic that IEEE 754 defines. */
#include "modules/jsonpath/functions.h"

#include <math.h>

#include "modules/document/compare.h"

#define COUNTED_PER_STEP 64 /* bytes of a string */

/* ---- numbers --------------------------------------------------------------------------------- */

static struct gf_doc_node from_double(struct gf_jsonpath_call *call, double number)
{
    /* gf_doc_pack_double would search for the shortest form, which takes longer than a step. */
    call->number[0] = (char)GF_DOC_TAG_FP64;
    memcpy(call->number + 1, &number, sizeof(number));
    return isfinite(number) ? gf_doc_at(call->number) : GF_JSONPATH_NOTHING;
}

static struct gf_doc_node from_integer(struct gf_jsonpath_call *call, __int128 number)
{
    if (!gf_doc_pack_integer(call->number, number))
        return from_double(call, (double)number);
    return gf_doc_at(call->number);
}

static struct gf_doc_node doubles_calculate(struct gf_jsonpath_call *call, double a, char sign,
                                            double b)
{
    if (sign == '+' || sign == '-')
        return from_double(call, sign == '+' ? a + b : a - b);
    if (sign == '*')
        return from_double(call, a * b);
    if (sign == '/')
        return from_double(call, a / b);
    gf_budget_step(call->run->budget, fabs(a / b) > 0x1p64 ? 64 : 1); /* fmod goes bit by bit */
    return from_double(call, fmod(a, b));
}

struct gf_doc_node gf_jsonpath_calculate(struct gf_jsonpath_call *call, struct gf_doc_node a,
                                         char sign, struct gf_doc_node b)
{
    if (!gf_doc_is_number(a) || !gf_doc_is_number(b))
        return GF_JSONPATH_NOTHING;
    if (a.kind == GF_DOC_INTEGER && b.kind == GF_DOC_INTEGER) {
        __int128 x = gf_doc_integer(a), y = gf_doc_integer(b);

        if (sign == '+' || sign == '-')
            return from_integer(call, sign == '+' ? x + y : x - y);
        if (sign == '*' && fabs((double)x * (double)y) < 0x1p126)
            return from_integer(call, x * y);
        if (sign == '%' && y != 0)
            return from_integer(call, x % y);
    }
    return doubles_calculate(call, gf_doc_double(a), sign, gf_doc_double(b));
}

static struct gf_doc_node minus_of(struct gf_jsonpath_call *call, struct gf_doc_node a)
{
    return gf_jsonpath_calculate(call, from_integer(call, 0), '-', a);
}

static struct gf_doc_node abs_of(struct gf_jsonpath_call *call, struct gf_doc_node a)
{
    bool is_negative = gf_doc_is_number(a) && gf_doc_double(a) < 0;

    return gf_jsonpath_calculate(call, from_integer(call, 0), is_negative ? '-' : '+', a);
}

static struct gf_doc_node rounded(struct gf_jsonpath_call *call, struct gf_doc_node a,
                                  double (*to_whole)(double))
{
    if (a.kind == GF_DOC_FLOAT)
        return from_double(call, to_whole(gf_doc_double(a)));
    return a.kind == GF_DOC_INTEGER ? from_integer(call, gf_doc_integer(a)) : GF_JSONPATH_NOTHING;
}

static struct gf_doc_node floor_of(struct gf_jsonpath_call *call, struct gf_doc_node a)
{
    return rounded(call, a, floor);
}

static struct gf_doc_node ceiling_of(struct gf_jsonpath_call *call, struct gf_doc_node a)
{
    return rounded(call, a, ceil);
}

/* ---- arrays, strings and queries ------------------------------------------------------------- */

/* The sum of an array for '+', its minimum for '<', its maximum for '>'.
 * Nothing, unless it has numbers and only numbers. */
static struct gf_doc_node fold(struct gf_jsonpath_call *call, struct gf_doc_node array, char sign)
{
    struct gf_doc_walk walk = gf_doc_walk_of(array);
    struct gf_doc_node result;

    if (array.kind != GF_DOC_ARRAY || !gf_doc_next(&walk) || !gf_doc_is_number(walk.node))
        return GF_JSONPATH_NOTHING;
    for (result = walk.node; gf_doc_next(&walk);) {
        if (!gf_doc_is_number(walk.node) || !gf_budget_step(call->run->budget, 2))
            return GF_JSONPATH_NOTHING;
        if (sign == '+')
            result = gf_jsonpath_calculate(call, result, sign, walk.node);
        else if ((gf_doc_compare_numbers(walk.node, result) < 0) == (sign == '<'))
            result = walk.node;
    }
    return result;
}

static struct gf_doc_node min_of(struct gf_jsonpath_call *call, struct gf_doc_node a)
{
    return fold(call, a, '<');
}

static struct gf_doc_node max_of(struct gf_jsonpath_call *call, struct gf_doc_node a)
{
    return fold(call, a, '>');
}

static struct gf_doc_node sum_of(struct gf_jsonpath_call *call, struct gf_doc_node a)
{
    return fold(call, a, '+');
}

static struct gf_doc_node avg_of(struct gf_jsonpath_call *call, struct gf_doc_node a)
{
    struct gf_doc_node sum = sum_of(call, a);

    return sum.body ? from_double(call, gf_doc_double(sum) / gf_doc_count(a)) : sum;
}

static struct gf_doc_node element_of(struct gf_jsonpath_call *call, struct gf_doc_node a,
                                     int64_t index)
{
    return gf_jsonpath_element(a, index, call->run->budget, &a) ? a : GF_JSONPATH_NOTHING;
}

static struct gf_doc_node first_of(struct gf_jsonpath_call *call, struct gf_doc_node a)
{
    return element_of(call, a, 0);
}

static struct gf_doc_node last_of(struct gf_jsonpath_call *call, struct gf_doc_node a)
{
    return element_of(call, a, -1);
}

static struct gf_doc_node index_of(struct gf_jsonpath_call *call, struct gf_doc_node a,
                                   struct gf_doc_node b)
{
    if (!gf_doc_is_number(b) || fabs(gf_doc_double(b)) > UINT32_MAX)
        return GF_JSONPATH_NOTHING;
    return element_of(call, a, (int64_t)gf_doc_double(b));
}

struct gf_doc_node gf_jsonpath_length(struct gf_jsonpath_call *call, struct gf_doc_node a)
{
    uint32_t characters = 0;

    if (a.kind != GF_DOC_STRING)
        return gf_doc_is_container(a) ? from_integer(call, gf_doc_count(a)) : GF_JSONPATH_NOTHING;
    for (uint32_t i = 0; i < a.size; i++) {
        if (i % COUNTED_PER_STEP == 0 && !gf_budget_step(call->run->budget, 1))
            break;
        characters += (a.body[i] & 0xc0) != 0x80;
    }
    return from_integer(call, characters);
}

static struct gf_doc_node count_of(struct gf_jsonpath_call *call, struct gf_jsonpath_found found)
{
    return from_integer(call, found.count);
}

static struct gf_doc_node value_of(struct gf_jsonpath_call *call, struct gf_jsonpath_found found)
{
    (void)call;
    return found.count == 1 ? found.last : GF_JSONPATH_NOTHING;
}

static const struct gf_jsonpath_function functions[] = {
    {.name = "length", .of_one = gf_jsonpath_length},
    {.name = "count", .of_query = count_of},
    {.name = "value", .of_query = value_of},
    {.name = "match", .holds = gf_jsonpath_match, .takes_pattern = true},
    {.name = "search", .holds = gf_jsonpath_search, .takes_pattern = true},
    /* Redis adds these. */
    {.name = "-", .of_one = minus_of},
    {.name = "abs", .of_one = abs_of},
    {.name = "floor", .of_one = floor_of},
    {.name = "ceiling", .of_one = ceiling_of},
    {.name = "min", .of_one = min_of},
    {.name = "max", .of_one = max_of},
    {.name = "sum", .of_one = sum_of},
    {.name = "avg", .of_one = avg_of},
    {.name = "first", .of_one = first_of},
    {.name = "last", .of_one = last_of},
    {.name = "index", .of_two = index_of},
};

const struct gf_jsonpath_function *gf_jsonpath_function_find(struct gf_bytes name)
{
    for (size_t i = 0; i < GF_COUNT(functions); i++)
        if (gf_bytes_equal(name, gf_bytes_of(functions[i].name)))
            return &functions[i];
    return NULL;
}
