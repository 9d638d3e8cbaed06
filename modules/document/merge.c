/* See merge.h. Old members keep their places, and new ones follow in the order of the patch. */
#include "modules/document/merge.h"

#include "modules/document/names.h"

/* Writes the members that `object` names: the target, or else the patch. Returns their count. */
static uint32_t members_merge(struct gf_doc_output *out, struct gf_doc_node object,
                              struct gf_doc_names *patches, bool is_target)
{
    struct gf_doc_walk walk = gf_doc_walk_of(object);
    uint32_t count = 0;

    while (gf_budget_is_open(out->budget) && gf_doc_next(&walk)) {
        struct gf_doc_node patch = gf_doc_names_take(patches, walk.name);

        if (patch.body ? patch.kind == GF_DOC_NULL : !is_target)
            continue;
        gf_doc_put_string(out, walk.name);
        if (patch.body)
            gf_doc_merge(out, is_target ? walk.node : (struct gf_doc_node){0}, patch);
        else
            gf_doc_put_node(out, walk.node);
        count++;
    }
    return count;
}

void gf_doc_merge(struct gf_doc_output *out, struct gf_doc_node target, struct gf_doc_node patch)
{
    struct gf_doc_names patches;
    uint32_t count = 0;
    size_t start;

    if (patch.kind != GF_DOC_OBJECT) {
        gf_doc_put_node(out, patch);
        return;
    }
    start = gf_doc_open(out);
    gf_doc_names_init(&patches, patch, gf_doc_count(patch), out->budget);
    if (target.kind == GF_DOC_OBJECT)
        count = members_merge(out, target, &patches, true);
    count += members_merge(out, patch, &patches, false);
    gf_doc_names_deinit(&patches);
    gf_doc_close(out, start, GF_DOC_OBJECT, count);
}
