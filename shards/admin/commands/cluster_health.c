/* Names the nodes in trouble. See cluster_health.h. */
#include "shards/admin/commands/cluster_health.h"

#include <string.h>

#include "core/text.h"
#include "shards/admin/commands/info.h"
#include "shards/admin/commands/role_command.h"
#include "shards/admin/commands/topology.h"
#include "shards/cluster/peers/peers.h"
#include "shards/cluster/routing/health_call.h"
#include "shards/execution/dispatch/session.h"
#include "shards/worker.h"

static void flags_add(struct gf_buf *words, const struct gf_seat_view *node)
{
    struct gf_buf troubles = gf_role_troubles_of(node);

    if (strcmp(troubles.data, "none") != 0)
        gf_health_word_add(words, gf_bytes_of(troubles.data));
    gf_buf_deinit(&troubles);
}

static void seat_write(const struct gf_worker *worker, uint32_t seat, struct gf_buf *text)
{
    const struct gf_view *view = &worker->view;
    const struct gf_seat_view *node = &view->seats[seat];
    struct gf_buf words = {0};
    bool is_old = false;

    for (uint32_t other = 0; other < view->seats_count; other++)
        is_old |= view->seats[other].connected && view->seats[other].speaks > node->speaks;
    if (!node->connected)
        gf_health_word_add(&words, GF_BYTES("down"));
    if (node->connected && seat != view->self && gf_peers_is_busy(worker, seat))
        gf_health_word_add(&words, GF_BYTES("busy"));
    flags_add(&words, node);
    if (node->connected && is_old)
        gf_health_word_add(&words, GF_BYTES("old-release"));
    if (words.size > 0)
        gf_info_line(text, "%s:%u %.*s", node->host, node->port, (int)words.size, words.data);
    gf_buf_deinit(&words);
}

static void own_part_write(const struct gf_report *report, struct gf_reply *reply)
{
    struct gf_seat_view own = report->worker->view.seats[report->worker->view.self];
    struct gf_buf words = {0};

    if (gf_topology_is_down(report->worker))
        gf_health_word_add(&words, GF_BYTES("no-lease"));
    if (report->sum.obstacle != GF_OBSTACLE_NONE)
        own.status.flags |= GF_NODE_REFUSES;
    flags_add(&words, &own);
    gf_reply_array(reply, 2);
    gf_reply_int(reply, own.speaks);
    gf_reply_bulk(reply, gf_buf_bytes(&words));
    gf_buf_deinit(&words);
}

void gf_cluster_health_of_self(struct gf_exec *x)
{
    (void)gf_report_gather(x, own_part_write);
}

void gf_cluster_health_of_seats(struct gf_exec *x)
{
    const struct gf_worker *worker = gf_session_of(x)->worker;
    struct gf_buf text = {0};

    for (uint32_t seat = 0; seat < worker->view.seats_count; seat++)
        seat_write(worker, seat, &text);
    gf_reply_bulk(x->reply, gf_buf_bytes(&text));
    gf_buf_deinit(&text);
}
