/* See replicaof_command.h. */
#include "shards/admin/commands/replicaof_command.h"

#include <stdio.h>

#include "shards/admin/commands/info.h"
#include "shards/execution/clients/conn_log.h"
#include "shards/execution/dispatch/fanout_command.h"
#include "shards/execution/dispatch/session.h"
#include "shards/services/from_redis/source.h"
#include "shards/worker.h"

#define POLL_NS 2000000u

struct order_fanout {
    struct gf_fanout_command fanout; /* first */
    struct gf_source_order order;
};

static void order_on_core(struct gf_worker *worker, struct gf_fanout_command *fanout)
{
    if (worker->core->id == 0)
        fanout->total +=
            gf_source_order(worker, &gf_container(fanout, struct order_fanout, fanout)->order);
}

static bool order_again(struct gf_fanout_command *fanout)
{
    fanout->rest_ns = POLL_NS;
    return fanout->total == 0;
}

static void order_answer(struct gf_fanout_command *fanout, struct gf_reply *reply)
{
    const struct gf_source_order *order = &gf_container(fanout, struct order_fanout, fanout)->order;
    bool cuts_over = !order->address.host[0] && !order->is_forced;
    char text[GF_SOURCE_WHY_MAX];

    if (!order->refusal) {
        gf_reply_ok(reply);
        return;
    }
    snprintf(text, sizeof(text), "%s%s", order->refusal,
             cuts_over ? " REPLICAOF NO WAIT stops with the data as it is." : "");
    gf_reply_error_explain(reply, GF_MSG_PROTOCOL, text, "");
}

static const struct gf_fanout_command_kind order_kind = {
    .size = sizeof(struct order_fanout),
    .on_core = order_on_core,
    .again = order_again,
    .answer = order_answer,
};

static void order_start(struct gf_exec *x, const struct gf_source_order *order)
{
    const struct gf_bytes *words = x->args->words;
    struct gf_fanout_command *fanout;

    if (gf_session_of(x)->queued) {
        gf_reply_error(x->reply, GF_MSG_NOT_IN_MULTI);
        return;
    }
    fanout = gf_fanout_command_create(x, &order_kind);
    gf_container(fanout, struct order_fanout, fanout)->order = *order;
    gf_conn_log(fanout->conn, GF_INCIDENT_CONFIG_SET, "ran REPLICAOF %.*s %.*s", (int)words[1].size,
                words[1].data, (int)words[2].size, words[2].data);
    gf_fanout_command_start(fanout);
}

static void replicaof_nobody(struct gf_exec *x, bool is_forced)
{
    const struct gf_worker *worker = gf_session_of(x)->worker;

    if (worker->settings.replicaof[0])
        order_start(x, &(struct gf_source_order){.is_forced = is_forced});
    else if (gf_view_is_cluster(&worker->view))
        gf_reply_error(x->reply, GF_MSG_REPLICAOF_IN_CLUSTER);
    else
        gf_reply_ok(x->reply);
}

void gf_replicaof_run(struct gf_exec *x)
{
    const struct gf_bytes *words = x->args->words;
    bool is_forced = gf_bytes_is(words[2], "WAIT");
    int64_t port;

    if (gf_bytes_is(words[1], "NO") && (is_forced || gf_bytes_is(words[2], "ONE")))
        replicaof_nobody(x, is_forced);
    else if (!gf_bytes_parse_i64(words[2], &port) || port <= 0 || port > UINT16_MAX)
        gf_reply_error(x->reply, GF_MSG_INVALID_MASTER_PORT);
    else if (!gf_source_address_of(words[1], port).host[0])
        gf_reply_error_explain(x->reply, GF_MSG_PROTOCOL, "Invalid master host", "");
    else
        order_start(x, &(struct gf_source_order){.address = gf_source_address_of(words[1], port)});
}

/* ---- ROLE and INFO --------------------------------------------------------------------------- */

static bool is_syncing(const struct gf_source_progress *progress)
{
    return progress->status.state == GF_SOURCE_RECEIVING ||
           progress->status.state == GF_SOURCE_LOADING;
}

static void role_write(const struct gf_report *report, struct gf_reply *reply)
{
    const struct gf_source_progress *progress = &report->cores[0]->source;
    bool is_up = progress->status.state == GF_SOURCE_FOLLOWING;

    gf_reply_array(reply, 5);
    gf_reply_bulk_text(reply, "slave");
    gf_reply_bulk_text(reply, progress->address.host);
    gf_reply_int(reply, progress->address.port);
    if (is_syncing(progress))
        gf_reply_bulk_text(reply, "sync");
    else
        gf_reply_bulk_text(reply, is_up ? "connected" : "connect");
    gf_reply_int(reply, is_up ? (int64_t)progress->applied_offset : -1);
}

void gf_replicaof_role(struct gf_exec *x)
{
    (void)gf_report_gather(x, role_write);
}

void gf_replicaof_info_master(const struct gf_source_progress *progress, struct gf_buf *text)
{
    bool is_up = progress->status.state == GF_SOURCE_FOLLOWING;

    if (!progress->address.host[0])
        return;
    gf_info_line(text, "master_host:%s", progress->address.host);
    gf_info_number(text, "master_port", progress->address.port);
    gf_info_line(text, "master_link_status:%s", is_up ? "up" : "down");
    gf_info_number(text, "master_sync_in_progress", is_syncing(progress));
    if (progress->is_here) {
        gf_info_line(text, "master_last_io_seconds_ago:%d", is_up ? (int)progress->silence_s : -1);
        gf_info_number(text, "slave_read_repl_offset", progress->received_offset);
        gf_info_number(text, "slave_repl_offset",
                       is_syncing(progress) ? 0 : progress->applied_offset);
    }
    gf_info_number(text, "slave_priority", 0); /* the source's Sentinels must not promote it */
    gf_info_number(text, "slave_read_only", 1);
    gf_info_number(text, "replica_announced", 0);
}

void gf_replicaof_info_source(const struct gf_source_progress *progress, struct gf_buf *text)
{
    if (!progress->address.host[0])
        return;
    gf_info_line(text, "source_host:%s", progress->address.host);
    gf_info_number(text, "source_port", progress->address.port);
    gf_info_line(text, "source_state:%s", gf_source_state_name(progress->status.state));
    gf_info_line(text, "source_error:%s", progress->status.why);
    if (!progress->is_here)
        return;
    gf_info_number(text, "source_links", progress->links_count);
    gf_info_number(text, "source_links_up", progress->links_up);
    gf_info_number(text, "source_snapshot_bytes", progress->snapshot_size);
    gf_info_number(text, "source_snapshot_keys", progress->keys_checked);
    gf_info_number(text, "source_loaded_keys", progress->keys_loaded);
    gf_info_number(text, "source_lag_bytes", progress->received_offset - progress->applied_offset);
    gf_info_number(text, "source_full_syncs", progress->full_count);
    gf_info_number(text, "source_partial_syncs", progress->resumed_count);
    gf_info_number(text, "source_index_failures", progress->index_failures_count);
    gf_info_line(text, "source_index_error:%s", progress->index_error);
}
