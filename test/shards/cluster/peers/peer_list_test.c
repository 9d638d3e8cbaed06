/* The option `peers`, and how a node finds itself in it. */
#include "shards/cluster/peers/peer_list.h"

#include <criterion/criterion.h>
#include <stdio.h>

#include "core/assert.h"
#include "shards/base/settings/settings.h"
#include "shards/cluster/peers/host.h"

TestSuite(peer_list, .timeout = 30);

static struct gf_peer_list list;

static const char *expanded(const char *option)
{
    static char text[GF_PEER_LIST_TEXT_MAX];
    const char *wrong = gf_peer_list_parse(&list, gf_bytes_of(option), 6379);

    gf_peer_list_format(&list, text);
    return wrong ? wrong : text;
}

Test(peer_list, has_one_spelling)
{
    cr_expect_str_eq(expanded("g-{0..2}.g:1"), "g-0.g:1,g-1.g:1,g-2.g:1");
    cr_expect_str_eq(expanded("A, [::1]:2 10.0.0.1"), "a:6379,[::1]:2,10.0.0.1:6379");
    cr_expect_str_eq(expanded("n{09..10}:1,a:700{1..3}"), "n09:1,n10:1,a:7001,a:7002,a:7003");
}

Test(peer_list, refuses_mistakes)
{
    static const char *const mistakes[] = {
        "",
        "a,b",
        "a{1..4}",
        "a{1..6}",
        "a,b,A:6379",
        "a,b,c:0",
        "a,b,c:",
        "a,b,:1",
        "a,b,c:65536",
        "a,b,::1",
        "a,b,[::1",
        "a,b,[c]",
        "a,b,c/d",
        "a{2..0}",
        "a{0..2",
        "a{0-2}",
        "a,b,[::1]x",
        "a{0..2}{0..0}",
        "a{0..18446744073709551615}",
    };

    for (size_t i = 0; i < GF_COUNT(mistakes); i++)
        cr_expect_not_null(gf_peer_list_parse(&list, gf_bytes_of(mistakes[i]), 6379), "%s",
                           mistakes[i]);
}

/* The machine is g-1.example. It has 10.0.0.3, which `db` resolves to, and the loopback net. */
static void fake_host_name(struct gf_driver *driver, char *ret_name, size_t capacity)
{
    (void)driver;
    snprintf(ret_name, capacity, "G-1.example");
}

static void fake_resolve(struct gf_driver *driver, char *host, size_t capacity)
{
    (void)driver;
    if (strcmp(host, "db") == 0)
        snprintf(host, capacity, "10.0.0.3");
}

static int fake_listen(struct gf_driver *driver, const char *host, uint16_t port,
                       enum gf_listen_mode mode)
{
    (void)driver, (void)port, (void)mode;
    return strcmp(host, "10.0.0.3") == 0 || gf_host_is_loopback(host) ? 1 : GF_EINVAL;
}

static void fake_listen_undo(struct gf_driver *driver, int handle)
{
    (void)driver;
    cr_expect_eq(handle, 1);
}

static uint32_t seat_in(const char *peers, const char *option, const char *value)
{
    static const struct gf_driver_ops ops = {
        .host_name = fake_host_name,
        .resolve = fake_resolve,
        .listen = fake_listen,
        .listen_undo = fake_listen_undo,
    };
    struct gf_driver driver = {.ops = &ops};
    struct gf_settings settings;
    char why[256];
    uint32_t seat;

    gf_settings_init(&settings);
    cr_assert_eq(gf_settings_set(&settings, gf_settings_find(gf_bytes_of(option)),
                                 gf_bytes_of(value), why, sizeof(why)),
                 GF_OK);
    cr_assert_null(gf_peer_list_parse(&list, gf_bytes_of(peers), 6379));
    seat = gf_peer_list_find_self(&list, &settings, &driver);
    gf_settings_deinit(&settings);
    return seat;
}

Test(peer_list, finds_this_node_by_name)
{
    cr_expect_eq(seat_in("g-{0..2}.g", "node-name", ""), 1);
    cr_expect_eq(seat_in("g-{0..2}.g", "port", "7000"), 1, "its port may be mapped");
    cr_expect_eq(seat_in("g-{0..2}.g", "node-name", "g-2"), 2);
    cr_expect_eq(seat_in("g.zone{0..2}", "node-name", "g.zone2"), 2);
    cr_expect_eq(seat_in("a:{1..3}", "node-name", "a:2"), 1);
    cr_expect_eq(seat_in("g-{0..2}.g", "node-name", "g-3"), GF_NO_SEAT);
    cr_expect_eq(seat_in("10.0.0.{1..3}", "node-name", "10.0.0.4"), GF_NO_SEAT);
}

Test(peer_list, finds_this_node_by_port_and_address)
{
    cr_expect_eq(seat_in("127.0.0.1:{1..3}", "port", "3"), 2);
    cr_expect_eq(seat_in("g-1:1,db:2,c:2", "port", "2"), 1);
    cr_expect_eq(seat_in("10.0.0.{1..3}", "port", "6379"), 2);
    cr_expect_eq(seat_in("127.0.0.{1..3}", "bind", "127.0.0.2"), 1);
    cr_expect_eq(seat_in("127.0.0.1:{1..3}", "port", "4"), GF_NO_SEAT);
    cr_expect_eq(seat_in("g-{10..12}", "port", "6379"), GF_NO_SEAT);
}

Test(peer_list, a_name_is_no_loopback_address)
{
    cr_expect(gf_host_is_loopback("127.1.2.3"));
    cr_expect(gf_host_is_loopback("::1"));
    cr_expect_not(gf_host_is_loopback("127.example"));
    cr_expect_not(gf_host_is_loopback("::11"));
}
