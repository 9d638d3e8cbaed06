/* Work that pauses: a *job* runs on a fiber, one slice at a time. It is a row of one core
 * (row_job.h), or a hold (scripts/hold.h), which borrows the partitions anew for each slice.
 *
 * A long command (GF_SLICED), such as COPY of a large hash, keeps its keys locked (lock.h). Its
 * loops call gf_exec_pause, which leaves the fiber when the slice is used up. In each turn of the
 * core, one long job gets its next slice.
 *
 * Pauses do not change the result. No other command gets at the keys, and during a pause:
 *
 *   objects            on the cores of its keys do not move (gf_heap_pin)
 *   its partitions     count as locked for expiry, eviction and flushing
 *   arguments, answer  belong to the request
 *
 * A command that reads keys it does not name (SORT with BY) locks all partitions. If it changes
 * nothing, other commands may read between its slices (lock.h: `reads`).
 *
 * On small values the command runs in one go, without a fiber. A command with several keys, or in a
 * transaction, is judged beforehand by the size of its values. A command with one key, or with
 * GF_POSTPONES, starts like any other. If it finds much to do (gf_exec_is_long), it returns and is
 * run again on a fiber. A blocking command (waiters.h) does the same when it has found something.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/driver.h"
#include "core/fiber.h"
#include "core/list.h"
#include "core/timer.h"
#include "modules/exec.h"
#include "shards/base/partitions/moment.h"
#include "shards/base/partitions/untouched.h"
#include "shards/base/stats/timing.h"
#include "shards/storage/cold/page_in.h"
#include "shards/storage/log/draft.h"

struct gf_command;
struct gf_run;
struct gf_worker;

#define GF_SLICE_NS 200000u     /* of one turn */
#define GF_SLICE_ELEMENTS 2000u /* more are worth slices: they take about as long as one */

#define GF_SLICE_UNTIL_WOKEN UINT64_MAX /* as a time to rest: until gf_slice_wake */

/* The fiber of a job, and its time. The owner sets the first five fields. */
struct gf_slice {
    struct gf_worker *worker;
    /* On the fiber; returns when the next slice begins, after rest_ns at the earliest. */
    void (*yield)(struct gf_slice *slice, uint64_t rest_ns);
    void (*around)(struct gf_slice *slice, bool enters); /* the fiber, once it has left; or NULL */
    void (*ended)(struct gf_slice *slice);
    struct gf_fibers *stacks;

    const struct gf_run *inner; /* the command that runs                            */
    uint64_t now_ms;            /* ... and its time, which stands still             */
    struct gf_moment moment;    /* that the job keeps; swapped with the core's while it runs */
    struct gf_timing_span span; /* of the slice that runs                           */
    uint64_t end_ns;            /* ... which is over then                           */
    uint64_t duration_ns;       /* of those before                                  */
    struct gf_draft *drafts;    /* that the command has logged; owned               */
    bool must_run;              /* as in gf_page_in, for the keys that it finds     */

    bool may_rest; /* that command runs, and may pause for the disk anywhere */
    struct gf_page_in_share page_ins;

    struct gf_fiber *fiber;
    void (*action)(struct gf_slice *slice);
    uint32_t pending; /* the fiber goes on after so many calls of gf_slice_go_on, or of `turn` */
    struct gf_op turn;
    struct gf_timer timer;
    struct gf_link link; /* in a list of gf_slicing */
    bool in_session;     /* it waits for a session command, which counts as running */
    bool is_waiting;     /* for gf_slice_wake ... */
    bool is_woken;       /* ... which has come before */
    bool is_long;
};

/* One core's jobs. */
struct gf_slicing {
    struct gf_fibers stacks;       /* of rows; scripts need larger ones */
    struct gf_list waiting;        /* gf_slice.link of long jobs, whose turn is next first */
    uint32_t resting_count;        /* that join them when a timer fires */
    struct gf_list readers_queue;  /* gf_slice.link of rows that need the disk ... */
    uint32_t readers_count;        /* ... and wait for one of these to end (row_job.h) */
    struct gf_slice *running;      /* on the fiber that is entered; or NULL          */
    struct gf_untouched untouched; /* of the command that runs, on a fiber or not */
    struct gf_op op;               /* deferred while anybody waits                   */
};

/* gf_slice_is_worth - whether the values of a GF_SLICED command are large enough for slices. The
 * partitions of its keys must be on this core. */
bool gf_slice_is_worth(const struct gf_worker *worker, const struct gf_command *command,
                       uint32_t db, const struct gf_bytes *words, uint32_t count);

/* Called on the fiber: */

/* gf_slice_of_exec - of a command that can pause; or NULL. */
struct gf_slice *gf_slice_of_exec(const struct gf_worker *worker, const struct gf_exec *x);

/* gf_slice_begin_run - set the pace and the clock of `x`, before a command begins. */
void gf_slice_begin_run(struct gf_worker *worker, const struct gf_run *run, struct gf_exec *x);
/* gf_slice_pause - the command that runs ends its slice now, and rests for at least rest_ns. */
void gf_slice_pause(struct gf_slice *slice, uint64_t rest_ns);
/* gf_slice_duration_ns - of all slices until now. */
uint64_t gf_slice_duration_ns(struct gf_worker *worker, struct gf_slice *slice);

/* gf_slice_begin, gf_slice_end - on the core's stack, around each entry into the fiber. */
void gf_slice_begin(struct gf_slice *slice);
void gf_slice_end(struct gf_slice *slice);

/* gf_slice_is_over - it is time to yield. gf_slice_extend - the slice lasts as if it began now. */
bool gf_slice_is_over(const struct gf_slice *slice);
void gf_slice_extend(struct gf_slice *slice);

/* gf_slice_wind - set the number of steps until the next look at the clock. */
void gf_slice_wind(struct gf_worker *worker, struct gf_pace *pace);
