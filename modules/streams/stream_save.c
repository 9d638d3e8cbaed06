/* Streams as bytes, and back.
 *
 *   entries_added  last_id  max_deleted
 *   count of blocks, each   first  base  last  live  total  weight  names  entries
 *   count of groups, each   name  last_id  entries_read
 *                           count of consumers, each   name  seen  active
 *                           count of pending, each     id  when  how often  consumer's number
 *   only if IDMP was used:  duration  maxsize  added  duplicates
 *                           count of receipts, each    producer  iid  entry  serial
 *
 * A released entry has its rank for `when`, and the number behind the last consumer's.
 *
 * Blocks are saved with what tells where they end: a replica that loads them trims as its leader.
 */
#include "modules/streams/stream_save.h"

#include <string.h>

#include "core/alloc.h"
#include "core/assert.h"
#include "core/hash.h"
#include "modules/exec.h"
#include "modules/keyspace/piece_type.h"
#include "modules/streams/stream_group.h"
#include "modules/streams/stream_idmp.h"
#include "modules/streams/stream_paging.h"

#define WEIGHT_MAX (UINT32_MAX / 4)
#define BLOCK_SIZE_MIN 13u /* bytes of a saved block, at least */
#define GROUP_SIZE_MIN 6u
#define CONSUMER_SIZE_MIN 3u
#define PENDING_SIZE_MIN 5u
#define RECEIPT_SIZE_MIN 7u

/* Saving. */

void gf_stream_save_id(struct gf_saver *saver, struct gf_id id)
{
    gf_save_u64(saver, id.ms);
    gf_save_u64(saver, id.seq);
}

static void save_block_head(struct gf_id first, const struct gf_stream_block *block,
                            struct gf_saver *saver)
{
    gf_stream_save_id(saver, first);
    gf_stream_save_id(saver, block->base);
    gf_stream_save_id(saver, block->last);
    gf_save_u64(saver, block->live);
    gf_save_u64(saver, block->total);
    gf_save_u64(saver, block->weight);
    gf_save_u64(saver, block->fields);
}

void gf_stream_save_long_block(struct gf_id first, const struct gf_stream_block *block,
                               struct gf_saver *saver)
{
    save_block_head(first, block, saver);
    gf_save_u64(saver, block->fields_size);
    gf_save_u64(saver, block->start);
}

void gf_stream_save_block(const struct gf_stream *stream, const struct gf_stream_slot *slot,
                          struct gf_saver *saver)
{
    const struct gf_stream_block *block = gf_stream_slot_read(stream, slot);

    save_block_head(slot->first, block, saver);
    gf_save_bytes(saver, (struct gf_bytes){.data = block->data, .size = block->fields_size});
    gf_save_bytes(saver, (struct gf_bytes){.data = block->data + block->start,
                                           .size = block->used - block->start});
}

static uint32_t consumer_index(const struct gf_stream_group *group,
                               const struct gf_stream_consumer *consumer)
{
    uint32_t low = 0;
    uint32_t high = group->consumers_count;
    struct gf_bytes name = gf_stream_consumer_name(consumer);

    if (consumer == group->nobody)
        return group->consumers_count;
    while (high - low > 1) {
        uint32_t middle = (low + high) / 2;

        if (gf_bytes_compare(gf_stream_consumer_name(group->consumers[middle]), name) <= 0)
            low = middle;
        else
            high = middle;
    }
    GF_ASSERT(group->consumers[low] == consumer);
    return low;
}

static struct gf_stream_consumer *consumer_at(const struct gf_stream_group *group, uint64_t index)
{
    return index < group->consumers_count ? group->consumers[index] : group->nobody;
}

void gf_stream_save_group_head(const struct gf_stream_group *group, struct gf_saver *saver)
{
    gf_save_bytes(saver, gf_stream_group_name(group));
    gf_stream_save_id(saver, group->last_id);
    gf_save_i64(saver, group->entries_read);
    gf_save_u64(saver, group->consumers_count);
    for (uint32_t i = 0; i < group->consumers_count; i++) {
        gf_save_bytes(saver, gf_stream_consumer_name(group->consumers[i]));
        gf_save_u64(saver, group->consumers[i]->seen_ms);
        gf_save_i64(saver, group->consumers[i]->active_ms);
    }
}

static void save_group(const struct gf_stream_group *group, struct gf_saver *saver)
{
    struct gf_id_cursor cursor = {.leaf = group->pending.first};
    const struct gf_stream_pending *pending;

    gf_stream_save_group_head(group, saver);
    gf_save_u64(saver, group->pending.count);
    while ((pending = gf_id_cursor_at(&group->pending, cursor)) != NULL) {
        gf_stream_save_id(saver, pending->id);
        gf_save_u64(saver, pending->delivery_ms);
        gf_save_u64(saver, pending->deliveries);
        gf_save_u64(saver, consumer_index(group, pending->consumer));
        gf_id_cursor_next(&cursor);
    }
}

void gf_stream_save_head(const struct gf_stream *stream, struct gf_saver *saver)
{
    gf_save_u64(saver, stream->entries_added);
    gf_stream_save_id(saver, stream->last_id);
    gf_stream_save_id(saver, stream->max_deleted);
}

void gf_stream_save_idmp_head(const struct gf_stream *stream, struct gf_saver *saver)
{
    gf_save_u64(saver, stream->idmp->head.duration_s);
    gf_save_u64(saver, stream->idmp->head.maxsize);
    gf_save_u64(saver, stream->idmp->head.added);
    gf_save_u64(saver, stream->idmp->head.duplicates);
}

void gf_stream_save_receipt(const struct gf_stream_receipt *receipt, struct gf_saver *saver)
{
    gf_save_bytes(saver, receipt->producer);
    gf_save_bytes(saver, receipt->iid);
    gf_stream_save_id(saver, receipt->entry);
    gf_save_u64(saver, receipt->serial);
}

static void save_idmp(const struct gf_stream *stream, struct gf_saver *saver)
{
    const struct gf_id_tree *receipts = &stream->idmp->by_age;
    struct gf_id_cursor cursor = {.leaf = receipts->first};

    gf_stream_save_idmp_head(stream, saver);
    gf_save_u64(saver, receipts->count);
    while (cursor.leaf)
        gf_stream_save_receipt(gf_stream_receipt_next(receipts, &cursor), saver);
}

void gf_stream_save(const struct gf_stream *stream, struct gf_saver *saver)
{
    struct gf_id_cursor cursor = {.leaf = stream->blocks.first};
    const struct gf_stream_slot *slot;

    gf_stream_save_head(stream, saver);
    gf_save_u64(saver, stream->blocks.count);
    while ((slot = gf_id_cursor_at(&stream->blocks, cursor)) != NULL) {
        gf_stream_save_block(stream, slot, saver);
        gf_id_cursor_next(&cursor);
    }
    gf_save_u64(saver, stream->groups_count);
    for (uint32_t i = 0; i < stream->groups_count; i++)
        save_group(stream->groups[i], saver);
    if (stream->idmp)
        save_idmp(stream, saver);
}

/* Loading. */

struct gf_id gf_stream_load_id(struct gf_loader *loader)
{
    uint64_t ms = gf_load_u64(loader);
    uint64_t seq = gf_load_u64(loader);

    return (struct gf_id){.ms = ms, .seq = seq};
}

/* load_u32 - a number of at most `max`. */
static uint32_t load_u32(struct gf_loader *loader, uint32_t max)
{
    uint64_t value = gf_load_u64(loader);

    if (value > max) {
        gf_loader_fail(loader);
        return 0;
    }
    return (uint32_t)value;
}

/* block_load - a block in memory of its own, with the data that follows; NULL: there is none. */
static struct gf_stream_block *block_load(struct gf_loader *loader, struct gf_stream_block *head)
{
    struct gf_bytes fields = gf_load_bytes(loader);
    struct gf_bytes entries = gf_load_bytes(loader);
    size_t used = fields.size + entries.size;
    struct gf_stream_block *block =
        used <= UINT32_MAX / 2 ? gf_alloc_try(GF_MEMORY_DATA, sizeof(*block) + used) : NULL;

    if (!block)
        return NULL;
    head->fields_size = head->start = (uint32_t)fields.size;
    head->used = (uint32_t)used;
    memcpy(block->data, fields.data, fields.size);
    memcpy(block->data + fields.size, entries.data, entries.size);
    return block;
}

static struct gf_stream_block *
long_block_load(struct gf_loader *loader, struct gf_stream_block *head, struct gf_long_string *data)
{
    struct gf_stream_block *block = (void *)data->block;

    if (data->size > UINT32_MAX / 2)
        return NULL;
    head->fields_size = load_u32(loader, UINT32_MAX);
    head->start = load_u32(loader, UINT32_MAX);
    head->used = (uint32_t)data->size;
    data->block = NULL;
    return block;
}

struct gf_stream_block *gf_stream_load_block(struct gf_loader *loader, struct gf_long_string *data,
                                             struct gf_id last, struct gf_id *ret_first)
{
    struct gf_stream_block head = {.live = 0};
    struct gf_stream_block *block;
    struct gf_id below = *ret_first = gf_stream_load_id(loader);

    head.base = gf_stream_load_id(loader);
    head.last = gf_stream_load_id(loader);
    head.live = load_u32(loader, UINT32_MAX);
    head.total = load_u32(loader, UINT32_MAX);
    head.weight = load_u32(loader, WEIGHT_MAX);
    head.fields = load_u32(loader, INT32_MAX) & INT32_MAX;
    if (head.live == 0 || !gf_id_previous(&below) || gf_id_compare(last, *ret_first) >= 0 ||
        gf_id_compare(below, head.base) > 0)
        return NULL;
    block = data ? long_block_load(loader, &head, data) : block_load(loader, &head);
    if (!block)
        return NULL;
    *block = head;
    block->capacity = (uint32_t)(gf_alloc_size(block) - sizeof(*block));
    if (!gf_loader_ok(loader) || !gf_stream_block_is_sound(block)) {
        gf_free(GF_MEMORY_DATA, block);
        return NULL;
    }
    block->tail_removed = true; /* so that the edge is looked for */
    block->tail_removed = gf_id_compare(gf_stream_block_edge(block), block->last) != 0;
    return block;
}

bool gf_stream_load_last_block(struct gf_stream *stream, struct gf_loader *loader,
                               struct gf_long_string *data)
{
    struct gf_stream_slot *slot = gf_id_tree_last(&stream->blocks);
    struct gf_id first;
    struct gf_stream_block *block =
        gf_stream_load_block(loader, data, slot ? gf_stream_slot_last(slot) : GF_ID_MIN, &first);

    if (!block)
        return false;
    gf_stream_slot_add(stream, first, block);
    stream->length += block->live;
    return true;
}

void gf_stream_load_head(struct gf_stream *stream, struct gf_loader *loader)
{
    stream->entries_added = gf_load_u64(loader);
    stream->last_id = gf_stream_load_id(loader);
    stream->max_deleted = gf_stream_load_id(loader);
}

bool gf_stream_head_fits(const struct gf_stream *stream)
{
    return stream->entries_added >= stream->length &&
           gf_id_compare(gf_stream_edge_id(stream), stream->last_id) <= 0;
}

static bool load_blocks(struct gf_stream *stream, struct gf_loader *loader)
{
    uint64_t count = gf_load_count(loader, BLOCK_SIZE_MIN);

    for (uint64_t i = 0; i < count; i++) {
        if (!gf_stream_load_last_block(stream, loader, NULL))
            return false;
    }
    return gf_loader_ok(loader) && gf_stream_head_fits(stream);
}

static bool load_consumers(struct gf_stream_group *group, struct gf_loader *loader)
{
    uint64_t count = gf_load_count(loader, CONSUMER_SIZE_MIN);

    for (uint64_t i = 0; i < count; i++) {
        struct gf_bytes name = gf_load_bytes(loader);
        uint64_t seen_ms = gf_load_u64(loader);
        int64_t active_ms = gf_load_i64(loader);
        struct gf_stream_consumer *consumer;

        if (!gf_loader_ok(loader) || gf_stream_consumer_find(group, name))
            return false;
        consumer = gf_stream_consumer_add(group, name, seen_ms);
        if (!consumer)
            return false;
        consumer->active_ms = active_ms;
    }
    return gf_loader_ok(loader);
}

static bool load_pending(struct gf_stream_group *group, struct gf_loader *loader)
{
    uint64_t count = gf_load_count(loader, PENDING_SIZE_MIN);

    for (uint64_t i = 0; i < count; i++) {
        struct gf_id id = gf_stream_load_id(loader);
        uint64_t delivery_ms = gf_load_u64(loader);
        uint64_t deliveries = gf_load_u64(loader);
        uint64_t consumer = gf_load_u64(loader);
        const struct gf_id *last = gf_id_tree_last(&group->pending);

        if (!gf_loader_ok(loader) || consumer > group->consumers_count ||
            (last && gf_id_compare(*last, id) >= 0))
            return false;
        gf_stream_pending_put(group,
                              (struct gf_stream_pending){.id = id,
                                                         .delivery_ms = delivery_ms,
                                                         .deliveries = deliveries,
                                                         .consumer = consumer_at(group, consumer)});
    }
    return gf_loader_ok(loader);
}

static bool load_groups(struct gf_stream *stream, struct gf_loader *loader)
{
    uint64_t count = gf_load_count(loader, GROUP_SIZE_MIN);

    for (uint64_t i = 0; i < count; i++) {
        struct gf_bytes name = gf_load_bytes(loader);
        struct gf_stream_group *group;

        if (!gf_loader_ok(loader) || gf_stream_group_find(stream, name))
            return false;
        group = gf_stream_group_add(stream, name);
        if (!group)
            return false;
        group->last_id = gf_stream_load_id(loader);
        group->entries_read = gf_load_i64(loader);
        if (!load_consumers(group, loader) || !load_pending(group, loader))
            return false;
    }
    return gf_loader_ok(loader);
}

bool gf_stream_load_idmp_head(struct gf_stream *stream, struct gf_loader *loader)
{
    struct gf_stream_idmp_head head;

    head.duration_s = gf_load_u64(loader);
    head.maxsize = gf_load_u64(loader);
    head.added = gf_load_u64(loader);
    head.duplicates = gf_load_u64(loader);
    return gf_stream_idmp_set_head(stream, head);
}

bool gf_stream_load_receipt(struct gf_stream *stream, struct gf_loader *loader)
{
    struct gf_stream_receipt receipt;

    receipt.producer = gf_load_bytes(loader);
    receipt.iid = gf_load_bytes(loader);
    receipt.entry = gf_stream_load_id(loader);
    receipt.serial = gf_load_u64(loader);
    return gf_loader_ok(loader) && gf_stream_receipt_restore(stream, &receipt);
}

static bool load_idmp(struct gf_stream *stream, struct gf_loader *loader)
{
    if (!gf_stream_load_idmp_head(stream, loader))
        return false;
    for (uint64_t left = gf_load_count(loader, RECEIPT_SIZE_MIN); left > 0; left--) {
        if (!gf_stream_load_receipt(stream, loader))
            return false;
    }
    return gf_loader_ok(loader);
}

struct gf_stream *gf_stream_load(struct gf_loader *loader)
{
    struct gf_stream *stream = gf_stream_create();

    gf_stream_load_head(stream, loader);
    if (load_blocks(stream, loader) && load_groups(stream, loader) &&
        (gf_loader_left(loader) == 0 || load_idmp(stream, loader)))
        return stream;
    gf_stream_destroy(stream);
    return NULL;
}

/* Copying. */

static bool copy_group(struct gf_stream *copy, const struct gf_stream_group *group,
                       struct gf_pace *pace)
{
    struct gf_stream_group *to = gf_stream_group_add(copy, gf_stream_group_name(group));
    struct gf_id_cursor cursor = {.leaf = group->pending.first};
    const struct gf_stream_pending *pending;

    if (!to)
        return false;
    to->last_id = group->last_id;
    to->entries_read = group->entries_read;
    for (uint32_t i = 0; i < group->consumers_count; i++) {
        const struct gf_stream_consumer *from = group->consumers[i];
        struct gf_stream_consumer *consumer =
            gf_stream_consumer_add(to, gf_stream_consumer_name(from), from->seen_ms);

        if (!consumer)
            return false;
        consumer->active_ms = from->active_ms;
    }
    while ((pending = gf_id_cursor_at(&group->pending, cursor)) != NULL) {
        struct gf_stream_pending record = *pending;

        record.consumer = consumer_at(to, consumer_index(group, pending->consumer));
        gf_stream_pending_put(to, record);
        gf_id_cursor_next(&cursor);
        gf_pace_step(pace, 1);
    }
    return true;
}

static bool copy_blocks(struct gf_stream *copy, const struct gf_stream *stream,
                        struct gf_pace *pace)
{
    struct gf_id_cursor cursor = {.leaf = stream->blocks.first};
    const struct gf_stream_slot *slot;

    while ((slot = gf_id_cursor_at(&stream->blocks, cursor)) != NULL) {
        struct gf_stream_block *block = slot->block;

        if (gf_block_is_on_disk(block))
            gf_disk_extent_acquire(gf_disk_extent_of(block));
        else if (!(block = gf_stream_block_copy(block)))
            return false;
        gf_stream_slot_add(copy, slot->first, block);
        gf_id_cursor_next(&cursor);
        gf_pace_step(pace, 8);
    }
    return true;
}

static bool copy_idmp(struct gf_stream *copy, const struct gf_stream_idmp *idmp,
                      struct gf_pace *pace)
{
    struct gf_id_cursor cursor = {.leaf = idmp->by_age.first};

    while (cursor.leaf) {
        if (!gf_stream_receipt_restore(copy, gf_stream_receipt_next(&idmp->by_age, &cursor)))
            return false;
        gf_pace_step(pace, 4);
    }
    return gf_stream_idmp_set_head(copy, idmp->head);
}

struct gf_stream *gf_stream_copy(const struct gf_stream *stream, struct gf_pace *pace)
{
    struct gf_stream *copy = gf_stream_create();
    bool copied =
        copy_blocks(copy, stream, pace) && copy_idmp(copy, gf_stream_idmp_of(stream), pace);

    copy->length = stream->length;
    copy->entries_added = stream->entries_added;
    copy->last_id = stream->last_id;
    copy->max_deleted = stream->max_deleted;
    for (uint32_t i = 0; i < stream->groups_count && copied; i++)
        copied = copy_group(copy, stream->groups[i], pace);
    if (copied)
        return copy;
    gf_stream_destroy(copy);
    return NULL;
}

/* The digest. */

static uint64_t digest_value(uint64_t digest, const struct gf_stream_value *value)
{
    if (!value->bytes.data)
        return gf_hash64(&value->number, sizeof(value->number), digest + 1);
    return gf_hash64(value->bytes.data, value->bytes.size, digest);
}

static uint64_t digest_entry(uint64_t digest, struct gf_stream_entry *entry)
{
    struct gf_stream_value pair[2];

    digest = gf_hash64(&entry->id, sizeof(entry->id), digest + entry->count);
    for (uint32_t i = 0; i < entry->count; i++) {
        gf_stream_entry_pair(entry, pair);
        digest = digest_value(digest_value(digest, &pair[0]), &pair[1]);
    }
    return digest;
}

/* A consumer's seen_ms is left out: a read that finds nothing sets it, and is not logged. */
static uint64_t digest_group(uint64_t digest, const struct gf_stream_group *group)
{
    struct gf_id_cursor cursor = {.leaf = group->pending.first};
    const struct gf_stream_pending *pending;

    digest = gf_hash64(group->name, group->name_size, digest);
    digest = gf_hash64(&group->last_id, sizeof(group->last_id), digest);
    digest = gf_hash64(&group->entries_read, sizeof(group->entries_read), digest);
    for (uint32_t i = 0; i < group->consumers_count; i++) {
        const struct gf_stream_consumer *consumer = group->consumers[i];

        digest = gf_hash64(consumer->name, consumer->name_size, digest);
        digest = gf_hash64(&consumer->active_ms, sizeof(consumer->active_ms), digest);
    }
    while ((pending = gf_id_cursor_at(&group->pending, cursor)) != NULL) {
        uint64_t facts[] = {pending->id.ms, pending->id.seq, gf_stream_pending_time(group, pending),
                            pending->deliveries, consumer_index(group, pending->consumer)};

        digest = gf_hash64(facts, sizeof(facts), digest);
        gf_id_cursor_next(&cursor);
    }
    return digest;
}

static uint64_t digest_idmp(const struct gf_stream_idmp *idmp)
{
    uint64_t sum = gf_hash64(&idmp->head, sizeof(idmp->head), 0);
    struct gf_id_cursor cursor = {.leaf = idmp->by_hash.first};
    const struct gf_stream_receipt_slot *slot;

    for (; (slot = gf_id_cursor_at(&idmp->by_hash, cursor)) != NULL; gf_id_cursor_next(&cursor))
        sum += gf_hash64(&slot->receipt->entry, sizeof(struct gf_id), slot->key.ms);
    return sum;
}

uint64_t gf_stream_digest(const struct gf_stream *stream, uint64_t seed)
{
    uint64_t facts[] = {stream->entries_added, stream->last_id.ms, stream->last_id.seq,
                        stream->max_deleted.ms, stream->max_deleted.seq};
    uint64_t digest = gf_hash64(facts, sizeof(facts), seed);
    struct gf_stream_walk walk;
    struct gf_stream_entry entry;

    gf_stream_walk_start(&walk, stream, GF_ID_MIN, GF_ID_MAX);
    while (gf_stream_walk_next(&walk, &entry))
        digest = digest_entry(digest, &entry);
    for (uint32_t i = 0; i < stream->groups_count; i++)
        digest = digest_group(digest, stream->groups[i]);
    /* Without IDMP, the digest is the one that earlier releases compute. */
    return digest + digest_idmp(gf_stream_idmp_of(stream)) - digest_idmp(&gf_stream_idmp_unused);
}
