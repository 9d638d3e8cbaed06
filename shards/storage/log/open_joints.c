/* Tracks a leader's joints from their parts to their committed DONEs. See open_joints.h. */
#include "shards/storage/log/open_joints.h"

#include <string.h>

#include "core/alloc.h"
#include "core/assert.h"
#include "shards/server.h"
#include "shards/storage/log/draft.h"
#include "shards/storage/log/joint_commit.h"
#include "shards/storage/log/record.h"
#include "shards/storage/log/replay_joint.h"
#include "shards/worker.h"

/* This core's share of one joint. */
struct share {
    struct gf_link link;
    uint64_t number;
    const struct gf_joint *joint;         /* while it is undecided */
    const struct gf_staged_entry *staged; /* ... its parts here    */
    uint64_t position;                    /* of its parts; afterwards, of its DONEs */
    uint64_t serial;                      /* gf_open_joints_mark when it began */
};

struct gf_open_joints {
    struct gf_list undecided; /* share.link, oldest first; owned */
    struct gf_list decided;   /* the same                        */
    struct gf_settle settle;  /* waits for the first of `decided` */
    uint64_t next_serial;
    /* By partition: no reader of its log remembers a lower outcome. 0: there may be those of
     * earlier leaders. */
    uint64_t floors[];
};

static struct share *share_of(struct gf_link *link)
{
    return gf_container(link, struct share, link);
}

/* Of two numbers, where 0 stands for none. */
static uint64_t lower(uint64_t a, uint64_t b)
{
    return a == 0 || (b != 0 && b < a) ? b : a;
}

static uint64_t lowest_in(const struct gf_list *shares)
{
    uint64_t lowest = 0;

    for (struct gf_link *link = gf_list_peek_front(shares); link; link = gf_list_next(shares, link))
        lowest = lower(lowest, share_of(link)->number);
    return lowest;
}

/* Lower outcomes matter no more. 0: joints come from all nodes, so only waves tell that.
 * UINT64_MAX: no joint is open. */
static uint64_t floor_find(const struct gf_worker *worker)
{
    const struct gf_server *server = worker->server;
    uint64_t lowest = UINT64_MAX;

    if (worker->layout.mixes_leaders)
        return 0;
    for (uint16_t core = 0; core < server->cores_count; core++)
        lowest = lower(lowest, atomic_load(&server->workers[core].record.lowest_open));
    return lowest;
}

/* Drops the shares whose DONEs are committed, and waits for the next one. */
static void shares_close(struct gf_worker *worker, struct gf_settle *settle)
{
    struct gf_open_joints *open = gf_container(settle, struct gf_open_joints, settle);
    struct gf_link *link;

    while ((link = gf_list_peek_front(&open->decided))) {
        settle->position = share_of(link)->position;
        if (gf_durable_wait(worker, settle))
            break;
        gf_list_remove(link);
        gf_free(GF_MEMORY_LOG, share_of(link));
    }
    atomic_store(&worker->record.lowest_open,
                 lower(lowest_in(&open->undecided), lowest_in(&open->decided)));
}

uint64_t gf_open_joints_number(struct gf_worker *worker)
{
    return atomic_fetch_add(&worker->server->next_joint, 1);
}

void gf_open_joints_add(struct gf_worker *worker, const struct gf_joint *joint,
                        const struct gf_staged_entry *staged)
{
    struct gf_record *record = &worker->record;
    struct share *share = gf_alloc(GF_MEMORY_LOG, sizeof(*share));
    uint64_t lowest = atomic_load(&record->lowest_open);

    *share = (struct share){.number = joint->number,
                            .joint = joint,
                            .staged = staged,
                            .serial = record->open_joints->next_serial++};
    gf_list_push_back(&record->open_joints->undecided, &share->link);
    if (lower(lowest, joint->number) != lowest)
        atomic_store(&record->lowest_open, joint->number);
}

void gf_open_joints_appended(struct gf_worker *worker)
{
    share_of(worker->record.open_joints->undecided.head.prev)->position =
        gf_durable_written(worker);
}

static void partition_decide(struct gf_worker *worker, uint16_t partition,
                             const struct gf_joint *joint, uint64_t floor)
{
    struct gf_outcomes *outcomes = gf_replay_outcomes(&worker->replay, partition);
    uint64_t *floors = worker->record.open_joints->floors;

    GF_ASSERT(floor <= joint->number);
    if (floor > floors[partition]) {
        gf_outcomes_forget(outcomes, floor);
        gf_record_outcome(worker, partition, GF_ENTRY_FORGET, floor);
    }
    floors[partition] = floor;
    if (!joint->is_aborted)
        gf_outcomes_add(outcomes, joint->number);
    gf_record_outcome(worker, partition, joint->is_aborted ? GF_ENTRY_ABORT : GF_ENTRY_DONE,
                      joint->number);
}

/* Joints are decided nearly in order, so the search is short. */
static struct share *share_find(const struct gf_list *shares, uint64_t number)
{
    struct gf_link *link = gf_list_peek_front(shares);

    while (link && share_of(link)->number != number)
        link = gf_list_next(shares, link);
    GF_ASSERT(link != NULL);
    return share_of(link);
}

void gf_open_joints_decide(struct gf_worker *worker, const struct gf_joint *joint)
{
    struct gf_open_joints *open = worker->record.open_joints;
    struct share *share = share_find(&open->undecided, joint->number);
    uint64_t floor = floor_find(worker);

    for (const struct gf_staged_entry *entry = share->staged; entry; entry = entry->next) {
        partition_decide(worker, entry->partition, joint, floor);
        if (joint->is_aborted)
            gf_draft_discard_all(worker, entry);
    }
    gf_list_remove(&share->link);
    *share = (struct share){
        .number = joint->number, .position = gf_durable_written(worker), .serial = share->serial};
    gf_list_push_back(&open->decided, &share->link);
    if (gf_link_is_free(&open->settle.link))
        shares_close(worker, &open->settle);
}

/* A follower adds restated outcomes to those that it has. If it restated them all as the next
 * leader, they would double with each rewrite that follows a change of leader. */
static void outcomes_thin(struct gf_outcomes *outcomes)
{
    uint64_t *young = outcomes->numbers + outcomes->old_count;
    uint32_t young_count = gf_joint_numbers_sort(young, outcomes->count - outcomes->old_count);

    outcomes->old_count = gf_joint_numbers_sort(outcomes->numbers, outcomes->old_count);
    memmove(outcomes->numbers + outcomes->old_count, young, young_count * sizeof(*young));
    outcomes->count = outcomes->old_count + young_count;
}

void gf_open_joints_restate(struct gf_worker *worker, uint16_t partition)
{
    struct gf_open_joints *open = worker->record.open_joints;
    struct gf_outcomes *outcomes = gf_replay_outcomes(&worker->replay, partition);
    uint64_t floor = floor_find(worker);

    if (outcomes->count > 0)
        outcomes_thin(outcomes);
    for (uint32_t i = 0; i < outcomes->count; i++) {
        if (outcomes->numbers[i] >= floor)
            gf_record_outcome(worker, partition, GF_ENTRY_DONE, outcomes->numbers[i]);
    }
    for (struct gf_link *link = gf_list_peek_front(&open->undecided); link;
         link = gf_list_next(&open->undecided, link)) {
        const struct share *share = share_of(link);

        for (const struct gf_staged_entry *entry = share->staged; entry; entry = entry->next) {
            if (entry->partition == partition)
                gf_record_part(worker, entry, share->joint);
        }
    }
}

uint64_t gf_open_joints_position(const struct gf_worker *worker, uint16_t partition,
                                 uint64_t number)
{
    const struct gf_list *shares = &worker->record.open_joints->undecided;

    for (struct gf_link *link = gf_list_peek_front(shares); link;
         link = gf_list_next(shares, link)) {
        const struct share *share = share_of(link);

        for (const struct gf_staged_entry *entry = share->staged; entry && share->number == number;
             entry = entry->next) {
            if (entry->partition == partition)
                return share->position;
        }
    }
    return 0;
}

uint64_t gf_open_joints_mark(const struct gf_worker *worker)
{
    return worker->record.open_joints->next_serial;
}

static bool has_earlier(const struct gf_list *shares, uint64_t mark)
{
    for (struct gf_link *link = gf_list_peek_front(shares); link;
         link = gf_list_next(shares, link)) {
        if (share_of(link)->serial < mark)
            return true;
    }
    return false;
}

bool gf_open_joints_are_closed(const struct gf_worker *worker, uint64_t mark)
{
    const struct gf_open_joints *open = worker->record.open_joints;

    return !has_earlier(&open->undecided, mark) && !has_earlier(&open->decided, mark);
}

void gf_open_joints_start(struct gf_worker *worker)
{
    size_t size = worker->server->router.partitions_count * sizeof(uint64_t);
    struct gf_open_joints *open = gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*open) + size);
    uint64_t unset = 0;

    /* A random start keeps the numbers of different processes apart. They never wrap to 0. */
    atomic_compare_exchange_strong(&worker->server->next_joint, &unset,
                                   gf_worker_seed(worker) / 2 + 1);
    gf_list_init(&open->undecided);
    gf_list_init(&open->decided);
    open->settle.done = shares_close;
    worker->record.open_joints = open;
    atomic_store(&worker->record.lowest_open, 0);
}

void gf_open_joints_stop(struct gf_worker *worker)
{
    struct gf_open_joints *open = worker->record.open_joints;
    struct gf_link *link;

    gf_durable_cancel(&open->settle);
    gf_list_splice_back(&open->decided, &open->undecided);
    while ((link = gf_list_pop_front(&open->decided)))
        gf_free(GF_MEMORY_LOG, share_of(link));
    gf_free(GF_MEMORY_OTHER, open);
    worker->record.open_joints = NULL;
}
