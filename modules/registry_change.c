/* Loading and unloading: a new registry with one module added or removed. */
#include <stdio.h>
#include <string.h>

#include "core/alloc.h"
#include "core/error.h"
#include "modules/keyspace/stub.h"
#include "modules/place.h"
#include "modules/registry_parts.h"
#include "modules/row.h"

#define KEYS_INSIDE 16u

static bool has_extended_type(struct gf_exec *x)
{
    const struct gf_args *args = x->args;
    uint32_t inside[KEYS_INSIDE];
    uint32_t *indexes = args->count <= KEYS_INSIDE
                            ? inside
                            : gf_alloc(GF_MEMORY_OTHER, args->count * sizeof(*indexes));
    uint32_t count = gf_command_keys(x->command, args->words, args->count, indexes, args->count);
    bool has = false;

    for (uint32_t i = 0; i < count && i < args->count && !has; i++) {
        struct gf_place place = gf_place_of(x, x->db, args->words[indexes[i]]);
        const struct gf_object *object =
            gf_keyspace_peek_key(place.keyspace, place.hash, place.key, x->now_ms);

        has = object && gf_object_type(object) >= GF_TYPES_MAX;
    }
    if (indexes != inside)
        gf_free(GF_MEMORY_OTHER, indexes);
    return has;
}

/* Older headers take a value with an extended type id for a stream (keyspace/object.h), and the
 * functions of that type would crash on it. */
static void old_row_run(struct gf_exec *x)
{
    if (x->keyspace && has_extended_type(x))
        gf_reply_error(x->reply, GF_MSG_WRONGTYPE);
    else
        x->registry->shared->old_rows[gf_registry_row_id(x->registry, x->command)].run(x);
}

static void row_adapt(struct gf_registry_rows *shared, uint32_t id, const struct gf_module *module)
{
    struct gf_command *row = &shared->rows[id];

    row->traits = 0; /* to a released module, these bytes are padding */
    if (gf_module_knows_extended_ids(module) || !row->run || !gf_command_has_keys(row))
        return;
    if (!shared->old_rows)
        shared->old_rows = gf_alloc(GF_MEMORY_OTHER, shared->capacity * sizeof(*shared->old_rows));
    shared->old_rows[id].run = row->run;
    row->run = old_row_run;
}

static bool module_has_row(const struct gf_module *module, const char *name)
{
    for (uint32_t i = 0; i < module->commands_count; i++) {
        if (strcmp(module->commands[i].name, name) == 0)
            return true;
    }
    return false;
}

static bool is_replaceable(const struct gf_registry_rows *shared, uint32_t row)
{
    return row < shared->built_in_tops && gf_row_is_replaceable(&shared->rows[row]);
}

/* Copies the top-level rows of `from`, except those with a name that `module` has. */
static void tops_copy_without(struct gf_registry *to, const struct gf_registry *from,
                              const struct gf_module *module)
{
    for (uint32_t i = 0; i < from->count; i++) {
        if (!module_has_row(module, from->rows[from->tops[i]].name))
            to->tops[to->count++] = from->tops[i];
    }
}

/* Why a module cannot join, besides what the self-check says; NULL: it can. */
static const char *join_complaint(const struct gf_registry *registry,
                                  const struct gf_module *module)
{
    const struct gf_registry_rows *shared = registry->shared;

    if (registry->modules_count == GF_REGISTRY_MODULES_MAX ||
        gf_module_rows(module) > shared->capacity - shared->count)
        return "too many modules and commands were loaded since the server started";
    for (uint32_t i = shared->built_in; i < registry->modules_count; i++) {
        if (strcmp(registry->modules[i]->name, module->name) == 0)
            return "a module of this name is there already";
    }
    for (uint32_t i = 0; i < registry->count; i++) {
        if (module_has_row(module, registry->rows[registry->tops[i]].name) &&
            !is_replaceable(shared, registry->tops[i]))
            return "one of its commands is there already";
    }
    if (module->type == NULL)
        return NULL;
    if (!gf_type_is_plugin(module->type->id))
        return "the type's id is one of the server's own";
    if (shared->types[module->type->id] != NULL && shared->types[module->type->id] != module->type)
        return "the type's id was another module's since the server started";
    return NULL;
}

int gf_registry_add(const struct gf_registry *registry, const struct gf_module *module,
                    struct gf_registry **ret_registry, char *ret_why, size_t why_size)
{
    const struct gf_module *modules[GF_REGISTRY_MODULES_MAX];
    struct gf_module_list alone = {.modules = &module, .count = 1};
    struct gf_module_list list = {.modules = modules,
                                  .count = registry->modules_count,
                                  .built_in = registry->shared->built_in};
    struct gf_registry *more;
    const char *complaint;
    uint32_t first_row = registry->shared->count;
    uint32_t first_top;
    int error = gf_registry_check_modules(&alone, ret_why, why_size);

    if (error != GF_OK)
        return error;
    complaint = join_complaint(registry, module);
    if (complaint != NULL) {
        snprintf(ret_why, why_size, "%s: %s", module->name, complaint);
        return GF_EINVAL;
    }
    memcpy(modules, registry->modules, list.count * sizeof(*modules));
    modules[list.count++] = module;
    error = gf_registry_check_modules(&list, ret_why, why_size);
    if (error != GF_OK)
        return error;

    more = gf_registry_begin(registry->shared, &list);
    tops_copy_without(more, registry, module);
    first_top = more->count;
    gf_registry_copy_rows(more, module);
    for (uint32_t i = first_top; i < more->count; i++)
        gf_registry_copy_subcommands(more, more->tops[i]);
    for (uint32_t i = first_row; i < more->shared->count; i++)
        row_adapt(more->shared, i, module);
    *ret_registry = gf_registry_finish(more);
    return GF_OK;
}

struct gf_registry *gf_registry_remove(const struct gf_registry *registry,
                                       const struct gf_module *module)
{
    const struct gf_module *modules[GF_REGISTRY_MODULES_MAX];
    struct gf_module_list list = {.modules = modules};
    struct gf_registry *less;

    for (uint32_t i = 0; i < registry->modules_count; i++) {
        if (registry->modules[i] != module)
            modules[list.count++] = registry->modules[i];
    }
    less = gf_registry_begin(registry->shared, &list);
    tops_copy_without(less, registry, module);
    for (uint32_t row = 0; row < less->shared->built_in_tops; row++) {
        if (module_has_row(module, less->rows[row].name)) /* it had been replaced */
            less->tops[less->count++] = row;
    }
    return gf_registry_finish(less);
}
