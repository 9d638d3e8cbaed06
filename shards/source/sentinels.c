/* See sentinels.h. */
#include "shards/source/sentinels.h"

#include <string.h>

#include "core/hash.h"
#include "core/text.h"

#define FIELDS_SKIPPED 5 /* of a hello; the primary's host, its port and their epoch follow */

static uint64_t hash_of(struct gf_bytes text, uint64_t seed)
{
    return gf_hash64(text.data, text.size, seed);
}

bool gf_source_sentinels_hear(struct gf_source_sentinels *sentinels, const struct gf_bytes *words,
                              uint32_t count, const char *id)
{
    struct gf_bytes rest;
    uint64_t primary, epoch;

    if (count != 3 || !gf_bytes_equal(words[1], GF_BYTES("__sentinel__:hello")) ||
        !gf_bytes_is(words[0], "PUBLISH"))
        return false;
    rest = words[2];
    for (int i = 0; i < FIELDS_SKIPPED; i++)
        (void)gf_text_cut(&rest, ',');
    primary = hash_of(gf_text_cut(&rest, ','), 0);
    primary = hash_of(gf_text_cut(&rest, ','), primary);
    if (!gf_bytes_parse_u64(rest, &epoch))
        return false;
    if (sentinels->primary == 0 || (epoch > sentinels->epoch && primary != sentinels->primary))
        *sentinels = (struct gf_source_sentinels){
            .epoch = epoch,
            .primary = primary,
            .deposed_id = sentinels->id != 0 ? sentinels->id : sentinels->deposed_id};
    if (sentinels->id == 0 && !gf_source_sentinels_have_deposed(sentinels, id))
        sentinels->id = hash_of(gf_bytes_of(id), 0);
    return true;
}

bool gf_source_sentinels_have_deposed(const struct gf_source_sentinels *sentinels, const char *id)
{
    return sentinels->deposed_id == hash_of(gf_bytes_of(id), 0);
}
