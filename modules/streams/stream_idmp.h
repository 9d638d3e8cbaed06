/* What a stream remembers so that XADD can be repeated safely.
 *
 * A producer gives each message an idempotent id, the iid. A receipt says which entry that message
 * became. It is valid until the time in the entry's id is `duration_s` ago, and while it is among
 * the producer's newest `maxsize`. Expired receipts are invisible, and XADD frees them.
 *
 * Producers and iids are told apart by hashes of 128 bits.
 */
#pragma once

#include "core/bytes.h"
#include "modules/streams/stream.h"

#define GF_STREAM_IDMP_DURATION_MAX 86400
#define GF_STREAM_IDMP_MAXSIZE_MAX 10000
#define GF_STREAM_IID_SIZE 16 /* of IDMPAUTO */

struct gf_stream_receipt {
    struct gf_bytes producer;
    struct gf_bytes iid;
    struct gf_id entry;
    uint64_t serial; /* orders the receipts of one millisecond */
};

struct gf_stream_idmp_head {
    uint64_t duration_s;
    uint64_t maxsize;
    uint64_t added;      /* receipts, ever */
    uint64_t duplicates; /* XADDs that found one */
};

/* The records of the trees. */
struct gf_stream_receipt_slot {
    struct gf_id key;
    struct gf_stream_receipt *receipt;
};

struct gf_stream_producer {
    struct gf_id hash;
    struct gf_id_tree by_age; /* of slots; never empty */
};

struct gf_stream_idmp {
    struct gf_stream_idmp_head head;
    struct gf_id_tree by_age;  /* of slots; owns the receipts */
    struct gf_id_tree by_hash; /* of slots, by the hash of producer and iid */
    struct gf_id_tree producers;
    uint64_t serial;          /* no receipt has a higher one */
    uint64_t size;            /* bytes of the receipts */
    struct gf_id unsaved_age; /* the stream's tap has saved the receipts below this */
};

/* The default settings, and no receipts. */
extern const struct gf_stream_idmp gf_stream_idmp_unused;

static inline struct gf_id gf_stream_receipt_age(const struct gf_stream_receipt *receipt)
{
    return (struct gf_id){.ms = receipt->entry.ms, .seq = receipt->serial};
}

/* gf_stream_receipt_next - the receipt at the cursor of a tree of slots, or NULL. Moves on. */
struct gf_stream_receipt *gf_stream_receipt_next(const struct gf_id_tree *tree,
                                                 struct gf_id_cursor *cursor);

/* gf_stream_idmp_of - the stream's, or gf_stream_idmp_unused. */
const struct gf_stream_idmp *gf_stream_idmp_of(const struct gf_stream *stream);

/* gf_stream_idmp_set_head - false when the settings are out of range. */
bool gf_stream_idmp_set_head(struct gf_stream *stream, struct gf_stream_idmp_head head);

/* gf_stream_iid_make - the iid of IDMPAUTO: a hash of the pairs, in whatever order they are. */
struct gf_bytes gf_stream_iid_make(char text[GF_STREAM_IID_SIZE],
                                   const struct gf_stream_words *words);

/* gf_stream_receipt_find - the valid receipt with the producer and iid of `like`, or NULL. */
const struct gf_stream_receipt *gf_stream_receipt_find(const struct gf_stream *stream,
                                                       const struct gf_stream_receipt *like,
                                                       uint64_t now_ms);

/* gf_stream_receipt_copy - one block of GF_MEMORY_DATA, with the names; NULL: no memory. */
struct gf_stream_receipt *gf_stream_receipt_copy(const struct gf_stream_receipt *receipt);

/* gf_stream_receipt_issue - the stream takes such a block, and counts it. It replaces an expired
 * receipt of the same message, or the oldest of a producer that has too many. */
void gf_stream_receipt_issue(struct gf_stream *stream, struct gf_stream_receipt *receipt);

/* gf_stream_receipt_restore - add a copy of a saved receipt. False: it clashes, or no memory. */
bool gf_stream_receipt_restore(struct gf_stream *stream, const struct gf_stream_receipt *saved);

/* gf_stream_receipt_remove - does nothing if there is none of this age. */
void gf_stream_receipt_remove(struct gf_stream *stream, struct gf_id age);

/* gf_stream_idmp_purge - free a few expired receipts. */
void gf_stream_idmp_purge(struct gf_stream *stream, uint64_t now_ms);
/* gf_stream_idmp_clear - free all receipts. May pause. */
void gf_stream_idmp_clear(struct gf_stream *stream, struct gf_pace *pace);
/* gf_stream_idmp_free_slice - as gf_id_tree_clear_slice. */
bool gf_stream_idmp_free_slice(struct gf_stream *stream, uint64_t *budget);

struct gf_stream_idmp_counts {
    uint64_t producers;
    uint64_t receipts;
};

/* gf_stream_idmp_count - without the expired receipts; O(N) in those. May pause. */
struct gf_stream_idmp_counts gf_stream_idmp_count(const struct gf_stream *stream, uint64_t now_ms,
                                                  struct gf_pace *pace);
/* gf_stream_idmp_memory - bytes, about. */
uint64_t gf_stream_idmp_memory(const struct gf_stream *stream);
