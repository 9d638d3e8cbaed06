/* Takes each entry from memory, or else from a scan of its own. See reread.h. */
#include "raft/reread.h"

#include "core/alloc.h"
#include "raft/replica.h"
#include "raft/scan.h"

struct gf_reread {
    struct gf_replica *replica;
    struct gf_op *ready;
    uint64_t read_index; /* of the last entry that was given; 0: it has not begun */
    uint64_t last_index;
    struct gf_kept *lent; /* that entry, if it was in memory; a reference */
    struct gf_scan *scan; /* or NULL; owned */
    bool scan_is_idle;    /* the scan has given no entry yet */
};

static void scan_end(struct gf_reread *reread)
{
    gf_scan_close(reread->scan);
    reread->scan = NULL;
}

/* A scan ends at what was durable when it began. Later entries may have left memory since. */
static enum gf_reread_result disk_next(struct gf_reread *reread, struct gf_record *ret_record)
{
    const struct gf_group_history *history = &reread->replica->history;
    uint64_t index = reread->read_index + 1;

    for (;;) {
        enum gf_scan_result found;

        if (!reread->scan) {
            reread->scan =
                gf_scan_open_groups(history->wal, gf_group_filter_of(history->group),
                                    gf_history_position_of(history, index), reread->ready);
            reread->scan_is_idle = true;
        }
        found = gf_scan_next(reread->scan, ret_record);
        if (found == GF_SCAN_WAIT)
            return GF_REREAD_WAIT;
        if (found == GF_SCAN_FAILED || (found == GF_SCAN_END && reread->scan_is_idle))
            return GF_REREAD_FAILED;
        if (found == GF_SCAN_END) {
            scan_end(reread);
        } else if (ret_record->group == history->group &&
                   gf_history_is_entry(history, ret_record, index)) {
            reread->scan_is_idle = false;
            return GF_REREAD_PLAY;
        }
    }
}

enum gf_reread_result gf_reread_next(struct gf_reread *reread, struct gf_play *ret_play)
{
    const struct gf_group_history *history = &reread->replica->history;
    enum gf_reread_result result = GF_REREAD_PLAY;
    struct gf_record record = {0};

    gf_kept_release(reread->lent);
    reread->lent = NULL;
    *ret_play = (struct gf_play){.kind = GF_PLAY_ENTRY, .group = history->group};
    if (reread->read_index != 0 && reread->read_index >= reread->last_index)
        return GF_REREAD_END;
    if (reread->read_index < history->base.index) {
        scan_end(reread);
        reread->read_index = history->next_base.index;
        reread->last_index = history->commit_index;
        ret_play->kind = reread->read_index == 1 ? GF_PLAY_EMPTY : GF_PLAY_CUT;
        return GF_REREAD_PLAY;
    }
    reread->lent = gf_history_find(history, reread->read_index + 1);
    if (reread->lent) {
        reread->lent->references++;
        record.kind = reread->lent->kind;
        record.payload = gf_kept_payload(reread->lent);
    } else {
        result = disk_next(reread, &record);
    }
    reread->read_index += result == GF_REREAD_PLAY;
    if ((record.kind & GF_KIND_MASK) == GF_ENTRY_COMMAND)
        ret_play->entry = record.payload;
    return result;
}

struct gf_reread *gf_reread_open(struct gf_replicas *replicas, uint16_t group, struct gf_op *ready)
{
    struct gf_reread *reread = gf_alloc(GF_MEMORY_LOG, sizeof(*reread));

    *reread = (struct gf_reread){.replica = gf_replica_find(replicas, group), .ready = ready};
    return reread;
}

void gf_reread_close(struct gf_reread *reread)
{
    scan_end(reread);
    gf_kept_release(reread->lent);
    gf_free(GF_MEMORY_LOG, reread);
}
