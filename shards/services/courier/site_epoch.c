/* See site_epoch.h. */
#include "shards/services/courier/site_epoch.h"

#include "core/log.h"
#include "shards/base/stats/bounds.h"
#include "shards/cluster/transport/resp.h"
#include "shards/services/courier/site_comparison.h"
#include "shards/storage/hints/linked_key.h"

#define HEARING_LOOKS 100u
#define LOOK_NS (GF_SECOND_NS / 10)

static struct gf_destination site_in_epoch(const struct gf_destination *old, uint64_t epoch_ms,
                                           enum gf_site_role role)
{
    struct gf_destination site = *old;

    site.number = (gf_site_epoch_first_number(old->number, old->epoch_ms) + epoch_ms) & INT64_MAX;
    site.epoch_ms = epoch_ms;
    site.hold_ms = 0;
    site.role = (uint8_t)role;
    site.version = GF_SITE_VERSION;
    return site;
}

static struct gf_destination site_in_next_epoch(const struct gf_destination *old, uint64_t time_ms,
                                                enum gf_site_role role, bool is_older)
{
    uint64_t epoch_ms = gf_greater(time_ms, old->epoch_ms) + 1;
    uint64_t bits = old->side * GF_EPOCH_SIDE + is_older * GF_EPOCH_OLDER;

    return site_in_epoch(old, epoch_ms + ((bits - epoch_ms) & (GF_EPOCH_SIDE | GF_EPOCH_OLDER)),
                         role);
}

static bool epoch_enter(struct gf_site_dialog *dialog, const struct gf_destination *site,
                        const char *why)
{
    gf_log_line(GF_LOG_WARNING, "hints: %s, so %s", why,
                gf_site_role_yields(site->role)
                    ? "the other site's keys will replace those of this one"
                    : "this site's keys replace those of the other");
    return gf_site_dialog_amend(dialog, site);
}

static bool epoch_begin(struct gf_site_dialog *dialog, uint64_t time_ms, enum gf_site_role role,
                        const char *why)
{
    struct gf_destination site = site_in_next_epoch(dialog->site, time_ms, role, false);

    return epoch_enter(dialog, &site, why);
}

bool gf_site_epoch_yield(struct gf_site_dialog *dialog, uint64_t time_ms)
{
    return epoch_begin(dialog, time_ms, GF_SITE_YIELDS_ALL, "too many hints were dropped there");
}

static bool other_rejoin(struct gf_site_dialog *dialog, const struct gf_destination *own)
{
    struct gf_destination site = *own;
    struct gf_bytes replies;

    if (own->return_address.port == 0)
        return gf_courier_fail(dialog->courier, "the other site has no link: send it SITE.LINK");
    site.side = !own->side;
    site.role = (uint8_t)gf_site_role_opposite(own->role);
    site.address = own->return_address;
    site.needs_tls = own->return_needs_tls;
    site.return_address = own->address;
    site.return_needs_tls = own->needs_tls;
    gf_site_dialog_add_link(dialog->courier, &site, GF_WORDS(GF_BYTES("SITE.REJOIN")));
    replies = gf_site_dialog_run(dialog);
    return gf_courier_next(dialog->courier, &replies).size > 0;
}

static bool is_partner(const struct gf_destination *site, const struct gf_site_facts *other)
{
    return other->of[GF_FACT_SIDE] != site->side &&
           gf_site_epoch_first_number(other->of[GF_FACT_LINK], other->of[GF_FACT_EPOCH_MS]) ==
               gf_site_epoch_first_number(site->number, site->epoch_ms);
}

/* Until then, its increments go into sums that are void. */
static bool other_await(struct gf_site_dialog *dialog, uint64_t epoch_ms)
{
    struct gf_site_facts other;

    for (uint32_t i = 0; i < HEARING_LOOKS && gf_site_dialog_ask(dialog, 0, &other); i++) {
        if (other.of[GF_FACT_EPOCH_MS] >= epoch_ms)
            return true;
        gf_courier_sleep(dialog->courier, LOOK_NS);
    }
    dialog->courier->error[0] = '\0';
    return gf_courier_fail(dialog->courier,
                           "the choice is stored, but the other site has not heard of it yet");
}

bool gf_site_epoch_prefer(struct gf_site_dialog *dialog, const struct gf_site_facts *own,
                          const struct gf_site_facts *other)
{
    const enum gf_site_role role = GF_SITE_REPLACES_ALL;
    uint64_t time_ms = gf_greater(own->of[GF_FACT_TIME_MS], other->of[GF_FACT_TIME_MS]);
    struct gf_destination site;

    if (other->of[GF_FACT_LINK] != 0 && !is_partner(dialog->site, other))
        return gf_courier_fail(dialog->courier, "the other site has another link");
    time_ms = gf_greater(time_ms, other->of[GF_FACT_EPOCH_MS]);
    site = site_in_next_epoch(dialog->site, time_ms, role, false);
    return epoch_enter(dialog, &site, "SITE.PREFER was sent") &&
           (other->of[GF_FACT_LINK] != 0 ? other_await(dialog, site.epoch_ms)
                                         : other_rejoin(dialog, &site));
}

/* A site with a trace was unlinked or restored on purpose. Only SITE.PREFER brings that back. */
static bool unlinked_mend(struct gf_site_dialog *dialog, const struct gf_site_facts *own,
                          const struct gf_site_facts *other)
{
    const struct gf_destination *site = dialog->site;

    if (other->of[GF_FACT_HAS_TRACE] || (own->of[GF_FACT_BEAT] == 0 && site->epoch_ms == 0))
        return false;
    if (own->of[GF_FACT_BEAT] == 0 && site->role == GF_SITE_REPLACES_OWN)
        (void)other_rejoin(dialog, site); /* it notes an error */
    else
        (void)epoch_begin(dialog, own->of[GF_FACT_TIME_MS], GF_SITE_REPLACES_OWN,
                          "the other site has come back empty");
    return true;
}

bool gf_site_epoch_mend(struct gf_site_dialog *dialog, const struct gf_site_facts *own,
                        const struct gf_site_facts *other)
{
    const struct gf_destination *site = dialog->site;
    uint64_t epoch_ms = other->of[GF_FACT_EPOCH_MS];

    if (other->of[GF_FACT_VERSION] == 1 || own->of[GF_FACT_VERSION] == 1)
        return false;
    if (other->of[GF_FACT_LINK] == 0)
        return site->version > 1 && unlinked_mend(dialog, own, other);
    if (!is_partner(site, other))
        return false;
    if (epoch_ms > site->epoch_ms) {
        enum gf_site_role role = gf_site_role_opposite((enum gf_site_role)other->of[GF_FACT_ROLE]);
        struct gf_destination next = site_in_epoch(site, epoch_ms, role);

        /* Else the next contact tries again. */
        (void)epoch_enter(dialog, &next, "the other site has begun the link anew");
    } else if (epoch_ms == site->epoch_ms) {
        struct gf_destination next = site_in_next_epoch(
            site, own->of[GF_FACT_SEEN_MS],
            gf_site_comparison_withholds(other) ? GF_SITE_REPLACES_OWN : GF_SITE_REPLACES_ALL,
            true);

        if (site->version == 1 || other->of[GF_FACT_BEAT] >= own->of[GF_FACT_SEEN])
            return false;
        (void)epoch_enter(dialog, &next, "the other site has gone back to older data");
    }
    return true;
}

bool gf_site_epoch_is_undecided(const struct gf_site_facts *own, const struct gf_site_facts *other)
{
    return (own->of[GF_FACT_OVERFLOWED] && gf_site_comparison_withholds(other)) ||
           (other->of[GF_FACT_OVERFLOWED] && gf_site_comparison_withholds(own));
}
