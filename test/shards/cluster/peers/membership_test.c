/* The text of the file `cluster`. */
#include "shards/cluster/peers/membership.h"

#include <criterion/criterion.h>

#define FOUNDER "gofish-cluster 1\nid 25\n"
#define SEATLESS "gofish-cluster 1\nid 31\n"
#define REST                                                                                       \
    "cluster 7\nfounder 24\nfounder 25\nfounder 0\nfounder 0\nfounder 0\nhash-seed 9\n"            \
    "partitions 256\ndatabases 16\nalone 0\nstale 0\npeers a:1,b:2,c:3\n"

TestSuite(membership, .timeout = 30);

static struct gf_membership membership;

static bool is_written_back(const char *text)
{
    char again[GF_MEMBERSHIP_TEXT_MAX];

    return gf_membership_parse(&membership, gf_bytes_of(text)) &&
           gf_bytes_equal(gf_membership_format(&membership, again), gf_bytes_of(text));
}

Test(membership, only_a_spread_cluster_has_the_line)
{
    cr_expect(is_written_back(FOUNDER REST) && !membership.is_spread);
    cr_expect(is_written_back(FOUNDER REST "spread 1\n") && membership.is_spread);
    cr_expect(is_written_back(FOUNDER REST "grown 1\nrecoveries 2\nspread 1\n"));
    cr_expect(membership.is_spread && membership.charter.seat == 1);
}

Test(membership, only_a_spread_cluster_has_nodes_without_a_seat)
{
    cr_expect(is_written_back(SEATLESS REST "spread 1\n"));
    cr_expect_eq(membership.charter.seat, GF_NO_SEAT);
    cr_expect_not(gf_membership_parse(&membership, GF_BYTES(SEATLESS REST)));
    cr_expect_not(
        gf_membership_parse(&membership, GF_BYTES("gofish-cluster 1\nid 27\n" REST "spread 1\n")));
}

Test(membership, lines_of_a_later_release_are_passed_over)
{
    cr_expect(gf_membership_parse(&membership, GF_BYTES(SEATLESS REST "spread 1\nzone a\n")));
    cr_expect(membership.is_spread);
}

#define SPREAD FOUNDER REST "spread 1\n"
#define VOTERS "voters-since 4\nvoter d:4 10.0.0.4\nvoter e:5\nvoter c:3\n"

Test(membership, later_voters_have_the_seats_and_the_id_tells_none)
{
    cr_expect(is_written_back(SPREAD VOTERS "seat 7\nname b:2\n"));
    cr_expect(membership.charter.seat == GF_NO_SEAT && gf_membership_is_listed(&membership));
    cr_expect_str_eq(membership.list.seats[0].text, "d:4");
    cr_expect_str_eq(membership.ips[0], "10.0.0.4");
    cr_expect_str_eq(gf_membership_founders(&membership)->seats[0].text, "a:1");
    cr_expect(is_written_back(SPREAD VOTERS "leaver b:2\nseat 3\n"));
    cr_expect(membership.charter.seats_count == 4 && !gf_membership_votes(&membership));
    cr_expect(is_written_back(SPREAD VOTERS "seat 2\n") && gf_membership_votes(&membership));
}

Test(membership, wrong_voters_are_refused)
{
    static const char *const texts[] = {
        FOUNDER REST VOTERS "seat 0\n",
        SPREAD VOTERS,
        SPREAD VOTERS "seat 3\n",
        SPREAD VOTERS "leaver e:5\nseat 0\n",
        SPREAD VOTERS "voter f:6\nseat 0\n",
        SPREAD VOTERS "seat 0\nname b\n",
        SPREAD "voters-since 4\nvoter d:4\nvoter e:5\nseat 0\n",
    };

    for (size_t i = 0; i < GF_COUNT(texts); i++)
        cr_expect_not(gf_membership_parse(&membership, gf_bytes_of(texts[i])), "text %zu", i);
}
