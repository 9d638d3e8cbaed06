/* The figures of the node, gathered from its cores: what INFO and MEMORY STATS print. */
#pragma once

#include <stdint.h>

#include "core/alloc.h"
#include "core/buf.h"
#include "protocol/messages.h"
#include "shards/admin/commands/gauges.def"
#include "shards/base/partitions/router.h"
#include "shards/base/stats/stats.h"
#include "shards/execution/pubsub/pubsub.h"
#include "shards/services/from_redis/progress.h"
#include "shards/storage/hints/hints.h"

struct gf_conn;
struct gf_exec;
struct gf_histogram;
struct gf_reply;
struct gf_seat_query;
struct gf_settings;
struct gf_worker;

/* One database on one core, or on all. */
struct gf_report_db {
    uint64_t keys;
    uint64_t expires;    /* those with an expiry */
    uint64_t going;      /* hashes with fields that have, or had, one */
    uint64_t table_size; /* bytes of the hash tables */
    double stale;        /* an estimate of the keys that have expired and are still in memory */
    double ttl_sum_ms;   /* of the times to live of all of them, about */
};

/* The figures of one core, or their sum. Where a sum makes no sense, it is the maximum. */
struct gf_report_core {
    struct gf_counters counters;
#define GF_GAUGE_FIELD(name, section, how, value) uint64_t name;
    GF_GAUGES(GF_GAUGE_FIELD)
#undef GF_GAUGE_FIELD
    uint64_t rates[GF_RATES_COUNT];
    double busy_share;
    uint64_t channels[GF_SUBSCRIPTION_KINDS];        /* different ones, patterns as well       */
    uint64_t *channel_hashes[GF_SUBSCRIPTION_KINDS]; /* of them; owned. Not of a sum */
    int64_t memory[GF_MEMORY_KINDS_COUNT];           /* of one core it can be negative */
    uint64_t errors[GF_MESSAGES_COUNT];
    struct gf_error_codes script_errors;    /* not of a sum */
    uint8_t counted[GF_PARTITIONS_MAX / 8]; /* a bit for each partition that is in `databases` */
    uint32_t uncounted;
    struct gf_hint_figures hints[GF_DESTINATIONS_MAX]; /* not of a sum */
    struct gf_source_progress source;                  /* not of a sum */
    struct gf_report_db *databases;                    /* by number; owned by the report */
    struct gf_command_stats *commands; /* by row id; owned. Of a sum, without histograms */
};

struct gf_report {
    struct gf_worker *worker;           /* the core that asked */
    const struct gf_settings *settings; /* its copy */
    const struct gf_conn *conn;         /* the client that asked */
    uint64_t now_ms;                    /* Unix time */
    uint32_t cores_count;
    struct gf_report_core **cores; /* by id */
    struct gf_report_core sum;
    const struct gf_report_core *shown; /* whose keys the client sees: `sum`, or its core's */
    const struct gf_seat_query *others; /* after gf_report_await; otherwise NULL */
    struct gf_bytes note;               /* of gf_report_gather_noted */
    const struct gf_bytes *words;       /* of the request, after gf_report_gather_commands */
    uint32_t words_count;
    uint64_t argument;
};

/* gf_report_gather - gather a report, then `write` it. Called by a GF_HOME command, which then
 * returns without an answer. It may set the `argument` of the result, for gf_report.argument. */
struct gf_fanout_command *gf_report_gather(struct gf_exec *x,
                                           void (*write)(const struct gf_report *report,
                                                         struct gf_reply *reply));

/* gf_report_gather_noted - the same, and `note` writes gf_report.note on core 0. */
void gf_report_gather_noted(struct gf_exec *x,
                            void (*note)(struct gf_worker *worker, struct gf_buf *text),
                            void (*write)(const struct gf_report *report, struct gf_reply *reply));

/* gf_report_gather_commands - a cheap report: only `commands` of each core, and no sum. */
void gf_report_gather_commands(struct gf_exec *x, void (*write)(const struct gf_report *report,
                                                                struct gf_reply *reply));

/* gf_report_histogram - that of a row over all cores. Returns its calls; 0: ret_sum is unset. */
uint64_t gf_report_histogram(const struct gf_report *report, uint32_t row,
                             struct gf_histogram *ret_sum);

/* gf_report_await - right after gf_report_gather: the report is written when the query is over.
 * Takes the query. */
void gf_report_await(struct gf_fanout_command *fanout, struct gf_seat_query *query);

/* gf_report_free_memory - what keys may still take of maxmemory; 0 without one. */
uint64_t gf_report_free_memory(const struct gf_report *report);

/* gf_report_free_capacity - the same with the room in cold-size. */
uint64_t gf_report_free_capacity(const struct gf_report *report);

/* The memory of the node, in bytes; never negative. */
struct gf_report_memory {
    int64_t dataset;  /* keys, values and their tables */
    int64_t used;     /* all that is allocated */
    int64_t peak;     /* the most that `used` has been */
    int64_t active;   /* `used`, and the free blocks on pages that hold keys */
    int64_t held;     /* `active`, and free pages that were not given back to the system */
    int64_t resident; /* what the system says that the process holds */
    int64_t counted;  /* what maxmemory is compared with; without one, about `resident` */
};

struct gf_report_memory gf_report_memory(const struct gf_report *report);

/* gf_report_ratio - part / whole; 0 when there is no whole. */
static inline double gf_report_ratio(int64_t part, int64_t whole)
{
    return whole > 0 ? (double)part / (double)whole : 0;
}

/* gf_report_keys - keys of all databases, on one core or (`sum`) on all. */
uint64_t gf_report_keys(const struct gf_report *report, const struct gf_report_core *core);
