/* From the text of an expression to its tree, by precedence climbing. */
#include "modules/aggregate/expression.h"

#include <ctype.h>
#include <math.h>

#define UNARY_PRECEDENCE 8 /* above all operators: -2 ^ 2 is 4, as in Redis */

static const struct {
    const char *sign;
    uint32_t precedence;
} operators[] = {
#define GF_OPERATOR(name, sign, precedence) {sign, precedence},
    GF_OPERATORS(GF_OPERATOR)
#undef GF_OPERATOR
};

static const struct gf_apply_function exists_form = {"exists", 1, 1, 0, NULL, NULL};
static const struct gf_apply_function case_form = {"case", 3, 3, 0, NULL, NULL};

struct parser {
    struct gf_work *work;
    const struct gf_expression_names *names;
    struct gf_bytes text;
    size_t offset;
    uint32_t depth;
};

static struct gf_expression *chain_parse(struct parser *parser, uint32_t precedence_min);

/* ---- words ----------------------------------------------------------------------------------- */

/* The next byte; -1 at the end, and once the work has failed. */
static int peek(struct parser *parser)
{
    if (parser->offset >= parser->text.size || !gf_work_step(parser->work, 1))
        return -1;
    return (uint8_t)parser->text.data[parser->offset];
}

static int peek_after_spaces(struct parser *parser)
{
    int byte;

    while ((byte = peek(parser)) >= 0 && isspace(byte))
        parser->offset++;
    return byte;
}

static bool skip_if(struct parser *parser, char byte)
{
    bool is_next = peek_after_spaces(parser) == byte;

    parser->offset += is_next;
    return is_next;
}

static struct gf_bytes text_between(const struct parser *parser, size_t first, size_t end)
{
    return (struct gf_bytes){.data = parser->text.data + first, .size = end - first};
}

static struct gf_expression *syntax_error(struct parser *parser)
{
    struct gf_bytes rest = text_between(parser, parser->offset, parser->text.size);

    gf_work_fail(parser->work, "Syntax error at offset %zu near '%.*s'", parser->offset,
                 GF_WORK_QUOTE(rest));
    return NULL;
}

/* A backslash escapes punctuation and spaces. Before other bytes it is an ordinary byte. */
static bool is_escape(struct gf_bytes text, size_t at)
{
    return text.data[at] == '\\' && at + 1 < text.size &&
           (ispunct((uint8_t)text.data[at + 1]) || isspace((uint8_t)text.data[at + 1]));
}

static struct gf_bytes unescaped(struct gf_work *work, struct gf_bytes text)
{
    char *plain = gf_work_alloc(work, text.size + 1, 1);
    size_t size = 0;

    for (size_t i = 0; plain && i < text.size && gf_work_step(work, 1); i++) {
        i += is_escape(text, i);
        plain[size++] = text.data[i];
    }
    return (struct gf_bytes){.data = plain, .size = size};
}

/* Reads up to the closing quote; or a name, if `quote` is 0. */
static struct gf_bytes word_next(struct parser *parser, int quote)
{
    size_t first = parser->offset;

    for (int byte; (byte = peek(parser)) >= 0; parser->offset++) {
        if (is_escape(parser->text, parser->offset))
            parser->offset++;
        else if (quote ? byte == quote : !(isalnum(byte) || byte == '_' || byte > INT8_MAX))
            break;
    }
    if (!quote && parser->offset == first)
        syntax_error(parser);
    return unescaped(parser->work, text_between(parser, first, parser->offset));
}

/* ---- operands -------------------------------------------------------------------------------- */

static struct gf_expression *node_create(struct parser *parser, enum gf_expression_kind kind,
                                         struct gf_expression *operands)
{
    struct gf_expression *node = gf_work_alloc(parser->work, 1, sizeof(*node));

    if (node)
        *node = (struct gf_expression){
            .kind = kind, .operands = operands, .is_lenient = parser->names->is_lenient};
    return node;
}

static struct gf_expression *constant_create(struct parser *parser, struct gf_datum constant)
{
    struct gf_expression *node = node_create(parser, GF_EXPRESSION_CONSTANT, NULL);

    if (node)
        node->constant = constant;
    return node;
}

static struct gf_expression *number_parse(struct parser *parser)
{
    size_t first = parser->offset;
    double number;

    for (int byte, previous = 0; (byte = peek(parser)) >= 0; parser->offset++) {
        if (!isalnum(byte) && byte != '.' && !(previous == 'e' && (byte == '-' || byte == '+')))
            break;
        previous = tolower(byte);
    }
    if (gf_bytes_parse_double(text_between(parser, first, parser->offset), &number))
        return constant_create(parser, gf_datum_of_number(number));
    parser->offset = first;
    return syntax_error(parser);
}

static struct gf_expression *string_parse(struct parser *parser, char quote)
{
    struct gf_datum text = gf_datum_of_text(parser->work, word_next(parser, quote));

    return skip_if(parser, quote) ? constant_create(parser, text) : syntax_error(parser);
}

static struct gf_expression *parameter_parse(struct parser *parser)
{
    struct gf_bytes value = parser->names->parameter(parser->names->context, word_next(parser, 0));

    return constant_create(parser, gf_datum_of_text(parser->work, value));
}

static struct gf_expression *column_parse(struct parser *parser)
{
    struct gf_expression *node = node_create(parser, GF_EXPRESSION_COLUMN, NULL);

    if (node)
        node->column = parser->names->column(parser->names->context, word_next(parser, 0));
    return node;
}

static bool arguments_parse(struct parser *parser, struct gf_expression *call)
{
    if (skip_if(parser, ')'))
        return true;
    for (struct gf_expression **last = &call->operands; (*last = chain_parse(parser, 0));
         last = &(*last)->next) {
        call->operands_count++;
        if (!skip_if(parser, ','))
            return skip_if(parser, ')');
    }
    return false;
}

static void terms_prepend(struct parser *parser, struct gf_expression *call)
{
    struct gf_expression *terms = node_create(parser, GF_EXPRESSION_COLUMN, NULL);

    if (!terms)
        return;
    terms->column = parser->names->terms_column(parser->names->context);
    terms->next = call->operands;
    call->operands = terms;
    call->operands_count++;
}

static struct gf_expression *call_parse(struct parser *parser, struct gf_bytes name)
{
    struct gf_expression *call = node_create(parser, GF_EXPRESSION_CALL, NULL);

    if (!call || !arguments_parse(parser, call))
        return syntax_error(parser);
    call->function = gf_apply_function_find(name);
    if (gf_bytes_is(name, exists_form.name)) {
        call->kind = GF_EXPRESSION_EXISTS;
        call->function = &exists_form;
    } else if (gf_bytes_is(name, case_form.name)) {
        call->kind = GF_EXPRESSION_CASE;
        call->function = &case_form;
    } else if (gf_bytes_is(name, GF_MATCHED_TERMS)) {
        terms_prepend(parser, call);
    }
    if (!call->function)
        gf_work_fail(parser->work, "Unknown function name '%.*s'", GF_WORK_QUOTE(name));
    else if (call->operands_count < call->function->arguments_min ||
             call->operands_count > call->function->arguments_max)
        gf_work_fail(parser->work, "Invalid number of arguments for function '%s'",
                     call->function->name);
    return call;
}

static struct gf_expression *symbol_parse(struct parser *parser)
{
    size_t first = parser->offset;
    struct gf_bytes name = word_next(parser, 0);

    if (skip_if(parser, '('))
        return call_parse(parser, name);
    if (gf_bytes_is(name, "inf"))
        return constant_create(parser, gf_datum_of_number(INFINITY));
    if (gf_bytes_is(name, "null"))
        return constant_create(parser, GF_NULL_DATUM);
    parser->offset = first;
    return syntax_error(parser);
}

static struct gf_expression *operand_parse(struct parser *parser)
{
    int byte = peek_after_spaces(parser);
    struct gf_expression *inner;

    parser->offset++;
    switch (byte) {
    case '(':
        inner = chain_parse(parser, 0);
        return skip_if(parser, ')') ? inner : syntax_error(parser);
    case '!':
        return node_create(parser, GF_EXPRESSION_NOT, chain_parse(parser, UNARY_PRECEDENCE));
    case '-':
        return node_create(parser, GF_EXPRESSION_NEGATIVE, chain_parse(parser, UNARY_PRECEDENCE));
    case '+':
        return chain_parse(parser, UNARY_PRECEDENCE);
    case '"':
    case '\'':
        return string_parse(parser, (char)byte);
    case '@':
        return column_parse(parser);
    case '$':
        return parameter_parse(parser);
    default:
        parser->offset--;
        return isdigit(byte) || byte == '.' ? number_parse(parser) : symbol_parse(parser);
    }
}

/* ---- operators ------------------------------------------------------------------------------- */

static bool operator_next(struct parser *parser, uint32_t precedence_min,
                          enum gf_operator *ret_sign)
{
    int byte = peek_after_spaces(parser);
    struct gf_bytes rest = text_between(parser, parser->offset, parser->text.size);

    for (size_t i = 0; i < GF_COUNT(operators); i++) {
        const char *sign = operators[i].sign;

        if (sign[0] == byte && operators[i].precedence >= precedence_min &&
            (!sign[1] || (rest.size > 1 && rest.data[1] == sign[1]))) {
            parser->offset += strlen(sign);
            *ret_sign = (enum gf_operator)i;
            return true;
        }
    }
    return false;
}

static struct gf_expression *chain_parse(struct parser *parser, uint32_t precedence_min)
{
    struct gf_expression *first, *last;
    enum gf_operator sign;

    if (parser->depth == GF_EXPRESSION_DEPTH_MAX) {
        gf_work_fail(parser->work, "Expression is nested deeper than %u levels", parser->depth);
        return NULL;
    }
    parser->depth++;
    first = last = operand_parse(parser);
    while (last && operator_next(parser, precedence_min, &sign)) {
        /* Only ^ groups from the right. */
        last->next = chain_parse(parser, operators[sign].precedence + (sign != GF_OPERATOR_POWER));
        last = last->next;
        if (last)
            last->sign = sign;
    }
    parser->depth--;
    if (!gf_work_ok(parser->work))
        return NULL;
    return first == last ? first : node_create(parser, GF_EXPRESSION_CHAIN, first);
}

const struct gf_expression *gf_expression_parse(struct gf_work *work, struct gf_bytes text,
                                                const struct gf_expression_names *names)
{
    struct parser parser = {.work = work, .names = names, .text = text.size ? text : GF_BYTES("")};
    const struct gf_expression *root = chain_parse(&parser, 0);

    return parser.offset == text.size ? root : syntax_error(&parser);
}
