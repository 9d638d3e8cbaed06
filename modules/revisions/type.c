/* A tree as a value of the keyspace: saved, loaded, copied and measured.
 *
 *     saved tree   FORMAT, the six numbers of its head, parts, END
 *     part         LEASE id granted deadline
 *                  PATH, WAITER or CHANGE: revision created lease is_lock path value
 *
 * Parts come in the order of those four words, so each refers only to earlier ones.
 */
#include "modules/revisions/type.h"

#include "core/assert.h"
#include "core/hash.h"
#include "modules/keyspace/dump.h"
#include "modules/keyspace/keyspace.h"
#include "modules/revisions/tree.h"

#define FORMAT 1u
#define NUMBER_MAX (UINT64_C(1) << 62)

enum kind { END, LEASE, PATH, WAITER, CHANGE };

struct part {
    uint64_t kind;
    uint64_t numbers[4];
    struct gf_bytes path, value;
};

static uint32_t numbers_count(const struct part *part)
{
    return part->kind == LEASE ? 3 : 4;
}

/* ---- from a tree to its parts ---------------------------------------------------------------- */

struct visitor {
    void (*take)(void *context, const struct part *part);
    void *context;
};

static void entry_visit(const struct gf_rev_entry *entry, enum kind kind, struct visitor visitor)
{
    struct part part = {kind,
                        {entry->revision, entry->created, entry->lease, entry->is_lock},
                        gf_rev_path(entry),
                        gf_rev_value(entry)};

    visitor.take(visitor.context, &part);
}

static void tree_visit(const struct gf_rev_tree *tree, struct visitor visitor)
{
    struct gf_rev_walk paths = gf_rev_walk_of(&tree->paths, GF_REV_ALL, GF_BYTES(""));
    struct gf_rev_walk locks = gf_rev_walk_of(&tree->paths, GF_REV_LOCKS, GF_BYTES(""));
    struct gf_id_cursor cursor = gf_id_tree_seek(&tree->leases, GF_ID_MIN);
    const struct gf_rev_lease *lease;
    const struct gf_rev_entry *entry;

    for (; (lease = gf_id_cursor_at(&tree->leases, cursor)); gf_id_cursor_next(&cursor)) {
        struct part part = {
            LEASE, {lease->id, lease->granted_ms, lease->deadline_ms}, GF_BYTES(""), GF_BYTES("")};

        visitor.take(visitor.context, &part);
    }
    while ((entry = gf_rev_walk_next(&paths)))
        entry_visit(entry, PATH, visitor);
    while (gf_rev_walk_next(&locks)) {
        cursor = gf_id_tree_seek(&tree->queues, (struct gf_id){locks.handle, 0});
        while ((entry = gf_rev_record_next(&tree->queues, &cursor, locks.handle)))
            entry_visit(entry, WAITER, visitor);
    }
    cursor = gf_id_tree_seek(&tree->history, GF_ID_MIN);
    while ((entry = gf_rev_record_next(&tree->history, &cursor, UINT64_MAX)))
        entry_visit(entry, CHANGE, visitor);
}

/* ---- from parts to a tree -------------------------------------------------------------------- */

static uint64_t history_end(const struct gf_rev_tree *tree)
{
    const struct gf_rev_record *last = gf_id_tree_last(&tree->history);

    return last ? last->entry->revision : tree->head.oldest;
}

static bool lease_add(struct gf_rev_tree *tree, const uint64_t *numbers)
{
    struct gf_rev_lease lease = {
        .id = numbers[0], .granted_ms = numbers[1], .deadline_ms = numbers[2]};

    if (lease.id <= tree->head.start || lease.id > tree->head.last_lease || lease.granted_ms == 0 ||
        lease.granted_ms > GF_REV_LEASE_MS_MAX || lease.deadline_ms > NUMBER_MAX ||
        gf_rev_tree_lease(tree, lease.id))
        return false;
    gf_rev_tree_grant(tree, &lease);
    return true;
}

/* These three take the entry if they return true. */
static bool path_add(struct gf_rev_tree *tree, struct gf_rev_entry *entry)
{
    bool needs_lease = entry->is_lock || entry->lease != 0;

    if (entry->created == 0 || (needs_lease && !gf_rev_tree_lease(tree, entry->lease)) ||
        gf_rev_paths_find(&tree->paths, gf_rev_path(entry)) != 0 ||
        !gf_rev_paths_put(&tree->paths, 0, entry))
        return false;
    tree->size += gf_rev_entry_size(entry);
    gf_rev_entry_release(entry);
    return true;
}

static bool waiter_add(struct gf_rev_tree *tree, struct gf_rev_entry *entry)
{
    uint32_t handle = gf_rev_paths_find(&tree->paths, gf_rev_path(entry));
    const struct gf_rev_entry *lock = gf_rev_paths_at(&tree->paths, handle);

    return lock && lock->is_lock && entry->is_lock && entry->lease != lock->lease &&
           gf_rev_tree_lease(tree, entry->lease) &&
           !gf_rev_tree_is_queued(tree, handle, entry->lease) &&
           gf_rev_tree_enqueue(tree, handle, entry);
}

static bool change_add(struct gf_rev_tree *tree, struct gf_rev_entry *entry)
{
    if (entry->revision <= tree->head.oldest || entry->revision - history_end(tree) > 1)
        return false;
    gf_rev_tree_remember(tree, entry);
    return true;
}

/* Returns false: the part does not fit the tree, or there is no memory. */
static bool part_add(struct gf_rev_tree *tree, const struct part *part)
{
    const struct gf_rev_entry head = {.revision = part->numbers[0],
                                      .created = part->numbers[1],
                                      .lease = part->numbers[2],
                                      .is_lock = part->numbers[3] != 0};
    struct gf_rev_entry *entry;

    if (part->kind == LEASE)
        return lease_add(tree, part->numbers);
    if (part->path.size > GF_REV_PATH_SIZE_MAX || part->value.size > GF_REV_VALUE_SIZE_MAX ||
        head.created > head.revision || head.revision > tree->head.revision ||
        head.lease > tree->head.last_lease)
        return false;
    entry = gf_rev_entry_create(&head, part->path, part->value);
    if (entry && ((part->kind == PATH && path_add(tree, entry)) ||
                  (part->kind == WAITER && waiter_add(tree, entry)) ||
                  (part->kind == CHANGE && change_add(tree, entry))))
        return true;
    gf_rev_entry_release(entry);
    return false;
}

/* ---- saving and loading ---------------------------------------------------------------------- */

static void part_save(void *saver, const struct part *part)
{
    gf_save_u64(saver, part->kind);
    for (uint32_t i = 0; i < numbers_count(part); i++)
        gf_save_u64(saver, part->numbers[i]);
    if (part->kind != LEASE) {
        gf_save_bytes(saver, part->path);
        gf_save_bytes(saver, part->value);
    }
}

static void tree_save(const struct gf_object *object, struct gf_saver *saver)
{
    const struct gf_rev_tree *tree = gf_object_pointer(object);

    gf_save_u64(saver, FORMAT);
    gf_save_u64(saver, tree->head.start);
    gf_save_u64(saver, tree->head.oldest);
    gf_save_u64(saver, tree->head.revision);
    gf_save_u64(saver, tree->head.last_lease);
    gf_save_u64(saver, tree->head.size_limit);
    gf_save_u64(saver, tree->head.history_limit);
    tree_visit(tree, (struct visitor){part_save, saver});
    gf_save_u64(saver, END);
}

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

static bool parts_load(struct gf_loader *loader, struct gf_rev_tree *tree)
{
    struct part part = {0};

    while ((part.kind = gf_load_u64(loader)) != END) {
        for (uint32_t i = 0; i < numbers_count(&part); i++)
            part.numbers[i] = gf_load_u64(loader);
        if (part.kind != LEASE) {
            part.path = gf_load_bytes(loader);
            part.value = gf_load_bytes(loader);
        }
        if (!gf_loader_ok(loader) || !part_add(tree, &part) || tree->size > GF_REV_LIMIT_MAX)
            return false;
    }
    /* A tree near NUMBER_MAX can only shrink, and by more than its revision then grows. So whatever
     * becomes of a loaded tree can be loaded, too. */
    return gf_loader_ok(loader) && history_end(tree) == tree->head.revision &&
           tree->head.revision <= NUMBER_MAX - tree->size;
}

static bool tree_load(struct gf_loader *loader, struct gf_value *ret_value)
{
    struct gf_rev_tree *tree;
    struct gf_rev_head head;

    if (gf_load_u64(loader) != FORMAT || !head_load(loader, &head))
        return false;
    tree = gf_rev_tree_create(&head);
    if (!parts_load(loader, tree)) {
        gf_rev_tree_destroy(tree);
        return false;
    }
    *ret_value = (struct gf_value){.type = GF_TYPE_REVISIONS, .pointer = tree};
    return true;
}

/* ---- the rest of the type -------------------------------------------------------------------- */

struct copy {
    struct gf_rev_tree *tree;
    struct gf_pace *pace;
    bool has_failed;
};

static void part_copy(void *context, const struct part *part)
{
    struct copy *copy = context;

    copy->has_failed = copy->has_failed || !part_add(copy->tree, part);
    gf_pace_step(copy->pace,
                 GF_REV_CHANGE_STEPS + (uint32_t)(part->value.size / GF_PACE_STEP_SIZE));
}

static void *tree_copy(const void *value, struct gf_pace *pace)
{
    const struct gf_rev_tree *tree = value;
    struct copy copy = {.tree = gf_rev_tree_create(&tree->head), .pace = pace};

    tree_visit(tree, (struct visitor){part_copy, &copy});
    if (!copy.has_failed)
        return copy.tree;
    gf_rev_tree_destroy(copy.tree);
    return NULL;
}

static void part_digest(void *context, const struct part *part)
{
    uint64_t *digest = context;

    *digest = gf_hash64(part->numbers, sizeof(part->numbers), *digest + part->kind);
    *digest = gf_hash64(part->path.data, part->path.size, *digest);
    *digest = gf_hash64(part->value.data, part->value.size, *digest);
}

static uint64_t tree_digest(const struct gf_object *object, uint64_t seed)
{
    const struct gf_rev_tree *tree = gf_object_pointer(object);
    uint64_t digest = gf_hash64(&tree->head, sizeof(tree->head), seed);

#ifdef GF_VERIFY_ENABLED
    gf_rev_tree_check(tree);
#endif
    tree_visit(tree, (struct visitor){part_digest, &digest});
    return digest;
}

static const char *tree_encoding_name(const struct gf_object *object)
{
    (void)object;
    return "btree";
}

static void tree_free(void *tree)
{
    gf_rev_tree_destroy(tree);
}

static bool tree_free_slice(void *tree, uint64_t budget)
{
    return gf_rev_tree_destroy_slice(tree, budget);
}

static uint64_t tree_length(const void *value)
{
    const struct gf_rev_tree *tree = value;

    return 1 + (tree->size + tree->history_size) / GF_REV_ENTRY_OVERHEAD;
}

/* An entry that the history shares counts twice, as it does in memory after a restart. */
static size_t tree_memory(const void *value, uint64_t samples, struct gf_pace *pace)
{
    const struct gf_rev_tree *tree = value;

    (void)samples;
    (void)pace;
    return sizeof(*tree) + (tree->size > tree->paths.held ? tree->size : tree->paths.held) +
           tree->history_size;
}

const struct gf_type gf_rev_type = {
    .name = "revtree",
    .id = GF_TYPE_REVISIONS,
    .encoding_name = tree_encoding_name,
    .free = tree_free,
    .free_slice = tree_free_slice,
    .length = tree_length,
    .memory = tree_memory,
    .copy = tree_copy,
    .digest = tree_digest,
    .save = tree_save,
    .load = tree_load,
};
