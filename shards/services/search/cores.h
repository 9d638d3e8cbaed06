/* Runs a function on cores of this node, each on a fiber, and waits for all of them.
 *
 * Happy path: each other core is lent a message, starts a runner, and returns the message with its
 * answer. The caller's own core works on the caller's fiber.
 *
 * Failure: the first error becomes the caller's. The other cores stop at their next pause, and the
 * caller still waits for their messages.
 */
#pragma once

#include <stdatomic.h>

#include "shards/services/search/runner.h"

/* The owner zeroes it, and sets the first paragraph. */
struct gf_search_cores {
    struct gf_runner *caller;
    void (*run)(struct gf_search_cores *cores, struct gf_runner *runner, struct gf_buf *answer);

    struct gf_search_part *parts; /* by core; owned */
    uint32_t unanswered_count;
    uint64_t duration_ns; /* that other cores have worked so far */
    _Atomic bool is_cancelled;
};

/* gf_search_cores_ask - on the caller's fiber: `count` cores from `first` on.
 * Returns whether all have answered. */
bool gf_search_cores_ask(struct gf_search_cores *cores, uint16_t first, uint16_t count);

/* gf_search_cores_answer - valid until the next question. */
struct gf_bytes gf_search_cores_answer(const struct gf_search_cores *cores, uint16_t core);

/* gf_search_cores_clear - frees the answers. */
void gf_search_cores_clear(struct gf_search_cores *cores);
