/* The nodes, groups and consumers of a stream. */
#include "protocol/rdb/stream_reader.h"

#include <stdlib.h>

#include "core/alloc.h"
#include "protocol/rdb/packed.h"

#define ID_SIZE 16
#define PENDING_SIZE (ID_SIZE + 8 + 1) /* at least */

struct stream {
    struct gf_rdb_reader *reader;
    struct gf_rdb_cursor *cursor; /* the reader's */
    const struct gf_rdb_stream_visitor *visitor;
    void *context;
    struct gf_rdb_entry entry; /* being read; owned */
    struct gf_rdb_id first;    /* of the entries so far */
    struct gf_rdb_id last;
    uint64_t entries;
    struct gf_rdb_stream_state state;
};

/* 16 bytes, high ones first. */
static struct gf_rdb_id id_read_high(struct gf_rdb_cursor *cursor)
{
    uint64_t ms = gf_rdb_read_number_high(cursor, 8);

    return (struct gf_rdb_id){.ms = ms, .sequence = gf_rdb_read_number_high(cursor, 8)};
}

static struct gf_rdb_id id_read(struct gf_rdb_cursor *cursor)
{
    uint64_t ms = gf_rdb_read_length(cursor);

    return (struct gf_rdb_id){.ms = ms, .sequence = gf_rdb_read_length(cursor)};
}

/* ---- entries ------------------------------------------------------------------------------- */

/* A listpack of entries. The fields of the first one stand in front, for others to share. */
struct node {
    struct gf_rdb_packed packed;
    struct gf_rdb_packed names; /* in front of those fields */
    int64_t names_count;
    struct gf_rdb_id first; /* ids are counted from here */
};

/* Make room for an entry of `fields` pairs, if the rest of the node can hold so many. */
static void entry_begin(struct stream *stream, struct node *node, struct gf_rdb_id id,
                        int64_t fields)
{
    struct gf_rdb_cursor *block = &node->packed.cursor;

    if (fields <= 0 || fields > INT32_MAX || fields > (block->end - block->at) / 2)
        gf_rdb_fail(block, "an entry of a stream with a wrong number of fields");
    else if (2 * (uint64_t)fields * GF_RDB_ENTRY_WORD_SIZE > stream->cursor->room_max ||
             !gf_rdb_entry_begin(&stream->entry, id, 2 * (uint32_t)fields))
        gf_rdb_fail(block, "no memory for an entry of a stream");
}

static void word_read(struct stream *stream, struct node *node, struct gf_rdb_packed *from)
{
    struct gf_bytes word;

    if (gf_rdb_packed_next(from, &word))
        gf_rdb_entry_add(&stream->entry, word);
    else
        gf_rdb_fail(&node->packed.cursor, "an entry of a stream that ends too early");
}

static void entry_give(struct stream *stream, struct node *node)
{
    if (gf_rdb_id_compare(stream->entry.id, stream->last) <= 0)
        gf_rdb_fail(&node->packed.cursor, "entries of a stream that are in no order");
    if (!gf_rdb_ok(&node->packed.cursor))
        return;
    stream->last = stream->entry.id;
    if (stream->entries++ == 0)
        stream->first = stream->last;
    stream->visitor->entry(stream->context, &stream->entry);
}

static void entry_read(struct stream *stream, struct node *node)
{
    struct gf_rdb_packed *packed = &node->packed;
    struct gf_rdb_packed names = node->names;
    int64_t flags = gf_rdb_packed_number(packed);
    bool is_shared = flags & GF_RDB_ENTRY_SAME_FIELDS;
    struct gf_rdb_id id = node->first;
    int64_t fields;

    id.ms += (uint64_t)gf_rdb_packed_number(packed);
    id.sequence += (uint64_t)gf_rdb_packed_number(packed);
    fields = is_shared ? node->names_count : gf_rdb_packed_number(packed);
    entry_begin(stream, node, id, fields);
    for (; fields > 0 && gf_rdb_ok(&packed->cursor); fields--) {
        word_read(stream, node, is_shared ? &names : packed);
        word_read(stream, node, packed);
    }
    (void)gf_rdb_packed_number(packed); /* how many elements it has: for reading backwards */
    if (!(flags & GF_RDB_ENTRY_DELETED))
        entry_give(stream, node);
}

static void node_read(struct stream *stream)
{
    struct gf_rdb_cursor *cursor = stream->cursor;
    uint64_t offset = gf_rdb_offset(cursor);
    struct gf_rdb_cursor id_cursor;
    struct node node;
    struct gf_bytes name;
    uint64_t entries; /* the sum of two untrusted numbers: it may wrap */

    gf_rdb_cursor_init(&id_cursor, gf_rdb_read_string(cursor, &stream->reader->text_room));
    node.first = id_read_high(&id_cursor);
    gf_rdb_fail_inside(cursor, offset, id_cursor.problem);
    gf_rdb_packed_read(&node.packed, GF_RDB_PACKED_LISTPACK, cursor, &stream->reader->block_room);
    entries = (uint64_t)gf_rdb_packed_number(&node.packed);
    entries += (uint64_t)gf_rdb_packed_number(&node.packed); /* deleted */
    node.names_count = gf_rdb_packed_number(&node.packed);
    node.names = node.packed;
    for (int64_t i = 0; i < node.names_count && gf_rdb_packed_next(&node.packed, &name); i++)
        continue;
    (void)gf_rdb_packed_number(&node.packed); /* ends the fields */
    if (stream->visitor->node)
        stream->visitor->node(stream->context);
    for (; entries > 0 && gf_rdb_ok(&node.packed.cursor) && gf_rdb_ok(cursor); entries--)
        entry_read(stream, &node);
    if (gf_rdb_packed_next(&node.packed, &name))
        gf_rdb_fail(&node.packed.cursor, "a node of a stream with more entries than it says");
    gf_rdb_fail_inside(cursor, offset, node.packed.cursor.problem);
}

static void nodes_read(struct stream *stream)
{
    struct gf_rdb_cursor *cursor = stream->cursor;

    for (uint64_t left = gf_rdb_read_count(cursor, 2); left > 0 && gf_rdb_ok(cursor); left--) {
        if (stream->visitor->entry) {
            node_read(stream);
        } else {
            gf_rdb_skip_string(cursor); /* the first id */
            gf_rdb_skip_string(cursor); /* and the listpack */
        }
    }
}

/* ---- groups -------------------------------------------------------------------------------- */

struct pending_item {
    struct gf_rdb_pending pending;
    bool has_consumer;
};

/* What is pending in one group, by ascending id. */
struct pending_list {
    struct pending_item *items; /* owned */
    uint64_t count;
};

static struct pending_list pending_read(struct gf_rdb_cursor *cursor)
{
    struct pending_list list = {.count = gf_rdb_read_count(cursor, PENDING_SIZE)};

    list.items = gf_alloc_try(GF_MEMORY_OTHER, list.count * sizeof(*list.items));
    if (list.items == NULL)
        gf_rdb_fail(cursor, "no memory for what is pending");
    for (uint64_t i = 0; i < list.count && gf_rdb_ok(cursor); i++) {
        struct gf_rdb_pending pending = {.id = id_read_high(cursor)};

        pending.delivered_ms = gf_rdb_read_number(cursor, 8);
        pending.deliveries = gf_rdb_read_length(cursor);
        if (i > 0 && gf_rdb_id_compare(list.items[i - 1].pending.id, pending.id) >= 0)
            gf_rdb_fail(cursor, "pending entries that are in no order");
        list.items[i] = (struct pending_item){.pending = pending};
    }
    return list;
}

static int pending_order(const void *id, const void *item)
{
    return gf_rdb_id_compare(*(const struct gf_rdb_id *)id,
                             ((const struct pending_item *)item)->pending.id);
}

static void pending_give(struct stream *stream, struct gf_bytes consumer, struct pending_item *item)
{
    item->has_consumer = true;
    if (stream->visitor->pending)
        stream->visitor->pending(stream->context, consumer, &item->pending);
}

static void consumer_read(struct stream *stream, const struct pending_list *list)
{
    struct gf_rdb_cursor *cursor = stream->cursor;
    struct gf_rdb_consumer consumer;

    consumer.name = gf_rdb_read_string(cursor, &stream->reader->text_room);
    consumer.seen_ms = gf_rdb_read_number(cursor, 8);
    consumer.active_ms = (int64_t)consumer.seen_ms;
    if (stream->reader->type >= GF_RDB_STREAM_3)
        consumer.active_ms = (int64_t)gf_rdb_read_number(cursor, 8);
    if (stream->visitor->consumer && gf_rdb_ok(cursor))
        stream->visitor->consumer(stream->context, &consumer);
    for (uint64_t left = gf_rdb_read_count(cursor, ID_SIZE); left > 0 && gf_rdb_ok(cursor);
         left--) {
        struct gf_rdb_id id = id_read_high(cursor);
        struct pending_item *item =
            bsearch(&id, list->items, list->count, sizeof(*item), pending_order);

        if (item == NULL || item->has_consumer)
            gf_rdb_fail(cursor, "a consumer has an entry that is not pending for it");
        else
            pending_give(stream, consumer.name, item);
        gf_pace_step(cursor->pace, 1);
    }
}

static void released_give(struct stream *stream, const struct pending_list *list,
                          struct gf_rdb_id id)
{
    struct pending_item *item =
        bsearch(&id, list->items, list->count, sizeof(*item), pending_order);

    if (item && !item->has_consumer && stream->visitor->released) {
        item->has_consumer = true;
        stream->visitor->released(stream->context, &item->pending);
    }
    gf_pace_step(stream->cursor->pace, 1);
}

/* The pending entries that no consumer has. Their list says only in which order XNACK came. */
static void released_read(struct stream *stream, const struct pending_list *list)
{
    struct gf_rdb_cursor *cursor = stream->cursor;
    uint64_t left =
        stream->reader->type >= GF_RDB_STREAM_5 ? gf_rdb_read_count(cursor, ID_SIZE) : 0;

    for (; left > 0 && gf_rdb_ok(cursor); left--)
        released_give(stream, list, id_read_high(cursor));
    for (uint64_t i = 0; i < list->count && gf_rdb_ok(cursor); i++) {
        if (!list->items[i].has_consumer)
            pending_give(stream, GF_BYTES(""), &list->items[i]);
        gf_pace_step(cursor->pace, 1);
    }
}

/* How many entries a group has read, up to `last`. Before STREAM_2 this was not counted: it is
 * known only at either end of the stream. */
static int64_t entries_read(struct stream *stream, struct gf_rdb_id last)
{
    if (stream->reader->type >= GF_RDB_STREAM_2)
        return (int64_t)gf_rdb_read_length(stream->cursor);
    if (gf_rdb_id_compare(last, stream->state.last) == 0)
        return (int64_t)stream->entries;
    if (gf_rdb_id_compare(last, stream->first) <= 0)
        return gf_rdb_id_compare(last, stream->first) == 0;
    return -1;
}

static void group_read(struct stream *stream)
{
    struct gf_rdb_cursor *cursor = stream->cursor;
    struct gf_rdb_group group;
    struct pending_list list;

    group.name = gf_rdb_read_string(cursor, &stream->reader->block_room);
    group.last = id_read(cursor);
    group.entries_read = entries_read(stream, group.last);
    if (stream->visitor->group && gf_rdb_ok(cursor))
        stream->visitor->group(stream->context, &group);
    list = pending_read(cursor);
    for (uint64_t left = gf_rdb_read_count(cursor, 1); left > 0 && gf_rdb_ok(cursor); left--)
        consumer_read(stream, &list);
    released_read(stream, &list);
    gf_free(GF_MEMORY_OTHER, list.items);
}

/* ---- the whole ----------------------------------------------------------------------------- */

static void state_read(struct stream *stream)
{
    struct gf_rdb_cursor *cursor = stream->cursor;
    struct gf_rdb_stream_state *state = &stream->state;

    state->length = gf_rdb_read_length(cursor);
    state->added = state->length;
    state->last = id_read(cursor);
    if (stream->reader->type >= GF_RDB_STREAM_2) {
        (void)id_read(cursor); /* the first: the entries tell */
        state->deleted = id_read(cursor);
        state->added = gf_rdb_read_length(cursor);
    }
    if (stream->visitor->state && gf_rdb_ok(cursor))
        stream->visitor->state(stream->context, state);
}

void gf_rdb_producers_read(struct gf_rdb_reader *reader,
                           const struct gf_rdb_stream_visitor *visitor, void *context)
{
    struct gf_rdb_cursor *cursor = &reader->cursor;
    struct gf_rdb_idmp idmp;

    idmp.duration_s = gf_rdb_read_length(cursor);
    idmp.maxsize = gf_rdb_read_length(cursor);
    for (uint64_t left = gf_rdb_read_count(cursor, 2); left > 0 && gf_rdb_ok(cursor); left--) {
        struct gf_bytes producer = gf_rdb_read_string(cursor, &reader->block_room);

        for (uint64_t ids = gf_rdb_read_count(cursor, 3); ids > 0 && gf_rdb_ok(cursor); ids--) {
            struct gf_bytes iid = gf_rdb_read_string(cursor, &reader->text_room);
            struct gf_rdb_id entry = id_read(cursor);

            if (visitor->iid && gf_rdb_ok(cursor))
                visitor->iid(context, producer, iid, entry);
        }
    }
    idmp.added = gf_rdb_read_length(cursor);
    idmp.duplicates = gf_rdb_read_length(cursor);
    if (visitor->idmp && gf_rdb_ok(cursor))
        visitor->idmp(context, &idmp);
}

void gf_rdb_stream_read(struct gf_rdb_reader *reader, const struct gf_rdb_stream_visitor *visitor,
                        void *context)
{
    struct gf_rdb_cursor *cursor = &reader->cursor;
    struct stream stream = {
        .reader = reader, .cursor = cursor, .visitor = visitor, .context = context};

    nodes_read(&stream);
    gf_rdb_entry_deinit(&stream.entry);
    state_read(&stream);
    for (uint64_t left = gf_rdb_read_count(cursor, 1); left > 0 && gf_rdb_ok(cursor); left--)
        group_read(&stream);
    if (reader->type >= GF_RDB_STREAM_4)
        gf_rdb_producers_read(reader, visitor, context);
}
