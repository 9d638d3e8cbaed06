/* The modules that a node has loaded, as the last lines of its card:
 *
 *     modules tally 1578056257 2619520 bloom 99105561 4410317
 *     writes 302919 723377 56012
 *
 * Each module has its name, a hash of its name and its type's id, and a hash of its build. The
 * first hash stays when a later build replaces the module in a rolling update. Each command that
 * writes has a hash of its name. Release 0.1 sends no such lines, and passes over them.
 */
#pragma once

#include "core/bytes.h"
#include "shards/base/partitions/plugin.h"
#include "shards/base/partitions/view.h"

#define GF_MODULE_LIST_TEXT_MAX                                                                    \
    (24 + (GF_MODULE_NAME_MAX + 2 * 11) * GF_PLUGINS_MAX + 7 * GF_PLUGIN_WRITES_MAX)

struct gf_listed_module {
    char name[GF_MODULE_NAME_MAX]; /* for people: it may be cut, and has no spaces */
    uint32_t identity;
    uint32_t commands;
};

struct gf_module_list {
    bool is_known;
    uint32_t count;
    struct gf_listed_module modules[GF_PLUGINS_MAX]; /* in the order of gf_plugin_set.plugins */
    uint32_t writes_count;
    uint32_t writes[GF_PLUGIN_WRITES_MAX]; /* in the order of gf_plugin_set_writes */
};

struct gf_module_list gf_module_list_of(const struct gf_plugin_set *plugins);

/* gf_module_list_parse - finds its lines among `lines`. Without them, the list is not known. */
struct gf_module_list gf_module_list_parse(struct gf_bytes lines);
struct gf_bytes gf_module_list_format(const struct gf_module_list *list,
                                      char text[GF_MODULE_LIST_TEXT_MAX]);

/* gf_module_list_find - any build of the same module; or NULL. */
const struct gf_listed_module *gf_module_list_find(const struct gf_module_list *list,
                                                   const struct gf_listed_module *module);

bool gf_module_list_has_write(const struct gf_module_list *list, uint32_t write);

/* gf_module_list_lacked_writes - a bit for each write of `list` that `other` does not have. */
uint64_t gf_module_list_lacked_writes(const struct gf_module_list *list,
                                      const struct gf_module_list *other);
