/* The folder that --salvage names. All calls block.
 *
 *     data/               the data directory as it was before
 *     keys-CORE.txt       what was set aside, one line each
 *     crash-HASH-STEP     a step that has crashed the process
 *     leak-TYPE           freeing a value of the type with this id has crashed it
 *     done                the salvage is over, and the option does nothing any more
 */
#pragma once

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "core/buf.h"
#include "shards/storage/log/datadir.h"

struct gf_server;

struct gf_salvage_crash {
    uint64_t hash; /* of the entry */
    uint64_t step;
};

/* Of the node. Cores change only `done_count`. */
struct gf_salvage_folder {
    char path[GF_DATADIR_PATH_MAX / 2];
    struct gf_buf crashes; /* struct gf_salvage_crash */
    _Atomic uint32_t done_count;
};

/* gf_salvage_folder_open - before the data directory is opened. If there is something to salvage,
 * copies it and sets server->salvage. Returns GF_OK, or ret_why. */
int gf_salvage_folder_open(struct gf_server *server, struct gf_driver *driver, char *ret_why,
                           size_t why_size);
/* gf_salvage_folder_close - accepts NULL. */
void gf_salvage_folder_close(struct gf_salvage_folder *folder);

/* gf_salvage_folder_has_crash - an earlier run has crashed there. */
bool gf_salvage_folder_has_crash(const struct gf_salvage_folder *folder,
                                 struct gf_salvage_crash crash);

/* These return GF_OK, or the disk's error. The first two allocate nothing. */
int gf_salvage_folder_add_leak(const struct gf_salvage_folder *folder, struct gf_driver *driver,
                               uint8_t type);
int gf_salvage_folder_add_crash(const struct gf_salvage_folder *folder, struct gf_driver *driver,
                                struct gf_salvage_crash crash, const char *description);
int gf_salvage_folder_add_keys(const struct gf_salvage_folder *folder, struct gf_driver *driver,
                               uint16_t core, struct gf_bytes lines);

/* gf_salvage_folder_finish - no start will meet the bad entries again. false: the folder does not
 * say so, and the next start would salvage once more. */
bool gf_salvage_folder_finish(const struct gf_salvage_folder *folder, struct gf_driver *driver);
