/* The second half of the answerer's handshake. See welcome.h. */
#include "shards/cluster/peers/welcome.h"

#include "shards/cluster/peers/card.h"
#include "shards/cluster/peers/carrier.h"
#include "shards/cluster/peers/line.h"
#include "shards/cluster/peers/links.h"
#include "shards/cluster/peers/twins.h"
#include "shards/cluster/peers/wire.h"
#include "shards/storage/log/fanout.h"
#include "shards/worker.h"

/* A visit on its way to another core. */
struct transfer {
    struct gf_fanout fanout;
    struct gf_visit visit;
    uint16_t core;
    bool is_taken;
};

static void put_answer(const struct gf_peers *peers, const struct gf_visit *visit,
                       enum gf_refusal refusal, struct gf_chain *out)
{
    struct gf_card card;

    gf_card_init(&card, peers, visit->socket.handle);
    card.refusal = refusal;
    gf_card_put(out, GF_FRAME_ANSWER, &card, visit->key, &visit->opening.nonces);
}

static void refuse(struct gf_peers *peers, const struct gf_visit *visit, enum gf_refusal refusal)
{
    const struct gf_membership *other = &visit->card.membership;
    struct gf_wire *wire = gf_wire_open(peers, visit->socket);
    char text[GF_PEER_WHY_MAX];

    if (gf_refusal_lasts(refusal))
        gf_incident_log(peers->worker, GF_INCIDENT_REFUSED, "cluster: %s at %s is refused: %s",
                        other->list.seats[other->charter.seat].text, visit->ip,
                        gf_card_explain(&visit->card, refusal, text));
    if (refusal == GF_REFUSAL_OTHER_CLUSTER && peers->links)
        gf_links_note_rival(peers->links, &visit->card);
    gf_twins_hear_call(peers, visit);
    put_answer(peers, visit, refusal, gf_wire_out(wire));
    gf_wire_finish(wire);
}

static enum gf_refusal line_judge(const struct gf_links *links, const struct gf_card *card)
{
    const struct gf_peer *peer = &links->seats[card->membership.charter.seat];
    bool has_link = peer->wire && peer->token == card->intent.token;

    return peer->line.beacon && has_link ? GF_REFUSAL_NONE : GF_REFUSAL_NOT_NOW;
}

static enum gf_refusal purpose_judge(const struct gf_peers *peers, const struct gf_card *card)
{
    if (card->intent.purpose == GF_PURPOSE_LINK)
        return gf_links_judge(peers->links, card);
    if (card->intent.purpose == GF_PURPOSE_LINE)
        return line_judge(peers->links, card);
    if (card->intent.purpose == GF_PURPOSE_RELAY)
        return peers->accept_seat ? GF_REFUSAL_NONE : GF_REFUSAL_NOT_NOW;
    return gf_carriers_judge(peers, card);
}

static void welcome_here(struct gf_peers *peers, const struct gf_visit *visit)
{
    const struct gf_card *card = &visit->card;
    enum gf_refusal refusal = gf_card_judge(card, peers);
    struct gf_wire *wire;

    if (refusal == GF_REFUSAL_NONE)
        refusal = purpose_judge(peers, card);
    if (refusal != GF_REFUSAL_NONE) {
        refuse(peers, visit, refusal);
        return;
    }
    wire = gf_wire_open(peers, visit->socket);
    put_answer(peers, visit, GF_REFUSAL_NONE, gf_wire_out(wire));
    if (card->intent.purpose == GF_PURPOSE_LINK)
        gf_links_accept(peers->links, card, wire);
    else if (card->intent.purpose == GF_PURPOSE_LINE)
        gf_line_connect(&peers->links->seats[card->membership.charter.seat].line, wire);
    else if (card->intent.purpose == GF_PURPOSE_RELAY)
        peers->accept_seat(peers->worker, wire, card->membership.charter.seat);
    else
        gf_carriers_accept(peers, card, wire);
}

static void transfer_arrive(struct gf_worker *worker, struct gf_fanout *fanout)
{
    struct transfer *transfer = gf_container(fanout, struct transfer, fanout);

    if (worker->core->id != transfer->core || worker->peers->has_left)
        return;
    transfer->is_taken = true;
    if (transfer->visit.is_relay)
        gf_greeting_answer(worker->peers, &transfer->visit);
    else
        welcome_here(worker->peers, &transfer->visit);
}

static void transfer_done(struct gf_worker *worker, struct gf_fanout *fanout)
{
    struct transfer *transfer = gf_container(fanout, struct transfer, fanout);

    if (!transfer->is_taken)
        gf_wire_close(gf_wire_open(worker->peers, transfer->visit.socket));
    worker->peers->busy_count--;
    gf_free(GF_MEMORY_OTHER, transfer);
}

static void transfer_start(struct gf_peers *peers, const struct gf_visit *visit, uint16_t core)
{
    struct transfer *transfer = gf_alloc(GF_MEMORY_OTHER, sizeof(*transfer));

    *transfer = (struct transfer){
        .fanout = {.on_core = transfer_arrive, .done = transfer_done},
        .visit = *visit,
        .core = core,
    };
    peers->busy_count++;
    gf_fanout_start(peers->worker, &transfer->fanout);
}

static void welcome_card(struct gf_peers *peers, const struct gf_visit *visit)
{
    const struct gf_intent *intent = &visit->card.intent;
    enum gf_refusal refusal = gf_card_judge(&visit->card, peers);
    uint16_t core = intent->purpose == GF_PURPOSE_LANE ? intent->core : 0;

    if (intent->purpose == GF_PURPOSE_RELAY)
        core = intent->core % peers->core->count;
    if (refusal == GF_REFUSAL_OTHER_CLUSTER && peers->core->id != 0)
        transfer_start(peers, visit, 0); /* it may come from a rival */
    else if (refusal != GF_REFUSAL_NONE)
        refuse(peers, visit, refusal);
    else if (intent->seat != peers->charter->seat)
        refuse(peers, visit, GF_REFUSAL_OTHER_SEAT);
    else if (intent->purpose == GF_PURPOSE_RETIRED)
        refuse(peers, visit, GF_REFUSAL_OTHER_VERSION);
    else if (core == peers->core->id)
        welcome_here(peers, visit);
    else
        transfer_start(peers, visit, core);
}

void gf_welcome(struct gf_peers *peers, const struct gf_visit *visit)
{
    if (visit->is_relay)
        transfer_start(peers, visit, visit->greeting.core % peers->core->count);
    else
        welcome_card(peers, visit);
}
