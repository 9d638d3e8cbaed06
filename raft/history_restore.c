/* Builds a group's history from its records, at the start.
 *
 * The oldest segment may begin anywhere. Records are passed over up to the first BEGIN. That one
 * may belong to a rewrite that was given up, or even truncated. The true base then follows later,
 * because segments are released only up to it.
 */
#include <endian.h>
#include <string.h>

#include "raft/history.h"

static const char *restore_state(struct gf_group_history *history, const struct gf_record *record)
{
    if (record->term < history->term || record->term == 0)
        return "has a term that is lower than one before";
    if (record->term == history->term && history->vote != 0 && record->index != history->vote)
        return "has voted twice in one term";
    if (record->payload.size == sizeof(history->floor)) {
        memcpy(&history->floor, record->payload.data, sizeof(history->floor));
        history->floor = le64toh(history->floor);
    }
    gf_history_set_state(history, record->term, record->index);
    return NULL;
}

static const char *restore_base(struct gf_group_history *history, const struct gf_record *record)
{
    struct gf_base base = {.index = record->index, .term = record->term};

    if (history->term == 0)
        return NULL; /* its state was in the segment before */
    if (record->index == 0 || record->term == 0 || record->term > history->term)
        return "begins nowhere";
    if (!gf_members_parse_exact(record->payload, &base.members))
        return "has a list of members that does not read";
    gf_history_reset(history, &base);
    return NULL;
}

static const char *restore_commit(struct gf_group_history *history, uint64_t index)
{
    if (index > history->last_index)
        return "has committed an entry that it lacks";
    gf_history_commit(history, index);
    gf_history_trim(history, index, 0);
    gf_history_note_commit(history);
    if (history->bases_passed > 0)
        gf_history_rebase(history);
    return NULL;
}

static const char *restore_entry(struct gf_group_history *history, const struct gf_record *record,
                                 uint64_t owner)
{
    struct gf_members members;
    struct gf_kept *entry;

    if (record->index != history->last_index + 1)
        return "has an entry missing";
    if (record->term < gf_history_term_of(history, history->last_index) ||
        record->term > history->term)
        return "has an entry of a term that cannot be";
    if (!gf_entry_kind_fits(record->kind, record->payload.size))
        return "has an entry of a kind that this version does not know";
    if (record->kind == GF_ENTRY_MEMBERS && !gf_members_parse_exact(record->payload, &members))
        return "has a list of members that does not read";
    entry = gf_kept_copy(record->kind, record->term, record->payload);
    gf_history_append(history, entry);
    gf_kept_release(entry);
    history->persisted_index = history->last_index;
    /* A single node notes no commits. */
    return gf_members_votes(&history->members, owner) ? restore_commit(history, record->index)
                                                      : NULL;
}

static const char *restore_truncate(struct gf_group_history *history, uint64_t index)
{
    if (index > history->commit_index)
        gf_history_truncate(history, index);
    else if (history->commit_index == history->base.index)
        gf_history_reset(history, &(struct gf_base){0}); /* that BEGIN was not committed */
    else
        return "takes back what was agreed on";
    return NULL;
}

const char *gf_history_restore(struct gf_group_history *history, const struct gf_record *record,
                               uint64_t owner)
{
    bool has_begun = history->last_index > 0;

    switch (record->type) {
    case GF_RECORD_HARDSTATE:
        return restore_state(history, record);
    case GF_RECORD_RESET:
        return restore_base(history, record);
    case GF_RECORD_BEGIN:
        if (!has_begun)
            return restore_base(history, record);
        return record->index == history->last_index ? NULL : "begins again somewhere else";
    case GF_RECORD_ENTRY:
        if (!has_begun)
            return record->index == 1 ? restore_base(history, record) : NULL;
        return restore_entry(history, record, owner);
    case GF_RECORD_COMMIT:
        return has_begun ? restore_commit(history, record->index) : NULL;
    case GF_RECORD_TRUNCATE:
        return has_begun ? restore_truncate(history, record->index) : NULL;
    case GF_RECORD_TYPES_END:
        break;
    }
    return "has a record of a kind that this version does not know";
}
