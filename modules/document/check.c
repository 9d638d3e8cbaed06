/* See check.h. */
#include "modules/document/check.h"

#include "core/text.h"
#include "modules/document/names.h"
#include "modules/document/number.h"
#include "protocol/json/escape.h"

#define STEP_CHARACTERS 64

bool gf_doc_check_utf8(struct gf_bytes text, struct gf_budget *budget)
{
    for (size_t count = 1; text.size > 0; count++) {
        size_t size = (uint8_t)text.data[0] < 0x80 ? 1 : gf_json_utf8_size(text);

        if (size == 0 || (count % STEP_CHARACTERS == 0 && !gf_budget_step(budget, 1)))
            return false;
        text = gf_text_skip(text, size);
    }
    return true;
}

static bool floats_check(struct gf_doc_node array, struct gf_budget *budget)
{
    struct gf_doc_walk walk = gf_doc_walk_of(array);

    if (walk.float_tag < GF_DOC_TAG_FP64 || walk.float_tag > GF_DOC_TAG_BF16 ||
        array.size % gf_doc_forms[walk.float_tag].size != 0)
        return false;
    while (gf_doc_next(&walk)) {
        if (!gf_doc_number_check(walk.node) || !gf_budget_step(budget, 1))
            return false;
    }
    return true;
}

/* Not inlined, to keep the table off the stack of the recursion. */
__attribute__((noinline)) static bool names_differ(struct gf_doc_node object, uint32_t count,
                                                   struct gf_budget *budget)
{
    struct gf_doc_names names;

    gf_doc_names_init(&names, object, count, budget);
    gf_doc_names_deinit(&names);
    return names.count == count;
}

static bool value_check(struct gf_bytes *rest, uint32_t depth, struct gf_budget *budget);

static bool children_check(struct gf_doc_node node, uint32_t depth, struct gf_budget *budget)
{
    struct gf_bytes rest = {.data = node.body, .size = node.size};
    bool has_names = node.kind == GF_DOC_OBJECT;
    uint32_t count = 0;

    for (; rest.size > 0; count++) {
        if (has_names && (gf_doc_forms[(uint8_t)rest.data[0]].kind != GF_DOC_STRING ||
                          !value_check(&rest, depth, budget)))
            return false;
        if (!value_check(&rest, depth, budget))
            return false;
    }
    return count == gf_doc_count(node) && (!has_names || names_differ(node, count, budget));
}

/* Takes one value off `rest`. It has `depth` ancestors. */
static bool value_check(struct gf_bytes *rest, uint32_t depth, struct gf_budget *budget)
{
    size_t head_size = rest->size > 0 ? gf_doc_forms[(uint8_t)rest->data[0]].head_size : 0;
    struct gf_doc_node node;

    if (head_size == 0 || head_size > rest->size || !gf_budget_step(budget, 1))
        return false;
    node = gf_doc_root(*rest);
    if (node.size > rest->size - head_size)
        return false;
    *rest = gf_text_skip(*rest, head_size + node.size);
    if (node.kind == GF_DOC_STRING)
        return gf_doc_check_utf8(gf_doc_string(node), budget);
    if (!gf_doc_is_container(node))
        return !gf_doc_is_number(node) || gf_doc_number_check(node);
    if (depth == GF_DOC_DEPTH_MAX)
        return false;
    return node.tag == GF_DOC_TAG_FLOATS ? floats_check(node, budget)
                                         : children_check(node, depth + 1, budget);
}

bool gf_doc_check(struct gf_bytes block, struct gf_budget *budget)
{
    return block.size <= GF_DOC_SIZE_MAX && value_check(&block, 0, budget) && block.size == 0;
}
