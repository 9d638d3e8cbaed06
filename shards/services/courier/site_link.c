/* See site_link.h. */
#include "shards/services/courier/site_link.h"

#include "core/alloc.h"
#include "core/text.h"
#include "shards/server.h"
#include "shards/services/courier/site_comparison.h"
#include "shards/services/courier/site_epoch.h"
#include "shards/services/courier/site_scan.h"
#include "shards/storage/hints/linked_key.h"
#include "shards/storage/hints/survey.h"
#include "shards/worker.h"

#define LOOK_NS 20000000u
#define PASSED UINT64_MAX /* as a partition's goal */

/* The answer of HINTS AGE; zero after an error. */
struct age {
    uint64_t sequence, confirmed, hints_count;
};

static void age_ask(struct gf_courier *courier, uint32_t partition)
{
    const char *key = gf_hints_tag(courier->worker, partition);

    gf_courier_add(courier, GF_WORDS(GF_BYTES("HINTS"), GF_BYTES("AGE"), gf_bytes_of(key)));
    gf_courier_step(courier);
}

static struct age age_next(struct gf_courier *courier, struct gf_bytes *replies)
{
    struct gf_bytes rest = gf_resp_body(gf_courier_next(courier, replies));
    struct age age;

    age.sequence = (uint64_t)gf_resp_number(gf_resp_next(&rest));
    age.confirmed = (uint64_t)gf_resp_number(gf_resp_next(&rest));
    age.hints_count = (uint64_t)gf_resp_number(gf_resp_next(&rest));
    return age;
}

/* ---- linking --------------------------------------------------------------------------------- */

/* The sums of an earlier link would count twice, so the sweeper must be through. */
static bool leftovers_await(struct gf_courier *courier)
{
    uint32_t count = courier->worker->server->router.partitions_count;

    while (!gf_hints_destination(courier->worker, GF_SITE_INDEX)) {
        uint64_t hints_count = 0;
        struct gf_bytes replies;

        for (uint32_t i = 0; i < count; i++)
            age_ask(courier, i);
        replies = gf_courier_run(courier);
        for (uint32_t i = 0; i < count; i++)
            hints_count += age_next(courier, &replies).hints_count;
        if (hints_count == 0 || courier->error[0])
            return !courier->error[0];
        gf_courier_sleep(courier, LOOK_NS);
    }
    return gf_courier_fail(
        courier, "this site is linked already, and cannot have a third: SITE.UNLINK first");
}

/* A link that has got further prefixes has kept its home. Only there does HELLO tell its
 * address. */
static bool home_find(struct gf_site_dialog *dialog, struct gf_destination *site,
                      struct gf_site_facts *ret_other)
{
    for (uint32_t i = 0; i < site->prefixes_count; i++) {
        site->home = site->prefixes[i];
        if (!gf_site_dialog_ask(dialog, 0, ret_other))
            return false;
        if (ret_other->of[GF_FACT_EPOCH_MS] == 0 || ret_other->address.port != 0)
            break;
    }
    return true;
}

/* Invites the other site, or takes its invitation. */
static bool side_choose(struct gf_site_dialog *dialog, struct gf_destination *site)
{
    struct gf_courier *courier = dialog->courier;
    struct gf_site_facts own, other;

    site->number = (gf_worker_seed(courier->worker) & INT64_MAX) | 1;
    if (!home_find(dialog, site, &other) || !gf_site_dialog_ask_own(dialog, &own))
        return false;
    if (own.of[GF_FACT_INVITATION] == site->number)
        return gf_courier_fail(courier, "this address leads to this site itself");
    site->version = other.of[GF_FACT_VERSION] > 1 && own.of[GF_FACT_VERSION] > 1 ? 2 : 1;
    site->refuses_all_conditions = site->version > 1;
    if (other.of[GF_FACT_LINK] == 0)
        return true;
    if (other.of[GF_FACT_TERMS] != gf_destination_terms(site))
        return gf_courier_fail(
            courier, "the other site has a link with other prefixes, or differs in ALLOW-RACES");
    if (other.of[GF_FACT_LINK] != own.of[GF_FACT_INVITATION] || other.of[GF_FACT_BEAT] != 0 ||
        (other.of[GF_FACT_SIDE] != 0 && other.of[GF_FACT_EPOCH_MS] == 0))
        return gf_courier_fail(courier,
                               "the other site is linked to a third one, or to this one "
                               "before it was unlinked or restored: SITE.UNLINK there first");
    site->number = other.of[GF_FACT_LINK];
    site->side = !other.of[GF_FACT_SIDE];
    site->epoch_ms = other.of[GF_FACT_EPOCH_MS];
    site->role = (uint8_t)gf_site_role_opposite((enum gf_site_role)other.of[GF_FACT_ROLE]);
    return true;
}

static bool keys_check(struct gf_courier *courier, const struct gf_destination *site)
{
    struct gf_site_scan scan = {.courier = courier, .site = site};
    bool must_be_empty = site->side == 1 && site->version == 1;

    while (!scan.is_over && !(must_be_empty && scan.keys_count > 0) && gf_site_scan_step(&scan))
        continue;
    gf_site_scan_deinit(&scan);
    if (must_be_empty && scan.keys_count > 0)
        return gf_courier_fail(courier, "the second site must have no keys with these prefixes: "
                                        "delete them, or link the site with the data first");
    return scan.is_over || gf_courier_fail(courier, "this site was linked meanwhile");
}

static bool link_store(struct gf_courier *courier, const struct gf_destination *site)
{
    struct gf_bytes replies;

    gf_site_dialog_add_link(courier, site, GF_WORDS(GF_BYTES("SITE._STORE")));
    replies = gf_courier_run(courier);
    return gf_courier_next(courier, &replies).size > 0;
}

/* Two sites that invite each other would never make contact. At least one of them sees it here.
 * If the other site does not answer now, the link stays, and its courier tells what is wrong. */
static bool rival_check(struct gf_site_dialog *dialog)
{
    struct gf_courier *courier = dialog->courier;
    struct gf_site_facts other;
    bool has_rival = gf_site_dialog_ask(dialog, 0, &other) && other.of[GF_FACT_LINK] != 0 &&
                     other.of[GF_FACT_LINK] != dialog->site->number;

    gf_site_dialog_close(dialog);
    courier->error[0] = '\0';
    if (!has_rival)
        return true;
    gf_courier_add(courier, GF_WORDS(GF_BYTES("SITE.UNLINK")));
    (void)gf_courier_run(courier); /* else the next SITE.LINK asks for it */
    return gf_courier_fail(courier,
                           "the other site was linked at the same time: link one after the other");
}

static bool has_prefix(const struct gf_destination *site, struct gf_bytes prefix)
{
    for (uint32_t i = 0; i < site->prefixes_count; i++) {
        if (gf_bytes_equal(site->prefixes[i], prefix))
            return true;
    }
    return false;
}

/* The wish is the present link with further prefixes. */
static bool link_widens(const struct gf_destination *site, const struct gf_destination *wish)
{
    bool widens = site && site->version > 1 && site->address.port == wish->address.port &&
                  strcmp(site->address.host, wish->address.host) == 0 &&
                  site->allows_races == wish->allows_races &&
                  site->prefixes_count < wish->prefixes_count;

    for (uint32_t i = 0; widens && i < site->prefixes_count; i++)
        widens = has_prefix(wish, site->prefixes[i]);
    return widens;
}

/* This ends with the change of the link, so the courier cannot keep to it. */
static struct gf_destinations *link_copy(const struct gf_courier *courier)
{
    return gf_destinations_create(gf_bytes_of(courier->worker->settings.hint_destinations));
}

static bool link_widen(struct gf_courier *courier, const struct gf_destination *wish)
{
    struct gf_destinations *own = link_copy(courier);
    struct gf_site_dialog dialog = {.courier = courier, .site = &own->all[GF_SITE_INDEX]};
    struct gf_destination site = *dialog.site;
    bool is_done;

    memcpy(site.prefixes, wish->prefixes, sizeof(site.prefixes));
    site.prefixes_count = wish->prefixes_count;
    is_done = keys_check(courier, &site) && gf_site_dialog_amend(&dialog, &site);
    gf_destinations_destroy(own);
    return is_done;
}

/* The link remembers TLS, so that no restart sends the password in plain text. */
bool gf_site_link_open(struct gf_courier *courier, const struct gf_bytes *words, uint32_t count)
{
    struct gf_destination site;
    struct gf_site_dialog dialog = {.courier = courier, .site = &site};
    const char *error = gf_destination_parse_site(words, count, &site);
    bool has_side;

    GF_ASSERT(!error);
    if (link_widens(gf_hints_destination(courier->worker, GF_SITE_INDEX), &site))
        return link_widen(courier, &site);
    site.needs_tls |= courier->worker->settings.tls_replication;
    has_side = leftovers_await(courier) && side_choose(&dialog, &site);
    gf_site_dialog_close(&dialog);
    return has_side && keys_check(courier, &site) && link_store(courier, &site) &&
           rival_check(&dialog);
}

bool gf_site_link_prefer(struct gf_courier *courier)
{
    struct gf_destinations *copy = link_copy(courier);
    struct gf_site_dialog dialog = {.courier = courier, .site = &copy->all[GF_SITE_INDEX]};
    struct gf_site_facts own, other;
    bool is_done = false;

    if (dialog.site->number == 0)
        (void)gf_courier_fail(courier, "no site is linked");
    else if (dialog.site->version == 1)
        (void)gf_courier_fail(courier, "a link of version 1 cannot compare: update both sites");
    else if (gf_site_dialog_ask(&dialog, 0, &other) && gf_site_dialog_ask_own(&dialog, &own))
        is_done = gf_site_epoch_prefer(&dialog, &own, &other);
    gf_site_dialog_close(&dialog);
    gf_destinations_destroy(copy);
    return is_done;
}

/* ---- waiting --------------------------------------------------------------------------------- */

/* A partition's goal is the first number that it has answered from its present core. Returns
 * whether all have passed theirs. */
static bool goals_look(struct gf_courier *courier, uint64_t *goals)
{
    uint32_t count = courier->worker->server->router.partitions_count;
    bool have_passed = true;
    struct gf_bytes replies;

    for (uint32_t i = 0; i < count; i++) {
        if (goals[i] != PASSED)
            age_ask(courier, i);
    }
    replies = gf_courier_run(courier);
    for (uint32_t i = 0; i < count; i++) {
        struct age age = goals[i] != PASSED ? age_next(courier, &replies) : (struct age){0};

        if (age.sequence != 0 &&
            (goals[i] == 0 || !gf_sequences_are_related(age.sequence, goals[i])))
            goals[i] = age.sequence;
        if (age.confirmed > goals[i])
            goals[i] = PASSED;
        have_passed &= goals[i] == PASSED;
    }
    return have_passed;
}

static uint64_t link_of(const struct gf_worker *worker)
{
    const struct gf_destination *site = gf_hints_destination(worker, GF_SITE_INDEX);

    return site ? site->number : 0;
}

/* It outlasts epochs. */
static uint64_t first_number_of(const struct gf_worker *worker)
{
    const struct gf_destination *site = gf_hints_destination(worker, GF_SITE_INDEX);

    return site ? gf_site_epoch_first_number(site->number, site->epoch_ms) : 0;
}

bool gf_site_link_drain(struct gf_courier *courier)
{
    const struct gf_worker *worker = courier->worker;
    uint64_t *goals =
        gf_alloc_zero(GF_MEMORY_OTHER, worker->server->router.partitions_count * sizeof(uint64_t));
    uint64_t link = link_of(worker);
    bool have_passed = false;

    while (link != 0 && link_of(worker) == link && gf_courier_goes_on(courier) && !have_passed) {
        have_passed = goals_look(courier, goals) &&
                      !worker->couriers->carriers[GF_SITE_INDEX].has_lost_partner;
        if (!have_passed)
            gf_courier_sleep(courier, LOOK_NS);
    }
    gf_free(GF_MEMORY_OTHER, goals);
    courier->error[0] = '\0'; /* a partition that does not answer has just not passed */
    return have_passed;
}

bool gf_site_link_is_owed(struct gf_courier *courier)
{
    struct gf_destinations *copy = link_copy(courier);
    struct gf_site_dialog dialog = {.courier = courier, .site = &copy->all[GF_SITE_INDEX]};
    struct gf_site_facts own;
    bool is_owed = dialog.site->number == 0 || !gf_site_dialog_ask_own(&dialog, &own) ||
                   own.of[GF_FACT_LINK] != dialog.site->number ||
                   gf_site_comparison_is_owed(dialog.site, &own);

    gf_destinations_destroy(copy);
    courier->error[0] = '\0';
    return is_owed;
}

/* A hint that has gone may have been dropped, or may be of an epoch that is over. */
bool gf_site_link_await(struct gf_courier *courier)
{
    const struct gf_worker *worker = courier->worker;
    uint64_t link = first_number_of(worker);

    while (link != 0 && first_number_of(worker) == link && gf_courier_goes_on(courier)) {
        if (!gf_site_link_is_owed(courier) && gf_site_link_drain(courier) &&
            !gf_site_link_is_owed(courier))
            return true;
        gf_courier_sleep(courier, LOOK_NS);
    }
    return (link == 0 || first_number_of(worker) != link) &&
           gf_courier_fail(courier, "no site is linked");
}
