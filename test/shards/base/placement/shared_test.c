/* The list of shared commands. */
#include "shards/base/placement/shared.h"

#include <criterion/criterion.h>
#include <stdio.h>

#include "shards/base/placement/wire_format.h"

static struct gf_buf list;

static void teardown(void)
{
    gf_buf_deinit(&list);
}

TestSuite(shared, .fini = teardown, .timeout = 30);

static void put(uint64_t version, const char *subject)
{
    gf_shared_put(&list, &(struct gf_shared_command){version, gf_bytes_of(subject),
                                                     GF_BYTES("*1\r\n$4\r\nPING\r\n")});
}

static const char *listed(void)
{
    static char text[256];
    struct gf_bytes rest = gf_buf_bytes(&list);
    struct gf_shared_command it;
    size_t size = 0;

    while (gf_shared_next(&rest, &it))
        size += (size_t)snprintf(text + size, sizeof(text) - size, "%d%.*s ", (int)it.version,
                                 (int)it.subject.size, it.subject.data);
    return text;
}

Test(shared, command_replaces_those_whose_subjects_begin_with_its_own)
{
    cr_expect_eq(gf_shared_version(gf_buf_bytes(&list)), 0);
    put(1, "fa.");
    put(2, "cx.");
    put(3, "fab.");
    put(4, "fa.");
    cr_expect_str_eq(listed(), "2cx. 3fab. 4fa. ");
    put(5, "f");
    put(6, "fa.");
    cr_expect_str_eq(listed(), "2cx. 5f 6fa. ");
    cr_expect_eq(gf_shared_version(gf_buf_bytes(&list)), 6);
}

Test(shared, list_that_ends_within_a_command_is_invalid)
{
    put(300, "subject");
    for (size_t size = 0; size <= list.size; size++)
        cr_expect_eq(gf_shared_is_valid((struct gf_bytes){list.data, size}),
                     size == 0 || size == list.size);
}

/* A node that was paused must not bring back a user that another node has deleted meanwhile. */
Test(shared, users_that_were_made_of_older_ones_are_noticed)
{
    struct gf_shared_command late = {9, GF_BYTES(GF_SHARED_USERS), GF_BYTES("other")};
    struct gf_shared_command again = {9, late.subject, GF_BYTES("*1\r\n$4\r\nPING\r\n")};
    struct gf_shared_command option = {9, GF_BYTES("cx."), late.request};

    put(3, GF_SHARED_USERS "requirepass ");
    put(4, "cx.");
    cr_expect(gf_shared_is_overtaken(gf_buf_bytes(&list), &late, 2));
    cr_expect_not(gf_shared_is_overtaken(gf_buf_bytes(&list), &late, 3));
    cr_expect_not(gf_shared_is_overtaken(gf_buf_bytes(&list), &again, 2));
    cr_expect_not(gf_shared_is_overtaken(gf_buf_bytes(&list), &option, 0));
}
