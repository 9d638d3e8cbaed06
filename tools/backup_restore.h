/* Turning the chunks of a backup (backup_capture.h) into a data directory. A single node starts
 * from it, or a cluster is founded with it.
 *
 * What goes wrong ends the program, as in client.h, and leaves the directory half written.
 */
#pragma once

#include <stdbool.h>

#include "core/bytes.h"

struct backup_chunks;
struct backup_restore;
struct gf_driver;
struct gf_record;

struct backup_restore_options {
    const char *dir;          /* exists, and is empty */
    bool without_settings;    /* leave out what CONFIG SET and ACL have stored */
    struct gf_driver *driver; /* taken; NULL: the system's */
    /* Has decoded the chunks already, and the caller gives its records; or NULL. */
    const struct backup_chunks *source;
};

struct backup_restore *backup_restore_open(const struct backup_restore_options *options);

/* backup_restore_chunk - each one whole, in order, from the first up to a mark. */
void backup_restore_chunk(struct backup_restore *restore, struct gf_bytes chunk);

/* backup_restore_record - in place of the chunks, if the options have a source. */
void backup_restore_record(struct backup_restore *restore, const struct gf_record *record);

/* backup_restore_finish - frees it. The files are on the disk when it returns.
 *
 * Returns    whether a link to another site was left out
 */
bool backup_restore_finish(struct backup_restore *restore);
