/* A command over several cores, run at once while all of its other cores sleep.
 *
 * The home core takes those cores (core/visit.h), borrows the partitions, runs the command as if
 * all its keys were here, and writes to the owners' logs itself. Nothing else happens on any of
 * these cores meanwhile. So the command needs no lock and no message, and is atomic.
 *
 * While the connections are gathered (balance.h), the other cores are awake only for moments, and
 * the command waits for that to pass. If it took locks instead, the next command would meet those
 * and take locks too, and so on for as long as the load lasts.
 *
 * Where an answer or a lock must wait for a disk, the command takes the way of multi.h.
 */
#pragma once

#include <stdint.h>

#include "core/bytes.h"

struct gf_ahead;
struct gf_conn;
struct gf_plan;

/* Of one core; zeroed at first. */
struct gf_borrowing {
    uint64_t awake_since_ns; /* since when it has found other cores awake; or 0 */
    uint64_t rest_until_ns;  /* until then, no command waits for them to sleep */
};

enum gf_borrow_result {
    GF_BORROW_RAN,
    GF_BORROW_LATER, /* a core is awake, or has a lock, for a moment: dispatch it again */
    GF_BORROW_NEVER, /* it must take the other way */
};

/* gf_borrow_run - unless the command has run, nothing has happened. */
enum gf_borrow_result gf_borrow_run(struct gf_conn *conn, const struct gf_ahead *ahead,
                                    const struct gf_bytes *words, struct gf_plan *plan);
