/* A stream in pieces, and the patches of its changes. See stream_pieces.h. */
#include "modules/streams/stream_pieces.h"

#include "core/alloc.h"
#include "core/pace.h"
#include "modules/streams/stream_paging.h"
#include "modules/streams/stream_save.h"

enum operation {
    OP_BLOCK = 1,     /* block                behind the others */
    OP_FIRST_BLOCK,   /* block                in the place of the first; or a gap in front of it */
    OP_DROP_BELOW,    /* id                   the blocks that begin below it go */
    OP_DROP_FROM,     /* id                   ... or those that do not */
    OP_REMOVE,        /* id */
    OP_PENDING,       /* group, id, consumer, when, how often */
    OP_ACKNOWLEDGE,   /* group, id */
    OP_DROP_CONSUMER, /* group, consumer */
    OP_DROP_GROUP,    /* group */
    OP_RELEASED,      /* group, id, rank, how often */
    OP_RECEIPT,       /* receipt */
    OP_DROP_RECEIPT,  /* age */
};

/* The draft has the blocks that begin below this id. */
static struct gf_id cursor_of(const struct gf_tap *tap)
{
    return (struct gf_id){.ms = tap->cursor[0], .seq = tap->cursor[1]};
}

static void cursor_set(struct gf_tap *tap, struct gf_id id)
{
    tap->cursor[0] = id.ms;
    tap->cursor[1] = id.seq;
}

static bool is_saved(const struct gf_tap *tap, struct gf_id id)
{
    return gf_id_compare(id, cursor_of(tap)) < 0;
}

/* The cursor has to get behind a long block. */
static bool is_long(const struct gf_tap *tap, const struct gf_stream_slot *slot)
{
    return gf_tap_is_long(tap, gf_stream_slot_size(slot) - sizeof(*slot->block)) &&
           gf_id_compare(gf_stream_slot_last(slot), GF_ID_MAX) < 0;
}

static struct gf_id id_behind(const struct gf_stream_slot *slot)
{
    struct gf_id id = gf_stream_slot_last(slot);

    (void)gf_id_next(&id);
    return id;
}

static void id_operation_save(struct gf_saver *saver, enum operation operation, struct gf_id id)
{
    gf_save_u64(saver, operation);
    gf_stream_save_id(saver, id);
}

static void group_operation_save(struct gf_saver *saver, enum operation operation,
                                 const struct gf_stream_group *group)
{
    gf_save_u64(saver, operation);
    gf_save_bytes(saver, gf_stream_group_name(group));
}

static void pending_save(struct gf_saver *saver, const struct gf_stream_group *group,
                         const struct gf_stream_pending *pending)
{
    bool is_released = gf_stream_pending_is_released(group, pending);

    group_operation_save(saver, is_released ? OP_RELEASED : OP_PENDING, group);
    gf_stream_save_id(saver, pending->id);
    if (!is_released)
        gf_save_bytes(saver, gf_stream_consumer_name(pending->consumer));
    gf_save_u64(saver, pending->delivery_ms);
    gf_save_u64(saver, pending->deliveries);
}

static void receipt_save(struct gf_saver *saver, const struct gf_stream_receipt *receipt)
{
    gf_save_u64(saver, OP_RECEIPT);
    gf_stream_save_receipt(receipt, saver);
}

/* ---- patches --------------------------------------------------------------------------------- */

/* The block that XADD changes or makes begins at this id, or above it. */
static struct gf_id appended_from(const struct gf_stream *stream)
{
    const struct gf_stream_slot *last = gf_id_tree_last(&stream->blocks);
    const struct gf_stream_block *block = last ? gf_stream_slot_read(stream, last) : NULL;

    if (!last)
        return GF_ID_MIN;
    if (block->used >= GF_STREAM_BLOCK_BYTES_MAX && !block->tail_removed)
        return id_behind(last);
    return last->first;
}

/* The last block may have been saved: it is long, or XDEL has made it the last one. */
void gf_stream_tell_appending(const struct gf_stream *stream)
{
    struct gf_id first = appended_from(stream);
    struct gf_saver *saver;

    if (!is_saved(stream->tap, first)) {
        if (gf_id_compare(first, cursor_of(stream->tap)) == 0)
            gf_tap_forget_long(stream->tap);
        return;
    }
    saver = gf_tap_patch(stream->tap, 0);
    if (!saver)
        return;
    id_operation_save(saver, OP_DROP_FROM, first);
    cursor_set(stream->tap, first);
}

void gf_stream_tell_shifting(const struct gf_stream *stream)
{
    if (is_long(stream->tap, gf_id_tree_first(&stream->blocks)))
        gf_stream_tell_removed(stream, gf_stream_first_id(stream));
}

void gf_stream_tell_block_going(const struct gf_stream *stream, const struct gf_stream_slot *slot)
{
    if (gf_id_compare(slot->first, cursor_of(stream->tap)) == 0)
        gf_tap_forget_long(stream->tap);
}

void gf_stream_tell_removed(const struct gf_stream *stream, struct gf_id id)
{
    struct gf_tap *tap = stream->tap;
    const struct gf_stream_slot *next =
        gf_id_cursor_at(&stream->blocks, gf_id_tree_seek(&stream->blocks, cursor_of(tap)));
    struct gf_saver *saver;

    if (!is_saved(tap, id)) {
        if (next && gf_id_compare(id, gf_stream_slot_last(next)) <= 0)
            gf_tap_forget_long(tap);
        return;
    }
    saver = gf_tap_patch(tap, 0);
    if (saver)
        id_operation_save(saver, OP_REMOVE, id);
}

/* NULL: the draft is not affected. */
static struct gf_saver *pending_patch(const struct gf_stream_group *group, struct gf_id id,
                                      size_t size)
{
    if (!group->tap || (!group->is_saved && gf_id_compare(id, group->unsaved_id) >= 0))
        return NULL;
    return gf_tap_patch(group->tap, group->name_size + sizeof(id) + size);
}

void gf_stream_tell_delivered(const struct gf_stream_group *group,
                              const struct gf_stream_pending *pending)
{
    struct gf_saver *saver = pending_patch(group, pending->id, pending->consumer->name_size);

    if (saver)
        pending_save(saver, group, pending);
}

void gf_stream_tell_acknowledged(const struct gf_stream_group *group, struct gf_id id)
{
    struct gf_saver *saver = pending_patch(group, id, 0);

    if (!saver)
        return;
    group_operation_save(saver, OP_ACKNOWLEDGE, group);
    gf_stream_save_id(saver, id);
}

void gf_stream_tell_consumer_going(const struct gf_stream_group *group,
                                   const struct gf_stream_consumer *consumer)
{
    struct gf_saver *saver = gf_tap_patch(group->tap, group->name_size + consumer->name_size);

    if (!saver)
        return;
    group_operation_save(saver, OP_DROP_CONSUMER, group);
    gf_save_bytes(saver, gf_stream_consumer_name(consumer));
}

void gf_stream_tell_group_going(const struct gf_stream_group *group)
{
    struct gf_saver *saver = gf_tap_patch(group->tap, group->name_size);

    if (saver)
        group_operation_save(saver, OP_DROP_GROUP, group);
}

/* NULL: the draft is not affected. */
static struct gf_saver *receipt_patch(const struct gf_stream *stream, struct gf_id age, size_t size)
{
    if (!stream->tap || gf_id_compare(age, stream->idmp->unsaved_age) >= 0)
        return NULL;
    return gf_tap_patch(stream->tap, sizeof(age) + size);
}

void gf_stream_tell_receipt(const struct gf_stream *stream, const struct gf_stream_receipt *receipt)
{
    struct gf_saver *saver = receipt_patch(stream, gf_stream_receipt_age(receipt),
                                           receipt->producer.size + receipt->iid.size);

    if (saver)
        receipt_save(saver, receipt);
}

void gf_stream_tell_receipt_going(const struct gf_stream *stream,
                                  const struct gf_stream_receipt *receipt)
{
    struct gf_saver *saver = receipt_patch(stream, gf_stream_receipt_age(receipt), 0);

    if (saver)
        id_operation_save(saver, OP_DROP_RECEIPT, gf_stream_receipt_age(receipt));
}

/* ---- saving ---------------------------------------------------------------------------------- */

static void stream_attach(void *value, struct gf_tap *tap)
{
    struct gf_stream *stream = value;

    stream->tap = tap;
    if (stream->idmp)
        stream->idmp->unsaved_age = GF_ID_MIN;
    for (uint32_t i = 0; i < stream->groups_count; i++) {
        stream->groups[i]->tap = tap;
        stream->groups[i]->unsaved_id = GF_ID_MIN;
        stream->groups[i]->is_saved = false;
    }
}

/* Returns false: the piece is full, and has only a part of the block. */
static bool block_save(const struct gf_stream *stream, const struct gf_stream_slot *slot,
                       struct gf_saver *saver, size_t end)
{
    const struct gf_stream_block *block = gf_stream_slot_read(stream, slot);
    struct gf_bytes data[GF_LONG_STRINGS_MAX] = {{.data = block->data, .size = block->used}};

    if (!is_long(stream->tap, slot)) {
        gf_save_u64(saver, OP_BLOCK);
        gf_stream_save_block(stream, slot, saver);
        return true;
    }
    if (!gf_tap_save_long(stream->tap, saver, end, data))
        return false;
    gf_stream_save_long_block(slot->first, block, saver);
    return true;
}

/* Returns whether the draft has all blocks but a last one that is not long. */
static bool blocks_save(const struct gf_stream *stream, struct gf_saver *saver, size_t end)
{
    struct gf_tap *tap = stream->tap;
    const struct gf_stream_slot *last = gf_id_tree_last(&stream->blocks);
    struct gf_id_cursor cursor = gf_id_tree_seek(&stream->blocks, cursor_of(tap));
    const struct gf_stream_slot *slot;

    while ((slot = gf_id_cursor_at(&stream->blocks, cursor)) &&
           (slot != last || is_long(tap, slot))) {
        cursor_set(tap, slot->first);
        if (gf_chain_size(saver->chain) >= end || !block_save(stream, slot, saver, end))
            return false;
        cursor_set(tap, id_behind(slot));
        gf_id_cursor_next(&cursor);
    }
    return true;
}

/* Returns whether the draft has all that is pending in the group. */
static bool group_save(struct gf_stream_group *group, struct gf_saver *saver, size_t end)
{
    struct gf_id_cursor cursor = gf_id_tree_seek(&group->pending, group->unsaved_id);
    const struct gf_stream_pending *pending;

    while ((pending = gf_id_cursor_at(&group->pending, cursor)) != NULL) {
        group->unsaved_id = pending->id;
        if (gf_chain_size(saver->chain) >= end)
            return false;
        pending_save(saver, group, pending);
        gf_id_cursor_next(&cursor);
    }
    group->is_saved = true;
    return true;
}

/* Returns whether the draft has all receipts. No piece follows then. */
static bool receipts_save(struct gf_stream_idmp *idmp, struct gf_saver *saver, size_t end)
{
    struct gf_id_cursor cursor = gf_id_tree_seek(&idmp->by_age, idmp->unsaved_age);
    const struct gf_stream_receipt *receipt;

    while ((receipt = gf_stream_receipt_next(&idmp->by_age, &cursor)) != NULL) {
        idmp->unsaved_age = gf_stream_receipt_age(receipt);
        if (gf_chain_size(saver->chain) >= end)
            return false;
        receipt_save(saver, receipt);
    }
    return true;
}

static void ends_save(const struct gf_stream *stream, struct gf_saver *saver)
{
    const struct gf_stream_slot *first = gf_id_tree_first(&stream->blocks);
    const struct gf_stream_slot *last = gf_id_tree_last(&stream->blocks);

    if (first && is_saved(stream->tap, first->first) && !is_long(stream->tap, first)) {
        gf_save_u64(saver, OP_FIRST_BLOCK);
        gf_stream_save_block(stream, first, saver);
    }
    if (last && !is_saved(stream->tap, last->first)) {
        gf_save_u64(saver, OP_BLOCK);
        gf_stream_save_block(stream, last, saver);
    }
}

static bool stream_save_piece(const struct gf_value *value, struct gf_tap *tap,
                              struct gf_saver *saver, size_t end)
{
    const struct gf_stream *stream = value->pointer;
    const struct gf_stream_slot *first = gf_id_tree_first(&stream->blocks);
    bool is_last = blocks_save(stream, saver, end);

    (void)tap; /* the stream's */
    for (uint32_t i = 0; is_last && i < stream->groups_count; i++)
        is_last = stream->groups[i]->is_saved || group_save(stream->groups[i], saver, end);
    if (is_last && stream->idmp)
        is_last = receipts_save(stream->idmp, saver, end);
    id_operation_save(saver, OP_DROP_BELOW, first ? first->first : GF_ID_MAX);
    if (is_last)
        ends_save(stream, saver);
    gf_save_u64(saver, GF_PIECE_END);
    if (!is_last)
        return false;
    gf_stream_save_head(stream, saver);
    gf_save_u64(saver, stream->groups_count);
    for (uint32_t i = 0; i < stream->groups_count; i++)
        gf_stream_save_group_head(stream->groups[i], saver);
    if (stream->idmp)
        gf_stream_save_idmp_head(stream, saver);
    return true;
}

/* ---- loading --------------------------------------------------------------------------------- */

static bool first_block_load(struct gf_stream *stream, struct gf_loader *loader)
{
    struct gf_stream_slot *slot = gf_id_tree_first(&stream->blocks);
    struct gf_id first;
    struct gf_stream_block *block = gf_stream_load_block(loader, NULL, GF_ID_MIN, &first);
    bool is_gap = block && (!slot || gf_id_compare(block->last, slot->first) < 0);

    if (!block || (!is_gap && (gf_id_compare(slot->first, first) != 0 ||
                               gf_id_compare(gf_stream_slot_last(slot), block->last) != 0))) {
        gf_free(GF_MEMORY_DATA, block);
        return false;
    }
    if (!is_gap) {
        stream->length -= gf_stream_slot_live(slot);
        gf_stream_slot_drop(stream, slot);
    }
    gf_stream_slot_add(stream, first, block);
    stream->length += block->live;
    return true;
}

static void blocks_drop(struct gf_stream *stream, bool below, struct gf_loader *loader)
{
    struct gf_id id = gf_stream_load_id(loader);
    struct gf_stream_slot *slot;

    while ((slot = below ? gf_id_tree_first(&stream->blocks) : gf_id_tree_last(&stream->blocks)) &&
           (gf_id_compare(slot->first, id) < 0) == below) {
        stream->length -= gf_stream_slot_live(slot);
        gf_stream_slot_drop(stream, slot);
        gf_pace_step(loader->pace, 1);
    }
}

/* A group comes into the draft when it is first named. NULL: no memory. */
static struct gf_stream_group *group_load(struct gf_stream *stream, struct gf_loader *loader)
{
    struct gf_bytes name = gf_load_bytes(loader);
    struct gf_stream_group *group;

    if (!gf_loader_ok(loader))
        return NULL;
    group = gf_stream_group_find(stream, name);
    return group ? group : gf_stream_group_add(stream, name);
}

/* So does a consumer. */
static struct gf_stream_consumer *consumer_load(struct gf_stream_group *group,
                                                struct gf_loader *loader)
{
    struct gf_bytes name = gf_load_bytes(loader);
    struct gf_stream_consumer *consumer;

    if (!gf_loader_ok(loader))
        return NULL;
    consumer = gf_stream_consumer_find(group, name);
    return consumer ? consumer : gf_stream_consumer_add(group, name, 0);
}

static bool pending_load(struct gf_stream_group *group, bool is_released, struct gf_loader *loader)
{
    struct gf_stream_pending pending = {.id = gf_stream_load_id(loader)};

    pending.consumer = is_released ? group->nobody : consumer_load(group, loader);
    if (!pending.consumer)
        return false;
    pending.delivery_ms = gf_load_u64(loader);
    pending.deliveries = gf_load_u64(loader);
    gf_stream_pending_put(group, pending);
    return true;
}

static bool group_operation_load(struct gf_stream *stream, uint64_t operation,
                                 struct gf_loader *loader)
{
    struct gf_stream_group *group = group_load(stream, loader);
    struct gf_stream_consumer *consumer;

    if (!group)
        return false;
    switch (operation) {
    case OP_PENDING:
    case OP_RELEASED:
        return pending_load(group, operation == OP_RELEASED, loader);
    case OP_ACKNOWLEDGE:
        (void)gf_stream_pending_remove(group, gf_stream_load_id(loader));
        return true;
    case OP_DROP_CONSUMER:
        consumer = consumer_load(group, loader);
        if (consumer)
            gf_stream_consumer_remove(group, consumer, loader->pace);
        return consumer != NULL;
    case OP_DROP_GROUP:
        gf_stream_destroy(gf_stream_group_remove(stream, group));
        return true;
    default:
        return false;
    }
}

static bool operation_load(struct gf_value *draft, uint64_t operation, struct gf_loader *loader)
{
    struct gf_stream *stream = draft->pointer;

    switch (operation) {
    case OP_BLOCK:
        return gf_stream_load_last_block(stream, loader, NULL);
    case OP_FIRST_BLOCK:
        return first_block_load(stream, loader);
    case OP_DROP_BELOW:
    case OP_DROP_FROM:
        blocks_drop(stream, operation == OP_DROP_BELOW, loader);
        return true;
    case OP_RECEIPT:
        return gf_stream_load_receipt(stream, loader);
    case OP_DROP_RECEIPT:
        gf_stream_receipt_remove(stream, gf_stream_load_id(loader));
        return true;
    case OP_REMOVE:
        (void)gf_stream_remove(stream, gf_stream_load_id(loader));
        return true;
    default:
        return group_operation_load(stream, operation, loader);
    }
}

static bool stream_load_long(struct gf_value *draft, struct gf_long_string *strings,
                             struct gf_loader *loader)
{
    return gf_stream_load_last_block(draft->pointer, loader, strings);
}

static void *stream_create_draft(uint64_t hash_seed)
{
    (void)hash_seed;
    return gf_stream_create();
}

static bool group_head_load(struct gf_stream *stream, struct gf_loader *loader)
{
    struct gf_stream_group *group = group_load(stream, loader);

    if (!group)
        return false;
    group->last_id = gf_stream_load_id(loader);
    group->entries_read = gf_load_i64(loader);
    for (uint64_t left = gf_load_count(loader, 1); left > 0; left--) {
        struct gf_stream_consumer *consumer = consumer_load(group, loader);

        if (!consumer)
            return false;
        consumer->seen_ms = gf_load_u64(loader);
        consumer->active_ms = gf_load_i64(loader);
    }
    return true;
}

static bool stream_finish(struct gf_loader *loader, struct gf_value *draft)
{
    struct gf_stream *stream = draft->pointer;

    gf_stream_load_head(stream, loader);
    for (uint64_t left = gf_load_count(loader, 1); left > 0; left--) {
        if (!group_head_load(stream, loader))
            return false;
    }
    return gf_stream_head_fits(stream) &&
           (gf_loader_left(loader) == 0 || gf_stream_load_idmp_head(stream, loader));
}

const struct gf_piece_type gf_stream_pieces = {
    .attach = stream_attach,
    .save = stream_save_piece,
    .create = stream_create_draft,
    .load = operation_load,
    .finish = stream_finish,
    .load_long = stream_load_long,
    .long_front_size = offsetof(struct gf_stream_block, data),
};
