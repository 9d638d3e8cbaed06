/* An outflow's pipeline of commands through its bridge, and their replies. For its fiber. */
#pragma once

#include "core/buf.h"
#include "shards/cluster/transport/resp.h"

struct gf_outflow;

/* Begins as {.outflow = outflow}. */
struct gf_query {
    struct gf_outflow *outflow;
    struct gf_buf bytes;  /* the commands; after gf_query_run, the replies */
    uint32_t count;       /* of commands */
    struct gf_bytes rest; /* replies that are not taken yet */
};

void gf_query_add(struct gf_query *query, const struct gf_bytes *words, uint32_t count);

/* gf_query_run - it runs them all again while a slow script keeps any from running. */
void gf_query_run(struct gf_query *query);

/* gf_query_outwait - if one of the replies is BUSY, it waits a little and returns true. */
bool gf_query_outwait(struct gf_outflow *outflow, struct gf_bytes replies);

/* gf_query_next - the next reply, valid until gf_query_deinit. It passes gf_query_check. */
struct gf_bytes gf_query_next(struct gf_query *query);

/* gf_query_ask - all three, for one command. */
struct gf_bytes gf_query_ask(struct gf_query *query, const struct gf_bytes *words, uint32_t count);

/* gf_query_check - an error fails the outflow. Returns the reply; or nothing after a failure. */
struct gf_bytes gf_query_check(struct gf_outflow *outflow, struct gf_bytes reply);

void gf_query_deinit(struct gf_query *query);
