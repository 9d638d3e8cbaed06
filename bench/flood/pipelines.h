/* Pipelines that are encoded before a run, together with the replies that they must get.
 *
 * A key's value is its own name, twice, and writes store that value again. So every reply is known
 * in advance, and a reply in the wrong place differs from the right one. The size of the replies is
 * always checked, and their content in a sample of the pipelines.
 */
#pragma once

#include "bench/flood/options.h"
#include "core/buf.h"

#define GF_FLOOD_PATIENCE_S 60 /* for replies; too short ones show as such a wait */

struct gf_prepared {
    struct gf_buf requests;
    struct gf_buf replies;
    uint32_t commands_count;
    uint32_t keys_count;
};

/* Threads may share it: nothing changes it during a run. */
struct gf_pipelines {
    struct gf_prepared first;  /* options->first, or empty */
    struct gf_prepared fill;   /* sets every key */
    struct gf_prepared *items; /* owned */
    uint32_t count;
};

/* gf_pipelines_init - ends the process if options->commands or the key file is wrong. */
void gf_pipelines_init(struct gf_pipelines *pipelines, const struct gf_flood_options *options);
void gf_pipelines_deinit(struct gf_pipelines *pipelines);

/* What one thread has sent. */
struct gf_flood_tally {
    uint64_t pipelines_count;
    uint64_t commands_count;
    uint64_t keys_count;
};

/* gf_flood_tally_print - the result of a run, as JSON. */
void gf_flood_tally_print(const struct gf_flood_tally *tally, uint64_t took_ns);

/* A pipeline under way on one connection. */
struct gf_flight {
    struct gf_bytes unsent; /* requests */
    struct gf_bytes owed;   /* replies */
    bool is_sampled;        /* the first of a tally always is */
};

struct gf_flight gf_flight_begin(const struct gf_prepared *prepared, struct gf_flood_tally *tally);

/* gf_flight_receive - ends the process if `replies` are wrong. Only a sampled flight reads them. */
void gf_flight_receive(struct gf_flight *flight, struct gf_bytes replies);
