/* The modules that a node has loaded, as the last line of its card: "modules 1578056257 2619520".
 *
 * Each number is a hash of a module's name and of its type's id. So a module can be replaced by a
 * later build in a rolling update. Release 0.1 sends no such line, and passes over it.
 */
#pragma once

#include "core/bytes.h"
#include "shards/map/plugin.h"

#define GF_MODULE_LIST_TEXT_MAX (16 + 11 * GF_PLUGINS_MAX)

struct gf_module_list {
    bool is_known;
    uint32_t count;
    uint32_t hashes[GF_PLUGINS_MAX]; /* in the order of gf_plugin_set.plugins */
};

struct gf_module_list gf_module_list_of(const struct gf_plugin_set *plugins);

/* gf_module_list_parse - finds the line among `lines`. Without it, the list is not known. */
struct gf_module_list gf_module_list_parse(struct gf_bytes lines);
struct gf_bytes gf_module_list_format(const struct gf_module_list *list,
                                      char text[GF_MODULE_LIST_TEXT_MAX]);

/* gf_module_list_lacked - a bit for each module of `list` that `other` is known to lack. */
uint32_t gf_module_list_lacked(const struct gf_module_list *list,
                               const struct gf_module_list *other);
