/* The receipts of a stream's producers. See stream_idmp.h. */
#include "modules/streams/stream_idmp.h"

#include <endian.h>
#include <string.h>

#include "core/alloc.h"
#include "core/assert.h"
#include "core/hash.h"
#include "core/pace.h"
#include "modules/streams/stream_pieces.h"

#define PURGE_COUNT 8 /* more than the one receipt that an XADD adds */
#define RECEIPT_STEPS 4
#define SEEDS ((struct gf_id){0, UINT64_C(0x9e3779b97f4a7c15)})

const struct gf_stream_idmp gf_stream_idmp_unused = {.head = {.duration_s = 100, .maxsize = 100}};

const struct gf_stream_idmp *gf_stream_idmp_of(const struct gf_stream *stream)
{
    return stream->idmp ? stream->idmp : &gf_stream_idmp_unused;
}

static struct gf_stream_idmp *idmp_make(struct gf_stream *stream)
{
    if (stream->idmp)
        return stream->idmp;
    stream->idmp = gf_alloc(GF_MEMORY_DATA, sizeof(*stream->idmp));
    *stream->idmp = gf_stream_idmp_unused;
    gf_id_tree_init(&stream->idmp->by_age, sizeof(struct gf_stream_receipt_slot));
    gf_id_tree_init(&stream->idmp->by_hash, sizeof(struct gf_stream_receipt_slot));
    gf_id_tree_init(&stream->idmp->producers, sizeof(struct gf_stream_producer));
    return stream->idmp;
}

bool gf_stream_idmp_set_head(struct gf_stream *stream, struct gf_stream_idmp_head head)
{
    if (head.duration_s < 1 || head.duration_s > GF_STREAM_IDMP_DURATION_MAX || head.maxsize < 1 ||
        head.maxsize > GF_STREAM_IDMP_MAXSIZE_MAX)
        return false;
    if (memcmp(&head, &gf_stream_idmp_of(stream)->head, sizeof(head)) != 0)
        idmp_make(stream)->head = head;
    return true;
}

/* Finding. */

static struct gf_id hash(struct gf_bytes bytes, struct gf_id seeds)
{
    return (struct gf_id){gf_hash64(bytes.data, bytes.size, seeds.ms),
                          gf_hash64(bytes.data, bytes.size, seeds.seq)};
}

static struct gf_id producer_hash(const struct gf_stream_receipt *receipt)
{
    return hash(receipt->producer, SEEDS);
}

static struct gf_id receipt_hash(const struct gf_stream_receipt *receipt)
{
    return hash(receipt->iid, producer_hash(receipt));
}

struct gf_bytes gf_stream_iid_make(char text[GF_STREAM_IID_SIZE],
                                   const struct gf_stream_words *words)
{
    struct gf_id sum = GF_ID_MIN;

    for (uint32_t i = 0; i < words->count; i += 2) {
        struct gf_id pair = hash(words->words[i + 1], hash(words->words[i], SEEDS));

        sum.ms += pair.ms;
        sum.seq += pair.seq;
    }
    sum = (struct gf_id){htole64(sum.ms), htole64(sum.seq)};
    return (struct gf_bytes){.data = memcpy(text, &sum, sizeof(sum)), .size = sizeof(sum)};
}

static struct gf_stream_receipt *receipt_of(const struct gf_stream_receipt_slot *slot)
{
    return slot ? slot->receipt : NULL;
}

struct gf_stream_receipt *gf_stream_receipt_next(const struct gf_id_tree *tree,
                                                 struct gf_id_cursor *cursor)
{
    struct gf_stream_receipt *receipt = receipt_of(gf_id_cursor_at(tree, *cursor));

    if (receipt)
        gf_id_cursor_next(cursor);
    return receipt;
}

static struct gf_stream_receipt *oldest(const struct gf_stream *stream)
{
    return receipt_of(gf_id_tree_first(&gf_stream_idmp_of(stream)->by_age));
}

static bool is_expired(const struct gf_stream *stream, const struct gf_stream_receipt *receipt,
                       uint64_t now_ms)
{
    return receipt && receipt->entry.ms <= now_ms &&
           now_ms - receipt->entry.ms >= gf_stream_idmp_of(stream)->head.duration_s * 1000;
}

const struct gf_stream_receipt *gf_stream_receipt_find(const struct gf_stream *stream,
                                                       const struct gf_stream_receipt *like,
                                                       uint64_t now_ms)
{
    const struct gf_stream_receipt *receipt =
        receipt_of(gf_id_tree_find(&gf_stream_idmp_of(stream)->by_hash, receipt_hash(like)));

    return is_expired(stream, receipt, now_ms) ? NULL : receipt;
}

/* Removing. */

static void receipt_free(struct gf_stream_idmp *idmp, struct gf_stream_receipt *receipt)
{
    struct gf_stream_producer *producer = gf_id_tree_find(&idmp->producers, producer_hash(receipt));

    GF_ASSERT(producer != NULL);
    (void)gf_id_tree_remove(&producer->by_age, gf_stream_receipt_age(receipt));
    if (producer->by_age.count == 0)
        (void)gf_id_tree_remove(&idmp->producers, producer->hash);
    (void)gf_id_tree_remove(&idmp->by_age, gf_stream_receipt_age(receipt));
    (void)gf_id_tree_remove(&idmp->by_hash, receipt_hash(receipt));
    idmp->size -= gf_alloc_size(receipt);
    gf_free(GF_MEMORY_DATA, receipt);
}

static void receipt_drop(struct gf_stream *stream, struct gf_stream_receipt *receipt)
{
    if (!receipt)
        return;
    gf_stream_tell_receipt_going(stream, receipt);
    receipt_free(stream->idmp, receipt);
}

void gf_stream_receipt_remove(struct gf_stream *stream, struct gf_id age)
{
    if (stream->idmp)
        receipt_drop(stream, receipt_of(gf_id_tree_find(&stream->idmp->by_age, age)));
}

void gf_stream_idmp_purge(struct gf_stream *stream, uint64_t now_ms)
{
    for (uint32_t i = 0; i < PURGE_COUNT && is_expired(stream, oldest(stream), now_ms); i++)
        receipt_drop(stream, oldest(stream));
}

void gf_stream_idmp_clear(struct gf_stream *stream, struct gf_pace *pace)
{
    while (oldest(stream)) {
        receipt_drop(stream, oldest(stream));
        gf_pace_step(pace, RECEIPT_STEPS);
    }
}

bool gf_stream_idmp_free_slice(struct gf_stream *stream, uint64_t *budget)
{
    for (; oldest(stream); (*budget)--) {
        if (*budget == 0)
            return false;
        receipt_free(stream->idmp, oldest(stream));
    }
    gf_free(GF_MEMORY_DATA, stream->idmp);
    stream->idmp = NULL;
    return true;
}

/* Adding. */

struct gf_stream_receipt *gf_stream_receipt_copy(const struct gf_stream_receipt *receipt)
{
    struct gf_bytes producer = receipt->producer;
    struct gf_bytes iid = receipt->iid;
    struct gf_stream_receipt *copy =
        gf_alloc_try(GF_MEMORY_DATA, sizeof(*copy) + producer.size + iid.size);

    if (!copy)
        return NULL;
    *copy = *receipt;
    copy->producer.data = memcpy(copy + 1, producer.data, producer.size);
    copy->iid.data = memcpy((char *)(copy + 1) + producer.size, iid.data, iid.size);
    return copy;
}

static void slot_add(struct gf_id_tree *tree, struct gf_id key, struct gf_stream_receipt *receipt)
{
    struct gf_stream_receipt_slot *slot = gf_id_tree_add(tree, key);

    slot->receipt = receipt;
}

static void receipt_add(struct gf_stream_idmp *idmp, struct gf_stream_receipt *receipt)
{
    struct gf_stream_producer *producer = gf_id_tree_find(&idmp->producers, producer_hash(receipt));

    if (!producer) {
        producer = gf_id_tree_add(&idmp->producers, producer_hash(receipt));
        gf_id_tree_init(&producer->by_age, sizeof(struct gf_stream_receipt_slot));
    }
    slot_add(&producer->by_age, gf_stream_receipt_age(receipt), receipt);
    slot_add(&idmp->by_age, gf_stream_receipt_age(receipt), receipt);
    slot_add(&idmp->by_hash, receipt_hash(receipt), receipt);
    idmp->size += gf_alloc_size(receipt);
    if (receipt->serial > idmp->serial)
        idmp->serial = receipt->serial;
}

void gf_stream_receipt_issue(struct gf_stream *stream, struct gf_stream_receipt *receipt)
{
    struct gf_stream_idmp *idmp = idmp_make(stream);
    const struct gf_stream_producer *producer;

    receipt_drop(stream, receipt_of(gf_id_tree_find(&idmp->by_hash, receipt_hash(receipt))));
    producer = gf_id_tree_find(&idmp->producers, producer_hash(receipt));
    if (producer && producer->by_age.count >= idmp->head.maxsize)
        receipt_drop(stream, receipt_of(gf_id_tree_first(&producer->by_age)));
    receipt->serial = idmp->serial;
    do /* a restored serial may be so high that the count wraps */
        receipt->serial++;
    while (gf_id_tree_find(&idmp->by_age, gf_stream_receipt_age(receipt)));
    receipt_add(idmp, receipt);
    idmp->head.added++;
    gf_stream_tell_receipt(stream, receipt);
}

bool gf_stream_receipt_restore(struct gf_stream *stream, const struct gf_stream_receipt *saved)
{
    struct gf_stream_idmp *idmp = idmp_make(stream);
    struct gf_stream_receipt *receipt;

    if (saved->producer.size == 0 || saved->iid.size == 0 ||
        gf_id_tree_find(&idmp->by_hash, receipt_hash(saved)) ||
        gf_id_tree_find(&idmp->by_age, gf_stream_receipt_age(saved)))
        return false;
    receipt = gf_stream_receipt_copy(saved);
    if (receipt)
        receipt_add(idmp, receipt);
    return receipt != NULL;
}

/* Figures. */

struct gf_stream_idmp_counts gf_stream_idmp_count(const struct gf_stream *stream, uint64_t now_ms,
                                                  struct gf_pace *pace)
{
    const struct gf_stream_idmp *idmp = gf_stream_idmp_of(stream);
    struct gf_stream_idmp_counts counts = {idmp->producers.count, idmp->by_age.count};
    struct gf_id_cursor cursor = {.leaf = idmp->by_age.first};
    const struct gf_stream_receipt *receipt;

    while ((receipt = gf_stream_receipt_next(&idmp->by_age, &cursor)) &&
           is_expired(stream, receipt, now_ms)) {
        const struct gf_stream_producer *producer =
            gf_id_tree_find(&idmp->producers, producer_hash(receipt));

        counts.producers -= receipt == receipt_of(gf_id_tree_last(&producer->by_age));
        counts.receipts--;
        gf_pace_step(pace, 1);
    }
    return counts;
}

uint64_t gf_stream_idmp_memory(const struct gf_stream *stream)
{
    const struct gf_stream_idmp *idmp = stream->idmp;

    if (!idmp)
        return 0;
    return sizeof(*idmp) + idmp->size + gf_id_tree_memory(&idmp->producers) +
           3 * gf_id_tree_memory(&idmp->by_age); /* each receipt is in three trees */
}
