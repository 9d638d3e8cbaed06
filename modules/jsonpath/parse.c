/* Recursive descent over the grammar of RFC 9535, with its checks of types (2.4.3).
 * Each function returns its node, or NULL if the parse has failed. */
#include "modules/jsonpath/parse.h"

#include "core/alloc.h"
#include "modules/document/build.h"
#include "modules/jsonpath/functions.h"
#include "modules/jsonpath/tokens.h"

#define NODES_MAX 8192 /* a parse never pauses; so many take about a millisecond */

struct parser {
    struct gf_bytes rest;
    struct gf_jsonpath *path;
    struct gf_jsonpath_tree **owned_end;
    struct gf_doc_output literal; /* the one that is being read */
    unsigned nodes_count;
    unsigned nesting;
};

static struct gf_jsonpath_tree *test_parse(struct parser *p);
static struct gf_jsonpath_tree *or_parse(struct parser *p);

static struct gf_jsonpath_tree *fail(struct parser *p, const char *mistake)
{
    p->path->mistake = mistake;
    return NULL;
}

static struct gf_jsonpath_tree *node_create(struct parser *p, struct gf_jsonpath_tree fields,
                                            size_t packed_size)
{
    struct gf_jsonpath_tree *node;

    if (++p->nodes_count > NODES_MAX)
        return fail(p, "the path has too many parts");
    node = gf_alloc_try(GF_MEMORY_OTHER, sizeof(*node) + packed_size);
    if (!node)
        return NULL;
    *node = fields;
    *p->owned_end = node;
    p->owned_end = &node->owned;
    return node;
}

static struct gf_jsonpath_tree *parent_create(struct parser *p, enum gf_jsonpath_kind kind,
                                              struct gf_jsonpath_tree *first)
{
    return first ? node_create(p, (struct gf_jsonpath_tree){.kind = kind, .first = first}, 0)
                 : NULL;
}

/* Moves the parser's literal into a node. */
static struct gf_jsonpath_tree *literal_create(struct parser *p, enum gf_jsonpath_kind kind)
{
    struct gf_bytes packed = gf_doc_output_bytes(&p->literal);
    struct gf_jsonpath_tree *node =
        node_create(p, (struct gf_jsonpath_tree){.kind = kind}, packed.size);

    if (!node || !gf_budget_is_open(p->literal.budget))
        return NULL;
    node->literal = gf_doc_at(memcpy(node->packed, packed.data, packed.size));
    p->literal.buf.size = 0;
    return node;
}

static struct gf_jsonpath_tree *literal_parse(struct parser *p, enum gf_jsonpath_kind kind)
{
    if (!gf_jsonpath_take_literal(&p->rest, &p->literal, 0) && gf_budget_is_open(p->literal.budget))
        return fail(p, kind == GF_JSONPATH_NAME ? "invalid string" : "expected a value");
    return literal_create(p, kind);
}

static bool take(struct parser *p, const char *symbol)
{
    return gf_jsonpath_take_symbol(&p->rest, symbol);
}

/* ---- queries --------------------------------------------------------------------------------- */

static int64_t bound_parse(struct parser *p, int64_t omitted)
{
    int64_t bound = omitted;

    gf_jsonpath_skip_space(&p->rest);
    gf_jsonpath_take_index(&p->rest, &bound);
    return bound;
}

static struct gf_jsonpath_tree *index_or_slice_parse(struct parser *p)
{
    struct gf_jsonpath_slice slice = {.start = bound_parse(p, GF_JSONPATH_OMITTED)};

    if (take(p, ":")) {
        slice.end = bound_parse(p, GF_JSONPATH_OMITTED);
        slice.step = take(p, ":") ? bound_parse(p, 1) : 1;
        return node_create(p, (struct gf_jsonpath_tree){.kind = GF_JSONPATH_SLICE, .slice = slice},
                           0);
    }
    if (slice.start == GF_JSONPATH_OMITTED)
        return fail(p, "expected a quoted name, an index, a slice, * or ?");
    return node_create(
        p, (struct gf_jsonpath_tree){.kind = GF_JSONPATH_INDEX, .index = slice.start}, 0);
}

static struct gf_jsonpath_tree *selector_parse(struct parser *p)
{
    if (take(p, "*"))
        return node_create(p, (struct gf_jsonpath_tree){.kind = GF_JSONPATH_WILDCARD}, 0);
    if (take(p, "?"))
        return parent_create(p, GF_JSONPATH_FILTER, test_parse(p));
    if (gf_rest_is_at(&p->rest, "'\""))
        return literal_parse(p, GF_JSONPATH_NAME);
    return index_or_slice_parse(p);
}

static struct gf_jsonpath_tree *brackets_parse(struct parser *p)
{
    struct gf_jsonpath_tree *first = selector_parse(p);

    for (struct gf_jsonpath_tree *last = first; last; last = last->next) {
        if (!take(p, ","))
            return take(p, "]") ? first : fail(p, "expected ]");
        last->next = selector_parse(p);
    }
    return NULL;
}

static struct gf_jsonpath_tree *selectors_parse(struct parser *p)
{
    struct gf_bytes name;

    if (gf_rest_accept(&p->rest, "["))
        return brackets_parse(p);
    if (gf_rest_peek(&p->rest) == '*')
        return selector_parse(p);
    name = gf_jsonpath_take_name(&p->rest);
    if (name.size == 0)
        return fail(p, "expected a name");
    gf_doc_put_string(&p->literal, name);
    return literal_create(p, GF_JSONPATH_NAME);
}

static struct gf_jsonpath_tree *segment_parse(struct parser *p)
{
    if (gf_rest_accept(&p->rest, ".."))
        return parent_create(p, GF_JSONPATH_DESCENDANTS, selectors_parse(p));
    gf_rest_accept(&p->rest, ".");
    return parent_create(p, GF_JSONPATH_CHILDREN, selectors_parse(p));
}

/* Passes over space only if a segment comes behind it. */
static bool segment_follows(struct parser *p)
{
    struct gf_bytes ahead = p->rest;

    gf_jsonpath_skip_space(&ahead);
    if (!gf_rest_is_at(&ahead, ".["))
        return false;
    p->rest = ahead;
    return true;
}

/* A legacy query has no $, and its first segment needs no dot. */
static struct gf_jsonpath_tree *query_parse(struct parser *p, bool is_legacy)
{
    struct gf_jsonpath_tree *query =
        node_create(p, (struct gf_jsonpath_tree){.kind = GF_JSONPATH_QUERY}, 0);
    struct gf_jsonpath_tree **end;

    if (!query)
        return NULL;
    query->is_absolute = is_legacy || gf_rest_take(&p->rest, 1).data[0] == '$';
    query->is_cached = query->is_absolute;
    for (end = &query->first; (is_legacy && !query->first) || segment_follows(p);) {
        struct gf_jsonpath_tree *segment = *end = segment_parse(p);

        if (!segment)
            return NULL;
        query->is_plural |= segment->kind == GF_JSONPATH_DESCENDANTS || segment->first->next ||
                            segment->first->kind > GF_JSONPATH_INDEX;
        end = &segment->next;
    }
    return query;
}

/* ---- filters --------------------------------------------------------------------------------- */

static struct gf_jsonpath_tree *as_test(struct parser *p, struct gf_jsonpath_tree *node)
{
    if (node && node->kind < GF_JSONPATH_RELATION && node->kind != GF_JSONPATH_QUERY)
        return fail(p, "a value must be compared");
    return node;
}

static struct gf_jsonpath_tree *as_values(struct parser *p, struct gf_jsonpath_tree *node)
{
    return node && node->kind >= GF_JSONPATH_RELATION ? fail(p, "a test is not a value") : node;
}

static struct gf_jsonpath_tree *as_value(struct parser *p, struct gf_jsonpath_tree *node)
{
    return node && node->is_plural ? fail(p, "expected a path to one value") : as_values(p, node);
}

static struct gf_jsonpath_tree *as_query(struct parser *p, struct gf_jsonpath_tree *node)
{
    return node && node->kind != GF_JSONPATH_QUERY ? fail(p, "expected a path") : node;
}

/* Only escapes and flags name a class or ignore case. A pattern from the document may have both. */
static bool pattern_needs_unicode(const struct gf_jsonpath_tree *pattern)
{
    return pattern->kind != GF_JSONPATH_LITERAL ||
           memchr(pattern->literal.body, '\\', pattern->literal.size) ||
           memmem(pattern->literal.body, pattern->literal.size, "(?", 2);
}

/* A node of constant operands takes their place in the cache, which is small. But a relation asks
 * for its right side once for each value on its left. */
static struct gf_jsonpath_tree *constant_mark(struct gf_jsonpath_tree *node)
{
    if (!node)
        return NULL;
    for (const struct gf_jsonpath_tree *operand = node->first; operand; operand = operand->next)
        if (!operand->is_cached && operand->kind != GF_JSONPATH_LITERAL)
            return node;
    node->is_cached = true;
    for (struct gf_jsonpath_tree *operand = node->first; operand; operand = operand->next)
        operand->is_cached &= node->first->is_plural;
    return node;
}

static struct gf_jsonpath_tree *call_create(struct parser *p,
                                            const struct gf_jsonpath_function *function,
                                            struct gf_jsonpath_tree *first)
{
    struct gf_jsonpath_tree *call =
        parent_create(p, function->holds ? GF_JSONPATH_RELATION : GF_JSONPATH_CALL, first);

    if (!call)
        return NULL;
    if (function->takes_pattern && pattern_needs_unicode(first->next))
        p->path->needs_unicode = true;
    call->function = function;
    return constant_mark(call);
}

static struct gf_jsonpath_tree *call_parse(struct parser *p, struct gf_bytes name)
{
    const struct gf_jsonpath_function *function = gf_jsonpath_function_find(name);
    struct gf_jsonpath_tree *first;

    if (!function)
        return fail(p, "unknown function");
    gf_rest_take(&p->rest, name.size + 1);
    first = function->of_query ? as_query(p, or_parse(p)) : as_value(p, or_parse(p));
    if (!first)
        return NULL;
    if (function->holds || function->of_two) {
        first->next = take(p, ",") ? as_value(p, or_parse(p)) : fail(p, "expected two arguments");
        if (!first->next)
            return NULL;
    }
    return take(p, ")") ? call_create(p, function, first) : fail(p, "expected )");
}

static struct gf_jsonpath_tree *primary_parse(struct parser *p)
{
    struct gf_bytes ahead = p->rest;
    struct gf_bytes name = gf_rest_span(&ahead, 'a', 'z');
    struct gf_jsonpath_tree *inner;

    if (gf_rest_is_at(&p->rest, "@$"))
        return query_parse(p, false);
    if (!gf_rest_accept(&ahead, "("))
        return literal_parse(p, GF_JSONPATH_LITERAL);
    if (name.size > 0)
        return call_parse(p, name);
    p->rest = ahead;
    inner = or_parse(p);
    return !inner || take(p, ")") ? inner : fail(p, "expected )");
}

/* A minus in front of anything but a literal is a function. */
static struct gf_jsonpath_tree *factor_parse(struct parser *p)
{
    struct gf_bytes ahead;

    gf_jsonpath_skip_space(&p->rest);
    ahead = p->rest;
    if (!gf_rest_accept(&ahead, "-"))
        return primary_parse(p);
    gf_rest_span(&ahead, 'a', 'z');
    if (!gf_rest_is_at(&ahead, "@$("))
        return primary_parse(p);
    gf_rest_take(&p->rest, 1);
    return call_create(p, gf_jsonpath_function_find(GF_BYTES("-")), as_value(p, primary_parse(p)));
}

/* Takes one of `signs`, and returns it; or 0. The logical ones are written twice. */
static char sign_take(struct parser *p, const char *signs, bool is_logical)
{
    for (; *signs; signs++)
        if (take(p, (char[]){*signs, is_logical ? *signs : '\0', '\0'}))
            break;
    return *signs;
}

/* Operands of one precedence become siblings, so a long chain needs no deep recursion. */
static struct gf_jsonpath_tree *
chain_parse(struct parser *p, enum gf_jsonpath_kind kind, const char *signs,
            struct gf_jsonpath_tree *(*operand_parse)(struct parser *p))
{
    bool is_logical = kind != GF_JSONPATH_ARITHMETIC;
    struct gf_jsonpath_tree *first = operand_parse(p);
    char sign = '\0';

    for (struct gf_jsonpath_tree *last = first; last; last = last->next) {
        last->sign = sign;
        sign = sign_take(p, signs, is_logical);
        if (!sign && last == first)
            return first;
        if (!(is_logical ? as_test(p, last) : as_value(p, last)))
            return NULL;
        if (!sign)
            return is_logical ? parent_create(p, kind, first)
                              : constant_mark(parent_create(p, kind, first));
        last->next = operand_parse(p);
    }
    return NULL;
}

static struct gf_jsonpath_tree *product_parse(struct parser *p)
{
    return chain_parse(p, GF_JSONPATH_ARITHMETIC, "*/%", factor_parse);
}

static struct gf_jsonpath_tree *sum_parse(struct parser *p)
{
    return chain_parse(p, GF_JSONPATH_ARITHMETIC, "+-", product_parse);
}

/* Redis knows more syntax than regex.h. Such a pattern must not just match nothing. */
static struct gf_jsonpath_tree *as_pattern(struct parser *p, struct gf_jsonpath_tree *node)
{
    struct gf_budget budget = gf_budget_unlimited(NULL);

    if (node->kind != GF_JSONPATH_LITERAL || node->literal.kind != GF_DOC_STRING ||
        gf_regex_check(gf_doc_string(node->literal), GF_REGEX_REDIS, &budget))
        return node;
    if (gf_budget_is_open(&budget))
        return fail(p, "invalid or unsupported regular expression");
    return budget.end == GF_BUDGET_NO_STEPS ? fail(p, "regular expression too large") : NULL;
}

static struct gf_jsonpath_tree *relation_parse(struct parser *p)
{
    struct gf_jsonpath_tree *left = sum_parse(p);
    const struct gf_jsonpath_function *relation = left ? gf_jsonpath_operator_take(&p->rest) : NULL;

    if (!relation)
        return left;
    if (!as_values(p, left))
        return NULL;
    left->next = as_values(p, sum_parse(p));
    if (!left->next || (relation->checks_pattern && !as_pattern(p, left->next)))
        return NULL;
    return call_create(p, relation, left);
}

/* Every recursion of the parser passes through here. */
static struct gf_jsonpath_tree *negation_parse(struct parser *p)
{
    struct gf_jsonpath_tree *node;

    if (++p->nesting > GF_JSONPATH_NESTING_MAX)
        return fail(p, "nested too deeply");
    if (take(p, "!"))
        node = parent_create(p, GF_JSONPATH_NOT, as_test(p, negation_parse(p)));
    else
        node = relation_parse(p);
    p->nesting--;
    return node;
}

static struct gf_jsonpath_tree *and_parse(struct parser *p)
{
    return chain_parse(p, GF_JSONPATH_AND, "&", negation_parse);
}

static struct gf_jsonpath_tree *or_parse(struct parser *p)
{
    return chain_parse(p, GF_JSONPATH_OR, "|", and_parse);
}

static struct gf_jsonpath_tree *test_parse(struct parser *p)
{
    return as_test(p, or_parse(p));
}

static struct gf_jsonpath_tree *path_parse(struct parser *p)
{
    struct gf_jsonpath_tree *query;

    if (p->rest.size == 0 || p->rest.size > GF_JSONPATH_SIZE_MAX)
        return fail(p, p->rest.size == 0 ? "the path is empty" : "the path is too long");
    query = query_parse(p, p->path->is_legacy);
    return query && p->rest.size > 0 ? fail(p, "expected . or [") : query;
}

bool gf_jsonpath_parse(struct gf_jsonpath *path, struct gf_bytes text)
{
    struct gf_budget budget = gf_budget_unlimited(NULL);
    char room[128];
    struct parser p = {
        .rest = text,
        .path = path,
        .owned_end = &path->tree,
        .literal = gf_doc_output_in(room, sizeof(room), &budget),
    };
    const struct gf_jsonpath_tree *query;

    path->mistake = NULL;
    query = path_parse(&p);
    path->mistake_at = (uint32_t)(text.size - p.rest.size);
    path->is_singular = query && !query->is_plural;
    gf_doc_output_deinit(&p.literal);
    return query != NULL;
}
