/* Sketches between two sites. */
#include <criterion/criterion.h>

#include "core/text.h"
#include "support/site_fixture.h"

static struct site_fixture a, b;

static void setup(void)
{
    site_fixture_init(&a, 0);
    site_fixture_init(&b, 1);
}

static void teardown(void)
{
    site_fixture_deinit(&a);
    site_fixture_deinit(&b);
}

TestSuite(sketch_sites, .init = setup, .fini = teardown);

/* A node of 0.3.0 at the receiving site could not apply the entry that holds the value. */
Test(sketch_sites, a_later_type_waits_until_the_link_has_risen)
{
    struct gf_buf message = {0}, receipt = {0};

    a.key.version = b.key.version = 1;
    (void)site_run(&a, "CF.ADD k a");
    cr_assert(gf_site_read(site_key(&a, GF_BYTES("k")), &message, &receipt));
    cr_expect(gf_site_merge(site_key(&b, GF_BYTES("k")), gf_buf_bytes(&message)).refusal);
    EXEC_EXPECT(&b.exec, "EXISTS k", ":0\r\n");

    a.key.version = b.key.version = GF_SITE_VERSION;
    site_settle(&a, &b);
    EXEC_EXPECT(&b.exec, "CF.COUNT k a", ":1\r\n");
    gf_buf_deinit(&message);
    gf_buf_deinit(&receipt);
}
