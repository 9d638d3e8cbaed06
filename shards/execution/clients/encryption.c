/* Passes the options to core/tls.h, and puts a stream under a connection. See encryption.h. */
#include "shards/execution/clients/encryption.h"

#include <stdio.h>

#include "core/text.h"
#include "core/tls_stream.h"
#include "shards/execution/clients/auth.h"
#include "shards/execution/clients/conn.h"
#include "shards/execution/clients/conn_log.h"
#include "shards/server.h"
#include "shards/worker.h"

static struct gf_tls_options options_of(const struct gf_settings *settings)
{
    return (struct gf_tls_options){
        .texts = {[GF_TLS_CERT_FILE] = settings->tls_cert_file,
                  [GF_TLS_KEY_FILE] = settings->tls_key_file,
                  [GF_TLS_CA_FILE] = settings->tls_ca_cert_file,
                  [GF_TLS_DH_FILE] = settings->tls_dh_params_file,
                  [GF_TLS_CA_DIR] = settings->tls_ca_cert_dir,
                  [GF_TLS_KEY_PASSWORD] = settings->tls_key_file_pass,
                  [GF_TLS_PROTOCOLS] = settings->tls_protocols,
                  [GF_TLS_CIPHERS] = settings->tls_ciphers,
                  [GF_TLS_CIPHERSUITES] = settings->tls_ciphersuites,
                  [GF_TLS_GROUPS] = settings->tls_groups},
        .auth = (enum gf_tls_auth)settings->tls_auth_clients,
        .prefers_own_ciphers = settings->tls_prefer_server_ciphers,
        .ticket_s =
            settings->tls_session_caching ? (uint32_t)settings->tls_session_cache_timeout : 0,
    };
}

struct gf_tls *gf_encryption_create_client(struct gf_worker *worker, char *host)
{
    const struct gf_settings *settings = &worker->settings;
    struct gf_tls_options options = options_of(settings);

    options.texts[GF_TLS_SERVER_NAME] = host;
    options.auth = GF_TLS_AUTH_YES;
    if (settings->tls_client_cert_file[0]) {
        options.texts[GF_TLS_CERT_FILE] = settings->tls_client_cert_file;
        options.texts[GF_TLS_KEY_FILE] = settings->tls_client_key_file;
        options.texts[GF_TLS_KEY_PASSWORD] = settings->tls_client_key_file_pass;
    }
    return gf_tls_create_client(&options, worker->core->driver);
}

int gf_encryption_configure(struct gf_server *server, const struct gf_settings *settings,
                            struct gf_driver *driver, char *ret_why, size_t why_size)
{
    const struct gf_tls_options options = options_of(settings);
    char why[GF_TLS_WHY_MAX] = "tls-port: this I/O driver has no thread for handshakes";

    if (settings->tls_port == 0 ||
        (driver->ops->task_start && gf_tls_configure(server->tls, &options, driver, why) == GF_OK))
        return GF_OK;
    snprintf(ret_why, why_size, "%s", why);
    return GF_EINVAL;
}

void gf_encryption_tick(struct gf_worker *worker)
{
    uint64_t interval_ns = worker->settings.tls_auto_reload_interval * 1000000000u;

    if (worker->settings.tls_port == 0 || worker->core->id != 0 || interval_ns == 0 ||
        worker->listeners.stopping || !gf_encryption_is_quiet(worker) ||
        worker->core->now_ns - worker->listeners.reloaded_ns < interval_ns)
        return;
    worker->listeners.reloaded_ns = worker->core->now_ns;
    gf_tls_reload_start(worker->server->tls);
}

bool gf_encryption_is_quiet(const struct gf_worker *worker)
{
    return worker->listeners.reloaded_ns == 0 || !gf_tls_is_reloading(worker->server->tls);
}

/* ---- the first bytes ------------------------------------------------------------------------- */

static void pass_on(struct gf_op *op, int result)
{
    op->done = gf_lobby_recv_done;
    op->done(op, result);
}

static void recv_stop(struct gf_conn *conn)
{
    conn->stopping_recv = true;
    conn->driver->ops->recv_stop(conn->driver, &conn->recv);
}

/* The stream reports nothing before its handshake has ended. */
static void stream_recv_done(struct gf_op *op, int result)
{
    struct gf_conn *conn = gf_container(op, struct gf_conn, recv.op);
    int field = conn->worker->settings.tls_auth_clients_user;
    struct gf_buf names = {0};

    if (field != GF_CERTIFICATE_USER_OFF && gf_conn_is_open(conn) &&
        gf_tls_stream_names(conn->session.tls, field == GF_CERTIFICATE_USER_URI, &names))
        gf_auth_by_certificate(conn, gf_buf_bytes(&names));
    gf_buf_deinit(&names);
    pass_on(op, result);
}

/* Until the socket's own receive has stopped, the hello collects in `in`. The connection is held
 * meanwhile, so that nobody parses it. */
static void hello_recv_done(struct gf_op *op, int result)
{
    struct gf_conn *conn = gf_container(op, struct gf_conn, recv.op);

    if (result > 0) {
        if (gf_buf_append(&conn->in, (struct gf_bytes){conn->recv.data, (size_t)result}) != GF_OK)
            gf_conn_close(conn, false);
        return;
    }
    conn->held = false;
    if (result != GF_ECANCELED || !gf_conn_is_open(conn)) {
        gf_conn_close(conn, false);
        pass_on(op, result);
        return;
    }
    (void)gf_conn_peer(conn); /* fills it in, for a line in the log after the close */
    conn->session.tls = gf_tls_stream_create(conn->worker->server->tls, conn->handle, &conn->in);
    conn->driver = conn->session.tls;
    conn->receiving = conn->stopping_recv = false;
    op->done = stream_recv_done;
    gf_conn_start_receiving(conn);
}

/* Whatever follows a probe's request is dropped, and the stop counts as the client's end. */
static void probe_recv_done(struct gf_op *op, int result)
{
    if (result <= 0)
        pass_on(op, 0);
}

static void plain_refuse(struct gf_conn *conn)
{
    gf_conn_log(conn, GF_INCIDENT_REFUSED, "refused: it does not use TLS");
    conn->worker->counters.tls_failures++;
    gf_reply_error(&conn->reply, GF_MSG_TLS_ONLY);
    gf_reply_end(&conn->reply);
    conn->reply.failed = false;
    gf_conn_close(conn, true);
}

/* `in` may have bytes that the door has taken for the beginning of a peer's hello. */
void gf_encryption_recv_done(struct gf_op *op, int result)
{
    struct gf_conn *conn = gf_container(op, struct gf_conn, recv.op);
    struct gf_bytes bytes = {.data = conn->recv.data, .size = result > 0 ? (size_t)result : 0};
    bool is_first = result > 0 && conn->in.size == 0 && gf_conn_is_open(conn);

    if (is_first && bytes.data[0] == GF_TLS_FIRST_BYTE && conn->worker->settings.tls_port != 0) {
        gf_conn_hold(conn);
        recv_stop(conn);
        op->done = hello_recv_done;
        op->done(op, result);
    } else if (is_first && conn->session.needs_tls && gf_bytes_is(bytes, "HEALTH\r\n")) {
        recv_stop(conn);
        pass_on(op, result);
        op->done = probe_recv_done;
    } else {
        if (result > 0 && conn->session.needs_tls && gf_conn_is_open(conn))
            plain_refuse(conn);
        pass_on(op, result);
    }
}

bool gf_encryption_is_in_handshake(const struct gf_conn *conn)
{
    return conn->session.tls ? gf_tls_stream_is_in_handshake(conn->session.tls)
                             : conn->recv.op.done == hello_recv_done;
}

bool gf_encryption_is_overdue(const struct gf_conn *conn)
{
    return conn->session.needs_tls && !conn->session.tls &&
           gf_conn_age_ms(conn) > GF_TLS_PATIENCE_NS / 1000000u;
}

void gf_encryption_end(struct gf_conn *conn)
{
    struct gf_driver *stream = conn->session.tls;
    const char *failure = gf_tls_stream_failure(stream);

    if (failure) {
        conn->worker->counters.tls_failures++;
        gf_conn_log(conn, GF_INCIDENT_TLS, "has failed in TLS: %s", failure);
    }
    stream->ops->destroy(stream);
    conn->session.tls = NULL;
    conn->driver = conn->worker->core->driver;
}
