/* The data directory, and what it says about itself: the file `gofish`, a few lines of text.
 *
 *     gofish-data 1
 *     node 5f1c0d7e2a9b4c36
 *     partitions 64
 *     cores 2
 *     hash-seed 90d1b2c3a4f50617
 *     layout 1
 *     default standalone
 *     logs complete
 *
 * "default standalone" is written only into a new directory. One without that line was made when
 * cluster-enabled was yes by default, and keeps that default (cluster.h).
 *
 * The last line comes when all cores have begun their logs: one that is missing then is lost, and
 * no server starts without it. (What an older version has written has no such line.) Without
 * the line a missing log is an empty one, and a directory with no log at all is begun again, with
 * the cores and partitions of this start.
 *
 * Between two runs of a move, the last line is "logs flat" (move.h). A start that appends to these
 * logs changes it back first. Older versions do that too, because they miss "logs complete".
 *
 * Beside it are the logs, logs-1/core-0 and so on. Who starts with other cores writes new ones,
 * logs-2, and names them here when they are complete (move.h): so the file says which logs are
 * the data, whenever the power goes. Others are left-overs, and go.
 *
 * One process has the directory at a time.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct gf_driver;
struct gf_settings;

#define GF_PARTITIONS_TO_SPREAD 256u /* four for each of 64 cores */
#define GF_DATADIR_PATH_MAX 4096

/* A member that forgets entries or votes can make its cluster lose acknowledged writes. */
#define GF_DATADIR_MEMBER_ADVICE                                                                   \
    "This is a cluster member: do not repair or restore its files. Empty the directory only if "   \
    "the other nodes have a leader without this node; it then gets all data again"

struct gf_datadir {
    uint64_t node;       /* id of the data; 0 = there is none */
    uint64_t partitions; /* of these logs */
    uint64_t cores;      /* whose logs it has */
    uint64_t hash_seed;  /* SCAN's cursors mean the same after a restart */
    uint64_t layout;     /* which logs: 1, 2, 3 … */
    bool is_member;      /* of a cluster: the first line says 2 */
    bool is_standalone;  /* cluster-enabled is no by default */
    bool has_logs;       /* all cores have begun theirs */
    bool is_flat;        /* ... and they hold nothing but one rewrite */
    bool is_new;         /* this start has made it; not in the file */
};

/* gf_datadir_read - what a directory says about itself; nothing is changed.
 *
 * Returns    GF_OK; GF_ENOENT: it says nothing; GF_EUNSUPPORTED: a newer version wrote it;
 *            GF_ECORRUPT; GF_EINVAL: the path is too long; or the disk's error
 */
int gf_datadir_read(struct gf_driver *driver, const char *dir, struct gf_datadir *ret_datadir);

/* gf_datadir_choose_durability - earlier versions stored data in spite of `appendonly no` and
 * `save ""`. On a directory that one of them made, an implied durability none becomes async. */
void gf_datadir_choose_durability(struct gf_settings *settings, struct gf_driver *driver);

/* gf_datadir_choose_partitions - replaces partitions 0 by the directory's number. If there is none,
 * or it is below `cores`, by the default. A single node that founds a cluster gets enough to
 * spread, because the number cannot change afterwards. */
void gf_datadir_choose_partitions(struct gf_settings *settings, uint16_t cores,
                                  struct gf_driver *driver);

/* gf_datadir_open - make the directory, or take what is there. Blocks: at the start only.
 *
 * cores      of this start; the data's may be others
 * ret_why    on failure: what is wrong and what to do; at least 512 bytes
 */
int gf_datadir_open(const struct gf_settings *settings, uint16_t cores, struct gf_driver *driver,
                    struct gf_datadir *ret_datadir, char *ret_why, size_t why_size);

/* gf_datadir_change - from now on the data is what the logs of this layout hold; all others go.
 * Blocks. Returns GF_OK, or ret_why. */
int gf_datadir_change(const struct gf_settings *settings, const struct gf_datadir *datadir,
                      struct gf_driver *driver, char *ret_why, size_t why_size);

/* gf_datadir_log - the folder of a core's log. */
void gf_datadir_log(const char *dir, uint64_t layout, uint16_t core,
                    char path[GF_DATADIR_PATH_MAX]);
