/* The paths of a tree, and ordered lists of them.
 *
 * Each path has a handle, under which its current entry is found. One B+ tree of (list, handle)
 * holds all lists, each ordered by path. Handles differ between replicas, so no result may depend
 * on their values.
 */
#pragma once

#include "modules/index/tree.h"
#include "modules/revisions/entry.h"

/* Any higher number is a lease's id: the paths that it has, and the locks that it waits for. */
enum gf_rev_list { GF_REV_ALL, GF_REV_LOCKS };

/* Zeroed: empty. */
struct gf_rev_paths {
    struct gf_tree lists;
    union gf_rev_cell {
        struct gf_rev_entry *entry; /* one reference */
        uintptr_t next_free;        /* twice that handle, plus 1 */
    } * cells;                      /* by handle, from 1; owned */
    uint32_t last_handle;
    uint32_t capacity;
    uint32_t first_free; /* or 0 */
    size_t held;         /* bytes of `lists` and `cells` */
};

/* The entries of a list that have a prefix, until the paths change. */
struct gf_rev_walk {
    const struct gf_rev_paths *paths;
    struct gf_tree_cursor cursor;
    uint64_t list;
    struct gf_bytes prefix;
    uint32_t handle; /* of the entry that was returned last */
};

/* gf_rev_paths_at - NULL for handle 0. */
static inline struct gf_rev_entry *gf_rev_paths_at(const struct gf_rev_paths *paths,
                                                   uint32_t handle)
{
    return handle != 0 ? paths->cells[handle].entry : NULL;
}

/* gf_rev_paths_find - the path's handle, or 0. */
uint32_t gf_rev_paths_find(const struct gf_rev_paths *paths, struct gf_bytes path);
/* gf_rev_paths_used_from - the lowest handle in use from this one on, or 0. */
uint32_t gf_rev_paths_used_from(const struct gf_rev_paths *paths, uint32_t handle);
uint64_t gf_rev_paths_count(const struct gf_rev_paths *paths, uint64_t list);

/* gf_rev_paths_put - the entry replaces that of `handle`; with 0, its path is new. It joins the
 * lists that it belongs to, and gains a reference. Returns false without memory. */
bool gf_rev_paths_put(struct gf_rev_paths *paths, uint32_t handle, struct gf_rev_entry *entry);
void gf_rev_paths_remove(struct gf_rev_paths *paths, uint32_t handle);

/* gf_rev_paths_list - adds a path to a list. That cannot fail if it is there already. */
bool gf_rev_paths_list(struct gf_rev_paths *paths, uint64_t list, uint32_t handle);
void gf_rev_paths_unlist(struct gf_rev_paths *paths, uint64_t list, uint32_t handle);

struct gf_rev_walk gf_rev_walk_of(const struct gf_rev_paths *paths, uint64_t list,
                                  struct gf_bytes prefix);
/* gf_rev_walk_skip - a new walk begins behind this path. */
void gf_rev_walk_skip(struct gf_rev_walk *walk, struct gf_bytes path);
const struct gf_rev_entry *gf_rev_walk_next(struct gf_rev_walk *walk);

/* gf_rev_paths_deinit_slice - each path takes one from *budget. Returns whether all is freed. */
bool gf_rev_paths_deinit_slice(struct gf_rev_paths *paths, uint64_t *budget);
