/* No entry changes its bucket or its position, so a tap need not be told. See dict_defrag.h. */
#include "modules/shapes/dict_defrag.h"

#include "core/alloc.h"
#include "modules/shapes/dict_parts.h"

static void far_write(const char *at, struct gf_packed_far *far)
{
    struct gf_packed_draft draft = gf_packed_draft_far(far);

    GF_ASSERT((uint8_t)*at == GF_PACKED_FAR);
    gf_packed_write((char *)at, &draft);
}

static void entries_defrag(struct gf_dict *dict, struct gf_dict_bucket *bucket,
                           struct gf_defrag_walk *walk, gf_dict_key_moved *key_moved)
{
    const char *at = bucket->entries;

    for (uint32_t i = 0; i < bucket->count; i++) {
        struct gf_dict_entry entry = {0};
        const char *next = gf_dict_entry_read(dict, bucket->expiring, at, &entry);
        struct gf_packed_far *key = gf_defrag_copy(walk, entry.key.far);

        if (key) {
            if (key_moved)
                key_moved(dict, &entry, key);
            far_write(at, key);
            gf_free(GF_MEMORY_DATA, entry.key.far);
        }
        if (entry.value.far)
            far_write(gf_packed_next(at), gf_defrag_block(walk, entry.value.far));
        at = next;
    }
}

bool gf_dict_defrag(struct gf_dict *dict, struct gf_defrag_walk *walk, gf_dict_key_moved *key_moved)
{
    while (walk->cursor[0] < dict->buckets_count && walk->budget > 0) {
        uint32_t index = (uint32_t)walk->cursor[0]++;
        struct gf_dict_bucket **slot;

        if (index == 0)
            dict->segments = gf_defrag_block(walk, dict->segments);
        if (index % GF_DICT_SEGMENT == 0) {
            struct gf_dict_segment **segment = &dict->segments[index / GF_DICT_SEGMENT];

            *segment = gf_defrag_block(walk, *segment);
            (*segment)->expiries = gf_defrag_block(walk, (*segment)->expiries);
        }
        slot = gf_dict_slot(dict, index);
        *slot = gf_defrag_block(walk, *slot);
        if (*slot)
            entries_defrag(dict, *slot, walk, key_moved);
    }
    return walk->cursor[0] >= dict->buckets_count;
}
