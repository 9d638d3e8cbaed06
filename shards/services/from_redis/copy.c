/* See copy.h. */
#include "shards/services/from_redis/copy.h"

#include "core/alloc.h"
#include "core/log.h"
#include "shards/services/from_redis/failover.h"
#include "shards/services/from_redis/writer.h"

#define WATCH_NS (2 * GF_SECOND_NS)     /* between two looks at a cluster's slots */
#define CUT_OVER_NS (10 * GF_SECOND_NS) /* of patience with a link that brings nothing */

static bool primaries_find(struct gf_source_copy *copy, struct gf_primaries *ret_found,
                           char ret_why[GF_SOURCE_WHY_MAX])
{
    const struct gf_primaries *known = &copy->primaries;
    bool is_found = gf_primaries_ask(&copy->attempt, &copy->address, ret_found, ret_why);

    for (uint32_t i = 0; known->is_cluster && i < known->count && !is_found; i++)
        is_found = gf_attempt_is_open(&copy->attempt) &&
                   gf_primaries_ask(&copy->attempt, &known->addresses[i], ret_found, ret_why);
    return is_found;
}

/* Returns whether the primaries are known to be the same as before. */
static bool primaries_watch(struct gf_source_copy *copy)
{
    struct gf_primaries found;
    char why[GF_SOURCE_WHY_MAX];

    if (!copy->primaries.is_cluster)
        return !copy->primaries.is_guess;
    return primaries_find(copy, &found, why) &&
           (found.digest == copy->primaries.digest ||
            gf_attempt_end(&copy->attempt, GF_ATTEMPT_RETRY, "its slots have other primaries"));
}

static bool links_start(struct gf_source_copy *copy)
{
    struct gf_primaries found;
    char why[GF_SOURCE_WHY_MAX];

    if (!primaries_find(copy, &found, why))
        return gf_attempt_end(&copy->attempt, GF_ATTEMPT_RETRY, "%s", why);
    if (found.is_guess)
        gf_log_line(GF_LOG_WARNING, "replicaof: the source refuses INFO and CLUSTER SLOTS. If it "
                                    "is a cluster, only this one primary is followed");
    copy->primaries = found;
    if (!found.is_cluster)
        copy->census = gf_primaries_ask_census(&copy->attempt, &found.addresses[0]);
    copy->appliers = gf_alloc_zero(GF_MEMORY_OTHER, found.count * sizeof(*copy->appliers));
    copy->appliers_count = found.count;
    for (uint32_t i = 0; i < found.count; i++)
        gf_source_link_start(&copy->appliers[i].link, &copy->attempt, &found.addresses[i]);
    return true;
}

static bool snapshots_check(struct gf_source_copy *copy)
{
    for (uint32_t i = 0; i < copy->appliers_count; i++) {
        while (!copy->appliers[i].link.has_snapshot && gf_attempt_wait(&copy->attempt))
            continue;
        if (!gf_attempt_is_open(&copy->attempt) || !gf_source_applier_check(&copy->appliers[i]))
            return false;
    }
    copy->is_checked = true;
    gf_routines_wake(copy->attempt.routines);
    return true;
}

static void data_replace(struct gf_source_copy *copy)
{
    struct gf_source_writer writer;

    while (!copy->may_flush) {
        if (!gf_attempt_wait(&copy->attempt))
            return;
    }
    gf_source_catalog_init(&copy->catalog, copy->attempt.worker);
    gf_source_writer_open(&writer, &copy->attempt);
    GF_SINK_COMMAND(&writer.sink, GF_BYTES("FLUSHALL"));
    GF_SINK_COMMAND(&writer.sink, GF_BYTES("FUNCTION"), GF_BYTES("FLUSH"));
    if (gf_source_writer_flush(&writer)) {
        for (uint32_t i = 0; i < copy->appliers_count; i++)
            gf_source_applier_start(&copy->appliers[i], &copy->primaries, &copy->catalog);
    }
    gf_source_writer_close(&writer);
}

/* Waits for all that the primary has written by now. Returns why that has failed; or NULL. */
static const char *stream_await(struct gf_attempt *attempt, const struct gf_source_applier *applier)
{
    const struct gf_source_link *link = &applier->link;
    uint64_t goal = 0, handled = 0;
    const char *why = gf_primaries_ask_offset(attempt, &link->address, link->id, &goal);
    uint64_t busy_ns = gf_attempt_now_ns(attempt);

    if (why)
        return why;
    if (goal < gf_source_link_received_offset(link))
        goal = gf_source_link_received_offset(link);
    while (applier->handled_offset < goal) {
        if (handled < gf_source_link_received_offset(link))
            busy_ns = gf_attempt_now_ns(attempt);
        handled = applier->handled_offset;
        if (gf_attempt_now_ns(attempt) - busy_ns > CUT_OVER_NS || !gf_attempt_wait(attempt))
            return "The source's last writes have not arrived.";
    }
    return NULL;
}

static const char *streams_await(struct gf_source_copy *copy)
{
    for (uint32_t i = 0; i < copy->appliers_count; i++) {
        const char *why = stream_await(&copy->attempt, &copy->appliers[i]);

        if (why)
            return why;
    }
    for (uint32_t i = 0; copy->primaries.is_cluster && i < copy->primaries.count; i++) {
        if (gf_primaries_is_resharding(&copy->attempt, &copy->primaries.addresses[i]))
            return "The source is moving slots, or does not answer CLUSTER NODES.";
    }
    if (!primaries_watch(copy))
        return "The source may have primaries that are not followed.";
    return copy->primaries.is_cluster ? NULL
                                      : gf_failover_rule_out(&copy->appliers[0], &copy->census);
}

/* Clearing `cuts_over` answers the order. After any wait, it may stand for the next order. */
static void cut_over(struct gf_source_copy *copy)
{
    copy->refusal = streams_await(copy);
    if (copy->refusal)
        copy->cuts_over = false;
    else
        (void)gf_attempt_end(&copy->attempt, GF_ATTEMPT_DONE, "all is applied");
}

static void copy_run(struct gf_routine *routine)
{
    struct gf_source_copy *copy = gf_container(routine, struct gf_source_copy, routine);
    uint64_t watch_ns = 0;

    if (links_start(copy) && snapshots_check(copy))
        data_replace(copy);
    while (gf_attempt_wait(&copy->attempt)) {
        if (gf_attempt_now_ns(&copy->attempt) >= watch_ns) {
            (void)primaries_watch(copy);
            watch_ns = gf_attempt_now_ns(&copy->attempt) + WATCH_NS;
        }
        if (copy->cuts_over)
            cut_over(copy);
    }
}

void gf_source_copy_start(struct gf_source_copy *copy, struct gf_routines *routines,
                          const struct gf_source_address *address)
{
    GF_ASSERT(!copy->appliers);
    if (!gf_source_address_equal(&copy->address, address))
        copy->primaries.count = 0;
    copy->address = *address;
    copy->attempt = (struct gf_attempt){.worker = routines->worker, .routines = routines};
    gf_routines_start(routines, &copy->routine, copy_run);
}

void gf_source_copy_stop(struct gf_source_copy *copy)
{
    struct gf_routines *routines = copy->attempt.routines;

    if (!routines)
        return;
    (void)gf_attempt_end(&copy->attempt, GF_ATTEMPT_RETRY, "canceled");
    gf_routines_join(routines, &copy->routine);
    for (uint32_t i = 0; i < copy->appliers_count; i++) {
        gf_routines_join(routines, &copy->appliers[i].routine);
        gf_source_link_stop(&copy->appliers[i].link);
    }
    gf_free(GF_MEMORY_OTHER, copy->appliers);
    copy->appliers = NULL;
    copy->appliers_count = 0;
    copy->is_checked = copy->may_flush = copy->cuts_over = false;
}

enum gf_source_state gf_source_copy_state(const struct gf_source_copy *copy)
{
    bool has_asked = false, is_loaded = true, is_up = true;

    for (uint32_t i = 0; i < copy->appliers_count; i++) {
        has_asked |= copy->appliers[i].link.has_asked;
        is_loaded &= copy->appliers[i].is_loaded;
        is_up &= copy->appliers[i].link.is_up;
    }
    if (!copy->is_checked)
        return has_asked ? GF_SOURCE_RECEIVING : GF_SOURCE_CONNECTING;
    if (!is_loaded)
        return GF_SOURCE_LOADING;
    return is_up ? GF_SOURCE_FOLLOWING : GF_SOURCE_RECONNECTING;
}

void gf_source_copy_measure(const struct gf_source_copy *copy, struct gf_source_progress *progress)
{
    progress->index_failures_count = copy->catalog.failures_count;
    memcpy(progress->index_error, copy->catalog.error, sizeof(progress->index_error));
    progress->links_count = copy->appliers_count;
    for (uint32_t i = 0; i < copy->appliers_count; i++) {
        const struct gf_source_applier *applier = &copy->appliers[i];
        const struct gf_source_link *link = &applier->link;
        uint64_t silence_s = (gf_attempt_now_ns(&copy->attempt) - link->heard_ns) / GF_SECOND_NS;

        progress->links_up += link->is_up;
        progress->snapshot_size += link->snapshot.end;
        progress->keys_checked += applier->snapshot.keys_checked;
        progress->keys_loaded += applier->snapshot.keys_loaded;
        progress->received_offset += gf_source_link_received_offset(link);
        progress->applied_offset += applier->is_loaded ? link->applied_offset : link->first_offset;
        progress->resumed_count += link->resumed_count;
        if (silence_s > progress->silence_s)
            progress->silence_s = silence_s;
    }
}
