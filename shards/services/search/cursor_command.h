/* FT.CURSOR. Any core of the cursor's node serves it. Another node passes it on, over a circuit
 * that speaks for the client's user and has its version of RESP:
 *
 *     @cursor READ|DEL|ACK index id [COUNT count]
 *
 * The reply is the client's. The request is never sent twice, because it uses up rows.
 * ACK follows each portion but the last. The client gets the portion when ACK is answered or lost,
 * so its next READ cannot overtake that.
 */
#pragma once

#include "shards/services/search/origin.h"

/* The `run` of FT.CURSOR READ and FT.CURSOR DEL. */
void gf_cursor_command(struct gf_exec *x);

/* gf_cursor_step - serves a request of a circuit. false: it is not @cursor. */
bool gf_cursor_step(struct gf_conn *conn, const struct gf_bytes *words, uint32_t count);
