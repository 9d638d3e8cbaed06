/* The start of EXEC: it chooses one of the ways in transaction.h. */
#pragma once

#include "core/bytes.h"

struct gf_command;
struct gf_conn;

/* gf_transaction_exec - EXEC of a connection in MULTI with nothing outstanding.
 *
 * word       the name of the command as the client sent it, for monitors
 */
void gf_transaction_exec(struct gf_conn *conn, const struct gf_command *exec, struct gf_bytes word);
