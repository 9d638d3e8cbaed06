/* SYNC, PSYNC and REPLCONF. */
#pragma once

struct gf_conn;

/* gf_export_leave - the connection closes: its outflow or its tap ends. */
void gf_export_leave(struct gf_conn *conn);
