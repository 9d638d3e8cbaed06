/* A change of the function libraries: FUNCTION LOAD, DELETE, FLUSH or RESTORE.
 *
 * The keeper (change.h) takes one at a time. It checks the names, logs the change, and applies it.
 * With `--durability sync` it waits for the disk before the last step, so no client can see a
 * library that a crash would take back. A refused change has no effect at all.
 *
 * The change of an EXEC is staged, and applied at once for the commands behind it. Until it counts,
 * GF_ATTENTION_LIBRARIES holds back other changes, other users of libraries, and their rewrite.
 */
#pragma once

#include <stdbool.h>

#include "protocol/messages.h"
#include "shards/execution/script_store/change.h"
#include "shards/execution/script_store/library_set.h"
#include "shards/storage/log/durable.h"

enum gf_library_action {
    GF_LIBRARY_APPEND,  /* add libraries whose names are new */
    GF_LIBRARY_REPLACE, /* add libraries, in place of those with the same names */
    GF_LIBRARY_FLUSH,   /* remove all libraries, then add */
    GF_LIBRARY_DELETE,  /* remove the library called `name` */
};

struct gf_library_change {
    struct gf_change change; /* first */
    enum gf_library_action action;
    /* A cluster client sends its command to every core. So it is no error that an equal library
     * is there already, or that the library to delete is gone. */
    bool may_repeat;
    struct gf_library_set added;
    struct gf_bytes name;       /* to delete, or what `refusal` is about; borrowed */
    enum gf_message_id refusal; /* GF_MSG_NONE: the change was made */
    struct gf_link link;        /* gf_catalog.library_changes */
    struct gf_settle settle;
};

/* gf_library_change_init - the caller then fills `added` or `name`, and calls gf_change_start. */
void gf_library_change_init(struct gf_library_change *change, const struct gf_worker *home,
                            enum gf_library_action action,
                            void (*done)(struct gf_worker *home, struct gf_change *change));

/* gf_library_change_deinit - after `done`, or if it was never started. */
void gf_library_change_deinit(struct gf_library_change *change);

/* gf_libraries_release - the staged changes count. Starts `change`, which tells all cores. */
void gf_libraries_release(struct gf_worker *home, struct gf_change *change,
                          void (*done)(struct gf_worker *home, struct gf_change *change));

/* The hooks `size`, `replayed`, `rewrite`, `adopt` and `adopted` of log/hooks.h. */
uint64_t gf_libraries_size(const struct gf_worker *keeper);
void gf_libraries_share(struct gf_worker *keeper);
void gf_libraries_rewrite(struct gf_worker *keeper);
void gf_libraries_adopt(struct gf_worker *worker, const struct gf_worker *keeper);
void gf_libraries_adopted(struct gf_worker *keeper);
