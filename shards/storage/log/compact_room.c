/* Comparing sizes: of the data, its log and the disk. See compact_room.h. */
#include "shards/storage/log/compact_room.h"

#include <stdlib.h>

#include "core/core.h"
#include "modules/keyspace/keyspace.h"
#include "raft/frame_size.h"
#include "raft/journal.h"
#include "raft/quiet.h"
#include "raft/spread.h"
#include "shards/base/partitions/command_run.h"
#include "shards/base/stats/bounds.h"
#include "shards/server.h"
#include "shards/storage/cold/cold.h"
#include "shards/storage/log/compact_reserve.h"
#include "shards/storage/log/compact_resume.h"
#include "shards/storage/log/dispute.h"
#include "shards/storage/log/repair.h"
#include "shards/storage/log/replay_joint.h"
#include "shards/worker.h"

/* A log may be so many times as large as its core's data, and so many segments larger: one that was
 * just written anew must not be too large. That takes the data's size, and the segment where it
 * begins, the one where it ends, and the next one. */
#define LOG_PER_DATA 2u
#define LOG_SEGMENTS_MIN 4u
#define GROUP_SIZE 8192u /* bytes that a round may take for each group, besides its keys */
#define SPARE_PART 16u   /* of a segment, and of the data: what a round may take besides the keys */
#define NEXT_PART 8u     /* of a round: the next one may be so much larger */
#define PACE_PART 16u    /* of a round's rate: what clients keep when room is short */
#define CERTAIN_PART 2u  /* the sizes of keys do not say more of the data's than that */
#define STEP_PART 16u    /* of a round and a segment: less growth of the log calls for no round */
#define GAIN_PART 4u     /* of the data: a round that gains less is not worth it */
/* Bytes that may be written until somebody looks again: one batch is on its way, one collects. */
#define UNSEEN_SIZE (128u << 20)
#define IN_FLIGHT_SIZE_MAX (32u << 20)
#define IN_FLIGHT_PART 3u /* of a core's part of the disk, at most */
#define RATIO 1.2         /* bytes of the log for one of the data, before that is known */
#define RATIO_MAX 1000u   /* no log is believed that says more */
#define PPM 1000000u
#define ASKING_TIMEOUTS 4u     /* without a file going: the rewrites of other nodes do not come */
#define LONG_PART 10u          /* of the node's data: a longer command calls for a round */
#define SAMPLE_SIZE (4u << 20) /* so much data, or a segment of it, shows the ratio */

static int64_t others_booked(const struct gf_worker *worker)
{
    int64_t size = 0;

    for (uint16_t id = 0; id < worker->server->cores_count; id++)
        size += id != worker->core->id ? gf_core_data_size(&worker->server->cores[id]) : 0;
    return size;
}

/* Bytes that this core's data takes in memory and in the file of cold values, about. */
static int64_t data_account(const struct gf_worker *worker)
{
    return gf_core_data_size(worker->core) + (int64_t)gf_cold_live_size(worker) -
           worker->compact.misbooked;
}

/* A witness goes by the data that the last rewrite has written. It sees no deletions, and the ratio
 * may be that of other data. But no core has more than the leader's whole node. */
static uint64_t witness_data_size(const struct gf_worker *worker)
{
    const struct gf_view *view = &worker->view;
    double ratio = worker->compact.ratio > 0 ? worker->compact.ratio : RATIO;
    uint64_t size = (uint64_t)((double)gf_compact_written_size(worker) / ratio);
    uint64_t most = view->leader != GF_NO_SEAT ? view->seats[view->leader].status.data_size : 0;

    return most != 0 && most < size ? most : size;
}

static uint64_t data_size(const struct gf_worker *worker)
{
    int64_t data = data_account(worker);
    uint64_t size = data > 0 ? (uint64_t)data : 0;

    if (worker->replay.skips_keys)
        return witness_data_size(worker);
    if (worker->server->router.owners[GF_LIBRARIES_PARTITION] == worker->core->id)
        size += worker->library_hooks->size(worker);
    return size;
}

uint32_t gf_compact_round_length(const struct gf_worker *worker)
{
    return worker->layout.mixes_leaders ? 1 : worker->owned_count;
}

uint64_t gf_compact_partitions_left(const struct gf_worker *worker)
{
    uint32_t length = gf_compact_round_length(worker);

    return length - worker->compact.rounds % length;
}

/* Bytes of the log that the data takes. */
static uint64_t keys_size(const struct gf_worker *worker)
{
    double ratio = worker->compact.ratio;

    return (uint64_t)((double)data_size(worker) * (ratio > 0 ? ratio : RATIO));
}

/* Some partitions have been written anew, or a part of one; nothing is gained before all are. */
static bool has_begun(const struct gf_worker *worker)
{
    return worker->compact.active ||
           gf_compact_partitions_left(worker) < gf_compact_round_length(worker);
}

/* All have been written, and the disk does not have them yet, or still has what was before. */
static bool is_ending(const struct gf_worker *worker)
{
    return !has_begun(worker) && !gf_link_is_free(&worker->compact.settle.link);
}

uint64_t gf_compact_round_size(const struct gf_worker *worker)
{
    uint64_t segment_size = worker->settings.durability_segment_size;
    uint64_t size = keys_size(worker) + (worker->record.on ? worker->record.joints.size : 0);
    uint64_t frame = gf_frame_size_in((uint32_t)segment_size);
    uint64_t unused = frame < segment_size / 4 ? frame : segment_size / 4;

    return size + size / SPARE_PART + segment_size / SPARE_PART + size / segment_size * unused;
}

/* Bytes that this round still has to write; all of them before it begins. */
static uint64_t size_left(const struct gf_worker *worker)
{
    uint64_t size = gf_compact_round_size(worker);
    uint64_t written = worker->compact.written;

    if (is_ending(worker))
        return 0;
    return size > written ? size - written : 1; /* there are more keys than one thought */
}

/* A partition that is half written when the node stops, or loses the lead, is written again. */
static uint64_t restart_size(const struct gf_worker *worker)
{
    uint64_t keys = keys_size(worker);
    uint64_t mean = keys / worker->owned_count;
    uint64_t largest = worker->compact.largest < keys ? worker->compact.largest : keys;

    return largest > mean ? largest : mean;
}

/* The room for writing `size` bytes, while files of `returned` bytes go in step with them. A file
 * goes once the last partition in it has been written, which may take two attempts. */
static uint64_t peak_size(const struct gf_worker *worker, uint64_t size, uint64_t returned)
{
    uint64_t lag = 2 * restart_size(worker) + worker->settings.durability_segment_size;

    if (worker->durable.replicas || returned <= lag || size <= lag)
        return size;
    return size > returned ? size - returned + lag : lag;
}

/* In a spread cluster, the leaders of all other partitions write their rewrites here, too. */
uint64_t gf_compact_need_size(const struct gf_worker *worker)
{
    if (worker->layout.mixes_leaders)
        return gf_compact_round_size(worker);
    return peak_size(worker, size_left(worker), worker->compact.returned);
}

uint64_t gf_compact_next_need_size(const struct gf_worker *worker)
{
    uint64_t keys = keys_size(worker);
    uint64_t last = restart_size(worker) + worker->settings.durability_segment_size;

    return peak_size(worker, gf_compact_round_size(worker), keys > last ? keys - last : 0);
}

uint64_t gf_compact_used_size(const struct gf_worker *worker)
{
    const struct gf_journal *journal = worker->durable.journal;
    uint64_t segment_size = worker->settings.durability_segment_size;
    uint64_t left = gf_journal_left(journal);

    return gf_journal_past(journal) + (left < segment_size ? segment_size - left : 0);
}

/* Bytes that the latest round would have appended without clients. `own` is a slice behind. */
static uint64_t useful_size(const struct gf_compact *compact)
{
    return compact->own > compact->wasted ? compact->own - compact->wasted : 0;
}

/* Bytes that can be old at most: when all has been written once, only what others wrote since that
 * began, and what went of the data. */
static uint64_t old_size_max(const struct gf_worker *worker)
{
    const struct gf_compact *compact = &worker->compact;
    uint64_t all = gf_journal_appended(worker->durable.journal) - compact->begin;
    uint64_t useful = useful_size(compact);
    uint64_t others = all > useful ? all - useful : 0;
    uint64_t size = keys_size(worker);

    if (compact->rounds < worker->owned_count || compact->is_resumed)
        return UINT64_MAX;
    return compact->keys > size ? others + compact->keys - size : others;
}

/* Bytes of old entries that go when all has been written: what is new lies in the segment where it
 * begins, and those behind. Segments say it roughly: by them alone, one round that gains nothing
 * could follow another for ever, and clients would wait for all of them. */
static uint64_t gain_size(const struct gf_worker *worker)
{
    const struct gf_journal *journal = worker->durable.journal;
    uint64_t segment_size = worker->settings.durability_segment_size;
    uint64_t past = gf_journal_past(journal);
    uint64_t begin = gf_compact_used_size(worker) - past;
    uint64_t kept = (begin + keys_size(worker)) / segment_size * segment_size;
    uint64_t gain = past > kept ? past - kept : 0;
    uint64_t old = old_size_max(worker);

    return gain < old ? gain : old;
}

/* Bytes of the log: more, and it is written anew. */
static uint64_t size_limit(const struct gf_worker *worker)
{
    uint64_t limit = LOG_SEGMENTS_MIN * worker->settings.durability_segment_size +
                     LOG_PER_DATA * data_size(worker);
    uint64_t keys = worker->compact.ratio > 0 ? keys_size(worker) : data_size(worker);
    uint64_t least = keys + worker->compact.extra; /* it does not get smaller */

    return limit > 2 * least ? limit : 2 * least;
}

/* Between two rounds. In a cluster, files from before the last one may wait for a slow follower. */
static uint64_t log_size(const struct gf_worker *worker)
{
    const struct gf_journal *journal = worker->durable.journal;
    uint64_t mark = worker->compact.first_mark;

    return gf_journal_size(journal) -
           (worker->durable.replicas ? gf_journal_before(journal, mark) : 0);
}

/* The same, without the empty room in the files. */
static uint64_t kept_size(const struct gf_worker *worker)
{
    return gf_compact_used_size(worker) -
           (gf_journal_size(worker->durable.journal) - log_size(worker));
}

bool gf_compact_is_too_large(const struct gf_worker *worker)
{
    return log_size(worker) > size_limit(worker);
}

void gf_compact_note_command(const struct gf_worker *worker, uint16_t partition, uint64_t size)
{
    struct gf_worker *owner = &worker->server->workers[worker->server->router.owners[partition]];

    if (size > atomic_load(&owner->durable.use.longest_command))
        atomic_store(&owner->durable.use.longest_command, size);
}

/* Whoever replays a command holds its words beside the data. A round puts pieces in their place. */
bool gf_compact_has_long_command(const struct gf_worker *worker)
{
    uint64_t size =
        atomic_load_explicit(&worker->durable.use.longest_command, memory_order_relaxed);

    return size > 0 &&
           (int64_t)size > (gf_core_data_size(worker->core) + others_booked(worker)) / LONG_PART;
}

/* It leaves out the partitions that are lent to other cores. */
static uint64_t keys_count(const struct gf_worker *worker)
{
    uint64_t count = 0;

    for (uint32_t i = 0; i < worker->owned_count; i++) {
        const struct gf_partition *partition = worker->partitions[worker->owned[i]];

        if (gf_locks_is_away(&worker->locks, worker->owned[i]))
            continue;
        for (uint32_t db = 0; db < partition->databases_count; db++)
            count += partition->databases[db] ? gf_keyspace_count(partition->databases[db]) : 0;
    }
    return count;
}

static bool shows_ratio(const struct gf_worker *worker)
{
    uint64_t size = data_size(worker);

    return size > SAMPLE_SIZE || size > worker->settings.durability_segment_size;
}

/* A core that runs commands for other cores books their keys, and they book the evictions. Its own
 * account would then outgrow its log for ever. But no core has more data than the whole node. */
static void limit_account(struct gf_worker *worker)
{
    int64_t others = others_booked(worker);

    if (others < 0 && worker->compact.misbooked < -others)
        worker->compact.misbooked = -others;
}

static uint64_t spare_size(const struct gf_worker *worker);

/* Bytes that clients have appended in this round, less their part of what the round has. */
static int64_t lead_size(const struct gf_worker *worker)
{
    uint64_t all = gf_journal_appended(worker->durable.journal) - worker->compact.begin;
    uint64_t useful = useful_size(&worker->compact);

    return (int64_t)gf_less(all, useful) - (int64_t)(useful / PACE_PART);
}

/* A round that cannot go on claims nothing, and nobody waits for it. */
void gf_compact_tell(struct gf_worker *worker)
{
    bool goes_on =
        worker->compact.is_running && (!has_begun(worker) || gf_compact_may_write(worker));

    limit_account(worker);
    gf_compact_publish(worker, goes_on);
    if (worker->compact.is_running && spare_size(worker) > 0)
        worker->compact.paced = lead_size(worker);
}

void gf_compact_measure(struct gf_worker *worker)
{
    struct gf_compact *compact = &worker->compact;

    if (compact->most > compact->largest)
        compact->largest = compact->most;
    if (compact->asking_ns != 0 && gf_journal_size(worker->durable.journal) < compact->log_size)
        compact->asking_ns = worker->core->now_ns; /* by the next tick, it may have grown back */
    compact->returned = gf_journal_before(worker->durable.journal, compact->last_mark);
    gf_compact_tell(worker);
    gf_compact_survey(worker);
    if (gf_compact_is_tight(worker))
        compact->keys_count = keys_count(worker);
}

/* The same keys may take much more memory after a replay, because their tables grow otherwise. On a
 * tight disk, no round would seem to fit any more. But there the keys cannot have grown much since
 * they were written (is_last_chance). */
static void trust_written_size(struct gf_worker *worker)
{
    struct gf_compact *compact = &worker->compact;
    uint64_t size = keys_size(worker);

    if (compact->ratio > 0 && size > compact->keys && size / CERTAIN_PART <= compact->keys)
        compact->ratio = (double)compact->keys / (double)data_size(worker);
}

/* Logs of older versions do not say the ratio. But a round hardly takes more than the log does. */
void gf_compact_measure_start(struct gf_worker *worker)
{
    struct gf_compact *compact = &worker->compact;
    uint64_t used = gf_compact_used_size(worker);

    if (compact->ratio <= 0 && shows_ratio(worker) && used < data_size(worker) &&
        worker->server->former.cores_count == 0)
        compact->ratio = (double)used / (double)data_size(worker);
    compact->keys = gf_compact_written_size(worker);
    compact->used = compact->keys;
    gf_compact_measure(worker);
    if (gf_compact_is_tight(worker))
        trust_written_size(worker);
    compact->booked = compact->ratio > 0 ? (int64_t)((double)compact->keys / compact->ratio) : 0;
    gf_compact_measure(worker);
}

void gf_compact_measure_begin(struct gf_worker *worker)
{
    struct gf_compact *compact = &worker->compact;

    compact->begin = gf_journal_appended(worker->durable.journal);
    compact->is_running = true;
    compact->is_resumed = false;
    compact->own = 0;
    compact->wasted = 0;
    compact->lost_data = 0;
    compact->paced = 0;
    compact->data = 0;
    compact->booked = data_account(worker);
    compact->most = 0;
    atomic_store(&worker->durable.use.longest_command, 0);
    gf_compact_publish(worker, true);
}

/* ---- what a round has shown ------------------------------------------------------------------ */

/* What a command over several cores allocates and frees is booked where it runs, whosever the keys
 * are. When all keys have been met, it is known how large they are. Much has to be wrong: what
 * others wrote `meanwhile`, or emptied, explains a difference, and sizes are about right only. */
static void correct_account(struct gf_worker *worker, int64_t meanwhile)
{
    struct gf_compact *compact = &worker->compact;
    int64_t data = (int64_t)compact->data;
    int64_t wrong = data_account(worker) - data;

    if (llabs(wrong) >
        meanwhile + llabs(data_account(worker) - compact->booked) + data / CERTAIN_PART) {
        compact->misbooked += wrong;
        compact->booked -= wrong;
    }
}

void gf_compact_measure_keys(struct gf_worker *worker)
{
    struct gf_compact *compact = &worker->compact;
    uint64_t all = gf_journal_appended(worker->durable.journal) - compact->begin;
    uint64_t useful = useful_size(compact);

    if (compact->is_resumed) /* it has seen only a part of the keys */
        return;
    compact->largest = compact->most;
    correct_account(worker, all > useful ? (int64_t)(all - useful) : 0);
    if (shows_ratio(worker))
        compact->ratio = (double)compact->keys / (double)data_size(worker);
}

uint64_t gf_compact_ratio_ppm(const struct gf_worker *worker)
{
    return (uint64_t)(worker->compact.ratio * PPM);
}

void gf_compact_learn_ratio(struct gf_worker *worker, uint64_t ratio_ppm)
{
    if (ratio_ppm > 0 && ratio_ppm / PPM < RATIO_MAX)
        worker->compact.ratio = (double)ratio_ppm / PPM;
}

/* What clients wrote meanwhile is in the log as well: as much of it as of what was appended. */
void gf_compact_measure_log(struct gf_worker *worker)
{
    struct gf_compact *compact = &worker->compact;
    const struct gf_journal *journal = worker->durable.journal;
    uint64_t all = gf_journal_appended(journal) - compact->begin;
    uint64_t useful = useful_size(compact);
    uint64_t size = log_size(worker);
    uint64_t least = all > useful ? (uint64_t)((double)size * (double)useful / (double)all) : size;

    compact->base = size;
    compact->used = gf_less(kept_size(worker), gf_less(all, useful));
    compact->is_running = false;
    if (!compact->is_resumed && !worker->layout.mixes_leaders)
        compact->extra = least > compact->keys ? least - compact->keys : 0;
}

/* ---- who may write --------------------------------------------------------------------------- */

/* The disk became full all the same: somebody else has taken the room. What is left is for those
 * who delete. */
static bool is_stuck(const struct gf_worker *worker)
{
    uint64_t segment_size = worker->settings.durability_segment_size;
    uint64_t room = gf_journal_room(worker->durable.journal);
    uint64_t waiting = gf_journal_waiting(worker->durable.journal);

    if (room < waiting)
        return true;
    return room - waiting < segment_size / 4 && room - waiting < size_left(worker);
}

/* In a cluster, a round must be in its last quarter of a segment when the disks count as full, with
 * half a segment left (gf_compact_may_write). */
uint64_t gf_compact_room_for_round(const struct gf_worker *worker)
{
    uint64_t room = gf_compact_room_size(worker);
    uint64_t quarter = worker->settings.durability_segment_size / 4;

    if (!worker->durable.replicas || room <= quarter)
        return room;
    return room > 2 * quarter ? room - quarter : quarter;
}

/* Bytes that the data which came since the last round may take in the next one. It may compress
 * worse than the older data, but hardly takes more than it took in the log. */
static uint64_t added_size(const struct gf_worker *worker, uint64_t grown)
{
    const struct gf_compact *compact = &worker->compact;
    int64_t data = data_account(worker) - compact->booked;
    uint64_t size = data > 0 ? (uint64_t)((double)data * RATIO) : 0;
    uint64_t expected = gf_less(keys_size(worker), compact->keys);

    size = size < grown ? size : grown;
    return size > expected ? size : expected;
}

/* The round would free too little, and so take the room of the one after it. */
static bool does_harm(const struct gf_worker *worker, uint64_t step)
{
    uint64_t past = gf_journal_past(worker->durable.journal);
    uint64_t room = gf_compact_room_size(worker);
    uint64_t round = gf_compact_round_size(worker);

    return past + room <= worker->settings.durability_segment_size ||
           (past < round && past + room < round + gf_compact_next_need_size(worker) + step);
}

/* The log has grown by as much as is left to spare: whatever was written, a round still fits now.
 * Or new data has used half of the headroom, and should be measured before it takes the rest. */
static bool is_last_chance(const struct gf_worker *worker, uint64_t spare)
{
    uint64_t segment_size = worker->settings.durability_segment_size;
    uint64_t step = (gf_compact_round_size(worker) + segment_size) / STEP_PART;
    uint64_t grown = gf_less(kept_size(worker), worker->compact.used);
    uint64_t added = added_size(worker, grown);

    if (grown <= step || does_harm(worker, step))
        return false;
    if (worker->durable.replicas) /* the files of a follower begin and end elsewhere */
        spare = gf_less(spare, gf_compact_slack_size(worker));
    return grown >= spare ||
           (added > step &&
            (int64_t)(2 * added) >= gf_compact_headroom(worker) / worker->server->cores_count);
}

/* Whether it fits is another question. */
static bool is_called_for(const struct gf_worker *worker)
{
    uint64_t spare = gf_less(gf_compact_share_size(worker), gf_compact_need_size(worker));
    uint64_t gain = gain_size(worker);

    return worker->compact.wanted > 0 || gf_compact_is_too_large(worker) ||
           gf_compact_has_long_command(worker) ||
           (gain > keys_size(worker) / GAIN_PART && gain + restart_size(worker) >= spare) ||
           is_last_chance(worker, spare);
}

static bool is_due(const struct gf_worker *worker)
{
    if (worker->layout.mixes_leaders)
        return worker->view.role != GF_ROLE_DEPOSED &&
               gf_compact_asked_partition(worker) != GF_NO_PARTITION;
    return gf_compact_room_for_round(worker) >= gf_compact_need_size(worker) &&
           is_called_for(worker);
}

/* A round cannot leave a partition out. */
static bool is_disputed(const struct gf_worker *worker)
{
    if (worker->compact.active)
        return gf_dispute_is_open(worker, worker->compact.partition);
    return !worker->layout.mixes_leaders && gf_disputes_any_open(worker);
}

/* At the start it fits, or the process ends. */
bool gf_compact_may_write(const struct gf_worker *worker)
{
    /* What is half written is superfluous: what was there before still is. */
    if (atomic_load_explicit(&worker->server->stopping, memory_order_relaxed) != 0)
        return false;
    if (worker->loading.moves)
        return worker->compact.active || worker->compact.wanted > 0;
    if (gf_journal_is_blocked(worker->durable.journal))
        return false;
    if (is_disputed(worker))
        return false;
    /* The followers' last room is for commands that delete, and for a rewrite of what is left. */
    if (worker->view.lacks_disks &&
        size_left(worker) > worker->settings.durability_segment_size / 4)
        return false;
    return has_begun(worker) ? !is_stuck(worker) : is_due(worker);
}

/* Bytes that the leaders on other nodes may still send once they are told to wait. */
static uint64_t in_flight_size(const struct gf_worker *worker)
{
    uint64_t size = worker->compact.capacity / worker->server->cores_count / IN_FLIGHT_PART;

    if (!worker->layout.splits_keys)
        return 0;
    return size < IN_FLIGHT_SIZE_MAX ? size : IN_FLIGHT_SIZE_MAX;
}

/* A short round is soon over, and one write beside it can cost it a whole file. */
static bool is_paced(const struct gf_worker *worker)
{
    return has_begun(worker) && !worker->layout.mixes_leaders &&
           gf_compact_round_size(worker) > 2 * worker->settings.durability_segment_size;
}

/* Bytes that others may write now: this round needs its room, and when it has ended, and what was
 * before it has gone, the next one does. That one's size is estimated again when this one ends. If
 * it then lacks the least bit of room, it never begins: hence the margin. */
static uint64_t spare_size(const struct gf_worker *worker)
{
    uint64_t first_mark = worker->compact.first_mark;
    bool runs = has_begun(worker) || is_ending(worker);
    uint64_t old = gf_journal_before(worker->durable.journal, runs ? first_mark : UINT64_MAX);
    uint64_t next = gf_compact_next_need_size(worker) + gf_compact_round_size(worker) / NEXT_PART;
    uint64_t after = gf_less(size_left(worker) + next, old);
    uint64_t now = gf_compact_need_size(worker);
    uint64_t margin = worker->settings.durability_segment_size + in_flight_size(worker);

    margin += is_paced(worker) ? size_left(worker) / PACE_PART : 0;
    return gf_less(gf_compact_share_size(worker), (now > after ? now : after) + margin);
}

bool gf_compact_awaits_leaders(const struct gf_worker *worker)
{
    const struct gf_compact *compact = &worker->compact;
    uint64_t limit_ns = ASKING_TIMEOUTS * worker->settings.cluster_election_timeout * 1000000u;

    return compact->asking_ns != 0 && worker->core->now_ns < compact->asking_ns + limit_ns;
}

/* If clients took the round's room meanwhile, it could not begin after the verdict either. */
static bool awaits_verdict(const struct gf_worker *worker)
{
    return (gf_disputes_any_open(worker) ||
            (worker->layout.mixes_leaders && gf_repair_rebuilds_any(worker))) &&
           gf_compact_room_for_round(worker) >= gf_compact_need_size(worker);
}

/* Without room to spare, clients go on slowly. Otherwise a write would wait for the whole round,
 * which takes the longer the more data there is. */
static bool keeps_pace(const struct gf_worker *worker)
{
    return is_paced(worker) && lead_size(worker) < worker->compact.paced &&
           gf_compact_share_size(worker) >
               gf_compact_need_size(worker) + worker->settings.durability_segment_size / 2;
}

bool gf_compact_needs_room(const struct gf_worker *worker)
{
    if (worker->loading.moves)
        return false;
    if (spare_size(worker) > 0 || keeps_pace(worker))
        return false;
    if (is_ending(worker))
        return !is_stuck(worker);
    return gf_compact_may_write(worker) || gf_compact_awaits_leaders(worker) ||
           awaits_verdict(worker) ||
           (!has_begun(worker) && !worker->layout.mixes_leaders && is_called_for(worker) &&
            gf_compact_others_rewrite(worker));
}

/* Bytes by which the log has grown faster than the round allows. Keys can take more room in the log
 * than in memory. */
static uint64_t excess_size(const struct gf_worker *worker)
{
    const struct gf_compact *compact = &worker->compact;
    uint64_t all = gf_journal_appended(worker->durable.journal) - compact->begin;
    uint64_t useful = useful_size(compact);
    uint64_t allowed = LOG_PER_DATA * (compact->data > useful ? compact->data : useful);
    uint64_t spent = all + compact->lost_data;

    return compact->is_running && spent > allowed ? spent - allowed : 0;
}

void gf_compact_lose(struct gf_compact *compact, uint64_t size, uint64_t data)
{
    compact->written -= size;
    compact->data -= data;
    compact->wasted += size;
    compact->lost_data += data > size ? data - size : 0;
}

bool gf_compact_is_pressed(const struct gf_worker *worker)
{
    return excess_size(worker) > worker->settings.durability_segment_size / 2;
}

bool gf_compact_is_outrun(const struct gf_worker *worker)
{
    return excess_size(worker) > worker->settings.durability_segment_size &&
           (!has_begun(worker) || gf_compact_may_write(worker));
}

/* ---- other cores, and other nodes ------------------------------------------------------------ */

bool gf_compact_needs_old_files(const struct gf_worker *worker)
{
    uint64_t bound = 2 * (size_limit(worker) - worker->settings.durability_segment_size);

    return gf_journal_size(worker->durable.journal) > bound ||
           (!has_begun(worker) && spare_size(worker) == 0);
}

bool gf_compact_is_late(const struct gf_worker *worker)
{
    uint64_t limit = size_limit(worker);

    return worker->loading.moves || gf_compact_is_pressed(worker) || gf_compact_is_scarce(worker) ||
           gf_journal_size(worker->durable.journal) > limit + limit / 2;
}

bool gf_compact_is_tight(const struct gf_worker *worker)
{
    uint64_t margin = 2 * worker->settings.durability_segment_size;
    uint64_t round = gf_compact_round_size(worker);

    return gf_compact_share_size(worker) < gf_compact_need_size(worker) + margin ||
           gf_compact_headroom(worker) < (int64_t)(margin + round / NEXT_PART);
}

bool gf_compact_is_scarce(const struct gf_worker *worker)
{
    return spare_size(worker) < UNSEEN_SIZE || gf_compact_headroom(worker) < UNSEEN_SIZE;
}

/* Its disk may be smaller than the leader's, so it also asks while a round still fits.
 * A broken or halted node has no data to go by: the last rewrite says how small the log can get. */
bool gf_compact_is_overdue(const struct gf_worker *worker)
{
    uint64_t past = gf_journal_past(worker->durable.journal);
    uint64_t segment_size = worker->settings.durability_segment_size;
    uint64_t ample = LOG_PER_DATA * (data_size(worker) + segment_size);
    uint64_t limit = size_limit(worker);

    if ((worker->apply.is_broken || worker->maxmemory.overflow.state != GF_OVERFLOW_NONE) &&
        past <= LOG_PER_DATA * gf_compact_written_size(worker))
        return false;
    return past > limit / 2 * 3 ||
           gf_journal_size(worker->durable.journal) > 2 * (limit - segment_size) ||
           (past > ample && gf_compact_share_size(worker) < ample);
}

#define OLD_LOCK_MS 1000u
#define URGENT_PART 2u /* of a scarce disk: with less room, rewrites wait for no follower */

/* Its rewrite would stop at a locked key, and hold up those of the core's other partitions. */
static bool has_old_lock(const struct gf_worker *worker, uint16_t id)
{
    uint64_t now_ms = gf_core_now_ms(worker->core);

    return gf_replay_first_aside(&worker->replay, id) ||
           gf_locks_held_since(&worker->locks, id, now_ms) + OLD_LOCK_MS < now_ms;
}

/* A disk that filled up while it waited for a follower would have no room for any rewrite. */
uint32_t gf_compact_asked_partition(const struct gf_worker *worker)
{
    bool is_urgent = gf_compact_share_size(worker) <
                         worker->compact.capacity / worker->server->cores_count / URGENT_PART &&
                     gf_compact_is_scarce(worker);

    /* A group that is asked is awake. */
    for (uint32_t i = 0; (i = gf_quiet_next_awake(worker->durable.replicas, i)) != GF_NO_GROUP;
         i++) {
        uint16_t id = (uint16_t)i;

        if (gf_serving_has(worker->durable.serving, id) &&
            gf_group_is_asked(worker->durable.replicas, id, is_urgent) &&
            !has_old_lock(worker, id) && !gf_dispute_is_open(worker, id))
            return id;
    }
    return GF_NO_PARTITION;
}

/* The last rewrites say how small the log can get, unless much has been deleted since. On a tight
 * disk a smaller gain counts, because no rewrite would fit later. */
static uint64_t old_size_find(struct gf_worker *worker)
{
    struct gf_compact *compact = &worker->compact;
    uint64_t size = gf_journal_size(worker->durable.journal);
    uint64_t segment_size = worker->settings.durability_segment_size;
    uint64_t data = data_size(worker);
    bool is_tight = gf_compact_is_tight(worker);
    uint64_t written;

    if (data > compact->data_peak || worker->maxmemory.overflow.state != GF_OVERFLOW_NONE)
        compact->data_peak = data;
    if (size <= size_limit(worker) && !gf_compact_is_overdue(worker) && !is_tight)
        return 0;
    if (data + compact->data_peak / (is_tight ? NEXT_PART : 2) < compact->data_peak &&
        !gf_compact_awaits_leaders(worker)) {
        compact->data_peak = data;
        return UINT64_MAX;
    }
    written = gf_compact_written_size(worker);
    if (is_tight &&
        gf_journal_past(worker->durable.journal) > written + written / GAIN_PART + segment_size)
        return size / GAIN_PART;
    written += (uint64_t)worker->owned_count * GROUP_SIZE;
    return size > LOG_SEGMENTS_MIN * segment_size + LOG_PER_DATA * written ? size / GAIN_PART : 0;
}

/* The time of a dispute does not count against the leaders: a tie alone outlasts their limit. */
uint64_t gf_compact_old_size(struct gf_worker *worker)
{
    struct gf_compact *compact = &worker->compact;
    uint64_t old_size = old_size_find(worker);
    uint64_t size = gf_journal_size(worker->durable.journal);

    if (old_size == 0)
        compact->asking_ns = 0;
    else if (compact->asking_ns == 0 || size < compact->log_size || awaits_verdict(worker))
        compact->asking_ns = worker->core->now_ns;
    compact->log_size = size;
    return old_size;
}
