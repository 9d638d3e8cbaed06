/* What one core counts. Written by that core only; read by others through gf_fanout. */
#pragma once

#include <stdint.h>

#include "protocol/messages.h"
#include "shards/base/stats/error_codes.h"
#include "shards/base/stats/metrics.def"
#include "shards/base/stats/obstacle.h"
#include "shards/base/stats/reply_times.h"
#include "shards/base/partitions/events.h"

struct gf_command;
struct gf_histogram;
struct gf_worker;

struct gf_counters {
#define GF_COUNTER_FIELD(name, info, divisor) uint64_t name;
    GF_COUNTERS(GF_COUNTER_FIELD)
#undef GF_COUNTER_FIELD
    uint64_t reply_times[GF_REPLY_TIME_BUCKETS]; /* how many replies each bucket has had */
};

/* Rates over the last GF_RATE_SAMPLES ticks: INFO's instantaneous_*. */
#define GF_RATE_SAMPLES 16

enum gf_rate {
    GF_RATE_COMMANDS, /* a second       */
    GF_RATE_BYTES_IN, /* bytes a second */
    GF_RATE_BYTES_OUT,
    GF_RATE_TURNS,
    GF_RATE_BUSY_NS, /* nanoseconds of work a second */
    GF_RATES_COUNT
};

struct gf_rates {
    uint64_t since_ns;             /* the last sample; 0 = none yet */
    uint64_t last[GF_RATES_COUNT]; /* counters at the last sample */
    uint64_t per_second[GF_RATE_SAMPLES][GF_RATES_COUNT];
    double busy_share; /* part of the last second or so that was not spent waiting, 0 .. 1 */
    uint32_t next;     /* sample to be overwritten */
};

/* For how long a condition has held, to the precision of a tick. */
struct gf_stopwatch {
    uint64_t current_ns; /* without a break until now; 0 = it does not hold */
    uint64_t total_ns;
};

/* The state behind those gauges of gauges.def that nothing but INFO needs. */
struct gf_stats {
    struct gf_event_sink sink;      /* counts the changes of FLUSHDB, FLUSHALL and SWAPDB */
    struct gf_stopwatch over_limit; /* memory is above maxmemory */
    struct gf_stopwatch defrag;     /* the heap moves objects off sparse pages */
    uint64_t moved_at_tick;         /* the heap's moved_count at the last tick */
    uint64_t startup_size;          /* bytes that the core had allocated before it read its log */
    uint64_t expired_at_start;      /* keys that were removed as expired while it did so */
    uint64_t timed_waits;           /* blocking commands that wait here with a timeout */
    uint64_t longest_room_wait_ns;  /* that one write waited for room under maxmemory */
    uint64_t refuses_until_ns[GF_OBSTACLES_COUNT];
    uint64_t turns_at_reset;
    uint64_t busy_at_reset_ns;
    double expiry_checked;   /* keys with an expiry that were searched since the last tick */
    uint64_t expiry_removed; /* those of them that had expired */
    double stale_share;      /* the running mean of removed / checked, 0 .. 1 */
    struct gf_error_codes *script_errors; /* made at the first one; owned */
};

/* One command row's figures on one core. */
struct gf_command_stats {
    uint64_t calls;
    uint64_t duration_ns;           /* sum */
    uint64_t rejected;              /* refused before it ran */
    uint64_t failed;                /* answered an error */
    struct gf_histogram *histogram; /* of durations in ns; made at the first call; owned */
};

/* gf_stats_init - as the last step of making a worker. */
void gf_stats_init(struct gf_worker *worker);

/* gf_worker_stats_of - this core's figures of a command row. */
struct gf_command_stats *gf_worker_stats_of(struct gf_worker *worker,
                                            const struct gf_command *command);

/* gf_stats_count_error - a client was answered this error; GF_MSG_NONE: it is not known which. */
void gf_stats_count_error(struct gf_worker *worker, enum gf_message_id failure);

/* gf_stats_count_error_text - the same for one that begins with `text`, as a script's. */
void gf_stats_count_error_text(struct gf_worker *worker, struct gf_bytes text);

/* gf_stats_sample - at every tick of a core: feeds its rates and stopwatches. */
void gf_stats_sample(struct gf_worker *worker);

/* gf_stats_rate - the mean of the samples. */
uint64_t gf_stats_rate(const struct gf_rates *rates, enum gf_rate rate);

/* gf_stats_saved - what this core's commands changed until now is in a SAVE or BGSAVE. */
void gf_stats_saved(struct gf_worker *worker);

/* gf_stats_reset - CONFIG RESETSTAT, on this core. */
void gf_stats_reset(struct gf_worker *worker);
