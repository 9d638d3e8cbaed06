/* See rounds.h. */
#include "shards/services/to_redis/rounds.h"

#include "core/alloc.h"
#include "shards/execution/clients/conn_log.h"
#include "shards/services/to_redis/feed.h"
#include "shards/services/to_redis/query.h"
#include "shards/services/to_redis/resend.h"
#include "shards/services/to_redis/snapshot.h"
#include "shards/services/to_redis/sources.h"
#include "shards/services/to_redis/tap.h"
#include "shards/worker.h"

/* A replica with this offset has all writes from before this time. */
struct checkpoint {
    uint64_t offset;
    uint64_t time_ns;
    bool lacks_trees, lacks_marks; /* ... but for these */
};

struct rounds {
    struct gf_feed *feed;
    struct gf_export_sources *sources;
    struct gf_resend resend;
    uint64_t reported_ns; /* the taps have reported all changes from before this time */
    uint64_t begun_ns;    /* the time of the keys that the snapshot has postponed */
    struct checkpoint sent;
    struct checkpoint awaited; /* an earlier `sent`, which stays until it is acknowledged */
    struct checkpoint reached; /* an earlier `awaited`, which has also passed its audit */
};

/* The sum of one poll's reports. */
struct news {
    bool has_libraries;
    bool *is_replaced; /* by database; owned */
    int64_t age_ns;
};

static uint64_t earlier_of(uint64_t a_ns, uint64_t b_ns)
{
    return a_ns < b_ns ? a_ns : b_ns;
}

/* ---- progress -------------------------------------------------------------------------------- */

static void progress_show(struct rounds *rounds, bool has_unsent)
{
    struct gf_feed *feed = rounds->feed;

    feed->status.synced_ns = rounds->reached.time_ns;
    feed->status.is_complete =
        rounds->reached.time_ns > rounds->begun_ns && feed->audit.state != GF_AUDIT_IMPOSSIBLE &&
        (!rounds->reached.lacks_trees || feed->worker->settings.export_skip_trees) &&
        (!rounds->reached.lacks_marks || feed->worker->settings.export_skip_stream_marks);
    has_unsent |= !feed->status.is_complete;
    feed->status.offset = feed->offset + has_unsent;
    feed->status.lacking = rounds->sent.offset - rounds->reached.offset + has_unsent;
}

static void checkpoint_advance(struct rounds *rounds)
{
    struct gf_feed *feed = rounds->feed;

    if (feed->acked_offset < rounds->awaited.offset || !gf_audit_has_passed(feed))
        return;
    rounds->reached = rounds->awaited;
    rounds->awaited = rounds->sent;
    if (rounds->reached.offset == rounds->sent.offset)
        rounds->reached = rounds->sent;
    else
        gf_audit_ask(feed);
}

/* ---- a round --------------------------------------------------------------------------------- */

/* Sends the keys of one core's report (tap.h), and adds the rest to `news`. */
static void report_take(struct rounds *rounds, struct gf_bytes fields, struct news *news)
{
    const struct gf_worker *worker = rounds->feed->worker;
    int64_t ownership = gf_resp_number(gf_resp_next(&fields));
    bool has_libraries = gf_resp_number(gf_resp_next(&fields)) != 0;
    struct gf_bytes databases = gf_resp_next_text(&fields);
    struct gf_bytes pairs = gf_resp_next(&fields);
    int64_t age_ns = gf_resp_number(gf_resp_next(&fields));
    struct gf_bytes db;

    if (worker->layout.splits_keys && ownership != rounds->sources->ownership)
        gf_feed_fail(rounds->feed, GF_TAP_MOVED);
    if (has_libraries || databases.size > 0 || gf_resp_count(pairs) > 0)
        progress_show(rounds, true);
    news->has_libraries |= has_libraries;
    news->age_ns = age_ns > news->age_ns ? age_ns : news->age_ns;
    while ((db = gf_resp_next(&databases)).size > 0) {
        if ((uint64_t)gf_resp_number(db) < worker->settings.databases)
            news->is_replaced[gf_resp_number(db)] = true;
    }
    gf_resend_keys(&rounds->resend, pairs, rounds->reported_ns);
}

/* Returns the age of the oldest change that the taps have not reported; or -1. */
static int64_t changes_send(struct rounds *rounds)
{
    uint64_t databases = rounds->feed->worker->settings.databases;
    struct news news = {.is_replaced = gf_alloc_zero(GF_MEMORY_OTHER, databases * sizeof(bool)),
                        .age_ns = -1};

    gf_export_sources_tap(rounds->sources, "poll");
    for (uint32_t i = 0; i < rounds->sources->count; i++) {
        struct gf_bytes reports = gf_export_sources_text(rounds->sources, i);
        struct gf_bytes report;

        while ((report = gf_resp_next(&reports)).size > 0)
            report_take(rounds, gf_resp_body(report), &news);
    }
    if (news.has_libraries)
        gf_resend_libraries(&rounds->resend);
    for (uint32_t db = 0; db < databases; db++) {
        if (news.is_replaced[db])
            gf_resend_database(&rounds->resend, db);
    }
    gf_free(GF_MEMORY_OTHER, news.is_replaced);
    return news.age_ns;
}

/* Returns whether the next round is due at once. */
static bool round_run(struct rounds *rounds)
{
    struct gf_feed *feed = rounds->feed;
    uint64_t offset = feed->offset;
    uint64_t start_ns = feed->worker->core->now_ns;
    int64_t age_ns = changes_send(rounds);
    uint64_t postponed_ns = gf_resend_rested(&rounds->resend);
    bool has_sent;

    gf_feed_flush(feed);
    has_sent = feed->offset != offset;
    if (has_sent)
        rounds->sent.offset = feed->offset;
    if (age_ns < (int64_t)(start_ns - rounds->reported_ns))
        rounds->reported_ns = start_ns - (age_ns > 0 ? (uint64_t)age_ns : 0);
    rounds->sent.time_ns = earlier_of(rounds->reported_ns, postponed_ns);
    rounds->sent.lacks_trees = feed->trees.size > 0;
    rounds->sent.lacks_marks = feed->marked_streams.size > 0;
    checkpoint_advance(rounds);
    gf_feed_ping(feed);
    gf_feed_flush(feed);
    progress_show(rounds, age_ns >= 0 || postponed_ns != UINT64_MAX);
    return has_sent && age_ns >= 0;
}

/* A replica finds the end of the snapshot only if nothing follows it. */
static void rounds_run(struct rounds *rounds)
{
    struct gf_feed *feed = rounds->feed;

    while (!feed->has_acked && gf_feed_await_replica(feed))
        continue;
    if (!gf_feed_is_on(feed))
        return;
    gf_conn_log(feed->conn, GF_INCIDENT_REPLICA, "has loaded the snapshot, and follows");
    feed->offset = feed->acked_offset = 0;
    feed->status.is_online = true;
    gf_audit_begin(feed);
    gf_resend_module_values(&rounds->resend);
    gf_feed_flush(feed);
    rounds->sent.offset = feed->offset;
    while (round_run(rounds) || gf_feed_await_replica(feed))
        continue;
}

static void replica_serve(struct gf_feed *feed, struct gf_export_sources *sources)
{
    struct rounds rounds = {
        .feed = feed,
        .sources = sources,
        .reported_ns = feed->status.synced_ns,
        .begun_ns = feed->status.synced_ns,
        .awaited.time_ns = feed->status.synced_ns,
        .reached.time_ns = feed->status.synced_ns,
    };

    gf_resend_init(&rounds.resend, feed);
    gf_export_snapshot_send(sources, &rounds.resend);
    rounds_run(&rounds);
    gf_resend_deinit(&rounds.resend);
}

void gf_export_run(struct gf_feed *feed)
{
    struct gf_query query = {.feed = feed};
    struct gf_export_sources sources;

    (void)gf_query_ask(&query,
                       GF_QUERY_WORDS(GF_BYTES("CLIENT"), GF_BYTES("NO-TOUCH"), GF_BYTES("ON")));
    gf_query_deinit(&query);
    if (gf_feed_is_barred(feed))
        gf_feed_fail(feed, "there was data that this Redis cannot hold, moments ago: see the log");
    gf_export_sources_open(&sources, feed);
    gf_export_snapshot_prepare(&sources);
    gf_export_sources_tap(&sources, feed->terms.is_file ? "guard" : "open");
    if (feed->terms.is_file)
        gf_export_snapshot_send(&sources, NULL);
    else
        replica_serve(feed, &sources);
    gf_export_sources_close(&sources);
}
