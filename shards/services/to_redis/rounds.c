/* See rounds.h. */
#include "shards/services/to_redis/rounds.h"

#include "core/alloc.h"
#include "shards/base/stats/bounds.h"
#include "shards/execution/clients/conn_log.h"
#include "shards/services/to_redis/outflow.h"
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
    struct gf_outflow *outflow;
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

/* ---- progress -------------------------------------------------------------------------------- */

static void progress_show(struct rounds *rounds, bool has_unsent)
{
    struct gf_outflow *outflow = rounds->outflow;

    outflow->status.synced_ns = rounds->reached.time_ns;
    outflow->status.is_complete =
        rounds->reached.time_ns > rounds->begun_ns && outflow->audit.state != GF_AUDIT_IMPOSSIBLE &&
        (!rounds->reached.lacks_trees || outflow->worker->settings.export_skip_trees) &&
        (!rounds->reached.lacks_marks || outflow->worker->settings.export_skip_stream_marks);
    has_unsent |= !outflow->status.is_complete;
    outflow->status.offset = outflow->offset + has_unsent;
    outflow->status.lacking = rounds->sent.offset - rounds->reached.offset + has_unsent;
}

static void checkpoint_advance(struct rounds *rounds)
{
    struct gf_outflow *outflow = rounds->outflow;

    if (outflow->acked_offset < rounds->awaited.offset || !gf_audit_has_passed(outflow))
        return;
    rounds->reached = rounds->awaited;
    rounds->awaited = rounds->sent;
    if (rounds->reached.offset == rounds->sent.offset)
        rounds->reached = rounds->sent;
    else
        gf_audit_ask(outflow);
}

/* ---- a round --------------------------------------------------------------------------------- */

/* Sends the keys of one core's report (tap.h), and adds the rest to `news`. */
static void report_take(struct rounds *rounds, struct gf_bytes fields, struct news *news)
{
    const struct gf_worker *worker = rounds->outflow->worker;
    int64_t ownership = gf_resp_number(gf_resp_next(&fields));
    bool has_libraries = gf_resp_number(gf_resp_next(&fields)) != 0;
    struct gf_bytes databases = gf_resp_next_text(&fields);
    struct gf_bytes pairs = gf_resp_next(&fields);
    int64_t age_ns = gf_resp_number(gf_resp_next(&fields));
    struct gf_bytes db;

    if (worker->layout.splits_keys && ownership != rounds->sources->ownership)
        gf_outflow_fail(rounds->outflow, GF_TAP_MOVED);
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
    uint64_t databases = rounds->outflow->worker->settings.databases;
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
    struct gf_outflow *outflow = rounds->outflow;
    uint64_t offset = outflow->offset;
    uint64_t start_ns = outflow->worker->core->now_ns;
    int64_t age_ns = changes_send(rounds);
    uint64_t postponed_ns = gf_resend_rested(&rounds->resend);
    bool has_sent;

    gf_outflow_flush(outflow);
    has_sent = outflow->offset != offset;
    if (has_sent)
        rounds->sent.offset = outflow->offset;
    if (age_ns < (int64_t)(start_ns - rounds->reported_ns))
        rounds->reported_ns = start_ns - (age_ns > 0 ? (uint64_t)age_ns : 0);
    rounds->sent.time_ns = gf_lesser(rounds->reported_ns, postponed_ns);
    rounds->sent.lacks_trees = outflow->trees.size > 0;
    rounds->sent.lacks_marks = outflow->marked_streams.size > 0;
    checkpoint_advance(rounds);
    gf_outflow_ping(outflow);
    gf_outflow_flush(outflow);
    progress_show(rounds, age_ns >= 0 || postponed_ns != UINT64_MAX);
    return has_sent && age_ns >= 0;
}

/* A replica finds the end of the snapshot only if nothing follows it. */
static void rounds_run(struct rounds *rounds)
{
    struct gf_outflow *outflow = rounds->outflow;

    while (!outflow->has_acked && gf_outflow_await_replica(outflow))
        continue;
    if (!gf_outflow_is_on(outflow))
        return;
    gf_conn_log(outflow->conn, GF_INCIDENT_REPLICA, "has loaded the snapshot, and follows");
    outflow->offset = outflow->acked_offset = 0;
    outflow->status.is_online = true;
    gf_audit_begin(outflow);
    gf_resend_module_values(&rounds->resend);
    gf_outflow_flush(outflow);
    rounds->sent.offset = outflow->offset;
    while (round_run(rounds) || gf_outflow_await_replica(outflow))
        continue;
}

static void replica_serve(struct gf_outflow *outflow, struct gf_export_sources *sources)
{
    struct rounds rounds = {
        .outflow = outflow,
        .sources = sources,
        .reported_ns = outflow->status.synced_ns,
        .begun_ns = outflow->status.synced_ns,
        .awaited.time_ns = outflow->status.synced_ns,
        .reached.time_ns = outflow->status.synced_ns,
    };

    gf_resend_init(&rounds.resend, outflow);
    gf_export_snapshot_send(sources, &rounds.resend);
    rounds_run(&rounds);
    gf_resend_deinit(&rounds.resend);
}

void gf_export_run(struct gf_outflow *outflow)
{
    struct gf_query query = {.outflow = outflow};
    struct gf_export_sources sources;

    (void)gf_query_ask(&query, GF_WORDS(GF_BYTES("CLIENT"), GF_BYTES("NO-TOUCH"), GF_BYTES("ON")));
    gf_query_deinit(&query);
    if (gf_outflow_is_barred(outflow))
        gf_outflow_fail(outflow,
                        "there was data that this Redis cannot hold, moments ago: see the log");
    gf_export_sources_open(&sources, outflow);
    gf_export_snapshot_prepare(&sources);
    gf_export_sources_tap(&sources, outflow->terms.is_file ? "guard" : "open");
    if (outflow->terms.is_file)
        gf_export_snapshot_send(&sources, NULL);
    else
        replica_serve(outflow, &sources);
    gf_export_sources_close(&sources);
}
