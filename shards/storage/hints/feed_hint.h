/* A key's hints for feeds: in each feed's hidden database, a list of feed_record.h. */
#pragma once

#include "shards/base/partitions/slot.h"
#include "shards/storage/hints/feed_record.h"
#include "shards/storage/hints/key_edit.h"

#define GF_FEED_VALUE_SIZE_MAX (64u << 10) /* bytes of a string; about, of another value */

struct gf_feed_change {
    uint32_t class; /* enum gf_event_class */
    struct gf_bytes event;
    struct gf_bytes command; /* in RESP: it makes this change to the key's old value; or empty */
    bool is_bare;            /* the value is as the key's previous entry has left it */
    uint64_t alive_ms;       /* the time at which to look at the key */
};

/* gf_feed_hints_add - for each of `feeds` that wants the class. Returns what a feed with values
 * has got. */
enum gf_feed_detail gf_feed_hints_add(struct gf_key_edit *edit, uint32_t feeds,
                                      const struct gf_feed_change *change);

/* gf_feed_hints_wanted - one of these feeds wants changes of this class. */
bool gf_feed_hints_wanted(const struct gf_worker *worker, uint32_t feeds, uint32_t class);

/* gf_feed_hints_want_values - one of `feeds` wants them for this class. */
bool gf_feed_hints_want_values(const struct gf_worker *worker, uint32_t feeds, uint32_t class);

/* gf_feed_hint_peek - the oldest record, valid until the edit's next run. false: there is none. */
bool gf_feed_hint_peek(struct gf_key_edit *edit, uint32_t index, struct gf_feed_record *ret_record);

/* gf_feed_hint_length, gf_feed_hint_truncate - to take the newest records back. */
uint64_t gf_feed_hint_length(struct gf_key_edit *edit, uint32_t index);
void gf_feed_hint_truncate(struct gf_key_edit *edit, uint32_t index, uint64_t length);

/* gf_feed_hints_note_loss - a cache's partition begins empty on this core. The records that say so
 * are hints of gf_feed_loss_key, which a courier must deliver before the partition's others. */
void gf_feed_hints_note_loss(struct gf_worker *worker, uint16_t partition);
struct gf_bytes gf_feed_loss_key(const struct gf_worker *worker, uint16_t partition,
                                 char text[GF_SLOT_TAG_SIZE]);
