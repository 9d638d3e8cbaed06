/* See site_dropper.h. */
#include "shards/services/courier/site_dropper.h"

#include "core/log.h"
#include "core/text.h"
#include "modules/sites/sites.h"
#include "shards/base/stats/bounds.h"
#include "shards/cluster/transport/resp.h"
#include "shards/services/courier/pickup.h"
#include "shards/services/courier/site_comparison.h"
#include "shards/storage/hints/gaps.h"
#include "shards/storage/hints/survey.h"
#include "shards/worker.h"

#define ROUND_KEYS 4096u
#define TICKET_MS 2000u
#define OTHER_CORES_NS (GF_SECOND_NS / 4) /* in which they can drop hints without marks */
/* Sixteenths of the limit: */
#define BEGIN_PARTS 15u
#define END_PARTS 8u

static bool hints_exceed(const struct gf_worker *worker, uint64_t parts)
{
    const struct gf_destination *site = gf_hints_destination(worker, GF_SITE_INDEX);

    return site && site->version > 1 &&
           gf_survey_above(worker, gf_survey_limit(worker) / 16 * parts) >> GF_SITE_INDEX;
}

/* A drop can cost the other site its writes, so silence is not enough: a round on a slow link takes
 * seconds. */
bool gf_site_dropper_has_work(const struct gf_worker *worker)
{
    return gf_survey_site_is_away(worker) && !gf_survey_site_may_lag(worker) &&
           hints_exceed(worker, BEGIN_PARTS);
}

static size_t hint_weigh(const struct gf_pickup *pickup, const struct gf_object *hint)
{
    return gf_hint_memory(pickup->courier->worker, hint);
}

static size_t plain_hint_weigh(const struct gf_pickup *pickup, const struct gf_object *hint)
{
    return gf_site_unconfirmed_has_marks(hint) ? 0 : hint_weigh(pickup, hint);
}

/* Returns 0 after a failure. */
static uint64_t ticket_take(struct gf_site_dialog *dialog, bool is_full)
{
    struct gf_site_facts own;
    uint64_t ticket_ms;

    if (!gf_site_dialog_ask_own(dialog, &own))
        return 0;
    /* A comparison goes by the clock of the home's node, and the drops by this one. */
    ticket_ms = TICKET_MS +
                gf_greater(own.of[GF_FACT_TIME_MS], gf_core_now_ms(dialog->courier->worker->core));
    if (!gf_site_dialog_note(dialog, GF_FACT_DROPPED_MS, ticket_ms) ||
        (is_full && !gf_site_dialog_note(dialog, GF_FACT_OVERFLOWED, true)))
        return 0;
    if (!gf_site_comparison_has_dropped(&own))
        gf_log_line(GF_LOG_WARNING,
                    "hints: the other site is away and hints-max-size is reached, so its hints are "
                    "dropped: the sites will compare all keys when it is back");
    if (is_full && !own.of[GF_FACT_OVERFLOWED])
        gf_log_line(GF_LOG_WARNING, "hints: too many were dropped to remember which: this site's "
                                    "keys will replace those of the other");
    return ticket_ms;
}

/* Returns whether it has dropped any. */
static bool round_run(struct gf_site_dialog *dialog, struct gf_pickup *pickup)
{
    struct gf_courier *courier = dialog->courier;
    bool is_full = gf_gaps_are_full(courier->worker), has_dropped = false;
    uint64_t ticket_ms =
        gf_pickup_fill(pickup) == GF_COURIER_IDLE ? 0 : ticket_take(dialog, is_full);
    struct gf_bytes keys = gf_buf_bytes(&pickup->keys);

    for (struct gf_picked it; ticket_ms != 0 && gf_pickup_next(&keys, &it);
         gf_courier_step(courier))
        gf_courier_add(courier, GF_WORDS(GF_BYTES("HINTS"), GF_BYTES("DROP"), it.key,
                                         GF_WORD_OF(dialog->site->number), GF_WORD_OF(ticket_ms),
                                         GF_WORD_OF(is_full)));
    for (struct gf_bytes replies = gf_courier_run(courier); replies.size > 0;
         gf_courier_step(courier))
        has_dropped |= gf_resp_number(gf_courier_next(courier, &replies)) == 1;
    return has_dropped;
}

void gf_site_dropper_run(struct gf_courier *courier)
{
    struct gf_destinations *own = gf_courier_copy_link(courier);
    struct gf_site_dialog dialog = {.courier = courier, .site = &own->all[GF_SITE_INDEX]};
    struct gf_pickup pickup = {.courier = courier,
                               .hidden = GF_SITE_INDEX,
                               .keys_max = ROUND_KEYS,
                               .partition_keys_max = ROUND_KEYS};

    for (bool has_dropped = true;
         has_dropped && gf_courier_goes_on(courier) && hints_exceed(courier->worker, END_PARTS);) {
        pickup.weigh = plain_hint_weigh;
        has_dropped = round_run(&dialog, &pickup);
        if (!has_dropped && !courier->error[0]) {
            gf_courier_sleep(courier, OTHER_CORES_NS);
            pickup.weigh = hint_weigh;
            has_dropped = gf_site_dropper_has_work(courier->worker) && round_run(&dialog, &pickup);
        }
        gf_courier_end_round(courier, GF_COURIER_BEHIND);
    }
    gf_pickup_deinit(&pickup);
    gf_destinations_destroy(own);
}
