/* The queues at the keys and partitions of one core, for commands that do not run in one step.
 *
 * A command claims all that it needs on a core at once. One over several cores does so in a
 * numbered set (core/multicast.h), so all cores queue it in the same order, and no two commands
 * ever wait for each other. A claim names partitions; and with `hashes`, of each only one key:
 *
 *     who is there or came before    who comes now: keys   whole partitions   names
 *     keys                           the same key waits    waits              goes on, but (1)
 *     whole partitions               waits                 waits              waits
 *     names, and looks at them       waits                 waits              waits
 *     names, and waits               goes on, but (2)      waits              waits
 *
 * A core grants claims in the order of arrival wherever they overlap, so small claims do not starve
 * a big one. Keys are told apart by their hashes alone, whatever their databases.
 *
 * A claim that meets no intent (intent.h) is *placed*: it takes effect where it has come, however
 * long it waits. What was alive then does not expire under it, and no script passes it. Any other
 * claim may wait for an open transaction, so the placed ones pass it.
 *
 * `names` is the claim of a command that only lists or counts keys (SCAN, DBSIZE). It does not wait
 * for a long command that holds a few keys, because that command creates or deletes them in one
 * step at its end. While a `names` claim waits, claims for keys pass it; otherwise it would stop
 * the whole core. Only one that is to hold is not passed, since it may hold other cores already.
 * For the same reason it is not in the way of the claims that it has passed itself.
 *
 * (1) `changes` marks a command that changes several keys, or one core after the other, or that
 * later commands of its pipeline may pass. A `names` claim waits for it, so as not to see half. (2)
 * Such commands could follow each other without end. So after GF_LOCK_PASSES of them, unplaced
 * newcomers wait behind it.
 *
 * `reads` is what a read-only command keeps of its claim on whole partitions (gf_locks_keep_keys).
 * Readers of keys and `names` claims pass it. Writers wait.
 *
 * `takes` is the claim of a command that holds keys and needs them on another core. It takes their
 * whole partitions for a short time. It passes claims that wait for a key or for whole partitions,
 * and those behind them, because they may be waiting for its own keys. It also passes holders of
 * `names`. It does not pass a claim that is `due`, which waits only for partitions to come back.
 * This cannot deadlock: `takes` claims come in numbered sets too, and wait for no key. So due
 * claims are granted one by one, in the order in which they have become due.
 *
 * Ordinary requests of this core take no lock: they ask gf_locks_free first and, when the answer is
 * no, wait their turn with a claim that does not hold.
 *
 * A script that has written may need one more key, out of order. It cannot give up, so the others
 * must: an unplaced claim with a `refused` callback can be turned away (lock_refuse.c).
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/list.h"
#include "core/pairing.h"
#include "protocol/messages.h"
#include "shards/base/partitions/claim.h"
#include "shards/base/partitions/name_table.h"

struct gf_intents;

#define GF_LOCK_PASSES 64 /* claims on keys that come before names which came before them */
#define GF_LOCK_ANY_KEY UINT64_MAX /* as a filter (gf_locks_back_off) */

/* What is known of one partition. Who waits: see lock_wait.h. */
struct gf_lock_partition {
    uint32_t held;           /* entries of granted claims that hold                    */
    uint32_t held_whole;     /* those of them that have all of it: 0 or 1; 1: it is away */
    uint32_t held_takes;     /* ... for a time, by who holds keys                      */
    uint32_t held_names;     /* those of them that look at names: 0 or 1               */
    int64_t names_order;     /* ... and its place among those who waited               */
    uint32_t held_changes;   /* those of them that names wait for                      */
    uint32_t held_reads;     /* those of them that read all of it: 0 or 1              */
    uint32_t wanted;         /* entries of waiting claims, but of those that take it   */
    uint32_t wanted_names;   /* those of them that look at names                       */
    uint32_t wanted_changes; /* those of them that are placed, and that names wait for */
    struct gf_list wants;    /* gf_lock_place.want_link of all `wanted`, oldest first */
    struct gf_list keys;     /* gf_lock_key.held_link of the keys that are held, oldest first */
    uint64_t whole_ms;       /* gf_locks.now_ms when it was last locked as a whole     */
    struct gf_list whole;    /* gf_lock_place.link of who wants all of it, or to hold its names */
    struct gf_list names;    /* ... of who only looks at names                         */
    struct gf_list due;      /* gf_lock_place.due_link of who is due, oldest first     */
    struct gf_pairing *asleep[2]; /* heaps of who wants keys, and waits for something else:
                                       who changes them; who reads                   */
};

/* All locks of one core. A release costs what it gives back and grants, however many wait.
 *
 * Invariants (gf_locks_check walks them):
 *   busy      == entries held + claims waiting
 *   of each partition and key: held and wanted are what the claims say
 *   every waiting claim overlaps a held or an older one (unless `granting`)
 */
struct gf_locks {
    struct gf_list waiting; /* gf_claim.link, oldest first; borrowed      */
    uint32_t partitions_count;
    uint32_t busy;
    struct gf_intents *intents;           /* of the node; or NULL. Set by its owner */
    bool is_starving;                     /* it counts in their `starving_count` */
    int64_t tick_arrivals;                /* `arrivals` at the last tick */
    uint32_t passes;                      /* before names that wait                     */
    int64_t passes_end;                   /* the last order that may still pass them */
    bool granting;                        /* who is ready is looked at                  */
    struct gf_pairing *ready;             /* heap of who is to be looked at             */
    uint64_t now_ms;                      /* the core's clock, or earlier; its owner's  */
    int64_t arrivals;                     /* claims that ever had to wait               */
    uint64_t looks;                       /* at claims that waited: the work of releases */
    uint32_t unchecked;                   /* releases since gf_locks_check, if they call it */
    struct gf_lock_partition *partitions; /* by id; owned                               */
    struct gf_name_table keys;            /* gf_lock_key.named: held or waited for; owned */
};

void gf_locks_init(struct gf_locks *locks, uint32_t partitions_count);
void gf_locks_deinit(struct gf_locks *locks);
void gf_locks_check(const struct gf_locks *locks); /* asserts the invariants */

/* gf_locks_tick - tells the node whether an unplaced claim has waited since the last tick. */
void gf_locks_tick(struct gf_locks *locks);

/* gf_locks_idle - nothing is held and nobody waits: the one check a request makes. */
static inline bool gf_locks_idle(const struct gf_locks *locks)
{
    return locks->busy == 0;
}

/* gf_locks_free - everything in this partition may be used now, by anybody. */
static inline bool gf_locks_free(const struct gf_locks *locks, uint32_t partition)
{
    return locks->busy == 0 ||
           (locks->partitions[partition].held | locks->partitions[partition].wanted) == 0;
}

/* gf_locks_is_quiet - nobody has anything of this partition, or waits for it but to look at names,
 * which may take as long as a command in slices. */
static inline bool gf_locks_is_quiet(const struct gf_locks *locks, uint32_t partition)
{
    const struct gf_lock_partition *it = &locks->partitions[partition];

    return locks->busy == 0 || (it->held == 0 && it->wanted == it->wanted_names);
}

/* gf_locks_let_tidy - at most single keys of this partition are held: its others may expire or be
 * evicted, its tables grow. Some partitions are never quiet. */
static inline bool gf_locks_let_tidy(const struct gf_locks *locks, uint32_t partition)
{
    const struct gf_lock_partition *it = &locks->partitions[partition];

    return locks->busy == 0 || (it->held_whole | it->held_names | it->held_reads) == 0;
}

/* gf_locks_held_since - no command that holds a key of this partition, or is placed there, began
 * before this time, which is now_ms at the latest. */
uint64_t gf_locks_held_since(const struct gf_locks *locks, uint32_t partition_id, uint64_t now_ms);

/* gf_locks_backdate - the holder of this key began at since_ms, perhaps before it got the key. */
void gf_locks_backdate(struct gf_locks *locks, uint32_t partition_id, uint64_t hash,
                       uint64_t since_ms);

/* gf_locks_free_key - any request for this key may run now: the slow half of gf_locks_free. */
bool gf_locks_free_key(const struct gf_locks *locks, uint32_t partition, uint64_t hash);

/* gf_locks_held - the entries of granted claims in this partition. */
static inline uint32_t gf_locks_held(const struct gf_locks *locks, uint32_t partition)
{
    return locks->partitions[partition].held;
}

/* gf_locks_has_holder - a command has locked this very key. */
bool gf_locks_has_holder(const struct gf_locks *locks, uint64_t hash);

/* gf_locks_key_is_held - a command has this key now, or all of its partition. */
bool gf_locks_key_is_held(const struct gf_locks *locks, uint32_t partition, uint64_t hash);

/* gf_locks_has_placed - a placed claim waits for this key; without `hash`, for anything there. */
bool gf_locks_has_placed(const struct gf_locks *locks, uint32_t partition, const uint64_t *hash);

/* gf_locks_next_held - the lowest hash, `from` or higher, of a key held there. false: none is. */
bool gf_locks_next_held(const struct gf_locks *locks, uint32_t partition, uint64_t from,
                        uint64_t *ret_hash);

/* gf_locks_free_names - it may be looked at which keys there are in this partition. */
static inline bool gf_locks_free_names(const struct gf_locks *locks, uint32_t partition)
{
    const struct gf_lock_partition *it = &locks->partitions[partition];

    return locks->busy == 0 ||
           ((it->held_whole | it->held_names | it->held_changes | it->wanted_names) == 0 &&
            it->wanted_changes == 0 && gf_list_empty(&it->whole));
}

/* gf_locks_would - a claim would be granted at once. */
bool gf_locks_would(const struct gf_locks *locks, const struct gf_claim *claim);

/* gf_locks_pass_names - it goes on without gf_locks_claim: names that wait count a pass. */
void gf_locks_pass_names(struct gf_locks *locks, const struct gf_claim *claim);

/* gf_locks_claim - take what `claim` wants (holds), or find it free (!holds), now.
 *
 * Returns    true: go on (granted is not called). false: claim->granted will be called; the claim
 *            must stay where it is until then.
 */
bool gf_locks_claim(struct gf_locks *locks, struct gf_claim *claim);

/* gf_claim_is_placed - of one that waits. */
bool gf_claim_is_placed(const struct gf_claim *claim);

/* gf_locks_cancel - withdraw a waiting claim without a callback, and grant those behind it. */
void gf_locks_cancel(struct gf_locks *locks, struct gf_claim *claim);

/* gf_locks_back_off - refuse, with GF_CLAIM_BACK_OFF, the waiting claims whose owners may hold a
 * `wanted` key. A filter has bit `hash % 64` set for each of its keys. false: there was none. */
bool gf_locks_back_off(struct gf_locks *locks, uint64_t wanted);

/* gf_locks_refuse - refuse every claim that waits now and conflicts with `held`, a granted claim.
 * Claims that only wait behind those are not refused. `why` is not GF_CLAIM_BACK_OFF. */
void gf_locks_refuse(struct gf_locks *locks, const struct gf_claim *held,
                     enum gf_claim_refusal why);

/* The error for a refusal other than GF_CLAIM_BACK_OFF. */
enum gf_message_id gf_claim_refusal_message(enum gf_claim_refusal why);

/* gf_locks_take - lock what the caller has just found not to be held, ahead of all waiting claims.
 * Keys may be in partitions that it has taken, or be held by other rows of its EXEC. */
void gf_locks_take(struct gf_locks *locks, const struct gf_claim *claim);

/* gf_locks_release - give back what a claim with `holds` took, and grant what waited for it. */
void gf_locks_release(struct gf_locks *locks, struct gf_claim *claim);

/* gf_locks_keep_keys - from whole partitions to keys in them: `whole` gives back what it took, and
 * `keys` (holds, with hashes in the same partitions; or `reads`, and that none of them changes)
 * takes its own before anybody else can. */
void gf_locks_keep_keys(struct gf_locks *locks, struct gf_claim *whole, struct gf_claim *keys);

/* gf_locks_is_away - a command, maybe of another core, has the whole partition now. */
static inline bool gf_locks_is_away(const struct gf_locks *locks, uint32_t partition)
{
    return locks->partitions[partition].held_whole > 0;
}
