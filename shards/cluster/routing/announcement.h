/* Holds subscriptions back until the other nodes send their messages to this one.
 *
 * The map reaches some nodes late, so they may not know a new node yet. A node that was without a
 * lease may also have yet to hear of lost messages, which would close a new subscriber. So a core
 * first asks all others "@known", until all their cores reach this node (gf_events_reach). It waits
 * for two election timeouts at most. A node that is still behind then has no lease, and events.h
 * makes it tell of a loss.
 */
#pragma once

#include "shards/execution/dispatch/admission.h"

struct gf_command;

/* gf_announcement_admit - GO, or LATER for a request that subscribes. */
enum gf_admission_verdict gf_announcement_admit(struct gf_conn *conn,
                                                const struct gf_command *command);

/* gf_announcement_answer - "@known": ":1" if the caller is. */
void gf_announcement_answer(struct gf_conn *conn, const struct gf_bytes *words, uint32_t count);
