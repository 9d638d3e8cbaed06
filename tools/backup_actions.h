/* The actions of gofish-backup. Each returns the exit status, or fails as in client.h. */
#pragma once

#include "tools/backup_store.h"
#include "tools/client.h"

#define BACKUP_LATEST UINT64_MAX
#define BACKUP_REFUSED 75 /* an exit status that only `archive` sees: waiting will hardly help */

/* The command line. */
struct backup_request {
    struct client_options server;
    struct backup_location location;
    const char *dir;              /* to restore into; or NULL */
    const char *name;             /* of one backup, or NULL */
    uint64_t time_ms;             /* or BACKUP_LATEST */
    uint64_t keep_count, keep_ms; /* 0 = no such rule */
    uint64_t full_every_ms, sync_every_ms;
    uint64_t rate;       /* MB a second, and so bytes a microsecond; 0 = any */
    uint64_t slice_size; /* MB that a restore replays at once; 0 = by the target */
    const char *modules; /* for the server that the tool starts, or NULL */
    bool names_server;   /* --host or --port is given */
    bool accepts_partial;
    bool without_replay;
    bool without_settings;
    bool is_quiet;
};

/* backup_write.c */
int backup_take(const struct backup_request *request);
/* backup_take_and_continue - one full backup and then its changes, until SIGTERM or SIGINT.
 * full_done   called when the full backup is stored; or NULL. With it, a store that fails or a node
 *             that refuses the user ends the process with BACKUP_REFUSED. */
int backup_take_and_continue(const struct backup_request *request, void (*full_done)(void));

/* backup_archive.c */
int backup_archive(const struct backup_request *request);

/* backup_read.c */
int backup_list(const struct backup_request *request);
int backup_verify(const struct backup_request *request);
int backup_restore_dir(const struct backup_request *request);
int backup_restore_running(const struct backup_request *request);

/* backup_prune.c. Without a rule it does nothing. */
int backup_prune(const struct backup_request *request);
