/* See feed_record.h. */
#include "shards/storage/hints/feed_record.h"

#include <endian.h>

#include "core/text.h"

enum { NUMBERS_COUNT = 4, KIND_OFFSET = 32, EVENT_SIZE_OFFSET, HEAD_SIZE };
enum { KIND_BITS = 4 };

_Static_assert(GF_FEED_DETAILS_COUNT <= 1 << KIND_BITS, "the format has the other bits");

void gf_feed_record_format(const struct gf_feed_record *record, struct gf_buf *out)
{
    const uint64_t numbers[NUMBERS_COUNT] = {htole64(record->number), htole64(record->id),
                                             htole64(record->time_ms),
                                             htole64(record->deadline_ms)};
    struct gf_bytes event = gf_text_head(record->event, UINT8_MAX);
    char head[HEAD_SIZE];

    memcpy(head, numbers, sizeof(numbers));
    head[KIND_OFFSET] = (char)record->kind;
    head[EVENT_SIZE_OFFSET] = (char)event.size;
    gf_buf_add(out, (struct gf_bytes){head, sizeof(head)});
    gf_buf_add(out, event);
    if (record->kind != GF_FEED_NO_DETAIL)
        gf_buf_add(out, record->detail);
}

bool gf_feed_record_is_later(struct gf_bytes bytes)
{
    return bytes.size > KIND_OFFSET && (uint8_t)bytes.data[KIND_OFFSET] >> KIND_BITS != 0;
}

bool gf_feed_record_parse(struct gf_bytes bytes, struct gf_feed_record *ret_record)
{
    const uint8_t *head = (const uint8_t *)bytes.data;
    uint64_t numbers[NUMBERS_COUNT];

    if (bytes.size < HEAD_SIZE || head[KIND_OFFSET] >= GF_FEED_DETAILS_COUNT ||
        head[EVENT_SIZE_OFFSET] > bytes.size - HEAD_SIZE)
        return false;
    memcpy(numbers, head, sizeof(numbers));
    bytes = gf_text_skip(bytes, HEAD_SIZE);
    *ret_record = (struct gf_feed_record){
        .number = le64toh(numbers[0]),
        .id = le64toh(numbers[1]),
        .time_ms = le64toh(numbers[2]),
        .deadline_ms = le64toh(numbers[3]),
        .event = gf_text_head(bytes, head[EVENT_SIZE_OFFSET]),
        .kind = (enum gf_feed_detail)head[KIND_OFFSET],
        .detail = gf_text_skip(bytes, head[EVENT_SIZE_OFFSET]),
    };
    return true;
}
