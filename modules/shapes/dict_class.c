/* A class has several buckets of a large dict, or shares one of a small dict. */
#include "modules/shapes/dict_class.h"

#include "core/random.h"
#include "modules/shapes/dict_parts.h"

#define CLASS_MEAN_MAX 8u /* entries of a class that chance picks from, on average */
#define CLASS_SLOTS 32u   /* hardly any class has more; those beyond it wait until it has fewer */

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

/* The entries of a class with the lowest keys, in their order. */
struct lowest {
    struct gf_dict_entry entries[CLASS_SLOTS + 1];
    uint32_t count;
};

static bool is_before(const struct gf_dict_entry *a, const struct gf_dict_entry *b)
{
    char texts[2][GF_PACKED_TEXT_MAX];

    return gf_bytes_compare(gf_packed_text(&a->key, texts[0]), gf_packed_text(&b->key, texts[1])) <
           0;
}

static void lowest_add(void *context, const struct gf_dict_entry *entry)
{
    struct lowest *lowest = context;
    uint32_t at = lowest->count;

    for (; at > 0 && is_before(entry, &lowest->entries[at - 1]); at--)
        lowest->entries[at] = lowest->entries[at - 1];
    lowest->entries[at] = *entry;
    lowest->count += lowest->count < CLASS_SLOTS;
}

/* Draws a class and a slot in it, until that slot has an entry. */
void gf_dict_class_random(const struct gf_dict *dict, uint64_t *seed,
                          struct gf_dict_entry *ret_entry)
{
    struct gf_dict_class class = {0};
    struct lowest lowest;
    uint64_t slot;

    GF_ASSERT(dict->count > 0);
    while (dict->count >> class.bits > CLASS_MEAN_MAX && class.bits < 31)
        class.bits++;
    do {
        class.value = (uint32_t)(gf_random_next(seed) & ((UINT64_C(1) << class.bits) - 1));
        slot = gf_random_next(seed) % (class.bits == 0 ? dict->count : CLASS_SLOTS);
        lowest.count = 0;
        gf_dict_class_visit(dict, class, lowest_add, &lowest);
    } while (slot >= lowest.count);
    *ret_entry = lowest.entries[slot];
}
