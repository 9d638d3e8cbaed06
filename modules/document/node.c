/* The table of tags, and finding the children of a node. See node.h and format.h. */
#include "modules/document/node.h"

#define COMPARE_SIZE 65536u /* bytes that are compared between two steps */
#define SKIPS_PER_STEP 8u

/* clang-format off */
const struct gf_doc_form gf_doc_forms[256] = {
    /*                                                       kind     head, size, mask */
    [GF_DOC_TAG_STRING ... GF_DOC_TAG_SMALL - 1] =          {GF_DOC_STRING,  1, 0, 63},
    [GF_DOC_TAG_SMALL ... GF_DOC_TAG_ARRAY - 1] =           {GF_DOC_INTEGER, 1, 0, 0},
    [GF_DOC_TAG_ARRAY ... GF_DOC_TAG_OBJECT - 1] =          {GF_DOC_ARRAY,   1, 0, 15},
    [GF_DOC_TAG_OBJECT ... GF_DOC_TAG_POSITIVE - 1] =       {GF_DOC_OBJECT,  1, 0, 15},
    [GF_DOC_TAG_POSITIVE ... GF_DOC_TAG_DECIMAL - 1] =      {GF_DOC_INTEGER, 1, 1, 7},
    [GF_DOC_TAG_DECIMAL ... GF_DOC_TAG_LONG_STRING - 1] =   {GF_DOC_FLOAT,   1, 1, 7},
    [GF_DOC_TAG_LONG_STRING] =                              {GF_DOC_STRING,  2, 1, 0},
    [GF_DOC_TAG_LONG_STRING + 1] =                          {GF_DOC_STRING,  3, 2, 0},
    [GF_DOC_TAG_LONG_STRING + 2] =                          {GF_DOC_STRING,  5, 4, 0},
    [GF_DOC_TAG_LONG_ARRAY] =                               {GF_DOC_ARRAY,   2, 1, 0},
    [GF_DOC_TAG_LONG_ARRAY + 1] =                           {GF_DOC_ARRAY,   5, 2, 0},
    [GF_DOC_TAG_LONG_ARRAY + 2] =                           {GF_DOC_ARRAY,   9, 4, 0},
    [GF_DOC_TAG_LONG_OBJECT] =                              {GF_DOC_OBJECT,  2, 1, 0},
    [GF_DOC_TAG_LONG_OBJECT + 1] =                          {GF_DOC_OBJECT,  5, 2, 0},
    [GF_DOC_TAG_LONG_OBJECT + 2] =                          {GF_DOC_OBJECT,  9, 4, 0},
    [GF_DOC_TAG_FLOATS] =                                   {GF_DOC_ARRAY,   6, 4, 0},
    [GF_DOC_TAG_NULL] =                                     {GF_DOC_NULL,    1, 0, 0},
    [GF_DOC_TAG_FALSE ... GF_DOC_TAG_TRUE] =                {GF_DOC_BOOLEAN, 1, 0, 0},
    [GF_DOC_TAG_FP64] =                                     {GF_DOC_FLOAT,   1, 8, 0},
    [GF_DOC_TAG_FP64_SHORT ... GF_DOC_TAG_FP32] =           {GF_DOC_FLOAT,   1, 4, 0},
    [GF_DOC_TAG_FP16 ... GF_DOC_TAG_BF16] =                 {GF_DOC_FLOAT,   1, 2, 0},
};
/* clang-format on */

uint32_t gf_doc_count(struct gf_doc_node container)
{
    struct gf_doc_walk walk = gf_doc_walk_of(container);
    uint32_t field_size = gf_doc_forms[container.tag].size;
    uint32_t count = 0;

    GF_ASSERT(gf_doc_is_container(container));
    if (walk.float_tag != 0)
        return container.size / gf_doc_forms[walk.float_tag].size;
    if (field_size > 1)
        return (uint32_t)gf_doc_field_read(container.body - field_size, field_size);
    while (gf_doc_next(&walk)) /* over at most 255 bytes */
        count++;
    return count;
}

bool gf_doc_skip(struct gf_doc_walk *walk, uint64_t count, struct gf_budget *budget)
{
    if (walk->float_tag != 0) {
        size_t size = gf_doc_forms[walk->float_tag].size;
        bool has_enough = count <= (size_t)(walk->end - walk->at) / size;

        walk->at = has_enough ? walk->at + count * size : walk->end;
        return has_enough;
    }
    for (; count > 0; count--) {
        if (!gf_doc_next(walk) || (count % SKIPS_PER_STEP == 0 && !gf_budget_step(budget, 1)))
            return false;
    }
    return true;
}

bool gf_doc_element(struct gf_doc_node array, uint64_t index, struct gf_budget *budget,
                    struct gf_doc_node *ret_node)
{
    struct gf_doc_walk walk = gf_doc_walk_of(array);

    if (array.kind != GF_DOC_ARRAY || !gf_doc_skip(&walk, index, budget) || !gf_doc_next(&walk))
        return false;
    *ret_node = walk.node;
    return true;
}

bool gf_doc_bytes_equal(struct gf_bytes a, struct gf_bytes b, struct gf_budget *budget)
{
    if (a.size != b.size || a.size < GF_PACE_STEP_SIZE)
        return gf_bytes_equal(a, b);
    for (size_t at = 0; at < a.size; at += COMPARE_SIZE) {
        size_t size = a.size - at < COMPARE_SIZE ? a.size - at : COMPARE_SIZE;

        if (!gf_budget_step(budget, size / GF_PACE_STEP_SIZE) ||
            memcmp(a.data + at, b.data + at, size) != 0)
            return false;
    }
    return true;
}

/* Most names differ in their size or their last byte. */
static bool name_is(struct gf_bytes a, struct gf_bytes b, struct gf_budget *budget)
{
    return a.size == b.size && (a.size == 0 || (a.data[a.size - 1] == b.data[a.size - 1] &&
                                                gf_doc_bytes_equal(a, b, budget)));
}

bool gf_doc_member(struct gf_doc_node object, struct gf_bytes name, struct gf_budget *budget,
                   struct gf_doc_node *ret_node)
{
    const char *at = object.body;

    if (object.kind != GF_DOC_OBJECT)
        return false;
    for (uint32_t count = 1; at < gf_doc_end(object); count++) {
        struct gf_doc_node found = gf_doc_at(at);

        if (name_is(gf_doc_string(found), name, budget)) {
            *ret_node = gf_doc_at(gf_doc_end(found));
            return true;
        }
        at = gf_doc_end(gf_doc_at(gf_doc_end(found)));
        if (count % SKIPS_PER_STEP == 0 && !gf_budget_step(budget, 1))
            break;
    }
    return false;
}
