/* Elements are saved in the order of their indexes. The array's cursor ends the last piece. */
#include "modules/arrays/tree_pieces.h"

#include "modules/arrays/array.h"

/* Index of the tap's cursor: the draft has all elements before this index. A long element that is
 * half saved has just this index. */
#define SAVED 0

enum operation {
    OP_PUT = 1, /* index, value */
    OP_REMOVE,  /* first, last */
    OP_APPEND,  /* the gap behind the draft's last element, value */
};

/* ---- patches --------------------------------------------------------------------------------- */

void gf_array_tell_put(struct gf_array_tree *tree, uint64_t index, struct gf_bytes text)
{
    uint64_t saved = gf_tap_cursor(tree->tap)[SAVED];
    struct gf_saver *saver;

    if (index == saved)
        gf_tap_forget_long(tree->tap);
    saver = index < saved ? gf_tap_patch(tree->tap, text.size) : NULL;
    if (!saver)
        return;
    gf_save_u64(saver, OP_PUT);
    gf_save_u64(saver, index);
    gf_save_bytes(saver, text);
}

void gf_array_tell_removing(struct gf_array_tree *tree, struct gf_array_range range)
{
    uint64_t saved = gf_tap_cursor(tree->tap)[SAVED];
    struct gf_saver *saver;

    if (range.first <= saved && saved <= range.last)
        gf_tap_forget_long(tree->tap);
    saver = tree->tap && range.first < saved ? gf_tap_patch(tree->tap, 0) : NULL;
    if (!saver)
        return;
    gf_save_u64(saver, OP_REMOVE);
    gf_save_u64(saver, range.first);
    gf_save_u64(saver, range.last);
}

/* Every element moves, which is too much for a patch: the saving begins anew. */
void gf_array_tell_rotating(struct gf_array_tree *tree)
{
    gf_tap_patch(tree->tap, SIZE_MAX / 2);
    GF_ASSERT(!tree->tap);
}

/* ---- saving ---------------------------------------------------------------------------------- */

static void attach(void *tree, struct gf_tap *tap)
{
    ((struct gf_array_tree *)tree)->tap = tap;
}

/* Returns whether no element is left. Only the first of a piece needs its whole index. */
static bool elements_save(struct gf_array_walk *walk, struct gf_tap *tap, struct gf_saver *saver,
                          size_t end)
{
    uint64_t *saved = &gf_tap_cursor(tap)[SAVED];
    struct gf_array_element element;
    char room[GF_PACKED_TEXT_MAX];

    for (bool is_first = true; gf_array_walk_next(walk, &element); is_first = false) {
        struct gf_bytes text = gf_packed_text(&element.value, room);

        if (gf_chain_size(saver->chain) >= end)
            return false;
        if (gf_tap_is_long(tap, text.size)) {
            *saved = element.index;
            if (!gf_tap_save_long(tap, saver, end, (struct gf_bytes[GF_LONG_STRINGS_MAX]){text}))
                return false;
            gf_save_u64(saver, element.index);
        } else {
            gf_save_u64(saver, is_first ? OP_PUT : OP_APPEND);
            gf_save_u64(saver, is_first ? element.index : element.index - *saved);
            gf_save_bytes(saver, text);
        }
        *saved = element.index + 1;
    }
    return true;
}

static bool piece_save(const struct gf_value *value, struct gf_tap *tap, struct gf_saver *saver,
                       size_t end)
{
    const struct gf_array array = {.tree = value->pointer};
    struct gf_array_walk walk;
    bool is_last;

    gf_array_walk_init(&walk, &array,
                       (struct gf_array_range){gf_tap_cursor(tap)[SAVED], UINT64_MAX});
    is_last = elements_save(&walk, tap, saver, end);
    gf_save_u64(saver, GF_PIECE_END);
    if (is_last)
        gf_save_u64(saver, array.tree->cursor);
    return is_last;
}

/* ---- loading --------------------------------------------------------------------------------- */

static void *draft_create(uint64_t hash_seed)
{
    (void)hash_seed;
    return gf_array_tree_create();
}

static bool operation_load(struct gf_value *draft, uint64_t operation, struct gf_loader *loader)
{
    const struct gf_array array = {.tree = draft->pointer};
    uint64_t index = gf_load_u64(loader);

    if (operation == OP_REMOVE) {
        struct gf_array_range range = {index, gf_load_u64(loader)};

        if (range.last > GF_ARRAY_INDEX_MAX)
            return false;
        gf_array_tree_remove(array.tree, range, loader->pace);
        return true;
    }
    if (operation == OP_APPEND)
        index += gf_array_length(&array);
    return operation <= OP_APPEND && index <= GF_ARRAY_INDEX_MAX &&
           gf_array_tree_put(array.tree, index, gf_load_bytes(loader));
}

static bool long_load(struct gf_value *draft, struct gf_long_string *strings,
                      struct gf_loader *loader)
{
    struct gf_packed_far *far = (void *)strings->block;
    uint64_t index = gf_load_u64(loader);

    if (!far || index > GF_ARRAY_INDEX_MAX)
        return false;
    far->size = strings->size;
    if (!gf_array_tree_put_far(draft->pointer, index, far))
        return false;
    strings->block = NULL;
    return true;
}

static bool draft_finish(struct gf_loader *loader, struct gf_value *draft)
{
    struct gf_array_tree *tree = draft->pointer;

    tree->cursor = gf_load_u64(loader);
    return tree->count > 0;
}

const struct gf_piece_type gf_array_pieces = {
    .attach = attach,
    .save = piece_save,
    .create = draft_create,
    .load = operation_load,
    .finish = draft_finish,
    .load_long = long_load,
    .long_front_size = sizeof(struct gf_packed_far),
};
