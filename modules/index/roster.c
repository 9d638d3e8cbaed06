/* The pages and groups of a roster, as they come and go. */
#include "modules/index/roster.h"

#include <string.h>

#include "core/assert.h"
#include "modules/index/held.h"

#define ENTRIES_MAX (INT32_MAX / GF_ROSTER_GROUP_ITEMS)

static uint32_t page_of(uint32_t number)
{
    return number / GF_ROSTER_WIDTH % GF_ROSTER_WIDTH;
}

static uint64_t bit_of(uint32_t number)
{
    return (uint64_t)1 << (number % GF_ROSTER_WIDTH);
}

bool gf_roster_has(const struct gf_roster *roster, uint32_t number)
{
    const struct gf_roster_group *group;

    if (number >= gf_roster_end(roster))
        return false;
    group = roster->entries[number / GF_ROSTER_GROUP_ITEMS].group;
    return group && (group->used[page_of(number)] & bit_of(number)) != 0;
}

/* The first entry that is not full; or NULL without memory. */
static struct gf_roster_entry *entry_open(struct gf_roster *roster, size_t *held)
{
    struct gf_roster_entry *entries = roster->entries;

    for (; roster->first_open < roster->entries_count; roster->first_open++) {
        if (entries[roster->first_open].count < GF_ROSTER_GROUP_ITEMS)
            return &entries[roster->first_open];
    }
    if (roster->entries_count == ENTRIES_MAX)
        return NULL;
    entries = gf_held_resize(held, entries, (roster->entries_count + 1) * sizeof(*entries));
    if (!entries)
        return NULL;
    roster->entries = entries;
    entries[roster->entries_count] = (struct gf_roster_entry){0};
    return &entries[roster->entries_count++];
}

static void entry_free_if_empty(struct gf_roster *roster, struct gf_roster_entry *entry,
                                size_t *held)
{
    if (entry->count > 0)
        return;
    gf_held_free(held, entry->group);
    entry->group = NULL;
    while (roster->entries_count > 0 && !roster->entries[roster->entries_count - 1].group)
        roster->entries_count--;
    if (roster->entries_count == 0) {
        gf_held_free(held, roster->entries);
        roster->entries = NULL;
    }
}

/* Finds the first page with room, and allocates what is missing. */
static bool page_open(struct gf_roster_entry *entry, size_t item_size, size_t *held,
                      uint32_t *ret_page)
{
    uint32_t page = 0;

    if (!entry->group) {
        entry->group = gf_held_resize(held, NULL, sizeof(*entry->group));
        if (!entry->group)
            return false;
        *entry->group = (struct gf_roster_group){0};
    }
    while (entry->group->used[page] == UINT64_MAX)
        page++;
    if (!entry->group->pages[page])
        entry->group->pages[page] = gf_held_resize(held, NULL, GF_ROSTER_WIDTH * item_size);
    *ret_page = page;
    return entry->group->pages[page] != NULL;
}

void *gf_roster_add(struct gf_roster *roster, size_t *held, uint32_t *ret_number)
{
    struct gf_roster_entry *entry = entry_open(roster, held);
    uint32_t page;

    if (!entry)
        return NULL;
    if (!page_open(entry, roster->item_size, held, &page)) {
        entry_free_if_empty(roster, entry, held);
        return NULL;
    }
    *ret_number = roster->first_open * GF_ROSTER_GROUP_ITEMS + page * GF_ROSTER_WIDTH +
                  (uint32_t)__builtin_ctzll(~entry->group->used[page]);
    entry->group->used[page] |= bit_of(*ret_number);
    entry->count++;
    return memset(gf_roster_at(roster, *ret_number), 0, roster->item_size);
}

void gf_roster_remove(struct gf_roster *roster, uint32_t number, size_t *held)
{
    uint32_t at = number / GF_ROSTER_GROUP_ITEMS, page = page_of(number);
    struct gf_roster_entry *entry = &roster->entries[at];

    GF_ASSERT(gf_roster_has(roster, number));
    entry->group->used[page] &= ~bit_of(number);
    if (entry->group->used[page] == 0) {
        gf_held_free(held, entry->group->pages[page]);
        entry->group->pages[page] = NULL;
    }
    if (at < roster->first_open)
        roster->first_open = at;
    entry->count--;
    entry_free_if_empty(roster, entry, held);
}
