/* What the server keeps on one core: connections, partitions it owns, locks, counters.
 *
 * Made, used and freed on its core. Other cores reach it by messages (partitions/message.h), and
 * use only its atomic fields directly.
 *
 * A field belongs to the room that defines its struct, and lower rooms do not use it (tools/tidy
 * checks that). The rooms above requests/ keep their state behind pointers, so this header includes
 * none of theirs.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/core.h"
#include "core/list.h"
#include "modules/key_counts.h"
#include "protocol/parser.h"
#include "shards/base/partitions/command_run.h"
#include "shards/base/partitions/events.h"
#include "shards/base/partitions/lifecycle.h"
#include "shards/base/partitions/lock.h"
#include "shards/base/partitions/node_layout.h"
#include "shards/base/partitions/partition.h"
#include "shards/base/partitions/plugin.h"
#include "shards/base/partitions/scan_space.h"
#include "shards/base/partitions/source_clock.h"
#include "shards/base/partitions/view.h"
#include "shards/base/settings/output_limit.h"
#include "shards/base/settings/settings.h"
#include "shards/base/stats/clock_watch.h"
#include "shards/base/stats/incident.h"
#include "shards/base/stats/latency.h"
#include "shards/base/stats/slowlog.h"
#include "shards/base/stats/stats.h"
#include "shards/base/stats/timing.h"
#include "shards/base/users/denials.h"
#include "shards/base/users/table.h"
#include "shards/execution/batches/borrow.h"
#include "shards/execution/blocking/waiters.h"
#include "shards/execution/clients/access.h"
#include "shards/execution/clients/bulk.h"
#include "shards/execution/clients/client_memory.h"
#include "shards/execution/clients/conn.h"
#include "shards/execution/clients/listener.h"
#include "shards/execution/clients/pause.h"
#include "shards/execution/clients/throttle.h"
#include "shards/execution/batches/balance.h"
#include "shards/execution/requests/audience.h"
#include "shards/execution/requests/hooks.h"
#include "shards/execution/requests/request.h"
#include "shards/execution/run/readers.h"
#include "shards/execution/run/slice.h"
#include "shards/execution/transactions/watch.h"
#include "shards/execution/txn/participant.h"
#include "shards/execution/txn/stamps.h"
#include "shards/storage/log/apply.h"
#include "shards/storage/log/compact.h"
#include "shards/storage/log/durable.h"
#include "shards/storage/log/embargo.h"
#include "shards/storage/log/epoch.h"
#include "shards/storage/log/heat.h"
#include "shards/storage/log/hooks.h"
#include "shards/storage/log/loading.h"
#include "shards/storage/log/progress.h"
#include "shards/storage/log/record.h"
#include "shards/storage/log/replay.h"
#include "shards/storage/memory/headroom.h"
#include "shards/storage/memory/hooks.h"
#include "shards/storage/memory/maxmemory.h"
#include "shards/storage/memory/pressure.h"

struct gf_server;

/* One request parsed ahead. */
struct gf_ahead {
    const struct gf_command *command; /* NULL: unknown */
    struct gf_parsed parsed;
    const struct gf_keyspace *keyspace; /* of its key, to prefetch from; or NULL */
    uint64_t key_hash;
    uint32_t partition;
    bool located;  /* key_hash and partition are known */
    bool here;     /* ... this core owns the partition, and the command does not pause */
    size_t offset; /* of its first byte in what was parsed */
};

struct gf_worker {
    struct gf_core *core;                /* borrowed                                         */
    struct gf_server *server;            /* what is the same on every core; read only        */
    const struct gf_plugin_set *plugins; /* the modules there are, as this core knows them */
    uint32_t attention;                  /* enum gf_attention: checks beyond the usual       */
    struct gf_node_layout layout;        /* the server's                                     */
    struct gf_settings settings;         /* this core's copy; CONFIG SET changes all copies  */
    struct gf_parser_limits parser_limits;
    struct gf_limits limits;    /* what commands obey                               */
    uint32_t at_once;           /* gf_exec.at_once                                  */
    struct gf_event_bus events; /* who listens to changes of keys                   */
    struct gf_output_limit output_limits[GF_OUTPUT_CLASSES];
    int64_t memory_ceiling;               /* GROWS commands are refused while this core's data
                                         is above it; INT64_MAX without maxmemory         */
    bool memory_is_over;                  /* the node was over maxmemory at the last look */
    struct gf_cold *cold;                 /* values on disk; or NULL; owned */
    struct gf_destinations *destinations; /* of hints; NULL: there are none; owned */
    struct gf_locks locks;
    const uint16_t *homes; /* by partition: the core that may run its requests now; borrowed */
    struct gf_partition *const *partitions; /* all of the node by id; use only owned ones */
    uint16_t *owned;                        /* ids of this core's partitions, ascending; owned  */
    uint32_t owned_count;
    struct gf_heap *heap;            /* of the objects in them; owned                    */
    struct gf_partition_space space; /* any key of this core's partitions                */
    uint64_t seed;                   /* series of exec seeds                             */
    struct gf_words words;           /* scratch of the parser                            */
    struct gf_ahead ahead[GF_CONN_AHEAD];
    struct gf_list conns;           /* gf_conn.link, oldest first; owned                */
    _Atomic uint32_t conns_count;   /* written here, read by every core's listener      */
    _Atomic uint32_t streams_count; /* of those, the ones of other nodes' clients */
    struct gf_list requests_free;   /* pool of struct gf_request                        */
    uint32_t requests_free_count;
    uint32_t requests_live;
    uint64_t requests_generation; /* of new requests (request.h) */
    uint32_t requests_older;      /* live ones of earlier generations ... */
    uint32_t requests_retired;    /* ... and of none */
    struct gf_request *keeper;    /* of the buffer that is being dispatched; or NULL  */
    struct gf_burst burst;
    struct gf_counters counters;
    struct gf_key_counts key_counts;
    struct gf_stats stats;
    struct gf_rates rates;
    uint64_t errors[GF_MESSAGES_COUNT]; /* errors answered, by message                     */
    uint64_t notable_ns;                /* a command this slow is looked at by slow_event.h     */
    struct gf_slowlog slowlogs[GF_SLOWLOG_KINDS];
    struct gf_latency latency;
    uint64_t *settings_versions;       /* by option row: what set it last (config.h); owned */
    struct gf_command_stats *commands; /* by row id; owned                                 */
    struct gf_listeners listeners;
    struct gf_background *background; /* expiry, growth, stalled clients; owned           */
    struct gf_maxmemory maxmemory;    /* what keeps the node under it                     */
    struct gf_headroom headroom;      /* ... and under a cap on the process */
    struct gf_client_memory client_memory;
    struct gf_timing timing;
    struct gf_throttle throttle; /* writes that wait for the log                     */
    struct gf_pause pause;       /* CLIENT PAUSE                                     */
    struct gf_audience audience; /* who listens to messages here */
    struct gf_readers readers;   /* what commands tell client-side caching */
    struct gf_shutdown shutdown;
    struct gf_timer tick;
    const struct gf_conn_hooks *conn_hooks;
    struct gf_incident_period incidents[GF_INCIDENTS_COUNT];
    struct gf_list corked;             /* gf_conn.cork_link: wait for answers of other cores */
    struct gf_timer cork_timer;        /* ... until then                                   */
    struct gf_pressure pressure;       /* asking the core with most keys to evict          */
    struct gf_watch_sink watch;        /* WATCH                                            */
    struct gf_waiting waiting;         /* who waits for keys                               */
    struct gf_slicing slicing;         /* commands that run in slices                      */
    struct gf_durable durable;         /* the log, and who waits for it                    */
    struct gf_epoch_core epoch;        /* ... what it writes together with others          */
    struct gf_loading loading;         /* the start: until it serves                       */
    struct gf_progress progress;       /* ... how far it is; read by every core            */
    struct gf_record record;           /* what commands change, on its way to the log      */
    struct gf_clock_watch clock_watch; /* jumps of the system's clock                     */
    struct gf_compact compact;         /* the log, written anew when it is too large       */
    struct gf_replay replay;           /* the log on its way back, at the start            */
    uint32_t partition_tasks_live; /* under way from here (partition_task.h)                    */
    uint32_t handovers_live;       /* connections on their way to other cores          */
    uint32_t handovers_stopped;    /* fanouts that must see every connection */

    struct gf_balance balance; /* which cores serve the connections */
    struct gf_borrowing borrowing;
    struct gf_batching *batching; /* owned */
    struct gf_stamps stamps;      /* when keys have changed, for reads without locks */
    struct gf_users users;
    struct gf_denials denials;
    struct gf_tap_notes *tap_notes; /* changes that replicas lack; a list; owned */
    struct gf_usage *usage;         /* for HOTKEYS and CLUSTER SLOT-STATS; owned */

    struct gf_source_clock source_clock;
    struct gf_source *source; /* REPLICAOF, on core 0; owned */

    const struct gf_engine *engine;
    const struct gf_request_hooks *request_hooks;
    const struct gf_txn_hooks *txn_hooks;
    const struct gf_library_hooks *library_hooks;
    const struct gf_memory_hooks *memory_hooks;

    /* Of pubsub/, script_store/ and scripts/; all owned. */
    struct gf_trackings *tracking; /* client-side caching */
    struct gf_notify *notify;      /* keyspace notifications */
    struct gf_pubsub *pubsub;      /* subscriptions, and messages for them */
    struct gf_catalog *catalog;    /* scripts, functions and the interpreter */
    struct gf_scripts *scripts;    /* EVAL and FCALL under way */

    struct gf_bulk bulk;

    struct gf_hints *hints;       /* owned */
    struct gf_couriers *couriers; /* owned */

    /* Of indexes/ and search/; both owned. */
    struct gf_indexes *indexes;
    struct gf_searches *searches;

    /* In a cluster; all owned. */
    struct gf_view view;
    struct gf_apply apply;
    struct gf_access access;
    struct gf_config_log *config_log; /* NULL until its first use */
    struct gf_embargo embargo;
    struct gf_heat heat;
    struct gf_peers *peers;
    struct gf_gate *gate;
    struct gf_office *office;       /* of core 0 */
    struct gf_spreading *spreading; /* of core 0, while the node spreads; or NULL */

    /* In a spread cluster, which has `peers` too; otherwise NULL. All owned. */
    struct gf_directory *directory;
    struct gf_relays *relays;
    struct gf_nodes *nodes;
    struct gf_spread *spread;
};

/* gf_worker_init - on the core's own thread (or the simulator), before its first turn. */
int gf_worker_init(struct gf_worker *worker, struct gf_core *core, struct gf_server *server);
/* gf_worker_deinit - on the core, after its last turn. */
void gf_worker_deinit(struct gf_worker *worker);

static inline struct gf_worker *gf_worker_of(struct gf_core *core)
{
    return core->owner;
}
