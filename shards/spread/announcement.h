/* Holds a new node's first subscriptions back until the other nodes know of it.
 *
 * A node sends messages to the nodes of its own map, and the map reaches some nodes late. So a core
 * asks all others "@known" until each has this node in the maps of all its cores. It waits for two
 * election timeouts at most. A node that is still behind then has no lease, and events.h makes it
 * tell of a loss.
 */
#pragma once

#include "shards/requests/admission.h"

struct gf_command;

/* gf_announcement_admit - GO, or LATER for a request that subscribes. */
enum gf_admission_verdict gf_announcement_admit(struct gf_conn *conn,
                                                const struct gf_command *command);

/* gf_announcement_answer - "@known": ":1" if the caller is. */
void gf_announcement_answer(struct gf_conn *conn, const struct gf_bytes *words, uint32_t count);
