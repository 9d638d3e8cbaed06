/* Reading a packed document: a JSON value in one block of bytes.
 *
 * A node is a view of one value in a block, and is passed by value. It is good while the block
 * neither moves nor changes. The block must come from build.h, or have passed check.h.
 *
 *     struct gf_doc_walk walk = gf_doc_walk_of(gf_doc_root(gf_object_bytes(object)));
 *
 *     while (gf_doc_next(&walk) && gf_budget_step(budget, 1))
 *         use(walk.name, walk.node);
 *
 * A function with a budget may pause, and returns false when the budget has ended.
 * The others take constant time.
 */
#pragma once

#include "modules/budget.h"
#include "modules/document/format.h"

#define GF_DOC_DEPTH_MAX 128      /* arrays and objects inside each other */
#define GF_DOC_SIZE_MAX INT32_MAX /* bytes of a block */

enum gf_doc_kind {
    GF_DOC_NULL,
    GF_DOC_BOOLEAN,
    GF_DOC_INTEGER, /* INT64_MIN .. UINT64_MAX, written without a point or an exponent */
    GF_DOC_FLOAT,   /* any other number; finite */
    GF_DOC_STRING,
    GF_DOC_ARRAY,
    GF_DOC_OBJECT, /* its names differ, and are in the order of insertion */
};

struct gf_doc_node {
    const char *body; /* never NULL, so a zeroed node can stand for "none" */
    uint32_t size;    /* of the body */
    uint8_t kind;     /* enum gf_doc_kind */
    uint8_t tag;
    uint8_t head_size; /* 0 for an element of packed floats */
};

/* gf_doc_at - the value that begins there. */
static inline struct gf_doc_node gf_doc_at(const char *at)
{
    uint8_t tag = (uint8_t)*at;
    struct gf_doc_form form = gf_doc_forms[tag];

    if (tag < GF_DOC_SHORT_COUNT)
        return (struct gf_doc_node){at + 1, tag, GF_DOC_STRING, tag, 1};
    if (form.head_size == 1)
        return (struct gf_doc_node){at + 1, form.size + (tag & form.mask), form.kind, tag, 1};
    return (struct gf_doc_node){at + form.head_size, (uint32_t)gf_doc_field_read(at + 1, form.size),
                                form.kind, tag, form.head_size};
}

static inline struct gf_doc_node gf_doc_root(struct gf_bytes block)
{
    return gf_doc_at(block.data);
}

/* gf_doc_start - differs for all nodes of a block, and ascends in the order of the text. */
static inline const char *gf_doc_start(struct gf_doc_node node)
{
    return node.body - node.head_size;
}

static inline const char *gf_doc_end(struct gf_doc_node node)
{
    return node.body + node.size;
}

static inline enum gf_doc_kind gf_doc_kind_of(struct gf_doc_node node)
{
    return (enum gf_doc_kind)node.kind;
}

/* ---- scalars --------------------------------------------------------------------------------- */

static inline bool gf_doc_is_number(struct gf_doc_node node)
{
    return node.kind == GF_DOC_INTEGER || node.kind == GF_DOC_FLOAT;
}

static inline bool gf_doc_is_true(struct gf_doc_node node)
{
    return node.tag == GF_DOC_TAG_TRUE;
}

/* gf_doc_string - valid UTF-8, without escapes. */
static inline struct gf_bytes gf_doc_string(struct gf_doc_node string)
{
    return (struct gf_bytes){.data = string.body, .size = string.size};
}

__int128 gf_doc_integer(struct gf_doc_node integer);

/* gf_doc_double - of a float; or the double that is nearest to an integer. */
double gf_doc_double(struct gf_doc_node number);

/* ---- arrays and objects ---------------------------------------------------------------------- */

static inline bool gf_doc_is_container(struct gf_doc_node node)
{
    return node.kind >= GF_DOC_ARRAY;
}

/* gf_doc_count - its elements or members. */
uint32_t gf_doc_count(struct gf_doc_node container);

struct gf_doc_walk {
    struct gf_doc_node node; /* set by gf_doc_next */
    struct gf_bytes name;    /* the same, in an object */
    const char *at;
    const char *end;
    bool has_names;
    uint8_t float_tag; /* of packed floats; or 0 */
};

/* gf_doc_walk_of - a walk over the children of any node. A scalar has none. */
static inline struct gf_doc_walk gf_doc_walk_of(struct gf_doc_node node)
{
    return (struct gf_doc_walk){
        .at = node.body,
        .end = gf_doc_is_container(node) ? gf_doc_end(node) : node.body,
        .has_names = node.kind == GF_DOC_OBJECT,
        .float_tag = node.tag == GF_DOC_TAG_FLOATS ? (uint8_t)node.body[-1] : 0,
    };
}

static inline bool gf_doc_next(struct gf_doc_walk *walk)
{
    uint8_t tag = walk->float_tag;

    if (walk->at == walk->end)
        return false;
    if (walk->has_names) {
        walk->name = gf_doc_string(gf_doc_at(walk->at));
        walk->at = walk->name.data + walk->name.size;
    }
    if (tag != 0)
        walk->node = (struct gf_doc_node){walk->at, gf_doc_forms[tag].size, GF_DOC_FLOAT, tag, 0};
    else
        walk->node = gf_doc_at(walk->at);
    walk->at = gf_doc_end(walk->node);
    return true;
}

/* gf_doc_skip - passes over `count` children, in linear time. False if there are fewer. */
bool gf_doc_skip(struct gf_doc_walk *walk, uint64_t count, struct gf_budget *budget);

/* gf_doc_element, gf_doc_member - find a child, in linear time. False, too, for another kind. */
bool gf_doc_element(struct gf_doc_node array, uint64_t index, struct gf_budget *budget,
                    struct gf_doc_node *ret_node);
bool gf_doc_member(struct gf_doc_node object, struct gf_bytes name, struct gf_budget *budget,
                   struct gf_doc_node *ret_node);

/* gf_doc_bytes_equal - gf_bytes_equal for strings and names, which may be long. */
bool gf_doc_bytes_equal(struct gf_bytes a, struct gf_bytes b, struct gf_budget *budget);
