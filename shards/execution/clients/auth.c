/* Password checks and access rules. See auth.h. */
#include "shards/execution/clients/auth.h"

#include "core/assert.h"
#include "core/core.h"
#include "core/hash.h"
#include "core/text.h"
#include "shards/execution/clients/conn.h"
#include "shards/execution/clients/conn_log.h"
#include "shards/execution/clients/permit.h"
#include "shards/server.h"
#include "shards/worker.h"
#include "shards/base/placement/local_map.h"

#define PASSWORD_SIZE_MAX (1u << 20) /* bytes that are hashed; no longer one can be right */

bool gf_auth_has_password(const struct gf_conn *conn)
{
    return conn->session.on_sentinel_port ? conn->worker->settings.sentinel_password[0] != '\0'
                                          : !conn->worker->users.default_user->takes_any_password;
}

/* A client that gets in now may do so by an outdated password. */
static bool is_behind(const struct gf_worker *worker)
{
    if (worker->layout.needs_lease)
        return gf_core_clock_ns(worker->core) >= gf_local_lease_end_ns(worker);
    return worker->access.is_unconfirmed;
}

/* A peer's connection stays authenticated, because the client's own node checks that. */
static void session_become(struct gf_conn *conn, uint64_t user, bool authenticated)
{
    struct gf_session *session = &conn->session;
    bool is_new = !session->authenticated || session->user != user;

    if (is_new && user != GF_USER_UNCHECKED && !session->from_peer)
        session->is_provisional = is_behind(conn->worker);
    if (session->is_provisional && conn->worker->layout.needs_lease)
        conn->attention |= GF_ATTENTION_ROUTE;
    session->authenticated = conn->parser.authenticated = authenticated || session->from_peer;
    session->password_digest = 0;
    session->has_certificate = false;
    conn->attention &= ~(uint32_t)GF_ATTENTION_AUTH;
    if (!session->authenticated)
        conn->attention |= GF_ATTENTION_AUTH;
    gf_permit_bind(conn, user);
}

void gf_auth_reset(struct gf_conn *conn)
{
    if (conn->session.on_sentinel_port)
        session_become(conn, GF_USER_UNCHECKED, !gf_auth_has_password(conn));
    else if (conn->worker->settings.acl_rescue && !conn->session.from_peer &&
             gf_conn_is_open(conn) && gf_auth_is_local(conn))
        session_become(conn, GF_USER_UNCHECKED, true);
    else
        session_become(conn, GF_USER_DEFAULT, gf_user_is_open(conn->worker->users.default_user));
}

/* An idle circuit still has the user of its last client, so it stays. */
void gf_auth_review(struct gf_conn *conn)
{
    if (!conn->session.authenticated)
        gf_auth_reset(conn);
    if (conn->limits != conn->worker->users.nobody || conn->session.is_circuit ||
        !gf_conn_is_open(conn))
        return;
    gf_conn_log(conn, GF_INCIDENT_CLOSED, "closed: its user is gone");
    gf_conn_close(conn, true);
}

static uint64_t digest_of(const char *hash)
{
    return gf_hash64(hash, GF_PASSWORD_HASH_SIZE, 0);
}

static bool option_is(const char *value, const char *hash)
{
    return value[0] && gf_password_equal(gf_password_hash_of_option(gf_bytes_of(value)).text, hash);
}

static bool password_opens(const struct gf_conn *conn, const struct gf_user *user, const char *hash)
{
    const struct gf_settings *settings = &conn->worker->settings;

    if (!conn->session.on_sentinel_port)
        return user->is_on && (user->takes_any_password || gf_user_has_password(user, hash));
    return user->id == GF_USER_DEFAULT &&
           (!settings->sentinel_password[0] || option_is(settings->sentinel_password, hash) ||
            option_is(settings->sentinel_second_password, hash));
}

static void failure_log(struct gf_conn *conn, enum gf_denial_reason reason, struct gf_bytes name)
{
    gf_permit_log(&(struct gf_permit_refusal){.denial.reason = reason, .user = name, .conn = conn});
    /* Without the name: it may be a password in the wrong place. */
    gf_conn_log(conn, GF_INCIDENT_AUTH_FAILED, "failed to authenticate");
}

bool gf_auth_log_in(struct gf_conn *conn, struct gf_bytes name, struct gf_bytes password)
{
    const struct gf_user *user = gf_users_find(&conn->worker->users, name);
    struct gf_password_hash hash = gf_password_hash(gf_text_head(password, PASSWORD_SIZE_MAX));

    if (!user || !password_opens(conn, user, hash.text)) {
        failure_log(conn, GF_DENIED_AUTH, name);
        return false;
    }
    session_become(conn, conn->session.on_sentinel_port ? GF_USER_UNCHECKED : user->id, true);
    conn->session.password_digest = digest_of(hash.text);
    return true;
}

void gf_auth_by_certificate(struct gf_conn *conn, struct gf_bytes names)
{
    if (conn->session.on_sentinel_port)
        return;
    for (struct gf_bytes rest = names; rest.size > 0;) {
        const struct gf_user *user = gf_users_find(&conn->worker->users, gf_text_cut(&rest, '\0'));

        if (user && user->is_on) {
            session_become(conn, user->id, true);
            conn->session.has_certificate = true;
            return;
        }
    }
    failure_log(conn, GF_DENIED_CERTIFICATE, gf_text_cut(&names, '\0'));
}

bool gf_auth_is_local(const struct gf_conn *conn)
{
    static const char *const beginnings[] = {"127.", "[::1]", "[::ffff:127."};
    struct gf_driver *driver = conn->worker->core->driver;
    struct gf_address local;
    struct gf_address peer;

    if (conn->session.from_peer)
        return conn->session.tunnel.is_local;
    if (conn->session.on_unix_socket || conn->session.is_internal)
        return true;
    driver->ops->addresses(driver, conn->handle, &local, &peer);
    for (size_t i = 0; i < GF_COUNT(beginnings); i++) {
        if (strncmp(peer.text, beginnings[i], strlen(beginnings[i])) == 0)
            return true;
    }
    return false;
}

/* With requirepass, an open sentinel-port is the operator's choice. */
bool gf_auth_keeps_out(const struct gf_conn *conn)
{
    return conn->worker->settings.protected_mode &&
           gf_user_is_open(conn->worker->users.default_user) && conn->session.authenticated &&
           !gf_auth_is_local(conn);
}

static bool has_shown_password(const struct gf_session *session, const struct gf_user *user)
{
    for (size_t at = 0; at < user->passwords.size; at += GF_PASSWORD_HASH_SIZE) {
        if (digest_of(user->passwords.data + at) == session->password_digest)
            return true;
    }
    return user->takes_any_password || session->has_certificate;
}

bool gf_auth_is_stranger(const struct gf_conn *conn)
{
    const struct gf_session *session = &conn->session;
    const struct gf_user *user = gf_users_find_id(&conn->worker->users, session->user);

    return session->authenticated && session->user != GF_USER_UNCHECKED &&
           !GF_USER_IS_SOURCE(session->user) &&
           (!user || !user->is_on || !has_shown_password(session, user) || gf_auth_keeps_out(conn));
}

bool gf_auth_allows(const struct gf_conn *conn, uint64_t access)
{
    switch ((enum gf_debug_access)access) {
    case GF_DEBUG_NO:
        return false;
    case GF_DEBUG_YES:
        return true;
    case GF_DEBUG_LOCAL:
        return gf_auth_is_local(conn);
    }
    return false;
}

bool gf_auth_secret(const struct gf_bytes *words, uint32_t count, uint32_t index)
{
    if (index == 0)
        return false;
    if (gf_bytes_is(words[0], "AUTH"))
        return true;
    if (gf_bytes_is(words[0], "ACL"))
        return index > 2 && gf_bytes_is(words[1], "SETUSER");
    if (gf_bytes_is(words[0], "MIGRATE"))
        return index > 6 &&
               (gf_bytes_is(words[index - 1], "AUTH") || gf_bytes_is(words[index - 1], "AUTH2") ||
                gf_bytes_is(words[index - 2], "AUTH2"));
    if (!gf_bytes_is(words[0], "HELLO"))
        return false;
    /* HELLO version [AUTH user password] [SETNAME name]: also where the rest makes no sense. */
    for (uint32_t i = 2; i < count; i++) {
        if (gf_bytes_is(words[i], "AUTH") && (index == i + 1 || index == i + 2))
            return true;
    }
    return false;
}
