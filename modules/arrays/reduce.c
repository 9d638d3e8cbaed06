/* AROP: one answer from all values in a range. What is no number is left out of arithmetic. */
#include <math.h>
#include <stdio.h>

#include "modules/arrays/call.h"
#include "protocol/rdb/array.h"

#define NUMBER_STEPS 4u /* of reading a number from its text */

enum operation { SUM, MIN, MAX, AND, OR, XOR, MATCH, USED, OPERATIONS_COUNT };

struct reduction {
    enum operation operation;
    struct gf_bytes wanted; /* by MATCH */
    uint64_t count;         /* of the values that took part */
    long double number;
    int64_t bits;
};

/* Redis computes with the doubles that it keeps for some texts, and so is less exact with those. */
static bool number_of(const struct gf_packed_view *value, long double *ret_number)
{
    char room[GF_PACKED_TEXT_MAX];
    struct gf_bytes text;
    double kept;

    if (gf_packed_view_is_int(value)) {
        *ret_number = (long double)value->number;
        return true;
    }
    text = gf_packed_text(value, room);
    if (!gf_rdb_array_keeps_double(text, &kept))
        return gf_bytes_parse_long_double(text, ret_number);
    *ret_number = kept;
    return true;
}

static void number_add(struct reduction *r, long double number)
{
    if (r->count++ == 0 || (r->operation == MIN && number < r->number) ||
        (r->operation == MAX && number > r->number))
        r->number = number;
    else if (r->operation == SUM)
        r->number += number;
}

/* A fraction is cut off, and a number beyond 64 bits is left out. */
static void bits_add(struct reduction *r, long double number)
{
    int64_t bits;

    if (number < (long double)INT64_MIN || number > (long double)INT64_MAX)
        return;
    bits = (int64_t)number;
    if (r->count++ == 0 || r->operation == OR)
        r->bits |= bits;
    else if (r->operation == AND)
        r->bits &= bits;
    else
        r->bits ^= bits;
}

static void reduction_add(struct reduction *r, const struct gf_packed_view *value)
{
    long double number;

    if (r->operation >= MATCH)
        r->count += r->operation == USED || gf_packed_view_equals(value, r->wanted);
    else if (number_of(value, &number))
        (r->operation >= AND ? bits_add : number_add)(r, number);
}

static void reduction_reply(const struct reduction *r, struct gf_reply *reply)
{
    char text[GF_DOUBLE_TEXT_MAX];

    if (r->operation >= MATCH) {
        gf_reply_int(reply, (int64_t)r->count);
    } else if (r->count == 0) {
        gf_reply_null(reply);
    } else if (r->operation >= AND) {
        gf_reply_int(reply, r->bits);
    } else {
        snprintf(text, sizeof(text), "%.17Lg", r->number);
        gf_reply_bulk_text(reply, isnan(r->number) ? "nan" : text);
    }
}

static bool operation_read(struct gf_exec *x, struct reduction *r)
{
    static const char *const names[] = {"SUM", "MIN", "MAX", "AND", "OR", "XOR", "MATCH", "USED"};

    while (r->operation < OPERATIONS_COUNT && !gf_args_skip_if(x->args, names[r->operation]))
        r->operation++;
    if (r->operation == OPERATIONS_COUNT)
        return gf_array_refuse(x, "ERR unknown operation");
    if (r->operation != MATCH)
        return gf_args_left(x->args) == 0 || gf_array_refuse_arity(x, "arop");
    if (gf_args_left(x->args) != 1)
        return gf_array_refuse(x, "ERR MATCH requires a value argument");
    r->wanted = gf_args_next(x->args);
    return true;
}

static void arop(struct gf_exec *x)
{
    struct gf_place place = gf_place_next(x);
    struct reduction reduction = {0};
    struct gf_array_range range;
    struct gf_array array;
    struct gf_array_walk walk;
    struct gf_array_element element;

    if (!gf_array_next_range(x, &range) || !operation_read(x, &reduction) ||
        !gf_array_open(x, &place, &array) ||
        gf_exec_is_long(x, gf_array_steps(&array, gf_array_range_count(range)) * NUMBER_STEPS))
        return;
    gf_array_walk_init(&walk, &array, range);
    while (gf_array_walk_next(&walk, &element)) {
        reduction_add(&reduction, &element.value);
        gf_exec_pause(x, gf_packed_steps(&element.value) * NUMBER_STEPS);
    }
    reduction_reply(&reduction, x->reply);
}

/* clang-format off */
#define TOKEN(lower, upper) {.name = (lower), .type = GF_ARG_TOKEN, .token = (upper)}

static const struct gf_command commands[] = {
    {
        .name = "AROP", .run = arop, .flags = GF_READ | GF_SLICED,
        .arity = -5, GF_ARRAY_READ_ROW, .complexity = "O(log N + M), M = values in the range",
        .summary = "The sum, minimum, maximum, bits or count of a range of an array.",
        GF_ARGS(GF_ARRAY_ARG_KEY, GF_ARRAY_ARGS_RANGE,
                {.name = "operation", .type = GF_ARG_ONEOF,
                 GF_ARGS(TOKEN("sum", "SUM"), TOKEN("min", "MIN"), TOKEN("max", "MAX"),
                         TOKEN("and", "AND"), TOKEN("or", "OR"), TOKEN("xor", "XOR"),
                         {.name = "match", .type = GF_ARG_BLOCK,
                          GF_ARGS(TOKEN("match", "MATCH"),
                                  {.name = "value", .type = GF_ARG_STRING})},
                         TOKEN("used", "USED"))}),
    },
};
/* clang-format on */

const struct gf_module gf_array_reduce_module = {
    .abi = GF_MODULE_ABI,
    .name = "array_reduce",
    .commands = commands,
    .commands_count = GF_COUNT(commands),
};
