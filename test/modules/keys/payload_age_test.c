/* A node that cannot load a payload would lose its key, so RESTORE must wait for all nodes. */
#include "modules/keys/payload_age.h"

#include <criterion/criterion.h>

#include "core/assert.h"
#include "core/text.h"
#include "protocol/rdb/format.h"
#include "support/exec_reload.h"

static bool dump_is_later(const char *line)
{
    struct exec_fixture fixture;
    struct gf_buf payload = {0};
    bool is_later;

    exec_fixture_init(&fixture);
    (void)exec_run(&fixture, line);
    cr_assert(exec_dump(&fixture, GF_BYTES("k"), &payload));
    is_later = gf_payload_is_later(gf_buf_bytes(&payload));
    gf_buf_deinit(&payload);
    exec_fixture_deinit(&fixture);
    return is_later;
}

static bool rdb_is_later(struct gf_bytes value)
{
    struct gf_buf payload = {0};
    bool is_later;

    gf_buf_add(&payload, value);
    exec_rdb_seal(&payload, 13);
    is_later = gf_payload_is_later(gf_buf_bytes(&payload));
    gf_buf_deinit(&payload);
    return is_later;
}

Test(payload_age, old_types_and_no_payloads_pass)
{
    static const char *const lines[] = {"SET k v",    "XADD k * a b",    "JSON.SET k $ 1",
                                        "BF.ADD k a", "FT.SUGADD k a 1", "REV.SET k a b"};

    for (size_t i = 0; i < GF_COUNT(lines); i++)
        cr_expect_not(dump_is_later(lines[i]), "%s", lines[i]);
    cr_expect_not(gf_payload_is_later(GF_BYTES("")));
    cr_expect_not(gf_payload_is_later(GF_BYTES("this is no payload")));
}

Test(payload_age, later_types_are_found_in_both_formats)
{
    cr_expect(dump_is_later("CF.ADD k a"));
    cr_expect(dump_is_later("SADDEX k EX 100 MEMBERS 1 a"));
    cr_expect(dump_is_later("TDIGEST.CREATE k"));
    cr_expect(rdb_is_later((struct gf_bytes){(char[]){GF_RDB_STREAM_5 + 1, 0}, 2}));
    cr_expect(rdb_is_later(GF_BYTES("\x07\x81"
                                    "a module\0")));
}
