/* The indexes of one core: an instance for each definition in the setting `search-indexes`. */
#pragma once

#include "shards/base/partitions/key_table.h"
#include "shards/services/indexes/instance.h"

#define GF_INDEX_UNKNOWN "Unknown index name"

struct gf_exec;

/* Of indexes and aliases. */
struct gf_index_names {
    struct gf_key_table table;
    struct gf_index_name *newest; /* a list; owned */
};

struct gf_indexes {
    struct gf_tasks tasks;
    struct gf_list instances; /* gf_instance.link; dropped ones, too, until they are freed */
    struct gf_index_names names;
    uint64_t setting_hash; /* of the setting that they were made from */
    uint64_t backlog_size; /* of all instances */
    uint64_t backlog_size_max;
    uint64_t stamp;   /* counts the changes that writers have made */
    uint64_t *stamps; /* of the last one, by the hash of its key (marks.c); or NULL; owned */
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
