/* Naming, finding and removing backups. See backup_catalog.h. */
#include "tools/backup_catalog.h"

#include <inttypes.h>
#include <stdio.h>
#include <time.h>

#include "core/text.h"
#include "tools/backup_actions.h"
#include "tools/client.h"

#define NAME_TIME "%Y%m%d-%H%M%S-"

struct backup_text backup_name(uint64_t began_ms, uint64_t id)
{
    time_t seconds = (time_t)(began_ms / 1000);
    struct backup_text name;
    struct tm parts;
    size_t size = strftime(name.text, sizeof(name.text), NAME_TIME, gmtime_r(&seconds, &parts));

    snprintf(name.text + size, sizeof(name.text) - size, "%08" PRIx32, (uint32_t)id);
    return name;
}

struct backup_text backup_part_name(uint64_t number)
{
    struct backup_text name;

    snprintf(name.text, sizeof(name.text), "%08" PRIu64 ".part", number);
    return name;
}

static bool entry_parse_name(struct backup_entry *entry, const char *name)
{
    struct tm parts = {0};
    const char *id = strptime(name, NAME_TIME, &parts);

    if (!id)
        return false;
    entry->began_ms = (uint64_t)timegm(&parts) * 1000;
    entry->name = backup_name(entry->began_ms, strtoull(id, NULL, 16));
    return strcmp(entry->name.text, name) == 0;
}

static void entry_read_head(struct backup_entry *entry, struct backup_store *store)
{
    struct gf_buf head = {0};

    entry->has_head = store->get(store, entry->name.text, BACKUP_HEAD, &head);
    entry->flaw = entry->has_head ? backup_header_parse(gf_buf_bytes(&head), &entry->head)
                                  : "is missing: the backup is incomplete";
    gf_buf_deinit(&head);
}

static int entry_compare(const void *left, const void *right)
{
    const struct backup_entry *a = left, *b = right;
    uint64_t a_ms = a->flaw ? a->began_ms : a->head.last_ms;
    uint64_t b_ms = b->flaw ? b->began_ms : b->head.last_ms;

    if (a_ms == b_ms)
        return strcmp(a->name.text, b->name.text);
    return a_ms < b_ms ? -1 : 1;
}

struct backup_catalog backup_catalog_read(struct backup_store *store, const char *name)
{
    struct backup_catalog catalog = {0};
    struct gf_buf names = {0};

    store->list(store, "", &names);
    for (struct gf_bytes rest = gf_buf_bytes(&names); rest.size > 0;) {
        const char *found = gf_text_cut(&rest, '\0').data;
        struct backup_entry entry = {0}, *entries;

        if ((name && strcmp(name, found) != 0) || !entry_parse_name(&entry, found))
            continue;
        entry_read_head(&entry, store);
        entries = reallocarray(catalog.entries, catalog.count + 1, sizeof(entry));
        if (!entries)
            client_fail(CLIENT_FAILED, "no memory for the list of backups");
        catalog.entries = entries;
        catalog.entries[catalog.count++] = entry;
    }
    gf_buf_deinit(&names);
    if (catalog.count > 0)
        qsort(catalog.entries, catalog.count, sizeof(*catalog.entries), entry_compare);
    else if (name)
        client_fail(CLIENT_FAILED, "there is no backup %s", name);
    return catalog;
}

void backup_catalog_deinit(struct backup_catalog *catalog)
{
    free(catalog->entries);
}

/* Falling back to an older backup is the user's decision. */
static void refuse_unreadable(const struct backup_catalog *catalog,
                              const struct backup_entry *chosen, uint64_t time_ms)
{
    for (size_t i = catalog->count; i-- > 0;) {
        const struct backup_entry *entry = &catalog->entries[i];

        if (entry->flaw && entry->began_ms <= time_ms &&
            (!chosen || (entry->has_head && entry->began_ms >= chosen->began_ms)))
            client_fail(CLIENT_FAILED, "%s: the head %s%s", entry->name.text, entry->flaw,
                        chosen ? "; choose another backup with --backup" : "");
    }
}

bool backup_is_of_future(const struct backup_entry *entry)
{
    return entry->head.last_ms > backup_now_ms() + 60000;
}

struct backup_entry backup_catalog_choose(const struct backup_catalog *catalog, uint64_t time_ms)
{
    const struct backup_entry *chosen = NULL;

    for (size_t i = 0; i < catalog->count; i++) {
        if (!catalog->entries[i].flaw && catalog->entries[i].head.first_ms <= time_ms)
            chosen = &catalog->entries[i];
    }
    refuse_unreadable(catalog, chosen, time_ms);
    if (catalog->count == 0)
        client_fail(CLIENT_FAILED, "there is no backup");
    if (!chosen)
        client_fail(CLIENT_FAILED, "no backup is as old as %s", backup_time_text(time_ms).text);
    if (time_ms == BACKUP_LATEST && catalog->count > 1 && backup_is_of_future(chosen))
        client_fail(CLIENT_FAILED, "%s ends in the future; choose with --backup or --time",
                    chosen->name.text);
    return *chosen;
}

void backup_remove(struct backup_store *store, const char *name)
{
    struct gf_buf files = {0};

    store->remove(store, name, BACKUP_HEAD);
    store->list(store, name, &files);
    for (struct gf_bytes rest = gf_buf_bytes(&files); rest.size > 0;)
        store->remove(store, name, gf_text_cut(&rest, '\0').data);
    gf_buf_deinit(&files);
}
