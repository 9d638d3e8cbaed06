/* Any REV commands keep a tree sound, and a replay of their logged effects makes the same tree.
 *
 * Input: triples of a command and two bytes for its arguments. At the end the tree is saved,
 * damaged and loaded; what loads gets the same commands again.
 */
#include "fuzz/fuzz.h"

#include <string.h>

#include "core/assert.h"
#include "modules/revisions/tree.h"
#include "support/exec_reload.h"

#define INPUT_MAX 600

const struct gf_bytes fuzz_seeds[] = {
    GF_BYTES("`z1`y2`x3f00f01f02d00a11b20k00g01m00i10e00h00j99n00o00"),
    GF_BYTES("`11b10b20`z0f30`z0f30f31l10j00c10a55k22d30p00a11"),
    {0},
};

/* '#' is a byte's value, '/' a path, '%' a recent lease, and '^' a recent revision. */
static const char *const patterns[] = {
    "REV.LEASE k GRANT #",
    "REV.SET k / #",
    "REV.SET k / v LEASE %",
    "REV.SET k / v IFREV ^",
    "REV.DEL k /",
    "REV.DEL k / PREFIX",
    "REV.LOCK k / LEASE % QUEUE",
    "REV.LOCK k / LEASE % BLOCK 1",
    "REV.LEASE k RENEW %",
    "REV.LEASE k REVOKE %",
    "REV.LIMIT k SIZE #0 HISTORY #0",
    "REV.WATCH k / AFTER ^ COUNT 2",
    "REV.GET k / PREFIX AFTER /",
    "REV.CHECK k / ^",
    "REV.INFO k LOCKS",
    "REV.INFO k LEASES",
};

static struct exec_fixture leader, follower;

static const struct gf_rev_tree *tree_find(void)
{
    const struct gf_object *object = exec_find(&leader, "k");

    return object && gf_object_type(object) == GF_TYPE_REVISIONS ? gf_object_pointer(object) : NULL;
}

static void effect_replay(struct gf_events *events, struct gf_exec *x, const struct gf_bytes *words,
                          uint32_t count)
{
    (void)events;
    follower.now_ms = x->now_ms;
    GF_ASSERT(exec_run_words(&follower, words, count, NULL)[0] != '-');
}

static void command_run(const struct gf_rev_tree *tree, const uint8_t *triple)
{
    static const char *const paths[] = {"a", "ab", "b", "\"\""};
    const char *at = *triple == 'p' ? "REV.BUMP k" : patterns[*triple % GF_COUNT(patterns)];
    char line[128];
    char *end = line;

    leader.now_ms += *triple / 64;
    for (; *at; at++) {
        if (*at == '/')
            end = stpcpy(end, paths[*++triple % GF_COUNT(paths)]);
        else if (*at == '#')
            end += gf_u64_format(end, *++triple);
        else if (*at == '%')
            end += gf_u64_format(end, tree->head.last_lease - *++triple % 4);
        else if (*at == '^')
            end += gf_u64_format(end, tree->head.revision + 1 - *++triple % 8);
        else
            *end++ = *at;
    }
    *end = '\0';
    (void)exec_run(&leader, line);
}

static void commands_run(const uint8_t *data, size_t size)
{
    const struct gf_rev_tree *tree = tree_find();

    for (size_t i = 0; tree && i + 3 <= size; i += 3) {
        uint64_t before = tree->head.revision;

        command_run(tree, data + i);
        gf_rev_tree_check(tree);
        GF_ASSERT(tree->head.revision >= before);
    }
    (void)exec_reload(&leader);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size == 0 || size > INPUT_MAX)
        return 0;
    exec_fixture_init(&leader);
    exec_fixture_init(&follower);
    (void)exec_run(&leader, "REV.LIMIT k");
    (void)exec_run(&follower, "REV.LIMIT k");
    leader.events.did = effect_replay;
    commands_run(data, size);
    exec_expect_same(&leader, &follower);

    leader.events.did = NULL;
    exec_reload_mutated(&leader, 8, size << 8 | data[size - 1]);
    commands_run(data, size);
    exec_fixture_deinit(&leader);
    exec_fixture_deinit(&follower);
    return 0;
}
