/* The next entry to apply. See play.h. */
#include "raft/play.h"

#include "raft/scan.h"

static void playable_add(struct gf_replica *replica)
{
    if (gf_link_is_free(&replica->playable_link))
        gf_list_push_back(&replica->set->playable, &replica->playable_link);
}

void gf_play_offer(struct gf_replica *replica)
{
    playable_add(replica);
    gf_replicas_defer(replica->set, replica->set->options.playable);
}

void gf_play_wipe(struct gf_replica *replica)
{
    gf_quiet_wake(replica);
    replica->played = replica->history.next_base.index;
    replica->is_ahead = false;
    replica->is_wiped = true;
    replica->is_loading = true;
    replica->loading_goal = 0;
    replica->loading_passes = 0;
    replica->set->scan_is_stale = true;
    gf_play_offer(replica);
}

void gf_replicas_rewind(struct gf_replicas *replicas)
{
    for (uint32_t i = 0; i < replicas->groups_count; i++)
        gf_play_wipe(&replicas->groups[i]);
}

void gf_replicas_rewind_group(struct gf_replicas *replicas, uint16_t group)
{
    gf_play_wipe(gf_replica_find(replicas, group));
}

/* Counts the group's next entry as played. Returns whether it is one for the owner. */
static bool entry_play(struct gf_replica *replica, uint8_t kind, struct gf_bytes payload,
                       struct gf_play *ret_play)
{
    const struct gf_group_history *history = &replica->history;

    if (++replica->played < history->commit_index && replica->played + 1 >= history->first_kept)
        playable_add(replica);
    gf_replicas_played(replica->set, payload.size);
    *ret_play = (struct gf_play){
        .kind = GF_PLAY_ENTRY, .group = history->group, .entry = payload, .index = replica->played};
    return (kind & GF_KIND_MASK) == GF_ENTRY_COMMAND;
}

static bool memory_next(struct gf_replica *replica, struct gf_play *ret_play)
{
    struct gf_kept *entry = gf_history_find(&replica->history, replica->played + 1);

    if (replica->serves)
        return false;
    if (replica->is_wiped) {
        replica->is_wiped = false;
        playable_add(replica);
        *ret_play = (struct gf_play){.kind = replica->played == 1 ? GF_PLAY_EMPTY : GF_PLAY_CUT,
                                     .group = replica->history.group};
        return true;
    }
    if (replica->played >= replica->history.commit_index)
        return false;
    replica->set->needs_scan |= !entry;
    if (!entry || !entry_play(replica, entry->kind, gf_kept_payload(entry), ret_play))
        return false;
    entry->references++;
    replica->set->lent = entry;
    return true;
}

/* ---- from the disk --------------------------------------------------------------------------- */

static void scan_end(struct gf_replicas *set)
{
    gf_scan_close(set->scan);
    set->scan = NULL;
}

static void scan_begin(struct gf_replicas *set)
{
    uint64_t first = UINT64_MAX;

    scan_end(set);
    for (uint32_t i = 0; i < set->groups_count; i++) {
        const struct gf_group_history *history = &set->groups[i].history;
        uint64_t next = set->groups[i].played + 1;

        if (!set->groups[i].serves && next < history->first_kept &&
            gf_history_position_of(history, next) < first)
            first = gf_history_position_of(history, next);
    }
    set->needs_scan = first != UINT64_MAX;
    set->scan_is_stale = false;
    set->scan_is_idle = true;
    if (set->needs_scan)
        set->scan = gf_scan_open(set->wal, first, set->options.playable);
}

static bool record_play(struct gf_replicas *set, const struct gf_record *record,
                        struct gf_play *ret_play)
{
    struct gf_replica *replica = gf_replica_find(set, record->group);

    if (!replica || replica->serves || record->index >= replica->history.first_kept ||
        !gf_history_is_entry(&replica->history, record, replica->played + 1))
        return false;
    set->scan_is_idle = false;
    return entry_play(replica, record->kind, record->payload, ret_play);
}

static bool disk_next(struct gf_replicas *set, struct gf_play *ret_play)
{
    enum gf_scan_result found;
    struct gf_record record;
    int error;

    if (!set->scan && set->tick < set->scan_tick)
        return false;
    if (!set->scan || set->scan_is_stale)
        scan_begin(set);
    if (!set->scan)
        return false;
    while ((found = gf_scan_next(set->scan, &record)) == GF_SCAN_RECORD) {
        if (record_play(set, &record, ret_play))
            return true;
    }
    if (found == GF_SCAN_WAIT)
        return false;
    error = gf_scan_error(set->scan);
    scan_end(set);
    if (error != GF_OK || set->scan_is_idle)
        gf_replicas_scan_failed(set, error != GF_OK ? error : GF_ECORRUPT);
    else
        gf_replicas_defer(set, set->options.playable);
    return false;
}

/* A scan would keep files. The groups stay on the list of those that are playable. */
static bool wipe_next(struct gf_replicas *set, struct gf_play *ret_play)
{
    scan_end(set);
    for (uint32_t i = 0; i < set->groups_count; i++) {
        if (set->groups[i].is_wiped && memory_next(&set->groups[i], ret_play))
            return true;
    }
    return false;
}

void gf_replicas_halt(struct gf_replicas *replicas, bool is_halted)
{
    if (replicas->runs && replicas->is_halted != is_halted)
        gf_replicas_defer(replicas, replicas->options.playable);
    replicas->is_halted = is_halted;
}

bool gf_replicas_next(struct gf_replicas *replicas, struct gf_play *ret_play)
{
    struct gf_link *link;

    gf_kept_release(replicas->lent);
    replicas->lent = NULL;
    if (!replicas->runs || (replicas->serves && !replicas->options.is_spread))
        return false;
    if (GF_UNLIKELY(replicas->is_halted))
        return wipe_next(replicas, ret_play);
    while ((link = gf_list_pop_front(&replicas->playable))) {
        if (memory_next(gf_container(link, struct gf_replica, playable_link), ret_play))
            return true;
    }
    return replicas->needs_scan && disk_next(replicas, ret_play);
}

void gf_play_stop(struct gf_replicas *set)
{
    scan_end(set);
    gf_kept_release(set->lent);
    set->lent = NULL;
}
