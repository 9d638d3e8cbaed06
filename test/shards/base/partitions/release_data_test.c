/* Which writes wait until all nodes know them. */
#include "shards/base/partitions/release.h"

#include <criterion/criterion.h>

#include "modules/registry.h"
#include "shards/base/settings/word_list.h"
#include "support/node_fixture.h"

static struct node node;

static void setup(void)
{
    node_start(&node, 1, NULL);
}

static void teardown(void)
{
    node_end(&node);
}

TestSuite(release_data, .init = setup, .fini = teardown, .timeout = 60);

static uint8_t version_of(const char *line)
{
    struct gf_worker *worker = node_worker(&node, 0);
    const struct gf_command *command;
    struct gf_bytes rest = gf_bytes_of(line);
    struct gf_bytes words[16];
    uint32_t count = 0;

    while ((words[count] = gf_word_list_next(&rest)).size > 0)
        count++;
    command = gf_registry_find(worker->plugins->registry, words[0]);
    worker->view.version = 1;
    while (gf_release_holds_back(worker, command, words, count) == GF_MSG_CLUSTER_VERSION)
        worker->view.version++;
    return worker->view.version;
}

Test(release_data, documents_and_filters_wait)
{
    cr_expect_eq(version_of("JSON.SET a $ 1"), 2);
    cr_expect_eq(version_of("JSON.MSET a $ 1"), 2);
    cr_expect_eq(version_of("REV.SET a p v"), 2);
    cr_expect_eq(version_of("BF.ADD a 1"), 2);
    cr_expect_eq(version_of("BF.LOADCHUNK a 1 x"), 2);
    cr_expect_eq(version_of("RESTORE a 0 \020json\001Gchecksum"), 2);
    cr_expect_eq(version_of("RESTORE a 0 \007of-a-loaded-module\001Gchecksum"), 1);
    cr_expect_eq(version_of("JSON.GET a"), 1);
    cr_expect_eq(version_of("BF.EXISTS a 1"), 1);
}

Test(release_data, suggestions_wait)
{
    cr_expect_eq(version_of("FT.SUGADD a b 1"), 3);
    cr_expect_eq(version_of("FT.SUGDEL a b"), 3);
    cr_expect_eq(version_of("RESTORE a 0 \023suggestions\001Gchecksum"), 3);
    cr_expect_eq(version_of("RESTORE a 0 \007\x81\xb6\xb8\x9e\xb7\x2a\x5e\xd0\x01-of-Redis"), 3);
    cr_expect_eq(version_of("FT.SUGGET a b"), 1);
}

Test(release_data, new_writes_wait)
{
    cr_expect_eq(version_of("SET a 1 EX 9 ifdne x"), 2);
    cr_expect_eq(version_of("RESTORE a 0 \007of-a-module-of-Redis"), 2);
    cr_expect_eq(version_of("DELEX a"), 2);
    cr_expect_eq(version_of("DELIFEQ a 1"), 2);
    cr_expect_eq(version_of("MSETEX 1 a 1"), 2);
    cr_expect_eq(version_of("INCREX a"), 2);
    cr_expect_eq(version_of("BITOP one d a"), 2);
    cr_expect_eq(version_of("ZUNIONSTORE d 1 a AGGREGATE COUNT"), 2);
    cr_expect_eq(version_of("ZINTERSTORE d 1 a AGGREGATE COUNT"), 2);
    cr_expect_eq(version_of("HSETEX h EX 9 NX FIELDS 1 a 1"), 2);
    cr_expect_eq(version_of("GEOSEARCHSTORE d g ASC BYPOLYGON 3 0 0 8 0 0 5"), 2);
}

Test(release_data, a_key_or_value_is_no_option)
{
    cr_expect_eq(version_of("SET IFEQ IFEQ NX"), 1);
    cr_expect_eq(version_of("BITOP OR ONE DIFF"), 1);
    cr_expect_eq(version_of("ZUNIONSTORE d 2 AGGREGATE COUNT"), 1);
    cr_expect_eq(version_of("HSETEX NX FIELDS 1 NX XX"), 1);
    cr_expect_eq(version_of("GEOSEARCHSTORE d g FROMMEMBER BYPOLYGON BYRADIUS 1 m"), 1);
}

Test(release_data, options_behind_fields_wait)
{
    cr_expect_eq(version_of("HEXPIRE h 9 FIELDS 1 a NX"), 2);
    cr_expect_eq(version_of("HPEXPIREAT h 9 NX NX FIELDS 1 a"), 2);
    cr_expect_eq(version_of("HGETEX h FIELDS 1 a PERSIST"), 2);
    cr_expect_eq(version_of("HSETEX h FIELDS 1 a 1 FNX"), 2);
    cr_expect_eq(version_of("HEXPIRE h 9 GT FIELDS 2 a NX"), 1);
    cr_expect_eq(version_of("HGETEX FIELDS EX 9 FIELDS 2 a PERSIST"), 1);
}
