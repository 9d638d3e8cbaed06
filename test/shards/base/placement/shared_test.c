/* The list of shared commands. */
#include "shards/base/placement/shared_list.h"

#include <criterion/criterion.h>
#include <stdio.h>

#include "shards/base/placement/wire_format.h"
#include "shards/base/settings/rope_diff.h"

static struct gf_shared_list *list;
static struct gf_buf bytes;

static void teardown(void)
{
    gf_shared_list_set(&list, NULL);
    gf_buf_deinit(&bytes);
}

TestSuite(shared, .fini = teardown, .timeout = 30);

static void put(uint64_t version, const char *subject)
{
    gf_shared_list_put(&list, &(struct gf_shared_command){version, gf_bytes_of(subject),
                                                          GF_BYTES("*1\r\n$4\r\nPING\r\n")});
}

static struct gf_bytes formatted(void)
{
    bytes.size = 0;
    gf_shared_list_format(list, &bytes);
    return gf_buf_bytes(&bytes);
}

static const char *listed(void)
{
    static char text[256];
    struct gf_bytes rest = formatted();
    struct gf_shared_command it;
    size_t size = 0;

    while (gf_shared_next(&rest, &it))
        size += (size_t)snprintf(text + size, sizeof(text) - size, "%d%.*s ", (int)it.version,
                                 (int)it.subject.size, it.subject.data);
    return text;
}

Test(shared, command_replaces_those_whose_subjects_begin_with_its_own)
{
    cr_expect_eq(gf_shared_list_version(list), 0);
    put(1, "fa.");
    put(2, "cx.");
    put(3, "fab.");
    put(4, "fa.");
    cr_expect_str_eq(listed(), "2cx. 3fab. 4fa. ");
    put(5, "f");
    put(6, "fa.");
    cr_expect_str_eq(listed(), "2cx. 5f 6fa. ");
    cr_expect_eq(gf_shared_list_version(list), 6);
}

Test(shared, list_that_ends_within_a_command_is_invalid)
{
    put(300, "subject");
    for (size_t size = 0; size <= formatted().size; size++)
        cr_expect_eq(gf_shared_is_valid((struct gf_bytes){bytes.data, size}),
                     size == 0 || size == formatted().size);
}

/* A node that was paused must not bring back a user that another node has deleted meanwhile. */
Test(shared, users_that_were_made_of_older_ones_are_noticed)
{
    struct gf_shared_command late = {9, GF_BYTES(GF_SHARED_USERS), GF_BYTES("other")};
    struct gf_shared_command again = {9, late.subject, GF_BYTES("*1\r\n$4\r\nPING\r\n")};
    struct gf_shared_command option = {9, GF_BYTES("cx."), late.request};

    put(3, GF_SHARED_USERS "requirepass ");
    put(4, "cx.");
    cr_expect(gf_shared_list_overtakes(list, &late, 2));
    cr_expect_not(gf_shared_list_overtakes(list, &late, 3));
    cr_expect_not(gf_shared_list_overtakes(list, &again, 2));
    cr_expect_not(gf_shared_list_overtakes(list, &option, 0));
}

static void users_put(struct gf_shared_list **to, uint64_t version, struct gf_rope *users)
{
    struct gf_buf request = {0};

    gf_text_format(&request, "*4\r\n$6\r\nCONFIG\r\n$3\r\nSET\r\n$4\r\nuser\r\n$%zu\r\n%s\r\n",
                   users->size, gf_rope_flatten(users).data);
    gf_shared_list_put(to, &(struct gf_shared_command){version, GF_BYTES(GF_SHARED_USERS "\0"),
                                                       gf_buf_bytes(&request)});
    gf_buf_deinit(&request);
}

/* Releases the other. */
static void assert_same(struct gf_shared_list *other)
{
    struct gf_buf text = {0};

    gf_shared_list_format(other, &text);
    cr_assert(gf_bytes_equal(formatted(), gf_buf_bytes(&text)));
    gf_buf_deinit(&text);
    gf_shared_list_set(&other, NULL);
}

Test(shared, a_patch_and_its_short_change_give_the_list_of_the_whole_value)
{
    struct gf_shared_command command = {.version = 5, .subject = GF_BYTES(GF_SHARED_USERS "\0")};
    struct gf_rope *old = gf_rope_create(GF_ROPE_USERS), *users;
    struct gf_shared_list *follower = NULL, *whole = NULL;
    struct gf_buf patch = {0}, change = {0};
    struct gf_chain chain = {0};
    struct gf_loader loader;

    for (int i = 0; i < 4000; i++)
        gf_text_format(&bytes, "u%d on nopass\t", i);
    gf_rope_assign(&old, gf_buf_bytes(&bytes));
    users = gf_rope_acquire(old);
    gf_rope_replace(&users, gf_rope_line_at(users, 0).range, GF_BYTES(""), NULL);
    gf_rope_append(&users, GF_BYTES("last off\t"));
    gf_rope_write_patch(old, users, &patch);
    command.request = gf_buf_bytes(&patch);
    cr_assert_not(gf_shared_list_patch(&list, &command, 3));
    users_put(&list, 3, old);
    gf_shared_list_set(&follower, list);
    cr_assert_not(gf_shared_list_patch(&list, &command, 2));
    cr_assert(gf_shared_list_patch(&list, &command, 3));
    cr_assert_not(gf_shared_list_patch(&list, &command, 5));
    users_put(&whole, 5, users);
    assert_same(whole);

    cr_assert(gf_shared_list_save_change(follower, list, &(struct gf_saver){.chain = &chain}));
    gf_buf_take_chain(&change, &chain);
    cr_expect_lt(change.size, 200);
    loader = gf_loader_of(gf_buf_bytes(&change));
    cr_assert(gf_shared_list_play(&follower, &loader));
    assert_same(follower);
    gf_rope_release(old);
    gf_rope_release(users);
    gf_buf_deinit(&patch);
    gf_buf_deinit(&change);
}
