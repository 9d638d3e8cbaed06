/* The clauses for NUMERIC, GEO and VECTOR fields, and the attributes of any clause. */
#include <math.h>

#include "core/text.h"
#include "modules/query/syntax.h"

#define AREA_WORDS 4u

static struct gf_bytes joined(struct gf_syntax *s, struct gf_bytes head, struct gf_bytes tail)
{
    char *text = gf_work_alloc(s->work, head.size + tail.size, 1);

    if (!text)
        return GF_BYTES("");
    memcpy(text, head.data, head.size);
    memcpy(text + head.size, tail.data, tail.size);
    return (struct gf_bytes){text, head.size + tail.size};
}

/* Takes a number, a name or a parameter, and the blanks and the comma after it. */
static struct gf_bytes value_take(struct gf_syntax *s)
{
    struct gf_bytes value;

    gf_syntax_pass_blanks(s);
    value = gf_syntax_until(s, " ]),;}(|=\t\r\n");
    if (value.size == 0)
        gf_syntax_fail(s);
    gf_syntax_pass_blanks(s);
    if (gf_syntax_take(s, ","))
        gf_syntax_pass_blanks(s);

    if (gf_text_take(&value, "$") || gf_text_take(&value, "+$"))
        return gf_syntax_param(s, value);
    if (!gf_text_take(&value, "-$"))
        return gf_syntax_unescape(s, value);
    value = gf_syntax_param(s, value);
    (void)gf_text_take(&value, "+");
    return gf_text_take(&value, "-") ? value : joined(s, GF_BYTES("-"), value);
}

static void value_refuse(struct gf_syntax *s, struct gf_bytes name, struct gf_bytes value)
{
    gf_work_fail(s->work, "Syntax error: Invalid value (%.*s) for `%.*s`", GF_WORK_QUOTE(value),
                 GF_WORK_QUOTE(name));
}

/* A whole number of at least `min`. One that is too large for any index is reduced. */
static int32_t integer_of(struct gf_syntax *s, struct gf_bytes name, struct gf_bytes value,
                          int32_t min)
{
    int64_t number;

    if (gf_bytes_parse_i64(value, &number) && number >= min)
        return number < INT32_MAX ? (int32_t)number : INT32_MAX;
    value_refuse(s, name, value);
    return min;
}

/* A finite number that is not negative. */
static double amount_of(struct gf_syntax *s, struct gf_bytes name, struct gf_bytes value)
{
    double number = 0;

    if (!gf_bytes_parse_double(value, &number) || number < 0 || isinf(number))
        value_refuse(s, name, value);
    return number;
}

static bool truth_of(struct gf_syntax *s, struct gf_bytes name, struct gf_bytes value)
{
    if (gf_bytes_is(value, "true") || gf_bytes_is(value, "1"))
        return true;
    if (!gf_bytes_is(value, "false") && !gf_bytes_is(value, "0"))
        value_refuse(s, name, value);
    return false;
}

/* ---- attributes ---------------------------------------------------------------------------- */

/* Returns whether the name is one of a vector search. */
static bool vector_attribute_set(struct gf_syntax *s, struct gf_clause *clause,
                                 struct gf_bytes name, struct gf_bytes value)
{
    struct gf_vectors_query *query = &clause->vector.query;

    if (gf_bytes_is(name, "as") || gf_bytes_is(name, "yield_distance_as")) {
        clause->vector.name = value;
    } else if (gf_bytes_is(name, "ef_runtime")) {
        query->ef_runtime = (uint32_t)integer_of(s, name, value, 1);
    } else if (gf_bytes_is(name, "epsilon")) {
        query->epsilon = amount_of(s, name, value);
    } else if (gf_bytes_is(name, "hybrid_policy")) {
        query->exact = gf_bytes_is(value, "adhoc_bf");
        if (!query->exact && !gf_bytes_is(value, "batches"))
            value_refuse(s, name, value);
    } else if (gf_bytes_is(name, "batch_size") || gf_bytes_is(name, "shard_k_ratio")) {
        (void)amount_of(s, name, value); /* these only tune the speed of RediSearch */
    } else {
        return false;
    }
    return true;
}

static void attribute_set(struct gf_syntax *s, struct gf_clause *clause, struct gf_bytes name,
                          struct gf_bytes value)
{
    struct gf_proximity unused, *proximity = &unused;

    if (clause->kind == GF_CLAUSE_AND) {
        proximity = &clause->all_of.proximity;
        clause->all_of.is_closed = true;
    }
    if (gf_bytes_is(name, "weight")) {
        clause->weight = amount_of(s, name, value);
        s->tree->is_ranked = true;
    } else if (gf_bytes_is(name, "slop")) {
        int32_t slop = integer_of(s, name, value, -1);

        proximity->slop = slop < 0 ? GF_SLOP_ANY : (uint32_t)slop;
    } else if (gf_bytes_is(name, "inorder")) {
        proximity->in_order = truth_of(s, name, value);
    } else if (gf_bytes_is(name, "phonetic")) {
        if (truth_of(s, name, value))
            gf_work_fail(s->work, "Phonetic matching is not supported");
    } else if (clause->kind != GF_CLAUSE_VECTOR || !vector_attribute_set(s, clause, name, value)) {
        gf_work_fail(s->work, "Invalid attribute %.*s", GF_WORK_QUOTE(name));
    }
}

void gf_syntax_attributes(struct gf_syntax *s, struct gf_clause *clause)
{
    while (clause && gf_syntax_arrow(s, '{')) {
        for (bool more = true; more && gf_syntax_accept(s, '$'); more = gf_syntax_accept(s, ';')) {
            struct gf_bytes name = gf_syntax_word(s);

            if (gf_syntax_expect(s, ':'))
                attribute_set(s, clause, name, value_take(s));
        }
        gf_syntax_expect(s, '}');
    }
}

/* ---- vectors ------------------------------------------------------------------------------- */

/* Takes the parameter that has the vector, any pairs of a name and a value, and the "]". */
static struct gf_clause *vector_parse(struct gf_syntax *s, struct gf_vectors_query query)
{
    const struct gf_field *field = gf_syntax_field_of(s, GF_FIELD_VECTOR);
    struct gf_clause *clause;

    if (!field || !gf_syntax_sees(s, "$"))
        return gf_syntax_fail(s);
    query.vector = value_take(s);
    clause = gf_clause_vector(s->tree, field, query);
    while (clause && gf_work_ok(s->work) && !gf_syntax_take(s, "]")) {
        struct gf_bytes name = value_take(s);

        attribute_set(s, clause, name, value_take(s));
    }
    return clause;
}

struct gf_clause *gf_syntax_nearest(struct gf_syntax *s)
{
    struct gf_vectors_query query = {0};
    struct gf_clause *clause;

    if (!gf_bytes_is(value_take(s), "knn"))
        return gf_syntax_fail(s);
    query.k = (uint32_t)integer_of(s, GF_BYTES("KNN"), value_take(s), 0);
    if (!gf_syntax_expect(s, '@'))
        return NULL;
    gf_syntax_field(s);
    clause = vector_parse(s, query);
    gf_syntax_attributes(s, clause);
    if (clause && clause->vector.name.size == 0)
        clause->vector.name =
            joined(s, joined(s, GF_BYTES("__"), clause->field->name), GF_BYTES("_score"));
    return clause;
}

/* ---- numbers and positions ----------------------------------------------------------------- */

static struct gf_bytes bound_take(struct gf_syntax *s)
{
    gf_syntax_pass_blanks(s);
    return gf_syntax_take(s, "(") ? joined(s, GF_BYTES("("), value_take(s)) : value_take(s);
}

static struct gf_clause *range_create(struct gf_syntax *s, struct gf_bytes min, struct gf_bytes max)
{
    return gf_clause_range(s->tree, gf_syntax_field_of(s, GF_FIELD_NUMERIC),
                           (struct gf_bytes[]){min, max});
}

struct gf_clause *gf_syntax_brackets(struct gf_syntax *s)
{
    struct gf_bytes words[AREA_WORDS] = {bound_take(s)};
    uint32_t count = 1;

    if (gf_bytes_is(words[0], "vector_range")) {
        double radius = amount_of(s, words[0], value_take(s));

        return vector_parse(s, (struct gf_vectors_query){.is_range = true, .radius = radius});
    }
    while (count < AREA_WORDS && !gf_syntax_sees(s, "]"))
        words[count++] = bound_take(s);
    if (!gf_syntax_expect(s, ']'))
        return NULL;
    if (count == AREA_WORDS)
        return gf_clause_area(s->tree, gf_syntax_field_of(s, GF_FIELD_GEO), words);
    if (count == 2 || (count == 1 && !s->is_dialect_1 && words[0].data[0] != '('))
        return range_create(s, words[0], words[count - 1]);
    return gf_syntax_fail(s);
}

static struct gf_clause *below_create(struct gf_syntax *s, struct gf_bytes value)
{
    return range_create(s, GF_BYTES("-inf"), joined(s, GF_BYTES("("), value));
}

static struct gf_clause *above_create(struct gf_syntax *s, struct gf_bytes value)
{
    return range_create(s, joined(s, GF_BYTES("("), value), GF_BYTES("inf"));
}

struct gf_clause *gf_syntax_comparison(struct gf_syntax *s)
{
    struct gf_clause *below;
    struct gf_bytes value;

    if (s->is_dialect_1)
        return gf_syntax_fail(s);
    if (gf_syntax_take(s, "<="))
        return range_create(s, GF_BYTES("-inf"), value_take(s));
    if (gf_syntax_take(s, ">="))
        return range_create(s, value_take(s), GF_BYTES("inf"));
    if (gf_syntax_take(s, "<"))
        return below_create(s, value_take(s));
    if (gf_syntax_take(s, ">"))
        return above_create(s, value_take(s));
    if (gf_syntax_take(s, "==")) {
        value = value_take(s);
        return range_create(s, value, value);
    }
    if (!gf_syntax_take(s, "!="))
        return gf_syntax_fail(s);
    value = value_take(s);
    below = below_create(s, value);
    return gf_clause_join(s->tree, GF_CLAUSE_OR, below, above_create(s, value));
}
