/* Writes, reads and compares lists of modules. See module_list.h. */
#include "shards/cluster/peers/module_list.h"

#include <inttypes.h>
#include <stdio.h>

#include "core/hash.h"
#include "core/text.h"
#include "modules/registry.h"

#define LABEL "modules"
#define WRITES_LABEL "writes"
#define WRITE_HASHES 1000000u /* a card has no room for more digits */

_Static_assert(GF_PLUGINS_MAX <= 32, "a set of modules is 32 bits");

static void name_set(struct gf_listed_module *module, struct gf_bytes name)
{
    size_t size = name.size < GF_MODULE_NAME_MAX ? name.size : GF_MODULE_NAME_MAX - 1;

    for (size_t i = 0; i < size; i++)
        module->name[i] = (char)(name.data[i] > ' ' && name.data[i] <= '~' ? name.data[i] : '?');
    module->name[size] = '\0';
}

/* It covers what decides whether a node can run a logged command. */
static uint64_t row_hash(const struct gf_command *row, uint64_t seed)
{
    char shape[64];
    int size = snprintf(shape, sizeof(shape), "%d %d %d %d %d", row->arity, row->key_first,
                        row->key_last, row->key_step, (row->flags & GF_WRITE) != 0);

    return gf_hash64(shape, (size_t)size, gf_hash64(row->name, strlen(row->name), seed));
}

/* A sum, so that the order of the rows does not matter. */
static uint32_t commands_hash(const struct gf_module *module)
{
    uint64_t sum = gf_module_pieces(module) != NULL;

    for (uint32_t i = 0; i < module->commands_count; i++) {
        const struct gf_command *row = &module->commands[i];
        uint64_t hash = row_hash(row, 0);

        sum += hash;
        for (uint32_t k = 0; k < row->subcommands_count; k++)
            sum += row_hash(&row->subcommands[k], hash);
    }
    return (uint32_t)sum;
}

static uint32_t names_hash(const struct gf_command *row)
{
    uint64_t sum = gf_hash64(row->name, strlen(row->name), 0);

    for (uint32_t i = 0; i < row->subcommands_count; i++)
        sum += gf_hash64(row->subcommands[i].name, strlen(row->subcommands[i].name), 1);
    return (uint32_t)(sum % WRITE_HASHES);
}

struct gf_module_list gf_module_list_of(const struct gf_plugin_set *plugins)
{
    const struct gf_command *writes[GF_PLUGIN_WRITES_MAX];
    struct gf_module_list list = {.is_known = true,
                                  .count = plugins->count,
                                  .writes_count = gf_plugin_set_writes(plugins, writes)};

    for (uint32_t i = 0; i < list.writes_count; i++)
        list.writes[i] = names_hash(writes[i]);
    for (uint32_t i = 0; i < plugins->count; i++) {
        const struct gf_module *module = plugins->plugins[i].module;
        struct gf_listed_module *listed = &list.modules[i];
        uint64_t type_id = module->type ? module->type->id : 0;

        name_set(listed, gf_bytes_of(module->name));
        listed->identity = (uint32_t)gf_hash64(module->name, strlen(module->name), type_id);
        listed->commands = commands_hash(module);
    }
    return list;
}

/* false: no whole line is left. */
static bool line_take(struct gf_bytes *lines, struct gf_bytes *line)
{
    size_t size = lines->size;

    *line = gf_text_cut(lines, '\n');
    return line->size < size;
}

static bool label_take(struct gf_bytes *line, const char *label)
{
    return gf_bytes_equal(gf_text_cut(line, ' '), gf_bytes_of(label));
}

static bool writes_parse(struct gf_bytes line, struct gf_module_list *list)
{
    if (!label_take(&line, WRITES_LABEL))
        return false;
    while (line.size > 0 && list->writes_count < GF_PLUGIN_WRITES_MAX) {
        uint64_t hash;

        if (!gf_bytes_parse_u64(gf_text_cut(&line, ' '), &hash) || hash >= WRITE_HASHES)
            return false;
        list->writes[list->writes_count++] = (uint32_t)hash;
    }
    return line.size == 0;
}

struct gf_module_list gf_module_list_parse(struct gf_bytes lines)
{
    struct gf_module_list list = {0};
    struct gf_bytes line;

    do {
        if (!line_take(&lines, &line))
            return list;
    } while (!label_take(&line, LABEL));
    while (line.size > 0 && list.count < GF_PLUGINS_MAX) {
        struct gf_listed_module *listed = &list.modules[list.count++];
        uint64_t identity, commands;

        name_set(listed, gf_text_cut(&line, ' '));
        if (!gf_bytes_parse_u64(gf_text_cut(&line, ' '), &identity) ||
            !gf_bytes_parse_u64(gf_text_cut(&line, ' '), &commands))
            return (struct gf_module_list){0};
        listed->identity = (uint32_t)identity;
        listed->commands = (uint32_t)commands;
    }
    list.is_known = line.size == 0 && line_take(&lines, &line) && writes_parse(line, &list);
    return list;
}

struct gf_bytes gf_module_list_format(const struct gf_module_list *list,
                                      char text[GF_MODULE_LIST_TEXT_MAX])
{
    size_t size = (size_t)snprintf(text, GF_MODULE_LIST_TEXT_MAX, LABEL);

    for (const struct gf_listed_module *at = list->modules; at < list->modules + list->count; at++)
        size += (size_t)snprintf(text + size, GF_MODULE_LIST_TEXT_MAX - size,
                                 " %s %" PRIu32 " %" PRIu32, at->name, at->identity, at->commands);
    size += (size_t)snprintf(text + size, GF_MODULE_LIST_TEXT_MAX - size, "\n" WRITES_LABEL);
    for (uint32_t i = 0; i < list->writes_count; i++)
        size += (size_t)snprintf(text + size, GF_MODULE_LIST_TEXT_MAX - size, " %" PRIu32,
                                 list->writes[i]);
    text[size++] = '\n';
    return (struct gf_bytes){.data = text, .size = list->is_known ? size : 0};
}

const struct gf_listed_module *gf_module_list_find(const struct gf_module_list *list,
                                                   const struct gf_listed_module *module)
{
    for (uint32_t i = 0; i < list->count; i++) {
        if (list->modules[i].identity == module->identity)
            return &list->modules[i];
    }
    return NULL;
}

bool gf_module_list_has_write(const struct gf_module_list *list, uint32_t write)
{
    for (uint32_t i = 0; i < list->writes_count; i++) {
        if (list->writes[i] == write)
            return true;
    }
    return false;
}

uint64_t gf_module_list_lacked_writes(const struct gf_module_list *list,
                                      const struct gf_module_list *other)
{
    uint64_t lacked = 0;

    for (uint32_t i = 0; i < list->writes_count; i++)
        lacked |= (uint64_t)!gf_module_list_has_write(other, list->writes[i]) << i;
    return lacked;
}
