/* A joint counts if some partition remembers its DONE, or if all its parts are there and undecided.
 * Every later leader finds the same, however few of this leader's verdicts get committed: a DONE is
 * remembered, and an ABORT only takes a part away. See verdicts.h. */
#include "shards/storage/log/verdicts.h"

#include <stdatomic.h>
#include <stdlib.h>

#include "core/alloc.h"
#include "raft/replicas.h"
#include "shards/storage/log/joint_commit.h"
#include "shards/storage/log/replay_joint.h"
#include "shards/worker.h"

/* What all cores together know of one joint. */
struct evidence {
    _Atomic uint32_t parts_count; /* that are undecided */
    _Atomic bool is_done;
};

/* The joints of which one core has undecided parts. */
struct listing {
    uint64_t *numbers;         /* ascending, each once; owned */
    struct evidence *evidence; /* for each of them; owned     */
    size_t count;
};

struct gf_verdicts {
    uint16_t cores_count;
    struct listing listings[]; /* by core */
};

/* NULL: that joint is not listed. */
static struct evidence *evidence_of(const struct listing *listing, uint64_t number)
{
    const uint64_t *found;

    if (listing->count == 0)
        return NULL;
    found =
        bsearch(&number, listing->numbers, listing->count, sizeof(number), gf_joint_number_compare);
    return found ? &listing->evidence[found - listing->numbers] : NULL;
}

/* This core's undecided parts, one after the other. NULL stands before the first and after the
 * last. */
static const struct gf_aside *part_next(const struct gf_worker *worker, const struct gf_aside *part)
{
    const struct gf_list *parts = &worker->replay.aside;
    struct gf_link *link = part ? gf_list_next(parts, &part->link) : gf_list_peek_front(parts);

    return link ? gf_container(link, struct gf_aside, link) : NULL;
}

bool gf_verdicts_are_needed(const struct gf_worker *worker)
{
    return !gf_list_empty(&worker->replay.aside);
}

struct gf_verdicts *gf_verdicts_create(uint16_t cores_count)
{
    struct gf_verdicts *verdicts =
        gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*verdicts) + cores_count * sizeof(struct listing));

    verdicts->cores_count = cores_count;
    return verdicts;
}

void gf_verdicts_destroy(struct gf_verdicts *verdicts)
{
    for (uint16_t core = 0; verdicts && core < verdicts->cores_count; core++) {
        gf_free(GF_MEMORY_OTHER, verdicts->listings[core].numbers);
        gf_free(GF_MEMORY_OTHER, verdicts->listings[core].evidence);
    }
    gf_free(GF_MEMORY_OTHER, verdicts);
}

void gf_verdicts_list(struct gf_worker *worker, struct gf_verdicts *verdicts)
{
    struct listing *listing = &verdicts->listings[worker->core->id];
    const struct gf_aside *part = NULL;
    size_t count = 0;

    while ((part = part_next(worker, part)))
        count++;
    if (count == 0)
        return;
    listing->numbers = gf_alloc(GF_MEMORY_OTHER, count * sizeof(*listing->numbers));
    for (size_t i = 0; (part = part_next(worker, part)); i++)
        listing->numbers[i] = part->number;
    listing->count = gf_joint_numbers_sort(listing->numbers, (uint32_t)count);
    listing->evidence = gf_alloc_zero(GF_MEMORY_OTHER, listing->count * sizeof(*listing->evidence));
}

static void listing_testify(struct gf_worker *worker, const struct listing *listing)
{
    const struct gf_aside *part = NULL;
    struct evidence *evidence;

    while ((part = part_next(worker, part))) {
        if ((evidence = evidence_of(listing, part->number)))
            atomic_fetch_add(&evidence->parts_count, 1);
    }
    for (uint32_t i = 0; i < worker->owned_count; i++) {
        const struct gf_outcomes *outcomes = gf_replay_outcomes(&worker->replay, worker->owned[i]);

        for (uint32_t k = 0; k < outcomes->count; k++) {
            if ((evidence = evidence_of(listing, outcomes->numbers[k])))
                atomic_store(&evidence->is_done, true);
        }
    }
}

void gf_verdicts_testify(struct gf_worker *worker, struct gf_verdicts *verdicts)
{
    for (uint16_t core = 0; core < verdicts->cores_count; core++)
        listing_testify(worker, &verdicts->listings[core]);
}

void gf_verdicts_write(const struct gf_worker *worker, const struct gf_verdicts *verdicts,
                       struct gf_buf *entries)
{
    const struct gf_aside *part = NULL;
    struct gf_entry_state state = {0};

    while ((part = part_next(worker, part))) {
        struct evidence *evidence =
            evidence_of(&verdicts->listings[worker->core->id], part->number);
        bool counts;

        if (!evidence)
            continue; /* another node has led since the list was made */
        counts = atomic_load(&evidence->is_done) ||
                 atomic_load(&evidence->parts_count) == part->partitions_count;
        gf_entry_add_outcome(&entries[part->partition], &state,
                             counts ? GF_ENTRY_DONE : GF_ENTRY_ABORT, part->number);
    }
}

void gf_verdicts_propose(struct gf_worker *worker, struct gf_verdicts *verdicts)
{
    struct gf_buf *entries =
        gf_alloc_zero(GF_MEMORY_OTHER, worker->replay.logs_count * sizeof(*entries));

    gf_verdicts_write(worker, verdicts, entries);
    for (uint32_t i = 0; i < worker->owned_count; i++) {
        struct gf_buf *entry = &entries[worker->owned[i]];

        if (entry->size > 0)
            gf_replicas_propose(worker->durable.replicas, worker->owned[i],
                                (struct gf_bytes){.data = entry->data, .size = entry->size});
        gf_buf_deinit(entry);
    }
    gf_free(GF_MEMORY_OTHER, entries);
}
