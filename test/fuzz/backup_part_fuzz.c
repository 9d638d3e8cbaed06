/* What gofish-backup reads from a store: parts, and the listings of S3.
 *
 * The input is also sealed as the records of a part, so that it gets past the checksums.
 */
#include "core/hash.h"
#include "core/text.h"
#include "fuzz/fuzz.h"
#include "tools/backup_part.h"
#include "tools/backup_xml.h"

#define SEED(text)                                                                                 \
    {                                                                                              \
        text, sizeof(text) - 1                                                                     \
    }
#define NUMBER(byte) byte "\0\0\0\0\0\0\0"

const struct gf_bytes fuzz_seeds[] = {
    SEED("C" NUMBER("\3") "abcM" NUMBER("\5") "C" NUMBER("\0") "M" NUMBER("\6")),
    SEED("M" NUMBER("\2") "M" NUMBER("\1")),
    SEED("GOFISHBK" NUMBER("\1")),
    SEED("<Prefix>p/</Prefix><Key>p/head</Key><Prefix>p/a-1/</Prefix><Key>p/../x</Key>"),
    {0},
};

static bool is_taken(struct gf_bytes part)
{
    struct backup_header header = {0};

    return backup_part_check(part, &header) == NULL;
}

/* Exactly those parts are taken that a writer can make, and none that is cut or has a wrong bit. */
static void part_try(struct gf_bytes input)
{
    uint64_t chance = gf_hash64(input.data, input.size, 0);
    struct backup_part part = {.header.id = 1};
    struct gf_bytes rest = input, whole;
    struct backup_record record;

    backup_part_add(&part, (struct backup_record){.chunk = GF_BYTES("first")});
    while (backup_record_next(&rest, &record) &&
           (record.time_ms == 0 || record.time_ms > part.header.last_ms)) {
        backup_part_add(&part, record);
        input = rest;
    }
    gf_buf_add(&part.bytes, input);
    whole = backup_part_seal(&part, true);
    GF_ASSERT(is_taken(whole) == (input.size == 0));
    GF_ASSERT(!is_taken(gf_text_head(whole, chance % whole.size)));
    ((uint8_t *)part.bytes.data)[chance % whole.size] ^= 1u << (chance >> 61);
    GF_ASSERT(!is_taken(whole));
    gf_buf_deinit(&part.bytes);
}

/* No name leads out of its folder. */
static void listing_try(struct gf_bytes input)
{
    struct gf_buf names = {0};

    backup_xml_names(input, "p/", &names);
    for (struct gf_bytes rest = gf_buf_bytes(&names); rest.size > 0;) {
        struct gf_bytes name = gf_text_cut(&rest, '\0');

        GF_ASSERT(name.size > 0 && name.data[0] != '.');
        GF_ASSERT(!gf_text_has_any(name, GF_BYTES("/?%#")));
    }
    gf_buf_deinit(&names);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct gf_bytes input = {(const char *)data, size};

    (void)is_taken(input);
    part_try(input);
    listing_try(input);
    return 0;
}
