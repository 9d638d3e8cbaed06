/* The leader counts the opinions of a partition's copies. See dispute.h. */
#include "shards/storage/log/dispute.h"

#include "core/alloc.h"
#include "core/assert.h"
#include "core/log.h"
#include "raft/refresh.h"
#include "shards/server.h"
#include "shards/storage/log/repair.h"
#include "shards/storage/log/scrub.h"
#include "shards/worker.h"

/* In election timeouts, from the last step of a pass: */
#define VOTING_TIMEOUTS 4u    /* for the opinions */
#define RECENT_TIMEOUTS 10u   /* in which a complaint may be about that pass */
#define REBUILD_TIMEOUTS 300u /* for a dissenter to read its log; all logs grow meanwhile */

#define SUPPLIES_MAX 8u /* passes for copies that lack keys: new entries may keep failing */

enum state {
    CALM,     /* nobody complains */
    VOTING,   /* opinions are missing */
    TIED,     /* there is no majority: the dissenters read their logs */
    UPHELD,   /* the leader's data counts, until the complaints end or the next pass begins */
    DOUBTED,  /* they still differ: the leader is to read its own */
    OUTVOTED, /* the data of `winner` counts */
};

/* Of one partition, while it is served. */
struct dispute {
    enum state state;
    uint32_t pass;    /* the latest one; or 0 */
    bool is_complete; /* that pass */
    bool is_rebuilt;  /* the leader's data, for this dispute */
    uint32_t excused; /* seats (bits) whose complaints cannot be about a digest */
    uint32_t winner;  /* a deviation */
    uint64_t step_ns; /* of the last step of the pass, or the dispute's beginning */
    uint64_t told_ns; /* when the verdict was last logged; or 0 */

    uint64_t wish;           /* of all copies together; or 0 */
    uint64_t supplied;       /* ... when the pass began */
    uint32_t supplies_count; /* passes that began with a wish */
};

/* Of one core. */
struct gf_disputes {
    bool has_any;     /* that is not CALM */
    bool has_open;    /* ... nor UPHELD */
    uint64_t step_ns; /* of the last step of any pass */
    struct dispute partitions[];
};

static bool is_past(const struct gf_worker *worker, uint64_t since_ns, uint32_t timeouts)
{
    return worker->core->now_ns >=
           since_ns + timeouts * worker->settings.cluster_election_timeout * 1000000u;
}

/* ---- counting -------------------------------------------------------------------------------- */

static struct gf_refresh_hearing hearing_of(const struct gf_worker *worker, uint16_t partition)
{
    return gf_refresh_hear(worker->durable.replicas, partition, gf_view_witnesses(&worker->view));
}

/* The voters that have found the same. */
static uint32_t backers_count(const struct gf_refresh_hearing *hearing, struct gf_opinion opinion)
{
    uint32_t count = 0;

    for (uint32_t seat = 0; seat < GF_COUNT(hearing->opinions) && opinion.pass != 0; seat++) {
        struct gf_opinion other = gf_opinion_unpack(hearing->opinions[seat]);

        count += (hearing->voters >> seat & 1) && other.pass == opinion.pass &&
                 other.is_complete == opinion.is_complete && other.deviation == opinion.deviation;
    }
    return count;
}

/* A sole voter is no majority against the learner that it is filling. */
static bool is_majority(const struct gf_refresh_hearing *hearing, uint32_t count)
{
    return count > 1 && count > hearing->voters_count / 2;
}

struct tally {
    uint32_t winner;     /* the deviation of a majority; or 0 */
    bool lacks_opinion;  /* one may still come */
    bool has_dissent;    /* some follower differs, or may */
    bool awaits_rebuild; /* ... and is going to ask its log */
};

static void tally_add(struct tally *tally, const struct dispute *it,
                      const struct gf_refresh_hearing *hearing, uint32_t seat)
{
    struct gf_opinion opinion = gf_opinion_unpack(hearing->opinions[seat]);
    bool has_voted = gf_opinion_covers(opinion, it->pass);
    bool complains = hearing->complainers >> seat & 1;

    if (has_voted && opinion.deviation != 0 &&
        is_majority(hearing, backers_count(hearing, opinion)))
        tally->winner = opinion.deviation;
    if (opinion.stance >= GF_STANCE_DISSENTS) {
        tally->has_dissent = true;
        tally->lacks_opinion |= !has_voted || !complains;
        tally->awaits_rebuild |= complains && opinion.stance == GF_STANCE_DISSENTS;
    } else if (opinion.wish != 0 && complains) {
        tally->lacks_opinion = true;
    } else if (!has_voted && !complains) {
        tally->lacks_opinion |= (hearing->connected & hearing->voters) >> seat & 1;
    } else if (hearing->opinions[seat] == 0) { /* it may run release 0.3.0 */
        tally->lacks_opinion = true;
        tally->has_dissent |= !(it->excused >> seat & 1);
    }
}

/* A pass may wait for those of other partitions. On a full disk it never comes. */
static enum state state_next(const struct gf_worker *worker, const struct dispute *it,
                             const struct gf_refresh_hearing *hearing, const struct tally *tally)
{
    struct gf_opinion own = {.pass = it->pass, .is_complete = true};
    bool is_over =
        is_past(worker, it->step_ns, VOTING_TIMEOUTS) &&
        (it->is_complete || is_past(worker, worker->apply.disputes->step_ns, VOTING_TIMEOUTS));

    if (is_majority(hearing, 1 + backers_count(hearing, own)))
        return UPHELD;
    if (tally->winner != 0)
        return OUTVOTED;
    if (tally->lacks_opinion && !is_over)
        return it->state == TIED ? TIED : VOTING;
    if (tally->awaits_rebuild && !is_past(worker, it->step_ns, REBUILD_TIMEOUTS))
        return TIED;
    return tally->has_dissent && !it->is_rebuilt ? DOUBTED : UPHELD;
}

bool gf_dispute_is_won(const struct gf_worker *worker, uint16_t partition, struct gf_opinion own)
{
    struct gf_refresh_hearing hearing = hearing_of(worker, partition);

    return own.deviation != 0 && is_majority(&hearing, 1 + backers_count(&hearing, own));
}

/* ---- each tick ------------------------------------------------------------------------------- */

static void state_enter(struct gf_worker *worker, uint16_t partition, enum state state)
{
    static const char *const news[] = {
        [TIED] = "has copies that differ, and no majority; none is replaced until they have read "
                 "their logs",
        [DOUBTED] = "has copies that still differ; this node builds its own again from its log",
        [OUTVOTED] = "is outvoted: most copies agree with each other, and not with this leader. It "
                     "hands over, and builds its own again from its log. Check this node's memory",
    };
    struct dispute *it = &worker->apply.disputes->partitions[partition];

    GF_ASSERT(it->state != CALM && it->state < DOUBTED);
    if (state != it->state && news[state])
        gf_log_line(GF_LOG_WARNING, "cluster: partition %u %s", partition, news[state]);
    it->state = state;
    if (state >= DOUBTED)
        gf_repair_doubt(worker, partition, state == OUTVOTED);
}

static void dispute_open(const struct gf_worker *worker, struct dispute *it)
{
    bool follows_pass = it->pass != 0 && !is_past(worker, it->step_ns, RECENT_TIMEOUTS);

    GF_ASSERT(it->state == CALM);
    if (!follows_pass)
        *it = (struct dispute){.is_rebuilt = it->is_rebuilt, .excused = UINT32_MAX};
    it->state = VOTING;
    it->step_ns = worker->core->now_ns;
}

/* Whether a new pass begins for the wish. A majority for the leader ends that, unless it is from a
 * pass before the wish. Otherwise the last pass has missed keys, or has not helped in time. */
static bool needs_supply(const struct gf_worker *worker, const struct dispute *it)
{
    if (it->wish == 0 || !it->is_complete || it->state >= DOUBTED ||
        it->supplies_count == SUPPLIES_MAX)
        return false;
    if (it->state == UPHELD)
        return it->supplies_count == 0;
    return !gf_wish_covers(it->supplied, it->wish) || is_past(worker, it->step_ns, VOTING_TIMEOUTS);
}

static void wishes_hear(const struct gf_worker *worker, struct dispute *it,
                        const struct gf_refresh_hearing *hearing)
{
    it->wish = 0;
    for (uint32_t seat = 0; seat < GF_COUNT(hearing->opinions); seat++) {
        uint64_t wish = gf_opinion_unpack(hearing->opinions[seat]).wish;

        if (wish != 0 && (hearing->complainers >> seat & 1))
            it->wish = it->wish != 0 ? it->wish & wish : wish;
    }
    if (!needs_supply(worker, it))
        return;
    it->state = VOTING;
    it->pass = 0;
    it->is_complete = false;
    it->step_ns = worker->core->now_ns;
}

/* Most copies cannot hold the data at all, as without a module. So the leader's is the only one. */
static void unchecked_warn(uint16_t partition, const struct gf_refresh_hearing *hearing)
{
    uint32_t count = 0;

    for (uint32_t seat = 0; seat < GF_COUNT(hearing->opinions); seat++)
        count += ((hearing->voters & hearing->complainers) >> seat & 1) &&
                 gf_opinion_unpack(hearing->opinions[seat]).stance == GF_STANCE_ABSTAINS;
    if (is_majority(hearing, count))
        gf_log_line(GF_LOG_WARNING,
                    "cluster: partition %u has no other copy to compare with, so this leader's "
                    "data counts unchecked. Keep the last backup, and check this node's memory",
                    partition);
}

/* The verdict is repeated, because a dissenter that was reading its log has not acted on it. */
static void dispute_look(struct gf_worker *worker, uint16_t partition)
{
    struct dispute *it = &worker->apply.disputes->partitions[partition];
    struct gf_refresh_hearing hearing = hearing_of(worker, partition);
    struct tally tally = {0};

    if (it->state == CALM && (hearing.complainers == 0 || !gf_repair_is_sound(worker, partition)))
        return;
    if (it->state == CALM)
        dispute_open(worker, it);
    wishes_hear(worker, it, &hearing);
    for (uint32_t seat = 0; seat < GF_COUNT(hearing.opinions); seat++)
        tally_add(&tally, it, &hearing, seat);
    if (it->state == OUTVOTED && it->wish != 0 && tally.winner == 0) {
        it->state = VOTING; /* the winners have failed at a later entry, and need this leader */
        gf_repair_take_back_doubt(worker, partition);
    }
    if (it->state < DOUBTED) {
        it->winner = tally.winner;
        state_enter(worker, partition, state_next(worker, it, &hearing, &tally));
        if (it->state == UPHELD)
            unchecked_warn(partition, &hearing);
    }
    if ((it->state == UPHELD || it->state == OUTVOTED) && tally.has_dissent &&
        (it->told_ns == 0 || is_past(worker, it->told_ns, 1)) &&
        gf_scrub_log_verdict(worker, partition, it->pass, it->winner))
        it->told_ns = worker->core->now_ns;
    if (it->state == UPHELD && hearing.complainers == 0) {
        *it = (struct dispute){0};
        gf_refresh_forget_opinions(worker->durable.replicas, partition);
    }
}

void gf_disputes_tick(struct gf_worker *worker)
{
    struct gf_disputes *disputes = worker->apply.disputes;

    if (!disputes || !worker->durable.replicas || worker->shutdown.since_ms != 0 ||
        (!disputes->has_any && !gf_refresh_has_complaints(worker->durable.replicas)))
        return;
    disputes->has_any = disputes->has_open = false;
    for (uint32_t i = 0; i < worker->owned_count; i++) {
        uint16_t id = worker->owned[i];
        struct dispute *it = &disputes->partitions[id];

        if (gf_serving_has(worker->durable.serving, id))
            dispute_look(worker, id);
        else
            *it = (struct dispute){.is_rebuilt = it->is_rebuilt};
        disputes->has_any |= it->state != CALM;
        disputes->has_open |= it->state != CALM && it->state != UPHELD;
    }
}

/* ---- for others ------------------------------------------------------------------------------ */

static void pass_begin(struct gf_worker *worker, uint16_t partition, uint32_t pass)
{
    struct dispute *it = &worker->apply.disputes->partitions[partition];
    uint32_t complainers = hearing_of(worker, partition).complainers;

    it->pass = pass;
    it->told_ns = 0;
    it->supplied = it->wish;
    it->supplies_count += it->wish != 0 && it->supplies_count < SUPPLIES_MAX;
    it->is_rebuilt &= complainers != 0 && it->state != UPHELD;
    if (it->state == UPHELD) {
        it->state = VOTING;
        it->excused = complainers;
    }
}

void gf_dispute_note_step(struct gf_worker *worker, uint16_t partition, uint64_t now_ms,
                          bool is_first, bool is_last)
{
    struct dispute *it = &worker->apply.disputes->partitions[partition];

    if (is_first)
        pass_begin(worker, partition, gf_opinion_pass_of(now_ms));
    it->is_complete = is_last && it->pass != 0;
    it->step_ns = worker->apply.disputes->step_ns = worker->core->now_ns;
}

void gf_dispute_note_rebuild(struct gf_worker *worker, uint16_t partition)
{
    worker->apply.disputes->partitions[partition] = (struct dispute){.is_rebuilt = true};
}

uint32_t gf_disputes_next_pass(const struct gf_worker *worker)
{
    for (uint32_t i = 0; worker->apply.disputes->has_open && i < worker->owned_count; i++) {
        uint16_t id = worker->owned[i];
        const struct dispute *it = &worker->apply.disputes->partitions[id];

        if ((it->state == VOTING || it->state == TIED) && !it->is_complete &&
            gf_serving_has(worker->durable.serving, id))
            return id;
    }
    return GF_NO_PARTITION;
}

uint64_t gf_dispute_wish(const struct gf_worker *worker, uint16_t partition)
{
    const struct dispute *it = &worker->apply.disputes->partitions[partition];

    return it->state == VOTING || it->state == TIED ? it->wish : 0;
}

/* A request for a copy comes right behind its complaint, so this cannot wait for a tick. */
bool gf_dispute_is_open(const struct gf_worker *worker, uint16_t partition)
{
    if (!worker->apply.disputes || !worker->durable.replicas)
        return false;
    if (worker->apply.disputes->partitions[partition].state != CALM)
        return worker->apply.disputes->partitions[partition].state != UPHELD;
    return gf_refresh_has_complaints(worker->durable.replicas) &&
           gf_repair_is_sound(worker, partition) && hearing_of(worker, partition).complainers != 0;
}

bool gf_disputes_any_open(const struct gf_worker *worker)
{
    if (!worker->apply.disputes || !worker->durable.replicas)
        return false;
    if (!worker->apply.disputes->has_open && !gf_refresh_has_complaints(worker->durable.replicas))
        return false;
    for (uint32_t i = 0; i < worker->owned_count; i++) {
        if (gf_dispute_is_open(worker, worker->owned[i]))
            return true;
    }
    return false;
}

void gf_disputes_start(struct gf_worker *worker)
{
    size_t size = worker->server->router.partitions_count * sizeof(struct dispute);

    worker->apply.disputes = gf_alloc_zero(GF_MEMORY_OTHER, sizeof(struct gf_disputes) + size);
}

void gf_disputes_stop(struct gf_worker *worker)
{
    gf_free(GF_MEMORY_OTHER, worker->apply.disputes);
    worker->apply.disputes = NULL;
}
