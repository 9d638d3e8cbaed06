/* The lines of `hint-destinations`, and the keys that they cover. */
#include <criterion/criterion.h>

#include "core/text.h"
#include "shards/base/settings/destinations.h"

#define FIRST "feed 0 5 changes PREFIX ab PREFIX %00%80 VALUES MAXLEN 0;"
#define LAST "feed 7 9 abc;"

Test(destinations, cover_their_prefixes_but_no_stream)
{
    struct gf_destinations *all = gf_destinations_create(GF_BYTES(FIRST LAST));

    cr_assert_eq(gf_destinations_covering(all, GF_BYTES("ab")), 0x81);
    cr_assert_eq(gf_destinations_covering(all, GF_BYTES("abcd")), 0x81);
    cr_assert_eq(gf_destinations_covering(all, GF_BYTES("\0\200x")), 0x81);
    cr_assert_eq(gf_destinations_covering(all, GF_BYTES("a")), 0x80);
    cr_assert_eq(gf_destinations_covering(all, GF_BYTES("aB")), 0x80);
    cr_assert_eq(gf_destinations_covering(all, GF_BYTES("")), 0x80);
    cr_assert_eq(gf_destinations_covering(all, GF_BYTES("abc")), 0);
    cr_assert_eq(gf_destinations_covering(all, GF_BYTES("changes")), 0);
    gf_destinations_destroy(all);
}

Test(destinations, are_written_as_they_were_read)
{
    struct gf_destinations *all = gf_destinations_create(GF_BYTES(LAST FIRST));
    const struct gf_destination *first = &all->all[0], *last = &all->all[7];
    struct gf_buf text = {0};

    cr_assert(first->number == 5 && first->has_values && first->length_max == 0);
    cr_assert(last->number == 9 && !last->has_values && last->length_max == 1000000);
    gf_destinations_write(all, UINT32_MAX, &text);
    gf_destinations_write(all, ~1u, &text);
    cr_assert(gf_bytes_equal(gf_buf_bytes(&text), GF_BYTES(FIRST LAST LAST)));
    gf_buf_deinit(&text);
    gf_destinations_destroy(all);
}

Test(destinations, refuse_wrong_lines)
{
    static const char *const texts[] = {
        "feed 0 1;",
        "feed 0 0 a;",
        "feed 8 1 a;",
        "feed 64 1 a;",
        "food 0 1 a;",
        "feed 0 1 a;feed 0 2 b;",
        "feed 0 1 a;feed 1 2 a;",
        "feed 0 1 a PREFIX;",
        "feed 0 1 a OTHER 1;",
        "feed 0 1 a EVENTS ;",
        "feed 0 1 a EVENTS K;",
        "feed 0 1 a EVENTS h%00;",
        "feed 0 1 a MAXLEN -1;",
        "feed 0 1 a MAXLEN 9223372036854775808;",
    };

    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++)
        cr_assert_null(gf_destinations_create(gf_bytes_of(texts[i])), "%s", texts[i]);
}

Test(destinations, limit_the_size_of_a_word)
{
    static const char bytes[GF_DESTINATION_WORD_MAX + 1];
    struct gf_bytes words[] = {
        {bytes, GF_DESTINATION_WORD_MAX}, GF_BYTES("PREFIX"), {bytes, GF_DESTINATION_WORD_MAX}};
    struct gf_destination feed;

    cr_assert_null(gf_destination_parse_feed(words, 3, &feed));
    words[2].size++;
    cr_assert_not_null(gf_destination_parse_feed(words, 3, &feed));
    cr_assert_not_null(gf_destination_parse_feed(words + 2, 1, &feed));
}
