/* See site_dialog.h. */
#include "shards/services/courier/site_dialog.h"

#include <math.h>

#include "core/text.h"
#include "shards/cluster/transport/resp.h"
#include "shards/worker.h"

#define PATIENCE_NS (10 * GF_SECOND_NS) /* without a byte in either direction */
#define REPLY_SIZE_MAX 1024u            /* on average; each is some numbers, or an error */
#define SKEW_MS_MAX 10000u              /* half of what a merge accepts */

static struct gf_routines *routines_of(const struct gf_site_dialog *dialog)
{
    return &dialog->courier->worker->couriers->routines;
}

static void hang_up(struct gf_site_dialog *dialog)
{
    gf_outbound_close(&dialog->outbound);
    while (dialog->outbound.state != GF_OUTBOUND_CLOSED)
        gf_routines_wait(routines_of(dialog));
    gf_outbound_deinit(&dialog->outbound);
}

void gf_site_dialog_close(struct gf_site_dialog *dialog)
{
    hang_up(dialog);
    gf_buf_deinit(&dialog->replies);
}

/* Moves whole replies to dialog->replies. Returns how many. */
static uint32_t replies_take(struct gf_site_dialog *dialog, bool *is_broken)
{
    struct gf_buf *in = &dialog->outbound.in;
    struct gf_bytes rest = gf_buf_bytes(in);
    struct gf_resp_scanner scanner = {0};
    uint32_t count = 0;

    for (size_t size; rest.size > 0 && (size = gf_resp_scan(&scanner, rest)) > 0; count++)
        rest = gf_text_skip(rest, size);
    if (count > 0) {
        gf_buf_add(&dialog->replies, gf_text_head(gf_buf_bytes(in), in->size - rest.size));
        gf_buf_consume(in, in->size - rest.size);
    }
    *is_broken = scanner.is_broken;
    return count;
}

/* Returns why not all have come; or NULL. */
static const char *replies_await(struct gf_site_dialog *dialog, uint32_t count)
{
    struct gf_outbound *outbound = &dialog->outbound;
    const struct gf_core *core = dialog->courier->worker->core;
    uint64_t progress = UINT64_MAX, moved_ns = 0;
    bool is_broken;

    for (uint32_t got = 0;; gf_routines_wait(routines_of(dialog))) {
        got += replies_take(dialog, &is_broken);
        gf_outbound_advance(outbound);
        if (is_broken || got > count ||
            dialog->replies.size + outbound->in.size > (size_t)count * REPLY_SIZE_MAX) {
            dialog->replies.size = 0;
            return "it does not answer like a site";
        }
        if (got == count)
            return NULL;
        if (outbound->state == GF_OUTBOUND_CLOSED)
            return outbound->failure[0] ? outbound->failure : "the connection has ended";
        if (gf_outbound_progress(outbound) != progress)
            moved_ns = core->now_ns;
        progress = gf_outbound_progress(outbound);
        if (core->now_ns > moved_ns + PATIENCE_NS || !gf_courier_goes_on(dialog->courier))
            return "it does not answer";
    }
}

struct gf_bytes gf_site_dialog_run(struct gf_site_dialog *dialog)
{
    const struct gf_source_address *address = &dialog->site->address;
    struct gf_courier *courier = dialog->courier;
    const char *why;

    gf_buf_deinit(&dialog->replies);
    gf_chain_splice(&dialog->outbound.out, &courier->commands);
    why = replies_await(dialog, courier->commands_count);
    courier->commands_count = 0;
    if (why) {
        (void)gf_courier_fail(courier, "%s:%u: %s", address->host, address->port, why);
        hang_up(dialog);
    }
    return gf_buf_bytes(&dialog->replies);
}

/* Returns the reply to the one command; or nothing. */
static struct gf_bytes reply_ask(struct gf_site_dialog *dialog)
{
    struct gf_bytes reply = gf_site_dialog_run(dialog);

    if (gf_text_take(&reply, "-ERR unknown command")) {
        (void)gf_courier_fail(dialog->courier,
                              "the other server is no go-fish, or is older than 0.3.0");
    } else if (gf_text_take(&reply, "-")) {
        reply = gf_text_cut(&reply, '\r');
        (void)gf_courier_fail(dialog->courier, "the other site says: %.*s", (int)reply.size,
                              reply.data);
    } else {
        return reply;
    }
    hang_up(dialog); /* the next attempt may have another password, or reach another node */
    return GF_BYTES("");
}

static bool connection_open(struct gf_site_dialog *dialog)
{
    struct gf_worker *worker = dialog->courier->worker;
    const struct gf_settings *settings = &worker->settings;
    const struct gf_source_address *address = &dialog->site->address;

    hang_up(dialog);
    gf_outbound_init(&dialog->outbound, worker, &routines_of(dialog)->wake);
    dialog->outbound.needs_tls = dialog->site->needs_tls;
    gf_outbound_open_stored(&dialog->outbound, address);
    if (!settings->masterauth[0])
        return true;
    gf_courier_add(dialog->courier,
                   GF_WORDS(GF_BYTES("AUTH"),
                            gf_bytes_of(settings->masteruser[0] ? settings->masteruser : "default"),
                            gf_bytes_of(settings->masterauth)));
    return reply_ask(dialog).size > 0;
}

/* ---- facts ----------------------------------------------------------------------------------- */

static void hello_add(struct gf_site_dialog *dialog, uint64_t link, uint64_t beat, bool steps)
{
    const struct gf_bytes words[] = {GF_BYTES("SITE.HELLO"), dialog->site->home, GF_WORD_OF(link),
                                     GF_WORD_OF(beat), GF_BYTES("STEP")};

    gf_courier_add(dialog->courier, words, GF_COUNT(words) - !steps);
}

static bool facts_parse(struct gf_courier *courier, struct gf_bytes reply,
                        struct gf_site_facts *ret_facts)
{
    struct gf_bytes rest = gf_resp_body(reply), host;

    for (uint32_t i = 0; i < GF_FACTS_COUNT; i++)
        ret_facts->of[i] = (uint64_t)gf_resp_number(gf_resp_next(&rest)) & INT64_MAX;
    host = gf_resp_next_text(&rest);
    ret_facts->address = gf_source_address_of(host, gf_resp_number(gf_resp_next(&rest)));
    ret_facts->needs_tls = gf_resp_number(gf_resp_next(&rest)) == 1;
    if (gf_resp_count(reply) <= GF_FACT_IS_COPIED || ret_facts->of[GF_FACT_VERSION] == 0)
        return gf_courier_fail(courier, "the other server does not answer like a site");
    return true;
}

/* A site that heard its own beat would take it for the other's, and that one for restored. */
static bool peer_check(struct gf_site_dialog *dialog)
{
    struct gf_site_facts peer;

    hello_add(dialog, 0, 0, false);
    if (!facts_parse(dialog->courier, reply_ask(dialog), &peer))
        return false;
    if (peer.of[GF_FACT_LINK] == dialog->site->number &&
        peer.of[GF_FACT_SIDE] == dialog->site->side)
        return gf_courier_fail(dialog->courier,
                               "the address leads to this site, or to a copy of it");
    return true;
}

bool gf_site_dialog_ask(struct gf_site_dialog *dialog, uint64_t beat,
                        struct gf_site_facts *ret_facts)
{
    struct gf_core *core = dialog->courier->worker->core;
    uint64_t asked_ms, time_ms;

    if (dialog->outbound.state != GF_OUTBOUND_OPEN &&
        !(connection_open(dialog) && peer_check(dialog))) {
        hang_up(dialog);
        return false;
    }
    asked_ms = gf_core_now_ms(core);
    hello_add(dialog, dialog->site->number, beat, false);
    if (!facts_parse(dialog->courier, reply_ask(dialog), ret_facts))
        return false;
    time_ms = ret_facts->of[GF_FACT_TIME_MS];
    if (time_ms + SKEW_MS_MAX < asked_ms || time_ms > gf_core_now_ms(core) + SKEW_MS_MAX)
        return gf_courier_fail(dialog->courier,
                               "the clocks of the sites differ by %.0f s, and may differ by 10",
                               fabs((double)time_ms - (double)asked_ms) / 1000);
    return true;
}

bool gf_site_dialog_ask_own(struct gf_site_dialog *dialog, struct gf_site_facts *ret_facts)
{
    struct gf_bytes replies;

    hello_add(dialog, 0, 0, false);
    replies = gf_courier_run(dialog->courier);
    return facts_parse(dialog->courier, gf_courier_next(dialog->courier, &replies), ret_facts);
}

void gf_site_dialog_add_beat(struct gf_site_dialog *dialog, uint64_t seen, bool steps)
{
    hello_add(dialog, dialog->site->number, seen, steps);
}

uint64_t gf_site_dialog_next_beat(struct gf_site_dialog *dialog, struct gf_bytes *replies)
{
    struct gf_site_facts facts;

    if (!facts_parse(dialog->courier, gf_courier_next(dialog->courier, replies), &facts))
        return 0;
    if (facts.of[GF_FACT_LINK] == dialog->site->number)
        return facts.of[GF_FACT_BEAT];
    (void)gf_courier_fail(dialog->courier, "a site has been unlinked");
    return 0;
}

/* ---- changes at this site -------------------------------------------------------------------- */

static bool own_run(struct gf_courier *courier)
{
    struct gf_bytes replies = gf_courier_run(courier);

    return gf_courier_next(courier, &replies).size > 0;
}

bool gf_site_dialog_note(struct gf_site_dialog *dialog, enum gf_site_fact fact, uint64_t value)
{
    gf_courier_add(dialog->courier,
                   GF_WORDS(GF_BYTES("HINTS"), GF_BYTES("NOTE"), dialog->site->home,
                            GF_WORD_OF(dialog->site->number), GF_WORD_OF(fact), GF_WORD_OF(value)));
    return own_run(dialog->courier);
}

void gf_site_dialog_add_link(struct gf_courier *courier, const struct gf_destination *site,
                             const struct gf_bytes *front, uint32_t count)
{
    struct gf_site_words words;

    gf_destination_spell_site(site, &words);
    gf_resp_put_header(&courier->commands, '*', count + words.count);
    for (uint32_t i = 0; i < count + words.count; i++)
        gf_resp_put_word(&courier->commands, i < count ? front[i] : words.all[i - count]);
    courier->commands_count++;
}

bool gf_site_dialog_amend(struct gf_site_dialog *dialog, const struct gf_destination *site)
{
    gf_site_dialog_add_link(dialog->courier, site,
                            GF_WORDS(GF_BYTES("SITE._AMEND"), GF_WORD_OF(dialog->site->hash)));
    return own_run(dialog->courier);
}
