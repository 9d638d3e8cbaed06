/* How the clauses of a query combine.
 *
 *     dialect 2 and later                      dialect 1
 *     query    = union ["=>[KNN ...]"]         query    = sequence
 *     union    = sequence {"|" sequence}       sequence = union {union}
 *     sequence = unary {unary}                 union    = unary {"|" unary}
 *     unary    = ("-" | "~") unary             unary    = ("-" | "~") sequence
 *              | "@name:" unary                         | "@name:" union
 *              | primary ["=>{...}"]                    | primary ["=>{...}"]
 *
 * In dialect 1, several plain words in a row are one primary.
 */
#include "modules/query/syntax.h"

static struct gf_clause *unary_parse(struct gf_syntax *s);
static struct gf_clause *union_parse(struct gf_syntax *s);

/* A sequence ends where its group does, and before any symbol of `stops`. */
static struct gf_clause *sequence_parse(struct gf_syntax *s, const char *stops)
{
    struct gf_clause *(*element_parse)(struct gf_syntax *) =
        s->is_dialect_1 ? union_parse : unary_parse;
    struct gf_clause *clause = element_parse(s);

    for (char next; (next = gf_syntax_peek(s)) && !strchr(")|=", next) && !strchr(stops, next);)
        clause = gf_clause_join(s->tree, GF_CLAUSE_AND, clause, element_parse(s));
    return clause;
}

static struct gf_clause *alternative_parse(struct gf_syntax *s)
{
    return s->is_dialect_1 ? unary_parse(s) : sequence_parse(s, "");
}

static struct gf_clause *union_parse(struct gf_syntax *s)
{
    struct gf_clause *clause = alternative_parse(s);

    while (gf_syntax_accept(s, '|'))
        clause = gf_clause_join(s->tree, GF_CLAUSE_OR, clause, alternative_parse(s));
    return clause;
}

static struct gf_clause *group_parse(struct gf_syntax *s)
{
    return s->is_dialect_1 ? sequence_parse(s, "") : union_parse(s);
}

/* Takes "name|name...", which becomes the scope. */
static void scope_parse(struct gf_syntax *s)
{
    s->scope.texts = (struct gf_text_fields){0};
    for (;;) {
        gf_syntax_field(s);
        if (s->scope.field && gf_text_fields_has(s->tree->options.texts, s->scope.field))
            gf_text_fields_add(&s->scope.texts, s->scope.field);
        if (!gf_syntax_take(s, "|"))
            return;
        (void)gf_syntax_field_of(s, GF_FIELD_TEXT); /* only checks */
        gf_syntax_pass_blanks(s);
    }
}

static struct gf_clause *field_parse(struct gf_syntax *s)
{
    struct gf_syntax_scope outer = s->scope;
    struct gf_clause *clause;

    scope_parse(s);
    if (!gf_syntax_take(s, ":"))
        clause = gf_syntax_comparison(s);
    else if (s->is_dialect_1 && gf_syntax_peek(s) != '{' && gf_syntax_peek(s) != '[')
        clause = union_parse(s);
    else
        clause = unary_parse(s);
    s->scope = outer;
    if (clause && clause->kind == GF_CLAUSE_AND)
        clause->all_of.is_closed = true;
    return clause;
}

/* Takes "ismissing(@" in any case and with any blanks, if that follows. */
static bool missing_take(struct gf_syntax *s)
{
    const char *word = s->at;

    if (gf_bytes_is(gf_syntax_word(s), "ismissing") && gf_syntax_accept(s, '(') &&
        gf_syntax_accept(s, '@'))
        return true;
    s->at = word;
    return false;
}

static struct gf_clause *missing_parse(struct gf_syntax *s)
{
    struct gf_syntax_scope outer = s->scope;
    const struct gf_field *field;

    gf_syntax_field(s);
    field = s->scope.field;
    s->scope = outer;
    if (gf_syntax_expect(s, ')') && !(field->flags & GF_FIELD_INDEXMISSING))
        gf_work_fail(s->work, "'ismissing' requires field '%.*s' to be defined with 'INDEXMISSING'",
                     GF_WORK_QUOTE(field->name));
    return gf_clause_on(s->tree, GF_CLAUSE_MISSING, field);
}

static struct gf_clause *primary_parse(struct gf_syntax *s)
{
    if (gf_syntax_take(s, "(")) {
        struct gf_clause *clause = group_parse(s);

        return gf_syntax_expect(s, ')') ? clause : NULL;
    }
    if (gf_syntax_take(s, "@"))
        return field_parse(s);
    if (gf_syntax_take(s, "{"))
        return gf_syntax_tags(s);
    if (gf_syntax_take(s, "["))
        return gf_syntax_brackets(s);
    return !s->is_dialect_1 && missing_take(s) ? missing_parse(s) : gf_syntax_text(s);
}

static struct gf_clause *operand_parse(struct gf_syntax *s, const char *stops)
{
    return s->is_dialect_1 ? sequence_parse(s, stops) : unary_parse(s);
}

static struct gf_clause *unary_parse(struct gf_syntax *s)
{
    struct gf_clause *clause = NULL;

    if (++s->depth > GF_QUERY_DEPTH_MAX) {
        gf_work_fail(s->work, "Syntax error: the query is nested more than %u deep",
                     GF_QUERY_DEPTH_MAX);
    } else if (gf_syntax_accept(s, '~')) {
        clause = gf_clause_wrap(s->tree, GF_CLAUSE_OPTIONAL, operand_parse(s, "~"));
        s->tree->is_ranked = true;
    } else if (!gf_syntax_sees_word(s) && gf_syntax_take(s, "-")) {
        clause = gf_clause_wrap(s->tree, GF_CLAUSE_NOT, operand_parse(s, "~-\""));
    } else {
        clause = primary_parse(s);
        gf_syntax_attributes(s, clause);
    }
    s->depth--;
    return clause;
}

static void distance_add(struct gf_query_tree *tree, struct gf_clause *clause)
{
    struct gf_bytes name = clause->vector.name;

    if (gf_schema_find(tree->options.schema, name))
        gf_work_fail(tree->work, "Property `%.*s` already exists in schema", GF_WORK_QUOTE(name));
    for (uint32_t i = 0; i < tree->distances_count; i++)
        if (gf_bytes_equal(tree->distances[i]->vector.name, name))
            gf_work_fail(tree->work, "Property `%.*s` specified more than once",
                         GF_WORK_QUOTE(name));
    if (tree->distances_count == GF_QUERY_DISTANCES_MAX)
        gf_work_fail(tree->work, "A query yields at most %u distances", GF_QUERY_DISTANCES_MAX);
    else
        tree->distances[tree->distances_count++] = clause;
}

static void distances_collect(struct gf_query_tree *tree, struct gf_clause *clause)
{
    for (; clause && gf_work_step(tree->work, 1); clause = clause->next) {
        if (clause->kind == GF_CLAUSE_VECTOR && clause->vector.name.size > 0)
            distance_add(tree, clause);
        distances_collect(tree, clause->first);
    }
}

bool gf_query_parse(struct gf_query_tree *tree, struct gf_bytes text)
{
    const char *start = text.size ? text.data : "";
    char room[GF_TAG_ROOM_SIZE];
    struct gf_syntax s = {
        .tree = tree,
        .work = tree->work,
        .start = start,
        .at = start,
        .end = start + text.size,
        .scope.texts = tree->options.texts,
        .is_dialect_1 = tree->options.dialect == 1,
        .room = room,
    };

    tree->root = gf_syntax_peek(&s) ? group_parse(&s) : gf_clause_create(tree, GF_CLAUSE_IGNORED);
    if (!s.is_dialect_1 && gf_syntax_arrow(&s, '['))
        tree->nearest = gf_syntax_nearest(&s);
    if (gf_syntax_peek(&s))
        gf_syntax_fail(&s);
    gf_stemmer_deinit(&s.stemmer);

    distances_collect(tree, tree->nearest);
    distances_collect(tree, tree->root);
    return gf_work_ok(tree->work);
}
