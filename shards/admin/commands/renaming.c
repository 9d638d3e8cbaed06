/* A mistyped name would leave a command open, so it stops the start. New names serve as passwords,
 * so no message shows one. */
#include "shards/admin/commands/renaming.h"

#include <stdio.h>

#include "core/error.h"
#include "core/log.h"
#include "modules/registry.h"
#include "shards/base/settings/command_names.h"
#include "shards/base/settings/settings.h"
#include "shards/base/settings/word_list.h"

/* Disables the commands that are listed by their own names, or else those listed by new names.
 * Returns the first name that is no command; empty if there is none. */
static struct gf_bytes disable_commands(struct gf_registry *registry, const char *list,
                                        bool by_own_name)
{
    struct gf_bytes rest = gf_bytes_of(list);
    struct gf_bytes name;

    while ((name = gf_word_list_next(&rest)).size > 0) {
        bool is_own_name = gf_registry_find(registry, name) != NULL;

        if (is_own_name == by_own_name && !gf_registry_disable(registry, name) && !is_own_name &&
            !gf_command_name_is_foreign(name))
            break;
    }
    return name;
}

/* A line that an earlier release took keeps its meaning, so the newer command gives way. */
static void name_vacate(struct gf_registry *registry, const struct gf_command *command,
                        struct gf_bytes new_name)
{
    const struct gf_command *holder = gf_registry_find_public(registry, new_name);

    if (holder != command && holder == gf_registry_find(registry, new_name) &&
        gf_command_name_was_free(new_name) && gf_registry_disable(registry, new_name))
        gf_log_line(GF_LOG_WARNING,
                    "rename-command %s: the new name is that of another command, which clients "
                    "cannot use now; choose another name",
                    command->name);
}

static int rename_command(struct gf_registry *registry, struct gf_bytes name,
                          struct gf_bytes new_name, char *ret_why, size_t why_size)
{
    const struct gf_command *command = gf_registry_find_public(registry, name);

    if (command)
        name_vacate(registry, command, new_name);
    if (command && gf_registry_rename(registry, name, new_name) == GF_OK)
        return GF_OK;
    if (!command && gf_registry_find(registry, name)) {
        gf_log_line(GF_LOG_WARNING,
                    "rename-command %.*s has no effect: the command is renamed or disabled already",
                    (int)name.size, name.data);
        return GF_OK;
    }
    if (!command && gf_command_name_is_foreign(name))
        return GF_OK;
    if (command)
        snprintf(ret_why, why_size, "rename-command %s: the new name is taken", command->name);
    else if (gf_registry_find(registry, new_name))
        snprintf(ret_why, why_size, "rename-command: %.*s must come before its new name",
                 (int)new_name.size, new_name.data);
    else
        snprintf(ret_why, why_size, "rename-command: there is no command %.*s", (int)name.size,
                 name.data);
    return GF_EINVAL;
}

int gf_renaming_apply(struct gf_registry *registry, const struct gf_settings *settings,
                      char *ret_why, size_t why_size)
{
    struct gf_bytes rest = gf_bytes_of(settings->renamed_commands);
    struct gf_bytes name;

    /* First, because their names become free for others. An own name is always a command. */
    (void)disable_commands(registry, settings->disabled_commands, true);
    while ((name = gf_word_list_next(&rest)).size > 0) {
        int error = rename_command(registry, name, gf_word_list_next(&rest), ret_why, why_size);

        if (error != GF_OK)
            return error;
    }
    name = disable_commands(registry, settings->disabled_commands, false);
    if (name.size == 0)
        return GF_OK;
    snprintf(ret_why, why_size, "disabled-commands, rename-command: there is no command %.*s",
             (int)name.size, name.data);
    return GF_EINVAL;
}
