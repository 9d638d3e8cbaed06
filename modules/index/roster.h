/* Items of one size under stable numbers. A new item gets the lowest free number.
 *
 * Items are in pages and never move. A page is freed with its last item.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define GF_ROSTER_WIDTH 64u /* items in a page, and pages in a group */

struct gf_roster_group {
    uint64_t used[GF_ROSTER_WIDTH]; /* for each page, a bit for each item */
    char *pages[GF_ROSTER_WIDTH];   /* owned; NULL if none is used */
};

/* Zeroed but for `item_size`: empty. It holds no memory then. */
struct gf_roster {
    struct gf_roster_entry {
        struct gf_roster_group *group; /* owned; NULL if `count` is 0 */
        uint32_t count;
    } * entries; /* owned */
    uint32_t entries_count;
    uint32_t first_open; /* the groups before it are full */
    uint32_t item_size;
};

#define GF_ROSTER_GROUP_ITEMS (GF_ROSTER_WIDTH * GF_ROSTER_WIDTH)

/* gf_roster_end - all numbers in use are lower. */
static inline uint32_t gf_roster_end(const struct gf_roster *roster)
{
    return roster->entries_count * GF_ROSTER_GROUP_ITEMS;
}

/* gf_roster_at - an item that is in use. */
static inline void *gf_roster_at(const struct gf_roster *roster, uint32_t number)
{
    const struct gf_roster_group *group = roster->entries[number / GF_ROSTER_GROUP_ITEMS].group;

    return group->pages[number / GF_ROSTER_WIDTH % GF_ROSTER_WIDTH] +
           (size_t)(number % GF_ROSTER_WIDTH) * roster->item_size;
}

bool gf_roster_has(const struct gf_roster *roster, uint32_t number);

/* gf_roster_add - a zeroed item; or NULL without memory. For `held`, see held.h. */
void *gf_roster_add(struct gf_roster *roster, size_t *held, uint32_t *ret_number);
void gf_roster_remove(struct gf_roster *roster, uint32_t number, size_t *held);
