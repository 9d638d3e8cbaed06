/* Changes to a group's log, in memory and as records. See history.h. */
#include "raft/history.h"

#include <endian.h>
#include <string.h>

#include "core/alloc.h"
#include "core/assert.h"
#include "raft/wal.h"

#define KEPT_FIRST 16u
#define POSITIONS_MAX 256u
#define POSITION_STEP 32u /* frames between two positions that are remembered */

/* ---- entries in memory ----------------------------------------------------------------------- */

static struct gf_kept *kept_init(struct gf_kept *entry, uint8_t kind, uint64_t term, size_t size)
{
    if (entry)
        *entry = (struct gf_kept){
            .term = term, .size = size, .kind = kind, .references = 1, .data = (char *)(entry + 1)};
    return entry;
}

struct gf_kept *gf_kept_create(uint8_t kind, uint64_t term, size_t size)
{
    return kept_init(gf_alloc_try(GF_MEMORY_LOG, sizeof(struct gf_kept) + size), kind, term, size);
}

struct gf_kept *gf_kept_copy(uint8_t kind, uint64_t term, struct gf_bytes payload)
{
    struct gf_kept *entry = gf_alloc(GF_MEMORY_LOG, sizeof(*entry) + payload.size);

    kept_init(entry, kind, term, payload.size);
    if (payload.size > 0)
        memcpy(entry->data, payload.data, payload.size);
    return entry;
}

struct gf_kept *gf_kept_own(uint8_t kind, uint64_t term, char *block, size_t size)
{
    struct gf_kept *entry = gf_kept_copy(kind, term, GF_BYTES(""));

    entry->owns_block = true;
    entry->data = block;
    entry->size = size;
    return entry;
}

struct gf_kept *gf_kept_take(uint8_t kind, uint64_t term, struct gf_buf *payload)
{
    struct gf_kept *entry = gf_kept_own(kind, term, payload->data, payload->size);
    int64_t block_size = (int64_t)gf_alloc_size(payload->data);

    gf_memory_add(GF_MEMORY_BUFFERS, -block_size);
    gf_memory_add(GF_MEMORY_LOG, block_size);
    *payload = (struct gf_buf){0};
    return entry;
}

void gf_kept_release(struct gf_kept *entry)
{
    if (!entry || --entry->references > 0)
        return;
    if (entry->owns_block)
        gf_free(GF_MEMORY_LOG, entry->data);
    gf_free(GF_MEMORY_LOG, entry);
}

static uint64_t kept_count(const struct gf_group_history *history)
{
    return history->last_index + 1 - history->first_kept;
}

static void kept_resize(struct gf_group_history *history, uint64_t capacity)
{
    struct gf_kept **ring = gf_alloc(GF_MEMORY_LOG, capacity * sizeof(struct gf_kept *));

    for (uint64_t index = history->first_kept; index <= history->last_index; index++)
        ring[index & (capacity - 1)] = gf_history_find(history, index);
    gf_free(GF_MEMORY_LOG, history->kept);
    history->kept = ring;
    history->kept_capacity = capacity;
}

static void kept_push(struct gf_group_history *history, struct gf_kept *entry)
{
    if (kept_count(history) == history->kept_capacity)
        kept_resize(history, history->kept_capacity > 0 ? 2 * history->kept_capacity : KEPT_FIRST);
    history->kept[++history->last_index & (history->kept_capacity - 1)] = entry;
    history->kept_size += sizeof(*entry) + entry->size;
    *history->kept_total += sizeof(*entry) + entry->size;
    entry->references++;
}

static void kept_drop(struct gf_group_history *history, uint64_t index)
{
    struct gf_kept *entry = gf_history_find(history, index);

    history->kept_size -= sizeof(*entry) + entry->size;
    *history->kept_total -= sizeof(*entry) + entry->size;
    gf_kept_release(entry);
}

static void kept_clear(struct gf_group_history *history)
{
    for (; history->kept_size > 0; history->first_kept++)
        kept_drop(history, history->first_kept);
}

/* A node with a full disk starts before its first entries are written. */
static bool is_on_disk(const struct gf_group_history *history, uint64_t index)
{
    uint64_t batch = gf_history_find(history, index)->batch;

    batch = batch > history->copy_batch ? batch : history->copy_batch;
    return batch == 0 || batch <= gf_wal_durable(history->wal);
}

void gf_history_trim(struct gf_group_history *history, uint64_t index, size_t size)
{
    if (index > history->commit_index)
        index = history->commit_index;
    if (index > history->persisted_index)
        index = history->persisted_index;
    while (history->kept_size > size && history->first_kept <= index &&
           is_on_disk(history, history->first_kept)) {
        kept_drop(history, history->first_kept);
        history->first_kept++;
    }
    if (history->kept_capacity > KEPT_FIRST && kept_count(history) < history->kept_capacity / 8)
        kept_resize(history, history->kept_capacity / 2);
}

/* ---- terms and positions --------------------------------------------------------------------- */

static struct gf_since *since_items(const struct gf_buf *list)
{
    return (struct gf_since *)(void *)list->data;
}

/* How many items begin at `index` or before it. */
static size_t since_count(const struct gf_buf *list, uint64_t index)
{
    size_t count = list->size / sizeof(struct gf_since);

    while (count > 0 && since_items(list)[count - 1].index > index)
        count--;
    return count;
}

static uint64_t since_find(const struct gf_buf *list, uint64_t index)
{
    size_t count = since_count(list, index);

    return count > 0 ? since_items(list)[count - 1].value : 0;
}

static void since_push(struct gf_buf *list, uint64_t index, uint64_t value)
{
    const struct gf_since item = {.index = index, .value = value};

    gf_buf_add(list, (struct gf_bytes){.data = (const char *)&item, .size = sizeof(item)});
}

static void since_forget_before(struct gf_buf *list, uint64_t index)
{
    size_t count = since_count(list, index);

    if (count > 1)
        gf_buf_consume(list, (count - 1) * sizeof(struct gf_since));
}

/* Keeps positions that lie an eighth of their age apart. So a scan reads little more than it needs,
 * however far back it begins. */
static void positions_thin(struct gf_buf *list, uint64_t now)
{
    struct gf_since *items = since_items(list);
    size_t count = 1;

    for (size_t i = 1; i < list->size / sizeof(*items); i++) {
        if (items[i].value - items[count - 1].value >= (now - items[i].value) / 8)
            items[count++] = items[i];
    }
    list->size = count * sizeof(*items);
}

static uint64_t history_position(const struct gf_group_history *history)
{
    return history->wal ? gf_wal_position(history->wal) : 0;
}

static void positions_note(struct gf_group_history *history, uint64_t index)
{
    uint64_t position = history_position(history);

    if (position < since_find(&history->positions, index) + POSITION_STEP)
        return;
    if (history->positions.size >= POSITIONS_MAX * sizeof(struct gf_since))
        positions_thin(&history->positions, position);
    since_push(&history->positions, index, position);
}

uint64_t gf_history_term_of(const struct gf_group_history *history, uint64_t index)
{
    return index <= history->last_index ? since_find(&history->terms, index) : 0;
}

uint64_t gf_history_position_of(const struct gf_group_history *history, uint64_t index)
{
    uint64_t position = since_find(&history->positions, index);

    return position > history->base.mark ? position : history->base.mark;
}

/* ---- changes --------------------------------------------------------------------------------- */

static void history_write(const struct gf_group_history *history, struct gf_record record)
{
    record.group = history->group;
    if (!history->is_restoring)
        gf_wal_append(history->wal, &record);
}

static void history_write_state(struct gf_group_history *history)
{
    uint64_t floor = htole64(history->floor);

    history->state_mark = history_position(history);
    history_write(history, (struct gf_record){
                               .type = GF_RECORD_HARDSTATE,
                               .index = history->vote,
                               .term = history->term,
                               .payload = {(const char *)&floor, floor != 0 ? sizeof(floor) : 0}});
}

/* All that a reader needs who has nothing from before. */
static void history_write_begin(struct gf_group_history *history, enum gf_record_type type)
{
    char members[GF_MEMBERS_SIZE_MAX];

    if (history->is_restoring)
        return;
    history_write_state(history);
    history_write(history, (struct gf_record){
                               .type = type,
                               .index = history->last_index,
                               .term = gf_history_term_of(history, history->last_index),
                               .payload = gf_members_format(&history->members, members),
                           });
}

static uint64_t history_batch(const struct gf_group_history *history)
{
    return history->is_restoring ? 0 : gf_wal_collecting(history->wal);
}

void gf_history_set_state(struct gf_group_history *history, uint64_t term, uint64_t vote)
{
    history->term = term;
    history->vote = vote;
    history->state_batch = history_batch(history);
    history_write_state(history);
}

/* It counts as persisted at once: the group says nothing until its state is durable. */
void gf_history_reset(struct gf_group_history *history, const struct gf_base *base)
{
    kept_clear(history);
    history->first_kept = base->index + 1;
    history->last_index = base->index;
    history->persisted_index = base->index;
    history->commit_index = base->index;
    history->noted_index = base->index;
    history->members_index = base->index;
    history->members = base->members;
    history->committed_members = base->members;
    history->positions.size = 0;
    history->terms.size = 0;
    since_push(&history->terms, base->index, base->term);
    history_write_begin(history, GF_RECORD_RESET);
    history->state_batch = history_batch(history);
    history->base = *base;
    history->base.mark = history->state_mark;
    history->next_base = history->base;
    history->end_index = 0;
    history->begun = history->base;
    history->begun_size = 0;
    history->lacks_end = base->index > 1;
    history->bases_passed = 0;
    if (base->index == 1)
        history->rewrite_size = 0;
}

static void members_take(const struct gf_kept *entry, struct gf_members *ret_members)
{
    bool is_valid = gf_members_parse_exact(gf_kept_payload(entry), ret_members);

    GF_ASSERT(is_valid);
}

void gf_history_append(struct gf_group_history *history, struct gf_kept *entry)
{
    uint64_t index = history->last_index + 1;

    if (entry->kind & GF_KIND_BEGINS) {
        history_write_begin(history, GF_RECORD_BEGIN);
        entry->mark = history->state_mark;
    }
    if (entry->kind == GF_ENTRY_MEMBERS) {
        members_take(entry, &history->members);
        history->members_index = index;
    }
    if (entry->term != since_find(&history->terms, index))
        since_push(&history->terms, index, entry->term);
    positions_note(history, index);
    entry->batch = history_batch(history);
    kept_push(history, entry);
    history_write(history, (struct gf_record){.type = GF_RECORD_ENTRY,
                                              .kind = entry->kind,
                                              .index = index,
                                              .term = entry->term,
                                              .payload = gf_kept_payload(entry),
                                              .holder = entry});
}

void gf_history_truncate(struct gf_group_history *history, uint64_t index)
{
    GF_ASSERT(index > history->commit_index);
    history_write(history, (struct gf_record){.type = GF_RECORD_TRUNCATE, .index = index});
    for (; history->last_index >= index; history->last_index--)
        kept_drop(history, history->last_index);
    if (history->persisted_index > history->last_index)
        history->persisted_index = history->last_index;
    history->terms.size = since_count(&history->terms, index - 1) * sizeof(struct gf_since);
    history->positions.size = since_count(&history->positions, index - 1) * sizeof(struct gf_since);

    history->members = history->committed_members;
    history->members_index = history->commit_index;
    for (uint64_t i = history->commit_index + 1; i <= history->last_index; i++) {
        if (gf_history_find(history, i)->kind != GF_ENTRY_MEMBERS)
            continue;
        members_take(gf_history_find(history, i), &history->members);
        history->members_index = i;
    }
}

void gf_history_commit(struct gf_group_history *history, uint64_t index)
{
    GF_ASSERT(index <= history->last_index);
    for (; history->commit_index < index; history->commit_index++) {
        const struct gf_kept *entry = gf_history_find(history, history->commit_index + 1);

        if (entry->kind == GF_ENTRY_MEMBERS)
            members_take(entry, &history->committed_members);
        if (entry->kind & GF_KIND_BEGINS) {
            history->begun = (struct gf_base){
                .index = history->commit_index,
                .term = gf_history_term_of(history, history->commit_index),
                .mark = entry->mark,
                .members = history->committed_members,
            };
            history->begun_size = 0;
        }
        history->begun_size += entry->size;
        if (entry->kind & GF_KIND_ENDS) {
            history->rewrite_size = history->begun_size;
            history->next_base = history->begun;
            history->end_index = history->commit_index + 1;
            history->bases_passed++;
            history->lacks_end = false;
        }
    }
}

/* The record lies behind the entries that it speaks of, so no disk has it without them. */
void gf_history_note_commit(struct gf_group_history *history)
{
    history->noted_index = history->commit_index;
    history_write(history,
                  (struct gf_record){.type = GF_RECORD_COMMIT, .index = history->commit_index});
}

/* By batch, not by index: an entry may have been replaced while the write was in flight. */
bool gf_history_persist(struct gf_group_history *history)
{
    uint64_t durable = gf_wal_durable(history->wal);
    uint64_t before = history->persisted_index;

    while (history->persisted_index < history->last_index &&
           gf_history_find(history, history->persisted_index + 1)->batch <= durable)
        history->persisted_index++;
    return history->persisted_index > before;
}

void gf_history_rebase(struct gf_group_history *history)
{
    uint64_t oldest = history->first_kept - 1;

    history->base = history->next_base;
    history->bases_passed = 0;
    since_forget_before(&history->positions, history->base.index);
    since_forget_before(&history->terms,
                        oldest < history->base.index ? oldest : history->base.index);
    gf_history_note_commit(history); /* a start must find the same base */
}

void gf_history_deinit(struct gf_group_history *history)
{
    kept_clear(history);
    gf_free(GF_MEMORY_LOG, history->kept);
    gf_buf_deinit(&history->terms);
    gf_buf_deinit(&history->positions);
}

void gf_history_check(const struct gf_group_history *history)
{
    GF_ASSERT(history->base.index <= history->next_base.index);
    GF_ASSERT(history->next_base.index <= history->commit_index);
    GF_ASSERT(history->commit_index <= history->last_index);
    GF_ASSERT(history->persisted_index <= history->last_index);
    GF_ASSERT(history->first_kept <= history->commit_index + 1);
    GF_ASSERT(history->first_kept <= history->persisted_index + 1);
    GF_ASSERT(gf_history_term_of(history, history->last_index) <= history->term);
}
