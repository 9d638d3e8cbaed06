/* See rdb_losses.h. */
#include "tools/rdb_losses.h"

#include <inttypes.h>
#include <stdio.h>

#include "core/text.h"
#include "tools/client.h"

static const struct {
    const char *name;
    const char *refusal;
    const char *summary[2]; /* before and behind the count */
} rows[RDB_LOSSES_COUNT] = {
    [RDB_LOSS_TREES] = {.name = "trees",
                        .refusal = "is a tree, which Redis cannot hold; gofish-backup keeps it",
                        .summary = {"left out:", "trees"}},
    [RDB_LOSS_FIELD_EXPIRY] =
        {.name = "field-expiry",
         .refusal = "has fields that expire, which need --version 12 (Redis) or 80 (Valkey)",
         .summary = {"left out: the expiry of fields of up to", "hashes"}},
    [RDB_LOSS_MEMBER_EXPIRY] = {.name = "member-expiry",
                                .refusal =
                                    "has members that expire, for which the file has no place",
                                .summary = {"left out: the expiry of members of", "sets"}},
    [RDB_LOSS_STREAM_MARKS] = {.name = "stream-marks",
                               .refusal =
                                   "has marks of IDMP or XNACK, for which the file has no place",
                               .summary = {"left out: the marks of IDMP and XNACK in", "streams"}},
    [RDB_LOSS_OLD_STREAMS] =
        {.name = "old-streams",
         .refusal = "is a stream that Redis 8.8 and Valkey 9.1 take only by REPLICAOF",
         .summary = {"Redis 8.8 and Valkey 9.1 cannot load the file, because of", "streams"}},
    [RDB_LOSS_MOVES] = {.name = "moves",
                        .refusal = "RENAME, LMOVE or the like may have moved data past the export; "
                                   "CLIENT PAUSE prevents that",
                        .summary = {"moved data may be missing in", "file"}},
    [RDB_LOSS_PARTIAL] = {.name = "partial",
                          .refusal = "the data is not whole; finish the restore that has begun",
                          .summary = {"the keys of an unfinished restore are missing in", "file"}},
};

void rdb_losses_accept(struct rdb_losses *losses, const char *list)
{
    for (struct gf_bytes rest = gf_bytes_of(list); rest.size > 0;) {
        struct gf_bytes name = gf_text_cut(&rest, ',');
        size_t i = 0;

        while (!gf_bytes_is(name, rows[i].name)) {
            if (++i == RDB_LOSSES_COUNT)
                client_fail(CLIENT_USAGE, "what is '%.*s'? --help tells what --accept takes",
                            (int)name.size, name.data);
        }
        losses->is_accepted[i] = true;
    }
}

void rdb_losses_add(struct rdb_losses *losses, enum rdb_loss loss, const struct gf_bytes *key)
{
    char text[CLIENT_QUOTED_MAX + 4];

    losses->counts[loss]++;
    if (losses->is_accepted[loss])
        return;
    if (key)
        client_fail(CLIENT_FAILED, "key '%s' %s. Or give --accept %s", client_quote(*key, text),
                    rows[loss].refusal, rows[loss].name);
    client_fail(CLIENT_FAILED, "%s. Or give --accept %s", rows[loss].refusal, rows[loss].name);
}

/* Whole keys that are missing are told in any case. */
void rdb_losses_show(const struct rdb_losses *losses, bool is_quiet)
{
    for (size_t i = 0; i < RDB_LOSSES_COUNT; i++) {
        if (losses->counts[i] > 0 && (!is_quiet || i == RDB_LOSS_TREES || i == RDB_LOSS_PARTIAL))
            fprintf(stderr, "%s %" PRIu64 " %s\n", rows[i].summary[0], losses->counts[i],
                    rows[i].summary[1]);
    }
}
