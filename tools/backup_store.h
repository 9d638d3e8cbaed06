/* A place that keeps backups: a folder, or a prefix in an S3 bucket. It has a folder for each
 * backup, with files in it. What goes wrong ends the program, as in client.h.
 */
#pragma once

#include "core/buf.h"

struct backup_store {
    /* All or nothing, and durable when it returns. It makes the folder, and replaces the file. */
    void (*put)(struct backup_store *store, const char *backup, const char *file,
                struct gf_bytes content);
    /* One try of `put`: false during an outage. NULL for a store that has none. */
    bool (*offer)(struct backup_store *store, const char *backup, const char *file,
                  struct gf_bytes content);
    /* Replaces `content`, with at most BACKUP_PART_MAX bytes. false if there is no such file. */
    bool (*get)(struct backup_store *store, const char *backup, const char *file,
                struct gf_buf *content);
    /* Appends the names of a backup's files, or with "" those of the folders; a 0 ends each. */
    void (*list)(struct backup_store *store, const char *backup, struct gf_buf *names);
    /* The file need not exist. The folder goes with its last file. */
    void (*remove)(struct backup_store *store, const char *backup, const char *file);
    void (*close)(struct backup_store *store);
};

struct backup_location {
    const char *text;                                /* a path, "s3://bucket/prefix", or "-" */
    const char *s3_endpoint, *s3_region, *s3_cacert; /* NULL = from the environment */
};

struct backup_store *backup_folder_open(const char *path);
struct backup_store *backup_s3_open(const struct backup_location *location);

static inline bool backup_location_is_pipe(const struct backup_location *location)
{
    return strcmp(location->text, "-") == 0;
}

/* backup_store_open - NULL for a pipe. A store must not be carried across a fork. */
static inline struct backup_store *backup_store_open(const struct backup_location *location)
{
    if (backup_location_is_pipe(location))
        return NULL;
    return strstr(location->text, "://") ? backup_s3_open(location)
                                         : backup_folder_open(location->text);
}

static inline void backup_store_close(struct backup_store *store)
{
    if (store)
        store->close(store);
}
