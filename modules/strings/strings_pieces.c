/* A long string in pieces (modules/keyspace/pieces.h), and the patches of its changes. */
#include "core/alloc.h"
#include "modules/keyspace/pieces.h"
#include "modules/strings/strings.h"

#define SAVED 0      /* index of gf_tap.cursor: bytes that the draft has */
#define SLACK_PART 8 /* a draft that grows gets room for so much more */

enum operation {
    OP_RESERVE = 1, /* size            room for so many bytes */
    OP_WRITE,       /* offset, bytes   over those that the draft has, or right behind them */
};

static void write_save(struct gf_saver *saver, const char *data, size_t offset, size_t size)
{
    gf_save_u64(saver, OP_WRITE);
    gf_save_u64(saver, offset);
    gf_save_bytes(saver, (struct gf_bytes){.data = data + offset, .size = size});
}

char *gf_string_edit(struct gf_exec *x, struct gf_bytes key, struct gf_object *object, size_t size)
{
    char *data;

    if (GF_LIKELY(!object || !gf_tap_of(x->keyspace, object)))
        return gf_string_make_raw(x, key, object, size);
    if ((size > gf_object_bytes(object).size && !gf_exec_has_room(x, size)) ||
        !gf_keyspace_grow_tapped(x->keyspace, x->key_hash, object, size, &data)) {
        gf_reply_error(x->reply, GF_MSG_OOM);
        return NULL;
    }
    x->changed = true;
    return data;
}

void gf_string_edited(struct gf_exec *x, struct gf_bytes key, const char *data, size_t offset,
                      size_t size)
{
    struct gf_tap *tap = gf_keyspace_tap(x->keyspace);
    struct gf_saver *saver;

    if (GF_LIKELY(!tap) || !gf_bytes_equal(tap->key, key) || offset >= tap->cursor[SAVED])
        return;
    if (size > tap->cursor[SAVED] - offset)
        size = tap->cursor[SAVED] - offset;
    saver = gf_tap_patch(tap, size);
    if (saver)
        write_save(saver, data, offset, size);
}

static bool string_save_piece(const struct gf_value *value, struct gf_tap *tap,
                              struct gf_saver *saver, size_t end)
{
    struct gf_bytes bytes = value->bytes;
    size_t size = end - gf_chain_size(saver->chain);

    if (size > bytes.size - tap->cursor[SAVED])
        size = bytes.size - tap->cursor[SAVED];
    gf_save_u64(saver, OP_RESERVE);
    gf_save_u64(saver, bytes.size);
    write_save(saver, bytes.data, tap->cursor[SAVED], size);
    gf_save_u64(saver, GF_PIECE_END);
    tap->cursor[SAVED] += size;
    return tap->cursor[SAVED] == bytes.size;
}

static bool reserve_load(struct gf_loader *loader, struct gf_bytes *draft)
{
    uint64_t size = gf_load_u64(loader);
    char *data = (char *)draft->data;

    if (size > UINT32_MAX)
        return false;
    if (!data)
        data = gf_alloc_try(GF_MEMORY_DATA, size);
    else if (size > gf_alloc_size(data))
        data = gf_realloc_zero_try(GF_MEMORY_DATA, data, draft->size, size + size / SLACK_PART);
    if (data)
        draft->data = data;
    return data != NULL;
}

static bool write_load(struct gf_loader *loader, struct gf_bytes *draft)
{
    uint64_t offset = gf_load_u64(loader);
    struct gf_bytes bytes = gf_load_bytes(loader);

    if (!gf_loader_ok(loader) || !draft->data || offset > draft->size ||
        bytes.size > gf_alloc_size(draft->data) - offset)
        return false;
    gf_pace_copy(loader->pace, (char *)draft->data + offset, bytes);
    if (offset + bytes.size > draft->size)
        draft->size = offset + bytes.size;
    return true;
}

static bool operation_load(struct gf_value *draft, uint64_t operation, struct gf_loader *loader)
{
    if (operation == OP_RESERVE)
        return reserve_load(loader, &draft->bytes);
    return operation == OP_WRITE && write_load(loader, &draft->bytes);
}

static bool string_finish(struct gf_loader *loader, struct gf_value *draft)
{
    (void)loader;
    draft->encoding = GF_STRING_RAW;
    return true;
}

const struct gf_piece_type gf_string_pieces = {
    .save = string_save_piece,
    .load = operation_load,
    .finish = string_finish,
};
