/* The counters and rates of one core. See stats.h. */
#include "shards/base/stats/stats.h"

#include <string.h>

#include "core/alloc.h"
#include "core/assert.h"
#include "core/core.h"
#include "core/histogram.h"
#include "modules/registry.h"
#include "shards/server.h"
#include "shards/worker.h"

#define NS_PER_S 1000000000u
#define MEAN_WEIGHT 8 /* a sample moves a running mean by an eighth of its distance */

static void count_cleared(struct gf_event_sink *sink, struct gf_partition *partition, uint32_t db)
{
    struct gf_worker *worker = gf_container(sink, struct gf_worker, stats.sink);

    if (partition->databases[db] && !gf_loading_is_on(worker))
        worker->key_counts.changes += gf_keyspace_count(partition->databases[db]);
}

/* Every partition reports a SWAPDB, which is one change. */
static void count_swapped(struct gf_event_sink *sink, struct gf_partition *partition, uint32_t a,
                          uint32_t b)
{
    struct gf_worker *worker = gf_container(sink, struct gf_worker, stats.sink);

    worker->key_counts.changes += partition->id == 0 && a != b && !gf_loading_is_on(worker);
}

void gf_stats_init(struct gf_worker *worker)
{
    struct gf_stats *stats = &worker->stats;

    stats->sink = (struct gf_event_sink){.cleared = count_cleared, .swapped = count_swapped};
    gf_events_add(&worker->events, &stats->sink);
    for (int kind = 0; kind < GF_MEMORY_KINDS_COUNT; kind++)
        stats->startup_size += (uint64_t)atomic_load(&worker->core->memory.bytes[kind]);
}

void gf_stats_count_error(struct gf_worker *worker, enum gf_message_id failure)
{
    GF_ASSERT(failure < GF_MESSAGES_COUNT);
    worker->counters.error_replies++;
    worker->errors[failure]++;
    if (failure != GF_MSG_NONE)
        gf_obstacle_note_error(worker, gf_bytes_of(gf_message_text(failure)));
}

void gf_stats_count_error_text(struct gf_worker *worker, struct gf_bytes text)
{
    struct gf_stats *stats = &worker->stats;

    if (!stats->script_errors)
        stats->script_errors = gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*stats->script_errors));
    worker->counters.error_replies++;
    gf_error_codes_add(stats->script_errors, text, 1);
}

static void mean_add(double *mean, double share)
{
    *mean += ((share > 1 ? 1 : share) - *mean) / MEAN_WEIGHT;
}

/* The totals that rates are taken of, as they are now. */
static void totals_read(const struct gf_worker *worker, uint64_t *ret_totals)
{
    ret_totals[GF_RATE_COMMANDS] = worker->counters.commands_processed;
    ret_totals[GF_RATE_BYTES_IN] = worker->counters.bytes_in;
    ret_totals[GF_RATE_BYTES_OUT] = worker->counters.bytes_out;
    ret_totals[GF_RATE_TURNS] = worker->core->turns;
    ret_totals[GF_RATE_BUSY_NS] = worker->core->busy_ns;
}

static void sample_rates(struct gf_worker *worker, uint64_t elapsed_ns)
{
    struct gf_rates *rates = &worker->rates;
    uint64_t *sample = rates->per_second[rates->next];
    uint64_t totals[GF_RATES_COUNT];

    totals_read(worker, totals);
    for (int rate = 0; rate < GF_RATES_COUNT; rate++)
        sample[rate] =
            (uint64_t)((double)(totals[rate] - rates->last[rate]) * NS_PER_S / (double)elapsed_ns);
    rates->next = (rates->next + 1) % GF_RATE_SAMPLES;
    mean_add(&rates->busy_share, (double)sample[GF_RATE_BUSY_NS] / NS_PER_S);
}

static void stopwatch_tick(struct gf_stopwatch *watch, bool holds, uint64_t elapsed_ns)
{
    watch->current_ns = holds ? watch->current_ns + elapsed_ns : 0;
    watch->total_ns += holds ? elapsed_ns : 0;
}

static void sample_background(struct gf_worker *worker, uint64_t elapsed_ns)
{
    struct gf_stats *stats = &worker->stats;

    stopwatch_tick(&stats->over_limit, worker->memory_is_over, elapsed_ns);
    stopwatch_tick(&stats->defrag, worker->heap->moved_count > stats->moved_at_tick, elapsed_ns);
    stats->moved_at_tick = worker->heap->moved_count;
    if (stats->expiry_checked > 0)
        mean_add(&stats->stale_share, (double)stats->expiry_removed / stats->expiry_checked);
    stats->expiry_checked = 0;
    stats->expiry_removed = 0;
}

void gf_stats_sample(struct gf_worker *worker)
{
    struct gf_rates *rates = &worker->rates;
    uint64_t elapsed_ns = worker->core->now_ns - rates->since_ns;

    if (rates->since_ns != 0 && elapsed_ns > 0) {
        sample_rates(worker, elapsed_ns);
        sample_background(worker, elapsed_ns);
    }
    totals_read(worker, rates->last);
    rates->since_ns = worker->core->now_ns;
}

uint64_t gf_stats_rate(const struct gf_rates *rates, enum gf_rate rate)
{
    uint64_t sum = 0;

    for (uint32_t i = 0; i < GF_RATE_SAMPLES; i++)
        sum += rates->per_second[i][rate];
    return sum / GF_RATE_SAMPLES;
}

void gf_stats_saved(struct gf_worker *worker)
{
    worker->key_counts.changes = 0;
}

static void reset_gauges(struct gf_worker *worker)
{
    struct gf_stats *stats = &worker->stats;

    worker->key_counts.lookups = (struct gf_lookups){0};
    stats->longest_room_wait_ns = 0;
    worker->heap->freed_count = 0;
    worker->heap->moved_count = 0;
    worker->heap->evicted.idle_ms = 0;
    worker->heap->evicted.idle_count = 0;
    worker->heap->evicted.unused_count = 0;
    atomic_store(&worker->heap->evicted.returned_count, 0);
    stats->over_limit = (struct gf_stopwatch){0};
    stats->defrag = (struct gf_stopwatch){0};
    stats->stale_share = 0;
    stats->turns_at_reset = worker->core->turns;
    stats->busy_at_reset_ns = worker->core->busy_ns;
    gf_histogram_reset(&worker->core->turn_times);
}

void gf_stats_reset(struct gf_worker *worker)
{
    uint32_t rows = gf_registry_rows(worker->plugins->registry);

    gf_timing_batch(worker); /* what ran before must not be counted afterwards */
    worker->counters = (struct gf_counters){0};
    reset_gauges(worker);
    memset(worker->errors, 0, sizeof(worker->errors));
    if (worker->stats.script_errors)
        worker->stats.script_errors->count = 0;
    totals_read(worker, worker->rates.last);
    memset(worker->rates.per_second, 0, sizeof(worker->rates.per_second));
    for (uint32_t row = 0; row < rows; row++) {
        struct gf_histogram *histogram = worker->commands[row].histogram;

        if (histogram)
            gf_histogram_reset(histogram);
        worker->commands[row] = (struct gf_command_stats){.histogram = histogram};
    }
}

struct gf_command_stats *gf_worker_stats_of(struct gf_worker *worker,
                                            const struct gf_command *command)
{
    return &worker->commands[gf_registry_row_id(worker->plugins->registry, command)];
}
