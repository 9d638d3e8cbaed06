/* A core's background task that brings the HNSW graphs up to date, one vector after the other.
 *
 * It stays outside the gates of the instances: readers and writers run in its pauses.
 */
#pragma once

#include "shards/services/indexes/task.h"

struct gf_instance;

struct gf_linker {
    struct gf_task task;
    struct gf_list due;          /* gf_instance.linker_link; they take turns */
    struct gf_instance *current; /* in whose graph it is paused; or NULL */
    bool is_live;
};

/* gf_linker_add - does nothing if the instance's graphs are up to date. */
void gf_linker_add(struct gf_instance *instance);

/* gf_linker_remove - it begins no further vector of the instance.
 * gf_linker_await - after that, on a task's fiber: until it has finished the last one. */
void gf_linker_remove(struct gf_instance *instance);
void gf_linker_await(const struct gf_instance *instance, struct gf_task *task);
