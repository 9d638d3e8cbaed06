/* Keeps users, passwords and protected mode in force on a node that is behind. */
#include "shards/execution/clients/access.h"

#include <stdio.h>
#include <string.h>

#include "core/alloc.h"
#include "core/hash.h"
#include "core/log.h"
#include "core/text.h"
#include "shards/base/partitions/lifecycle.h"
#include "shards/base/settings/destinations.h"
#include "shards/base/settings/list_option.h"
#include "shards/base/users/history.h"
#include "shards/execution/clients/access_status.h"
#include "shards/execution/clients/auth.h"
#include "shards/execution/clients/baseline_file.h"
#include "shards/execution/clients/conn_log.h"
#include "shards/server.h"
#include "shards/worker.h"

#define RETRY_NS 2000000000u

/* `user` is the last: see gf_access_content. */
static const char *const names[] = {"requirepass", "protected-mode", "second-password", "user"};

static const struct gf_option *row_at(size_t index)
{
    return gf_settings_find(gf_bytes_of(names[index]));
}

int gf_access_check(const struct gf_settings *settings, char *ret_why, size_t why_size)
{
    bool restricts = settings->requirepass[0] || settings->renamed_commands[0] ||
                     settings->disabled_commands[0] || settings->tls_port != 0 ||
                     !gf_history_is_all(settings) || settings->aclfile[0];

    if (!restricts || settings->cluster_secret_file[0])
        return GF_OK;
    snprintf(
        ret_why, why_size,
        "with a password, users, TLS, or renamed or disabled commands, all nodes need the same "
        "--cluster-secret-file");
    return GF_EINVAL;
}

/* ---- the file ------------------------------------------------------------------------------ */

static struct gf_access_content content_of(const struct gf_worker *worker)
{
    char number[GF_SETTINGS_VALUE_SIZE];
    struct gf_access_content content = {0};

    for (size_t i = 0; i < GF_COUNT(names); i++) {
        if (!(worker->access.logged & (1u << i)))
            continue;
        gf_buf_add(&content.head, gf_bytes_of(names[i]));
        gf_buf_add(&content.head, GF_BYTES("\0"));
        if (i == GF_COUNT(names) - 1) {
            content.users = gf_rope_acquire(gf_settings_users(&worker->settings));
        } else {
            gf_buf_add(&content.head, gf_settings_value(&worker->settings, row_at(i), number));
            gf_buf_add(&content.head, GF_BYTES("\0"));
        }
    }
    return content;
}

static uint64_t text_digest(const struct gf_buf *text, uint64_t seed)
{
    return text->size > 0 ? gf_hash64(text->data, text->size, seed) : 0;
}

static void digest_publish(struct gf_worker *worker)
{
    struct gf_access *access = &worker->access;
    struct gf_access_content content;
    struct gf_buf text = {0};

    access->published = access->digest;
    if (!access->publishes_text)
        return;
    content = content_of(worker);
    gf_access_content_format(&content, &text);
    access->published = text_digest(&text, worker->server->hash_seed);
    gf_access_content_deinit(&content);
    gf_buf_deinit(&text);
}

static void digest_renew(struct gf_worker *worker)
{
    struct gf_access_content content = content_of(worker);
    uint64_t seed = worker->server->hash_seed + (content.users ? content.users->digest : 0);

    worker->access.digest = text_digest(&content.head, seed);
    gf_access_content_deinit(&content);
    digest_publish(worker);
}

void gf_access_note(struct gf_worker *worker, const struct gf_option *row, bool is_logged)
{
    uint32_t *logged = &worker->access.logged;

    for (size_t i = 0; i < GF_COUNT(names); i++) {
        if (!gf_option_find(row, 1, gf_bytes_of(names[i]))) /* row_at would search all rows */
            continue;
        *logged = is_logged ? *logged | (1u << i) : *logged & ~(1u << i);
        digest_renew(worker);
    }
}

/* false: the content is damaged. */
static bool content_apply(const struct gf_server *server, struct gf_settings *settings,
                          uint32_t *logged)
{
    const char *content = server->access.data;
    size_t size = server->access.size;
    size_t at = 0;
    char why[512];

    if (size > 0 && content[size - 1] != '\0')
        return false;
    for (size_t i = 0; i < GF_COUNT(names) && at < size; i++) {
        if (strcmp(content + at, names[i]) != 0)
            continue;
        at += strlen(names[i]) + 1;
        if (at == size || gf_settings_set(settings, row_at(i), gf_bytes_of(content + at), why,
                                          sizeof(why)) != GF_OK)
            return false;
        at += strlen(content + at) + 1;
        *logged |= 1u << i;
    }
    return at == size;
}

/* A value in a form that does not depend on where it came from. */
static uint64_t meaning_of(const struct gf_settings *settings, const struct gf_option *row)
{
    char number[GF_SETTINGS_VALUE_SIZE];
    char hidden[GF_PASSWORD_HIDDEN_SIZE];
    struct gf_users users = {0};
    struct gf_buf text = {0};
    uint64_t digest;

    if (gf_settings_is_users(row) && gf_users_update(&users, settings))
        gf_users_format(&users, "", "\n", &text);
    else
        gf_buf_add(&text, gf_password_hide(row, gf_settings_value(settings, row, number), hidden));
    digest = gf_hash64(gf_buf_bytes(&text).data, text.size, 0);
    gf_users_deinit(&users);
    gf_buf_deinit(&text);
    return digest;
}

static bool opens_default(const struct gf_settings *own, const struct gf_settings *stored)
{
    struct gf_user *wanted = gf_users_entry_parse(gf_users_entry_find(own, GF_BYTES("default")));
    struct gf_user *actual = gf_users_make_default(stored);
    bool opens = gf_user_is_open(actual) && !gf_user_is_open(wanted);

    gf_user_release(wanted);
    gf_user_release(actual);
    return opens;
}

static void overruled_log(const struct gf_settings *own, const struct gf_settings *stored)
{
    for (size_t i = 0; i < GF_COUNT(names); i++) {
        if (!gf_settings_differ(own, stored, row_at(i)) ||
            meaning_of(own, row_at(i)) == meaning_of(stored, row_at(i)))
            continue;
        if (!gf_settings_is_users(row_at(i)))
            gf_log_line(GF_LOG_WARNING,
                        "cluster: %s of this node's options is ignored: CONFIG SET has given the "
                        "cluster another value",
                        names[i]);
        else if (own->user[0])
            gf_log_line(GF_LOG_WARNING, "the users of the options are ignored where commands have "
                                        "changed them; ACL LIST shows those in force");
    }
}

int gf_access_compare(struct gf_server *server, struct gf_driver *driver, char *ret_why,
                      size_t why_size)
{
    const struct gf_settings *own = &server->settings;
    struct gf_settings stored;
    uint32_t logged = 0;
    int error;

    gf_settings_copy(&stored, own);
    (void)content_apply(server, &stored, &logged); /* it was checked */
    error = gf_baseline_file_open(server, driver, &stored);
    gf_baseline_apply(&server->edits, own, &stored);
    overruled_log(own, &stored);
    if (error != GF_OK) {
        snprintf(ret_why, why_size, "dir: cannot read %s/access-baseline: %s", own->dir,
                 gf_error_text(error));
    } else if (own->acl_rescue) {
        gf_log_line(GF_LOG_WARNING, "acl-rescue: local clients may do everything, without AUTH");
    } else if (opens_default(own, &stored)) {
        snprintf(ret_why, why_size,
                 "the configuration protects the user `default`, but the log's users would leave "
                 "it open: start once with --acl-rescue yes, and run ACL LOAD or ACL SETUSER");
        error = GF_EINVAL;
    }
    gf_settings_deinit(&stored);
    return error;
}

int gf_access_read(struct gf_server *server, struct gf_driver *driver, char *ret_why,
                   size_t why_size)
{
    struct gf_settings trial;
    uint32_t logged = 0;
    int error = gf_access_file_read(driver, server->settings.dir, &server->access);

    gf_settings_copy(&trial, &server->settings);
    if (error == GF_OK && !content_apply(server, &trial, &logged))
        error = GF_ECORRUPT;
    if (error == GF_OK || error == GF_ENOENT)
        error = server->layout.has_peers ? gf_access_check(&trial, ret_why, why_size) : GF_OK;
    else
        snprintf(ret_why, why_size, "dir: cannot read %s/access: %s", trial.dir,
                 gf_error_text(error));
    gf_settings_deinit(&trial);
    return error;
}

void gf_access_drop_replaced(struct gf_worker *worker)
{
    if (!worker->layout.has_peers && gf_users_drop_replaced_option(&worker->settings) &&
        worker->core->id == 0)
        gf_log_line(GF_LOG_WARNING,
                    "requirepass is ignored: ACL SETUSER has replaced that password");
}

void gf_access_init(struct gf_worker *worker)
{
    struct gf_access *access = &worker->access;

    (void)content_apply(worker->server, &worker->settings, &access->logged); /* it was checked */
    gf_access_drop_replaced(worker);
    access->is_unconfirmed = access->publishes_text = worker->layout.replicates_settings;
    digest_renew(worker);
    access->stored = gf_access_digest(worker);
    access->has_edits = gf_baseline_has_edits(&worker->server->edits);
}

uint64_t gf_access_digest(const struct gf_worker *worker)
{
    return worker->access.digest;
}

uint64_t gf_access_status(const struct gf_worker *worker)
{
    uint64_t feeds = gf_destinations_mark(worker->destinations) >> (64 - GF_ACCESS_FEED_BITS);

    return worker->access.published ^ feeds;
}

static bool logins_agree(uint64_t status, uint64_t other)
{
    return (status ^ other) >> GF_ACCESS_FEED_BITS == 0;
}

bool gf_access_is_spreading(const struct gf_worker *worker)
{
    const struct gf_view *view = &worker->view;
    uint64_t own = gf_access_status(worker);

    for (uint32_t seat = 0; seat < view->seats_count; seat++) {
        const struct gf_seat_view *node = &view->seats[seat];

        if (seat != view->self && node->connected && node->status.access != own &&
            !(node->status.flags & (GF_NODE_LOADING | GF_NODE_BROKEN | GF_NODE_FULL_MEMORY)))
            return view->role == GF_ROLE_LEADER;
    }
    return false;
}

static int content_write(struct gf_worker *worker)
{
    int error = gf_access_file_write(&worker->access.file, worker->core->driver,
                                     worker->settings.dir, content_of(worker));

    worker->access.retry_ns = error == GF_OK ? 0 : worker->core->now_ns + RETRY_NS;
    return error;
}

void gf_access_store(struct gf_worker *worker)
{
    uint64_t digest = gf_access_digest(worker);
    int error;

    if (digest == worker->access.stored)
        return;
    gf_baseline_file_follow(worker);
    error = content_write(worker);
    if (error == GF_OK)
        worker->access.stored = digest;
    else
        gf_log_line(
            GF_LOG_WARNING,
            "cannot write %s/access: %s; until it can, a start begins with the old passwords",
            worker->settings.dir, gf_error_text(error));
}

void gf_access_tick(struct gf_worker *worker)
{
    struct gf_access *access = &worker->access;

    if (access->retry_ns == 0 || worker->core->now_ns < access->retry_ns ||
        content_write(worker) != GF_OK)
        return;
    gf_baseline_file_follow(worker);
    access->stored = gf_access_digest(worker);
    gf_log_line(GF_LOG_NOTICE, "%s/access is written now", worker->settings.dir);
}

/* ---- passwords that differ between nodes --------------------------------------------------- */

/* All members of a cluster get the same for one value. */
static uint64_t digest_of(const struct gf_worker *worker, const char *password)
{
    return gf_hash64(password, strlen(password), worker->server->hash_seed);
}

static void digests_of(const struct gf_worker *worker, const struct gf_settings *settings,
                       uint64_t ret_digests[2])
{
    const char *first = settings->requirepass;
    const char *second =
        first[0] && settings->second_password[0] ? settings->second_password : first;

    ret_digests[0] = digest_of(worker, first);
    ret_digests[1] = digest_of(worker, second);
}

static bool includes(const uint64_t digests[2], uint64_t digest)
{
    return digests[0] == digest || digests[1] == digest;
}

/* A blank node has a seed of its own, so its digests would match nobody's. */
void gf_access_passwords(const struct gf_worker *worker, uint64_t ret_digests[2])
{
    ret_digests[0] = ret_digests[1] = 0;
    if (worker->server->charter.cluster != 0)
        digests_of(worker, &worker->settings, ret_digests);
}

/* The nodes that take a password, a bit for each. A node with other logged values does not count:
 * one of the two is only behind the log. */
static uint32_t seats_opened_by(const struct gf_view *view, uint64_t digest)
{
    uint32_t seats = 0;

    for (uint32_t seat = 0; seat < view->seats_count && digest != 0; seat++) {
        const struct gf_node_status *status = &view->seats[seat].status;

        if (logins_agree(status->access, view->seats[view->self].status.access) &&
            includes(status->passwords, digest))
            seats |= 1u << seat;
    }
    return seats;
}

/* In a tie the lowest seat wins, because a StatefulSet updates that one last. */
bool gf_access_lacks_common_password(const struct gf_view *view)
{
    uint32_t most = 0;

    for (uint32_t seat = 0; seat < view->seats_count; seat++) {
        for (size_t i = 0; i < GF_COUNT(view->seats[seat].status.passwords); i++) {
            uint32_t seats = seats_opened_by(view, view->seats[seat].status.passwords[i]);

            most = __builtin_popcount(seats) > __builtin_popcount(most) ? seats : most;
        }
    }
    return view->seats[view->self].status.passwords[0] != 0 && !(most & (1u << view->self));
}

/* ---- provisional clients ------------------------------------------------------------------- */

/* The leader's version decides, because a full disk may keep a follower's from rising. */
static void digest_follow(struct gf_worker *worker, uint8_t leader_version)
{
    bool publishes_text = leader_version < 4;

    if (worker->access.publishes_text == publishes_text)
        return;
    worker->access.publishes_text = publishes_text;
    digest_publish(worker);
}

void gf_access_look(struct gf_worker *worker)
{
    const struct gf_view *view = &worker->view;
    bool was_unconfirmed = worker->access.is_unconfirmed;

    if (view->leader != GF_NO_SEAT)
        digest_follow(worker, view->seats[view->leader].version);
    worker->access.is_unconfirmed =
        view->role != GF_ROLE_LEADER &&
        (view->leader == GF_NO_SEAT ||
         !logins_agree(view->seats[view->leader].status.access, worker->access.published));
    if (!was_unconfirmed || worker->access.is_unconfirmed)
        return;
    for (struct gf_link *link = gf_list_peek_front(&worker->conns); link;
         link = gf_list_next(&worker->conns, link))
        gf_container(link, struct gf_conn, link)->session.is_provisional = false;
}

/* A client must not go on as `default` without noticing. */
void gf_access_review(struct gf_worker *worker)
{
    for (struct gf_link *link = gf_list_peek_front(&worker->conns); link;
         link = gf_list_next(&worker->conns, link)) {
        struct gf_conn *conn = gf_container(link, struct gf_conn, link);

        if ((!conn->session.is_provisional && worker->layout.replicates_settings) ||
            !gf_conn_is_open(conn) || !gf_auth_is_stranger(conn))
            continue;
        if (gf_auth_keeps_out(conn))
            gf_conn_cut_off(conn, GF_INCIDENT_REFUSED, "protected-mode admits only local clients");
        else if (conn->session.user != GF_USER_DEFAULT &&
                 gf_user_is_open(worker->users.default_user))
            gf_conn_cut_off(conn, GF_INCIDENT_REFUSED, "its password is no longer valid");
        else
            gf_auth_reset(conn);
    }
}

bool gf_access_may_review(const struct gf_conn *conn)
{
    if (conn->worker->layout.replicates_settings)
        return conn->session.is_provisional;
    return gf_loading_is_on(conn->worker);
}
