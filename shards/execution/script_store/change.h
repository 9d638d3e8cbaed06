/* The way of a change to the catalogs of all cores.
 *
 *     home core             keeper                       every other core
 *     gf_change_start --->  decide
 *                           gf_change_spread --------->  apply
 *     done  <-------------  all have applied it  <-------'
 *
 * One core, the keeper, decides all changes and applies them first. It is the core whose log holds
 * the libraries (log/hooks.h). Its messages reach each core in order, so all catalogs end the same,
 * whichever cores the changes came from. A change takes no lock, so a transaction can wait for one.
 *
 * On close: a core is not quiet before its changes are done.
 */
#pragma once

#include "shards/base/partitions/message.h"
#include "shards/storage/log/fanout.h"

struct gf_staged_entry;

/* What the changes of a transaction leave to its commit (scripts/changes.h). */
struct gf_change_scope {
    struct gf_staged_entry **staged; /* for records of libraries; NULL: they go to the log */
    bool has_libraries;              /* it has staged some */
    bool awaits_commit;
};

/* Embedded in its owner, who sets the callbacks and leaves it alone until `done`. */
struct gf_change {
    struct gf_message message;
    struct gf_fanout round;
    bool awaits_commit; /* set by `decide`: `done` comes when the keeper's log is committed, too */
    struct gf_change_scope *scope; /* it waits for that commit, instead of `done`; or NULL */
    /* Changes the keeper's catalog and calls gf_change_spread, in one step: at once or later. */
    void (*decide)(struct gf_worker *keeper, struct gf_change *change);
    /* Runs on several cores at once, so it only reads the change. */
    void (*apply)(struct gf_worker *worker, const struct gf_change *change);
    /* May free the change. It never runs inside gf_change_start. */
    void (*done)(struct gf_worker *home, struct gf_change *change);
};

void gf_change_start(struct gf_worker *home, struct gf_change *change);
void gf_change_spread(struct gf_worker *keeper, struct gf_change *change);
