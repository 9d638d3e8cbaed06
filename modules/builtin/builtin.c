/* The one list of built-in modules. */
#include "modules/builtin/builtin.h"

#include <string.h>

#include "core/assert.h"
#include "modules/registry_check.h"

/* Every module that is built in; its rows are in gf_<name>_module. */
/* clang-format off */
#define MODULES(X)                                                                          \
    X(strings) X(string_many) X(string_range) X(string_number) X(string_lcs)                \
        X(string_compare) X(string_increx)                                                  \
    X(bitmaps) X(bitmap_range) X(bitmap_op) X(bitmap_field)                                 \
    X(lists) X(list_ends) X(list_range) X(list_middle) X(list_move) X(list_wait)            \
        X(list_move_many)                                                                   \
    X(sets) X(set_member) X(set_random) X(set_combine)                                      \
        X(set_expire)                                                                       \
    X(hashes) X(hash_field) X(hash_all) X(hash_expire) X(hash_ex)                           \
    X(zsets) X(zset_range) X(zset_rank) X(zset_pop) X(zset_combine) X(zset_random)          \
        X(zset_due) X(zset_move)                                                            \
    X(streams) X(streams_write) X(streams_range) X(streams_read) X(streams_pending)         \
        X(streams_claim) X(streams_group) X(streams_info)                                   \
        X(streams_delete) X(streams_nack) X(streams_idmp)                                   \
    X(series) X(series_write) X(series_read) X(series_info) X(series_query)                 \
        X(series_rules) X(series_peek) X(series_found)                                      \
    X(geo) X(geo_query)                                                                     \
    X(arrays) X(array_write) X(array_read) X(array_reduce) X(array_grep)                    \
    X(json) X(json_get) X(json_set) X(json_mset) X(json_arrays) X(json_scalars)             \
        X(json_inspect)                                                                     \
    X(vset) X(vset_reads) X(vset_similar)                                                   \
    X(hyperloglog) X(hll_selftest)                                                          \
    X(generic) X(rename) X(expire) X(scan) X(sort) X(dump) X(object) X(memory) X(database)  \
    X(command) X(debug_keys)                                                                \
    X(cuckoo) X(cuckoo_items) X(count_min) X(top_k) X(t_digest) X(t_digest_ranks)           \
    X(bloom) X(bloom_items) X(suggest) X(site_edits)                                        \
    X(revisions) X(revisions_read) X(revisions_lock) X(revisions_inspect)
/* clang-format on */

#define MODULE(name) extern const struct gf_module gf_##name##_module;
MODULES(MODULE)
#undef MODULE

#define MODULE(name) &gf_##name##_module,
static const struct gf_module *const built_in[] = {MODULES(MODULE)};
#undef MODULE

_Static_assert(GF_COUNT(built_in) + GF_MODULES_EXTRA_MAX <= GF_REGISTRY_MODULES_MAX,
               "a registry has room for all modules");

int gf_registry_create(const struct gf_module *const *extra, uint32_t extra_count,
                       struct gf_registry **ret_registry, char *ret_why, size_t why_size)
{
    const struct gf_module *modules[GF_REGISTRY_MODULES_MAX];
    struct gf_module_list list = {.modules = modules, .count = GF_COUNT(built_in)};

    GF_ASSERT(extra_count <= GF_MODULES_EXTRA_MAX);
    memcpy(modules, built_in, sizeof(built_in));
    for (uint32_t i = 0; i < extra_count; i++)
        modules[list.count++] = extra[i];
    return gf_registry_build(&list, ret_registry, ret_why, why_size);
}
