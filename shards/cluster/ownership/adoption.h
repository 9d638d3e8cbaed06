/* Runs the cluster's shared commands (placement/shared.h) on this node, over a circuit to itself.
 *
 * Scripts are not in that list, nor is a pause of clients from before version 3. So a node that has
 * its first map asks another one for its *heritage*, the commands that make them.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/bytes.h"

struct gf_conn;
struct gf_worker;

/* gf_adoption_bequeath - answers "@heritage", on any core. */
void gf_adoption_bequeath(struct gf_conn *conn, const struct gf_bytes *words, uint32_t count);

/* The rest on core 0. */
void gf_adoption_start(struct gf_worker *worker);
void gf_adoption_stop(struct gf_worker *worker);

/* gf_adoption_take - the committed list. Its commands that have not run yet follow soon. */
void gf_adoption_take(struct gf_worker *worker, struct gf_bytes list);
/* gf_adoption_take_change - the same, as the version of the last list and a change of that
 * (placement/shared_list.h). false: it does not fit. */
bool gf_adoption_take_change(struct gf_worker *worker, struct gf_bytes change);
/* gf_adoption_list - the last one that it has taken. */
struct gf_shared_list *gf_adoption_list(const struct gf_worker *worker);

/* gf_adoption_look - all cores have the map that this one has. */
void gf_adoption_look(struct gf_worker *worker);

/* gf_adoption_version - of the last command that has run. */
uint64_t gf_adoption_version(const struct gf_worker *worker);

/* gf_adoption_is_whole - the heritage and the last list have run. */
bool gf_adoption_is_whole(const struct gf_worker *worker);
