/* See compare.h. */
#include "modules/document/compare.h"

#include "modules/document/names.h"

struct comparison {
    struct gf_budget *budget;
    bool is_strict; /* no integer equals a float */
};

static __int128 whole_of(struct gf_doc_node number)
{
    return number.kind == GF_DOC_INTEGER ? gf_doc_integer(number) : (__int128)gf_doc_double(number);
}

int gf_doc_compare_numbers(struct gf_doc_node a, struct gf_doc_node b)
{
    if (a.kind == GF_DOC_FLOAT || b.kind == GF_DOC_FLOAT) {
        double left = gf_doc_double(a);
        double right = gf_doc_double(b);

        /* A float that equals a rounded integer is whole, and fits 128 bits. */
        if (left != right || a.kind == b.kind)
            return (left > right) - (left < right);
    }
    return (whole_of(a) > whole_of(b)) - (whole_of(a) < whole_of(b));
}

static bool nodes_equal(struct comparison *how, struct gf_doc_node a, struct gf_doc_node b);

static bool elements_equal(struct comparison *how, struct gf_doc_node a, struct gf_doc_node b)
{
    struct gf_doc_walk left = gf_doc_walk_of(a);
    struct gf_doc_walk right = gf_doc_walk_of(b);

    while (gf_doc_next(&left) && gf_doc_next(&right)) {
        if (!nodes_equal(how, left.node, right.node))
            return false;
    }
    return true;
}

static bool members_equal(struct comparison *how, struct gf_doc_node a, struct gf_doc_node b)
{
    struct gf_doc_walk walk = gf_doc_walk_of(a);
    struct gf_doc_names names;
    bool is_equal = true;

    gf_doc_names_init(&names, b, gf_doc_count(b), how->budget);
    while (is_equal && gf_doc_next(&walk)) {
        struct gf_doc_node other = gf_doc_names_take(&names, walk.name);

        is_equal = other.body && nodes_equal(how, walk.node, other);
    }
    gf_doc_names_deinit(&names);
    return is_equal;
}

static bool nodes_equal(struct comparison *how, struct gf_doc_node a, struct gf_doc_node b)
{
    if (!gf_budget_step(how->budget, 1))
        return false;
    if (gf_doc_is_number(a) && gf_doc_is_number(b))
        return (a.kind == b.kind || !how->is_strict) && gf_doc_compare_numbers(a, b) == 0;
    if (a.kind != b.kind)
        return false;
    if (a.kind == GF_DOC_STRING)
        return gf_doc_bytes_equal(gf_doc_string(a), gf_doc_string(b), how->budget);
    if (!gf_doc_is_container(a))
        return a.tag == b.tag;
    if (gf_doc_count(a) != gf_doc_count(b))
        return false;
    return a.kind == GF_DOC_ARRAY ? elements_equal(how, a, b) : members_equal(how, a, b);
}

bool gf_doc_equal(struct gf_doc_node a, struct gf_doc_node b, struct gf_budget *budget)
{
    return nodes_equal(&(struct comparison){.budget = budget}, a, b);
}

bool gf_doc_identical(struct gf_doc_node a, struct gf_doc_node b, struct gf_budget *budget)
{
    return nodes_equal(&(struct comparison){.budget = budget, .is_strict = true}, a, b);
}
