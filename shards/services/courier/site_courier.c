/* See site_courier.h. */
#include "shards/services/courier/site_courier.h"

#include "core/log.h"
#include "core/text.h"
#include "modules/keyspace/stub.h"
#include "modules/sites/sites.h"
#include "shards/base/placement/local_map.h"
#include "shards/cluster/transport/resp.h"
#include "shards/server.h"
#include "shards/services/courier/pickup.h"
#include "shards/services/courier/site_comparison.h"
#include "shards/services/courier/site_epoch.h"
#include "shards/services/courier/site_scan.h"
#include "shards/worker.h"

#define ROUND_KEYS 32768u
#define PART_SIZE (64u << 10) /* of a collection in one message, about */
#define BURST_SIZE (1u << 20)
#define ROUND_NS (5 * GF_SECOND_NS) /* aimed at on a slow link; well below GF_SITE_TICKET_MS */
#define RETRY_NS (GF_SECOND_NS / 2)
#define LANES_TRIP_NS (GF_SECOND_NS / 100) /* with a shorter one, a round hardly waits */
#define ROUND_TRIPS 3u                     /* our beat, the messages, their beat */

struct carrier {
    struct gf_courier *courier;
    struct gf_site_dialog dialog;
    struct gf_pickup pickup;
    struct gf_site_facts own, other; /* at the last contact */
    struct gf_bytes link;            /* its number, as a word */
    uint64_t deadline_ms; /* of messages, by the other site's clock; 0: there is no contact */
    uint64_t contact_ns;  /* the last one; or the courier's start */
    uint64_t outrun_beat; /* that the other site had seen when this one was first behind it; or 0 */
    uint64_t trip_ns;     /* how long the last contact took */
};

static bool core_has_steward(const struct gf_courier *courier)
{
    return courier->worker->core->id == 0 && gf_local_leads_map(courier->worker);
}

/* 0 for the core's carrier. */
static uint32_t lane_of(const struct gf_courier *courier)
{
    const struct gf_couriers *couriers = courier->worker->couriers;

    return courier == &couriers->carriers[GF_SITE_INDEX]
               ? 0
               : 1 + (uint32_t)(courier - couriers->lanes);
}

static bool is_steward(const struct gf_courier *courier)
{
    return lane_of(courier) == 0 && core_has_steward(courier);
}

/* ---- contact --------------------------------------------------------------------------------- */

static bool site_unlink(struct gf_courier *courier, const char *why)
{
    if (gf_courier_goes_on(courier))
        gf_log_line(GF_LOG_WARNING, "hints: unlinking the other site, because %s", why);
    gf_courier_add(courier, GF_WORDS(GF_BYTES("SITE.UNLINK")));
    (void)gf_courier_run(courier); /* else the next round tries again */
    return gf_courier_fail(courier, "%s", why);
}

/* The other site begins an epoch for that. It never will for a copy beside the original. */
static bool setback_report(struct carrier *c, uint64_t seen)
{
    const char *why = "this site has been restored to older data";

    c->outrun_beat = c->outrun_beat ?: seen;
    if (c->dialog.site->version == 1 || seen > c->outrun_beat)
        return site_unlink(c->courier, why);
    return gf_courier_fail(c->courier, "%s", why);
}

/* Each beat that a site has told was committed there. So `before` is compared with what the other
 * site says later, and that with what this one says afterwards. */
static bool partner_check(struct carrier *c, const struct gf_site_facts *before,
                          const struct gf_site_facts *other)
{
    const struct gf_destination *site = c->dialog.site;

    c->courier->has_lost_partner = true;
    if (is_steward(c->courier) && gf_site_epoch_mend(&c->dialog, before, other))
        return gf_courier_fail(c->courier, "the link begins anew, and waits for the other site");
    if (other->of[GF_FACT_LINK] == 0 && before->of[GF_FACT_BEAT] == 0 && site->side == 0)
        return gf_courier_fail(c->courier, "the other site has not sent its SITE.LINK yet");
    if (other->of[GF_FACT_LINK] != site->number)
        return gf_courier_fail(c->courier,
                               "the other site has been unlinked or restored, or has another link");
    if (other->of[GF_FACT_SIDE] == site->side)
        return gf_courier_fail(c->courier, "the address leads to this site, or to a copy of it");
    if (other->of[GF_FACT_BEAT] < before->of[GF_FACT_SEEN])
        return gf_courier_fail(c->courier, "the other site has been restored to older data");
    c->courier->has_lost_partner = false;
    if (!gf_site_dialog_ask_own(&c->dialog, &c->own) || c->own.of[GF_FACT_LINK] != site->number)
        return false;
    if (c->own.of[GF_FACT_BEAT] < other->of[GF_FACT_SEEN])
        return setback_report(c, other->of[GF_FACT_SEEN]);
    c->courier->is_undecided = gf_site_epoch_is_undecided(&c->own, other);
    return true;
}

static bool own_beat_run(struct carrier *c, uint64_t seen, bool steps)
{
    struct gf_bytes replies;

    gf_site_dialog_add_beat(&c->dialog, seen, steps);
    replies = gf_courier_run(c->courier);
    return gf_site_dialog_next_beat(&c->dialog, &replies) != 0;
}

static bool own_beat_raise(struct carrier *c)
{
    return own_beat_run(c, 0, true);
}

/* Returns true once this site has noted the other's new beat. */
static bool other_beat_raise(struct carrier *c)
{
    struct gf_bytes replies;
    uint64_t beat;

    gf_site_dialog_add_beat(&c->dialog, 0, true);
    replies = gf_site_dialog_run(&c->dialog);
    beat = gf_site_dialog_next_beat(&c->dialog, &replies);
    return beat != 0 && own_beat_run(c, beat, false);
}

/* Returns true once the other site has noted this one's beat. */
static bool contact_make(struct carrier *c)
{
    const struct gf_core *core = c->courier->worker->core;
    uint64_t began_ns = core->now_ns;
    struct gf_site_facts before, other;

    c->deadline_ms = 0;
    if (!gf_site_dialog_ask_own(&c->dialog, &before) ||
        before.of[GF_FACT_LINK] != c->dialog.site->number ||
        !gf_site_dialog_ask(&c->dialog, before.of[GF_FACT_BEAT], &other) ||
        !partner_check(c, &before, &other))
        return false;
    c->deadline_ms = other.of[GF_FACT_TIME_MS] + GF_SITE_TICKET_MS;
    c->other = other;
    c->contact_ns = c->courier->contact_ns = core->now_ns;
    c->trip_ns = c->contact_ns - began_ns;
    return true;
}

static bool addresses_differ(const struct gf_source_address *a, const struct gf_source_address *b)
{
    return a->port != b->port || strcmp(a->host, b->host) != 0;
}

/* Messages of either version may cross, so each site rises in its own time. */
static void link_update(struct carrier *c)
{
    struct gf_destination site = *c->dialog.site;

    if (c->own.of[GF_FACT_VERSION] == 1 || c->other.of[GF_FACT_VERSION] == 1 ||
        (site.version > 1 && !addresses_differ(&site.return_address, &c->other.address) &&
         site.return_needs_tls == c->other.needs_tls))
        return;
    if (site.version == 1)
        gf_log_line(GF_LOG_NOTICE, "hints: both sites are updated, so the link now has version 2");
    site.version = GF_SITE_VERSION;
    site.return_address = c->other.address;
    site.return_needs_tls = c->other.needs_tls;
    (void)gf_site_dialog_amend(&c->dialog, &site); /* else the next round tries again */
}

static void comparison_ensure(struct carrier *c)
{
    struct gf_courier *comparer = &c->courier->worker->couriers->comparer;

    if (gf_routine_runs(&comparer->routine)) {
        if (comparer->last_error[0])
            (void)gf_courier_fail(c->courier, "%s", comparer->last_error);
    } else if (gf_courier_goes_on(c->courier) &&
               gf_site_comparison_is_due(c->dialog.site, &c->own, &c->other)) {
        *comparer =
            (struct gf_courier){.worker = c->courier->worker, .is_wanted = core_has_steward};
        gf_courier_start(comparer, gf_site_comparison_run);
    }
}

static bool contact_renew(struct carrier *c)
{
    const struct gf_worker *worker = c->courier->worker;

    if (c->deadline_ms != 0 && c->dialog.outbound.state == GF_OUTBOUND_OPEN &&
        worker->core->now_ns < c->contact_ns + GF_SECOND_NS)
        return true;
    /* An idle site beats too, or a copy that is started beside it could take its place. */
    return contact_make(c) && (!is_steward(c->courier) || own_beat_raise(c));
}

static void contact_miss(struct carrier *c)
{
    const struct gf_worker *worker = c->courier->worker;
    uint64_t patience_ns = worker->settings.site_give_up_after * GF_SECOND_NS;

    if (is_steward(c->courier) && patience_ns != 0 &&
        worker->core->now_ns > c->contact_ns + patience_ns)
        (void)site_unlink(c->courier, "site-give-up-after has passed without contact");
    gf_site_dialog_close(&c->dialog); /* the address may lead to another server next time */
    gf_courier_end_round(c->courier, GF_COURIER_IDLE);
    gf_courier_sleep(c->courier, RETRY_NS);
}

/* ---- a round --------------------------------------------------------------------------------- */

static size_t hint_weigh(const struct gf_pickup *pickup, const struct gf_object *hint)
{
    const struct gf_worker *worker = pickup->courier->worker;
    const struct gf_keyspace *data = worker->partitions[pickup->partition]->databases[0];
    struct gf_bytes key = gf_object_key(hint);
    uint64_t hash = gf_keyspace_hash(worker->server->hash_seed, key);
    const struct gf_object *value = data ? gf_keyspace_peek_key(data, hash, key, 0) : NULL;
    uint32_t type = value ? gf_object_type(value) : GF_TYPE_IDS;
    bool has_parts = type == GF_TYPE_HASH || type == GF_TYPE_SET || type == GF_TYPE_ZSET;
    size_t size = gf_hint_memory(worker, hint);

    if (gf_locks_has_holder(&worker->locks, hash)) /* its value may be half changed */
        return PART_SIZE;
    if (has_parts && size > PART_SIZE) /* the changes of one command may go together */
        return size < BURST_SIZE ? size : BURST_SIZE;
    size += value ? gf_hint_memory(worker, value) : 0;
    return has_parts && size > PART_SIZE ? PART_SIZE : size;
}

static bool is_of_other_lane(const struct gf_pickup *pickup)
{
    const struct gf_courier *lanes = pickup->courier->worker->couriers->lanes;
    uint32_t lane = pickup->place % GF_SITE_LANES;

    if (lane != 0 && !gf_routine_runs(&lanes[lane - 1].routine))
        lane = 0;
    return lane != lane_of(pickup->courier);
}

static void lanes_ensure(struct carrier *c)
{
    struct gf_worker *worker = c->courier->worker;

    for (uint32_t i = 1; i < GF_SITE_LANES && i < worker->owned_count; i++) {
        struct gf_courier *lane = &worker->couriers->lanes[i - 1];

        if (gf_routine_runs(&lane->routine) || !gf_courier_goes_on(c->courier))
            continue;
        *lane = (struct gf_courier){.worker = worker};
        gf_courier_start(lane, gf_site_courier_run);
    }
}

static void message_ask(struct carrier *c, struct gf_bytes key, struct gf_bytes previous)
{
    gf_courier_add(c->courier,
                   GF_WORDS(GF_BYTES("HINTS"), GF_BYTES("MESSAGE"), key, c->link, previous));
}

/* The caller owns the replies. */
static struct gf_buf messages_read(struct carrier *c)
{
    struct gf_bytes keys = gf_buf_bytes(&c->pickup.keys);
    struct gf_buf replies;

    for (struct gf_picked it; gf_pickup_next(&keys, &it); gf_courier_step(c->courier))
        message_ask(c, it.key, GF_BYTES(""));
    (void)gf_courier_run(c->courier); /* the replies must outlast the next run */
    replies = c->courier->replies;
    c->courier->replies = (struct gf_buf){0};
    return replies;
}

/* Goes through the keys of the round that have a message. */
struct letters {
    struct gf_bytes keys, replies;
    struct gf_picked picked;
    struct gf_bytes message, receipt;
};

/* A request that ended the connection would hold up all keys behind it. */
static bool letter_fits(struct carrier *c, const struct letters *it)
{
    struct gf_bytes key = gf_text_head(it->picked.key, GF_SITE_KEY_SHOWN_SIZE);

    if (it->picked.key.size + it->message.size <= c->other.of[GF_FACT_SIZE_MAX])
        return true;
    return gf_courier_fail(
        c->courier,
        "the key '%.*s' exceeds the other site's proto-max-bulk-len or client-query-buffer-limit",
        (int)key.size, key.data);
}

static bool letter_next(struct carrier *c, struct letters *it)
{
    struct gf_courier *courier = c->courier;

    while (gf_pickup_next(&it->keys, &it->picked)) {
        struct gf_bytes pair = gf_resp_body(gf_courier_next(courier, &it->replies));

        gf_courier_step(courier);
        it->message = gf_resp_next_text(&pair);
        it->receipt = gf_resp_next_text(&pair);
        if (it->message.size > 0 && letter_fits(c, it))
            return true;
    }
    return false;
}

/* Adds further parts of large collections to the round, and returns all its letters. That goes on
 * for no longer than the round's trips take, so other keys wait no more than twice as long. */
static struct letters sequels_read(struct carrier *c, struct gf_buf *replies)
{
    const struct gf_core *core = c->courier->worker->core;
    uint64_t trips_ns = ROUND_TRIPS * c->trip_ns;
    uint64_t end_ns = core->now_ns + (trips_ns < GF_SECOND_NS ? trips_ns : GF_SECOND_NS);
    struct gf_buf *keys = &c->pickup.keys, more = {0};
    size_t keys_at = 0, replies_at = 0;

    /* A closed client has left replies out, and further ones would meet the wrong keys. */
    while (keys_at < keys->size && core->now_ns < end_ns && c->courier->client.is_open) {
        struct letters it = {.keys = gf_text_skip(gf_buf_bytes(keys), keys_at),
                             .replies = gf_text_skip(gf_buf_bytes(replies), replies_at)};

        keys_at = keys->size;
        replies_at = c->pickup.size = replies->size;
        for (more.size = 0; gf_pickup_has_room(&c->pickup) && letter_next(c, &it);) {
            if (!gf_site_has_sequel(it.receipt))
                continue;
            message_ask(c, it.picked.key, it.receipt);
            gf_pickup_put(&more, &it.picked);
            c->pickup.size += PART_SIZE;
        }
        gf_buf_add(keys, gf_buf_bytes(&more));
        gf_buf_add(replies, gf_courier_run(c->courier));
    }
    gf_buf_deinit(&more);
    return (struct letters){.keys = gf_buf_bytes(keys), .replies = gf_buf_bytes(replies)};
}

/* The caller owns the replies. */
static struct gf_buf messages_send(struct carrier *c, struct letters it, uint64_t deadline_ms)
{
    struct gf_bytes side = GF_WORD_OF(c->dialog.site->side);
    struct gf_bytes deadline = GF_WORD_OF(deadline_ms);
    struct gf_buf replies;

    while (letter_next(c, &it))
        gf_courier_add(c->courier, GF_WORDS(GF_BYTES("SITE.MERGE"), it.picked.key, c->link, side,
                                            deadline, it.message));
    (void)gf_site_dialog_run(&c->dialog); /* the replies must outlast the next run */
    replies = c->dialog.replies;
    c->dialog.replies = (struct gf_buf){0};
    return replies;
}

static void receipts_settle(struct carrier *c, struct letters it, struct gf_bytes outcomes)
{
    while (letter_next(c, &it)) {
        struct gf_bytes outcome = gf_courier_next(c->courier, &outcomes);
        int64_t number = gf_resp_is(outcome, ':') ? gf_resp_number(outcome) : 0;

        if (number == 1)
            gf_courier_add(c->courier, GF_WORDS(GF_BYTES("HINTS"), GF_BYTES("SETTLE"),
                                                it.picked.key, c->link, it.receipt));
        else if (number > 1)
            gf_courier_add(c->courier,
                           GF_WORDS(GF_BYTES("HINTS"), GF_BYTES("RESEND"), it.picked.key, c->link,
                                    GF_WORD_OF((uint64_t)number)));
    }
    for (struct gf_bytes replies = gf_courier_run(c->courier); replies.size > 0;
         gf_courier_step(c->courier))
        (void)gf_courier_next(c->courier, &replies); /* it notes an error */
}

/* Each step waits for the one before it. In one pipeline they would commit in any order, because
 * the beats and the keys are in different partitions. */
static void letters_deliver(struct carrier *c, struct letters letters)
{
    uint64_t deadline_ms = c->deadline_ms; /* from before they were read */
    struct gf_buf outcomes;

    GF_ASSERT(deadline_ms != 0);
    if (!own_beat_raise(c) || !contact_make(c))
        return;
    outcomes = messages_send(c, letters, deadline_ms);
    if (c->dialog.outbound.state != GF_OUTBOUND_OPEN)
        (void)gf_courier_fail(c->courier, "a connection was closed");
    else if (other_beat_raise(c))
        receipts_settle(c, letters, gf_buf_bytes(&outcomes));
    gf_buf_deinit(&outcomes);
}

/* A round confirms nothing if it exceeds the memory for replies, the life of its connection, or the
 * time of its receipts. The same round would fail again. Returns whether all went well, with
 * work. */
static bool round_run(struct carrier *c)
{
    const struct gf_core *core = c->courier->worker->core;
    uint64_t began_ns = core->now_ns;
    enum gf_courier_load load = gf_pickup_fill(&c->pickup);
    struct gf_buf replies = messages_read(c);
    struct letters letters = sequels_read(c, &replies);
    bool has_overflowed = !c->courier->client.is_open;
    struct letters first = letters;

    if (load == GF_COURIER_BEHIND && c->trip_ns > LANES_TRIP_NS && lane_of(c->courier) == 0 &&
        !c->courier->last_error[0])
        lanes_ensure(c);
    if (letter_next(c, &first))
        letters_deliver(c, letters);
    gf_buf_deinit(&replies);
    if (core->now_ns > began_ns + 2 * ROUND_NS)
        gf_pickup_shrink(&c->pickup, (core->now_ns - began_ns) / ROUND_NS);
    else if (has_overflowed || c->dialog.outbound.state != GF_OUTBOUND_OPEN)
        gf_pickup_shrink(&c->pickup, 4);
    if (is_steward(c->courier)) {
        link_update(c);
        comparison_ensure(c);
    }
    gf_courier_end_round(c->courier, load);
    return load != GF_COURIER_IDLE && !c->courier->last_error[0];
}

static void carrier_run(struct carrier *c)
{
    while (gf_courier_goes_on(c->courier)) {
        if (!contact_renew(c)) {
            contact_miss(c);
        } else if (c->courier->is_undecided) {
            (void)gf_courier_fail(c->courier,
                                  "both sites have dropped too many hints to merge: send "
                                  "SITE.PREFER to the one whose keys are to stay");
            gf_courier_end_round(c->courier, GF_COURIER_IDLE);
        } else {
            (void)round_run(c);
        }
    }
}

void gf_site_courier_run(struct gf_courier *courier)
{
    struct gf_destinations *own = gf_courier_copy_link(courier);
    const struct gf_destination *site = &own->all[GF_SITE_INDEX];
    struct carrier c = {
        .courier = courier,
        .dialog = {.courier = courier, .site = site},
        .pickup = {.courier = courier,
                   .hidden = GF_SITE_INDEX,
                   .keys_max = ROUND_KEYS,
                   .partition_keys_max = ROUND_KEYS,
                   .weigh = hint_weigh,
                   .passes_over = is_of_other_lane},
        .link = GF_WORD_OF(site->number),
        .contact_ns = courier->worker->core->now_ns,
    };

    if (lane_of(courier) == 0)
        carrier_run(&c);
    else
        while (gf_courier_goes_on(courier) && contact_renew(&c) && !courier->is_undecided &&
               round_run(&c))
            continue;
    gf_site_dialog_close(&c.dialog);
    gf_pickup_deinit(&c.pickup);
    gf_destinations_destroy(own);
}
