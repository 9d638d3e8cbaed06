/* One core's copies: it opens their log, passes the map's wishes on to their groups, and reports.
 *
 * The map says who is to lead a partition, and Raft sees to it that only one does. So the map's
 * leader need not wait for a lease before it names another owner. A node that loses a partition
 * which it serves is deposed (tenure/tenure.h). Afterwards it takes again what the map gives it.
 */
#pragma once

#include "shards/cluster/ownership/holdings.h"
#include "shards/cluster/ownership/move_out.h"
#include "shards/cluster/ownership/wave.h"
#include "shards/cluster/tenure/tenure.h"

#define GF_AGREEMENTS_MAX 16u /* in one report */

/* A partition's log has committed the members of that change, by that entry. Change 0 says the
 * opposite: the log contradicts the agreement of that entry (raft/spread.h). */
struct gf_agreement {
    uint16_t partition;
    uint64_t change;
    uint64_t index;
    uint64_t term;
};

struct gf_copies_order {
    enum gf_tenure tenure;
    bool has_new_map;
    bool gives_up;
    struct gf_pause_news news;
    struct gf_wave_news wave;
    bool *may_begin;             /* by partition; each core writes its own */
    struct gf_holding *holdings; /* the same */
};

/* Of one core, or the sum of all. */
struct gf_copies_report {
    struct gf_tenure_report tenure;
    bool is_stale;         /* the directory is an old copy */
    bool is_ending;        /* a partition that it has given up has uncommitted entries */
    bool is_behind;        /* a copy that a partition needs has not caught up */
    bool is_pending;       /* something is about to happen, so the next look should come soon */
    uint32_t loaded_count; /* of copies that are whole in memory, or have not been dropped yet */
    struct gf_pause_wish wish;
    struct gf_wave_report wave;
    uint32_t agreements_count;
    struct gf_agreement agreements[GF_AGREEMENTS_MAX];
};

void gf_copies_start(struct gf_worker *worker);
void gf_copies_leave(struct gf_worker *worker);
void gf_copies_stop(struct gf_worker *worker);

/* gf_copies_look - the directory has been renewed. */
void gf_copies_look(struct gf_worker *worker, const struct gf_copies_order *order,
                    struct gf_copies_report *report);
void gf_copies_add(struct gf_copies_report *sum, const struct gf_copies_report *core);

/* gf_copies_may_begin - the partition is ready to be served, and is not being handed over. */
bool gf_copies_may_begin(struct gf_worker *worker, uint16_t partition);

/* For INFO, of one core. All are 0 without copies. */
struct gf_copies_figures {
    uint64_t held_count;    /* partitions whose logs are here, or are to be */
    uint64_t entries_count; /* of the copies that are arriving ... */
    uint64_t entries_goal;  /* ... and how many their leaders have */
    uint64_t terms_sum;     /* of the copies that have arrived ... */
    uint64_t backlog;       /* ... the committed entries that they have not applied ... */
    uint64_t lag_ms;        /* ... and how long the oldest of those has waited */
};

struct gf_copies_figures gf_copies_figures(const struct gf_worker *worker);

/* gf_copies_deposed_version - as in a beat. gf_copies_loss_version - that of the map; or, if the
 * map has yet to hear that this node was deposed, no more than it will be then. */
uint64_t gf_copies_deposed_version(const struct gf_worker *worker);
uint64_t gf_copies_loss_version(const struct gf_worker *worker);

/* gf_copies_depose - on any core: memory has a change that the log must not get, and that cannot be
 * undone. The caller keeps its keys until the log is abandoned (log/serving.h). */
void gf_copies_depose(struct gf_worker *worker, const char *why);

/* gf_copies_note_undecided - keys of this core wait for the outcome of a joint. A node that stops
 * with its partitions is deposed then, because nobody may be left to tell the outcome. */
void gf_copies_note_undecided(struct gf_worker *worker);
