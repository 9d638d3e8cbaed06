/* Counts announced keys, in two slots each. See intent.h. */
#include "shards/base/partitions/intent.h"

#include "core/assert.h"

#define KEPT_SIZE 512u /* bytes of hashes that stay allocated for the next use */

static uint32_t slot_of(uint64_t hash, uint32_t which)
{
    return (uint32_t)(hash >> (16 * which)) % GF_INTENT_SLOTS;
}

static bool list_is_empty(const struct gf_intent_list *list)
{
    return list->hashes.size == 0 && !list->has_all;
}

static void list_begin(struct gf_intents *intents, const struct gf_intent_list *list)
{
    if (list_is_empty(list))
        atomic_fetch_add(&intents->owners_count, 1);
}

void gf_intents_add(struct gf_intents *intents, struct gf_intent_list *list, uint64_t hash)
{
    list_begin(intents, list);
    gf_buf_add(&list->hashes, (struct gf_bytes){(const char *)&hash, sizeof(hash)});
    atomic_fetch_add(&intents->slots[slot_of(hash, 0)], 1);
    atomic_fetch_add(&intents->slots[slot_of(hash, 1)], 1);
}

void gf_intents_add_all(struct gf_intents *intents, struct gf_intent_list *list)
{
    list_begin(intents, list);
    if (!list->has_all)
        atomic_fetch_add(&intents->all_count, 1);
    list->has_all = true;
}

void gf_intents_withdraw(struct gf_intents *intents, struct gf_intent_list *list)
{
    const uint64_t *hashes = (const void *)list->hashes.data;

    if (list_is_empty(list))
        return;
    for (size_t i = 0; i < list->hashes.size / sizeof(*hashes); i++) {
        atomic_fetch_sub(&intents->slots[slot_of(hashes[i], 0)], 1);
        atomic_fetch_sub(&intents->slots[slot_of(hashes[i], 1)], 1);
    }
    if (list->has_all)
        atomic_fetch_sub(&intents->all_count, 1);
    atomic_fetch_sub(&intents->owners_count, 1);
    if (list->hashes.size > KEPT_SIZE)
        gf_buf_deinit(&list->hashes);
    list->hashes.size = 0;
    list->has_all = false;
}

void gf_intent_list_deinit(struct gf_intent_list *list)
{
    GF_ASSERT(list_is_empty(list));
    gf_buf_deinit(&list->hashes);
}

bool gf_intents_meet(const struct gf_intents *intents, const uint64_t *hashes, uint32_t count)
{
    if (!gf_intents_exist(intents))
        return false;
    if (!hashes || atomic_load(&intents->all_count) > 0)
        return true;
    for (uint32_t i = 0; i < count; i++) {
        if (atomic_load(&intents->slots[slot_of(hashes[i], 0)]) > 0 &&
            atomic_load(&intents->slots[slot_of(hashes[i], 1)]) > 0)
            return true;
    }
    return false;
}
