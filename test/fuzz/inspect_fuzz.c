/* Any bytes as an entry of a log that tools/inspect looks at: it prints what it can read, in each
 * of its ways, and says whether a start would read it.
 */
#include "fuzz/fuzz.h"

#include <stdio.h>

#include "modules/builtin/builtin.h"
#include "modules/registry.h"
#include "raft/group.h"
#include "shards/modules.h"
#include "shards/storage/log/datadir.h"
#include "sim/driver_sim.h"
#include "support/wal_fixture.h"
#include "tools/log_records.h"
#include "tools/log_table.h"

#define TIME "\1\0\1\2\3\4\5\0\0"
#define SET "\5\3\3SET\1k\1v"
#define JOINT "\10abcdefgh" /* its number */

/* See shards/storage/log/entry.h. */
const struct gf_bytes fuzz_seeds[] = {
    GF_BYTES("\1" TIME "\2\1\4abcdefgh" SET),
    GF_BYTES("\1" TIME "\6\0\1k\3\0vv" /* a value */ "\7\5\1k\3\1vv"),
    GF_BYTES("\1\3\1\2\3\4\5\6\7\10\11\12\13\14" /* limits */ SET "\5\1\7FLUSHDB"),
    GF_BYTES("\1" JOINT "\2\3\4\13\1" SET "\11"
             "abcdefgh"),
    GF_BYTES("\1\12\13\1\2\14" /* written anew */ SET),
    GF_BYTES("\1\5\4\6TALLY.\1k\1v\1w\6\0\1k\10\17\4typevv"), /* of a module */
    GF_BYTES("\1" TIME "\15\151\20" /* 105 bytes in 16: a key that holds 100 v */
             "\x6f\7\0\1k\144v\1\0\x4b\x50vvvvv" SET),
    {0},
};

static struct wal_fixture fixture;

static void fuzz_durable(struct gf_wal_owner *owner)
{
    (void)owner; /* the fixture knows only its own records */
}

/* A log of one partition: its term, its one member, which is node 7, and the entry. */
static void log_make(struct gf_bytes entry)
{
    static const char members[] = "\1\1\0\0\0\0\0\0\0\7\0\0\0\0\0\0\0"
                                  "7\0\1\0\0\0";
    const struct gf_record records[] = {
        {.type = GF_RECORD_HARDSTATE, .index = 7, .term = 1},
        {.type = GF_RECORD_ENTRY,
         .kind = GF_ENTRY_MEMBERS,
         .index = 1,
         .term = 1,
         .payload = {.data = members, .size = sizeof(members)}},
        {.type = GF_RECORD_ENTRY,
         .kind = GF_ENTRY_COMMAND,
         .index = 2,
         .term = 1,
         .payload = entry},
    };

    GF_ASSERT(wal_fixture_open(&fixture) == GF_OK);
    for (size_t i = 0; i < GF_COUNT(records); i++)
        gf_wal_append(fixture.wal, &records[i]);
    gf_wal_write(fixture.wal);
    while (gf_wal_busy(fixture.wal))
        wal_fixture_turn(&fixture);
}

static void log_inspect(const struct gf_registry *registry)
{
    const struct log_filter filters[] = {{0}, {.json = true}, {.key = GF_BYTES("k")}};
    const char *dir = fixture.options.dir;
    struct log_check check;
    struct log_table table;

    for (size_t i = 0; i < GF_COUNT(filters); i++)
        GF_ASSERT(log_records_print(&fixture.core, registry, 0, dir, &filters[i]) == GF_OK);
    log_check_run(&check, &fixture.core, dir, &(struct gf_datadir){0});
    log_table_read(&table, &check);
    log_table_print(&table, false);
    GF_ASSERT(table.rows[0].records == 3);
    GF_ASSERT(check.error == GF_OK || check.recover.is_damaged);
    log_table_deinit(&table);
    log_check_deinit(&check);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    FILE *output = stdout;
    struct gf_registry *registry;
    char why[200];

    GF_ASSERT(gf_registry_create(gf_server_modules, gf_server_modules_count, &registry, why,
                                 sizeof(why)) == GF_OK);
    stdout = fopen("/dev/null", "w");
    wal_fixture_init(&fixture, 1);
    fixture.owner.durable = fuzz_durable;
    log_make((struct gf_bytes){.data = (const char *)data, .size = size});
    log_inspect(registry);
    wal_fixture_close(&fixture);
    wal_fixture_deinit(&fixture);
    fclose(stdout);
    stdout = output;
    gf_registry_destroy(registry);
    return 0;
}
