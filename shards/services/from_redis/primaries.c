/* See primaries.h. */
#include "shards/services/from_redis/primaries.h"

#include "core/hash.h"
#include "core/text.h"
#include "shards/base/partitions/slot.h"
#include "shards/cluster/transport/resp.h"
#include "shards/services/from_redis/dialog.h"

#define PATIENCE_NS (10 * GF_SECOND_NS)
#define CHAIN_MAX 8u /* replicas of replicas */
#define REJSON_8 80000u
#define LAG_MAX_S 3u /* a replica acknowledges each second */

static bool primary_add(struct gf_primaries *primaries, const struct gf_source_address *address)
{
    for (uint32_t i = 0; i < primaries->count; i++) {
        if (gf_source_address_equal(&primaries->addresses[i], address))
            return true;
    }
    if (!address->host[0] || primaries->count == GF_PRIMARIES_MAX)
        return false;
    primaries->addresses[primaries->count++] = *address;
    return true;
}

bool gf_primaries_parse(struct gf_bytes reply, const struct gf_source_address *asked,
                        struct gf_primaries *ret_primaries)
{
    struct gf_bytes ranges = gf_resp_body(reply);
    struct gf_bytes range;
    uint64_t slots = 0;

    *ret_primaries = (struct gf_primaries){.is_cluster = true};
    while ((range = gf_resp_next_text(&ranges)).size > 0) {
        uint64_t first = (uint64_t)gf_resp_number(gf_resp_next(&range));
        uint64_t last = (uint64_t)gf_resp_number(gf_resp_next(&range));
        struct gf_bytes node = gf_resp_next_text(&range);
        struct gf_bytes host = gf_resp_next_text(&node);
        struct gf_source_address address = gf_source_address_of(
            host.size > 0 ? host : gf_bytes_of(asked->host), gf_resp_number(gf_resp_next(&node)));
        struct gf_bytes id = gf_resp_next_text(&node);
        uint64_t place = gf_hash64(address.host, strlen(address.host), address.port);

        if (first > last || last >= GF_SLOTS || !primary_add(ret_primaries, &address))
            return false;
        slots += last - first + 1;
        ret_primaries->digest += gf_hash64(id.data, id.size, place + first * GF_SLOTS + last);
    }
    return slots == GF_SLOTS;
}

/* The value of a field of INFO, whose name ends with the colon; or empty. */
static struct gf_bytes field_of(struct gf_bytes text, const char *name)
{
    while (text.size > 0) {
        struct gf_bytes line = gf_text_cut(&text, '\n');

        if (gf_text_take(&line, name))
            return gf_text_cut(&line, '\r');
    }
    return GF_BYTES("");
}

/* Only the JSON module of Redis 8 removes an emptied document. Valkey calls itself Redis 7. */
static bool keeps_empty_documents(struct gf_bytes info)
{
    struct gf_bytes module = field_of(info, "module:name=ReJSON,ver=");
    struct gf_bytes server = field_of(info, "redis_version:");
    uint64_t version;

    if (gf_bytes_parse_u64(gf_text_cut(&module, ','), &version))
        return version < REJSON_8;
    return gf_bytes_parse_u64(gf_text_cut(&server, '.'), &version) && version < 8;
}

/* A go-fish may be this very one, which would flush the data that it is about to send. */
static bool primaries_read(struct gf_dialog *dialog, const struct gf_source_address *asked,
                           struct gf_primaries *ret_primaries, bool *ret_has_bloom)
{
    struct gf_bytes reply;
    bool is_alone, keeps_empty;

    gf_dialog_send(dialog, "INFO");
    reply = gf_dialog_reply(dialog);
    if (field_of(reply, "gofish_version:").size > 0)
        return gf_attempt_end(dialog->attempt, GF_ATTEMPT_STOP,
                              "it is a go-fish; those replicate with the option peers");
    *ret_has_bloom = field_of(reply, "module:name=bf,").size > 0;
    keeps_empty = keeps_empty_documents(reply);
    is_alone = gf_bytes_is(field_of(reply, "cluster_enabled:"), "0");
    if (!is_alone) {
        bool is_cluster = field_of(reply, "cluster_enabled:").size > 0;

        gf_dialog_send(dialog, "CLUSTER SLOTS");
        reply = gf_dialog_reply(dialog);
        if (gf_resp_is(reply, '*')) {
            bool is_parsed = gf_primaries_parse(reply, asked, ret_primaries);

            ret_primaries->keeps_empty_documents = keeps_empty;
            return is_parsed || gf_dialog_reject(dialog, "CLUSTER SLOTS",
                                                 GF_BYTES("unserved slots, or over 128 primaries"));
        }
        if (is_cluster || reply.size == 0)
            return gf_dialog_reject(dialog, "CLUSTER SLOTS", reply);
        is_alone = gf_bytes_match(GF_BYTES("*cluster support disabled*"), reply, false);
    }
    *ret_primaries =
        (struct gf_primaries){.is_guess = !is_alone, .keeps_empty_documents = keeps_empty};
    return primary_add(ret_primaries, asked);
}

bool gf_primaries_ask(struct gf_attempt *attempt, const struct gf_source_address *asked,
                      struct gf_primaries *ret_primaries, char ret_why[GF_SOURCE_WHY_MAX])
{
    struct gf_dialog dialog;
    bool has_bloom = false;
    bool is_known = gf_dialog_open(&dialog, attempt, asked, PATIENCE_NS) &&
                    primaries_read(&dialog, asked, ret_primaries, &has_bloom) &&
                    (!has_bloom || gf_bloom_defaults_ask(&dialog, &ret_primaries->bloom_defaults));

    gf_dialog_close(&dialog);
    memcpy(ret_why, dialog.why, sizeof(dialog.why));
    return is_known;
}

/* ret_primary gets no host if the server is a primary. */
static const char *offset_read(struct gf_dialog *dialog, const char *id, uint64_t *ret_offset,
                               struct gf_source_address *ret_primary)
{
    struct gf_bytes info = gf_dialog_reply(dialog);
    int64_t port;

    *ret_primary = (struct gf_source_address){0};
    if (!dialog->outbound.was_open)
        return "The source, or its own primary, cannot be reached. Another server may have later "
               "writes.";
    if (!gf_bytes_parse_u64(field_of(info, "master_repl_offset:"), ret_offset))
        return "The source, or its own primary, does not answer INFO.";
    if (!gf_bytes_equal(field_of(info, "master_replid:"), gf_bytes_of(id)))
        return "The source has restarted or failed over, and its last writes have not arrived.";
    if (!gf_bytes_parse_i64(field_of(info, "master_port:"), &port))
        return NULL;
    *ret_primary = gf_source_address_of(field_of(info, "master_host:"), port);
    if (!ret_primary->host[0] || !gf_bytes_is(field_of(info, "master_link_status:"), "up"))
        return "The source is a replica that has lost its primary.";
    return NULL;
}

const char *gf_primaries_ask_offset(struct gf_attempt *attempt,
                                    const struct gf_source_address *asked, const char *id,
                                    uint64_t *ret_offset)
{
    struct gf_source_address address = *asked;

    for (uint32_t i = 0; i < CHAIN_MAX; i++) {
        struct gf_dialog dialog;
        const char *why;

        if (gf_dialog_open(&dialog, attempt, &address, PATIENCE_NS))
            gf_dialog_send(&dialog, "INFO replication");
        why = offset_read(&dialog, id, ret_offset, &address);
        gf_dialog_close(&dialog);
        if (why || !address.host[0])
            return why;
    }
    return "The source is a replica that is too far from its primary.";
}

static uint64_t number_of(struct gf_bytes info, const char *name)
{
    uint64_t number;

    return gf_bytes_parse_u64(field_of(info, name), &number) ? number : 0;
}

static void replica_count(struct gf_census *census, struct gf_bytes line)
{
    bool is_online = gf_bytes_match(GF_BYTES("*,state=online*"), line, false);

    census->replicas_count++;
    while (is_online && line.size > 0)
        census->has_silent_replica |= number_of(gf_text_cut(&line, ','), "lag=") > LAG_MAX_S;
}

static int64_t sentinels_count_ask(struct gf_dialog *dialog)
{
    struct gf_bytes reply;

    gf_dialog_send(dialog, "PUBSUB NUMSUB __sentinel__:hello");
    reply = gf_dialog_reply(dialog);
    if (!gf_resp_is(reply, '*'))
        return -1;
    reply = gf_resp_body(reply);
    (void)gf_resp_next(&reply); /* the channel */
    return gf_resp_is(reply, ':') ? gf_resp_number(reply) : -1;
}

/* ret_primary gets no host if the server is a primary, or does not answer. */
static struct gf_census census_read(struct gf_dialog *dialog, struct gf_source_address *ret_primary)
{
    struct gf_bytes info = gf_dialog_reply(dialog);
    struct gf_bytes run_id = field_of(info, "run_id:");
    struct gf_census census = {
        .is_known = gf_resp_is(info, '$') && field_of(info, "master_port:").size == 0,
        .run_id = gf_hash64(run_id.data, run_id.size, 0),
        .syncs_count = number_of(info, "sync_full:") + number_of(info, "sync_partial_ok:"),
    };

    *ret_primary = gf_source_address_of(field_of(info, "master_host:"),
                                        (int64_t)number_of(info, "master_port:"));
    for (struct gf_bytes rest = info; rest.size > 0;) {
        struct gf_bytes line = gf_text_cut(&rest, '\n');

        if (gf_bytes_match(GF_BYTES("slave*,port=[1-9]*"), line, false))
            replica_count(&census, line);
    }
    if (census.is_known && number_of(info, "pubsub_channels:") > 0)
        census.sentinels_count = sentinels_count_ask(dialog);
    return census;
}

struct gf_census gf_primaries_ask_census(struct gf_attempt *attempt,
                                         const struct gf_source_address *asked)
{
    struct gf_source_address address = *asked;
    struct gf_census census = {0};

    for (uint32_t i = 0; i < CHAIN_MAX && address.host[0]; i++) {
        struct gf_dialog dialog;

        if (gf_dialog_open(&dialog, attempt, &address, PATIENCE_NS))
            gf_dialog_send(&dialog, "INFO");
        census = census_read(&dialog, &address);
        census.is_indirect = i > 0;
        gf_dialog_close(&dialog);
    }
    return census;
}

bool gf_primaries_is_resharding(struct gf_attempt *attempt, const struct gf_source_address *asked)
{
    struct gf_dialog dialog;
    struct gf_bytes reply;
    bool is_resharding;

    if (gf_dialog_open(&dialog, attempt, asked, PATIENCE_NS))
        gf_dialog_send(&dialog, "CLUSTER NODES");
    reply = gf_dialog_reply(&dialog);
    is_resharding = !gf_resp_is(reply, '$') || gf_bytes_match(GF_BYTES("*->-*"), reply, false);
    gf_dialog_close(&dialog);
    return is_resharding;
}
