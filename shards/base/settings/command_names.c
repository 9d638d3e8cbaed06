/* Two lists of patterns. See command_names.h. */
#include "shards/base/settings/command_names.h"

#include "shards/base/settings/word_list.h"

/* A star stands only where go-fish has none of the commands, so a typo leaves nothing open. */
static const char foreign[] =
    "host: post sentinel sflush stralgo trimslots "
    "cluster|cancelslotmigrations cluster|flushslot cluster|getslotmigrations "
    "cluster|migrateslots cluster|migration cluster|syncslots "
    "sentinel|config sentinel|debug sentinel|flushconfig sentinel|get-primary-addr-by-name "
    "sentinel|info-cache sentinel|is-master-down-by-addr sentinel|is-primary-down-by-addr "
    "sentinel|monitor sentinel|pending-scripts sentinel|primaries sentinel|primary "
    "sentinel|remove sentinel|reset sentinel|set sentinel|simulate-failure "
    "ft.add ft.aliaslist ft.cursor|gc ft.cursor|profile ft.debug ft.del ft.dictadd ft.dictdel "
    "ft.dictdump ft.explaincli ft.get ft.mget ft.profile ft.spellcheck "
    "ft.synadd ft._aliasaddifnx "
    "ft._aliasdelifx ft._alterifnx ft._createifnx ft._debug ft._dropifx ft._dropindexifx "
    "bf.load _ft.* graph.* rg.* search.* timeseries.* tfcall "
    "tfcallasync tfunction tfunction|* ";

static const char once_free[] =
    "arcount ardel ardelrange arget argetrange argrep arinfo arinsert arlastitems arlen armget "
    "armset arnext arop arring arscan arseek arset "
    "archive clusterscan commandlog delex delifeq digest hotkeys increx migrate msetex "
    "pfselftest psync replconf sync xackdel xcfgset xdelex xidmprecord xnack bf.* ft.* json.* "
    "vadd vcard vdim vemb vgetattr vinfo vismember vlinks vrandmember vrange vrem vsetattr vsim "
    "rev.* cf.* cms.* tdigest.* topk.* ts.* ";

static bool is_among(const char *patterns, struct gf_bytes name)
{
    struct gf_bytes rest = gf_bytes_of(patterns);

    for (struct gf_bytes pattern; (pattern = gf_word_list_next(&rest)).size > 0;) {
        if (gf_bytes_match(pattern, name, true))
            return true;
    }
    return false;
}

bool gf_command_name_is_foreign(struct gf_bytes name)
{
    return is_among(foreign, name);
}

bool gf_command_name_was_free(struct gf_bytes name)
{
    return is_among(once_free, name);
}
