/* One change on its way to a feed's stream. A key's hint for that feed is a list of these.
 *
 *   OFFSET  SIZE  MEANING
 *   0       8     the number of the feed; like all numbers, low bytes first
 *   8       8     a random id
 *   16      8     Unix time in milliseconds
 *   24      8     the key's deadline; 0: none, or the feed has no values
 *   32      1     low 4 bits: enum gf_feed_detail; high 4 bits: the format less 1
 *   33      1     the size of the event's name
 *   34            that name, and then the detail
 */
#pragma once

#include "core/buf.h"

/* Stored in logs. */
enum gf_feed_detail {
    GF_FEED_NO_DETAIL,
    GF_FEED_VALUE,   /* a string */
    GF_FEED_JSON,    /* a document, as text */
    GF_FEED_COMMAND, /* in RESP */
    GF_FEED_DUMP,
    GF_FEED_SLOTS, /* first-last: the record is about all keys of these */
    GF_FEED_LARGE, /* the new value is left out */
    GF_FEED_DETAILS_COUNT
};

/* Its texts are borrowed. */
struct gf_feed_record {
    uint64_t number;
    uint64_t id;
    uint64_t time_ms;
    uint64_t deadline_ms;
    struct gf_bytes event;
    enum gf_feed_detail kind;
    struct gf_bytes detail;
};

void gf_feed_record_format(const struct gf_feed_record *record, struct gf_buf *out);

/* gf_feed_record_is_later - it has the format of a later release. */
bool gf_feed_record_is_later(struct gf_bytes bytes);

/* gf_feed_record_parse - false: these bytes are none. */
bool gf_feed_record_parse(struct gf_bytes bytes, struct gf_feed_record *ret_record);
