/* The progress of loading, for INFO and for the server's log:
 *
 *     loading: 37 % of 2.1 GiB, 12 s left
 *     loading: 10000000 keys from 2.1 GiB in 19.4 s
 *
 * Each core says how much it has read, in a place that only it writes to. The first core reads all
 * of these and writes the lines, every few seconds; the one that is ready last writes the last one.
 */
#pragma once

#include <stdatomic.h>
#include <stdint.h>

#include "core/timer.h"

struct gf_server;
struct gf_worker;

/* Of one core. Bytes are those of logs up to their ends, not of files. */
struct gf_progress {
    _Atomic uint64_t read;
    _Atomic uint64_t total; /* as far as it is known                              */
    _Atomic uint64_t moved; /* partitions that are in the new log: other cores    */
    _Atomic uint64_t keys;  /* that there were at the end                         */
    uint64_t before;        /* bytes of the logs that were read before this one   */
    uint64_t said_ns;       /* when the last line was written; the first core's   */
    uint64_t said;          /* what had been read and moved then                  */
    struct gf_timer timer;
};

/* Of all cores. */
struct gf_progress_sum {
    uint64_t read;
    uint64_t total; /* 0 = not known yet */
    uint64_t moved;
    uint64_t keys;
    uint64_t elapsed_ms;
    uint64_t left_s; /* if it goes on like this */
};

/* gf_progress_start - a core begins to read logs. gf_progress_stop - it serves, or ends. */
void gf_progress_start(struct gf_worker *worker);
void gf_progress_stop(struct gf_worker *worker);

/* gf_progress_next_log - the one that is open was read; others follow. */
void gf_progress_next_log(struct gf_worker *worker);

/* gf_progress_loaded - this core has read all of its logs. */
void gf_progress_loaded(struct gf_worker *worker);

/* gf_progress_say_end - all cores have, and serve. */
void gf_progress_say_end(const struct gf_worker *worker);

/* gf_progress_sum - on any core. */
void gf_progress_sum(const struct gf_worker *worker, struct gf_progress_sum *ret_sum);
