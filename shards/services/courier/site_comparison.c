/* See site_comparison.h. */
#include "shards/services/courier/site_comparison.h"

#include "core/log.h"
#include "core/text.h"
#include "shards/base/stats/bounds.h"
#include "shards/cluster/transport/resp.h"
#include "shards/server.h"
#include "shards/services/courier/site_epoch.h"
#include "shards/services/courier/site_link.h"
#include "shards/services/courier/site_scan.h"
#include "shards/worker.h"

#define SETTINGS_NS GF_SECOND_NS /* by then, all nodes make hints for their writes */
#define LOOK_NS (GF_SECOND_NS / 10)
#define HOLD_MS 5000u
#define HOLD_TRIPS 30u /* on top of that: more than a new connection and a round take */
#define TRIP_MS_MAX 1000u
#define HOLD_MARGIN_MS 1000u /* in which all nodes hear of the epoch */

/* Stored and sent, below the comparison's number. */
enum stage {
    STAGE_NONE,
    STAGE_DRAINED,
    STAGE_SCANNED,
    STAGE_DELIVERED,
    STAGE_JOINED,
    STAGE_ENDED,
    STAGES = 8
};

struct comparison {
    struct gf_site_dialog dialog;
    struct gf_site_facts own, other;
    uint64_t number; /* that `scan` is for */
    struct gf_site_scan scan;
    bool is_fenced;
    uint64_t trip_ms; /* how long the facts have taken */
};

static uint64_t goal_of(const struct gf_site_facts *facts)
{
    return facts->of[GF_FACT_DROPPED_MS] + facts->of[GF_FACT_PREFIXES_COUNT];
}

static enum stage stage_of(const struct gf_site_facts *facts, uint64_t number)
{
    uint64_t stage = facts->of[GF_FACT_STAGE];

    return stage / STAGES == number ? (enum stage)(stage % STAGES) : STAGE_NONE;
}

bool gf_site_comparison_is_due(const struct gf_destination *site, const struct gf_site_facts *own,
                               const struct gf_site_facts *other)
{
    if (site->version == 1)
        return !own->of[GF_FACT_IS_COPIED];
    return stage_of(own, goal_of(own) + goal_of(other)) != STAGE_ENDED;
}

bool gf_site_comparison_is_owed(const struct gf_destination *site, const struct gf_site_facts *own)
{
    return site->version == 1 ? !own->of[GF_FACT_IS_COPIED]
                              : own->of[GF_FACT_COMPARED] < goal_of(own);
}

bool gf_site_comparison_has_dropped(const struct gf_site_facts *facts)
{
    return facts->of[GF_FACT_DROPPED_MS] > facts->of[GF_FACT_COMPARED];
}

bool gf_site_comparison_withholds(const struct gf_site_facts *facts)
{
    return facts->of[GF_FACT_COMPARED] < goal_of(facts) &&
           (gf_site_comparison_has_dropped(facts) || facts->of[GF_FACT_COMPARED] != 0 ||
            !gf_site_role_yields((enum gf_site_role)facts->of[GF_FACT_ROLE]));
}

/* ---- the stages ------------------------------------------------------------------------------ */

static void scan_begin(struct comparison *c)
{
    const struct gf_destination *site = c->dialog.site;

    gf_site_scan_deinit(&c->scan);
    c->scan = (struct gf_site_scan){
        .courier = c->dialog.courier,
        .site = site,
        .link = site->number,
        .dialog = site->version > 1 ? &c->dialog : NULL,
        .role = c->own.of[GF_FACT_COMPARED] == 0 ? site->role : GF_SITE_MERGES,
        .dropped_ms = c->own.of[GF_FACT_DROPPED_MS],
        .other_dropped_ms = c->other.of[GF_FACT_DROPPED_MS],
    };
    c->is_fenced = false;
}

/* No drop is under way then, and each later write has a later stamp. */
static bool clocks_have_passed(const struct comparison *c)
{
    uint64_t last_ms = gf_greater(c->own.of[GF_FACT_DROPPED_MS], c->other.of[GF_FACT_DROPPED_MS]);

    return gf_lesser(c->own.of[GF_FACT_TIME_MS], c->other.of[GF_FACT_TIME_MS]) >
           gf_greater(last_ms, c->dialog.site->epoch_ms);
}

/* Runs FENCE or FORGET in each partition. The keys that they answer join the scan. */
static bool partitions_tell(struct comparison *c, const char *verb, uint64_t time_ms)
{
    struct gf_courier *courier = c->dialog.courier;
    uint32_t count = courier->worker->server->router.partitions_count;
    struct gf_bytes replies;

    for (uint32_t i = 0; i < count; i++, gf_courier_step(courier))
        gf_courier_add(courier, GF_WORDS(GF_BYTES("HINTS"), gf_bytes_of(verb),
                                         gf_bytes_of(gf_hints_tag(courier->worker, i)),
                                         GF_WORD_OF(c->dialog.site->number), GF_WORD_OF(time_ms)));
    replies = gf_courier_run(courier);
    for (uint32_t i = 0; i < count; i++)
        gf_buf_add(&c->scan.extra, gf_resp_body(gf_courier_next(courier, &replies)));
    return !courier->error[0];
}

/* A message from before a drop could change a key that the scan has passed. */
static bool scan_advance(struct comparison *c, bool is_in_step)
{
    if (!c->is_fenced && is_in_step &&
        !partitions_tell(c, "FENCE", c->own.of[GF_FACT_TIME_MS] + GF_SITE_TICKET_MS))
        return false;
    c->is_fenced = true;
    return c->scan.is_over || (gf_site_scan_step(&c->scan) && c->scan.is_over);
}

static bool comparison_end(struct comparison *c)
{
    if (!partitions_tell(c, "FORGET", c->own.of[GF_FACT_DROPPED_MS]) ||
        !gf_site_dialog_note(&c->dialog, GF_FACT_IS_COPIED, true) ||
        !gf_site_dialog_note(&c->dialog, GF_FACT_COMPARED, goal_of(&c->own)))
        return false;
    gf_log_line(GF_LOG_NOTICE, "hints: the comparison with the other site has ended");
    return true;
}

/* The other site does not know what it has dropped. An epoch voids this site's sums, so writes wait
 * while their last increments are sent. Each change of the link starts this courier anew. */
static void overflow_yield(struct comparison *c)
{
    struct gf_courier *courier = c->dialog.courier;
    struct gf_core *core = courier->worker->core;
    struct gf_destination site = *c->dialog.site;

    if (gf_core_now_ms(core) + HOLD_MARGIN_MS >= site.hold_ms) {
        site.hold_ms = gf_core_now_ms(core) + HOLD_MS + HOLD_TRIPS * c->trip_ms;
        (void)gf_site_dialog_amend(&c->dialog, &site); /* else the next look tries again */
    } else if (gf_site_link_drain(courier) &&
               gf_core_now_ms(core) + HOLD_MARGIN_MS < site.hold_ms) {
        (void)gf_site_epoch_yield(&c->dialog, c->other.of[GF_FACT_DROPPED_MS]);
    }
}

/* Returns whether this site has passed the stage. */
static bool stage_pass(struct comparison *c, enum stage stage, bool is_in_step)
{
    if (stage == STAGE_DRAINED && !clocks_have_passed(c))
        return false;
    if (stage == STAGE_DRAINED || stage == STAGE_DELIVERED || stage == STAGE_JOINED)
        return !is_in_step || gf_site_link_drain(c->dialog.courier);
    if (stage == STAGE_ENDED)
        return comparison_end(c);
    if (c->other.of[GF_FACT_OVERFLOWED])
        overflow_yield(c);
    if (c->own.of[GF_FACT_OVERFLOWED] || c->other.of[GF_FACT_OVERFLOWED])
        return false;
    return scan_advance(c, is_in_step);
}

/* Returns whether it has got further. */
static bool comparison_advance(struct comparison *c)
{
    uint64_t number = goal_of(&c->own) + goal_of(&c->other), count = c->scan.steps_count;
    bool is_in_step = c->own.of[GF_FACT_DROPPED_MS] + c->other.of[GF_FACT_DROPPED_MS] != 0 ||
                      c->dialog.site->epoch_ms != 0;
    enum stage passed = stage_of(&c->own, number);

    if (c->other.of[GF_FACT_TERMS] != c->own.of[GF_FACT_TERMS])
        return gf_courier_fail(c->dialog.courier,
                               "the sites have different prefixes: send both the same SITE.LINK");
    if (number != c->number)
        scan_begin(c);
    c->number = number;
    if (gf_site_epoch_is_undecided(&c->own, &c->other) ||
        (is_in_step && stage_of(&c->other, number) < passed))
        return false;
    if (!stage_pass(c, passed + 1, is_in_step))
        return c->scan.steps_count != count;
    return gf_site_dialog_note(&c->dialog, GF_FACT_STAGE, number * STAGES + passed + 1);
}

static bool copy_advance(struct comparison *c)
{
    struct gf_courier *courier = c->dialog.courier;

    if (!c->scan.courier)
        scan_begin(c);
    if (!c->scan.is_over)
        return gf_site_scan_step(&c->scan);
    gf_courier_add(courier, GF_WORDS(GF_BYTES("HINTS"), GF_BYTES("COPIED"), c->dialog.site->home,
                                     GF_WORD_OF(c->dialog.site->number)));
    return gf_bytes_equal(gf_courier_run(courier), GF_BYTES("+OK\r\n"));
}

/* ---- the courier ----------------------------------------------------------------------------- */

/* The steward tells what is wrong with the other site. */
static bool facts_renew(struct comparison *c)
{
    const struct gf_destination *site = c->dialog.site;

    if (!gf_site_dialog_ask_own(&c->dialog, &c->own))
        return false;
    if (site->version == 1)
        return true;
    return gf_site_dialog_ask(&c->dialog, 0, &c->other) &&
           c->other.of[GF_FACT_LINK] == site->number &&
           c->other.of[GF_FACT_BEAT] >= c->own.of[GF_FACT_SEEN];
}

/* A new steward scans anew: a cursor does not outlast a change of the cores. */
void gf_site_comparison_run(struct gf_courier *courier)
{
    struct gf_destinations *own = gf_courier_copy_link(courier);
    const struct gf_destination *site = &own->all[GF_SITE_INDEX];
    struct comparison c = {.dialog = {.courier = courier, .site = site}};

    gf_courier_sleep(courier, SETTINGS_NS);
    while (gf_courier_goes_on(courier)) {
        uint64_t asked_ns = courier->worker->core->now_ns;
        bool has_facts = facts_renew(&c), has_advanced;

        c.trip_ms = gf_lesser((courier->worker->core->now_ns - asked_ns) / 1000000, TRIP_MS_MAX);
        if (has_facts && !gf_site_comparison_is_due(site, &c.own, &c.other))
            break;
        has_advanced =
            has_facts && (site->version == 1 ? copy_advance(&c) : comparison_advance(&c));
        gf_courier_end_round(courier, GF_COURIER_BEHIND);
        if (!has_advanced)
            gf_courier_sleep(courier, has_facts ? LOOK_NS : GF_SECOND_NS);
    }
    courier->last_error[0] = '\0';
    gf_site_dialog_close(&c.dialog);
    gf_site_scan_deinit(&c.scan);
    gf_destinations_destroy(own);
}
