/* A set of libraries, by their names and by the names of their functions: those that one core
 * knows, or those that a change adds.
 *
 * As in Redis, the case of letters counts in a library's name, but not in a function's.
 */
#pragma once

#include <stdint.h>

#include "core/list.h"
#include "shards/base/partitions/name_table.h"
#include "shards/execution/script_store/library.h"

#define GF_LIBRARY_IDLE_MAX 16

struct gf_function_entry {
    struct gf_named named;
    struct gf_function *function;
};

struct gf_library_entry {
    struct gf_named named;
    struct gf_link link;
    struct gf_library *library; /* one reference */
    /* A stack of compiled copies, in this core's interpreter, that no run is using. */
    struct gf_lua_library idle[GF_LIBRARY_IDLE_MAX];
    uint32_t idle_count;
    struct gf_function_entry functions[];
};

struct gf_library_set {
    struct gf_name_table libraries;
    struct gf_name_table functions;
    struct gf_list entries; /* oldest first; owned */
    uint64_t seed;
    size_t shared_size;     /* bytes of the libraries */
    uint64_t changes_count; /* libraries ever added or removed */
};

void gf_library_set_init(struct gf_library_set *set, uint64_t seed);
/* gf_library_set_clear - an empty set holds no memory. */
void gf_library_set_clear(struct gf_library_set *set);

/* gf_library_set_add - replaces a library of the same name. Function names are not checked. */
void gf_library_set_add(struct gf_library_set *set, struct gf_library *library);
void gf_library_set_add_all(struct gf_library_set *set, const struct gf_library_set *from);
/* gf_library_set_remove - does nothing if there is no such library. */
void gf_library_set_remove(struct gf_library_set *set, struct gf_bytes name);

struct gf_library_entry *gf_library_set_find(const struct gf_library_set *set,
                                             struct gf_bytes name);
struct gf_function *gf_library_set_find_function(const struct gf_library_set *set,
                                                 struct gf_bytes name);

/* gf_library_set_find_clash - a function of `library` whose name is taken in `set`; or NULL.
 *
 * replacing  libraries of `set` with a name that is in here do not count; or NULL
 */
const struct gf_function *gf_library_set_find_clash(const struct gf_library_set *set,
                                                    const struct gf_library *library,
                                                    const struct gf_library_set *replacing);

/* gf_library_set_next - the entry after `entry`, or the first after NULL; NULL at the end. */
struct gf_library_entry *gf_library_set_next(const struct gf_library_set *set,
                                             const struct gf_library_entry *entry);
