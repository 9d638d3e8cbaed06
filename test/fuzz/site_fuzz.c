/* The other site's messages, and receipts.
 *
 * Bytes 0 and 1 choose what each site has written. The rest changes the real message, by triples of
 * place, manner and value; with bit 7 of byte 0, the receipt instead. With bit 7 of byte 1, the
 * rest is the message or receipt itself.
 */
#include "fuzz/fuzz.h"
#include "modules/sites/cell.h"
#include "support/site_fixture.h"

#define START_MS 1700000000000u
#define KEY GF_BYTES("k")
#define SEED(text)                                                                                 \
    {                                                                                              \
        .data = (text), .size = sizeof(text) - 1                                                   \
    }

const struct gf_bytes fuzz_seeds[] = {
    SEED("\0\1\24\0\1"),
    SEED("\1\1\36\1\1"),
    SEED("\2\2\50\0\3"),
    SEED("\3\4\20\0\5"),
    SEED("\4\4\40\0n"),
    SEED("\5\6\40\2\0"),
    SEED("\7\2\14\1\2"),
    SEED("\202\2\30\0\1"),
    SEED("\2\202\1\0\0\0\0\2\3f\1\0\0\1\1v"),
    SEED("\2\202\1\0\0\0\0"),
    SEED("\10\10\40\1\1"),
    SEED("\11\4\50\1\1"),
    SEED("\12\1\40\0\7"),
    SEED("\13\13\40\1\1"),
    SEED("\14\14\50\1\1"),
    SEED("\15\5\100\1\1"),
    {0},
};

static struct site_fixture sites[2];

static void history_write(struct site_fixture *site, uint32_t choice)
{
    static const char *const histories[][3] = {
        {"SET k v", "EXPIRE k 100", "APPEND k w"},
        {"SET k 9223372036854775800", "INCR k", "DECRBY k 5"},
        {"HSET k a 1 b x c 3", "HINCRBY k a 5", "HDEL k c"},
        {"SADD k 1 2 x", "SREM k 2", "PERSIST k"},
        {"ZADD k 1.5 a inf b 3 c", "ZPOPMIN k", "EXPIRE k 100"},
        {"RPUSH k a b c", "LPOP k", "EXPIRE k 100"},
        {"INCR k", "DEL k", "JSON.SET k $ [1]"},
        {"INCR k", "PEXPIRE k 1", "INCR k"},
        {"INCRBYFLOAT k 0.1", "INCRBYFLOAT k 1e300", "DEL l"},
        {"ZINCRBY k 0.5 a", "ZADD k INCR 2 b", "ZREM k a"},
        {"SETBIT k 9 1", "BITFIELD k SET u2 0 3", "SETBIT k 9 0"},
        {"PFADD k a", "PFADD k", "PFADD k b c"},
        {"BF.RESERVE k 0.1 1", "BF.ADD k a", "BF.MADD k b c"},
        {"RPUSH l a b", "RENAME l k", "LINSERT k AFTER a c"},
    };

    for (size_t i = 0; i < GF_COUNT(histories[0]); i++) {
        (void)site_run(site, "%s", histories[choice % GF_COUNT(histories)][i]);
        site_advance(site, 1);
    }
}

static void bytes_change(struct gf_buf *bytes, const uint8_t *data, size_t size)
{
    if (data[1] & 0x80) {
        bytes->size = 0;
        gf_buf_add(bytes, (struct gf_bytes){.data = (const char *)data + 2, .size = size - 2});
        return;
    }
    for (size_t i = 2; i + 3 <= size && bytes->size > 0; i += 3) {
        size_t at = data[i] % bytes->size;

        if (data[i + 1] % 3 == 0)
            bytes->data[at] = (char)data[i + 2];
        else if (data[i + 1] % 3 == 1)
            bytes->data[at] = (char)(bytes->data[at] ^ 1 << data[i + 2] % 8);
        else
            bytes->size = at;
    }
}

/* A full site takes such a message, so it must leave an empty site without data. */
static void removal_check(struct site_fixture *empty, struct gf_bytes message)
{
    if (!gf_site_only_removes(message))
        return;
    (void)gf_site_merge(site_key(empty, KEY), message);
    GF_ASSERT(site_digest(empty, GF_SITE_DATA) == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct gf_buf message = {0}, receipt = {0};
    struct gf_site_merged merged;
    uint64_t runs;

    if (size < 2)
        return 0;
    for (uint8_t i = 0; i < 2; i++) {
        if (!sites[i].exec.registry)
            site_fixture_init(&sites[i], i);
        site_fixture_reset(&sites[i], START_MS);
    }
    history_write(&sites[0], data[0]);
    GF_ASSERT(gf_site_read(site_key(&sites[0], KEY), &message, &receipt));
    bytes_change(data[0] & 0x80 ? &receipt : &message, data, size);
    removal_check(&sites[1], gf_site_bytes(&message));
    site_fixture_reset(&sites[1], START_MS);
    history_write(&sites[1], data[1]);
    runs = sites[1].runs;
    merged = gf_site_merge(site_key(&sites[1], KEY), gf_site_bytes(&message));
    /* Only the attempt tells that no filter can have a layer. */
    GF_ASSERT(!merged.refusal || merged.is_early || sites[1].runs == runs ||
              strstr(merged.refusal, "cannot store"));
    (void)gf_site_confirm(site_key(&sites[0], KEY), gf_site_bytes(&receipt));

    message.size = 0;
    gf_site_check_read(site_key(&sites[0], KEY), GF_SITE_MERGES, &message);
    bytes_change(&message, data, size);
    (void)gf_site_check(site_key(&sites[1], KEY), gf_site_bytes(&message));

    for (uint8_t i = 0; i < 2; i++)
        history_write(&sites[i], data[i] >> 3);
    site_settle(&sites[0], &sites[1]);
    (void)site_run(&sites[1], "SET k last");
    site_settle(&sites[0], &sites[1]);
    GF_ASSERT(site_digest(&sites[0], GF_SITE_DATA) == site_digest(&sites[1], GF_SITE_DATA));
    gf_buf_deinit(&message);
    gf_buf_deinit(&receipt);
    return 0;
}
