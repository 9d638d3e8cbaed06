/* Any chunks of a backup are refused, or give records that a single node accepts.
 *
 * The input is chunks, each behind a byte with its size.
 */
#include "core/error.h"
#include "core/text.h"
#include "fuzz/fuzz.h"
#include "raft/group.h"
#include "tools/backup_chunks.h"

#define NODE 7
#define GROUPS_COUNT 4 /* the records of these are checked */

#define ORIGIN(is_spread) "\11\1\1\4\5\6\2\1" is_spread "\1"
#define TIME "\1\11\0\0\0\0\0\0\0"
#define CONFIG "\5\4\6CONFIG\3SET\1a\1b"
#define JOINT "\10\7\0\0\0\0\0\0\0\2\0\1\1\1"

const struct gf_bytes fuzz_seeds[] = {
    /* A setting between two times; then an entry in two fragments, and an empty one. */
    GF_BYTES(ORIGIN("\0") "\63\2\0\2\0\1\1\54\1" TIME CONFIG TIME "\5\2\3DEL\1k"
                          "\34\2\1\2\0\1\0\3\1\5\2\1\2\3\1\1\6\3DEL\1k\1\3\0\2\1\0"),
    /* A log that begins with a rewrite, and ends within an entry; shared settings. */
    GF_BYTES(ORIGIN("\1") "\12\2\0\11\0\3\0\3\1\12\14"
                          "\1\3"
                          "\23\4\1" CONFIG),
    /* A joint with both parts undecided; then a partition that restarts, with a FORGET. */
    GF_BYTES(ORIGIN("\1") "\53\2\0\2\0\1\1\17\1" JOINT "\1\2\0\1\1\17\1" JOINT "\2\5\1"
                          "\23\2\1\11\0\3\1\14\1\12\14\22\0\0\0\0\0\0\0\0"),
    {0},
};

struct trial {
    struct backup_chunks chunks; /* first */
    struct gf_group groups[GROUPS_COUNT];
};

static void entry_check(struct gf_bytes entry)
{
    struct gf_entry_reader reader = {0};
    enum gf_entry_result what;
    struct gf_limits limits;

    gf_entry_read(&reader, entry, &limits);
    while ((what = gf_entry_next(&reader)) != GF_ENTRY_END)
        GF_ASSERT(what != GF_ENTRY_DAMAGED);
    gf_entry_reader_deinit(&reader);
}

static void record_check(struct backup_chunks *chunks, const struct gf_record *record)
{
    struct gf_group *groups = ((struct trial *)chunks)->groups;

    GF_ASSERT(record->group < chunks->origin.partitions_count);
    if (record->group < GROUPS_COUNT)
        GF_ASSERT(gf_group_restore(&groups[record->group], record) == NULL);
    if (gf_record_is_command(record))
        entry_check(record->payload);
}

static int restore(struct gf_bytes rest, bool without_settings)
{
    struct trial trial = {
        .chunks = {.record = record_check, .node = NODE, .without_settings = without_settings}};
    int error = GF_OK;

    for (uint16_t id = 0; id < GROUPS_COUNT; id++)
        gf_group_init(&trial.groups[id], id, NODE);
    while (error == GF_OK && rest.size > 0) {
        struct gf_bytes chunk = gf_text_head(gf_text_skip(rest, 1), (uint8_t)rest.data[0]);

        error = backup_chunks_add(&trial.chunks, chunk);
        rest = gf_text_skip(rest, 1 + chunk.size);
    }
    if (error == GF_OK)
        error = backup_chunks_finish(&trial.chunks);
    backup_chunks_deinit(&trial.chunks);
    for (uint16_t id = 0; id < GROUPS_COUNT; id++)
        gf_group_deinit(&trial.groups[id]);
    return error;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct gf_bytes input = {.data = (const char *)data, .size = size};
    int error = restore(input, false);

    GF_ASSERT(restore(input, true) == error);
    for (const struct gf_bytes *seed = fuzz_seeds; seed->size > 0; seed++)
        GF_ASSERT(error == GF_OK || !gf_bytes_equal(input, *seed));
    return 0;
}
