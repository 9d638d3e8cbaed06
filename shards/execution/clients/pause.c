/* CLIENT PAUSE. */
#include "shards/execution/clients/pause.h"

#include <inttypes.h>
#include <stdio.h>

#include "core/assert.h"
#include "core/core.h"
#include "core/text.h"
#include "modules/module.h"
#include "modules/trait.h"
#include "shards/execution/clients/conn.h"
#include "shards/worker.h"

static void pause_fired(struct gf_timer *timer)
{
    struct gf_pause *pause = gf_container(timer, struct gf_pause, timer);

    gf_pause_end(pause->worker);
}

void gf_pause_start(struct gf_worker *worker, uint64_t until_ms, bool writes_only)
{
    struct gf_pause *pause = &worker->pause;
    uint64_t now_ms = gf_core_now_ms(worker->core);

    if (pause->until_ms > now_ms) {
        pause->writes_only = pause->writes_only && writes_only;
        until_ms = until_ms > pause->until_ms ? until_ms : pause->until_ms;
    } else {
        pause->writes_only = writes_only;
    }
    if (until_ms <= now_ms)
        return;
    pause->worker = worker;
    pause->until_ms = until_ms;
    pause->timer.fired = pause_fired;
    worker->attention |= GF_ATTENTION_PAUSE;
    gf_timer_start(worker->core, &pause->timer, (until_ms - now_ms) * 1000000u);
}

void gf_pause_end(struct gf_worker *worker)
{
    struct gf_link *link = gf_list_peek_front(&worker->conns);

    worker->pause.until_ms = 0;
    worker->attention &= ~(uint32_t)GF_ATTENTION_PAUSE;
    gf_timer_stop(worker->core, &worker->pause.timer);
    for (; link; link = gf_list_next(&worker->conns, link)) {
        struct gf_conn *conn = gf_container(link, struct gf_conn, link);

        if (conn->paused) {
            conn->paused = false;
            gf_conn_release(conn);
        }
    }
}

bool gf_pause_applies(const struct gf_worker *worker, const struct gf_command *command,
                      uint32_t flags)
{
    if (worker->pause.until_ms == 0)
        return false;
    if (worker->pause.writes_only)
        return (flags & (GF_WRITE | GF_MAY_REPLICATE)) != 0;
    return !(command->traits & GF_PAUSE_OK);
}

void gf_pause_hold(struct gf_conn *conn)
{
    GF_ASSERT(!conn->paused);
    conn->paused = true;
    gf_conn_hold(conn);
}

/* A node's own circuits bring shared commands, and parts of requests that were admitted elsewhere.
 * A restart does not end a shared pause, so an operator must be able to log in. Changes that were
 * acknowledged before go on to feeds, and between two sites. */
bool gf_pause_spares(const struct gf_conn *conn, const struct gf_command *command)
{
    if (conn->session.is_courier ||
        (conn->worker->pause.writes_only && (command->more_flags & GF_EDITS_HINTS)))
        return true;
    if (conn->session.is_circuit)
        return conn->session.user == GF_USER_UNCHECKED;
    return (command->flags & GF_NO_AUTH) && conn->worker->settings.client_pause_status[0];
}

void gf_pause_format(const struct gf_worker *worker, char ret_status[GF_PAUSE_STATUS_MAX])
{
    const struct gf_pause *pause = &worker->pause;

    snprintf(ret_status, GF_PAUSE_STATUS_MAX, "%" PRIu64 " %" PRIu64 " %s", pause->epoch,
             pause->until_ms, pause->writes_only ? "write" : "all");
}

/* The time makes the epoch a new one even if this node has missed the latest. */
void gf_pause_format_end(const struct gf_worker *worker, char ret_status[GF_PAUSE_STATUS_MAX])
{
    uint64_t now_ms = gf_core_now_ms(worker->core);

    snprintf(ret_status, GF_PAUSE_STATUS_MAX, "%" PRIu64 " 0 write",
             now_ms > worker->pause.epoch ? now_ms : worker->pause.epoch + 1);
}

void gf_pause_apply_settings(struct gf_worker *worker)
{
    struct gf_bytes rest = gf_bytes_of(worker->settings.client_pause_status);
    uint64_t epoch, until_ms;

    if (!gf_bytes_parse_u64(gf_text_cut(&rest, ' '), &epoch) ||
        !gf_bytes_parse_u64(gf_text_cut(&rest, ' '), &until_ms))
        return;
    if (epoch != worker->pause.epoch)
        gf_pause_end(worker);
    worker->pause.epoch = epoch;
    if (until_ms > gf_core_now_ms(worker->core))
        gf_pause_start(worker, until_ms, !gf_bytes_is(rest, "all"));
}
