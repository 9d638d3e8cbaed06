/* The changes of a tree. See tree.h. */
#include "modules/revisions/tree.h"

#include "core/assert.h"
#include "core/buf.h"
#include "modules/revisions/part.h"

struct wait {
    struct gf_id key;
    uint64_t ticket;
};

/* The first record whose key begins with `major`; or NULL. */
static void *first_of(const struct gf_id_tree *records, uint64_t major)
{
    struct gf_id *key = gf_rev_seek(records, major, 0);

    return key && key->ms == major ? key : NULL;
}

const struct gf_rev_entry *gf_rev_record_next(const struct gf_id_tree *records,
                                              struct gf_id_cursor *cursor, uint64_t last)
{
    const struct gf_rev_record *record = gf_id_cursor_at(records, *cursor);

    if (!record || record->key.ms > last)
        return NULL;
    gf_id_cursor_next(cursor);
    return record->entry;
}

static void record_add(struct gf_id_tree *records, struct gf_id key, struct gf_rev_entry *entry)
{
    ((struct gf_rev_record *)gf_id_tree_add(records, key))->entry = entry;
}

static void record_remove(struct gf_id_tree *records, const struct gf_rev_record *record)
{
    gf_rev_entry_release(record->entry);
    (void)gf_id_tree_remove(records, record->key);
}

/* ---- the history ----------------------------------------------------------------------------- */

void gf_rev_tree_remember(struct gf_rev_tree *tree, struct gf_rev_entry *entry)
{
    record_add(&tree->history, (struct gf_id){entry->revision, ++tree->last_ticket}, entry);
    tree->history_size += gf_rev_entry_size(entry);
}

void gf_rev_tree_forget(struct gf_rev_tree *tree, uint64_t oldest, struct gf_pace *pace)
{
    const struct gf_rev_record *first;

    tree->head.oldest = oldest;
    while ((first = gf_id_tree_first(&tree->history)) && first->key.ms <= oldest) {
        tree->history_size -= gf_rev_entry_size(first->entry);
        record_remove(&tree->history, first);
        gf_pace_step(pace, 1);
    }
}

void gf_rev_tree_trim(struct gf_rev_tree *tree, struct gf_pace *pace)
{
    const struct gf_rev_head *head = &tree->head;

    while (tree->history_size > head->history_limit && head->oldest + 1 < head->revision)
        gf_rev_tree_forget(tree, head->oldest + 1, pace);
}

/* ---- the queues of locks --------------------------------------------------------------------- */

bool gf_rev_tree_is_queued(const struct gf_rev_tree *tree, uint32_t handle, uint64_t lease)
{
    return gf_id_tree_find(&tree->waits, (struct gf_id){lease, handle}) != NULL;
}

/* The lock joins the lease's list now, so that a hand-over cannot fail for lack of memory. */
bool gf_rev_tree_enqueue(struct gf_rev_tree *tree, uint32_t handle, struct gf_rev_entry *entry)
{
    struct wait *wait;

    if (!gf_rev_paths_list(&tree->paths, entry->lease, handle))
        return false;
    wait = gf_id_tree_add(&tree->waits, (struct gf_id){entry->lease, handle});
    wait->ticket = ++tree->last_ticket;
    record_add(&tree->queues, (struct gf_id){handle, wait->ticket}, entry);
    tree->size += gf_rev_entry_size(entry);
    return true;
}

/* Gives the waiter's entry. The lock stays in its lease's list. */
static struct gf_rev_entry *waiter_take(struct gf_rev_tree *tree, uint32_t handle, uint64_t lease)
{
    const struct wait *wait = gf_id_tree_find(&tree->waits, (struct gf_id){lease, handle});
    const struct gf_rev_record *record =
        gf_id_tree_find(&tree->queues, (struct gf_id){handle, wait->ticket});
    struct gf_rev_entry *entry = record->entry;

    (void)gf_id_tree_remove(&tree->queues, record->key);
    (void)gf_id_tree_remove(&tree->waits, wait->key);
    tree->size -= gf_rev_entry_size(entry);
    return entry;
}

void gf_rev_tree_dequeue(struct gf_rev_tree *tree, uint32_t handle, uint64_t lease)
{
    gf_rev_entry_release(waiter_take(tree, handle, lease));
    gf_rev_paths_unlist(&tree->paths, lease, handle);
}

/* ---- paths ----------------------------------------------------------------------------------- */

bool gf_rev_tree_set(struct gf_rev_tree *tree, uint32_t handle, struct gf_rev_entry *entry)
{
    const struct gf_rev_entry *old = gf_rev_paths_at(&tree->paths, handle);
    uint64_t old_size = gf_rev_entry_size(old);
    bool is_new = !old || (old->is_lock && old->lease != entry->lease);

    entry->revision = tree->head.revision + 1;
    entry->created = is_new ? entry->revision : old->created;
    if (!gf_rev_paths_put(&tree->paths, handle, entry))
        return false;
    tree->head.revision++;
    tree->size += gf_rev_entry_size(entry) - old_size;
    gf_rev_tree_remember(tree, entry);
    gf_rev_patch_path(tree, GF_REV_PATH, entry);
    return true;
}

void gf_rev_tree_drop_path(struct gf_rev_tree *tree, uint32_t handle)
{
    const struct gf_rev_entry *entry = gf_rev_paths_at(&tree->paths, handle);

    gf_rev_patch_path(tree, GF_REV_PATH_GONE, entry);
    tree->size -= gf_rev_entry_size(entry);
    gf_rev_paths_remove(&tree->paths, handle);
}

/* Removes a path whose deletion is in the history already, or gives it to its first live waiter. */
static void path_vacate(struct gf_rev_tree *tree, uint32_t handle, struct gf_rev_moment moment)
{
    const struct gf_rev_record *first;

    while ((first = first_of(&tree->queues, handle))) {
        uint64_t lease = first->entry->lease;

        if (gf_rev_tree_lease(tree, lease)->deadline_ms > moment.now_ms) {
            bool is_set = gf_rev_tree_set(tree, handle, waiter_take(tree, handle, lease));

            GF_ASSERT(is_set);
            return;
        }
        gf_rev_tree_dequeue(tree, handle, lease);
        gf_pace_step(moment.pace, GF_REV_CHANGE_STEPS);
    }
    gf_rev_tree_drop_path(tree, handle);
}

uint64_t gf_rev_tree_delete(struct gf_rev_tree *tree, struct gf_rev_walk walk, uint64_t count,
                            struct gf_rev_moment moment)
{
    const struct gf_rev_entry deletion = {.revision = tree->head.revision + 1};
    const struct gf_rev_entry *entry;
    struct gf_buf handles = {0};

    for (; count > 0 && (entry = gf_rev_walk_next(&walk)); count--) {
        gf_rev_tree_remember(tree,
                             gf_rev_entry_create(&deletion, gf_rev_path(entry), GF_BYTES("")));
        gf_buf_add(&handles, (struct gf_bytes){(const char *)&walk.handle, sizeof(walk.handle)});
        gf_pace_step(moment.pace, 1);
    }
    if (handles.size == 0)
        return 0;
    tree->head.revision++;
    for (size_t i = 0; i < handles.size / sizeof(uint32_t); i++) {
        path_vacate(tree, ((const uint32_t *)(const void *)handles.data)[i], moment);
        gf_pace_step(moment.pace, GF_REV_CHANGE_STEPS);
    }
    gf_buf_deinit(&handles);
    return deletion.revision;
}

/* ---- leases ---------------------------------------------------------------------------------- */

static struct gf_id deadline_of(const struct gf_rev_lease *lease)
{
    return (struct gf_id){lease->deadline_ms, lease->id};
}

struct gf_rev_lease *gf_rev_tree_lease(const struct gf_rev_tree *tree, uint64_t id)
{
    return gf_id_tree_find(&tree->leases, (struct gf_id){id, 0});
}

void gf_rev_tree_grant(struct gf_rev_tree *tree, const struct gf_rev_lease *lease)
{
    struct gf_rev_lease *added = gf_id_tree_add(&tree->leases, (struct gf_id){lease->id, 0});

    GF_ASSERT(lease->id > GF_REV_LOCKS);
    added->granted_ms = lease->granted_ms;
    added->deadline_ms = lease->deadline_ms;
    (void)gf_id_tree_add(&tree->deadlines, deadline_of(lease));
    tree->size += GF_REV_LEASE_SIZE;
    gf_rev_patch_lease(tree, GF_REV_LEASE, lease);
}

void gf_rev_tree_renew(struct gf_rev_tree *tree, struct gf_rev_lease *lease, uint64_t now_ms)
{
    if (now_ms + lease->granted_ms <= lease->deadline_ms)
        return;
    (void)gf_id_tree_remove(&tree->deadlines, deadline_of(lease));
    lease->deadline_ms = now_ms + lease->granted_ms;
    (void)gf_id_tree_add(&tree->deadlines, deadline_of(lease));
    gf_rev_patch_lease(tree, GF_REV_LEASE, lease);
}

void gf_rev_tree_drop_lease(struct gf_rev_tree *tree, const struct gf_rev_lease *lease)
{
    gf_rev_patch_lease(tree, GF_REV_LEASE_GONE, lease);
    (void)gf_id_tree_remove(&tree->deadlines, deadline_of(lease));
    (void)gf_id_tree_remove(&tree->leases, lease->key);
    tree->size -= GF_REV_LEASE_SIZE;
}

uint64_t gf_rev_tree_revoke(struct gf_rev_tree *tree, uint64_t id, struct gf_rev_moment moment)
{
    const struct wait *wait;

    gf_rev_tree_drop_lease(tree, gf_rev_tree_lease(tree, id));
    while ((wait = first_of(&tree->waits, id))) {
        gf_rev_tree_dequeue(tree, (uint32_t)wait->key.seq, id);
        gf_pace_step(moment.pace, GF_REV_CHANGE_STEPS);
    }
    return gf_rev_tree_delete(tree, gf_rev_walk_of(&tree->paths, id, GF_BYTES("")), UINT64_MAX,
                              moment);
}

uint64_t gf_rev_tree_deadline_ms(const struct gf_rev_tree *tree)
{
    const struct gf_id *first = gf_id_tree_first(&tree->deadlines);

    return first ? first->ms : UINT64_MAX;
}

void gf_rev_tree_expire(struct gf_rev_tree *tree, struct gf_rev_moment moment)
{
    const struct gf_id *first;

    while ((first = gf_id_tree_first(&tree->deadlines)) && first->ms <= moment.now_ms) {
        (void)gf_rev_tree_revoke(tree, first->seq, moment);
        gf_pace_step(moment.pace, GF_REV_CHANGE_STEPS);
    }
}

/* ---- the whole ------------------------------------------------------------------------------- */

struct gf_rev_tree *gf_rev_tree_create(const struct gf_rev_head *head)
{
    struct gf_rev_tree *tree = gf_alloc_zero(GF_MEMORY_DATA, sizeof(*tree));

    tree->head = *head;
    gf_id_tree_init(&tree->history, sizeof(struct gf_rev_record));
    gf_id_tree_init(&tree->leases, sizeof(struct gf_rev_lease));
    gf_id_tree_init(&tree->deadlines, sizeof(struct gf_id));
    gf_id_tree_init(&tree->queues, sizeof(struct gf_rev_record));
    gf_id_tree_init(&tree->waits, sizeof(struct wait));
    return tree;
}

static bool records_clear_slice(struct gf_id_tree *records, uint64_t *budget)
{
    for (; records->count > 0 && *budget > 0; --*budget)
        record_remove(records, gf_id_tree_last(records));
    return records->count == 0;
}

bool gf_rev_tree_destroy_slice(struct gf_rev_tree *tree, uint64_t budget)
{
    if (!records_clear_slice(&tree->history, &budget) ||
        !records_clear_slice(&tree->queues, &budget) ||
        !gf_id_tree_clear_slice(&tree->waits, &budget) ||
        !gf_id_tree_clear_slice(&tree->leases, &budget) ||
        !gf_id_tree_clear_slice(&tree->deadlines, &budget) ||
        !gf_rev_paths_deinit_slice(&tree->paths, &budget))
        return false;
    gf_free(GF_MEMORY_DATA, tree);
    return true;
}

void gf_rev_tree_destroy(struct gf_rev_tree *tree)
{
    (void)gf_rev_tree_destroy_slice(tree, UINT64_MAX);
}

static void history_check(const struct gf_rev_tree *tree)
{
    struct gf_id_cursor cursor = gf_id_tree_seek(&tree->history, GF_ID_MIN);
    uint64_t revision = tree->head.oldest;
    const struct gf_rev_entry *entry;
    uint64_t size = 0;

    while ((entry = gf_rev_record_next(&tree->history, &cursor, UINT64_MAX))) {
        GF_ASSERT(entry->revision > tree->head.oldest && entry->revision - revision <= 1);
        revision = entry->revision;
        size += gf_rev_entry_size(entry);
    }
    GF_ASSERT(revision == tree->head.revision && size == tree->history_size);
}

void gf_rev_tree_check(const struct gf_rev_tree *tree)
{
    struct gf_rev_walk walk = gf_rev_walk_of(&tree->paths, GF_REV_ALL, GF_BYTES(""));
    uint64_t size = tree->leases.count * GF_REV_LEASE_SIZE;
    uint64_t listed_count = tree->queues.count;
    const struct gf_rev_entry *entry, *waiter;

    while ((entry = gf_rev_walk_next(&walk))) {
        struct gf_id_cursor queue = gf_id_tree_seek(&tree->queues, (struct gf_id){walk.handle, 0});

        GF_ASSERT(gf_rev_paths_find(&tree->paths, gf_rev_path(entry)) == walk.handle);
        GF_ASSERT(entry->lease != 0 ? gf_rev_tree_lease(tree, entry->lease) != NULL
                                    : !entry->is_lock);
        size += gf_rev_entry_size(entry);
        listed_count += 1 + entry->is_lock + (entry->lease != 0);
        while ((waiter = gf_rev_record_next(&tree->queues, &queue, walk.handle))) {
            GF_ASSERT(entry->is_lock && waiter->lease != entry->lease);
            GF_ASSERT(gf_rev_tree_lease(tree, waiter->lease) != NULL);
            GF_ASSERT(gf_rev_tree_is_queued(tree, walk.handle, waiter->lease));
            size += gf_rev_entry_size(waiter);
        }
    }
    GF_ASSERT(size == tree->size && listed_count == tree->paths.lists.count);
    GF_ASSERT(tree->waits.count == tree->queues.count);
    GF_ASSERT(tree->deadlines.count == tree->leases.count);
    history_check(tree);
}
