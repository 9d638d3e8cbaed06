/* Handles and lists of paths. See paths.h. */
#include "modules/revisions/paths.h"

#include "core/assert.h"
#include "core/list.h"
#include "modules/index/held.h"

#define CELLS_MIN 8u

struct probe {
    struct gf_tree_probe pair;
    const struct gf_rev_paths *paths;
    struct gf_bytes path;
};

static int probe_compare(const struct gf_tree_probe *pair, uint32_t handle)
{
    const struct probe *probe = gf_container(pair, struct probe, pair);

    return gf_bytes_compare(probe->path, gf_rev_path(probe->paths->cells[handle].entry));
}

static struct probe probe_of(const struct gf_rev_paths *paths, uint64_t list, uint32_t handle)
{
    return (struct probe){
        {list, handle, probe_compare}, paths, gf_rev_path(paths->cells[handle].entry)};
}

static struct gf_tree_cursor seek(const struct gf_rev_paths *paths, uint64_t list,
                                  struct gf_bytes path)
{
    struct probe probe = {{.key = list, .compare = probe_compare}, paths, path};

    return gf_tree_seek(&paths->lists, &probe.pair);
}

/* ---- reading --------------------------------------------------------------------------------- */

struct gf_rev_walk gf_rev_walk_of(const struct gf_rev_paths *paths, uint64_t list,
                                  struct gf_bytes prefix)
{
    return (struct gf_rev_walk){
        .paths = paths, .cursor = seek(paths, list, prefix), .list = list, .prefix = prefix};
}

static const struct gf_rev_entry *walk_peek(const struct gf_rev_walk *walk)
{
    if (!walk->cursor.leaf || gf_tree_key(walk->cursor) != walk->list)
        return NULL;
    return walk->paths->cells[gf_tree_id(walk->cursor)].entry;
}

void gf_rev_walk_skip(struct gf_rev_walk *walk, struct gf_bytes path)
{
    const struct gf_rev_entry *first;

    if (gf_bytes_compare(path, walk->prefix) > 0)
        walk->cursor = seek(walk->paths, walk->list, path);
    first = walk_peek(walk);
    if (first && gf_bytes_equal(gf_rev_path(first), path))
        gf_tree_next(&walk->cursor);
}

const struct gf_rev_entry *gf_rev_walk_next(struct gf_rev_walk *walk)
{
    const struct gf_rev_entry *entry = walk_peek(walk);

    if (!entry || !gf_rev_has_prefix(entry, walk->prefix))
        return NULL;
    walk->handle = gf_tree_id(walk->cursor);
    gf_tree_next(&walk->cursor);
    return entry;
}

uint32_t gf_rev_paths_find(const struct gf_rev_paths *paths, struct gf_bytes path)
{
    struct gf_rev_walk walk = gf_rev_walk_of(paths, GF_REV_ALL, path);
    const struct gf_rev_entry *entry = gf_rev_walk_next(&walk);

    return entry && entry->path_size == path.size ? walk.handle : 0;
}

static bool is_used(const struct gf_rev_paths *paths, uint32_t handle)
{
    return handle != 0 && paths->cells[handle].next_free % 2 == 0;
}

uint32_t gf_rev_paths_used_from(const struct gf_rev_paths *paths, uint32_t handle)
{
    while (handle <= paths->last_handle && !is_used(paths, handle))
        handle++;
    return handle <= paths->last_handle ? handle : 0;
}

uint64_t gf_rev_paths_count(const struct gf_rev_paths *paths, uint64_t list)
{
    return gf_tree_rank(&paths->lists, list + 1) - gf_tree_rank(&paths->lists, list);
}

/* ---- changing -------------------------------------------------------------------------------- */

bool gf_rev_paths_list(struct gf_rev_paths *paths, uint64_t list, uint32_t handle)
{
    struct probe probe = probe_of(paths, list, handle);

    return gf_tree_add(&paths->lists, &probe.pair, &paths->held);
}

void gf_rev_paths_unlist(struct gf_rev_paths *paths, uint64_t list, uint32_t handle)
{
    struct probe probe = probe_of(paths, list, handle);

    gf_tree_remove(&paths->lists, &probe.pair, &paths->held);
}

/* Returns 0 without memory. */
static uint32_t handle_acquire(struct gf_rev_paths *paths)
{
    uint32_t handle = paths->first_free;

    if (handle != 0) {
        paths->first_free = (uint32_t)(paths->cells[handle].next_free / 2);
        return handle;
    }
    if (paths->last_handle + 1 >= paths->capacity) {
        uint32_t capacity = paths->capacity + paths->capacity / 2 + CELLS_MIN;
        union gf_rev_cell *cells =
            gf_held_resize(&paths->held, paths->cells, capacity * sizeof(*cells));

        if (!cells)
            return 0;
        paths->cells = cells;
        paths->capacity = capacity;
    }
    return ++paths->last_handle;
}

static bool path_add(struct gf_rev_paths *paths, struct gf_rev_entry *entry)
{
    uint32_t handle = handle_acquire(paths);

    if (handle == 0)
        return false;
    paths->cells[handle].entry = entry;
    entry->refs++;
    if (gf_rev_paths_list(paths, GF_REV_ALL, handle) &&
        (!entry->is_lock || gf_rev_paths_list(paths, GF_REV_LOCKS, handle)) &&
        (entry->lease == 0 || gf_rev_paths_list(paths, entry->lease, handle)))
        return true;
    gf_rev_paths_remove(paths, handle);
    return false;
}

bool gf_rev_paths_put(struct gf_rev_paths *paths, uint32_t handle, struct gf_rev_entry *entry)
{
    struct gf_rev_entry *old = gf_rev_paths_at(paths, handle);

    if (!old)
        return path_add(paths, entry);
    GF_ASSERT(entry->is_lock == old->is_lock);
    if (entry->lease != old->lease) {
        if (entry->lease != 0 && !gf_rev_paths_list(paths, entry->lease, handle))
            return false;
        if (old->lease != 0)
            gf_rev_paths_unlist(paths, old->lease, handle);
    }
    paths->cells[handle].entry = entry;
    entry->refs++;
    gf_rev_entry_release(old);
    return true;
}

void gf_rev_paths_remove(struct gf_rev_paths *paths, uint32_t handle)
{
    struct gf_rev_entry *entry = paths->cells[handle].entry;

    gf_rev_paths_unlist(paths, GF_REV_ALL, handle);
    if (entry->is_lock)
        gf_rev_paths_unlist(paths, GF_REV_LOCKS, handle);
    if (entry->lease != 0)
        gf_rev_paths_unlist(paths, entry->lease, handle);
    gf_rev_entry_release(entry);
    paths->cells[handle].next_free = 2 * (uintptr_t)paths->first_free + 1;
    paths->first_free = handle;
}

bool gf_rev_paths_deinit_slice(struct gf_rev_paths *paths, uint64_t *budget)
{
    for (; paths->last_handle != 0 && *budget > 0; paths->last_handle--, --*budget) {
        if (is_used(paths, paths->last_handle))
            gf_rev_entry_release(paths->cells[paths->last_handle].entry);
    }
    if (paths->last_handle != 0)
        return false;
    gf_tree_deinit(&paths->lists, &paths->held, NULL);
    gf_held_free(&paths->held, paths->cells);
    *paths = (struct gf_rev_paths){0};
    return true;
}
