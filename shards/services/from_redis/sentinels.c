/* See sentinels.h. */
#include "shards/services/from_redis/sentinels.h"

#include <stdio.h>
#include <string.h>

#include "core/hash.h"
#include "core/text.h"

static uint64_t hash_of(struct gf_bytes text, uint64_t seed)
{
    return gf_hash64(text.data, text.size, seed);
}

/* Takes the first fields off a hello: host, port, run id, current epoch and the source's name. */
static struct gf_source_sentinel sender_take(struct gf_bytes *hello)
{
    struct gf_source_sentinel sender = {0};
    struct gf_bytes host = gf_text_cut(hello, ',');
    struct gf_bytes name;
    int64_t port;

    if (gf_bytes_parse_i64(gf_text_cut(hello, ','), &port))
        sender.address = gf_source_address_of(host, port);
    for (int i = 0; i < 3; i++)
        name = gf_text_head(gf_text_cut(hello, ','), sizeof(sender.name) - 1);
    snprintf(sender.name, sizeof(sender.name), "%.*s", (int)name.size, name.data);
    return sender;
}

static void sender_note(struct gf_source_sentinels *sentinels,
                        const struct gf_source_sentinel *sender)
{
    struct gf_source_sentinel *heard = sentinels->heard;
    uint32_t i = 0;

    while (i < sentinels->count && i < GF_SENTINELS_MAX - 1 &&
           !(gf_source_address_equal(&heard[i].address, &sender->address) &&
             strcmp(heard[i].name, sender->name) == 0))
        i++;
    sentinels->count += i == sentinels->count;
    memmove(heard + 1, heard, i * sizeof(*heard));
    heard[0] = *sender;
}

void gf_source_sentinels_hear(struct gf_source_sentinels *sentinels, const struct gf_bytes *words,
                              uint32_t count, const char *id)
{
    struct gf_source_sentinel sender;
    struct gf_bytes rest;
    uint64_t primary, epoch;

    if (count != 3 || !gf_bytes_equal(words[1], GF_BYTES("__sentinel__:hello")) ||
        !gf_bytes_is(words[0], "PUBLISH"))
        return;
    rest = words[2];
    sender = sender_take(&rest);
    primary = hash_of(gf_text_cut(&rest, ','), 0);
    primary = hash_of(gf_text_cut(&rest, ','), primary);
    if (!gf_bytes_parse_u64(rest, &epoch))
        return;
    sender_note(sentinels, &sender);
    if (sentinels->primary == 0 || (epoch > sentinels->epoch && primary != sentinels->primary)) {
        sentinels->epoch = epoch;
        sentinels->primary = primary;
        if (sentinels->id != 0)
            sentinels->deposed_id = sentinels->id;
        sentinels->id = 0;
    }
    if (sentinels->id == 0 && !gf_source_sentinels_have_deposed(sentinels, id))
        sentinels->id = hash_of(gf_bytes_of(id), 0);
}

bool gf_source_sentinels_have_deposed(const struct gf_source_sentinels *sentinels, const char *id)
{
    return sentinels->deposed_id == hash_of(gf_bytes_of(id), 0);
}
