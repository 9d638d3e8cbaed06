/* Writes the commands that make a replica's keys what they are now. For the outflow's fiber.
 *
 * A key goes as a whole. So a large one *rests* after it was sent, for a time that grows with its
 * size. Its changes in that time go together when the rest is over.
 */
#pragma once

#include "shards/services/to_redis/fetch.h"
#include "shards/services/to_redis/key_queue.h"

struct gf_resend {
    struct gf_outflow_fetch fetch;
    uint32_t db;                   /* that the replica has selected; UINT32_MAX at first */
    struct gf_key_queue resting;   /* each until its time */
    struct gf_key_queue postponed; /* unsent since their time; each goes once it does not rest */
    bool *lacks_module_values;     /* by database: the snapshot has left some out; owned */
};

void gf_resend_init(struct gf_resend *resend, struct gf_outflow *outflow);
void gf_resend_deinit(struct gf_resend *resend);

/* gf_resend_keys - `pairs` is the array of a tap's report. No change is older than `since_ns`. */
void gf_resend_keys(struct gf_resend *resend, struct gf_bytes pairs, uint64_t since_ns);

/* gf_resend_rested - sends the postponed keys whose rest is over. Returns the time of the oldest
 * change that still waits; or UINT64_MAX. */
uint64_t gf_resend_rested(struct gf_resend *resend);

/* gf_resend_module_values - those that the snapshot has left out. */
void gf_resend_module_values(struct gf_resend *resend);

void gf_resend_database(struct gf_resend *resend, uint32_t db);
void gf_resend_libraries(struct gf_resend *resend);
