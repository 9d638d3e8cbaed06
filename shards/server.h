/* The composition root: what the whole node is made of, built in order and taken down in reverse.
 *
 * Everything here is written before the cores run and only read while they do, but for the atomics
 * at the end: every core gives out client ids, and any core can be told to stop.
 */
#pragma once

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "core/core.h"
#include "core/log.h"
#include "core/pages.h"
#include "core/thread.h"
#include "modules/keyspace/heap.h"
#include "modules/registry.h"
#include "shards/base/partitions/intent.h"
#include "shards/base/partitions/plugin.h"
#include "shards/base/partitions/router.h"
#include "shards/base/settings/destinations.h"
#include "shards/base/settings/settings.h"
#include "shards/base/stats/slowlog.h"
#include "shards/base/users/baseline.h"
#include "shards/execution/clients/file_budget.h"
#include "shards/execution/clients/ports.h"
#include "shards/execution/scripts/scripts.h"
#include "shards/storage/log/charter.h"
#include "shards/storage/log/datadir.h"
#include "shards/storage/log/disk_room.h"
#include "shards/storage/log/epoch.h"
#include "shards/storage/log/move.h"
#include "shards/worker.h"

#define GF_RUN_ID_SIZE 40 /* hex digits, as Redis's run_id and node ids */
#define GF_INDEX_HOLDS 1024u

struct gf_build;
struct gf_daemon;
struct gf_rounds;

struct gf_server {
    struct gf_settings settings;          /* as started; workers have their own copies        */
    char bind_numeric[GF_BIND_TEXT_MAX];  /* settings.bind with its host names looked up      */
    struct gf_plugin_set *plugins;        /* as started; workers have their own pointers      */
    struct gf_plugin_set *plugins_newest; /* owned, with all older ones; used by whoever made
                                          plugins_busy 1                                   */
    _Atomic uint32_t plugins_busy;        /* what is loaded is being changed                  */
    /* Called by the main thread when all cores run; NULL: nobody waits for that.          */
    void (*started)(void *context);
    void *started_context;
    /* Opens a shared object (gf_plugin_open); NULL: none can be loaded.                   */
    int (*open_module)(const char *path, const struct gf_module **ret_module, char *ret_why,
                       size_t why_size);
    /* For a restart within the process: core 0 adds what CONFIG SET has changed; or NULL. */
    struct gf_settings *next_settings;
    const struct gf_daemon *daemon; /* tells a supervisor; NULL: there is none; borrowed  */
    const struct gf_build *build;   /* NULL: not known; borrowed */
    struct gf_node_layout layout;   /* as started; workers have their own copies */
    struct gf_router router;
    uint16_t cores_count;
    struct gf_core *cores;            /* owned                                            */
    struct gf_core **core_pointers;   /* by id; owned                                     */
    struct gf_worker *workers;        /* by core id; owned; each used on its core only    */
    struct gf_partition **partitions; /* by id; the pointers never change; owned          */
    char run_id[GF_RUN_ID_SIZE + 1];  /* this process                                     */
    uint64_t hash_seed;
    struct gf_datadir datadir;      /* as it was found, or made; node 0: there is none  */
    struct gf_charter charter;      /* the same, for its place in a cluster */
    struct gf_identity *identity;   /* the rest of that (peers/identity.h); or NULL; owned */
    struct gf_beacon *beacon;       /* in a cluster, while its threads run; or NULL; owned */
    struct gf_roster *roster;       /* its replicas; all atomic; owned */
    struct gf_rounds *rounds;       /* of memory/defrag.h; owned */
    struct gf_tls *tls;             /* has a lock of its own; owned */
    struct gf_buf access;           /* the file of clients/access.h, at the start */
    struct gf_baseline_edits edits; /* of its configuration, which that file lacks */
    enum gf_move move;              /* to new logs, at this start */

    struct gf_salvage_folder *salvage; /* owned; NULL: this start does not salvage */
    struct gf_router former;           /* the map of the logs that it reads; zeroed without one */
    struct gf_pages *pages;            /* memory of all keyspaces; owned                   */
    struct gf_log *log;                /* borrowed                                         */
    uint64_t started_ms;               /* Unix time                                        */
    uint64_t started_ns;               /* the same moment by the monotonic clock           */
    bool leaves_data;                  /* the process ends with the server: keys are not
                                          freed, which would take seconds                  */
    const char *config_path;           /* --config FILE, or NULL; borrowed                 */
    uint64_t process_id;               /* 0 = not known                                    */
    const char *executable;            /* path, or ""; borrowed                            */
    const char *system;                /* name and release of the OS, or NULL; borrowed    */
    uint64_t memory_size;              /* bytes that this process may use: of the machine,
                                          or its control group's limit                     */
    const char *driver_name;           /* what won: "io_uring" or "epoll"                  */
    struct gf_file_budget files;
    /* Makes a core's driver on that core; set by gf_server_init, the simulator sets its own.  */
    int (*make_driver)(struct gf_server *server, struct gf_driver **ret_driver);
    uint16_t core_ports_first;    /* port of core 0; 0 = cores have no ports          */
    _Atomic uint64_t next_client; /* last client id given out                         */
    _Atomic uint64_t next_slow[GF_SLOWLOG_KINDS]; /* id of each log's next entry */
    _Atomic uint64_t last_step;                   /* see partitions/moment.h */
    _Atomic uint64_t next_denial;       /* id of the next entry of ACL LOG                  */
    _Atomic uint64_t next_joint;        /* in a cluster: see log/open_joints.h              */
    _Atomic uint64_t next_setting;      /* last version of a setting given out              */
    _Atomic bool ports_busy;            /* a CONFIG SET of ports, bind or TLS is under way  */
    _Atomic uint32_t failovers_waiting; /* FAILOVERs that wait for a fit follower           */
    _Atomic uint32_t failover_aborts;   /* successful FAILOVER ABORTs so far                */
    _Atomic uint64_t memory_peak;       /* bytes; the most that was accounted at any tick   */
    struct gf_holds_shared holds;       /* of scripts */
    _Atomic uint32_t slices_count;      /* commands that need more than one slice, all cores */
    _Atomic uint32_t feeding_count;     /* sets that may serve a blocked pop at several keys */
    _Atomic uint32_t garbage_count;     /* flushed keyspaces that wait to be freed, all cores */
    _Atomic int64_t hint_sizes[GF_DESTINATIONS_MAX]; /* bytes, of all cores (hints/survey.h) */
    _Atomic uint64_t hints_flowed_ns[GF_DESTINATIONS_MAX]; /* when they last fell, or were few */
    _Atomic int64_t stream_sizes[GF_DESTINATIONS_MAX]; /* ... and in memory of each feed's stream */
    _Atomic uint64_t site_wanted_ns; /* when a write last found no room for its hint */
    struct gf_intents intents;
    struct gf_epochs epochs;               /* of all logs                                      */
    _Atomic uint32_t reading;              /* cores that still read their logs                 */
    _Atomic uint32_t loading;              /* ... or do not serve yet                          */
    _Atomic uint32_t disk[GF_DISK_STATES]; /* cores whose logs say so (durable.h)          */
    _Atomic uint32_t disk_states;          /* the sum of these: one look for a request */
    struct gf_disk_room disk_room;
    _Atomic bool is_partial;          /* a restore is unfinished (log/partial.h) */
    _Atomic uint64_t saved_ms;        /* Unix time of the last SAVE or BGSAVE             */
    _Atomic uint64_t backed_up_ms;    /* ... and of the last backup's cut; 0: not known   */
    _Atomic uint64_t saves;           /* of both, that have ended                         */
    _Atomic uint32_t saving;          /* cores that write their logs anew, as asked for   */
    _Atomic uint64_t saving_ms;       /* Unix time when the first of them began           */
    _Atomic int64_t saving_took_s;    /* the last time; -1: there was none                */
    _Atomic uint64_t disk_delays;     /* how often writes have begun to wait for the disk */
    _Atomic bool is_adopting;         /* shared commands run (ownership/adoption.h) */
    _Atomic uint64_t adopted_version; /* of the last one that has run */
    _Atomic bool has_hasty;           /* a client has asked not to wait for the disk      */
    _Atomic bool is_leaving;          /* after SIGTERM, with sigterm-keeps-majority */
    _Atomic bool is_needed;           /* for the majority; core 0 writes it */
    _Atomic bool is_needed_by_map;    /* ... for that of a spread cluster's founders */
    _Atomic uint32_t stopping;        /* SHUTDOWN or a signal: 1 = in progress            */
    _Atomic bool restarts;            /* ... and then the server is started again         */
    _Atomic bool has_left;            /* ... its cluster, on all cores                    */
    _Atomic uint32_t quiet_count;     /* cores that have nothing left to do               */
    _Atomic uint32_t written_count;   /* ... whose logs are on the disk, or cannot be     */

    /* Of indexes/backlog.h. The arrays go by the remainder of an index's id. */
    _Atomic uint32_t index_holds_count;                 /* the sum of ... */
    _Atomic uint32_t index_holds[GF_INDEX_HOLDS];       /* ... instances that hold back writers */
    _Atomic uint64_t index_released_ns[GF_INDEX_HOLDS]; /* when the last of them let go */
    _Atomic uint32_t index_swaps_count; /* partitions whose indexes are behind a SWAPDB */

    _Atomic uint64_t bulk_slots[GF_BULK_SLOTS]; /* of clients/bulk.h */

    _Atomic uint32_t indexing_cores;     /* that cannot search yet what they have loaded */
    _Atomic uint64_t searchable_version; /* of the last map whose partitions here are indexed */
};

/* gf_server_init - everything but the cores' threads.
 *
 * driver     the main thread's; borrowed for this call
 * ret_why    on failure: for people; at least 256 bytes
 */
int gf_server_init(struct gf_server *server, const struct gf_settings *settings,
                   struct gf_driver *driver, char *ret_why, size_t why_size);
/* gf_server_load - before the cores run: the modules that --load-module names, without the commands
 * of --disabled-commands; then the users, whose rules name commands. open_module is set.
 * GF_OK, or GF_EINVAL and why; deinit all the same. */
int gf_server_load(struct gf_server *server, struct gf_driver *driver, char *ret_why,
                   size_t why_size);
void gf_server_deinit(struct gf_server *server);

/* gf_server_thread - what the thread of one core does; gf_server_run starts these, the simulator
 * goes through the same steps without threads. */
struct gf_thread gf_server_thread(struct gf_server *server, uint16_t core);

/* gf_server_run - start the cores, serve until told to stop. Returns GF_OK, or why it did not start
 * (said in the log). */
int gf_server_run(struct gf_server *server);
