/* Log lines about one client. See conn_log.h. */
#include "shards/execution/clients/conn_log.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

#include "core/log.h"
#include "shards/execution/clients/conn.h"

void gf_conn_log(struct gf_conn *conn, enum gf_incident kind, const char *format, ...)
{
    bool has_socket = conn->state == GF_CONN_OPEN || conn->state == GF_CONN_DRAINING;
    char text[GF_LOG_LINE_MAX];
    va_list args;

    if (!gf_incident_is_enabled(kind))
        return;
    va_start(args, format);
    vsnprintf(text, sizeof(text), format, args);
    va_end(args);
    gf_incident_log(conn->worker, kind, "client id=%" PRIu64 " addr=%s %s", conn->session.id,
                    has_socket || conn->session.peer ? gf_conn_peer(conn) : "", text);
}

void gf_conn_cut_off(struct gf_conn *conn, enum gf_incident kind, const char *reason)
{
    gf_conn_log(conn, kind, "closed: %s", reason);
    gf_conn_close(conn, false);
}
