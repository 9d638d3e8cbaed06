/* See failover.h. */
#include "shards/services/from_redis/failover.h"

#include "core/hash.h"
#include "core/text.h"
#include "shards/cluster/transport/resp.h"

#define HELLO_NS (3 * GF_SECOND_NS) /* a Sentinel says hello every two seconds */
#define PATIENCE_NS (3 * GF_SECOND_NS)

struct poll {
    uint32_t confirmed_count;
    uint64_t peers_count; /* the most other Sentinels that one knows */
    bool has_refusal;
    bool has_other_primary;
};

static struct gf_bytes value_of(struct gf_bytes pairs, const char *name)
{
    struct gf_bytes key;

    while ((key = gf_resp_next_text(&pairs)).size > 0) {
        struct gf_bytes value = gf_resp_next_text(&pairs);

        if (gf_bytes_is(key, name))
            return value;
    }
    return GF_BYTES("");
}

/* The run id names a server by whichever address it is known. */
static void answer_count(struct poll *poll, struct gf_bytes pairs, uint64_t run_id)
{
    struct gf_bytes named = value_of(pairs, "runid");
    uint64_t peers_count;

    if (gf_hash64(named.data, named.size, 0) != run_id ||
        gf_bytes_match(GF_BYTES("*failover_in_progress*"), value_of(pairs, "flags"), false))
        poll->has_other_primary = true;
    else
        poll->confirmed_count++;
    if (gf_bytes_parse_u64(value_of(pairs, "num-other-sentinels"), &peers_count) &&
        peers_count > poll->peers_count)
        poll->peers_count = peers_count;
}

/* Any client of the source can publish a hello, so its address gets no password. After SENTINEL
 * REMOVE, a Sentinel counts as stopped. */
static void sentinel_ask(struct gf_attempt *attempt, const struct gf_source_sentinel *sentinel,
                         uint64_t run_id, struct poll *poll)
{
    struct gf_bytes name = gf_bytes_of(sentinel->name);
    struct gf_dialog dialog;
    struct gf_bytes reply;

    if (!sentinel->address.host[0] || gf_text_has_any(name, GF_BYTES(" \r\n")))
        return;
    gf_dialog_connect(&dialog, attempt, &sentinel->address, PATIENCE_NS);
    gf_dialog_send(&dialog, "SENTINEL MASTER %s", sentinel->name);
    reply = gf_dialog_reply(&dialog);
    if (gf_resp_is(reply, '*'))
        answer_count(poll, gf_resp_body(reply), run_id);
    else if (reply.size > 0 && !gf_text_take(&reply, "-ERR No such master"))
        poll->has_refusal = true;
    gf_dialog_close(&dialog);
}

/* The copy may be younger than the last hellos. */
static void hellos_await(const struct gf_source_applier *applier, int64_t sentinels_count)
{
    struct gf_attempt *attempt = applier->link.attempt;
    uint64_t end_ns = applier->loaded_ns + HELLO_NS;

    while ((sentinels_count < 0 || applier->sentinels.count < sentinels_count) &&
           gf_attempt_now_ns(attempt) < end_ns && gf_attempt_wait(attempt))
        continue;
}

/* The count of syncs also tells of a replica that has come and gone between the two looks. */
static bool has_all_replicas(const struct gf_source_link *link, const struct gf_census *first)
{
    struct gf_census now = gf_primaries_ask_census(link->attempt, &link->address);
    uint64_t known_count = first->syncs_count + (first->is_indirect ? 0 : 1 + link->resumed_count);
    uint64_t joined_count = now.syncs_count > known_count ? now.syncs_count - known_count : 0;

    return first->is_known && now.is_known && now.run_id == first->run_id &&
           now.syncs_count >= first->syncs_count &&
           now.replicas_count >= first->replicas_count + joined_count && !now.has_silent_replica;
}

const char *gf_failover_rule_out(const struct gf_source_applier *applier,
                                 const struct gf_census *first)
{
    const struct gf_source_link *link = &applier->link;
    struct gf_census now = gf_primaries_ask_census(link->attempt, &link->address);
    struct gf_source_sentinels sentinels;
    struct poll poll = {0};

    if (!now.is_known)
        return "The source, or its own primary, does not answer INFO.";
    hellos_await(applier, now.sentinels_count);
    sentinels = applier->sentinels; /* further hellos change their order */
    if (sentinels.count == 0 && now.sentinels_count <= 0 && first->sentinels_count <= 0)
        return NULL;
    for (uint32_t i = 0; i < sentinels.count; i++)
        sentinel_ask(link->attempt, &sentinels.heard[i], now.run_id, &poll);
    if (poll.has_other_primary || gf_source_sentinels_have_deposed(&applier->sentinels, link->id))
        return "The source's Sentinels have chosen another primary, or are choosing one.";
    if (poll.has_refusal || poll.confirmed_count < now.sentinels_count)
        return "A Sentinel of the source needs a password, or cannot be reached. Stop the "
               "Sentinels first.";
    if ((poll.confirmed_count == sentinels.count && poll.confirmed_count > poll.peers_count) ||
        has_all_replicas(link, first))
        return NULL;
    return "The source's Sentinels are silent, and may have promoted a replica that has left it.";
}
