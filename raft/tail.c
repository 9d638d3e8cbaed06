/* One scan for each set of goals. See tail.h.
 *
 * The disk of a cluster's node also has entries that were truncated later. Index and term tell the
 * committed one (Raft, section 5.3). A rewrite makes a group forget terms, so a tail has a copy.
 */
#include "raft/tail.h"

#include "core/alloc.h"
#include "core/hash.h"
#include "core/text.h"
#include "raft/journal_parts.h"
#include "raft/scan.h"
#include "raft/segments.h"
#include "raft/serve.h"

#define CHECKED_SIZE 4096u /* bytes of an open entry */
#define SKIP_SPEEDUP 8u    /* bytes that are passed over cost so much less than those given */
#define NOWHERE UINT64_MAX

/* One followed group. */
struct cursor {
    bool is_followed;
    bool is_unproven; /* its place may be of another log: the files were put back from a copy */
    struct gf_log_place place; /* no place: it begins at the first beginning from `mark` on */
    struct gf_log_place goal;
    uint64_t mark;
    struct gf_buf terms; /* in a cluster: struct gf_since, of committed entries */
};

struct gf_tail {
    struct gf_journal *journal;
    enum gf_tail_state state;
    struct gf_segments_pin pin;
    uint64_t position; /* in the write-ahead log: all before it has been given */

    struct gf_scan *scan; /* or NULL; owned */
    struct gf_op ready;
    struct gf_record record;
    bool has_record;       /* of which more is to be given */
    bool has_passed;       /* a record that a later scan needs, so `position` stays */
    uint32_t behind_count; /* cursors that are not at their goals, plus those unproven */

    struct cursor cursors[]; /* by group */
};

/* ---- places ---------------------------------------------------------------------------------- */

static const struct gf_group_history *history_of(const struct gf_journal *journal, uint16_t group)
{
    return journal->replicas ? &gf_replica_find(journal->replicas, group)->history : NULL;
}

static uint64_t last_index_of(const struct gf_journal *journal, uint16_t group)
{
    const struct gf_group_history *history = history_of(journal, group);

    return history ? history->last_index : journal_find(journal, group)->last_index;
}

static bool is_served(const struct gf_journal *journal, uint16_t group)
{
    const struct gf_replicas *replicas = journal->replicas;

    return !replicas ||
           (gf_serve_is_in_office(replicas) && gf_replica_find(replicas, group)->serves);
}

/* A hash of the last bytes, at most `size`, and in the low half their number. */
static uint64_t check_of(struct gf_bytes front, uint32_t size)
{
    struct gf_bytes last = front.size > size ? gf_text_skip(front, front.size - size) : front;

    return last.size > 0 ? gf_hash64(last.data, last.size, 0) << 32 | last.size : 0;
}

static struct gf_bytes entry_of(const struct gf_record *record)
{
    return gf_record_is_command(record) ? record->payload : GF_BYTES("");
}

/* Whether this is the entry that lay in front of the place when that was noted. */
static bool leads_to(struct gf_bytes entry, struct gf_log_place place)
{
    struct gf_bytes front = place.offset > 0 ? gf_text_head(entry, place.offset) : entry;

    return entry.size >= place.offset && check_of(front, (uint32_t)place.check) == place.check;
}

/* The entry whose term the place has. */
static uint64_t index_before(struct gf_log_place place)
{
    return place.index - (place.offset == 0);
}

static bool is_before(struct gf_log_place a, struct gf_log_place b)
{
    return a.index < b.index || (a.index == b.index && a.offset < b.offset);
}

struct gf_log_place gf_tail_end_of(const struct gf_journal *journal, uint16_t id)
{
    const struct gf_group_history *history = history_of(journal, id);
    const struct gf_group *group = journal_find(journal, id);
    struct gf_log_place end = {.index = last_index_of(journal, id) + 1,
                               .offset = group->open.size,
                               .term = history ? history->term : group->term,
                               .check = check_of(gf_buf_bytes(&group->open), CHECKED_SIZE)};

    if (end.offset == 0)
        end.term = history ? gf_history_term_of(history, history->last_index) : group->last_term;
    return is_served(journal, id) ? end : (struct gf_log_place){0};
}

struct gf_log_place gf_fragment_end(const struct gf_fragment *fragment)
{
    struct gf_log_place end = fragment->place;

    end.index += fragment->ends_entry;
    end.offset = fragment->ends_entry ? 0 : end.offset + fragment->bytes.size;
    end.check = check_of(fragment->bytes, UINT32_MAX);
    return end;
}

/* ---- terms ----------------------------------------------------------------------------------- */

static uint64_t term_at(const struct cursor *cursor, uint64_t index)
{
    const struct gf_since *terms = (const void *)cursor->terms.data;
    size_t count = cursor->terms.size / sizeof(*terms);

    while (count > 0 && terms[count - 1].index > index)
        count--;
    return count > 0 ? terms[count - 1].value : 0;
}

/* false: the group may have forgotten a term that the cursor lacks. */
static bool terms_learn(struct cursor *cursor, const struct gf_group_history *history)
{
    const struct gf_since *terms = (const void *)history->terms.data;
    uint64_t known = term_at(cursor, UINT64_MAX);

    for (size_t i = 0; i < history->terms.size / sizeof(*terms); i++) {
        if (terms[i].value > known && terms[i].index <= history->commit_index)
            gf_buf_add(&cursor->terms, (struct gf_bytes){(const char *)&terms[i], sizeof(*terms)});
    }
    return known == 0 || terms[0].value <= known;
}

/* ---- before a scan --------------------------------------------------------------------------- */

static void tail_worsen(struct gf_tail *tail, enum gf_tail_state state)
{
    tail->state = state > tail->state ? state : tail->state;
}

static void tail_pin(struct gf_tail *tail, uint64_t oldest)
{
    struct gf_segments *segments = gf_wal_segments(tail->journal->wal);

    gf_segments_pin(segments, &tail->pin,
                    gf_segments_holding(segments, tail->position, oldest)->number);
}

static void scan_end(struct gf_tail *tail)
{
    gf_scan_close(tail->scan);
    tail->scan = NULL;
    tail->has_record = false;
    tail->has_passed = false;
}

/* Whether all up to the goal is committed, and on this disk. */
static bool goal_is_settled(struct gf_tail *tail, uint16_t group)
{
    const struct gf_group_history *history = history_of(tail->journal, group);
    struct cursor *cursor = &tail->cursors[group];
    uint64_t index = index_before(cursor->goal);
    uint64_t term;

    if (!history)
        return journal_find(tail->journal, group)->commit_index >= index;
    if (history->last_index < index_before(cursor->place) || !terms_learn(cursor, history))
        tail_worsen(tail, GF_TAIL_BROKEN);
    term = term_at(cursor, index);
    if (history->commit_index >= index ? term != cursor->goal.term : term > cursor->goal.term)
        tail_worsen(tail, GF_TAIL_MISSED);
    return history->commit_index >= index && history->persisted_index >= index;
}

static void scan_begin(struct gf_tail *tail)
{
    struct gf_journal *journal = tail->journal;
    bool is_settled = true;
    bool has_news = false;

    tail->behind_count = 0;
    for (uint32_t i = 0; i < journal->groups_count; i++) {
        uint16_t group = journal->groups[i].id;
        const struct cursor *cursor = &tail->cursors[group];

        if (!cursor->is_followed)
            continue;
        if (cursor->goal.index == 0 || is_before(cursor->goal, cursor->place))
            tail_worsen(tail, GF_TAIL_MISSED);
        is_settled &= goal_is_settled(tail, group);
        has_news |= cursor->is_unproven || cursor->place.index <= last_index_of(journal, group);
        tail->behind_count +=
            (uint32_t)cursor->is_unproven + is_before(cursor->place, cursor->goal);
    }
    if (!has_news)
        tail->position = gf_wal_segments(journal->wal)->durable.position;
    if (tail->state != GF_TAIL_WAITING || !is_settled) {
        gf_journal_flush(journal);
        return;
    }
    tail->state = tail->behind_count > 0 ? GF_TAIL_READING : GF_TAIL_REACHED;
    if (tail->state == GF_TAIL_READING)
        tail->scan = gf_scan_open_pinned(journal->wal, &tail->pin, tail->position, &tail->ready);
}

/* ---- during a scan --------------------------------------------------------------------------- */

static void cursor_move(struct gf_tail *tail, struct cursor *cursor, struct gf_log_place place)
{
    cursor->place = place;
    if (!is_before(place, cursor->goal) && --tail->behind_count == 0)
        tail->state = GF_TAIL_REACHED;
}

static void cursor_prove(struct gf_tail *tail, struct cursor *cursor)
{
    const struct gf_record *record = &tail->record;

    if (record->index != index_before(cursor->place) || record->term != cursor->place.term)
        return;
    cursor->is_unproven = !leads_to(entry_of(record), cursor->place);
    if (cursor->is_unproven)
        tail_worsen(tail, GF_TAIL_GONE);
    else if (--tail->behind_count == 0)
        tail->state = GF_TAIL_REACHED;
}

/* Returns whether the scan's new record is the next entry of its group, in front of the goal. */
static bool record_look(struct gf_tail *tail)
{
    const struct gf_record *record = &tail->record;
    uint64_t position = gf_scan_position(tail->scan);
    bool is_entry = record->type == GF_RECORD_ENTRY;
    struct cursor *cursor;

    if (!tail->has_passed)
        tail->position = position;
    if (!journal_find(tail->journal, record->group) || !tail->cursors[record->group].is_followed)
        return false;
    cursor = &tail->cursors[record->group];
    if (cursor->place.index == 0 && position >= cursor->mark &&
        (is_entry ? record->index == 1 : record->type == GF_RECORD_BEGIN))
        cursor_move(tail, cursor, (struct gf_log_place){.index = record->index + 1});
    if (is_entry && cursor->is_unproven)
        cursor_prove(tail, cursor);
    if (!is_entry || cursor->is_unproven || record->index != cursor->place.index)
        return false;
    if (is_before(cursor->place, cursor->goal))
        return !tail->journal->replicas || record->term == term_at(cursor, record->index);
    tail->has_passed = true;
    return false;
}

/* Returns how many bytes it has given. An open entry may have been dropped, or have got a later
 * index than its goal expects. */
static size_t record_give(struct gf_tail *tail, size_t size, struct gf_tail_sink *sink)
{
    const struct gf_record *record = &tail->record;
    struct cursor *cursor = &tail->cursors[record->group];
    struct gf_bytes entry = entry_of(record);
    bool has_goal = record->index == cursor->goal.index;
    struct gf_bytes wanted = has_goal ? gf_text_head(entry, cursor->goal.offset) : entry;
    struct gf_fragment fragment = {.group = record->group, .place = cursor->place};

    if (has_goal && !leads_to(entry, cursor->goal)) {
        tail_worsen(tail, GF_TAIL_MISSED);
        return 0;
    }
    fragment.place.term = record->term;
    fragment.bytes = gf_text_head(gf_text_skip(wanted, cursor->place.offset), size);
    fragment.ends_entry = cursor->place.offset + fragment.bytes.size == entry.size;
    tail->has_record = cursor->place.offset + fragment.bytes.size < wanted.size;
    tail->has_passed |= !tail->has_record && !fragment.ends_entry;
    sink->take(sink, &fragment);
    cursor_move(tail, cursor, gf_fragment_end(&fragment));
    return fragment.bytes.size;
}

/* Returns whether it has got any further. */
static bool scan_slice(struct gf_tail *tail, size_t size, struct gf_tail_sink *sink)
{
    enum gf_scan_result result = GF_SCAN_RECORD;
    size_t done = 0;

    while (tail->state == GF_TAIL_READING && result == GF_SCAN_RECORD && done < size) {
        if (tail->has_record) {
            done += record_give(tail, size - done, sink);
        } else if ((result = gf_scan_next(tail->scan, &tail->record)) == GF_SCAN_RECORD) {
            tail->has_record = record_look(tail);
            done += GF_RECORD_HEADER_SIZE;
            done += tail->has_record ? 0 : tail->record.payload.size / SKIP_SPEEDUP;
        }
    }
    if (result == GF_SCAN_END && !tail->journal->replicas)
        tail_worsen(tail, GF_TAIL_GONE);
    else if (result == GF_SCAN_END || result == GF_SCAN_FAILED)
        tail_worsen(tail, GF_TAIL_BROKEN);
    return done > 0;
}

enum gf_tail_state gf_tail_read(struct gf_tail *tail, size_t size, struct gf_tail_sink *sink)
{
    bool has_moved;

    if (tail->state == GF_TAIL_WAITING)
        scan_begin(tail);
    has_moved = scan_slice(tail, size, sink);
    if (tail->state != GF_TAIL_READING)
        scan_end(tail);
    if (tail->pin.number != 0)
        tail_pin(tail, tail->pin.number);
    return tail->state == GF_TAIL_READING && !has_moved ? GF_TAIL_WAITING : tail->state;
}

/* ---- the owner's calls ----------------------------------------------------------------------- */

/* Returns where in the write-ahead log the cursor begins. */
static uint64_t follow_replica(struct gf_tail *tail, struct cursor *cursor,
                               const struct gf_group_history *history)
{
    if (cursor->place.index == 0)
        cursor->place = (struct gf_log_place){.index = history->next_base.index + 1};
    else if (cursor->place.index <= history->base.index ||
             gf_history_term_of(history, index_before(cursor->place)) != cursor->place.term)
        tail_worsen(tail, GF_TAIL_GONE);
    (void)terms_learn(cursor, history);
    cursor->is_unproven &= index_before(cursor->place) > history->base.index;
    return gf_history_position_of(history, index_before(cursor->place));
}

void gf_tail_follow(struct gf_tail *tail, uint16_t group, struct gf_log_place from)
{
    const struct gf_journal *journal = tail->journal;
    struct cursor *cursor = &tail->cursors[group];

    if (!is_served(journal, group)) {
        tail_worsen(tail, GF_TAIL_BROKEN);
        return;
    }
    if (from.index != 0 && index_before(from) > last_index_of(journal, group))
        tail_worsen(tail, GF_TAIL_GONE);
    cursor->is_followed = true;
    cursor->is_unproven = from.index != 0;
    cursor->place = from;
    if (journal->replicas)
        cursor->mark = follow_replica(tail, cursor, history_of(journal, group));
    else if (from.index == 0)
        cursor->mark = journal_find(journal, group)->needed;
    if (cursor->mark < tail->position)
        tail->position = cursor->mark;
    tail_pin(tail, 0);
}

void gf_tail_aim(struct gf_tail *tail, uint16_t group, struct gf_log_place goal)
{
    if (!tail->cursors[group].is_followed || tail->state > GF_TAIL_MISSED)
        return;
    scan_end(tail);
    tail->state = GF_TAIL_WAITING;
    tail->cursors[group].goal = goal;
}

bool gf_tail_keeps_files(const struct gf_tail *tail)
{
    const struct gf_segments *segments = gf_wal_segments(tail->journal->wal);

    return tail->pin.number != 0 && tail->pin.number < segments->items[segments->old_count].number;
}

static void scan_ready(struct gf_op *op, int result)
{
    (void)op; /* the owner asks again by itself */
    (void)result;
}

struct gf_tail *gf_tail_open(struct gf_journal *journal)
{
    struct gf_tail *tail =
        gf_alloc_zero(GF_MEMORY_LOG, sizeof(*tail) + journal->by_id_count * sizeof(struct cursor));

    tail->journal = journal;
    tail->position = NOWHERE;
    tail->ready.done = scan_ready;
    return tail;
}

void gf_tail_close(struct gf_tail *tail)
{
    scan_end(tail);
    gf_core_defer_cancel(tail->journal->core, &tail->ready);
    gf_segments_unpin(gf_wal_segments(tail->journal->wal), &tail->pin);
    for (uint32_t i = 0; i < tail->journal->by_id_count; i++)
        gf_buf_deinit(&tail->cursors[i].terms);
    gf_free(GF_MEMORY_LOG, tail);
}
