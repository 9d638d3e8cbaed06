/* Parts as bytes, and as patches. See part.h. */
#include "modules/revisions/part.h"

struct gf_rev_part gf_rev_part_of_lease(enum gf_rev_kind kind, const struct gf_rev_lease *lease)
{
    return (struct gf_rev_part){
        kind, {lease->id, lease->granted_ms, lease->deadline_ms}, GF_BYTES(""), GF_BYTES("")};
}

struct gf_rev_part gf_rev_part_of_entry(enum gf_rev_kind kind, const struct gf_rev_entry *entry)
{
    return (struct gf_rev_part){kind,
                                {entry->revision, entry->created, entry->lease, entry->is_lock},
                                gf_rev_path(entry),
                                kind == GF_REV_PATH_GONE ? GF_BYTES("") : gf_rev_value(entry)};
}

static bool is_of_lease(uint64_t kind)
{
    return kind == GF_REV_LEASE || kind == GF_REV_LEASE_GONE;
}

void gf_rev_part_save(struct gf_saver *saver, struct gf_rev_part part)
{
    gf_save_u64(saver, part.kind);
    for (size_t i = 0; i < GF_COUNT(part.numbers) - is_of_lease(part.kind); i++)
        gf_save_u64(saver, part.numbers[i]);
    if (!is_of_lease(part.kind)) {
        gf_save_bytes(saver, part.path);
        gf_save_bytes(saver, part.value);
    }
}

struct gf_rev_part gf_rev_part_load(struct gf_loader *loader, uint64_t kind)
{
    struct gf_rev_part part = {.kind = kind};

    for (size_t i = 0; i < GF_COUNT(part.numbers) - is_of_lease(kind); i++)
        part.numbers[i] = gf_load_u64(loader);
    if (!is_of_lease(kind)) {
        part.path = gf_load_bytes(loader);
        part.value = gf_load_bytes(loader);
    }
    return part;
}

static void patch(struct gf_tap *tap, uint64_t position, struct gf_rev_part part)
{
    const uint64_t *cursor = gf_tap_cursor(tap);
    struct gf_id place = {is_of_lease(part.kind) ? GF_REV_LEASE : GF_REV_PATH, position};
    struct gf_saver *saver;

    if (gf_id_compare(place, (struct gf_id){cursor[0], cursor[1]}) >= 0)
        return;
    saver = gf_tap_patch(tap, sizeof(part.numbers) + part.path.size + part.value.size);
    if (saver)
        gf_rev_part_save(saver, part);
}

void gf_rev_patch_lease(const struct gf_rev_tree *tree, enum gf_rev_kind kind,
                        const struct gf_rev_lease *lease)
{
    if (tree->tap)
        patch(tree->tap, lease->id, gf_rev_part_of_lease(kind, lease));
}

void gf_rev_patch_path(const struct gf_rev_tree *tree, enum gf_rev_kind kind,
                       const struct gf_rev_entry *entry)
{
    if (tree->tap)
        patch(tree->tap, gf_rev_paths_find(&tree->paths, gf_rev_path(entry)),
              gf_rev_part_of_entry(kind, entry));
}
