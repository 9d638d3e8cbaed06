/* Would a server start with this log? Reads it as the server does, and changes nothing.
 *
 * No command runs. So it is not asked whether all of them are known, which depends on the modules
 * that are loaded.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/driver.h"
#include "raft/recover.h"
#include "shards/storage/log/entry.h"

struct gf_datadir;
struct gf_group;
struct gf_group_history;

struct log_check {
    struct gf_segments segments; /* that there are */
    int error;                   /* GF_OK: it would */
    /* `reason` says why not; `place` and `is_damaged`, where the log ends. */
    struct gf_recover recover;
    char wrong[128]; /* with a partition: a sentence, or nothing */
    bool is_member;  /* of a cluster */
    /* The rest is its own. */
    struct gf_wal_options options;
    struct gf_wal_owner owner;
    struct gf_group *groups;             /* by id; owned */
    struct gf_group_history **histories; /* a member's groups, made when needed; owned */
    size_t kept_size;                    /* their uncommitted entries */
    struct gf_entry_reader reader;
    struct gf_limits limits;
    bool is_over;
};

/* log_check_run - look at the log in this folder.
 *
 * datadir    says whose it is; node 0 = whoever wrote it
 */
void log_check_run(struct log_check *check, struct gf_core *core, const char *dir,
                   const struct gf_datadir *datadir);
void log_check_deinit(struct log_check *check);
