/* One simulated node: the whole server, its cores turned by the world instead of threads. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/log.h"
#include "core/thread.h"
#include "shards/server.h"
#include "sim/network.h"
#include "sim/world.h"

#define SIM_NODE_CORES_MAX 8

struct sim_node {
    struct gf_server server; /* first: the driver factory finds the node by it */
    struct sim_world *world;
    struct sim_machine machine;
    struct gf_log log;
    struct gf_thread threads[SIM_NODE_CORES_MAX]; /* what each core's thread would do */
    struct sim_task tasks[SIM_NODE_CORES_MAX];
    struct gf_driver *main_driver;         /* owned */
    uint16_t started;                      /* cores whose start has returned */
    bool may_refuse;                       /* to start */
    char said[256];                        /* the last line of its log */
    void (*logged)(struct sim_node *node); /* `said` is new; or NULL */
};

/* sim_node_init - a machine with an empty disk, and no process on it. */
void sim_node_init(struct sim_node *node, struct sim_world *world, uint32_t id);
/* sim_node_deinit - its process has been taken down. */
void sim_node_deinit(struct sim_node *node);

/* sim_node_start - build the server and let its cores start; serving after some steps of the world.
 *
 * settings   borrowed for this call; cores 1 .. SIM_NODE_CORES_MAX
 * Returns    false: the disk died meanwhile, or it has refused; there is no process
 */
bool sim_node_start(struct sim_node *node, const struct gf_settings *settings);

/* sim_node_end - its process has stopped: take it down. Memory of keys must all be gone. */
void sim_node_end(struct sim_node *node);
/* sim_node_crash - its process is gone in the middle of everything, or has ended itself; its
 * memory is lost. power: so is what the disk had not made safe. */
void sim_node_crash(struct sim_node *node, bool power);

/* sim_node_is_serving - all cores have read their logs, and let clients in. */
bool sim_node_is_serving(const struct sim_node *node);

/* sim_node_find - a key's object or stub; NULL: there is none. To look at until the next step. */
struct gf_object *sim_node_find(const struct sim_node *node, uint32_t db, struct gf_bytes key);
struct gf_keyspace *sim_node_keyspace(const struct sim_node *node, uint32_t db,
                                      struct gf_bytes key);
/* sim_node_digest - a number that depends on all keys that do not expire, and what they hold. */
uint64_t sim_node_digest(const struct sim_node *node);

/* sim_node_is_quiet - no client, nothing in flight between cores. */
bool sim_node_is_quiet(const struct sim_node *node);

/* sim_node_is_paused - CLIENT PAUSE is on at some core. */
bool sim_node_is_paused(const struct sim_node *node);

/* sim_node_is_slicing - some command waits for its next slice. */
bool sim_node_is_slicing(const struct sim_node *node);

/* sim_node_is_sending - some client has not been sent all that is for it. */
bool sim_node_is_sending(const struct sim_node *node);

/* sim_node_check - a quiet node: every lock is free, every partition at home and sound. */
void sim_node_check(struct sim_node *node);

/* sim_node_keeps_limit - it holds less than maxmemory, or nothing that may be evicted. */
bool sim_node_keeps_limit(struct sim_node *node);

/* sim_node_back_off - on one core, commands that wait with locks elsewhere must begin again, as if
 * a script needed their keys. No client may notice. */
void sim_node_back_off(struct sim_node *node);

/* sim_node_tidy - one core begins a round of its background work, as it does at a tick. */
void sim_node_tidy(struct sim_node *node);

/* sim_node_check_windows - no connection has more keys or requests under way than it may. */
void sim_node_check_windows(const struct sim_node *node);

/* sim_node_stop - as on SIGTERM: says so; the cores end after some steps. */
void sim_node_stop(struct sim_node *node);
bool sim_node_is_stopping(const struct sim_node *node);
bool sim_node_has_stopped(const struct sim_node *node);

/* sim_node_handovers - connections that moved to another core so far. */
uint64_t sim_node_handovers(const struct sim_node *node);
