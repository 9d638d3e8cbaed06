/* Streams to the RDB format, and back. */
#include "modules/streams/stream_rdb.h"

#include "modules/exec.h"
#include "modules/streams/stream_group.h"
#include "modules/streams/stream_idle.h"
#include "modules/streams/stream_idmp.h"
#include "modules/streams/stream_paging.h"
#include "protocol/rdb/stream_node.h"
#include "protocol/rdb/stream_reader.h"
#include "protocol/rdb/writer.h"

#define ENTRY_SIZE_MAX (1u << 30) /* bytes of all fields and values, as for XADD */
/* Entries share their field names, so a small payload could stand for a huge stream. Its entries
 * may be this many times its size, and the cursor's room_max more. */
#define GROWTH_MAX 128u

/* Writing. */

struct output {
    struct gf_chain *chain;
    struct gf_pace *pace;
    struct gf_rdb_stream_node node; /* owned */
    struct gf_rdb_entry entry;      /* owned */
    struct gf_chain active_times;   /* of the consumers so far; owned */
    bool needs_active_times;
    bool needs_annex;
};

static void id_write(struct output *out, struct gf_id id)
{
    gf_rdb_write_length(out->chain, id.ms);
    gf_rdb_write_length(out->chain, id.seq);
}

static void pending_id_write(struct output *out, struct gf_id id)
{
    gf_rdb_write_number_high(out->chain, id.ms, 8);
    gf_rdb_write_number_high(out->chain, id.seq, 8);
    gf_pace_step(out->pace, 1);
}

static void word_add(struct gf_rdb_entry *entry, const struct gf_stream_value *value)
{
    char text[GF_I64_TEXT_MAX];

    gf_rdb_entry_add(entry,
                     value->bytes.data ? value->bytes : gf_bytes_of_i64(text, value->number));
}

static bool entry_write(struct output *out, struct gf_stream_entry *entry)
{
    struct gf_rdb_id id = {.ms = entry->id.ms, .sequence = entry->id.seq};
    struct gf_stream_value pair[2];

    if (entry->count == 0 || !gf_rdb_entry_begin(&out->entry, id, 2 * entry->count))
        return false;
    for (uint32_t i = 0; i < entry->count; i++) {
        gf_stream_entry_pair(entry, pair);
        word_add(&out->entry, &pair[0]);
        word_add(&out->entry, &pair[1]);
    }
    gf_rdb_stream_node_add(&out->node, id, out->entry.words, out->entry.count);
    return true;
}

static bool block_write(struct output *out, const struct gf_stream_block *block)
{
    struct gf_stream_place place = gf_stream_block_begin(block);
    struct gf_stream_entry entry;

    while (gf_stream_block_next(block, &place, &entry)) {
        if (!entry.removed && !entry_write(out, &entry))
            return false;
    }
    return gf_rdb_stream_node_write(&out->node, out->chain);
}

static bool blocks_write(struct output *out, const struct gf_stream *stream)
{
    const struct gf_id_tree *blocks = &stream->blocks;
    struct gf_id_cursor cursor = {.leaf = blocks->first};
    const struct gf_stream_slot *slot;

    gf_rdb_write_length(out->chain, blocks->count);
    while ((slot = gf_id_cursor_at(blocks, cursor)) != NULL &&
           block_write(out, gf_stream_slot_read(stream, slot)))
        gf_id_cursor_next(&cursor);
    gf_rdb_stream_node_deinit(&out->node);
    gf_rdb_entry_deinit(&out->entry);
    return slot == NULL;
}

static void pending_ids_write(struct output *out, const struct gf_stream_consumer *consumer)
{
    struct gf_id_cursor cursor = {.leaf = consumer->pending.first};
    const struct gf_id *id;

    for (; (id = gf_id_cursor_at(&consumer->pending, cursor)) != NULL; gf_id_cursor_next(&cursor))
        pending_id_write(out, *id);
}

static bool needs_stand_in(const struct gf_stream_group *group)
{
    return group->nobody->pending.count > 0 && !gf_stream_consumer_find(group, GF_BYTES(""));
}

static void consumer_write(struct output *out, const struct gf_stream_group *group,
                           const struct gf_stream_consumer *consumer)
{
    bool adopts = consumer->name_size == 0 && consumer != group->nobody;

    gf_rdb_write_string_paced(out->chain, gf_stream_consumer_name(consumer), out->pace);
    gf_rdb_write_number(out->chain, consumer->seen_ms, 8);
    gf_rdb_write_length(out->chain,
                        consumer->pending.count + (adopts ? group->nobody->pending.count : 0));
    pending_ids_write(out, consumer);
    if (adopts)
        pending_ids_write(out, group->nobody);
    gf_rdb_write_number(&out->active_times, (uint64_t)consumer->active_ms, 8);
    out->needs_active_times |= (uint64_t)consumer->active_ms != consumer->seen_ms;
}

static void group_write(struct output *out, const struct gf_stream_group *group)
{
    struct gf_id_cursor cursor = {.leaf = group->pending.first};
    const struct gf_stream_pending *pending;

    gf_rdb_write_string_paced(out->chain, gf_stream_group_name(group), out->pace);
    id_write(out, group->last_id);
    gf_rdb_write_length(out->chain, (uint64_t)group->entries_read);
    gf_rdb_write_length(out->chain, group->pending.count);
    while ((pending = gf_id_cursor_at(&group->pending, cursor)) != NULL) {
        pending_id_write(out, pending->id);
        gf_rdb_write_number(out->chain, gf_stream_pending_time(group, pending), 8);
        gf_rdb_write_length(out->chain, pending->deliveries);
        gf_id_cursor_next(&cursor);
    }
    gf_rdb_write_length(out->chain, group->consumers_count + needs_stand_in(group));
    if (needs_stand_in(group))
        consumer_write(out, group, group->nobody);
    for (uint32_t i = 0; i < group->consumers_count; i++)
        consumer_write(out, group, group->consumers[i]);
    out->needs_annex |= group->nobody->pending.count > 0;
}

static void released_write(struct output *out, const struct gf_stream_group *group)
{
    struct gf_stream_idle_walk walk = gf_stream_idle_walk(group);

    gf_rdb_write_length(out->chain, needs_stand_in(group));
    gf_rdb_write_length(out->chain, group->nobody->pending.count);
    for (uint64_t i = 0; i < group->nobody->pending.count; i++) {
        id_write(out, gf_stream_idle_next(&walk)->id);
        gf_pace_step(out->pace, 1);
    }
}

/* Each receipt names its producer again, which keeps the order of all receipts. */
static void producers_write(struct output *out, const struct gf_stream_idmp *idmp)
{
    struct gf_id_cursor cursor = {.leaf = idmp->by_age.first};
    const struct gf_stream_receipt *receipt;

    gf_rdb_write_length(out->chain, idmp->head.duration_s);
    gf_rdb_write_length(out->chain, idmp->head.maxsize);
    gf_rdb_write_length(out->chain, idmp->by_age.count);
    while ((receipt = gf_stream_receipt_next(&idmp->by_age, &cursor)) != NULL) {
        gf_rdb_write_string_paced(out->chain, receipt->producer, out->pace);
        gf_rdb_write_length(out->chain, 1);
        gf_rdb_write_string_paced(out->chain, receipt->iid, out->pace);
        id_write(out, receipt->entry);
        gf_pace_step(out->pace, 1);
    }
    gf_rdb_write_length(out->chain, idmp->head.added);
    gf_rdb_write_length(out->chain, idmp->head.duplicates);
}

static void annex_write(struct output *out, const struct gf_stream *stream)
{
    for (uint32_t i = 0; i < stream->groups_count; i++)
        released_write(out, stream->groups[i]);
    producers_write(out, gf_stream_idmp_of(stream));
    gf_chain_append(out->chain, GF_BYTES(GF_STREAM_ANNEX_END));
}

uint32_t gf_stream_rdb_write(const struct gf_stream *stream, struct gf_chain *chain,
                             struct gf_pace *pace)
{
    struct output out = {.chain = chain, .pace = pace, .node.pace = pace};
    bool needs_counters = stream->groups_count > 0 || stream->entries_added != stream->length ||
                          !gf_id_is_zero(stream->max_deleted);

    gf_rdb_write_number(chain, needs_counters ? GF_RDB_STREAM_2 : GF_RDB_STREAM, 1);
    if (!blocks_write(&out, stream))
        return 0;
    gf_rdb_write_length(chain, stream->length);
    id_write(&out, stream->last_id);
    if (needs_counters) {
        id_write(&out, gf_stream_first_id(stream));
        id_write(&out, stream->max_deleted);
        gf_rdb_write_length(chain, stream->entries_added);
    }
    gf_rdb_write_length(chain, stream->groups_count);
    for (uint32_t i = 0; i < stream->groups_count; i++)
        group_write(&out, stream->groups[i]);
    out.needs_annex |= stream->idmp != NULL;
    if (out.needs_active_times || out.needs_annex) {
        gf_rdb_write_number(chain, GF_RDB_AUX, 1);
        gf_chain_splice(chain, &out.active_times);
    }
    if (out.needs_annex)
        annex_write(&out, stream);
    gf_chain_clear(&out.active_times);
    return needs_counters ? GF_RDB_VERSION_STREAM_2 : GF_RDB_VERSION_STREAM;
}

/* Reading. */

struct input {
    struct gf_stream *stream;
    struct gf_rdb_cursor *cursor;
    struct gf_stream_group *group;       /* read last */
    struct gf_stream_consumer *consumer; /* read last */
    uint64_t size;                       /* bytes of all fields and values so far */
    bool begins_block;                   /* the next entry does */
};

static struct gf_id id_of(struct gf_rdb_id id)
{
    return (struct gf_id){.ms = id.ms, .seq = id.sequence};
}

static void node_begin(void *context)
{
    struct input *in = context;

    in->begins_block = true;
}

static bool is_overgrown(const struct input *in)
{
    uint64_t allowed = GROWTH_MAX * gf_rdb_offset(in->cursor);

    return in->size > allowed && in->size - allowed > in->cursor->room_max;
}

static void entry_add(void *context, const struct gf_rdb_entry *entry)
{
    static const struct gf_limits new_block = {.stream_node_max_entries = 1};
    static const struct gf_limits same_block = {0};
    struct input *in = context;
    struct gf_stream_words words = {.words = entry->words, .count = entry->count};
    const struct gf_limits *limits = in->begins_block ? &new_block : &same_block;
    uint64_t size = 0;

    for (uint32_t i = 0; i < entry->count; i++)
        size += entry->words[i].size;
    in->size += size;
    in->begins_block = false;
    if (size > ENTRY_SIZE_MAX || is_overgrown(in) ||
        !gf_stream_append(in->stream, id_of(entry->id), &words, limits))
        gf_rdb_fail(in->cursor, "no memory for an entry");
    gf_pace_step(in->cursor->pace, (uint32_t)(size / GF_PACE_STEP_SIZE));
}

static void state_set(void *context, const struct gf_rdb_stream_state *state)
{
    struct input *in = context;
    struct gf_stream *stream = in->stream;

    if (state->length != stream->length || state->added < stream->length ||
        gf_id_compare(id_of(state->last), stream->last_id) < 0)
        gf_rdb_fail(in->cursor, "counters that contradict the entries");
    stream->entries_added = state->added;
    stream->last_id = id_of(state->last);
    stream->max_deleted = id_of(state->deleted);
}

static void group_add(void *context, const struct gf_rdb_group *group)
{
    struct input *in = context;
    bool is_new = gf_stream_group_find(in->stream, group->name) == NULL;

    in->group = is_new ? gf_stream_group_add(in->stream, group->name) : NULL;
    if (in->group == NULL) {
        gf_rdb_fail(in->cursor, "a duplicate group, or no memory");
        return;
    }
    in->group->last_id = id_of(group->last);
    in->group->entries_read = group->entries_read;
}

static void consumer_add(void *context, const struct gf_rdb_consumer *consumer)
{
    struct input *in = context;
    bool is_new = gf_stream_consumer_find(in->group, consumer->name) == NULL;

    in->consumer =
        is_new ? gf_stream_consumer_add(in->group, consumer->name, consumer->seen_ms) : NULL;
    if (in->consumer == NULL)
        gf_rdb_fail(in->cursor, "a duplicate consumer, or no memory");
    else
        in->consumer->active_ms = consumer->active_ms;
}

static void pending_add(void *context, struct gf_bytes consumer,
                        const struct gf_rdb_pending *pending)
{
    struct input *in = context;

    /* An entry that has no consumer, and is not released, gets the one with the empty name. */
    if (consumer.size == 0 && (in->consumer = gf_stream_consumer_find(in->group, consumer)) == NULL)
        consumer_add(in, &(struct gf_rdb_consumer){.name = consumer, .active_ms = -1});
    if (in->consumer == NULL)
        return;
    gf_stream_pending_put(in->group,
                          (struct gf_stream_pending){.id = id_of(pending->id),
                                                     .delivery_ms = pending->delivered_ms,
                                                     .deliveries = pending->deliveries,
                                                     .consumer = in->consumer});
}

static void released_add(void *context, const struct gf_rdb_pending *pending)
{
    struct input *in = context;

    gf_stream_pending_release(in->group, id_of(pending->id), pending->deliveries);
}

static void iid_add(void *context, struct gf_bytes producer, struct gf_bytes iid,
                    struct gf_rdb_id entry)
{
    struct input *in = context;
    struct gf_stream_receipt receipt = {.producer = producer,
                                        .iid = iid,
                                        .entry = id_of(entry),
                                        .serial = gf_stream_idmp_of(in->stream)->serial + 1};

    in->size += producer.size + iid.size;
    if (is_overgrown(in) || !gf_stream_receipt_restore(in->stream, &receipt))
        gf_rdb_fail(in->cursor, "a duplicate idempotent id, or no memory");
    gf_pace_step(in->cursor->pace, 4);
}

static void idmp_set(void *context, const struct gf_rdb_idmp *idmp)
{
    struct input *in = context;
    struct gf_stream_idmp_head head = {idmp->duration_s, idmp->maxsize, idmp->added,
                                       idmp->duplicates};

    if (!gf_stream_idmp_set_head(in->stream, head))
        gf_rdb_fail(in->cursor, "settings of idempotent ids that are out of range");
}

static void released_read(struct gf_stream_group *group, struct gf_rdb_cursor *cursor)
{
    struct gf_stream_consumer *stand_in =
        gf_rdb_read_length(cursor) ? gf_stream_consumer_find(group, GF_BYTES("")) : NULL;

    for (uint64_t left = gf_rdb_read_count(cursor, 2); left > 0 && gf_rdb_ok(cursor); left--) {
        uint64_t ms = gf_rdb_read_length(cursor);
        struct gf_id id = {.ms = ms, .seq = gf_rdb_read_length(cursor)};
        const struct gf_stream_pending *pending = gf_stream_pending_find(group, id);

        if (pending)
            gf_stream_pending_release(group, id, pending->deliveries);
        else
            gf_rdb_fail(cursor, "a released entry that is not pending");
        gf_pace_step(cursor->pace, 2);
    }
    if (stand_in)
        gf_stream_consumer_remove(group, stand_in, cursor->pace);
}

static void annex_read(struct input *in, struct gf_rdb_reader *reader)
{
    static const struct gf_rdb_stream_visitor visitor = {.iid = iid_add, .idmp = idmp_set};
    struct gf_bytes end = GF_BYTES(GF_STREAM_ANNEX_END);

    for (uint32_t i = 0; i < in->stream->groups_count; i++)
        released_read(in->stream->groups[i], in->cursor);
    gf_rdb_producers_read(reader, &visitor, in);
    if (!gf_bytes_equal(gf_rdb_read_raw(in->cursor, end.size), end))
        gf_rdb_fail(in->cursor, "something follows the stream");
}

static void active_times_read(struct gf_stream *stream, struct gf_rdb_cursor *cursor)
{
    if (gf_rdb_read_number(cursor, 1) != GF_RDB_AUX)
        gf_rdb_fail(cursor, "something follows the stream");
    for (uint32_t i = 0; i < stream->groups_count && gf_rdb_ok(cursor); i++) {
        const struct gf_stream_group *group = stream->groups[i];

        for (uint32_t j = 0; j < group->consumers_count; j++) {
            group->consumers[j]->active_ms = (int64_t)gf_rdb_read_number(cursor, 8);
            gf_pace_step(cursor->pace, 1);
        }
    }
}

void gf_stream_rdb_read(struct gf_stream *stream, struct gf_rdb_reader *reader)
{
    static const struct gf_rdb_stream_visitor visitor = {
        .node = node_begin,
        .entry = entry_add,
        .state = state_set,
        .group = group_add,
        .consumer = consumer_add,
        .pending = pending_add,
        .released = released_add,
        .iid = iid_add,
        .idmp = idmp_set,
    };
    struct input in = {.stream = stream, .cursor = &reader->cursor};

    gf_rdb_stream_read(reader, &visitor, &in);
    if (in.cursor->at != in.cursor->end)
        active_times_read(stream, in.cursor);
    if (gf_rdb_ok(in.cursor) && in.cursor->at != in.cursor->end)
        annex_read(&in, reader);
}
