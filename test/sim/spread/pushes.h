/* The users that get pushes.
 *
 * A subscriber hears no message twice, and those of one connection in order. Without faults it
 * hears all. A cacher keeps what it has read until it is told otherwise, and never reads it again.
 * So a missed invalidation shows at the next rest.
 */
#pragma once

#include "sim/spread/users.h"

/* One turn of a subscriber or cacher; of a publisher. */
void sim_pushes_listen(struct sim_cache_user *user);
void sim_pushes_publish(struct sim_cache_user *user);

/* sim_pushes_take - the `message` of all users' clients. */
bool sim_pushes_take(struct sim_client *client, const struct sim_reply *reply);

/* sim_pushes_lack - at a rest: what has not arrived yet; or NULL. */
const char *sim_pushes_lack(struct sim_cache_users *users);
