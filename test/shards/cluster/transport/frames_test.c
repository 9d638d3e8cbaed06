/* The frames of a relay, byte by byte, at the end that serves. */
#include <criterion/criterion.h>
#include <unistd.h>

#include "support/relay_fixture.h"

#define TERMS(db)                                                                                  \
    "\x2a\0\0\0\0\0\0\0"                                                                           \
    "\1\0\0\0\0\0\0\0"                                                                             \
    "\0\0\0\0" db "\0"                                                                             \
    "\0"                                                                                           \
    "\0\0\0\0\0\0\0\0"                                                                             \
    "\1\0\0\0\0\0\0\0"
#define CREATE_5 "\1\5\0\0\47\0\0\0" TERMS("\0")

TestSuite(frames, .init = relay_start, .fini = relay_end, .timeout = 120);

static void expect_bytes(int fd, struct gf_bytes bytes)
{
    char got[64];

    cr_assert(relay_read(fd, got, bytes.size));
    cr_expect_arr_eq(got, bytes.data, bytes.size);
}

static void expect_end(int fd)
{
    char byte;

    while (relay_read(fd, &byte, 1))
        continue;
    close(fd);
}

Test(frames, arrive_one_byte_at_a_time)
{
    struct gf_bytes frames = GF_BYTES("\6\0\0\0\0\0\0\0" CREATE_5 "\3\5\0\0\4\0\0\0CLIE"
                                      "\3\5\0\0\0\0\0\0\3\5\0\0\6\0\0\0NT ID\n\4\5\0\0\0\0\0\0");
    int fd = relay_accepted();

    for (size_t at = 0; at < frames.size; at++)
        relay_write(fd, (struct gf_bytes){frames.data + at, 1});
    expect_bytes(fd, GF_BYTES("\10\0\0\0\0\0\0\0\7\5\0\0\5\0\0\0:42\r\n\11\5\0\0\0\0\0\0"));
    close(fd);
}

Test(frames, for_a_circuit_that_has_closed_are_passed_over)
{
    int fd = relay_accepted();

    relay_write(fd, GF_BYTES("\2\5\0\0\47\0\0\0" TERMS("\0")));
    relay_write_frame(fd, GF_RELAY_REQUESTS, 5, GF_BYTES("PING\n"));
    relay_write_frame(fd, GF_RELAY_FINISH, 5, GF_BYTES(""));
    relay_write_frame(fd, GF_RELAY_CLOSE, 5, GF_BYTES(""));
    relay_write_frame(fd, GF_RELAY_PING, 0, GF_BYTES(""));
    expect_bytes(fd, GF_BYTES("\10\0\0\0\0\0\0\0"));
    close(fd);
}

Test(frames, close_that_loses_an_answer_is_a_reset)
{
    int fd = relay_accepted();

    relay_write(fd, GF_BYTES(CREATE_5 "\3\5\0\0\5\0\0\0PING\n\5\5\0\0\0\0\0\0"));
    expect_bytes(fd, GF_BYTES("\12\5\0\0\0\0\0\0"));
    close(fd);
}

Test(frames, that_cannot_be_end_the_relay)
{
    const struct gf_bytes faults[] = {
        GF_BYTES("\0\0\0\0\0\0\0\0"),               /* no kind */
        GF_BYTES("\7\5\0\0\1\0\0\0x"),              /* of the other direction */
        GF_BYTES("\6\0\0\0\1\0\0\0x"),              /* a signal with bytes */
        GF_BYTES("\1\0\0\20\47\0\0\0" TERMS("\0")), /* too high a number */
        GF_BYTES("\1\6\0\0\36\0\0\0" TERMS("\0")),  /* terms of another size */
        GF_BYTES("\1\6\0\0\47\0\0\0" TERMS("\20")), /* no such database */
        GF_BYTES(CREATE_5),                         /* it exists */
    };

    for (size_t i = 0; i < GF_COUNT(faults); i++) {
        int fd = relay_accepted();

        relay_write(fd, GF_BYTES(CREATE_5));
        relay_write(fd, faults[i]);
        expect_end(fd);
        RELAY_UNTIL(gf_list_empty(&relays.worker->conns));
    }
}

Test(frames, peer_that_pings_and_never_reads_is_cut_off)
{
    static char pings[65536];
    int fd = relay_accepted();

    for (size_t at = 0; at < sizeof(pings); at += GF_RELAY_HEADER_SIZE)
        pings[at] = GF_RELAY_PING;
    for (int i = 0; i < 512; i++)
        relay_write(fd, (struct gf_bytes){pings, sizeof(pings)});
    cr_expect_eq(gf_relays_count(relays.worker), 0);
    close(fd);
}
