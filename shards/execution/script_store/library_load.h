/* Runs the source text of new libraries, to learn their names and functions.
 *
 * The text is a client's program, and may never end. So it runs on a fiber, and the loads of a core
 * share one slice in each turn. A library fails when its own slices add up to 500 ms, as in Redis.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/list.h"
#include "modules/lua/lua.h"
#include "protocol/messages.h"
#include "shards/execution/script_store/library_set.h"

struct gf_worker;

/* Embedded in its owner, and zeroed. */
struct gf_library_load {
    /* Set by the owner. */
    struct gf_bytes input; /* one source text, or a FUNCTION DUMP; borrowed */
    bool is_dump;
    struct gf_library_set *into; /* gets the libraries; borrowed */
    void (*done)(struct gf_worker *worker, struct gf_library_load *load);

    /* The result. */
    enum gf_message_id failure; /* GF_MSG_NONE: all are loaded */
    struct gf_buf detail;       /* for the %s of that message; the owner frees it */
    uint64_t duration_ns;       /* of all slices */

    struct gf_worker *worker;
    struct gf_link link; /* gf_catalog.loads */
    struct gf_fiber *fiber;
    struct gf_lua_host host;
    uint64_t slice_start_ns;
    uint64_t duration_limit_ns; /* for the current library */
};

/* gf_library_load_start - `done` never runs inside this call. */
void gf_library_load_start(struct gf_worker *worker, struct gf_library_load *load);
