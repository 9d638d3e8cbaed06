/* The Raft library, one step at a time: an event goes in, and what it brings about is done.
 *
 *     start, entries to add,     +-----------+     term and vote   --> record  \
 *     entries are durable   ---> | raft_step | --> entries         --> records  > the core's wal
 *     (messages, timeouts)       +-----------+     commit index    --> group->commit_index
 *                                                  (messages: when the records before are durable)
 *
 * The library has no clock, no memory of the entries and no input or output of its own; it also
 * checks nothing: it is built without its assertions. So whatever goes into it is checked here, and
 * what is known to be odd about what comes out is set right here. This is for a group that is
 * alone; consensus.h does the same in a cluster.
 */
#pragma once

#include <stdint.h>

struct gf_group;
struct raft;
struct raft_event;

/* gf_step_address - what the library takes for a node's address: its id as text. Where nodes really
 * are is none of its business. */
#define GF_STEP_ADDRESS_SIZE 24
void gf_step_address(uint64_t node, char address[GF_STEP_ADDRESS_SIZE]);

/* gf_step_create - the library's state for a group, not started. */
struct raft *gf_step_create(uint64_t node);
void gf_step_destroy(struct raft *raft);

/* gf_step - one event, and all that follows from it. The event's memory is the caller's again. */
void gf_step(struct gf_group *group, struct raft_event *event);
