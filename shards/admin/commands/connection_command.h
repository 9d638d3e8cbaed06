/* What RESET does, for callers that are no command. */
#pragma once

struct gf_conn;

/* gf_connection_reset - forgets all of the session on this node but its id and its library. */
void gf_connection_reset(struct gf_conn *conn);
