/* What befalls a link beside a bad network: hints are dropped, a site goes back to older data or to
 * none, and keys are evicted. The comparison that follows runs key by key, between the writes. */
#include <stdio.h>

#include "modules/sites/value.h"
#include "sim/sites/run.h"

static struct gf_buf names;

static bool chance(struct sites_run *run, uint32_t percent)
{
    return sites_below(run, 100) < percent;
}

static void trace(const struct sites_run *run, uint8_t site, const char *what, struct gf_bytes key)
{
    if (run->traces)
        printf("site %u %s %.*s\n", site, what, (int)key.size, key.data);
}

static uint64_t latest_ms(const struct sites_run *run)
{
    return gf_stamp_max(run->sites[0].exec.now_ms, run->sites[1].exec.now_ms);
}

/* ---- the comparison ---- */

/* Both clocks pass the last drop, and each site sends what it has. */
static void comparison_begin(struct sites_run *run)
{
    struct sites_comparison *it = &run->comparison;
    uint64_t first_ms = run->sites[0].exec.now_ms, second_ms = run->sites[1].exec.now_ms;

    sites_time_pass(1 + (first_ms > second_ms ? first_ms - second_ms : second_ms - first_ms));
    trace(run, 0, "begins a comparison", GF_BYTES(""));
    if (run->sites[0].key.dropped_stamp != 0 || run->sites[1].key.dropped_stamp != 0)
        site_settle(&run->sites[0], &run->sites[1]);
    sites_messages_lose(run->alone.exec.now_ms);
    for (uint8_t site = 0; site < 2; site++) {
        (void)site_names(&run->sites[site], GF_SITE_DATA, &it->names[site]);
        (void)site_names(&run->sites[site], GF_SITE_DRAFT, &names);
        gf_buf_add(&it->names[site], gf_site_bytes(&names));
        it->rest[site] = gf_site_loader(gf_site_bytes(&it->names[site]));
    }
    it->stage = SITES_COMPARING;
}

static void comparison_end(struct sites_run *run)
{
    trace(run, 0, "ends the comparison", GF_BYTES(""));
    site_settle(&run->sites[0], &run->sites[1]);
    for (uint8_t site = 0; site < 2; site++) {
        site_forget(&run->sites[site]);
        run->comparison.roles[site] = GF_SITE_MERGES;
    }
    run->comparison.stage = SITES_COMPARED;
}

static void comparison_step(struct sites_run *run)
{
    struct sites_comparison *it = &run->comparison;
    uint8_t site = (uint8_t)sites_below(run, 2);

    if (it->stage == SITES_DUE) {
        comparison_begin(run);
    } else if (gf_loader_left(&it->rest[site]) > 0) {
        struct gf_bytes name = gf_load_bytes(&it->rest[site]);

        trace(run, site, "checks", name);
        site_compare(&run->sites[site], &run->sites[!site], name, it->roles[site]);
    } else if (gf_loader_left(&it->rest[!site]) == 0 &&
               (!(run->episode->upsets & SITES_COMPARISON_LASTS) || chance(run, 2))) {
        comparison_end(run);
    }
}

void sites_comparison_finish(struct sites_run *run)
{
    while (run->comparison.stage != SITES_COMPARED)
        comparison_step(run);
}

/* ---- upsets ---- */

static void hints_drop(struct sites_run *run, uint8_t site)
{
    struct gf_loader keys = site_names(&run->sites[site], GF_SITE_UNCONFIRMED, &names);

    while (gf_loader_left(&keys) > 0) {
        struct gf_bytes name = gf_load_bytes(&keys);

        if (chance(run, 20))
            continue;
        trace(run, site, "drops", name);
        site_drop(&run->sites[site], name);
        run->comparison.stage = SITES_DUE;
    }
}

static void keys_evict(struct sites_run *run, uint8_t site)
{
    struct gf_loader keys = site_names(&run->sites[site], GF_SITE_DATA, &names);

    while (gf_loader_left(&keys) > 0) {
        struct gf_bytes name = gf_load_bytes(&keys);

        if (chance(run, 50))
            continue;
        trace(run, site, "evicts", name);
        site_evict(&run->sites[site], name);
    }
}

/* Each value is its database, its name, its deadline and its payload. */
static void copy_take(struct site_fixture *site, struct gf_buf *copy)
{
    copy->size = 0;
    for (enum gf_site_db db = GF_SITE_DATA; db <= GF_SITE_DRAFT; db++) {
        for (struct gf_loader keys = site_names(site, db, &names); gf_loader_left(&keys) > 0;) {
            struct gf_site_key *key = site_key(site, gf_load_bytes(&keys));
            struct gf_bytes reply =
                key->run(key, db, (struct gf_bytes[]){GF_BYTES("DUMP"), key->name}, 2);
            const char *payload = (const char *)memchr(reply.data, '\n', reply.size) + 1;

            if (reply.data[1] == '-') /* all of its fields have expired */
                continue;
            gf_site_put_u64(copy, db);
            gf_site_put_bytes(copy, key->name);
            gf_site_put_u64(copy, gf_object_expire_ms(gf_site_find(key, db)));
            gf_site_put_bytes(
                copy, (struct gf_bytes){payload, (size_t)(reply.data + reply.size - payload) - 2});
        }
    }
}

static void copy_restore(struct site_fixture *site, struct gf_bytes copy)
{
    for (uint32_t db = GF_SITE_DATA; db <= GF_SITE_DRAFT; db++)
        site->exec.space.clear(&site->exec.space, db);
    for (struct gf_loader rest = gf_site_loader(copy); gf_loader_left(&rest) > 0;) {
        enum gf_site_db db = (enum gf_site_db)gf_load_u64(&rest);
        struct gf_site_key *key = site_key(site, gf_load_bytes(&rest));
        uint64_t deadline_ms = gf_load_u64(&rest);
        struct gf_bytes payload = gf_load_bytes(&rest);
        char text[GF_I64_TEXT_MAX];

        if (deadline_ms != 0 && deadline_ms <= key->now_ms)
            continue;
        (void)GF_SITE_RUN(key, db, "RESTORE", gf_bytes_of_u64(text, deadline_ms), payload,
                          GF_BYTES("ABSTTL"));
    }
}

/* Of keys that have expired meanwhile. */
static void hints_remove(struct site_fixture *site, enum gf_site_db db)
{
    for (struct gf_loader keys = site_names(site, db, &names); gf_loader_left(&keys) > 0;) {
        struct gf_site_key *key = site_key(site, gf_load_bytes(&keys));

        if (!gf_site_find(key, GF_SITE_DATA) && !gf_site_find(key, GF_SITE_DRAFT))
            gf_site_run_plain(key, db, "DEL");
    }
}

/* Site 1 goes back, and site 0 begins an epoch. */
static void site_go_back(struct sites_run *run)
{
    bool is_empty = run->copy.size == 0 || chance(run, 25);
    uint64_t epoch_ms = latest_ms(run) + 1;

    trace(run, 1, is_empty ? "is empty" : "goes back", GF_BYTES(""));
    copy_restore(&run->sites[1], is_empty ? GF_BYTES("") : gf_site_bytes(&run->copy));
    hints_remove(&run->sites[1], GF_SITE_UNCONFIRMED);
    hints_remove(&run->sites[1], GF_SITE_ORDER);
    sites_messages_lose(UINT64_MAX);
    for (uint8_t site = 0; site < 2; site++) {
        site_forget(&run->sites[site]);
        run->sites[site].key.epoch_ms = epoch_ms;
    }
    run->comparison.roles[0] = is_empty ? GF_SITE_REPLACES_OWN : GF_SITE_REPLACES_ALL;
    run->comparison.roles[1] = is_empty ? GF_SITE_YIELDS_SHARED : GF_SITE_YIELDS_ALL;
    run->comparison.stage = SITES_DUE;
    sites_time_pass(1);
}

void sites_upsets_begin(struct sites_run *run)
{
    bool errs = (run->episode->upsets & SITES_FILTER_ERRS) && chance(run, 30);

    run->comparison.stage = SITES_COMPARED;
    run->comparison.roles[0] = run->comparison.roles[1] = GF_SITE_MERGES;
    run->copy.size = 0;
    run->sites[0].error_percent = run->sites[1].error_percent = errs ? 20 : 0;
}

void sites_upsets_step(struct sites_run *run)
{
    uint32_t upsets = run->episode->upsets;
    uint32_t begin_percent = upsets & SITES_COMPARISON_LASTS ? 50 : 10;

    for (uint8_t site = 0; site < 2; site++) {
        if ((upsets & (site == 0 ? SITES_FIRST_DROPS : SITES_SECOND_DROPS)) && chance(run, 12))
            hints_drop(run, site);
        if ((upsets & (site == 0 ? SITES_FIRST_EVICTS : SITES_SECOND_EVICTS)) && chance(run, 10))
            keys_evict(run, site);
    }
    if ((upsets & SITES_SECOND_GOES_BACK) && chance(run, 10))
        copy_take(&run->sites[1], &run->copy);
    if ((upsets & SITES_SECOND_GOES_BACK) && chance(run, 5))
        site_go_back(run);
    while (run->comparison.stage != SITES_COMPARED &&
           chance(run, run->comparison.stage == SITES_DUE ? begin_percent : 70))
        comparison_step(run);
}

void sites_upsets_deinit(struct sites_run *run)
{
    gf_buf_deinit(&run->copy);
    gf_buf_deinit(&run->comparison.names[0]);
    gf_buf_deinit(&run->comparison.names[1]);
}
