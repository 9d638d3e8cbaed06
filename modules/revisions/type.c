/* A tree as a value of the keyspace: saved, loaded, copied and measured. */
#include "modules/revisions/type.h"

#include "core/hash.h"
#include "modules/revisions/load.h"

/* ---- all parts, in an order that is the same on every replica -------------------------------- */

typedef void part_take(void *context, struct gf_rev_part part);

static void body_visit(const struct gf_rev_tree *tree, part_take *take, void *context)
{
    struct gf_rev_walk paths = gf_rev_walk_of(&tree->paths, GF_REV_ALL, GF_BYTES(""));
    struct gf_id_cursor cursor = gf_id_tree_seek(&tree->leases, GF_ID_MIN);
    const struct gf_rev_lease *lease;
    const struct gf_rev_entry *entry;

    for (; (lease = gf_id_cursor_at(&tree->leases, cursor)); gf_id_cursor_next(&cursor))
        take(context, gf_rev_part_of_lease(GF_REV_LEASE, lease));
    while ((entry = gf_rev_walk_next(&paths)))
        take(context, gf_rev_part_of_entry(GF_REV_PATH, entry));
    cursor = gf_id_tree_seek(&tree->history, GF_ID_MIN);
    while ((entry = gf_rev_record_next(&tree->history, &cursor, UINT64_MAX)))
        take(context, gf_rev_part_of_entry(GF_REV_CHANGE, entry));
}

static void waiters_visit(const struct gf_rev_tree *tree, part_take *take, void *context)
{
    struct gf_rev_walk locks = gf_rev_walk_of(&tree->paths, GF_REV_LOCKS, GF_BYTES(""));
    const struct gf_rev_entry *entry;

    while (tree->queues.count > 0 && gf_rev_walk_next(&locks)) {
        struct gf_id_cursor queue = gf_id_tree_seek(&tree->queues, (struct gf_id){locks.handle, 0});

        while ((entry = gf_rev_record_next(&tree->queues, &queue, locks.handle)))
            take(context, gf_rev_part_of_entry(GF_REV_WAITER, entry));
    }
}

/* ---- saving ---------------------------------------------------------------------------------- */

static void part_save(void *saver, struct gf_rev_part part)
{
    gf_rev_part_save(saver, part);
}

static void rest_save(const struct gf_rev_tree *tree, struct gf_saver *saver)
{
    gf_save_u64(saver, tree->head.start);
    gf_save_u64(saver, tree->head.oldest);
    gf_save_u64(saver, tree->head.revision);
    gf_save_u64(saver, tree->head.last_lease);
    gf_save_u64(saver, tree->head.size_limit);
    gf_save_u64(saver, tree->head.history_limit);
    waiters_visit(tree, part_save, saver);
    gf_save_u64(saver, GF_PIECE_END);
}

static void tree_dump(const struct gf_object *object, struct gf_saver *saver)
{
    body_visit(gf_object_pointer(object), part_save, saver);
    gf_save_u64(saver, GF_PIECE_END);
    rest_save(gf_object_pointer(object), saver);
}

const struct gf_type gf_rev_dump_type = {.id = GF_TYPE_REVISIONS, .save = tree_dump};

static void rewind_save(const struct gf_rev_tree *tree, struct gf_saver *saver)
{
    const struct gf_rev_lease mark = {.id = GF_REV_REWOUND_ID, .granted_ms = 1};

    if (gf_rewind_is_marked(&tree->rewind))
        gf_rev_part_save(saver, gf_rev_part_of_lease(GF_REV_LEASE_GONE, &mark));
}

static void tree_save(const struct gf_object *object, struct gf_saver *saver)
{
    rewind_save(gf_object_pointer(object), saver);
    tree_dump(object, saver);
}

/* Saves the part at a tap's cursor, or passes on to the next kind. Returns false at the end. */
static bool next_save(const struct gf_rev_tree *tree, uint64_t *cursor, struct gf_saver *saver)
{
    const struct gf_rev_record *change;
    const struct gf_rev_lease *lease;
    uint32_t handle;

    if (cursor[0] >= GF_REV_CHANGE) {
        change = gf_rev_seek(&tree->history, cursor[0] - GF_REV_CHANGE, cursor[1]);
        if (!change)
            return false;
        gf_rev_part_save(saver, gf_rev_part_of_entry(GF_REV_CHANGE, change->entry));
        cursor[0] = GF_REV_CHANGE + change->key.ms;
        cursor[1] = change->key.seq + 1;
    } else if (cursor[0] == GF_REV_LEASE && (lease = gf_rev_seek(&tree->leases, cursor[1], 0))) {
        gf_rev_part_save(saver, gf_rev_part_of_lease(GF_REV_LEASE, lease));
        cursor[1] = lease->id + 1;
    } else if (cursor[0] == GF_REV_PATH &&
               (handle = gf_rev_paths_used_from(&tree->paths, (uint32_t)cursor[1])) != 0) {
        gf_rev_part_save(saver,
                         gf_rev_part_of_entry(GF_REV_PATH, gf_rev_paths_at(&tree->paths, handle)));
        cursor[1] = handle + 1;
    } else {
        cursor[0]++;
        cursor[1] = 0;
    }
    return true;
}

/* The history needs no patches: it grows only at its end, and the head says where it begins. */
static bool piece_save(const struct gf_value *value, struct gf_tap *tap, struct gf_saver *saver,
                       size_t end)
{
    bool has_more = true;

    while (has_more && gf_chain_size(saver->chain) < end)
        has_more = next_save(value->pointer, gf_tap_cursor(tap), saver);
    if (!has_more)
        rewind_save(value->pointer, saver);
    gf_save_u64(saver, GF_PIECE_END);
    if (!has_more)
        rest_save(value->pointer, saver);
    return !has_more;
}

static void tap_attach(void *tree, struct gf_tap *tap)
{
    ((struct gf_rev_tree *)tree)->tap = tap;
}

/* ---- loading --------------------------------------------------------------------------------- */

static void *draft_create(uint64_t hash_seed)
{
    (void)hash_seed;
    return gf_rev_tree_create(&(struct gf_rev_head){0});
}

static bool draft_load(struct gf_value *draft, uint64_t kind, struct gf_loader *loader)
{
    struct gf_rev_part part = gf_rev_part_load(loader, kind);

    return gf_loader_ok(loader) && kind != GF_REV_WAITER && gf_rev_load_part(draft->pointer, part);
}

static bool draft_finish(struct gf_loader *loader, struct gf_value *draft)
{
    return gf_rev_load_rest(draft->pointer, loader);
}

static bool tree_load(struct gf_loader *loader, struct gf_value *ret_value)
{
    struct gf_value draft = {.type = GF_TYPE_REVISIONS, .pointer = draft_create(0)};
    uint64_t kind = gf_load_u64(loader);

    while (kind != GF_PIECE_END && draft_load(&draft, kind, loader))
        kind = gf_load_u64(loader);
    if (kind != GF_PIECE_END || !draft_finish(loader, &draft)) {
        gf_rev_tree_destroy(draft.pointer);
        return false;
    }
    *ret_value = draft;
    return true;
}

const struct gf_piece_type gf_rev_pieces = {
    .attach = tap_attach,
    .save = piece_save,
    .create = draft_create,
    .load = draft_load,
    .finish = draft_finish,
};

/* ---- the rest of the type -------------------------------------------------------------------- */

struct copy {
    struct gf_rev_tree *tree;
    struct gf_pace *pace;
    bool has_failed;
};

static void part_copy(void *context, struct gf_rev_part part)
{
    struct copy *copy = context;

    copy->has_failed = copy->has_failed || !gf_rev_load_part(copy->tree, part);
    gf_pace_step(copy->pace, GF_REV_CHANGE_STEPS + (uint32_t)(part.value.size / GF_PACE_STEP_SIZE));
}

static void *tree_copy(const void *value, struct gf_pace *pace)
{
    const struct gf_rev_tree *tree = value;
    struct copy copy = {.tree = gf_rev_tree_create(&tree->head), .pace = pace};

    copy.tree->rewind.is_marked = gf_rewind_is_marked(&tree->rewind);
    body_visit(tree, part_copy, &copy);
    waiters_visit(tree, part_copy, &copy);
    if (!copy.has_failed)
        return copy.tree;
    gf_rev_tree_destroy(copy.tree);
    return NULL;
}

static void part_digest(void *context, struct gf_rev_part part)
{
    uint64_t *digest = context;

    *digest = gf_hash64(part.numbers, sizeof(part.numbers), *digest + part.kind);
    *digest = gf_hash64(part.path.data, part.path.size, *digest);
    *digest = gf_hash64(part.value.data, part.value.size, *digest);
}

static uint64_t tree_digest(const struct gf_object *object, uint64_t seed)
{
    const struct gf_rev_tree *tree = gf_object_pointer(object);
    uint64_t digest = gf_hash64(&tree->head, sizeof(tree->head), seed);

#ifdef GF_VERIFY_ENABLED
    gf_rev_tree_check(tree);
#endif
    body_visit(tree, part_digest, &digest);
    waiters_visit(tree, part_digest, &digest);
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
