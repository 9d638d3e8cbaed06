/* The handshake of a relay. */
#include "shards/cluster/peers/greeting.h"

#include <criterion/criterion.h>
#include <unistd.h>

#include "support/relay_fixture.h"

static struct relay_user user;
static struct relay_call call;

static void setup(void)
{
    relay_start();
    relay_open(&user, relays.relay, NULL, "PING\n");
}

TestSuite(greeting, .init = setup, .fini = relay_end, .timeout = 120);

static void expect_failure(const char *why, uint64_t heard_cluster)
{
    RELAY_UNTIL(!user.circuit);
    cr_expect_str_eq(relays.why, why);
    cr_expect_eq(relays.heard_cluster, heard_cluster);
    cr_expect_not(user.may_have_run);
}

static void answer(void)
{
    relay_call_welcome(&call);
}

Test(greeting, names_the_cluster_and_both_lives)
{
    relays.relay->life = RELAY_LIFE;
    relay_call_accept(&call);
    cr_expect(call.greeting.cluster == RELAY_CLUSTER && call.greeting.core == 0);
    cr_expect(call.greeting.from_life == RELAY_LIFE && call.greeting.to_life == RELAY_LIFE);
    answer();
    relay_expect(&user, "+PONG\r\n");
    cr_expect(!relays.why && relays.heard_cluster == RELAY_CLUSTER);
}

Test(greeting, is_of_no_use_with_another_secret_or_on_another_connection)
{
    struct gf_proof_key other;

    gf_proof_key_init(&other, GF_BYTES("another secret"));
    relay_call_accept(&call);
    cr_expect_eq(gf_greeting_parse(&call.greeting, &call.frame, &other, &call.nonces), GF_EACCES);
    call.nonces.answerer[0]++;
    cr_expect_eq(gf_greeting_parse(&call.greeting, &call.frame, &relays.identity.key, &call.nonces),
                 GF_EACCES);
    close(call.fd);
}

Test(greeting, answerer_must_prove_the_secret)
{
    struct gf_proof_key other;

    gf_proof_key_init(&other, GF_BYTES("another secret"));
    relay_call_accept(&call);
    relay_call_answer(&call, &other);
    expect_failure("it does not know the secret", 0);
    close(call.fd);
}

Test(greeting, call_for_an_earlier_life_is_refused)
{
    relays.relay->life = RELAY_LIFE - 1;
    relay_call_accept(&call);
    answer();
    expect_failure("another node has that address now", RELAY_CLUSTER);
}

Test(greeting, blank_node_is_refused_and_learns_the_cluster)
{
    relay_call_accept(&call);
    call.greeting.cluster = 0;
    answer();
    expect_failure("another node has that address now", RELAY_CLUSTER);
}

Test(greeting, blank_answerer_says_that_it_has_no_cluster)
{
    relay_call_accept(&call);
    relays.peers.membership = relays.identity.membership = (struct gf_membership){0};
    answer();
    expect_failure("it belongs to no cluster yet", 0);
}

Test(greeting, second_challenge_is_out_of_turn)
{
    relay_call_accept(&call);
    relay_write(call.fd, GF_BYTES("\1\20\0a second nonce.."));
    expect_failure("it speaks out of turn", 0);
    close(call.fd);
}

Test(greeting, call_may_be_cancelled_while_it_connects)
{
    RELAY_UNTIL(relays.relay->call);
    gf_relay_destroy(relays.relay);
    cr_expect(!user.circuit && !user.may_have_run);
    RELAY_UNTIL(relays.peers.busy_count == 0);
    cr_expect_eq(relays.greetings_count, 0);
}
