/* Two sites over a bad network. See README.md. */
#include <inttypes.h>
#include <stdio.h>

#include "modules/sites/hint.h"
#include "modules/sites/merge.h"
#include "modules/sites/order.h"
#include "sim/sites/run.h"
#include "support/seeds.h"

#define START_MS 1700000000000u
#define SKEW_MS 10000u
#define PACKETS_MAX 256u

/* A message on its way, and then its confirmation on the way back. */
struct packet {
    struct gf_buf name, message, receipt;
    uint64_t read_ms, due_ms, resend_ms;
    uint8_t from;
    bool is_used, is_merged, wants_value;
};

static struct sites_run run;
static struct packet packets[PACKETS_MAX];
static struct gf_buf names;

static void check(bool holds, const char *what)
{
    if (holds)
        return;
    (void)fprintf(stderr, "seed %" PRIu64 ", episode %s: %s\n", run.seed, run.episode->name, what);
    exit(1);
}

static bool chance(uint32_t percent)
{
    return sites_below(&run, 100) < percent;
}

void sites_time_pass(uint64_t time_ms)
{
    site_advance(&run.sites[0], time_ms);
    site_advance(&run.sites[1], time_ms);
    run.alone.exec.now_ms += time_ms;
    if (run.traces)
        printf("at %" PRIu64 " ms\n", run.alone.exec.now_ms - START_MS);
}

/* ---- the network ---- */

static void packet_delay(struct packet *packet)
{
    uint32_t limit_ms = chance(60) ? 1 : chance(70) ? 30000 : 200000;

    packet->due_ms = run.alone.exec.now_ms + sites_below(&run, limit_ms);
}

/* The key's next message, and at times its sequels. */
static void key_read(struct gf_site_key *key)
{
    struct gf_buf previous = {0};

    do {
        struct packet *packet = &packets[sites_below(&run, PACKETS_MAX)];
        struct gf_buf *message = &packet->message, *receipt = &packet->receipt;

        packet->name.size = message->size = receipt->size = 0;
        gf_buf_add(&packet->name, key->name);
        check(previous.size == 0
                  ? gf_site_read(key, message, receipt)
                  : gf_site_read_sequel(key, gf_site_bytes(&previous), message, receipt),
              "a hint has no message");
        packet->from = key->site;
        packet->read_ms = run.alone.exec.now_ms;
        packet->is_used = chance(85);
        packet->is_merged = false;
        packet_delay(packet);
        previous.size = 0;
        gf_buf_add(&previous, gf_site_bytes(receipt));
    } while (gf_site_has_sequel(gf_site_bytes(&previous)) && chance(70));
    gf_buf_deinit(&previous);
}

static void packets_read(uint8_t from)
{
    struct gf_loader keys = site_names(&run.sites[from], GF_SITE_UNCONFIRMED, &names);

    while (gf_loader_left(&keys) > 0)
        key_read(site_key(&run.sites[from], gf_load_bytes(&keys)));
}

static void packet_arrive(struct packet *packet)
{
    uint8_t at = packet->is_merged ? packet->from : !packet->from;
    struct gf_site_key *key = site_key(&run.sites[at], gf_site_bytes(&packet->name));
    struct gf_site_merged merged;

    if (!packet->is_merged && run.alone.exec.now_ms >= packet->read_ms + GF_SITE_TICKET_MS) {
        packet->is_used = false;
        return;
    }
    if (run.traces)
        printf("site %u %s %.*s of %" PRIu64 " ms\n", at, packet->is_merged ? "confirms" : "merges",
               (int)key->name.size, key->name.data, packet->read_ms - START_MS);
    if (packet->is_merged) {
        if (packet->wants_value)
            gf_site_resend(key, packet->resend_ms);
        else
            (void)gf_site_confirm(key, gf_site_bytes(&packet->receipt));
        packet->is_used = chance(20);
        packet->is_merged = chance(30);
    } else {
        merged = gf_site_merge(key, gf_site_bytes(&packet->message));
        check(!merged.refusal || merged.is_early ||
                  (key->version == 1 && strcmp(merged.refusal, GF_SITE_LATER_TYPE) == 0),
              merged.refusal);
        packet->is_used = chance(85);
        packet->is_merged = !merged.refusal;
        packet->wants_value = merged.wants_value;
        packet->resend_ms = merged.resend_ms;
    }
    check(!run.episode->holds || run.episode->holds(&run), "a reader sees what it must not");
    packet_delay(packet);
}

static void packets_deliver(void)
{
    for (uint32_t i = 0; i < PACKETS_MAX; i++) {
        while (packets[i].is_used && packets[i].due_ms <= run.alone.exec.now_ms)
            packet_arrive(&packets[i]);
    }
}

void sites_messages_lose(uint64_t read_ms)
{
    for (uint32_t i = 0; i < PACKETS_MAX; i++)
        packets[i].is_used &= packets[i].read_ms > read_ms;
}

/* ---- a run ---- */

static void keys_adopt(void)
{
    struct gf_loader keys = site_names(&run.sites[0], GF_SITE_DATA, &names);

    while (gf_loader_left(&keys) > 0)
        (void)gf_site_adopt(site_key(&run.sites[0], gf_load_bytes(&keys)), GF_SITE_MERGES);
}

static void run_begin(void)
{
    uint32_t skew_ms = run.episode->has_one_clock ? SKEW_MS : sites_below(&run, SKEW_MS + SKEW_MS);
    uint32_t fields = chance(15) ? 600 : 5;

    run.mix = sites_below(&run, UINT32_MAX);
    run.serial = 0;
    run.sites[0].key.version = run.sites[1].key.version =
        run.episode->is_updated && chance(30) ? 1 : GF_SITE_VERSION;
    site_fixture_reset(&run.alone, START_MS);
    site_fixture_reset(&run.sites[0], START_MS);
    site_fixture_reset(&run.sites[1], START_MS - SKEW_MS + skew_ms);
    run.sites[0].key.yields = run.episode->first_may_yield && run.mix >> 31;
    run.sites[1].key.yields = !run.sites[0].key.yields;
    for (uint32_t i = 0; i < PACKETS_MAX; i++)
        packets[i].is_used = false;
    sites_upsets_begin(&run);
    for (uint32_t i = 0; run.episode->has_first_copy && i < fields; i++) {
        char line[40];

        (void)snprintf(line, sizeof(line), "HSET h a 7 %u 1000", i);
        (void)exec_run(&run.sites[0].exec, line);
        (void)exec_run(&run.alone.exec, line);
    }
}

/* A site may have evicted a key. If it has one, that is the whole value. */
static void caches_check(void)
{
    struct gf_loader keys = site_names(&run.sites[1], GF_SITE_DATA, &names);

    while (gf_loader_left(&keys) > 0) {
        struct gf_bytes name = gf_load_bytes(&keys);
        uint64_t digest = site_key_digest(&run.sites[0], GF_SITE_DATA, name);

        check(digest == site_key_digest(&run.sites[1], GF_SITE_DATA, name) ||
                  (digest == 0 && run.sites[0].key.evicted_stamp != 0),
              "the sites differ");
    }
}

/* A value of a later type waits at its sender until the link has risen. */
static void link_raise_if_needed(void)
{
    for (uint8_t i = 0; i < 2; i++) {
        struct gf_loader keys = site_names(&run.sites[i], GF_SITE_DATA, &names);

        while (run.sites[!i].key.version == 1 && gf_loader_left(&keys) > 0) {
            const struct gf_object *value =
                gf_site_find(site_key(&run.sites[i], gf_load_bytes(&keys)), GF_SITE_DATA);

            if (value && gf_object_type(value) >= GF_TYPE_SERIES)
                run.sites[0].key.version = run.sites[1].key.version = GF_SITE_VERSION;
        }
    }
}

/* The network works for a moment. Late packets stay under way. */
static void values_check(void)
{
    uint32_t first = sites_below(&run, 2);
    uint64_t digest;

    if (run.traces)
        printf("the network heals, from site %u\n", first);
    link_raise_if_needed();
    sites_comparison_finish(&run);
    site_settle(&run.sites[first], &run.sites[!first]);
    if (run.sites[0].key.evicted_stamp != 0 || run.sites[1].key.evicted_stamp != 0) {
        caches_check();
        return;
    }
    digest = site_digest(&run.sites[0], GF_SITE_DATA);
    check(digest == site_digest(&run.sites[1], GF_SITE_DATA), "the sites differ");
    check(!run.episode->is_exact || digest == site_digest(&run.alone, GF_SITE_DATA),
          "the sites agree on a wrong value");
    check(!run.episode->ends_well || run.episode->ends_well(&run),
          "the sites agree on a wrong value");
}

static void run_storm(void)
{
    static const uint32_t pauses_ms[] = {0, 1, 300, 1000, 1000, 3000, 10000, 40000};
    bool is_up[2] = {true, true}, needs_copy = run.episode->has_first_copy;
    uint32_t write_percent = chance(50) ? 20 : 60;

    for (uint32_t left = 10 + sites_below(&run, 110); left > 0; left--) {
        sites_time_pass(pauses_ms[sites_below(&run, GF_COUNT(pauses_ms))]);
        for (uint8_t site = 0; site < 2; site++) {
            if (run.episode->has_one_clock)
                sites_time_pass(1);
            if (chance(3))
                run.sites[site].key.version = GF_SITE_VERSION;
            if (chance(write_percent))
                run.episode->write(&run, site);
            is_up[site] ^= chance(8);
            if (is_up[site] && chance(60))
                packets_read(site);
        }
        if (run.episode->has_first_copy && chance(needs_copy ? 15 : 2)) {
            keys_adopt();
            needs_copy = false;
        }
        if (run.episode->upsets != 0)
            sites_upsets_step(&run);
        packets_deliver();
        if (!needs_copy && chance(5))
            values_check();
    }
    if (needs_copy)
        keys_adopt();
}

/* Whatever is left in GF_SITE_STAMPS belongs to a counter that exists. */
static void stamps_check(struct gf_site_key *key)
{
    const struct gf_object *stamps = gf_site_find(key, GF_SITE_STAMPS);
    struct gf_buf ids = {0};
    struct gf_site_hint hint;
    struct gf_loader fields;

    gf_site_hint_open(&hint, key);
    (void)gf_site_scan(stamps, 0, UINT32_MAX, &ids);
    for (fields = gf_site_loader(gf_site_bytes(&ids)); gf_loader_left(&fields) > 0;) {
        struct gf_bytes id = gf_site_id_name(gf_load_bytes(&fields));
        struct gf_site_cell cell;

        gf_site_hint_find(&hint, id, false, &cell);
        check(!cell.has_record || cell.is_void ||
                  (id.size > 0 && gf_site_cell_has_sums(&cell) &&
                   gf_site_get(key, gf_site_find(key, GF_SITE_DATA), id, cell.text, &cell.base)),
              "a stamp is never forgotten");
    }
    gf_buf_deinit(&ids);
}

static void order_check(struct gf_site_key *key)
{
    check(gf_site_order_length(gf_site_find(key, GF_SITE_ORDER)) ==
              gf_site_order_length(gf_site_find(key, GF_SITE_DATA)),
          "positions are never forgotten");
}

static void run_calm(void)
{
    uint32_t first = sites_below(&run, 2);

    link_raise_if_needed();
    /* Two minutes in which no key expires. */
    for (uint32_t quiet = 0; quiet < 12; quiet++) {
        packets_deliver();
        if (site_send(&run.sites[first], &run.sites[!first]) ||
            site_send(&run.sites[!first], &run.sites[first]))
            quiet = 0;
        values_check();
        sites_time_pass(quiet < 11 ? 10000 : 0);
    }
    for (uint8_t i = 0; i < 2; i++) {
        struct gf_loader keys = site_names(&run.sites[i], GF_SITE_STAMPS, &names);

        while (gf_loader_left(&keys) > 0)
            stamps_check(site_key(&run.sites[i], gf_load_bytes(&keys)));
        for (keys = site_names(&run.sites[i], GF_SITE_ORDER, &names); gf_loader_left(&keys) > 0;)
            order_check(site_key(&run.sites[i], gf_load_bytes(&keys)));
        check(site_digest(&run.sites[i], GF_SITE_DRAFT) == 0, "a draft is never forgotten");
    }
}

/* Plays the episode with this name, or each. Returns how many that were. */
static uint32_t seed_play(const char *name)
{
    uint32_t count = 0;

    for (run.episode = sites_episodes; run.episode->name; run.episode++) {
        if (name && strcmp(name, run.episode->name) != 0)
            continue;
        run.random = run.seed;
        run_begin();
        run_storm();
        run_calm();
        count++;
    }
    return count;
}

int main(int argc, char **argv)
{
    const char *seeds = "1..100", *episode = NULL;
    uint64_t last, count = 0;
    bool is_usable = true;

    for (int i = 1; i < argc; i++) {
        if (i + 1 < argc && (strcmp(argv[i], "--seeds") == 0 || strcmp(argv[i], "--seed") == 0))
            seeds = argv[++i];
        else if (i + 1 < argc && strcmp(argv[i], "--episode") == 0)
            episode = argv[++i];
        else if (strcmp(argv[i], "--trace") == 0)
            run.traces = true;
        else
            is_usable = false;
    }
    if (!is_usable || !seeds_are_good(seeds)) {
        (void)fputs("usage: sim_sites [--seeds 1..100,207] [--episode NAME] [--trace]\n", stderr);
        return 2;
    }
    site_fixture_init(&run.sites[0], 0);
    site_fixture_init(&run.sites[1], 1);
    site_fixture_init(&run.alone, 0);
    while (seeds_next(&seeds, &run.seed, &last)) {
        for (; run.seed <= last; run.seed++)
            count += seed_play(episode);
    }
    site_fixture_deinit(&run.sites[0]);
    site_fixture_deinit(&run.sites[1]);
    site_fixture_deinit(&run.alone);
    sites_upsets_deinit(&run);
    printf("%" PRIu64 " runs end well\n", count);
    return count > 0 ? 0 : 2;
}
