/* The key's deadline, which only a command that sets or removes one changes.
 *
 * A new key has no deadline. But that is no write: it would beat the deadline of the same key, made
 * at the other site a moment earlier. So a new key removes only a deadline that its site has known.
 * If the site has forgotten that deadline's stamp, or has dropped a write to the key, it removes
 * any deadline up to the key's highest stamp.
 */
#pragma once

#include "modules/sites/message.h"
#include "modules/sites/sites.h"

/* gf_site_deadline_follow - after a client's write with this stamp, which has left a value. */
void gf_site_deadline_follow(struct gf_site_hint *hint, const struct gf_site_write *write,
                             uint64_t stamp);

/* gf_site_deadline_merge - takes the message's deadline into the head, if it wins.
 *
 * had_value  before the message
 */
void gf_site_deadline_merge(struct gf_site_hint *hint, const struct gf_site_message *message,
                            bool had_value);

/* gf_site_deadline_apply - gives the value the head's deadline, after the message's cells. */
void gf_site_deadline_apply(struct gf_site_hint *hint, const struct gf_site_message *message);
