/* Asks one partition after the other. See inquiry.h. */
#include "shards/cluster/ownership/inquiry.h"

#include "core/alloc.h"
#include "shards/base/placement/directory.h"
#include "shards/cluster/transport/circuit.h"
#include "shards/cluster/transport/relay.h"
#include "shards/cluster/transport/resp.h"
#include "shards/worker.h"

#define REST_PART 100u   /* of an election timeout, after a question without an answer */
#define LONG_TIMEOUTS 6u /* election timeouts; a failover takes fewer */

struct gf_inquiry {
    struct gf_worker *worker;
    uint64_t number;
    uint64_t since_ns;
    void (*done)(void *owner, bool counts);
    void *owner;
    struct gf_circuit *circuit; /* of the question under way; or NULL */
    struct gf_timer timer;      /* until the next question, or until that one is given up */
    enum gf_evidence evidence;  /* of the last question */
    uint32_t asked;             /* its place in `partitions` */
    uint32_t count;
    uint16_t partitions[]; /* that are not known to have a part */
};

static void question_end(struct gf_inquiry *inquiry, enum gf_evidence evidence)
{
    uint64_t rest_ns = gf_directory_timeouts_ns(inquiry->worker, 1) / REST_PART;

    inquiry->circuit = NULL;
    inquiry->evidence = evidence;
    gf_timer_start(inquiry->worker->core, &inquiry->timer,
                   evidence == GF_EVIDENCE_LATER ? rest_ns : 0);
}

static void question_answered(void *owner, struct gf_bytes reply)
{
    struct gf_inquiry *inquiry = owner;
    int64_t number = gf_resp_is(reply, ':') ? gf_resp_number(reply) : -1;

    question_end(inquiry, number >= 0 && number < GF_EVIDENCE_LATER ? (enum gf_evidence)number
                                                                    : GF_EVIDENCE_LATER);
}

static void question_send(struct gf_inquiry *inquiry)
{
    struct gf_worker *worker = inquiry->worker;
    const struct gf_cluster_map *map = &worker->directory->map;
    uint16_t partition = inquiry->partitions[inquiry->asked];
    uint16_t node =
        partition < map->partitions_count ? map->partitions[partition].owner : GF_NO_NODE;

    question_end(inquiry, GF_EVIDENCE_LATER);
    if (node == GF_NO_NODE || gf_relay_is_resting(gf_relay_to(worker, node)))
        return;
    inquiry->circuit = gf_circuit_ask(gf_relay_to(worker, node), &(struct gf_circuit_terms){0},
                                      question_answered, inquiry);
    gf_resp_put_request(
        gf_circuit_out(inquiry->circuit),
        GF_WORDS(GF_BYTES("@part"), GF_WORD_OF(partition), GF_WORD_OF(inquiry->number)));
    gf_timer_start(worker->core, &inquiry->timer,
                   gf_directory_timeouts_ns(worker, GF_LEASE_TIMEOUTS));
}

static void timer_fired(struct gf_timer *timer)
{
    struct gf_inquiry *inquiry = gf_container(timer, struct gf_inquiry, timer);

    gf_circuit_close(inquiry->circuit);
    inquiry->circuit = NULL;
    if (inquiry->evidence == GF_EVIDENCE_PART)
        inquiry->partitions[inquiry->asked] = inquiry->partitions[--inquiry->count];
    if (inquiry->count == 0 || inquiry->evidence == GF_EVIDENCE_NONE ||
        inquiry->evidence == GF_EVIDENCE_DONE) {
        inquiry->done(inquiry->owner, inquiry->evidence != GF_EVIDENCE_NONE);
        return;
    }
    inquiry->asked = (inquiry->asked + 1) % inquiry->count;
    question_send(inquiry);
}

struct gf_inquiry *gf_inquiry_start(struct gf_worker *worker, uint64_t number,
                                    const uint16_t *partitions, uint32_t count,
                                    void (*done)(void *owner, bool counts), void *owner)
{
    size_t size = count * sizeof(*partitions);
    struct gf_inquiry *inquiry = gf_alloc(GF_MEMORY_OTHER, sizeof(*inquiry) + size);

    *inquiry = (struct gf_inquiry){.worker = worker,
                                   .number = number,
                                   .since_ns = worker->core->now_ns,
                                   .done = done,
                                   .owner = owner,
                                   .timer.fired = timer_fired,
                                   .evidence = GF_EVIDENCE_LATER,
                                   .count = count};
    memcpy(inquiry->partitions, partitions, size);
    gf_timer_start(worker->core, &inquiry->timer, 0);
    return inquiry;
}

bool gf_inquiry_is_long(const struct gf_inquiry *inquiry)
{
    return inquiry->worker->core->now_ns >
           inquiry->since_ns + gf_directory_timeouts_ns(inquiry->worker, LONG_TIMEOUTS);
}

void gf_inquiry_destroy(struct gf_inquiry *inquiry)
{
    if (!inquiry)
        return;
    gf_circuit_close(inquiry->circuit);
    gf_timer_stop(inquiry->worker->core, &inquiry->timer);
    gf_free(GF_MEMORY_OTHER, inquiry);
}
