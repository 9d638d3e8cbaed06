/* Writes, reads and compares lists of modules. See module_list.h. */
#include "shards/peers/module_list.h"

#include <inttypes.h>
#include <stdio.h>

#include "core/hash.h"
#include "modules/module.h"

#define LABEL "modules"

_Static_assert(GF_PLUGINS_MAX <= 32, "a set of modules is 32 bits");

struct gf_module_list gf_module_list_of(const struct gf_plugin_set *plugins)
{
    struct gf_module_list list = {.is_known = true, .count = plugins->count};

    for (uint32_t i = 0; i < plugins->count; i++) {
        const struct gf_module *module = plugins->plugins[i].module;
        uint64_t type_id = module->type ? module->type->id : 0;

        list.hashes[i] = (uint32_t)gf_hash64(module->name, strlen(module->name), type_id);
    }
    return list;
}

struct gf_module_list gf_module_list_parse(struct gf_bytes lines)
{
    const char *at = memmem(lines.data, lines.size, "\n" LABEL, strlen("\n" LABEL));
    struct gf_module_list list = {0};
    const char *end;

    if (!at)
        return list;
    at += strlen("\n" LABEL);
    end = memchr(at, '\n', (size_t)(lines.data + lines.size - at));
    while (end && *at == ' ' && list.count < GF_PLUGINS_MAX) {
        struct gf_bytes word = {.data = at + 1, .size = strcspn(at + 1, " \n")};
        uint64_t hash;

        if (!gf_bytes_parse_u64(word, &hash))
            break;
        list.hashes[list.count++] = (uint32_t)hash;
        at = word.data + word.size;
    }
    list.is_known = at == end;
    return list;
}

struct gf_bytes gf_module_list_format(const struct gf_module_list *list,
                                      char text[GF_MODULE_LIST_TEXT_MAX])
{
    size_t size = (size_t)snprintf(text, GF_MODULE_LIST_TEXT_MAX, LABEL);

    for (uint32_t i = 0; i < list->count; i++)
        size += (size_t)snprintf(text + size, GF_MODULE_LIST_TEXT_MAX - size, " %" PRIu32,
                                 list->hashes[i]);
    text[size++] = '\n';
    return (struct gf_bytes){.data = text, .size = list->is_known ? size : 0};
}

uint32_t gf_module_list_lacked(const struct gf_module_list *list,
                               const struct gf_module_list *other)
{
    uint32_t lacked = 0;

    for (uint32_t i = 0; list->is_known && other->is_known && i < list->count; i++) {
        bool is_there = false;

        for (uint32_t k = 0; k < other->count; k++)
            is_there |= other->hashes[k] == list->hashes[i];
        lacked |= (uint32_t)!is_there << i;
    }
    return lacked;
}
