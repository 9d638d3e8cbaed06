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
#include "shards/services/courier/site_dialog.h"
#include "shards/services/courier/site_scan.h"
#include "shards/worker.h"

#define ROUND_KEYS 32768u
#define ROUND_PAGES 32u       /* of the first copy */
#define PART_SIZE (64u << 10) /* of a collection in one message, about */
#define BURST_SIZE (1u << 20)
#define ROUND_NS (5 * GF_SECOND_NS) /* aimed at on a slow link; well below GF_SITE_TICKET_MS */
#define RETRY_NS (GF_SECOND_NS / 2)
#define ROUND_TRIPS 3u             /* our beat, the messages, their beat */
#define COPY_DELAY_NS GF_SECOND_NS /* by then, all nodes make hints for their writes */

struct carrier {
    struct gf_courier *courier;
    struct gf_site_dialog dialog;
    struct gf_pickup pickup;
    struct gf_site_scan copy;
    struct gf_site_facts own;
    struct gf_bytes link;      /* its number, as a word */
    uint64_t deadline_ms;      /* of messages, by the other site's clock; 0: there is no contact */
    uint64_t size_max;         /* GF_FACT_SIZE_MAX of the other site */
    uint64_t other_version;    /* GF_FACT_VERSION */
    uint64_t contact_ns;       /* the last one; or the courier's start */
    uint64_t first_contact_ns; /* or 0 */
    uint64_t trip_ns;          /* how long the last contact took */
};

static bool is_steward(const struct gf_worker *worker)
{
    return worker->core->id == 0 && gf_local_leads_map(worker);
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

/* Each beat that a site has told was committed there. So `before` is compared with what the other
 * site says later, and that with what this one says afterwards. */
static bool partner_check(struct carrier *c, const struct gf_site_facts *before,
                          const struct gf_site_facts *other)
{
    const struct gf_destination *site = c->dialog.site;

    c->courier->has_lost_partner = true;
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
        return site_unlink(c->courier, "this site has been restored to older data");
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
        before.of[GF_FACT_LINK] != c->courier->number ||
        !gf_site_dialog_ask(&c->dialog, before.of[GF_FACT_BEAT], &other) ||
        !partner_check(c, &before, &other))
        return false;
    c->deadline_ms = other.of[GF_FACT_TIME_MS] + GF_SITE_TICKET_MS;
    c->size_max = other.of[GF_FACT_SIZE_MAX];
    c->other_version = other.of[GF_FACT_VERSION];
    c->contact_ns = core->now_ns;
    c->first_contact_ns = c->first_contact_ns ?: c->contact_ns;
    c->trip_ns = c->contact_ns - began_ns;
    return true;
}

/* Messages of either version may cross, so each site does this in its own time. */
static void version_raise(struct carrier *c)
{
    const struct gf_destination *site = gf_hints_destination(c->courier->worker, GF_SITE_INDEX);

    if (!site || site->version > 1 || !is_steward(c->courier->worker) ||
        c->own.of[GF_FACT_VERSION] == 1 || c->other_version == 1)
        return;
    gf_courier_add(c->courier, GF_WORDS(GF_BYTES("SITE._RAISE"), c->link));
    if (gf_bytes_equal(gf_courier_run(c->courier), GF_BYTES("+OK\r\n")))
        gf_log_line(GF_LOG_NOTICE, "hints: both sites are updated, so the link now has version 2");
}

static bool contact_renew(struct carrier *c)
{
    const struct gf_worker *worker = c->courier->worker;

    if (c->deadline_ms != 0 && c->dialog.outbound.state == GF_OUTBOUND_OPEN &&
        worker->core->now_ns < c->contact_ns + GF_SECOND_NS)
        return true;
    /* An idle site beats too, or a copy that is started beside it could take its place. */
    return contact_make(c) && (!is_steward(worker) || own_beat_raise(c));
}

static void contact_miss(struct carrier *c)
{
    const struct gf_worker *worker = c->courier->worker;
    uint64_t patience_ns = worker->settings.site_give_up_after * GF_SECOND_NS;

    if (is_steward(worker) && patience_ns != 0 &&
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

    if (it->picked.key.size + it->message.size <= c->size_max)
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
        if (gf_bytes_equal(gf_courier_next(c->courier, &outcomes), GF_BYTES(":1\r\n")))
            gf_courier_add(c->courier, GF_WORDS(GF_BYTES("HINTS"), GF_BYTES("SETTLE"),
                                                it.picked.key, c->link, it.receipt));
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

/* A new steward begins anew: a cursor does not outlast a change of the cores. */
static void copy_advance(struct carrier *c)
{
    struct gf_bytes replies;

    if (!is_steward(c->courier->worker) || c->own.of[GF_FACT_IS_COPIED] ||
        c->contact_ns < c->first_contact_ns + COPY_DELAY_NS)
        return;
    for (uint32_t i = 0; i < ROUND_PAGES && !c->copy.is_over && gf_site_scan_step(&c->copy); i++)
        continue;
    if (!c->copy.is_over)
        return;
    gf_courier_add(c->courier, GF_WORDS(GF_BYTES("HINTS"), GF_BYTES("COPIED"),
                                        c->dialog.site->prefixes[0], c->link));
    replies = gf_courier_run(c->courier);
    c->own.of[GF_FACT_IS_COPIED] = gf_courier_next(c->courier, &replies).size > 0;
}

/* A round confirms nothing if it exceeds the memory for replies, the life of its connection, or the
 * time of its receipts. The same round would fail again. */
static void round_run(struct carrier *c)
{
    const struct gf_core *core = c->courier->worker->core;
    uint64_t began_ns = core->now_ns;
    enum gf_courier_load load = gf_pickup_fill(&c->pickup);
    struct gf_buf replies = messages_read(c);
    struct letters letters = sequels_read(c, &replies);
    bool has_overflowed = !c->courier->client.is_open;
    struct letters first = letters;

    if (letter_next(c, &first))
        letters_deliver(c, letters);
    gf_buf_deinit(&replies);
    if (core->now_ns > began_ns + 2 * ROUND_NS)
        gf_pickup_shrink(&c->pickup, (core->now_ns - began_ns) / ROUND_NS);
    else if (has_overflowed || c->dialog.outbound.state != GF_OUTBOUND_OPEN)
        gf_pickup_shrink(&c->pickup, 4);
    copy_advance(c);
    version_raise(c);
    c->courier->has_had_contact = true;
    c->courier->is_copying = !c->own.of[GF_FACT_IS_COPIED];
    gf_courier_end_round(c->courier, load);
}

const char *gf_site_courier_state(const struct gf_worker *worker)
{
    const struct gf_courier *courier = &worker->couriers->carriers[GF_SITE_INDEX];

    if (!gf_routine_runs(&courier->routine))
        return "following";
    if (worker->hints->figures[GF_SITE_INDEX].error[0])
        return "failing";
    if (!courier->has_had_contact)
        return "connecting";
    return courier->is_copying ? "copying" : "up";
}

void gf_site_courier_run(struct gf_courier *courier)
{
    struct gf_destinations *own =
        gf_destinations_create(gf_bytes_of(courier->worker->settings.hint_destinations));
    const struct gf_destination *site = &own->all[GF_SITE_INDEX];
    struct carrier c = {
        .courier = courier,
        .dialog = {.courier = courier, .site = site},
        .pickup = {.courier = courier,
                   .hidden = GF_SITE_INDEX,
                   .keys_max = ROUND_KEYS,
                   .partition_keys_max = ROUND_KEYS,
                   .weigh = hint_weigh},
        .copy = {.courier = courier, .site = site, .link = courier->number},
        .link = GF_WORD_OF(courier->number),
        .contact_ns = courier->worker->core->now_ns,
    };

    while (gf_courier_goes_on(courier)) {
        if (contact_renew(&c))
            round_run(&c);
        else
            contact_miss(&c);
    }
    gf_site_dialog_close(&c.dialog);
    gf_pickup_deinit(&c.pickup);
    gf_buf_deinit(&c.copy.crowded);
    gf_destinations_destroy(own);
}
