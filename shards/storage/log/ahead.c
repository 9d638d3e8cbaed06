/* Looks into entries and keyspaces for changes that the log may never have. See ahead.h. */
#include "shards/storage/log/ahead.h"

#include "modules/keyspace/freed.h"
#include "shards/base/partitions/partition.h"
#include "shards/storage/log/entry.h"

/* Steps that only describe what is there. Any other kind counts as a change. */
static bool step_is_inert(const struct gf_entry_reader *reader, enum gf_entry_result what)
{
    return what == GF_ENTRY_CLOCK || what == GF_ENTRY_EXPIRED || what == GF_ENTRY_USED ||
           what == GF_ENTRY_ANEW || what == GF_ENTRY_WALKED || what == GF_ENTRY_WRITTEN ||
           what == GF_ENTRY_DIGEST || (what == GF_ENTRY_VALUE && reader->value.anew);
}

bool gf_ahead_entry_changes(struct gf_bytes entry)
{
    struct gf_entry_reader reader = {0};
    struct gf_limits limits = {0};
    enum gf_entry_result what;

    gf_entry_read(&reader, entry, &limits);
    do
        what = gf_entry_next(&reader);
    while (step_is_inert(&reader, what));
    gf_entry_reader_deinit(&reader);
    return what != GF_ENTRY_END;
}

uint64_t gf_ahead_take_freed_ms(const struct gf_partition *partition)
{
    uint64_t latest_ms = 0;

    for (uint32_t db = 0; db < partition->databases_count; db++) {
        struct gf_keyspace *keyspace = partition->databases[db];
        uint64_t freed_ms = keyspace ? gf_keyspace_take_freed_ms(keyspace) : 0;

        latest_ms = freed_ms > latest_ms ? freed_ms : latest_ms;
    }
    return latest_ms;
}
