/* A big list in pieces, and the patches of its changes. See lists_pieces.h. */
#include "modules/lists/lists_pieces.h"

#include "core/pace.h"

#define SAVED 0            /* index of gf_tap.cursor: elements that the draft has */
#define BLOCKS_PER_BYTE 4u /* a seek passes so many in the time that saving a byte takes */

enum operation {
    OP_PUSH = 1, /* element */
    OP_INSERT,   /* index, element */
    OP_REPLACE,  /* index, element */
    OP_REMOVE,   /* index, count */
};

/* ---- patches --------------------------------------------------------------------------------- */

/* Returns false: the tap is lost. */
static bool element_patch(struct gf_tap *tap, enum operation operation, uint64_t index,
                          struct gf_bytes text)
{
    struct gf_saver *saver = gf_tap_patch(tap, text.size);

    if (!saver)
        return false;
    gf_save_u64(saver, operation);
    gf_save_u64(saver, index);
    gf_save_bytes(saver, text);
    return true;
}

/* An element that is half saved stays the one at the cursor. */
void gf_list_tell_inserted(const struct gf_deque *deque, uint64_t index, struct gf_bytes text)
{
    struct gf_tap *tap = deque->tap;

    if (index < tap->cursor[SAVED] + (tap->long_size > 0) &&
        element_patch(tap, OP_INSERT, index, text))
        tap->cursor[SAVED]++;
}

void gf_list_tell_replaced(const struct gf_deque *deque, uint64_t index, struct gf_bytes text)
{
    struct gf_tap *tap = deque->tap;

    if (index < tap->cursor[SAVED])
        (void)element_patch(tap, OP_REPLACE, index, text);
    else if (index == tap->cursor[SAVED])
        gf_tap_forget_long(tap);
}

/* `cost` is what the patch counts towards the tap's limit. */
static void removal_patch(const struct gf_deque *deque, uint64_t index, uint64_t count, size_t cost)
{
    struct gf_tap *tap = deque->tap;
    struct gf_saver *saver;

    if (index <= tap->cursor[SAVED] && tap->cursor[SAVED] < index + count)
        gf_tap_forget_long(tap);
    saver = deque->tap && index < tap->cursor[SAVED] ? gf_tap_patch(tap, cost) : NULL;
    if (!saver)
        return;
    if (count > tap->cursor[SAVED] - index)
        count = tap->cursor[SAVED] - index;
    gf_save_u64(saver, OP_REMOVE);
    gf_save_u64(saver, index);
    gf_save_u64(saver, count);
    tap->cursor[SAVED] -= count;
}

void gf_list_tell_dropping(const struct gf_deque *deque, uint64_t count, bool front)
{
    if (count > 0)
        removal_patch(deque, front ? 0 : deque->count - count, count, 0);
}

/* Each of these patches costs a seek, so an LREM of very many loses the tap. */
void gf_list_tell_removing(const struct gf_deque *deque, uint32_t block, const uint64_t *marks)
{
    size_t cost = deque->used / BLOCKS_PER_BYTE;
    uint64_t first = 0;

    if (!gf_tap_patch(deque->tap, cost))
        return;
    for (uint32_t before = 0; before < block; before++)
        first += deque->blocks[(deque->head + before) & deque->mask].count;
    for (uint32_t i = gf_deque_run(deque, block)->count; i-- > 0 && deque->tap;) {
        if (marks[i / 64] >> i % 64 & 1)
            removal_patch(deque, first + i, 1, cost);
    }
}

/* ---- saving ---------------------------------------------------------------------------------- */

static void list_attach(void *value, struct gf_tap *tap)
{
    ((struct gf_deque *)value)->tap = tap;
}

/* Returns false: the piece is full, and has only a part of the element. */
static bool element_save(struct gf_tap *tap, struct gf_bytes text, struct gf_saver *saver,
                         size_t end)
{
    if (gf_tap_is_long(tap, text.size))
        return gf_tap_save_long(tap, saver, end, (struct gf_bytes[GF_LONG_STRINGS_MAX]){text});
    gf_save_u64(saver, OP_PUSH);
    gf_save_bytes(saver, text);
    return true;
}

static bool list_save_piece(const struct gf_value *value, struct gf_tap *tap,
                            struct gf_saver *saver, size_t end)
{
    const struct gf_deque *deque = value->pointer;

    if (tap->cursor[SAVED] < deque->count) {
        struct gf_deque_cursor cursor = gf_deque_seek(deque, tap->cursor[SAVED]);
        struct gf_element element;

        end += deque->used / BLOCKS_PER_BYTE; /* or the seeks would take most of the time */
        while (gf_chain_size(saver->chain) < end && gf_deque_read(&cursor, &element) &&
               element_save(tap, gf_element_text(&element), saver, end))
            tap->cursor[SAVED]++;
    }
    gf_save_u64(saver, GF_PIECE_END);
    if (tap->cursor[SAVED] < deque->count)
        return false;
    gf_save_u64(saver, deque->mark);
    return true;
}

/* ---- loading --------------------------------------------------------------------------------- */

static bool elements_remove(struct gf_deque *deque, uint64_t index, struct gf_loader *loader)
{
    uint64_t count = gf_load_u64(loader);
    uint64_t marks[GF_RUN_COUNT_MAX / 64 + 1] = {0};
    struct gf_deque_cursor at;

    if (index >= deque->count || count > deque->count - index)
        return false;
    if (index == 0 || index + count == deque->count) {
        gf_deque_drop(deque, count, index == 0, loader->pace);
        return true;
    }
    at = gf_deque_seek(deque, index);
    marks[at.index / 64] = UINT64_C(1) << at.index % 64;
    gf_deque_remove_marked(deque, at.block, marks);
    return count == 1;
}

static bool operation_load(struct gf_value *draft, uint64_t operation, struct gf_loader *loader)
{
    struct gf_deque *deque = draft->pointer;
    uint64_t index = operation == OP_PUSH ? deque->count : gf_load_u64(loader);
    struct gf_bytes text;
    struct gf_item item;

    if (operation == OP_REMOVE)
        return elements_remove(deque, index, loader);
    text = gf_load_bytes(loader);
    if (!gf_loader_ok(loader) || text.size > UINT32_MAX / 2 || operation > OP_REMOVE)
        return false;
    item = gf_item_of(text);
    if (operation == OP_REPLACE)
        return index < deque->count && gf_deque_replace(deque, index, &item);
    return index <= deque->count && (index == deque->count ? gf_deque_push(deque, &item, false)
                                                           : gf_deque_insert(deque, index, &item));
}

static bool list_load_long(struct gf_value *draft, struct gf_long_string *strings,
                           struct gf_loader *loader)
{
    (void)loader;
    if (!strings->block || strings->size > UINT32_MAX / 2)
        return false;
    gf_deque_push_block(draft->pointer, strings->block, strings->size);
    strings->block = NULL;
    return true;
}

static void *list_create_draft(uint64_t hash_seed)
{
    (void)hash_seed;
    return gf_deque_create();
}

static bool list_finish(struct gf_loader *loader, struct gf_value *draft)
{
    struct gf_deque *deque = draft->pointer;

    deque->mark = gf_load_u64(loader) != 0;
    return deque->count > 0;
}

const struct gf_piece_type gf_list_pieces = {
    .attach = list_attach,
    .save = list_save_piece,
    .create = list_create_draft,
    .load = operation_load,
    .finish = list_finish,
    .load_long = list_load_long,
    .long_front_size = sizeof(struct gf_run) + GF_RUN_HEAD_SIZE_MAX,
    .long_back_size = GF_RUN_ENTRY_SLACK - GF_RUN_HEAD_SIZE_MAX,
};
