/* Streams, made by XADD, XGROUP, XCLAIM and XSETID.
 *
 *   nodes              count; the first id of each, and its listpack
 *   length, last id    and from STREAM_2 on: first id, largest deleted id, entries ever added
 *   groups             count; each its name, last id, (entries read,)
 *     pending            count; each its id, when it was delivered, how often
 *     consumers          count; each its name, when it was seen, (when it was active,) ids pending
 *
 * What is pending may be gone from the stream: trimmed, or deleted. XCLAIM knows only what is
 * there. So such entries are added again, in their place between the others, and deleted at last.
 * For this the groups, which come behind the entries, are looked through first. */
#include "protocol/rdb/stream_reader.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "core/alloc.h"
#include "core/assert.h"
#include "protocol/rdb/id.h"
#include "protocol/rdb/packed.h"

#define ID_SIZE 16
#define ID_TEXT_MAX (2 * GF_I64_TEXT_MAX + 2)
#define PENDING_SIZE (ID_SIZE + 8 + 1) /* at least */

/* An entry that a consumer has not acknowledged. */
struct pending {
    struct gf_rdb_id id;
    uint64_t delivered_ms;
    uint64_t deliveries;
};

/* Ids in ascending order. */
struct ids {
    struct gf_rdb_id *items; /* owned */
    uint64_t count;
    uint64_t capacity;
};

/* What stands behind the entries. */
struct state {
    struct gf_rdb_id last;
    struct gf_rdb_id deleted; /* the largest */
    uint64_t added;           /* entries, ever */
};

struct stream {
    struct gf_rdb_reader *reader;
    struct gf_rdb_requests *requests;
    struct state state;
    struct ids pending; /* of all groups, once the stream was looked through */
    bool looked_through;
    uint64_t pending_done;  /* of those, up to the entry added last */
    struct ids ghosts;      /* of those, the ones that are not in the stream */
    struct gf_rdb_id first; /* entry of the stream */
    struct gf_rdb_id last;  /* entry added, ghosts too */
    uint64_t entries;
};

static int id_order(const void *a, const void *b)
{
    return gf_rdb_id_compare(*(const struct gf_rdb_id *)a, *(const struct gf_rdb_id *)b);
}

static void id_add(struct gf_rdb_requests *requests, struct gf_rdb_id id)
{
    char text[ID_TEXT_MAX];
    int size = snprintf(text, sizeof(text), "%" PRIu64 "-%" PRIu64, id.ms, id.sequence);

    gf_rdb_request_add(requests, (struct gf_bytes){.data = text, .size = (size_t)size});
}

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

static bool is_going(const struct stream *stream)
{
    return gf_rdb_ok(&stream->reader->cursor) && !stream->requests->stopped;
}

/* There is memory for as many as the file has bytes for. */
static void ids_add(struct ids *ids, struct gf_rdb_id id)
{
    if (ids->count == ids->capacity) {
        ids->capacity = ids->capacity > 0 ? ids->capacity * 2 : 64;
        ids->items =
            gf_realloc_try(GF_MEMORY_OTHER, ids->items, ids->capacity * sizeof(struct gf_rdb_id));
        GF_ASSERT(ids->items != NULL);
    }
    ids->items[ids->count++] = id;
}

/* ---- entries ------------------------------------------------------------------------------- */

/* A listpack of entries. The fields of the first one stand in front, for others to share. */
struct node {
    struct gf_rdb_packed packed;
    struct gf_rdb_packed names; /* in front of those fields */
    int64_t names_count;
    struct gf_rdb_id first; /* ids are counted from here */
};

/* The entries that are only pending, as far as they come before `id`. */
static void ghosts_add(struct stream *stream, struct gf_rdb_id id)
{
    for (; stream->pending_done < stream->pending.count; stream->pending_done++) {
        struct gf_rdb_id ghost = stream->pending.items[stream->pending_done];

        if (gf_rdb_id_compare(ghost, id) >= 0)
            return;
        if (gf_rdb_id_compare(ghost, stream->last) <= 0)
            continue; /* it is there, or another group has it, too */
        gf_rdb_request_begin(stream->requests, "XADD", stream->reader->key);
        id_add(stream->requests, ghost);
        gf_rdb_request_add_text(stream->requests, "gone");
        gf_rdb_request_add_text(stream->requests, "");
        gf_rdb_request_end(stream->requests);
        ids_add(&stream->ghosts, ghost);
        stream->last = ghost;
    }
}

static void entry_begin(struct stream *stream, struct node *node, struct gf_rdb_id id)
{
    if (gf_rdb_id_compare(id, stream->last) <= 0)
        gf_rdb_fail(&node->packed.cursor, "entries of a stream that are in no order");
    ghosts_add(stream, id);
    if (stream->entries++ == 0)
        stream->first = id;
    stream->last = id;
    gf_rdb_request_begin(stream->requests, "XADD", stream->reader->key);
    id_add(stream->requests, id);
}

static void entry_read(struct stream *stream, struct node *node)
{
    struct gf_rdb_packed *packed = &node->packed;
    struct gf_rdb_packed names = node->names;
    int64_t flags = gf_rdb_packed_number(packed);
    struct gf_rdb_id id = node->first;
    int64_t count = node->names_count;
    bool is_shared = flags & GF_RDB_ENTRY_SAME_FIELDS;
    bool is_there = !(flags & GF_RDB_ENTRY_DELETED);
    struct gf_bytes name;
    struct gf_bytes value;

    id.ms += (uint64_t)gf_rdb_packed_number(packed);
    id.sequence += (uint64_t)gf_rdb_packed_number(packed);
    if (!is_shared)
        count = gf_rdb_packed_number(packed);
    if (count <= 0)
        gf_rdb_fail(&packed->cursor, "an entry of a stream without fields");
    if (!gf_rdb_ok(&packed->cursor))
        return;
    if (is_there)
        entry_begin(stream, node, id);
    for (; count > 0 && gf_rdb_packed_next(is_shared ? &names : packed, &name) &&
           gf_rdb_packed_next(packed, &value);
         count--) {
        if (is_there) {
            gf_rdb_request_add(stream->requests, name);
            gf_rdb_request_add(stream->requests, value);
        }
    }
    if (is_there)
        gf_rdb_request_end(stream->requests);
    (void)gf_rdb_packed_number(packed); /* how many elements it has: for reading backwards */
}

static void node_read(struct stream *stream)
{
    struct gf_rdb_reader *reader = stream->reader;
    struct gf_rdb_cursor *cursor = &reader->cursor;
    uint64_t offset = gf_rdb_offset(cursor);
    struct gf_bytes id = gf_rdb_read_string(cursor, &reader->text_room);
    struct gf_rdb_cursor id_cursor;
    struct node node;
    struct gf_bytes name;
    uint64_t entries; /* two numbers of anybody's: their sum may be anything */

    gf_rdb_cursor_init(&id_cursor, id);
    node.first = id_read_high(&id_cursor);
    gf_rdb_packed_init(&node.packed, GF_RDB_PACKED_LISTPACK,
                       gf_rdb_read_string(cursor, &reader->block_room));
    entries = (uint64_t)gf_rdb_packed_number(&node.packed);
    entries += (uint64_t)gf_rdb_packed_number(&node.packed); /* deleted */
    node.names_count = gf_rdb_packed_number(&node.packed);
    node.names = node.packed;
    for (int64_t i = 0; i < node.names_count && gf_rdb_packed_next(&node.packed, &name); i++)
        continue;
    (void)gf_rdb_packed_number(&node.packed); /* ends the fields */
    for (; entries > 0 && gf_rdb_ok(&node.packed.cursor) && is_going(stream); entries--)
        entry_read(stream, &node);
    gf_rdb_fail_inside(cursor, offset, id_cursor.problem);
    gf_rdb_fail_inside(cursor, offset, node.packed.cursor.problem);
}

/* ---- groups -------------------------------------------------------------------------------- */

/* What a group waits for, in ascending order. */
static struct pending *pending_read(struct stream *stream, uint64_t *ret_count)
{
    struct gf_rdb_cursor *cursor = &stream->reader->cursor;
    uint64_t count = gf_rdb_read_count(cursor, PENDING_SIZE);
    struct pending *items = gf_alloc_try(GF_MEMORY_OTHER, count * sizeof(struct pending));

    if (items == NULL) {
        gf_rdb_fail(cursor, "no memory for what is pending");
        count = 0;
    }
    for (uint64_t i = 0; i < count; i++) {
        items[i].id = id_read_high(cursor);
        items[i].delivered_ms = gf_rdb_read_number(cursor, 8);
        items[i].deliveries = gf_rdb_read_length(cursor);
        if (i > 0 && gf_rdb_id_compare(items[i - 1].id, items[i].id) >= 0)
            gf_rdb_fail(cursor, "pending entries that are in no order");
        if (!stream->looked_through)
            ids_add(&stream->pending, items[i].id);
    }
    *ret_count = count;
    return items;
}

static void claim_add(struct gf_rdb_requests *requests, const struct pending *pending)
{
    id_add(requests, pending->id);
    gf_rdb_request_add_text(requests, "TIME");
    gf_rdb_request_add_number(requests, (int64_t)pending->delivered_ms);
    gf_rdb_request_add_text(requests, "RETRYCOUNT");
    gf_rdb_request_add_number(requests, (int64_t)pending->deliveries);
    gf_rdb_request_add_text(requests, "FORCE");
    gf_rdb_request_add_text(requests, "JUSTID");
    gf_rdb_request_end(requests);
}

static int pending_order(const void *a, const void *b)
{
    return id_order(a, b); /* an id is the first thing in it */
}

/* A consumer and what it has, of the `count` entries that are pending in its group. */
static void consumer_read(struct stream *stream, struct gf_bytes group,
                          const struct pending *pending, uint64_t count)
{
    struct gf_rdb_reader *reader = stream->reader;
    struct gf_rdb_requests *requests = stream->requests;
    struct gf_bytes name = gf_rdb_read_string(&reader->cursor, &reader->text_room);

    gf_rdb_request_begin(requests, "XGROUP", GF_BYTES("CREATECONSUMER"));
    gf_rdb_request_add(requests, reader->key);
    gf_rdb_request_add(requests, group);
    gf_rdb_request_add(requests, name);
    gf_rdb_request_end(requests);
    (void)gf_rdb_read_number(&reader->cursor, 8); /* when it was seen */
    if (reader->type >= GF_RDB_STREAM_3)
        (void)gf_rdb_read_number(&reader->cursor, 8); /* when it was active */
    for (uint64_t left = gf_rdb_read_count(&reader->cursor, ID_SIZE); left > 0 && is_going(stream);
         left--) {
        struct pending wanted = {.id = id_read_high(&reader->cursor)};
        const struct pending *found =
            bsearch(&wanted, pending, count, sizeof(struct pending), pending_order);

        if (found == NULL) {
            gf_rdb_fail(&reader->cursor, "a consumer has what is not pending");
            return;
        }
        gf_rdb_request_begin(requests, "XCLAIM", reader->key);
        gf_rdb_request_add(requests, group);
        gf_rdb_request_add(requests, name);
        gf_rdb_request_add_text(requests, "0");
        claim_add(requests, found);
    }
}

/* How many entries a group has read, up to `last`. Before STREAM_2 nobody counted: it is known
 * where the stream begins and ends. */
static int64_t entries_read(struct stream *stream, struct gf_rdb_id last)
{
    if (stream->reader->type >= GF_RDB_STREAM_2)
        return (int64_t)gf_rdb_read_length(&stream->reader->cursor);
    if (gf_rdb_id_compare(last, stream->state.last) == 0)
        return (int64_t)stream->entries;
    if (gf_rdb_id_compare(last, stream->first) <= 0)
        return gf_rdb_id_compare(last, stream->first) == 0;
    return -1;
}

static void group_read(struct stream *stream)
{
    struct gf_rdb_reader *reader = stream->reader;
    struct gf_rdb_cursor *cursor = &reader->cursor;
    struct gf_bytes name = gf_rdb_read_string(cursor, &reader->block_room);
    struct gf_rdb_id last = id_read(cursor);
    struct pending *pending;
    uint64_t count;

    gf_rdb_request_begin(stream->requests, "XGROUP", GF_BYTES("CREATE"));
    gf_rdb_request_add(stream->requests, reader->key);
    gf_rdb_request_add(stream->requests, name);
    id_add(stream->requests, last);
    gf_rdb_request_add_text(stream->requests, "ENTRIESREAD");
    gf_rdb_request_add_number(stream->requests, entries_read(stream, last));
    gf_rdb_request_end(stream->requests);
    pending = pending_read(stream, &count);
    for (uint64_t left = gf_rdb_read_count(cursor, 1); left > 0 && is_going(stream); left--)
        consumer_read(stream, name, pending, count);
    gf_free(GF_MEMORY_OTHER, pending);
}

static void groups_read(struct stream *stream)
{
    for (uint64_t left = gf_rdb_read_count(&stream->reader->cursor, 1);
         left > 0 && is_going(stream); left--)
        group_read(stream);
}

/* What is pending in any group, from the groups in front of which the cursor is; it stays there. */
static void pending_look(struct stream *stream)
{
    struct gf_rdb_requests *requests = stream->requests;
    struct gf_rdb_cursor *cursor = &stream->reader->cursor;
    const char *groups = cursor->at;
    struct gf_rdb_requests nothing;

    gf_rdb_requests_init(&nothing, NULL);
    nothing.reply.discard = true;
    stream->requests = &nothing;
    groups_read(stream);
    stream->requests = requests;
    stream->looked_through = true;
    cursor->at = groups;
    if (stream->pending.count > 1)
        qsort(stream->pending.items, stream->pending.count, sizeof(struct gf_rdb_id), id_order);
}

/* ---- the whole ----------------------------------------------------------------------------- */

static struct state state_read(struct gf_rdb_reader *reader)
{
    struct gf_rdb_cursor *cursor = &reader->cursor;
    struct state state = {.added = gf_rdb_read_length(cursor)};

    state.last = id_read(cursor);
    if (reader->type >= GF_RDB_STREAM_2) {
        (void)id_read(cursor); /* the first: the entries tell */
        state.deleted = id_read(cursor);
        state.added = gf_rdb_read_length(cursor);
    }
    return state;
}

static void state_set(struct stream *stream)
{
    const struct state *state = &stream->state;
    struct gf_rdb_requests *requests = stream->requests;
    uint64_t added = state->added;

    if (added < stream->entries + stream->ghosts.count) /* not counted before STREAM_2 */
        added = stream->entries + stream->ghosts.count;
    gf_rdb_request_begin(requests, "XSETID", stream->reader->key);
    id_add(requests, state->last);
    gf_rdb_request_add_text(requests, "ENTRIESADDED");
    gf_rdb_request_add_number(requests, (int64_t)added);
    gf_rdb_request_add_text(requests, "MAXDELETEDID");
    id_add(requests, state->deleted);
    gf_rdb_request_end(requests);
}

/* A stream without entries begins with a group that goes at once. */
static void empty_make(struct stream *stream)
{
    gf_rdb_request_begin(stream->requests, "XGROUP", GF_BYTES("CREATE"));
    gf_rdb_request_add(stream->requests, stream->reader->key);
    gf_rdb_request_add_text(stream->requests, "gone");
    gf_rdb_request_add_text(stream->requests, "0");
    gf_rdb_request_add_text(stream->requests, "MKSTREAM");
    gf_rdb_request_end(stream->requests);
    gf_rdb_request_begin(stream->requests, "XGROUP", GF_BYTES("DESTROY"));
    gf_rdb_request_add(stream->requests, stream->reader->key);
    gf_rdb_request_add_text(stream->requests, "gone");
    gf_rdb_request_end(stream->requests);
}

/* The entries that were added only to be claimed. Those in front are trimmed, as they had been:
 * XDEL would be remembered by the stream. */
static void ghosts_remove(struct stream *stream)
{
    const struct ids *ghosts = &stream->ghosts;
    uint64_t i = 0;

    while (i < ghosts->count &&
           (stream->entries == 0 || gf_rdb_id_compare(ghosts->items[i], stream->first) < 0))
        i++;
    if (i > 0) {
        gf_rdb_request_begin(stream->requests, "XTRIM", stream->reader->key);
        gf_rdb_request_add_text(stream->requests, "MAXLEN");
        gf_rdb_request_add_number(stream->requests, (int64_t)(stream->entries + ghosts->count - i));
        gf_rdb_request_end(stream->requests);
    }
    for (; i < ghosts->count; i++) {
        gf_rdb_request_begin(stream->requests, "XDEL", stream->reader->key);
        id_add(stream->requests, ghosts->items[i]);
        gf_rdb_request_end(stream->requests);
    }
}

/* The stream, whose entries and groups begin there. */
static void stream_make(struct stream *stream, uint64_t nodes, const char *entries)
{
    struct gf_rdb_cursor *cursor = &stream->reader->cursor;
    const char *groups = cursor->at;

    cursor->at = entries;
    for (; nodes > 0 && is_going(stream); nodes--)
        node_read(stream);
    if (!is_going(stream))
        return;
    ghosts_add(stream, (struct gf_rdb_id){.ms = UINT64_MAX, .sequence = UINT64_MAX});
    if (stream->entries + stream->ghosts.count == 0)
        empty_make(stream);
    state_set(stream);
    cursor->at = groups;
    groups_read(stream);
    ghosts_remove(stream);
}

void gf_rdb_stream_read(struct gf_rdb_reader *reader, struct gf_rdb_requests *requests)
{
    struct stream stream = {.reader = reader, .requests = requests};
    struct gf_rdb_cursor *cursor = &reader->cursor;
    uint64_t nodes = gf_rdb_read_count(cursor, 2);
    const char *entries = cursor->at;

    for (uint64_t i = 0; i < nodes; i++) {
        gf_rdb_skip_string(cursor); /* the first id */
        gf_rdb_skip_string(cursor); /* and the listpack */
    }
    stream.state = state_read(reader);
    pending_look(&stream);
    if (is_going(&stream))
        stream_make(&stream, nodes, entries);
    gf_free(GF_MEMORY_OTHER, stream.pending.items);
    gf_free(GF_MEMORY_OTHER, stream.ghosts.items);
}
