/* A list in which like entries merge. See denials.h. */
#include "shards/base/users/denials.h"

#include "core/alloc.h"

#define RECENT_COUNT 10u
#define RECENT_US 60000000u

void gf_denials_init(struct gf_denials *denials)
{
    denials->count = 0;
    gf_list_init(&denials->entries);
}

static bool is_like(const struct gf_denial_entry *old, const struct gf_denial_entry *entry)
{
    return old->reason == entry->reason && old->updated_us + RECENT_US >= entry->created_us &&
           strcmp(old->context, entry->context) == 0 && strcmp(old->object, entry->object) == 0 &&
           strcmp(old->user, entry->user) == 0;
}

static struct gf_denial_entry *like_find(const struct gf_denials *denials,
                                         const struct gf_denial_entry *entry)
{
    struct gf_link *link = gf_list_peek_front(&denials->entries);

    for (uint32_t i = 0; link && i < RECENT_COUNT; i++) {
        if (is_like(gf_container(link, struct gf_denial_entry, link), entry))
            return gf_container(link, struct gf_denial_entry, link);
        link = gf_list_next(&denials->entries, link);
    }
    return NULL;
}

struct gf_denial_entry *gf_denials_add(struct gf_denials *denials,
                                       const struct gf_denial_entry *entry)
{
    struct gf_denial_entry *old = like_find(denials, entry);
    struct gf_denial_entry *copy = gf_alloc(GF_MEMORY_OTHER, sizeof(*copy));

    *copy = *entry;
    copy->link = (struct gf_link){0};
    gf_list_push_front(&denials->entries, &copy->link);
    if (!old) {
        denials->count++;
        return copy;
    }
    copy->count += old->count;
    copy->id = old->id < copy->id ? old->id : copy->id;
    copy->created_us = old->created_us < copy->created_us ? old->created_us : copy->created_us;
    gf_list_remove(&old->link);
    gf_free(GF_MEMORY_OTHER, old);
    return NULL;
}

void gf_denials_trim(struct gf_denials *denials, uint64_t count)
{
    for (; denials->count > count; denials->count--) {
        struct gf_link *last = denials->entries.head.prev;

        gf_list_remove(last);
        gf_free(GF_MEMORY_OTHER, gf_container(last, struct gf_denial_entry, link));
    }
}
