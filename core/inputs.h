/* Tells when a core has handled all that had arrived on some connections by a given moment.
 *
 * A turn is not enough for that: io_uring hands over a bounded number of results at a time, and
 * epoll one buffer for each connection. And a busy connection may never be empty. So a *pass* notes
 * how many bytes wait on each watched connection, and ends when those have been delivered.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/driver.h"

struct gf_core;

/* Of one core. Zeroed at first. */
struct gf_inputs {
    struct gf_watched_input *first; /* owned */
    uint64_t begun_count;           /* of passes */
    uint64_t ended_count;
    uint64_t begun_ns;              /* of the last pass */
    _Atomic uint64_t read_until_ns; /* the same, of the last that has ended; for any core */
};

void gf_inputs_deinit(struct gf_inputs *inputs);

/* gf_inputs_watch - later passes include this connection, on which the core receives. It is meant
 * for a few. A closed one needs no call. */
struct gf_input gf_inputs_watch(struct gf_core *core, int handle);

/* gf_inputs_next_pass - the first that covers all which has arrived by now. */
static inline uint64_t gf_inputs_next_pass(const struct gf_inputs *inputs)
{
    return inputs->begun_count + 1;
}

/* gf_inputs_reach - in each turn, outside of any receive's done, until that pass has ended. */
bool gf_inputs_reach(struct gf_core *core, uint64_t pass);
