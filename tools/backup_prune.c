/* Retention: which backups are removed. */
#include <stdio.h>

#include "tools/backup_actions.h"
#include "tools/backup_catalog.h"

#define ABANDONED_MS UINT64_C(86400000) /* after so long, nobody is still writing it */

/* The readable backups that end later than the one that is judged, but not in the future. */
struct newer {
    uint64_t count;
    uint64_t first_ms; /* the earliest of their marks */
};

static bool is_kept(const struct backup_request *request, const struct backup_entry *entry,
                    struct newer newer)
{
    uint64_t now_ms = backup_now_ms();

    if (newer.count == 0)
        return true;
    if (entry->flaw) /* an unreadable head may be that of a newer version */
        return entry->has_head || entry->began_ms + ABANDONED_MS > now_ms;
    /* After a long full backup, the running archive ends earlier than its predecessor. */
    if (!entry->head.is_last &&
        (entry->head.last_ms + ABANDONED_MS > now_ms || entry->head.first_ms > newer.first_ms))
        return true;
    if (newer.count < request->keep_count)
        return true;
    return request->keep_ms > 0 && (entry->head.last_ms + request->keep_ms > now_ms ||
                                    newer.first_ms + request->keep_ms > now_ms);
}

int backup_prune(const struct backup_request *request)
{
    struct newer newer = {.first_ms = UINT64_MAX};
    struct backup_catalog catalog;
    struct backup_store *store;

    if (request->keep_count == 0 && request->keep_ms == 0)
        return EXIT_SUCCESS;
    store = backup_store_open(&request->location);
    catalog = backup_catalog_read(store, NULL);
    for (size_t i = catalog.count; i-- > 0;) {
        const struct backup_entry *entry = &catalog.entries[i];

        if (!is_kept(request, entry, newer)) {
            backup_remove(store, entry->name.text);
            if (!request->is_quiet)
                fprintf(stderr, "%s: removed\n", entry->name.text);
        } else if (!entry->flaw && !backup_is_of_future(entry)) {
            newer.count++;
            if (entry->head.first_ms < newer.first_ms)
                newer.first_ms = entry->head.first_ms;
        }
    }
    backup_catalog_deinit(&catalog);
    backup_store_close(store);
    return EXIT_SUCCESS;
}
