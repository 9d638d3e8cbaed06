/* PFSELFTEST: both forms of a HyperLogLog against a plain array of registers, and the estimate
 * against the truth. It cannot pause, so it counts few elements. */
#include <string.h>

#include "core/alloc.h"
#include "core/assert.h"
#include "core/text.h"
#include "modules/module.h"
#include "modules/strings/hll.h"

#define SPARSE_COUNT 100u /* elements */
#define DENSE_COUNT 10000u
#define ERROR_PERCENT_MAX 4u /* five standard errors */

struct trial {
    struct gf_buf hll;
    uint64_t count;
    uint8_t expected[GF_HLL_REGISTERS];
    uint8_t found[GF_HLL_REGISTERS];
};

/* Adds elements until there are `count`. Returns what is wrong then, or NULL. */
static const char *trial_count(struct trial *trial, uint64_t count, bool is_dense)
{
    struct gf_bytes bytes;
    uint64_t estimate;

    for (; trial->count < count; trial->count++) {
        struct gf_hll_mark mark = gf_hll_mark(
            (struct gf_bytes){.data = (const char *)&trial->count, .size = sizeof(trial->count)});
        bool raises = mark.rank > trial->expected[mark.index];

        if (gf_hll_set(&trial->hll, mark, is_dense ? 0 : GF_HLL_DENSE_SIZE) !=
            (raises ? GF_HLL_CHANGED : GF_HLL_SAME))
            return "an element had the wrong effect";
        if (raises)
            trial->expected[mark.index] = mark.rank;
    }
    bytes = gf_buf_bytes(&trial->hll);
    if (!gf_hll_valid(bytes) || gf_hll_is_dense(bytes) != is_dense)
        return "the encoding is wrong";
    memset(trial->found, 0, GF_HLL_REGISTERS);
    if (!gf_hll_merge(trial->found, bytes) ||
        memcmp(trial->found, trial->expected, GF_HLL_REGISTERS) != 0)
        return "a register is wrong";
    estimate = gf_hll_estimate(trial->found);
    if ((estimate > count ? estimate - count : count - estimate) > count * ERROR_PERCENT_MAX / 100)
        return "the estimate is too far off";
    return NULL;
}

static void pfselftest(struct gf_exec *x)
{
    struct trial *trial = gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*trial));
    const char *fault;

    gf_hll_init(&trial->hll);
    fault = trial_count(trial, SPARSE_COUNT, false);
    if (fault == NULL)
        fault = trial_count(trial, DENSE_COUNT, true);
    gf_buf_deinit(&trial->hll);
    gf_free(GF_MEMORY_OTHER, trial);

    if (fault != NULL)
        gf_reply_error_explain(x->reply, GF_MSG_HLL_TEST_FAILED, fault, "");
    else
        gf_reply_ok(x->reply);
}

/* clang-format off */

static const struct gf_command commands[] = {
    {
        .name = "PFSELFTEST", .run = pfselftest, .flags = GF_ADMIN, .arity = 1,
        .more_flags = GF_REPLACEABLE,
        .since = "2.8.9", .group = "hyperloglog", .complexity = "O(1)",
        .summary = "Checks that HyperLogLogs count correctly on this machine.",
    },
};

/* clang-format on */

const struct gf_module gf_hll_selftest_module = {
    .abi = GF_MODULE_ABI,
    .name = "hll_selftest",
    .commands = commands,
    .commands_count = GF_COUNT(commands),
};
