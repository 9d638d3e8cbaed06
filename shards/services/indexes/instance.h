/* One core's part of one index, and the gate between its readers and its one writer.
 *
 * It has the documents of database 0 of gf_worker.partitions. The writer works in passes (pass.h).
 * A reader enters at once if nothing is to be done, and else after a pass that began after it came.
 * No pass begins while a reader is inside.
 *
 * FT.ALTER extends the index in place. The old documents get the new fields in a *backfill*: a walk
 * whose keys are indexed between queries. Only a reader that names such a field waits for its end.
 * The keys that SWAPDB brings are backfilled, too. Readers miss them until its reply.
 */
#pragma once

#include "modules/index/index.h"
#include "shards/services/indexes/allowance.h"
#include "shards/services/indexes/backlog.h"
#include "shards/services/indexes/task.h"

enum gf_instance_entry {
    GF_INSTANCE_ENTERED,
    GF_INSTANCE_CANCELLED, /* the reader's budget or patience has ended */
    GF_INSTANCE_DROPPED,   /* or the server stops: look the name up again */
    GF_INSTANCE_STARVED,   /* there is no memory to bring it up to date */
};

enum gf_pass_result {
    GF_PASS_WHOLE,      /* the index has all that happened before the pass */
    GF_PASS_UNFINISHED, /* a scan goes on */
    GF_PASS_STARVED,    /* keys were left out for lack of memory */
};

#define GF_INDEX_STARVED "OOM the index is incomplete, because there is no memory for it"

struct gf_instance {
    const struct gf_schema *schema;       /* held; acquire it to keep it over a pause */
    const struct gf_schema *first_schema; /* held: coverages point at its prefixes */
    uint64_t id;            /* a hash of the definition: the same on all cores and nodes */
    uint64_t name_hash;     /* the same, but FT.ALTER does not change it */
    struct gf_index *index; /* owned; outside the gate it may be NULL */

    struct gf_worker *worker;
    struct gf_link link;        /* gf_indexes.instances */
    struct gf_link linker_link; /* gf_linker.due */
    uint64_t serial;            /* counts the instances of its core, from 1 */
    struct gf_marks *marks;     /* in the order of gf_worker.owned; owned */
    struct gf_task writer;
    struct gf_allowance allowance;
    struct gf_timer delay;      /* from the first mark to the pass */
    struct gf_list waiting;     /* readers, oldest first */
    uint64_t passes_count;      /* that have begun */
    enum gf_pass_result result; /* of the last pass */
    uint64_t build_pass;        /* `passes_count` when marks last began anew */
    uint64_t chores_ns;         /* when the last pass ran out of time for its chores; or 0 */
    uint64_t bulk_ns;           /* when a pass last met a bulk write; or 0 */
    struct gf_backlog backlog;
    uint32_t filled_count; /* the first fields of the schema, which no backfill has yet to add */
    uint32_t readers_count;
    uint32_t holders_count;   /* with itself, until it is dismantled */
    bool is_writing;          /* the writer's task is live */
    bool is_starved;          /* the last pass has left keys out */
    bool is_building;         /* since marks began anew, no pass has been whole or starved */
    bool is_backfilling;      /* some of its marks are, or are about to */
    bool backfill_is_starved; /* the last pass had no memory for that */
    bool was_built;           /* its first build is over */
    bool skips_scan;          /* SKIPINITIALSCAN has applied to it */
    bool has_garbage;         /* what it has yet to free counts in gf_server.garbage_count */
    _Atomic bool has_news;    /* a core that has borrowed a partition has marked a key */
    bool is_dropped;
    bool is_dismantled; /* only the schema is left */
};

/* gf_instance_create - takes the schema. gf_instance_drop - frees the index in slices, once no
 * reader is inside. gf_instance_destroy - frees it at once, when the core ends. */
struct gf_instance *gf_instance_create(struct gf_worker *worker, const struct gf_schema *schema,
                                       uint64_t id);
void gf_instance_drop(struct gf_instance *instance);
void gf_instance_destroy(struct gf_instance *instance);

/* gf_instance_extend - takes a schema that extends its own (gf_schema_extends). */
void gf_instance_extend(struct gf_instance *instance, const struct gf_schema *schema, uint64_t id);

/* gf_instance_look - starts the writer if it has something to do. */
void gf_instance_look(struct gf_instance *instance);
void gf_instance_look_soon(struct gf_instance *instance);

/* gf_instance_begin_build - some of its marks have begun anew. */
void gf_instance_begin_build(struct gf_instance *instance);

/* On the instance's core only. gf_instance_release ignores NULL. */
struct gf_instance *gf_instance_acquire(struct gf_instance *instance);
void gf_instance_release(struct gf_instance *instance);

/* gf_instance_enter - on the fiber of a task that holds the instance. Waits until the index has all
 * writes and expiries from before this call, except for bulk writes whose replies are held. It then
 * stays as it is until gf_instance_leave.
 *
 * fields_count   it also waits until all documents have so many fields of the schema
 * takes_starved  enter also if documents are missing for lack of memory; `is_starved` then tells.
 *                Such a reader is to see all others, so it waits for the backfill of a SWAPDB
 */
enum gf_instance_entry gf_instance_enter(struct gf_instance *instance, struct gf_task *task,
                                         uint32_t fields_count, bool takes_starved);
void gf_instance_leave(struct gf_instance *instance);

/* gf_instance_enter_until - the same, but it waits for no backfill, and only until the core's
 * `now_ns` is `end_ns`. */
enum gf_instance_entry gf_instance_enter_until(struct gf_instance *instance, struct gf_task *task,
                                               bool takes_starved, uint64_t end_ns);

/* gf_instance_progress - the part of the keys that the scans have seen; 1 if none is under way. */
double gf_instance_progress(const struct gf_instance *instance);
