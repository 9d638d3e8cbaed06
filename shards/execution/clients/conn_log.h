/* Log lines about one client. They name it as CLIENT LIST does, by id and address. */
#pragma once

#include "shards/base/stats/incident.h"

struct gf_conn;

/* gf_conn_log - "client id=7 addr=127.0.0.1:50112 ", then the text. */
void gf_conn_log(struct gf_conn *conn, enum gf_incident kind, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* gf_conn_cut_off - logs the reason and closes the connection without sending what is pending. */
void gf_conn_cut_off(struct gf_conn *conn, enum gf_incident kind, const char *reason);
