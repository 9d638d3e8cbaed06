/* The indexes of one core: an instance for each definition in the setting `search-indexes`. */
#pragma once

#include "shards/base/partitions/events.h"
#include "shards/base/partitions/key_table.h"
#include "shards/services/indexes/instance.h"
#include "shards/services/indexes/linker.h"

#define GF_INDEX_UNKNOWN "Unknown index name"

struct gf_exec;

struct gf_indexes {
    struct gf_tasks tasks;
    struct gf_list instances;     /* gf_instance.link; dropped ones, too, until they are freed */
    struct gf_list edits;         /* on the keeper: those that wait, behind the one that runs */
    struct gf_rope *setting;      /* that the names follow; held; NULL at first */
    struct gf_name_table names;   /* of indexes and aliases; owned */
    struct gf_coverage *coverage; /* held; NULL without an index */
    struct gf_lookout *lookouts;  /* in the order of gf_worker.owned; owned */
    struct gf_linker linker;
    struct gf_event_sink sink; /* hears of SWAPDB, and of the writes after it */
    uint64_t serial;           /* of the newest instance */
    uint64_t ticks_count;
    uint64_t hold_seen_ns;   /* backlog.h */
    uint32_t skipping_count; /* indexes of hashes with SKIPINITIALSCAN */
    uint64_t changes_count;  /* of `setting` */
    uint64_t backlog_size;   /* of all instances */
    uint64_t backlog_size_max;
    uint64_t stamp;         /* counts the changes that writers have made */
    uint64_t *stamps;       /* of the last one, by the hash of its key (marks.c); or NULL; owned */
    bool is_starting;       /* it has not had all indexes since the node last loaded its data */
    bool is_unready;        /* it counts in gf_server.indexing_cores */
    bool awaits_partitions; /* that a spread cluster has given to the node */
    bool has_left;
    /* Runs an FT.DROPINDEX or FT.DROP that deletes the documents, too. A room above sets it. */
    void (*drop_documents)(struct gf_exec *x);
};

void gf_indexes_init(struct gf_worker *worker);
void gf_indexes_deinit(struct gf_worker *worker);
void gf_indexes_apply_settings(struct gf_worker *worker);
void gf_indexes_tick(struct gf_worker *worker);

/* gf_indexes_leave - no client is left: all instances are dropped, and their writers end. */
void gf_indexes_leave(struct gf_worker *worker);
bool gf_indexes_are_quiet(const struct gf_worker *worker);

/* gf_indexes_find - by name or alias; or NULL. Acquire it to keep it over a pause. */
struct gf_instance *gf_indexes_find(const struct gf_worker *worker, struct gf_bytes name);

/* gf_indexes_read_synonyms - the list of an index, not of an alias; or NULL. The caller releases
 * it. It pauses after a change of the setting, and `name` must outlast that. */
struct gf_synonyms *gf_indexes_read_synonyms(const struct gf_worker *worker, struct gf_bytes name,
                                             struct gf_pace *pace);

/* gf_indexes_next - the instances that are not dropped, the newest first; from NULL to NULL. */
struct gf_instance *gf_indexes_next(const struct gf_indexes *indexes,
                                    const struct gf_instance *instance);

/* For INFO, of all instances. */
struct gf_indexes_figures {
    uint64_t building_count;
    uint64_t pending_count;
    uint64_t unlinked_count;
};

struct gf_indexes_figures gf_indexes_figures(const struct gf_worker *worker);

/* gf_indexes_foresee_write - gf_request_hooks.foresee_write. */
void gf_indexes_foresee_write(struct gf_worker *worker, uint16_t partition, struct gf_bytes key);
