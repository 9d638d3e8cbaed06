/* The backups in a store.
 *
 *   20260131-235959-1a2b3c4d/     when it began, and a piece of its id
 *       00000001.part ...         backup_part.h
 *       head                      a copy of the header of the last part that counts
 *
 * The head is written after its part, and first when the full backup is whole. It is removed first.
 * So a backup without a head is incomplete, and a part that a head counts must be there.
 */
#pragma once

#include "tools/backup_part.h"
#include "tools/backup_store.h"
#include "tools/backup_text.h"

#define BACKUP_HEAD "head"

struct backup_entry {
    struct backup_text name;
    uint64_t began_ms;
    bool has_head;
    const char *flaw;          /* of the head, as in backup_part.h; or NULL */
    struct backup_header head; /* zeroed if there is a flaw */
};

struct backup_catalog {
    struct backup_entry *entries; /* owned; by their last mark, the oldest first */
    size_t count;
};

struct backup_text backup_name(uint64_t began_ms, uint64_t id);
struct backup_text backup_part_name(uint64_t number);

/* backup_catalog_read - all backups, or the one that is named. Other folders are passed over. */
struct backup_catalog backup_catalog_read(struct backup_store *store, const char *name);
void backup_catalog_deinit(struct backup_catalog *catalog);

/* backup_catalog_choose - the backup with the last mark up to this time. It ends the program if
 * there is none, or if one with an unreadable head might have a later mark. */
struct backup_entry backup_catalog_choose(const struct backup_catalog *catalog, uint64_t time_ms);

void backup_remove(struct backup_store *store, const char *name);

/* backup_is_of_future - it ends later than two clocks may differ, so one of them was wrong. */
bool backup_is_of_future(const struct backup_entry *entry);
