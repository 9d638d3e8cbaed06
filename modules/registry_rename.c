/* Commands that an operator has renamed or disabled.
 *
 * The hash of names does not change, so a log can be read whatever is renamed. The row gets the
 * flag GF_DISABLED, and the new name goes to a short list. That list is searched only for names
 * that are unknown or disabled, so other commands pay nothing.
 */
#include <string.h>
#include <strings.h>

#include "core/alloc.h"
#include "core/error.h"
#include "modules/registry_parts.h"

const struct gf_command *gf_registry_find_public(const struct gf_registry *registry,
                                                 struct gf_bytes name)
{
    const struct gf_registry_rows *shared = registry->shared;
    const struct gf_command *row = gf_registry_find(registry, name);

    if (row != NULL && (row->flags & GF_DISABLED) == 0)
        return row;
    for (uint32_t i = 0; i < shared->renames_count && name.size > 0; i++) {
        const struct gf_rename *entry = &shared->renames[i];

        /* Looked up again, because its module may have been unloaded. */
        if (entry->name.size == name.size &&
            strncasecmp(entry->name.data, name.data, name.size) == 0)
            return gf_registry_find(registry, gf_bytes_of(entry->row->name));
    }
    return NULL;
}

static void set_public_name(struct gf_registry *registry, const struct gf_command *row,
                            struct gf_bytes name)
{
    struct gf_registry_rows *shared = registry->shared;
    uint32_t index = 0;

    if (shared->renames == NULL)
        shared->renames = gf_alloc(GF_MEMORY_OTHER, shared->capacity * sizeof(*shared->renames));
    while (index < shared->renames_count && shared->renames[index].row != row)
        index++;
    shared->renames_count += index == shared->renames_count;
    shared->renames[index] = (struct gf_rename){.name = name, .row = row};
    shared->rows[gf_registry_row_id(registry, row)].flags |= GF_DISABLED;
}

int gf_registry_rename(struct gf_registry *registry, struct gf_bytes name, struct gf_bytes new_name)
{
    const struct gf_command *row = gf_registry_find_public(registry, name);
    const struct gf_command *other = gf_registry_find_public(registry, new_name);

    GF_ASSERT(new_name.size > 0);
    if (row == NULL)
        return GF_ENOENT;
    if (other != NULL && other != row)
        return GF_EEXIST;
    set_public_name(registry, row, new_name);
    return GF_OK;
}

bool gf_registry_disable(struct gf_registry *registry, struct gf_bytes name)
{
    const struct gf_command *row = gf_registry_find_public(registry, name);

    for (uint32_t i = 0; i < registry->count; i++) {
        if (gf_registry_at(registry, i) != row)
            continue;
        set_public_name(registry, row, GF_BYTES(""));
        registry->count--;
        memmove(&registry->tops[i], &registry->tops[i + 1],
                (registry->count - i) * sizeof(*registry->tops));
        return true;
    }
    return false;
}
