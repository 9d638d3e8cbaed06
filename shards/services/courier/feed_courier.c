/* See feed_courier.h. Behind its token, a receipt has three RESP strings for each *run* of
 * records: their key, the id of the first, and their number. A run ends with its command, because
 * another courier may confirm that command's receipt before the next one arrives. */
#include "shards/services/courier/feed_courier.h"

#include "core/alloc.h"
#include "core/text.h"
#include "shards/cluster/transport/resp.h"
#include "shards/server.h"
#include "shards/services/courier/pickup.h"
#include "shards/storage/hints/expiry_share.h"
#include "shards/storage/hints/feed_hint.h"
#include "shards/storage/hints/feed_stream.h"
#include "shards/worker.h"

#define ROUND_KEYS 8192u
#define PARTITION_KEYS 256u       /* a receipt names them all */
#define DELIVERY_RECORDS 256u     /* of one command: about 0.2 ms */
#define DELIVERY_SIZE (32u << 10) /* ... or so many bytes, and one record */
#define DELIVERY_HEAD_WORDS 7u
#define FOLLOWERS_REST_NS 1000000u

struct origin {
    uint64_t token;
    uint64_t next_token;     /* of the receipt that is being confirmed */
    uint32_t commands_count; /* in the pipeline under way */
    char loss_key[GF_SLOT_TAG_SIZE];
};

struct carrier {
    struct gf_pickup pickup;
    struct gf_courier *courier;
    struct gf_buf stream;
    struct gf_bytes index;  /* of the feed, as a word */
    struct origin *origins; /* by partition; owned */
    uint16_t *partitions;   /* of this round, in the order of their commands; owned */
    uint32_t partitions_count;
};

/* The deliveries of one partition. Each names the token of the one before. */
struct delivery {
    struct carrier *carrier;
    uint16_t partition;
    uint64_t token;
    struct gf_buf receipt; /* with the runs before the current one */
    struct gf_bytes key;
    uint64_t first_id, count; /* of its current run */
    struct gf_chain pairs;    /* of key and record, for the next command */
    uint32_t pairs_count;
};

static size_t hint_weigh(const struct gf_pickup *pickup, const struct gf_object *hint)
{
    return gf_hint_memory(pickup->courier->worker, hint);
}

static struct gf_bytes loss_key_of(struct gf_pickup *pickup)
{
    char *key = gf_container(pickup, struct carrier, pickup)->origins[pickup->partition].loss_key;

    return key[0] ? gf_bytes_of(key)
                  : gf_feed_loss_key(pickup->courier->worker, pickup->partition, key);
}

static struct gf_bytes hints_read(struct carrier *carrier)
{
    struct gf_bytes keys = gf_buf_bytes(&carrier->pickup.keys);

    for (struct gf_picked it; gf_pickup_next(&keys, &it); gf_courier_step(carrier->courier))
        gf_courier_add(carrier->courier,
                       GF_WORDS(GF_BYTES("HINTS"), GF_BYTES("READ"), it.key, carrier->index));
    return gf_courier_run(carrier->courier);
}

/* ---- delivering ------------------------------------------------------------------------------ */

static struct gf_bytes bytes_of_token(const uint64_t *token)
{
    return (struct gf_bytes){(const char *)token, GF_FEED_TOKEN_SIZE};
}

static void receipt_add_run(struct delivery *d)
{
    if (d->count == 0)
        return;
    gf_resp_add_word(&d->receipt, d->key);
    gf_resp_add_word(&d->receipt, GF_WORD_OF(d->first_id));
    gf_resp_add_word(&d->receipt, GF_WORD_OF(d->count));
    d->count = 0;
}

static void delivery_flush(struct delivery *d)
{
    struct carrier *carrier = d->carrier;
    struct gf_chain *out = &carrier->courier->commands;

    gf_resp_put_header(out, '*', DELIVERY_HEAD_WORDS + 2 * d->pairs_count);
    gf_resp_put_word(out, GF_BYTES("HINTS"));
    gf_resp_put_word(out, GF_BYTES("DELIVER"));
    gf_resp_put_word(out, gf_buf_bytes(&carrier->stream));
    gf_resp_put_number(out, carrier->courier->number);
    gf_resp_put_number(out, d->partition);
    gf_resp_put_word(out, bytes_of_token(&d->token));
    d->token = gf_worker_seed(carrier->courier->worker);
    memcpy(d->receipt.data, &d->token, GF_FEED_TOKEN_SIZE);
    receipt_add_run(d);
    gf_resp_put_word(out, gf_buf_bytes(&d->receipt));
    gf_chain_splice(out, &d->pairs);
    d->pairs_count = 0;
    carrier->courier->commands_count++;
    if (carrier->origins[d->partition].commands_count++ == 0)
        carrier->partitions[carrier->partitions_count++] = d->partition;
}

/* A record of an earlier feed with this index goes along, and the stream's side drops it. */
static void delivery_add_key(struct delivery *d, struct gf_bytes key, struct gf_bytes records)
{
    d->key = key;
    for (struct gf_bytes word; (word = gf_resp_next(&records)).size > 0;) {
        struct gf_feed_record record = {0};

        if (d->count++ == 0) {
            (void)gf_feed_record_parse(gf_resp_body(word), &record); /* else its id is 0 */
            d->first_id = record.id;
        }
        gf_resp_put_word(&d->pairs, key);
        gf_chain_append(&d->pairs, word);
        if (++d->pairs_count == DELIVERY_RECORDS || gf_chain_size(&d->pairs) >= DELIVERY_SIZE)
            delivery_flush(d);
        gf_courier_step(d->carrier->courier);
    }
    receipt_add_run(d);
}

/* Takes the keys of one partition, and their replies. No key may pass the note of a loss. */
static void partition_deliver(struct carrier *carrier, uint16_t partition, struct gf_bytes *keys,
                              struct gf_bytes *replies)
{
    const struct origin *origin = &carrier->origins[partition];
    struct delivery d = {.carrier = carrier, .partition = partition, .token = origin->token};
    bool is_blocked = false;
    struct gf_picked it;

    gf_buf_add(&d.receipt, bytes_of_token(&d.token));
    for (struct gf_bytes rest = *keys; gf_pickup_next(&rest, &it) && it.partition == partition;
         *keys = rest) {
        struct gf_bytes reply = gf_courier_next(carrier->courier, replies);

        is_blocked |= reply.size == 0 && gf_bytes_equal(it.key, gf_bytes_of(origin->loss_key));
        if (!is_blocked && gf_resp_is(reply, '*'))
            delivery_add_key(&d, it.key, gf_resp_body(reply));
    }
    if (d.pairs_count > 0)
        delivery_flush(&d);
    gf_buf_deinit(&d.receipt);
}

static struct gf_bytes records_deliver(struct carrier *carrier, struct gf_bytes replies)
{
    struct gf_bytes keys = gf_buf_bytes(&carrier->pickup.keys);
    struct gf_picked first;

    carrier->partitions_count = 0;
    for (struct gf_bytes rest = keys; gf_pickup_next(&rest, &first); rest = keys)
        partition_deliver(carrier, first.partition, &keys, &replies);
    return gf_courier_run(carrier->courier);
}

/* ---- confirming ------------------------------------------------------------------------------ */

/* Takes the replies to the partition's deliveries. Only the last one counts. */
static void partition_confirm(struct carrier *carrier, struct origin *origin,
                              struct gf_bytes *replies)
{
    struct gf_bytes rest = GF_BYTES("");

    for (; origin->commands_count > 0; origin->commands_count--)
        rest = gf_resp_body(gf_courier_next(carrier->courier, replies));
    origin->next_token = origin->token;
    if (rest.size < GF_FEED_TOKEN_SIZE)
        return;
    memcpy(&origin->next_token, rest.data, GF_FEED_TOKEN_SIZE);
    for (rest = gf_text_skip(rest, GF_FEED_TOKEN_SIZE);; origin->commands_count++) {
        struct gf_bytes key = gf_resp_next_text(&rest);
        struct gf_bytes id = gf_resp_next_text(&rest);
        struct gf_bytes count = gf_resp_next_text(&rest);

        if (count.size == 0)
            return;
        gf_courier_add(carrier->courier, GF_WORDS(GF_BYTES("HINTS"), GF_BYTES("CONFIRM"), key,
                                                  carrier->index, id, count));
        gf_courier_step(carrier->courier);
    }
}

static void receipts_confirm(struct carrier *carrier, struct gf_bytes replies)
{
    for (uint32_t i = 0; i < carrier->partitions_count; i++)
        partition_confirm(carrier, &carrier->origins[carrier->partitions[i]], &replies);
    replies = gf_courier_run(carrier->courier);
    for (uint32_t i = 0; i < carrier->partitions_count; i++) {
        struct origin *origin = &carrier->origins[carrier->partitions[i]];
        bool is_confirmed = true;

        for (; origin->commands_count > 0; origin->commands_count--)
            is_confirmed &= gf_courier_next(carrier->courier, &replies).size > 0;
        if (is_confirmed)
            origin->token = origin->next_token;
    }
}

/* A follower must not get an entry before it knows who may read the stream. After an election
 * timeout it has at least heard that it is behind (one_leader/admit.c). */
static void followers_await(struct gf_courier *courier)
{
    const struct gf_worker *worker = courier->worker;
    uint64_t end_ns = worker->core->now_ns + worker->settings.cluster_election_timeout * 1000000u;

    while (worker->layout.replicates_settings && gf_courier_goes_on(courier) &&
           gf_access_is_spreading(worker) && worker->core->now_ns < end_ns)
        gf_courier_sleep(courier, FOLLOWERS_REST_NS);
}

void gf_feed_courier_run(struct gf_courier *courier)
{
    const struct gf_worker *worker = courier->worker;
    size_t count = worker->server->router.partitions_count;
    struct carrier carrier = {
        .pickup = {.courier = courier,
                   .hidden = courier->index,
                   .keys_max = ROUND_KEYS,
                   .partition_keys_max = PARTITION_KEYS,
                   .weigh = hint_weigh,
                   .first_key = worker->record.on ? NULL : loss_key_of},
        .courier = courier,
        .index = GF_WORD_OF(courier->index),
        .origins = gf_alloc_zero(GF_MEMORY_OTHER, count * sizeof(struct origin)),
        .partitions = gf_alloc(GF_MEMORY_OTHER, count * sizeof(uint16_t)),
    };

    followers_await(courier);
    if (gf_courier_goes_on(courier))
        gf_buf_add(&carrier.stream, gf_hints_destination(worker, courier->index)->stream);
    while (gf_courier_goes_on(courier)) {
        enum gf_courier_load load = gf_pickup_fill(&carrier.pickup);

        receipts_confirm(&carrier, records_deliver(&carrier, hints_read(&carrier)));
        if (load != GF_COURIER_IDLE && !courier->client.is_open) /* as for lack of memory */
            gf_pickup_shrink(&carrier.pickup, 4);
        if (!courier->error[0] && gf_courier_goes_on(courier))
            gf_expiry_share_renew(courier->worker, courier->index, carrier.pickup.size,
                                  load == GF_COURIER_BEHIND);
        gf_courier_end_round(courier, load);
    }
    gf_pickup_deinit(&carrier.pickup);
    gf_buf_deinit(&carrier.stream);
    gf_free(GF_MEMORY_OTHER, carrier.origins);
    gf_free(GF_MEMORY_OTHER, carrier.partitions);
}
