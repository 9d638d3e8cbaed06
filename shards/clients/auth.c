/* Password checks and access rules. See auth.h. */
#include "shards/clients/auth.h"

#include "core/assert.h"
#include "core/core.h"
#include "core/hash.h"
#include "shards/clients/conn.h"
#include "shards/clients/conn_log.h"
#include "shards/placement/directory.h"
#include "shards/server.h"
#include "shards/worker.h"

/* Looks at every byte of `given`, right or wrong. */
static bool password_is(struct gf_bytes given, const char *wanted)
{
    size_t wanted_size = strlen(wanted);
    unsigned difference = given.size != wanted_size;

    for (size_t i = 0; i < given.size; i++)
        difference |= (unsigned char)given.data[i] ^ (unsigned char)wanted[i % (wanted_size + 1)];
    return difference == 0;
}

static const char *password_of(const struct gf_worker *worker, const struct gf_session *session)
{
    return session->on_sentinel_port ? worker->settings.sentinel_password
                                     : worker->settings.requirepass;
}

bool gf_auth_needed(const struct gf_worker *worker, const struct gf_session *session)
{
    return password_of(worker, session)[0] != '\0';
}

bool gf_auth_is_provisional(const struct gf_worker *worker, const struct gf_session *session)
{
    if (session->on_sentinel_port)
        return false;
    if (worker->directory)
        return gf_core_clock_ns(worker->core) >= worker->directory->lease_end_ns;
    return worker->access.is_unconfirmed;
}

uint64_t gf_auth_digest(const struct gf_worker *worker, struct gf_bytes password)
{
    return gf_hash64(password.data, password.size, worker->server->hash_seed);
}

bool gf_auth_check(struct gf_conn *conn, struct gf_bytes user, struct gf_bytes password)
{
    struct gf_worker *worker = conn->worker;
    const char *wanted = password_of(worker, &conn->session);
    const char *second = conn->session.on_sentinel_port ? worker->settings.sentinel_second_password
                                                        : worker->settings.second_password;
    bool right = !wanted[0] || password_is(password, wanted);

    right |= second[0] && password_is(password, second);
    right = gf_bytes_equal(user, GF_BYTES("default")) && right;
    worker->counters.passwords_wrong += !right;
    if (right)
        conn->session.password_digest = gf_auth_digest(worker, password);
    else /* without the user name: it may be a password in the wrong place */
        gf_conn_log(conn, GF_INCIDENT_AUTH_FAILED, "failed to authenticate");
    return right;
}

bool gf_auth_is_local(const struct gf_conn *conn)
{
    static const char *const beginnings[] = {"127.", "[::1]", "[::ffff:127."};
    struct gf_driver *driver = conn->worker->core->driver;
    struct gf_address local;
    struct gf_address peer;

    if (conn->session.from_peer)
        return conn->session.tunnel.is_local;
    if (conn->session.on_unix_socket)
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
    const struct gf_settings *settings = &conn->worker->settings;

    return settings->protected_mode && !settings->requirepass[0] && conn->session.authenticated &&
           !gf_auth_is_local(conn);
}

static bool has_shown(const struct gf_conn *conn, const char *password)
{
    return password[0] &&
           conn->session.password_digest == gf_auth_digest(conn->worker, gf_bytes_of(password));
}

bool gf_auth_is_stranger(const struct gf_conn *conn)
{
    const struct gf_settings *settings = &conn->worker->settings;

    if (!settings->requirepass[0])
        return gf_auth_keeps_out(conn);
    return conn->session.authenticated && !has_shown(conn, settings->requirepass) &&
           !has_shown(conn, settings->second_password);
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

void gf_auth_set(struct gf_conn *conn, bool authenticated)
{
    authenticated |= conn->session.from_peer; /* the client's own node checks that */
    if (authenticated && !conn->session.authenticated)
        conn->session.is_provisional = gf_auth_is_provisional(conn->worker, &conn->session);
    if (conn->session.is_provisional && conn->worker->directory)
        conn->attention |= GF_ATTENTION_ROUTE;
    conn->session.authenticated = authenticated;
    conn->parser.authenticated = authenticated;
    if (authenticated)
        conn->attention &= ~(uint32_t)GF_ATTENTION_AUTH;
    else
        conn->attention |= GF_ATTENTION_AUTH;
}

bool gf_auth_secret(const struct gf_bytes *words, uint32_t count, uint32_t index)
{
    if (index == 0)
        return false;
    if (gf_bytes_is(words[0], "AUTH"))
        return true;
    if (gf_bytes_is(words[0], "ACL")) /* refused, but a password all the same */
        return count > 2 && index > 2 && gf_bytes_is(words[1], "SETUSER");
    if (!gf_bytes_is(words[0], "HELLO"))
        return false;
    /* HELLO version [AUTH user password] [SETNAME name]: also where the rest makes no sense. */
    for (uint32_t i = 2; i < count; i++) {
        if (gf_bytes_is(words[i], "AUTH") && (index == i + 1 || index == i + 2))
            return true;
    }
    return false;
}
