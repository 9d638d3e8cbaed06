/* Sends and takes @time. See time.h. */
#include "shards/cluster/routing/time.h"

#include "shards/cluster/routing/coordinator.h"
#include "shards/cluster/transport/resp.h"
#include "shards/worker.h"

#define SKEW_MS_MAX 100u /* far more than NTP leaves */

static void time_send(struct gf_party *party, const struct gf_hold *hold)
{
    gf_resp_put_request(
        gf_circuit_out(party->circuit),
        GF_WORDS(GF_BYTES("@time"), GF_WORD_OF(hold->slice.now_ms),
                 GF_WORD_OF(gf_core_clock_ms(hold->worker->core)))); /* not before the grant */
}

/* The writes of an import have a clock of their own. */
static bool has_own_clock(const struct gf_worker *worker)
{
    return gf_source_clock_is_on(&worker->source_clock);
}

void gf_txn_time_share(struct gf_coordinator *c)
{
    struct gf_hold *hold = &c->batch->hold;
    bool may_send = !has_own_clock(hold->worker);

    if (!c->has_time) {
        c->has_time = true;
        c->batch->now_us = hold->worker->core->wall_us;
        hold->slice.now_ms = gf_batch_clock_ms(c->batch);
    }
    for (uint32_t i = 0; i < c->round.count; i++) {
        struct gf_party *party = c->round.parties[i];

        if (!party->has_begun || !party->has_granted || party->has_time || party->is_token)
            continue;
        party->has_time = true;
        if (may_send && party->circuit)
            time_send(party, hold);
    }
}

/* The step was sent between the hold's first lock and now. So no delay can pass for a skew. */
bool gf_txn_time_adopt(struct gf_hold *hold, const struct gf_bytes *words, uint32_t count)
{
    struct gf_core *core = hold->worker->core;
    uint64_t time_ms, sent_ms;

    if (count != 3 || !gf_bytes_parse_u64(words[1], &time_ms) ||
        !gf_bytes_parse_u64(words[2], &sent_ms) || time_ms == 0 || time_ms > sent_ms)
        return false;
    (void)gf_core_try_advance(core);
    if (has_own_clock(hold->worker) || sent_ms > gf_core_clock_ms(core) + SKEW_MS_MAX ||
        sent_ms + SKEW_MS_MAX < hold->slice.now_ms)
        return true;
    gf_core_raise_clock_soon(core, time_ms * 1000);
    hold->slice.now_ms = time_ms;
    return true;
}
