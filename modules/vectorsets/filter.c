/* From the text of a filter to its program: a lexer, and Dijkstra's shunting yard.
 *
 * As in Redis 8.8, a string keeps its backslashes, `not` binds tightest, and there is no `true`.
 */
#include "modules/vectorsets/filter.h"

#include "core/error.h"
#include "core/text.h"
#include "modules/vectorsets/filter_parts.h"

#define DIGITS "0123456789"
#define LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
#define SPACES " \t\n\v\f\r"
#define STEP_SIZE 8u /* bytes of the text */

/* No text is behind one that it begins with. */
static const struct symbol {
    const char *text;
    enum gf_filter_kind kind;
    uint8_t precedence;
} symbols[] = {
    {"(", GF_FILTER_OPEN, 0},     {")", GF_FILTER_CLOSE, 0},    {"or", GF_FILTER_OR, 1},
    {"||", GF_FILTER_OR, 1},      {"and", GF_FILTER_AND, 2},    {"&&", GF_FILTER_AND, 2},
    {"==", GF_FILTER_EQUAL, 3},   {"!=", GF_FILTER_UNEQUAL, 3}, {">=", GF_FILTER_AT_LEAST, 3},
    {"<=", GF_FILTER_AT_MOST, 3}, {">", GF_FILTER_ABOVE, 3},    {"<", GF_FILTER_BELOW, 3},
    {"in", GF_FILTER_IN, 3},      {"+", GF_FILTER_PLUS, 4},     {"-", GF_FILTER_MINUS, 4},
    {"**", GF_FILTER_POWER, 6},   {"*", GF_FILTER_TIMES, 5},    {"/", GF_FILTER_DIVIDED, 5},
    {"%", GF_FILTER_MODULO, 5},   {"not", GF_FILTER_NOT, 7},    {"!", GF_FILTER_NOT, 7},
    {"null", GF_FILTER_NULL, 0},
};

struct compiler {
    struct gf_vset_filter *filter;
    struct gf_bytes rest;
    struct gf_buf waiting; /* operators, each a byte: its index in `symbols` */
    bool follows_value;    /* then a minus is an operator, and no sign */
    bool is_unbalanced;    /* operands or parentheses are missing; a wrong token is told first */
    size_t depth;          /* of the stack, when the program so far has run */
    size_t depth_max;
};

bool gf_filter_reserve(struct gf_vset_filter *filter, struct gf_buf *buf, size_t size)
{
    size_t capacity = buf->capacity;

    if (capacity - buf->size >= size)
        return true;
    if (size > filter->budget->bytes_left)
        return gf_budget_close(filter->budget, GF_BUDGET_NO_BYTES);
    if (gf_buf_try_reserve(buf, size) != GF_OK)
        return gf_budget_close(filter->budget, GF_BUDGET_NO_MEMORY);
    return gf_budget_take(filter->budget, buf->capacity - capacity);
}

static bool append(struct compiler *c, struct gf_buf *buf, const void *item, size_t size)
{
    if (!gf_filter_reserve(c->filter, buf, size))
        return false;
    gf_buf_add(buf, (struct gf_bytes){item, size});
    return true;
}

static bool token_add(struct compiler *c, struct gf_filter_token token)
{
    return append(c, &c->filter->program, &token, sizeof(token));
}

/* ---- values ---------------------------------------------------------------------------------- */

static bool is_next(const struct compiler *c, size_t offset, const char *set)
{
    return offset < c->rest.size && c->rest.data[offset] && strchr(set, c->rest.data[offset]);
}

static struct gf_bytes take(struct compiler *c, size_t size)
{
    struct gf_bytes taken = gf_text_head(c->rest, size);

    c->rest = gf_text_skip(c->rest, taken.size);
    return taken;
}

/* Takes `size` bytes, and all of `set` that follow them. */
static struct gf_bytes take_run(struct compiler *c, size_t size, const char *set)
{
    while (is_next(c, size, set))
        gf_budget_step(c->filter->budget, ++size % STEP_SIZE == 0);
    return take(c, size);
}

static bool number_read(struct compiler *c)
{
    struct gf_filter_token token = {.kind = GF_FILTER_NUMBER};

    return gf_bytes_parse_double_loose(take_run(c, 1, DIGITS ".eE"), &token.number) &&
           token_add(c, token);
}

static bool string_read(struct compiler *c)
{
    char quote = take(c, 1).data[0];
    struct gf_filter_token token = {.kind = GF_FILTER_STRING};
    size_t size = 0;

    for (; size < c->rest.size && c->rest.data[size] != quote; size++) {
        size += c->rest.data[size] == '\\';
        gf_budget_step(c->filter->budget, size % STEP_SIZE == 0);
    }
    token.text = take(c, size);
    return take(c, 1).size == 1 && token_add(c, token);
}

static bool member_read(struct compiler *c)
{
    if (is_next(c, 0, "\"'"))
        return string_read(c);
    return is_next(c, 0, DIGITS "-") && number_read(c);
}

static bool list_read(struct compiler *c)
{
    struct gf_buf *program = &c->filter->program;
    size_t offset = program->size;

    if (!token_add(c, (struct gf_filter_token){.kind = GF_FILTER_LIST}))
        return false;
    for (take_run(c, 1, SPACES); !is_next(c, 0, "]");) {
        if (!member_read(c) || !gf_budget_step(c->filter->budget, 2))
            return false;
        ((struct gf_filter_token *)(void *)(program->data + offset))->members_count++;
        take_run(c, 0, SPACES);
        if (is_next(c, 0, ","))
            take_run(c, 1, SPACES);
        else if (!is_next(c, 0, "]"))
            return false;
    }
    take(c, 1);
    return true;
}

static bool field_read(struct compiler *c)
{
    struct gf_bytes name = gf_text_skip(take_run(c, 1, LETTERS DIGITS "_-"), 1);

    c->filter->fields_count++;
    return token_add(c, (struct gf_filter_token){.kind = GF_FILTER_FIELD, .text = name});
}

static bool value_count(struct compiler *c)
{
    c->follows_value = true;
    if (++c->depth > c->depth_max)
        c->depth_max = c->depth;
    return true;
}

/* ---- operators ------------------------------------------------------------------------------- */

/* Moves the waiting operators of at least this precedence to the program, up to a parenthesis. */
static bool operators_emit(struct compiler *c, uint32_t precedence)
{
    for (; c->waiting.size > 0 && gf_budget_step(c->filter->budget, 1); c->waiting.size--) {
        const struct symbol *top = &symbols[(uint8_t)c->waiting.data[c->waiting.size - 1]];
        size_t operands = top->kind == GF_FILTER_NOT ? 1 : 2;

        if (top->precedence < precedence)
            break;
        if (c->depth < operands)
            c->is_unbalanced = true;
        else
            c->depth -= operands - 1;
        token_add(c, (struct gf_filter_token){.kind = top->kind});
    }
    return gf_budget_is_open(c->filter->budget);
}

static bool symbol_add(struct compiler *c, uint8_t index)
{
    const struct symbol *symbol = &symbols[index];

    if (symbol->kind == GF_FILTER_NULL)
        return token_add(c, (struct gf_filter_token){.kind = GF_FILTER_NULL}) && value_count(c);
    c->follows_value = symbol->kind == GF_FILTER_CLOSE;
    if (symbol->kind == GF_FILTER_CLOSE) {
        operators_emit(c, 1);
        c->is_unbalanced |= c->waiting.size == 0;
        c->waiting.size -= c->waiting.size > 0;
        return true;
    }
    if (symbol->kind != GF_FILTER_OPEN)
        operators_emit(c, symbol->precedence + (symbol->kind == GF_FILTER_POWER));
    return append(c, &c->waiting, &index, sizeof(index));
}

static bool symbol_read(struct compiler *c)
{
    for (size_t i = 0; i < GF_COUNT(symbols); i++) {
        struct gf_bytes text = gf_bytes_of(symbols[i].text);

        if (gf_bytes_equal(gf_text_head(c->rest, text.size), text)) {
            take(c, text.size);
            return symbol_add(c, (uint8_t)i);
        }
    }
    take_run(c, 0, LETTERS "+-*%/!()<>=|&");
    return false;
}

static bool token_read(struct compiler *c)
{
    if (is_next(c, 0, DIGITS) || (!c->follows_value && is_next(c, 0, "-") && is_next(c, 1, DIGITS)))
        return number_read(c) && value_count(c);
    if (is_next(c, 0, "\"'"))
        return string_read(c) && value_count(c);
    if (is_next(c, 0, "["))
        return list_read(c) && value_count(c);
    if (is_next(c, 0, "."))
        return field_read(c) && value_count(c);
    return symbol_read(c);
}

bool gf_vset_filter_compile(struct gf_vset_filter *filter, struct gf_bytes text,
                            struct gf_budget *budget, struct gf_bytes *ret_mistake)
{
    struct compiler c = {.filter = filter, .rest = text};
    bool is_good = true;

    filter->budget = budget;
    while (is_good && (take_run(&c, 0, SPACES), c.rest.size > 0))
        is_good = token_read(&c) && gf_budget_step(budget, 4);
    is_good =
        is_good && operators_emit(&c, 1) && !c.is_unbalanced && c.waiting.size == 0 &&
        c.depth == 1 &&
        gf_filter_reserve(filter, &filter->stack, c.depth_max * sizeof(struct gf_filter_token));
    gf_buf_deinit(&c.waiting);
    *ret_mistake = c.rest.size > 0 ? c.rest : text;
    return is_good;
}

void gf_vset_filter_deinit(struct gf_vset_filter *filter)
{
    gf_buf_deinit(&filter->program);
    gf_buf_deinit(&filter->stack);
    gf_buf_deinit(&filter->texts);
    *filter = (struct gf_vset_filter){0};
}
