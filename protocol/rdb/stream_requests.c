/* Streams, made by XADD, XGROUP, XCLAIM and XSETID.
 *
 * What is pending may be gone from the stream: trimmed, or deleted. XCLAIM knows only what is
 * there. So such entries are added again, in their place between the others, and deleted at last.
 * For this the groups, which come behind the entries, are looked through first. */
#include "protocol/rdb/stream_requests.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "core/alloc.h"
#include "core/assert.h"
#include "protocol/rdb/stream_reader.h"

#define ID_TEXT_MAX (2 * GF_I64_TEXT_MAX + 2)

/* Ids in ascending order. */
struct ids {
    struct gf_rdb_id *items; /* owned */
    uint64_t count;
    uint64_t capacity;
};

struct stream {
    struct gf_rdb_reader *reader;
    struct gf_rdb_requests *requests;
    struct gf_bytes group;  /* whose consumers are being read */
    struct ids pending;     /* of all groups */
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

static void request_end(struct stream *stream)
{
    gf_rdb_request_end(stream->requests);
    if (stream->requests->stopped)
        gf_rdb_fail(&stream->reader->cursor, GF_RDB_STOPPED);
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

static void entry_add(void *context, const struct gf_rdb_entry *entry)
{
    struct stream *stream = context;

    ghosts_add(stream, entry->id);
    if (stream->entries++ == 0)
        stream->first = entry->id;
    stream->last = entry->id;
    gf_rdb_request_begin(stream->requests, "XADD", stream->reader->key);
    id_add(stream->requests, entry->id);
    for (uint32_t i = 0; i < entry->count; i++)
        gf_rdb_request_add(stream->requests, entry->words[i]);
    request_end(stream);
}

/* ---- groups -------------------------------------------------------------------------------- */

static void group_add(void *context, const struct gf_rdb_group *group)
{
    struct stream *stream = context;

    stream->group = group->name;
    gf_rdb_request_begin(stream->requests, "XGROUP", GF_BYTES("CREATE"));
    gf_rdb_request_add(stream->requests, stream->reader->key);
    gf_rdb_request_add(stream->requests, group->name);
    id_add(stream->requests, group->last);
    gf_rdb_request_add_text(stream->requests, "ENTRIESREAD");
    gf_rdb_request_add_number(stream->requests, group->entries_read);
    request_end(stream);
}

static void consumer_add(void *context, const struct gf_rdb_consumer *consumer)
{
    struct stream *stream = context;

    gf_rdb_request_begin(stream->requests, "XGROUP", GF_BYTES("CREATECONSUMER"));
    gf_rdb_request_add(stream->requests, stream->reader->key);
    gf_rdb_request_add(stream->requests, stream->group);
    gf_rdb_request_add(stream->requests, consumer->name);
    request_end(stream);
}

static void pending_add(void *context, struct gf_bytes consumer,
                        const struct gf_rdb_pending *pending)
{
    struct stream *stream = context;
    struct gf_rdb_requests *requests = stream->requests;

    gf_rdb_request_begin(requests, "XCLAIM", stream->reader->key);
    gf_rdb_request_add(requests, stream->group);
    gf_rdb_request_add(requests, consumer);
    gf_rdb_request_add_text(requests, "0");
    id_add(requests, pending->id);
    gf_rdb_request_add_text(requests, "TIME");
    gf_rdb_request_add_number(requests, (int64_t)pending->delivered_ms);
    gf_rdb_request_add_text(requests, "RETRYCOUNT");
    gf_rdb_request_add_number(requests, (int64_t)pending->deliveries);
    gf_rdb_request_add_text(requests, "FORCE");
    gf_rdb_request_add_text(requests, "JUSTID");
    request_end(stream);
}

static void pending_note(void *context, struct gf_bytes consumer,
                         const struct gf_rdb_pending *pending)
{
    struct stream *stream = context;

    (void)consumer;
    ids_add(&stream->pending, pending->id);
}

/* Collect what is pending in any group. The reader stays in front of the stream. */
static void pending_look(struct stream *stream)
{
    static const struct gf_rdb_stream_visitor visitor = {.pending = pending_note};
    const char *start = stream->reader->cursor.at;

    gf_rdb_stream_read(stream->reader, &visitor, stream);
    stream->reader->cursor.at = start;
    if (stream->pending.count > 1)
        qsort(stream->pending.items, stream->pending.count, sizeof(struct gf_rdb_id), id_order);
}

/* ---- the whole ----------------------------------------------------------------------------- */

static void state_set(struct stream *stream, const struct gf_rdb_stream_state *state)
{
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

static void entries_end(void *context, const struct gf_rdb_stream_state *state)
{
    struct stream *stream = context;

    ghosts_add(stream, (struct gf_rdb_id){.ms = UINT64_MAX, .sequence = UINT64_MAX});
    if (stream->entries + stream->ghosts.count == 0)
        empty_make(stream);
    state_set(stream, state);
}

void gf_rdb_stream_requests(struct gf_rdb_reader *reader, struct gf_rdb_requests *requests)
{
    static const struct gf_rdb_stream_visitor visitor = {
        .entry = entry_add,
        .state = entries_end,
        .group = group_add,
        .consumer = consumer_add,
        .pending = pending_add,
    };
    struct stream stream = {.reader = reader, .requests = requests};

    pending_look(&stream);
    gf_rdb_stream_read(reader, &visitor, &stream);
    if (gf_rdb_ok(&reader->cursor))
        ghosts_remove(&stream);
    gf_free(GF_MEMORY_OTHER, stream.pending.items);
    gf_free(GF_MEMORY_OTHER, stream.ghosts.items);
}
