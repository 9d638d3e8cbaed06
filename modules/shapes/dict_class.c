/* A class has several buckets of a large dict, or shares one of a small dict. */
#include "modules/shapes/dict_class.h"

#include "modules/shapes/dict_parts.h"

void gf_dict_class_visit(const struct gf_dict *dict, struct gf_dict_class class,
                         void (*visit)(void *context, const struct gf_dict_entry *entry),
                         void *context)
{
    uint64_t classes = UINT64_C(1) << class.bits;

    if (dict->buckets_count == 0)
        return;
    for (uint64_t index = gf_dict_bucket_index(dict, class.value); index < dict->buckets_count;
         index += classes) {
        const struct gf_dict_bucket *bucket = *gf_dict_slot(dict, (uint32_t)index);
        const char *at = bucket ? bucket->entries : NULL;

        for (uint32_t i = 0; bucket && i < bucket->count; i++) {
            bool belongs = classes <= dict->buckets_count ||
                           gf_packed_hash(at, dict->hash_seed) % classes == class.value;
            struct gf_dict_entry entry;

            at = gf_dict_entry_read(dict, bucket->expiring, at, &entry);
            if (belongs)
                visit(context, &entry);
        }
    }
}
