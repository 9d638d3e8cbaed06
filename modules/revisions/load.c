/* From parts to a tree. See load.h.
 *
 * Between two pieces a path may name a lease that is gone, so that is checked only at the end. */
#include "modules/revisions/load.h"

#define NUMBER_MAX (UINT64_C(1) << 62)

static bool lease_load(struct gf_rev_tree *tree, struct gf_rev_part part)
{
    const struct gf_rev_lease lease = {
        .id = part.numbers[0], .granted_ms = part.numbers[1], .deadline_ms = part.numbers[2]};
    const struct gf_rev_lease *old = gf_rev_tree_lease(tree, lease.id);

    if (lease.id <= GF_REV_LOCKS || lease.granted_ms == 0 ||
        lease.granted_ms > GF_REV_LEASE_MS_MAX || lease.deadline_ms > NUMBER_MAX)
        return false;
    if (old)
        gf_rev_tree_drop_lease(tree, old);
    if (part.kind == GF_REV_LEASE)
        gf_rev_tree_grant(tree, &lease);
    tree->rewind.is_marked |= lease.id == GF_REV_REWOUND_ID;
    return true;
}

/* These two take the entry if they return true. */
static bool path_load(struct gf_rev_tree *tree, struct gf_rev_entry *entry, bool is_gone)
{
    uint32_t handle = gf_rev_paths_find(&tree->paths, gf_rev_path(entry));

    if (handle != 0)
        gf_rev_tree_drop_path(tree, handle);
    if (!is_gone) {
        if (entry->created == 0 || entry->lease == GF_REV_LOCKS ||
            !gf_rev_paths_put(&tree->paths, 0, entry))
            return false;
        tree->size += gf_rev_entry_size(entry);
    }
    gf_rev_entry_release(entry);
    return true;
}

static bool waiter_load(struct gf_rev_tree *tree, struct gf_rev_entry *entry)
{
    uint32_t handle = gf_rev_paths_find(&tree->paths, gf_rev_path(entry));
    const struct gf_rev_entry *lock = gf_rev_paths_at(&tree->paths, handle);

    return lock && lock->is_lock && entry->is_lock && entry->lease != lock->lease &&
           gf_rev_tree_lease(tree, entry->lease) &&
           !gf_rev_tree_is_queued(tree, handle, entry->lease) &&
           gf_rev_tree_enqueue(tree, handle, entry);
}

bool gf_rev_load_part(struct gf_rev_tree *tree, struct gf_rev_part part)
{
    const struct gf_rev_entry head = {.revision = part.numbers[0],
                                      .created = part.numbers[1],
                                      .lease = part.numbers[2],
                                      .is_lock = part.numbers[3] != 0};
    struct gf_rev_entry *entry;

    if (part.kind == GF_REV_LEASE || part.kind == GF_REV_LEASE_GONE)
        return lease_load(tree, part);
    if (part.kind > GF_REV_PATH_GONE || part.path.size > GF_REV_PATH_SIZE_MAX ||
        part.value.size > GF_REV_VALUE_SIZE_MAX || head.created > head.revision)
        return false;
    entry = gf_rev_entry_create(&head, part.path, part.value);
    if (!entry)
        return false;
    if (part.kind == GF_REV_CHANGE) {
        gf_rev_tree_remember(tree, entry);
        return true;
    }
    if (part.kind == GF_REV_WAITER ? waiter_load(tree, entry)
                                   : path_load(tree, entry, part.kind == GF_REV_PATH_GONE))
        return true;
    gf_rev_entry_release(entry);
    return false;
}

/* ---- the end --------------------------------------------------------------------------------- */

static bool head_load(struct gf_loader *loader, struct gf_rev_head *head)
{
    head->start = gf_load_u64(loader);
    head->oldest = gf_load_u64(loader);
    head->revision = gf_load_u64(loader);
    head->last_lease = gf_load_u64(loader);
    head->size_limit = gf_load_u64(loader);
    head->history_limit = gf_load_u64(loader);
    return head->start > 0 && head->start <= head->oldest && head->oldest <= head->revision &&
           head->start <= head->last_lease && head->last_lease <= NUMBER_MAX &&
           head->size_limit <= GF_REV_LIMIT_MAX && head->history_limit <= GF_REV_LIMIT_MAX;
}

static bool paths_are_sound(const struct gf_rev_tree *tree, struct gf_pace *pace)
{
    struct gf_rev_walk walk = gf_rev_walk_of(&tree->paths, GF_REV_ALL, GF_BYTES(""));
    const struct gf_rev_lease *last = gf_id_tree_last(&tree->leases);
    const struct gf_rev_entry *entry;

    while ((entry = gf_rev_walk_next(&walk))) {
        if (entry->revision > tree->head.revision ||
            ((entry->is_lock || entry->lease != 0) && !gf_rev_tree_lease(tree, entry->lease)))
            return false;
        gf_pace_step(pace, 1);
    }
    return !last || last->id <= tree->head.last_lease;
}

static bool history_is_whole(const struct gf_rev_tree *tree, struct gf_pace *pace)
{
    struct gf_id_cursor cursor = gf_id_tree_seek(&tree->history, GF_ID_MIN);
    uint64_t revision = tree->head.oldest;
    const struct gf_rev_entry *entry;

    while ((entry = gf_rev_record_next(&tree->history, &cursor, revision + 1))) {
        revision = entry->revision;
        gf_pace_step(pace, 1);
    }
    return !cursor.leaf && revision == tree->head.revision;
}

bool gf_rev_load_rest(struct gf_rev_tree *tree, struct gf_loader *loader)
{
    uint64_t kind;

    if (!head_load(loader, &tree->head))
        return false;
    while ((kind = gf_load_u64(loader)) == GF_REV_WAITER) {
        struct gf_rev_part part = gf_rev_part_load(loader, kind);

        if (!gf_loader_ok(loader) || !gf_rev_load_part(tree, part))
            return false;
    }
    gf_rev_tree_forget(tree, tree->head.oldest, loader->pace);
    /* Past 2^53 a tree takes only deletions, and each lowers `size` by more than it raises the
     * revision. So a tree that passes this test also passes it after any commands. */
    return kind == GF_PIECE_END && gf_loader_ok(loader) && tree->size <= GF_REV_LIMIT_MAX &&
           tree->head.revision <= NUMBER_MAX - tree->size && paths_are_sound(tree, loader->pace) &&
           history_is_whole(tree, loader->pace);
}
