/* Runs a filter's program on the attributes of one element.
 *
 * The attributes are read only up to each field, and are never checked as a whole.
 */
#include <math.h>

#include "modules/vectorsets/filter_parts.h"
#include "protocol/json/escape.h"
#include "protocol/json/reader.h"

static struct gf_filter_token number_token(double number)
{
    return (struct gf_filter_token){.kind = GF_FILTER_NUMBER, .number = number};
}

static void bytes_step(const struct gf_vset_filter *filter, size_t size)
{
    gf_budget_step(filter->budget, 1 + size / GF_JSON_STEP_SIZE);
}

/* ---- the attributes -------------------------------------------------------------------------- */

static enum gf_json_token json_read(const struct gf_vset_filter *filter,
                                    struct gf_json_reader *reader)
{
    size_t size = reader->rest.size;
    enum gf_json_token found = gf_json_read(reader);

    bytes_step(filter, size - reader->rest.size);
    return gf_budget_is_open(filter->budget) ? found : GF_JSON_INVALID;
}

/* Passes over the rest of the value that began with `first`. Returns whether it is one. */
static bool json_skip(const struct gf_vset_filter *filter, struct gf_json_reader *reader,
                      enum gf_json_token first, bool *ret_has_object)
{
    uint32_t depth = reader->depth;

    *ret_has_object = first == GF_JSON_OBJECT_BEGIN;
    if (first != GF_JSON_OBJECT_BEGIN && first != GF_JSON_ARRAY_BEGIN)
        return first >= GF_JSON_STRING;
    while (reader->depth >= depth) {
        enum gf_json_token found = json_read(filter, reader);

        if (found == GF_JSON_INVALID)
            return false;
        *ret_has_object |= found == GF_JSON_OBJECT_BEGIN;
    }
    return true;
}

/* The last string without its escapes. The first one makes room for all that a run may copy, so
 * that none moves: each field of the filter is read once. */
static bool json_string(struct gf_vset_filter *filter, const struct gf_json_reader *reader,
                        struct gf_bytes *ret_text)
{
    struct gf_buf *texts = &filter->texts;

    *ret_text = reader->text;
    if (reader->size == reader->text.size)
        return true;
    if (texts->size == 0 &&
        !gf_filter_reserve(filter, texts, filter->attributes_size * filter->fields_count))
        return false;
    GF_ASSERT(texts->capacity - texts->size >= reader->size);
    *ret_text = (struct gf_bytes){texts->data + texts->size, reader->size};
    gf_json_read_copy(reader, texts->data + texts->size);
    texts->size += reader->size;
    return true;
}

/* Reads the next value. False for an object, for an array with one, and for a mistake. */
static bool json_value(struct gf_vset_filter *filter, struct gf_json_reader *reader,
                       struct gf_filter_token *ret)
{
    enum gf_json_token first = json_read(filter, reader);
    const char *start = reader->start;
    bool has_object;

    if (!json_skip(filter, reader, first, &has_object) || has_object)
        return false;
    if (first == GF_JSON_STRING) {
        ret->kind = GF_FILTER_STRING;
        return json_string(filter, reader, &ret->text);
    }
    if (first == GF_JSON_ARRAY_BEGIN)
        *ret = (struct gf_filter_token){.kind = GF_FILTER_ARRAY,
                                        .text = {start, (size_t)(reader->rest.data - start)}};
    else if (first == GF_JSON_NULL)
        *ret = (struct gf_filter_token){.kind = GF_FILTER_NULL};
    else
        *ret = number_token(*start == 't');
    return first != GF_JSON_NUMBER || gf_bytes_parse_double_loose(reader->text, &ret->number);
}

static bool field_find(struct gf_vset_filter *filter, struct gf_bytes attributes,
                       struct gf_bytes name, struct gf_filter_token *ret_value)
{
    struct gf_json_reader reader = {.rest = attributes, .pace = filter->budget->pace};
    bool has_object;

    if (json_read(filter, &reader) != GF_JSON_OBJECT_BEGIN)
        return false;
    while (json_read(filter, &reader) == GF_JSON_STRING) {
        if (gf_bytes_equal(reader.text, name))
            return json_value(filter, &reader, ret_value);
        if (!json_skip(filter, &reader, json_read(filter, &reader), &has_object))
            break;
    }
    return false;
}

/* ---- operators ------------------------------------------------------------------------------- */

/* What is no number counts as 0. */
static double number_of(const struct gf_vset_filter *filter, const struct gf_filter_token *value)
{
    double number = value->kind == GF_FILTER_NUMBER ? value->number : 0;

    if (value->kind == GF_FILTER_STRING && gf_bytes_parse_double_loose(value->text, &number))
        bytes_step(filter, value->text.size);
    return number;
}

static bool is_true(const struct gf_filter_token *value)
{
    if (value->kind == GF_FILTER_NUMBER)
        return value->number != 0;
    return value->kind == GF_FILTER_STRING ? value->text.size > 0 : value->kind != GF_FILTER_NULL;
}

static bool are_equal(const struct gf_vset_filter *filter, const struct gf_filter_token *a,
                      const struct gf_filter_token *b)
{
    if (a->kind == GF_FILTER_STRING && b->kind == GF_FILTER_STRING) {
        gf_budget_step(filter->budget, a->text.size / GF_PACE_STEP_SIZE);
        return gf_bytes_equal(a->text, b->text);
    }
    if (a->kind == GF_FILTER_NULL || b->kind == GF_FILTER_NULL)
        return a->kind == b->kind;
    return number_of(filter, a) == number_of(filter, b);
}

static bool is_in_array(struct gf_vset_filter *filter, const struct gf_filter_token *value,
                        struct gf_bytes array)
{
    struct gf_json_reader reader = {.rest = array, .pace = filter->budget->pace};
    struct gf_filter_token member;

    (void)gf_json_read(&reader);
    while (json_value(filter, &reader, &member))
        if (are_equal(filter, value, &member))
            return true;
    return false;
}

static bool is_in(struct gf_vset_filter *filter, const struct gf_filter_token *value,
                  const struct gf_filter_token *whole)
{
    if (whole->kind == GF_FILTER_ARRAY)
        return is_in_array(filter, value, whole->text);
    if (whole->kind == GF_FILTER_STRING && value->kind == GF_FILTER_STRING) {
        bytes_step(filter, whole->text.size);
        return memmem(whole->text.data, whole->text.size, value->text.data, value->text.size);
    }
    for (uint32_t i = 0; whole->kind == GF_FILTER_LIST && i < whole->members_count; i++)
        if (gf_budget_step(filter->budget, 1) && are_equal(filter, value, &whole->members[i]))
            return true;
    return false;
}

static double numbers_combine(enum gf_filter_kind kind, double a, double b)
{
    switch ((int)kind) {
    case GF_FILTER_POWER:
        return pow(a, b);
    case GF_FILTER_TIMES:
        return a * b;
    case GF_FILTER_DIVIDED:
        return a / b;
    case GF_FILTER_MODULO:
        return fmod(a, b);
    case GF_FILTER_PLUS:
        return a + b;
    case GF_FILTER_MINUS:
        return a - b;
    case GF_FILTER_ABOVE:
        return a > b;
    case GF_FILTER_AT_LEAST:
        return a >= b;
    case GF_FILTER_BELOW:
        return a < b;
    default:
        return a <= b;
    }
}

static double combine(struct gf_vset_filter *filter, enum gf_filter_kind kind,
                      const struct gf_filter_token *a, const struct gf_filter_token *b)
{
    switch ((int)kind) {
    case GF_FILTER_EQUAL:
        return are_equal(filter, a, b);
    case GF_FILTER_UNEQUAL:
        return !are_equal(filter, a, b);
    case GF_FILTER_IN:
        return is_in(filter, a, b);
    case GF_FILTER_AND:
        return is_true(a) && is_true(b);
    case GF_FILTER_OR:
        return is_true(a) || is_true(b);
    default:
        return numbers_combine(kind, number_of(filter, a), number_of(filter, b));
    }
}

bool gf_vset_filter_matches(struct gf_vset_filter *filter, struct gf_bytes attributes)
{
    const struct gf_filter_token *step = (const void *)filter->program.data;
    const struct gf_filter_token *end = step + filter->program.size / sizeof(*step);
    struct gf_filter_token *stack = (void *)filter->stack.data;
    size_t depth = 0;

    if (attributes.size == 0)
        return false;
    filter->texts.size = 0;
    filter->attributes_size = attributes.size;
    for (; step < end; step += 1 + step->members_count) {
        if (!gf_budget_step(filter->budget, 1))
            return false;
        if (step->kind == GF_FILTER_FIELD) {
            if (!field_find(filter, attributes, step->text, &stack[depth++]))
                return false;
        } else if (step->kind == GF_FILTER_LIST) {
            stack[depth++] =
                (struct gf_filter_token){step->kind, step->members_count, .members = step + 1};
        } else if (step->kind < GF_FILTER_NOT) {
            stack[depth++] = *step;
        } else if (step->kind == GF_FILTER_NOT) {
            stack[depth - 1] = number_token(!is_true(&stack[depth - 1]));
        } else {
            depth--;
            stack[depth - 1] =
                number_token(combine(filter, step->kind, &stack[depth - 1], &stack[depth]));
        }
    }
    return is_true(&stack[0]);
}
