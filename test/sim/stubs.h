/* Runs with --cold: how nodes come to have stubs, and how checkers look through them.
 *
 * The data of a run is tiny. So the file has fewer segments than any cold-size gives, and values of
 * any size go out, also at random turns, as if memory were short.
 */
#pragma once

#include "modules/keyspace/stub.h"
#include "sim/node.h"

/* sim_stubs_configure - before a start. sim_stubs_begin - on a core that has just started. */
void sim_stubs_configure(struct sim_node *node, struct gf_settings *settings);
void sim_stubs_begin(struct gf_worker *worker);

/* sim_stubs_have_ended - the node has ended itself because of a value that the disk has spoiled. */
bool sim_stubs_have_ended(const struct sim_node *node);

/* sim_stub_open - as gf_stub_open, but between steps, and no fault strikes. */
struct gf_object *sim_stub_open(struct gf_keyspace *keyspace, struct gf_object *object);
void sim_stub_close(struct gf_keyspace *keyspace, const struct gf_object *object,
                    struct gf_object *opened);

/* sim_stub_digest - its type's digest of any object; 0 for NULL. */
uint64_t sim_stub_digest(struct gf_keyspace *keyspace, struct gf_object *object);

/* sim_stubs_scan - visits all keys with their values. `keyspace` may be NULL. */
void sim_stubs_scan(struct gf_keyspace *keyspace,
                    void (*visit)(void *context, struct gf_object *object), void *context);
