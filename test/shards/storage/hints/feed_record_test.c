/* The bytes of a feed's record, which logs store. */
#include <criterion/criterion.h>

#include "core/text.h"
#include "shards/storage/hints/feed_record.h"

#define NUMBERS "\1\0\0\0\0\0\0\0\2\0\0\0\0\0\0\0\3\0\0\0\0\0\0\0\4\1\0\0\0\0\0\0"

Test(feed_record, has_its_stored_form)
{
    const struct gf_bytes stored = GF_BYTES(NUMBERS "\1\3setvalue");
    struct gf_feed_record it;
    struct gf_buf bytes = {0};

    cr_assert(gf_feed_record_parse(stored, &it));
    cr_assert(it.number == 1 && it.id == 2 && it.time_ms == 3 && it.deadline_ms == 260);
    cr_assert(it.kind == GF_FEED_VALUE);
    cr_assert(gf_bytes_is(it.event, "set") && gf_bytes_is(it.detail, "value"));
    gf_feed_record_format(&it, &bytes);
    cr_assert(gf_bytes_equal(gf_buf_bytes(&bytes), stored));
    gf_buf_deinit(&bytes);
}

Test(feed_record, refuses_a_short_one_and_an_unknown_kind)
{
    const struct gf_bytes whole = GF_BYTES(NUMBERS "\0\3del");
    struct gf_feed_record it;

    for (size_t size = 0; size <= whole.size; size++)
        cr_assert_eq(gf_feed_record_parse(gf_text_head(whole, size), &it), size == whole.size);
    cr_assert_not(gf_feed_record_parse(GF_BYTES(NUMBERS "\377\3del"), &it));
}

Test(feed_record, shortens_a_long_event_and_drops_a_detail_without_a_kind)
{
    static const char name[300];
    struct gf_feed_record it = {.event = {name, sizeof(name)}, .detail = GF_BYTES("left over")};
    struct gf_buf bytes = {0};

    gf_feed_record_format(&it, &bytes);
    cr_assert(gf_feed_record_parse(gf_buf_bytes(&bytes), &it));
    cr_assert(it.event.size == UINT8_MAX && it.detail.size == 0);
    gf_buf_deinit(&bytes);
}
