/* One core's answer in one round: the server's side of modules/search/engine.h. */
#pragma once

#include "modules/search/engine.h"
#include "shards/base/users/rights.h"
#include "shards/services/indexes/instance.h"
#include "shards/services/search/runner.h"

/* What a round asks. All cores of a node read the same one, so it does not change meanwhile. */
struct gf_search_order {
    const struct gf_command *command;
    const struct gf_search_engine *engine;
    const struct gf_bytes *words;
    uint32_t words_count;
    struct gf_bytes question;
    uint64_t index_id; /* gf_instance.id */
    uint64_t user;
    uint64_t layout;      /* in a spread cluster: of this node, by the origin's map (layout.h) */
    uint32_t first_part;  /* that of this node's core 0 */
    uint32_t parts_count; /* of all nodes */
    uint8_t dialect;      /* the origin's default: 1 .. 4 */
    bool skips_log;       /* the client does not wait for the disk */
    bool no_touch;        /* CLIENT NO-TOUCH */
};

struct gf_host {
    struct gf_search_host host;
    struct gf_runner *runner;
    struct gf_instance *instance;   /* held */
    const struct gf_schema *schema; /* held: FT.ALTER replaces that of the instance */
    struct gf_user *user;           /* held; NULL: it may do everything */
    struct gf_rights_request rights;
    struct gf_task_key key;  /* between `open` and `close` */
    uint64_t stamp;          /* gf_indexes.stamp at `enter`; 0 before */
    uint64_t withheld_steps; /* from the budget, between `enter` and `leave` */
    bool has_timeout;        /* the query has one of its own */
    bool takes_starved;      /* for gf_instance_enter; an engine may set it */
};

/* gf_host_parse - the order's plan, in the runner's work; or NULL. */
struct gf_search_plan *gf_host_parse(struct gf_runner *runner, const struct gf_search_order *order,
                                     const struct gf_schema *schema);

/* gf_host_answer - on the runner's fiber. It returns once the log has all that the answer shows.
 *
 * plan       one of this runner; NULL: the order is parsed here
 */
void gf_host_answer(struct gf_runner *runner, const struct gf_search_order *order,
                    struct gf_search_plan *plan, struct gf_buf *answer);
