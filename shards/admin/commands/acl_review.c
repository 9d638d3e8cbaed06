/* A change of users or feeds also reaches what clients have begun before: waits, subscriptions and
 * MONITOR. */
#include "shards/admin/commands/acl_command.h"
#include "shards/cluster/routing/blocked.h"
#include "shards/execution/blocking/waiter.h"
#include "shards/execution/clients/auth.h"
#include "shards/execution/clients/conn_log.h"
#include "shards/execution/clients/permit.h"
#include "shards/execution/pubsub/pubsub.h"
#include "shards/server.h"
#include "shards/worker.h"

static bool has_lost_channel(const struct gf_conn *conn)
{
    for (size_t kind = 0; conn->subscriber && kind < GF_SUBSCRIPTION_KINDS; kind++) {
        const struct gf_list *list = &conn->subscriber->subscriptions[kind];

        for (struct gf_link *link = gf_list_peek_front(list); link;
             link = gf_list_next(list, link)) {
            const struct gf_channel *channel =
                gf_container(link, struct gf_subscription, conn_link)->channel;

            if (!gf_rights_allow_channel(conn->limits, channel->name,
                                         kind == GF_SUBSCRIPTION_PATTERN))
                return true;
        }
    }
    return false;
}

static bool has_lost_monitor(struct gf_conn *conn)
{
    struct gf_bytes name = GF_BYTES("MONITOR");
    const struct gf_command *command = gf_registry_find(conn->worker->plugins->registry, name);
    struct gf_permit_refusal refusal;

    return conn->session.monitor &&
           gf_permit_refuses(conn, gf_permit_request_of(conn, command, &name, 1), &refusal);
}

static bool has_lost_wait(struct gf_conn *conn)
{
    const struct gf_waiter *waiter = conn->waiter;
    struct gf_permit_refusal refusal;

    return waiter && !waiter->is_scout &&
           gf_permit_refuses(
               conn,
               gf_permit_request_of(conn, waiter->command, waiter->words, waiter->words_count),
               &refusal);
}

static void conn_review(struct gf_conn *conn)
{
    if (conn->limits) {
        if (has_lost_wait(conn))
            (void)gf_waiters_unblock(conn, GF_WAIT_DENIED); /* or it was served before the change */
        gf_blocked_review(conn);
    }
    gf_auth_review(conn);
    if (!conn->limits || conn->session.is_circuit || !gf_conn_is_open(conn))
        return;
    if (has_lost_channel(conn) || has_lost_monitor(conn)) {
        gf_conn_log(conn, GF_INCIDENT_CLOSED, "closed: its user may not listen any more");
        gf_conn_close(conn, true);
    }
}

static bool users_update(struct gf_worker *worker)
{
    struct gf_settings edited;
    bool has_changed;

    if (!worker->access.has_edits)
        return gf_users_update(&worker->users, &worker->settings);
    gf_settings_copy(&edited, &worker->settings);
    gf_baseline_apply(&worker->server->edits, &worker->server->settings, &edited);
    has_changed = gf_users_update(&worker->users, &edited);
    gf_settings_deinit(&edited);
    return has_changed;
}

/* All connections get their new users first, because the end of one wait may notify any other. */
void gf_acl_apply_settings(struct gf_worker *worker)
{
    const struct gf_list *conns = &worker->conns;
    uint64_t options_digest = worker->users.options_digest; /* it includes the feeds */

    gf_denials_trim(&worker->denials, worker->settings.acllog_max_len);
    if (!users_update(worker))
        return;
    for (uint32_t i = 0; options_digest != worker->users.options_digest && i < worker->users.count;
         i++)
        gf_rights_forget(worker->users.by_name[i], worker->plugins->registry);
    for (struct gf_link *link = gf_list_peek_front(conns); link; link = gf_list_next(conns, link)) {
        struct gf_conn *conn = gf_container(link, struct gf_conn, link);

        gf_permit_bind(conn, conn->session.user);
    }
    for (struct gf_link *link = gf_list_peek_front(conns); link; link = gf_list_next(conns, link))
        conn_review(gf_container(link, struct gf_conn, link));
}
