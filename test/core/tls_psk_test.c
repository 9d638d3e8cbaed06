/* Two sessions with a shared key, joined in memory. */
#include <criterion/criterion.h>

#include "core/tls_session.h"

static struct gf_tls_session client, server;

static void setup(void)
{
    server.psk = (struct gf_tls_psk){.context = gf_tls_psk_context_create(), .key = "the key"};
    client.psk = server.psk;
    client.psk.is_client = true;
}

static void teardown(void)
{
    gf_tls_session_deinit(&client);
    gf_tls_session_deinit(&server);
    gf_tls_psk_context_destroy(server.psk.context);
}

TestSuite(tls_psk, .init = setup, .fini = teardown);

static void pass(struct gf_tls_session *from, struct gf_tls_session *to)
{
    to->in = (struct gf_bytes){from->out.data, from->out.size};
    from->out.size = 0;
}

static void handshake(void)
{
    for (int i = 0; i < 4; i++) {
        struct gf_tls_session *session = i % 2 ? &server : &client;

        pass(i % 2 ? &client : &server, session);
        cr_assert_eq(gf_buf_try_reserve(&session->out, 4096), GF_OK);
        if (session->state == GF_TLS_HANDSHAKE)
            gf_tls_session_step(session, NULL);
    }
}

/* Returns its size on the way. */
static size_t record_pass(void)
{
    char plain[GF_TLS_RECORD_SIZE];
    size_t size;

    gf_tls_session_write(&client, GF_BYTES("text"));
    size = client.out.size;
    pass(&client, &server);
    cr_assert_eq(gf_tls_session_read(&server, plain), 4);
    cr_assert_arr_eq(plain, "text", 4);
    return size;
}

Test(tls_psk, needs_the_same_key)
{
    client.psk.key[GF_TLS_PSK_SIZE - 1] ^= 1;
    handshake();
    cr_expect_eq(client.state, GF_TLS_ENDED);
    cr_expect_eq(server.state, GF_TLS_ENDED);
}

Test(tls_psk, changes_its_keys_after_many_records)
{
    size_t usual_size;

    handshake();
    usual_size = record_pass();
    client.records_count = GF_TLS_KEY_RECORDS - 1;
    cr_expect_gt(record_pass(), usual_size);
    cr_expect_eq(record_pass(), usual_size);
}
