/* Commands into logs: as words, or key by key. See record.h. */
#include "shards/storage/log/record.h"

#include "core/alloc.h"
#include "core/assert.h"
#include "core/core.h"
#include "modules/keyspace/pieces.h"
#include "modules/keyspace/stub.h"
#include "modules/registry.h"
#include "modules/store.h"
#include "raft/journal.h"
#include "shards/base/partitions/command_run.h"
#include "shards/base/partitions/hidden.h"
#include "shards/server.h"
#include "shards/storage/log/compact.h"
#include "shards/storage/log/compact_room.h"
#include "shards/storage/log/cut.h"
#include "shards/storage/log/draft.h"
#include "shards/storage/log/epoch.h"
#include "shards/storage/log/joint_commit.h"
#include "shards/storage/log/open_joints.h"
#include "shards/storage/log/record_page.h"
#include "shards/worker.h"

#define KEYS_INSIDE 64

/* ---- where it is written ------------------------------------------------------------------- */

static struct gf_staged_entry *staged_of(struct gf_staged_entry **staged, uint16_t partition)
{
    struct gf_staged_entry *staged_entry = *staged;

    while (staged_entry && staged_entry->partition != partition)
        staged_entry = staged_entry->next;
    if (!staged_entry) {
        staged_entry = gf_alloc_zero(GF_MEMORY_LOG, sizeof(*staged_entry));
        staged_entry->partition = partition;
        staged_entry->next = *staged;
        *staged = staged_entry;
    }
    return staged_entry;
}

static struct gf_page staged_page(struct gf_staged_entry **staged, uint16_t partition)
{
    struct gf_staged_entry *staged_entry = staged_of(staged, partition);

    return (struct gf_page){.entry = &staged_entry->entry, .state = &staged_entry->state};
}

/* What its commands obey is said before them. */
static void page_limit(const struct gf_worker *worker, const struct gf_page *page)
{
    if (GF_UNLIKELY(page->state->limits != worker->record.limits)) {
        gf_entry_add_limits(page->entry, page->state, &worker->limits);
        page->state->limits = worker->record.limits;
    }
}

void gf_page_tell_safe(const struct gf_worker *worker, const struct gf_page *page)
{
    uint64_t known = atomic_load_explicit(&worker->server->epochs.known, memory_order_relaxed);

    if (known <= page->state->told)
        return;
    gf_entry_add_epoch(page->entry, page->state, GF_ENTRY_SAFE, known);
    page->state->told = known;
}

struct gf_entry_seen gf_page_seen(const struct gf_worker *worker, uint32_t db, uint64_t now_ms)
{
    return (struct gf_entry_seen){.now_ms = now_ms,
                                  .db = gf_hidden_exchange(worker->settings.databases, db)};
}

struct gf_page gf_page_bare(struct gf_worker *worker, uint16_t partition)
{
    return (struct gf_page){
        .entry = gf_journal_begin(worker->durable.journal, partition),
        .state = &worker->record.states[partition],
    };
}

/* flatten: every write comes this way, and the calls cost it 20 instructions. */
__attribute__((flatten)) struct gf_page gf_page_of_log(struct gf_worker *worker, uint16_t partition)
{
    struct gf_page page = gf_page_bare(worker, partition);

    if (GF_UNLIKELY(page.state->tied > page.state->told))
        gf_page_tell_safe(worker, &page);
    page_limit(worker, &page);
    return page;
}

/* For a write: it counts only if its epoch does. */
static inline struct gf_page log_page_tied(struct gf_worker *worker, uint16_t partition)
{
    struct gf_page page = gf_page_of_log(worker, partition);

    if (GF_UNLIKELY(worker->epoch.current > page.state->tied))
        gf_page_tie(worker, &page);
    return page;
}

/* The partition may be of a sleeping core that this one has taken (batches/borrow.h). */
static struct gf_page owner_page_tied(struct gf_worker *worker, uint16_t partition)
{
    struct gf_worker *owner = &worker->server->workers[worker->server->router.owners[partition]];
    struct gf_page page;

    if (owner == worker)
        return log_page_tied(worker, partition);
    gf_core_enter(owner->core);
    page = log_page_tied(owner, partition);
    gf_core_enter(worker->core);
    return page;
}

/* is_any: the partition may be of another core. */
static struct gf_page page_of(struct gf_worker *worker, uint16_t partition, bool is_any)
{
    struct gf_page page;

    if (!worker->record.staged)
        return is_any ? owner_page_tied(worker, partition) : log_page_tied(worker, partition);
    page = staged_page(worker->record.staged, partition);
    page_limit(worker, &page);
    return page;
}

void gf_record_part(struct gf_worker *worker, const struct gf_staged_entry *staged_entry,
                    const struct gf_joint *joint)
{
    struct gf_page page = log_page_tied(worker, staged_entry->partition);
    struct gf_entry_joint part = {
        .number = joint->number,
        .partitions = joint->partitions,
        .partitions_count = joint->partitions_count,
        .entry = {.data = staged_entry->entry.data, .size = staged_entry->entry.size},
    };

    if (joint->number == 0)
        gf_entry_append(page.entry, page.state, part.entry);
    else
        gf_entry_add_joint(page.entry, page.state, &part);
}

void gf_record_staged(struct gf_worker *worker, const struct gf_staged_entry *staged_entry,
                      const struct gf_joint *joint)
{
    if (gf_record_is_replicated(&worker->record) && joint->number == 0)
        GF_ASSERT(!staged_entry->next);
    gf_record_part(worker, staged_entry, joint);
    if (staged_entry->swapped && joint->number == 0) /* else once the joint is decided */
        gf_compact_restart(worker, staged_entry->partition);
}

void gf_record_outcome(struct gf_worker *worker, uint16_t partition, enum gf_entry_result what,
                       uint64_t number)
{
    struct gf_page page;

    gf_cut_look(worker);
    page = gf_page_of_log(worker, partition);
    gf_entry_add_outcome(page.entry, page.state, what, number);
}

void gf_record_done(struct gf_worker *worker, uint16_t partition, uint64_t joint)
{
    gf_record_outcome(worker, partition, GF_ENTRY_DONE, joint);
    gf_joints_add(&worker->record.joints, joint);
}

void gf_staged_entries_include(struct gf_staged_entry **staged, uint16_t partition)
{
    struct gf_page page = staged_page(staged, partition);

    if (page.entry->size == 0)
        (void)gf_entry_mark(page.entry, page.state);
}

void gf_staged_entries_salvage(struct gf_staged_entry **staged,
                               const struct gf_staged_entry *undone)
{
    struct gf_page page;

    if (undone->kept_size == 0)
        return;
    page = staged_page(staged, undone->partition);
    gf_entry_append(page.entry, page.state,
                    (struct gf_bytes){undone->entry.data, undone->kept_size});
}

bool gf_record_is_served(const struct gf_worker *worker, uint16_t partition)
{
    const struct gf_server *server = worker->server;

    return gf_serving_has(server->workers[server->router.owners[partition]].durable.serving,
                          partition);
}

void gf_staged_entries_free(struct gf_staged_entry *staged)
{
    while (staged) {
        struct gf_staged_entry *next = staged->next;

        gf_buf_deinit(&staged->entry);
        gf_free(GF_MEMORY_LOG, staged);
        staged = next;
    }
}

/* ---- key by key ---------------------------------------------------------------------------- */

static const struct gf_object *object_find(const struct gf_worker *worker, uint16_t partition,
                                           uint32_t db, struct gf_bytes key, uint64_t now_ms,
                                           bool loads)
{
    struct gf_keyspace *keyspace = worker->partitions[partition]->databases[db];
    uint64_t hash = gf_keyspace_hash(worker->server->hash_seed, key);

    if (!keyspace)
        return NULL;
    return (loads ? gf_keyspace_peek : gf_keyspace_peek_key)(keyspace, hash, key, now_ms);
}

static void add_gone(const struct gf_page *page, const struct gf_entry_seen *seen,
                     struct gf_bytes key)
{
    const struct gf_bytes words[] = {GF_BYTES("DEL"), key};

    gf_entry_add_words(page->entry, page->state, seen, words, GF_COUNT(words));
}

/* Returns false: the object is not what one of the command's drafts was made of. */
static bool add_draft(struct gf_draft *draft, const struct gf_page *page,
                      const struct gf_entry_seen *seen, const struct gf_object *object)
{
    const struct gf_value value = gf_value_of(object);

    while (draft && draft->value != gf_draft_address(&value))
        draft = draft->next;
    if (!draft)
        return false;
    gf_entry_add_value(page->entry, page->state, seen,
                       &(struct gf_entry_value){.key = gf_object_key(object),
                                                .expire_ms = gf_object_expire_ms(object),
                                                .draft = draft->id});
    *draft = (struct gf_draft){.next = draft->next};
    return true;
}

/* What a key is now. */
static void add_key(struct gf_worker *worker, uint32_t db, struct gf_bytes key, uint64_t now_ms,
                    bool is_any)
{
    uint16_t partition = (uint16_t)gf_router_partition(&worker->server->router, key);
    const struct gf_object *object = object_find(worker, partition, db, key, now_ms, true);
    const struct gf_entry_seen seen = gf_page_seen(worker, db, now_ms);
    struct gf_page page = page_of(worker, partition, is_any);

    if (!object)
        add_gone(&page, &seen, key);
    else if (!worker->record.draft || !add_draft(worker->record.draft, &page, &seen, object))
        gf_page_add_object(worker, &page, &seen, object, false);
}

/* ---- what a command has changed ------------------------------------------------------------ */

/* What was added to the page since it had `size_before` bytes is one command. */
static void note_command(const struct gf_worker *worker, uint32_t partition,
                         const struct gf_page *page, size_t size_before)
{
    if (GF_UNLIKELY(page->entry->size - size_before > GF_COMPACT_LONG_SIZE))
        gf_compact_note_command(worker, (uint16_t)partition, page->entry->size - size_before);
}

static void add_effect(struct gf_worker *worker, struct gf_effect *effect, uint64_t now_ms,
                       bool is_any)
{
    uint32_t partition = gf_router_partition(&worker->server->router, effect->key);
    const struct gf_entry_seen seen = {.now_ms = now_ms, .db = effect->db};
    struct gf_page page = page_of(worker, (uint16_t)partition, is_any);
    size_t size_before = page.entry->size;

    gf_entry_add(page.entry, page.state, &seen, effect->words_count);
    for (uint32_t i = effect->words_count; i > 0; i--)
        gf_entry_add_word(page.entry, gf_effect_word(effect));
    note_command(worker, partition, &page, size_before);
}

/* Writes down what was done to the changed keys, and forgets it. */
static void notes_flush(struct gf_worker *worker, struct gf_record_notes *notes, bool is_any)
{
    struct gf_effect effect;
    size_t place = 0;

    while (gf_effects_next(&notes->effects, &place, &effect)) {
        if (effect.words_count > 0)
            add_effect(worker, &effect, notes->x->now_ms, is_any);
        else
            add_key(worker, effect.db, effect.key, notes->x->now_ms, is_any);
    }
    gf_effects_clear(&notes->effects);
}

/* NULL: its words are enough, whatever it does. */
static struct gf_record_notes *notes_of(const struct gf_record *record, const struct gf_exec *x)
{
    struct gf_record_notes *notes = record->notes;

    while (notes && notes->x != x)
        notes = notes->next;
    return notes;
}

static struct gf_worker *worker_of(struct gf_event_sink *sink)
{
    return gf_container(gf_container(sink, struct gf_record, sink), struct gf_worker, record);
}

static void record_take(struct gf_event_sink *sink, const struct gf_event *event)
{
    struct gf_record_notes *notes = notes_of(&worker_of(sink)->record, event->x);

    if (notes)
        gf_effects_change(&notes->effects, event->db, event->key);
}

static void record_did(struct gf_event_sink *sink, struct gf_exec *x, const struct gf_bytes *words,
                       uint32_t count)
{
    struct gf_record_notes *notes = notes_of(&worker_of(sink)->record, x);

    if (notes)
        gf_effects_say(&notes->effects, words, count);
}

/* Whether what runs now may use several partitions. In a cluster that takes a joint commit. */
static bool may_spread(const struct gf_worker *worker, struct gf_staged_entry *const *staged)
{
    return !gf_record_is_replicated(&worker->record) || staged ||
           worker->server->router.partitions_count == 1;
}

/* ---- whole databases ----------------------------------------------------------------------- */

/* The changes before it are written before it: the command that does it is the latest. */
static void record_databases(struct gf_worker *worker, const struct gf_partition *partition,
                             uint32_t db, const struct gf_bytes *words, uint32_t count)
{
    const struct gf_entry_seen seen = gf_page_seen(worker, db, gf_core_now_ms(worker->core));
    struct gf_page page;

    GF_ASSERT(may_spread(worker, worker->record.staged));
    if (worker->record.notes)
        notes_flush(worker, worker->record.notes, true);
    page = page_of(worker, partition->id, true);
    gf_entry_add_words(page.entry, page.state, &seen, words, count);
    gf_durable_changed(worker, NULL);
}

static void record_cleared(struct gf_event_sink *sink, struct gf_partition *partition, uint32_t db)
{
    const struct gf_bytes word = GF_BYTES("FLUSHDB");

    if (partition->databases[db] && gf_record_is_served(worker_of(sink), partition->id))
        record_databases(worker_of(sink), partition, db, &word, 1);
}

static void record_swapped(struct gf_event_sink *sink, struct gf_partition *partition, uint32_t a,
                           uint32_t b)
{
    char numbers[2][GF_I64_TEXT_MAX];
    const struct gf_bytes words[] = {
        GF_BYTES("SWAPDB"),
        {.data = numbers[0], .size = gf_u64_format(numbers[0], a)},
        {.data = numbers[1], .size = gf_u64_format(numbers[1], b)},
    };

    if ((!partition->databases[a] && !partition->databases[b]) ||
        !gf_record_is_served(worker_of(sink), partition->id))
        return;
    record_databases(worker_of(sink), partition, 0, words, GF_COUNT(words));
    if (worker_of(sink)->record.staged)
        staged_of(worker_of(sink)->record.staged, partition->id)->swapped = true;
    else
        gf_compact_restart(worker_of(sink), partition->id);
}

/* ---- commands ------------------------------------------------------------------------------ */

/* The only partition that the command looks at; or GF_NO_PARTITION: there are several, or it may
 * look at any. */
static uint32_t only_partition(const struct gf_worker *worker, const struct gf_run *run)
{
    const struct gf_command *command = run->command;
    uint32_t indexes[KEYS_INSIDE];
    uint32_t only = GF_NO_PARTITION;
    uint32_t count;

    if ((command->flags & GF_ALL_KEYS) ||
        (command->finds_more && command->finds_more(run->words, run->words_count))) {
        GF_ASSERT(may_spread(worker, run->staged));
        return GF_NO_PARTITION;
    }
    count = gf_command_keys(command, run->words, run->words_count, indexes, KEYS_INSIDE);
    if (count > KEYS_INSIDE)
        return GF_NO_PARTITION;
    for (uint32_t i = 0; i < count; i++) {
        uint32_t partition = gf_router_partition(&worker->server->router, run->words[indexes[i]]);

        if (i > 0 && partition != only) {
            GF_ASSERT(may_spread(worker, run->staged));
            return GF_NO_PARTITION;
        }
        only = partition;
    }
    return only;
}

/* The longest word goes from the client's buffer straight to the log's batch. Returns false, and
 * logs nothing, if the journal does not take it that way. */
static bool record_with_inset(const struct gf_worker *worker, const struct gf_page *page,
                              const struct gf_entry_seen *seen, const struct gf_run *run)
{
    const struct gf_bytes *words = run->words;
    uint32_t longest = 0;
    size_t size = 0;
    size_t offset = 0;

    if (worker->record.staged || run->own_log) /* the page may belong to no journal, or another */
        return false;
    for (uint32_t i = 0; i < run->words_count; i++) {
        size += words[i].size;
        if (words[i].size > words[longest].size)
            longest = i;
    }
    if (!gf_journal_takes_inset(worker->durable.journal, words[longest].size,
                                size - words[longest].size))
        return false;
    gf_entry_add(page->entry, page->state, seen, run->words_count);
    for (uint32_t i = 0; i < run->words_count; i++) {
        if (i == longest)
            offset = gf_entry_omit_word(page->entry, words[i].size);
        else
            gf_entry_add_word(page->entry, words[i]);
    }
    gf_journal_end_with_inset(worker->durable.journal, offset, words[longest]);
    return true;
}

/* After a client's own command has run, only monitors read its arguments; the slow log shows their
 * beginnings. So a large value need not be in memory a third time. */
static __attribute__((noinline)) void
record_long_words(const struct gf_worker *worker, const struct gf_page *page,
                  const struct gf_entry_seen *seen, const struct gf_run *run, uint32_t partition)
{
    size_t size_before = page->entry->size;
    bool is_spent = gf_command_has_one_key(run->command) && !run->admitted && !run->part &&
                    !run->wait && !(worker->attention & GF_ATTENTION_MONITOR);

    if (record_with_inset(worker, page, seen, run))
        return;
    gf_entry_add(page->entry, page->state, seen, run->words_count);
    for (uint32_t i = 0; i < run->words_count; i++) {
        if (is_spent && i > (uint32_t)run->command->key_first)
            gf_entry_move_word(page->entry, run->words[i]);
        else
            gf_entry_add_word(page->entry, run->words[i]);
    }
    note_command(worker, partition, page, size_before);
}

static void record_words(struct gf_worker *worker, const struct gf_run *run,
                         const struct gf_exec *x, uint32_t partition)
{
    const struct gf_entry_seen seen = {
        .now_ms = x->now_ms,
        .seed = x->seed,
        .db = run->caller.db,
    };
    struct gf_page page = page_of(worker, (uint16_t)partition, run->own_log); /* of a transaction */

    if (!gf_entry_try_add_words(page.entry, page.state, &seen, run->words, run->words_count))
        record_long_words(worker, &page, &seen, run, partition);
}

/* It looks at one key, changes no other, and does so alike on every machine. MOVE has one key, and
 * changes it in two databases. */
static bool is_plain(const struct gf_command *command)
{
    return gf_command_has_one_key(command) && !(command->flags & (GF_TWO_DATABASES | GF_INEXACT));
}

/* A part of its keys may not be in the log again yet, behind which it is written. Of what other
 * cores do with their logs nothing is known here. */
static bool may_be_half(const struct gf_worker *worker, const struct gf_run *run,
                        uint32_t partition)
{
    return (run->staged && !run->own_log) || gf_compact_is_writing(&worker->compact, partition);
}

/* Its words are enough: whoever runs them again has all that it looks at. Who changed something and
 * answers an error has not done what his words say. */
static bool may_record_words(const struct gf_worker *worker, const struct gf_run *run,
                             uint32_t partition)
{
    return partition != GF_NO_PARTITION && !run->reply->failed &&
           (is_plain(run->command) ||
            (!(run->command->flags & GF_INEXACT) && !may_be_half(worker, run, partition)));
}

/* Its changes are told to record_take and record_did. */
static void notes_begin(struct gf_worker *worker, const struct gf_exec *x,
                        struct gf_record_notes *notes)
{
    struct gf_record *record = &worker->record;

    *notes = (struct gf_record_notes){.next = record->notes, .x = x};
    if (!record->notes)
        gf_events_want(&worker->events, &record->sink, GF_EVENT_CHANGED);
    record->notes = notes;
}

static void notes_end(struct gf_worker *worker, struct gf_record_notes *notes)
{
    struct gf_record *record = &worker->record;
    struct gf_record_notes **place = &record->notes;

    while (*place != notes)
        place = &(*place)->next;
    *place = notes->next;
    if (!record->notes)
        gf_events_want(&worker->events, &record->sink, 0);
    gf_effects_clear(&notes->effects);
}

static bool needs_notes(const struct gf_command *command)
{
    return !is_plain(command) && !gf_command_is_sum(command);
}

void gf_record_prefetch(const struct gf_worker *worker, uint16_t partition)
{
    __builtin_prefetch(&worker->record.states[partition], 1);
    gf_journal_prefetch(worker->durable.journal, partition);
}

/* `inline` keeps it inside the hot path, in a build with link-time optimization. */
inline void gf_record_begin(struct gf_worker *worker, const struct gf_run *run,
                            const struct gf_exec *x, struct gf_record_notes *notes)
{
    worker->record.staged = run->staged;
    if (!run->own_log) /* else its transaction has done that */
        gf_epoch_refresh(worker);
    if (needs_notes(run->command))
        notes_begin(worker, x, notes);
    notes->limits = worker->record.limits;
}

/* The command with the key at `index` alone, and what belongs to it. */
static void record_key_alone(struct gf_worker *worker, const struct gf_run *run,
                             const struct gf_exec *x, uint32_t index)
{
    const struct gf_entry_seen seen = {.now_ms = x->now_ms, .seed = x->seed, .db = run->caller.db};
    uint32_t first = (uint32_t)run->command->key_first;
    uint32_t step = (uint32_t)run->command->key_step;
    uint32_t partition = gf_router_partition(&worker->server->router, run->words[index]);
    struct gf_page page = page_of(worker, (uint16_t)partition, true);
    size_t size_before = page.entry->size;

    gf_entry_add(page.entry, page.state, &seen, first + step);
    for (uint32_t i = 0; i < first; i++)
        gf_entry_add_word(page.entry, run->words[i]);
    for (uint32_t i = 0; i < step; i++)
        gf_entry_add_word(page.entry, run->words[index + i]);
    note_command(worker, partition, &page, size_before);
}

/* Of a command with one key, or a sum: what it says of each, or what they are after an error. */
static void record_keys(struct gf_worker *worker, const struct gf_run *run, const struct gf_exec *x,
                        bool values)
{
    const struct gf_command *command = run->command;
    uint32_t last = command->key_last < 0 ? run->words_count - (uint32_t)-command->key_last
                                          : (uint32_t)command->key_last;

    for (uint32_t i = (uint32_t)command->key_first; i <= last; i += (uint32_t)command->key_step) {
        if (values)
            add_key(worker, run->caller.db, run->words[i], x->now_ms, true);
        else
            record_key_alone(worker, run, x, i);
    }
}

void gf_record_end(struct gf_worker *worker, const struct gf_run *run, const struct gf_exec *x,
                   struct gf_record_notes *notes)
{
    uint32_t partition = run->partition;
    /* The options may have changed while it paused. */
    bool by_values = notes->limits != worker->record.limits || gf_exec_is_inexact(x);

    worker->record.staged = run->staged; /* it may have paused */
    if (x->changed && !gf_command_has_one_key(run->command))
        partition = only_partition(worker, run);
    if (x->changed && !by_values && may_record_words(worker, run, partition))
        record_words(worker, run, x, partition);
    else if (needs_notes(run->command))
        notes_flush(worker, notes, partition == GF_NO_PARTITION || run->own_log);
    else if (x->changed)
        record_keys(worker, run, x, by_values || run->reply->failed);
    if (needs_notes(run->command))
        notes_end(worker, notes);
    worker->record.staged = NULL;
    gf_durable_watch(worker);
}

bool gf_record_takes_words(const struct gf_worker *worker, const struct gf_run *run)
{
    bool has_one_key = gf_command_has_one_key(run->command);

    return may_record_words(worker, run,
                            has_one_key ? run->partition : only_partition(worker, run));
}

void gf_record_pieces(struct gf_worker *worker, uint16_t partition, struct gf_bytes entry)
{
    struct gf_page page = gf_page_of_log(worker, partition);

    gf_entry_append(page.entry, page.state, entry);
    gf_durable_watch(worker);
}

void gf_record_discard(struct gf_worker *worker, uint16_t partition, uint64_t draft)
{
    struct gf_page page = page_of(worker, partition, false);

    gf_entry_add_draft(page.entry, page.state, &(struct gf_entry_value){.draft = draft},
                       &(struct gf_chain){0});
}

void gf_record_end_draft(struct gf_worker *worker, const struct gf_run *run,
                         const struct gf_exec *x, struct gf_record_notes *notes,
                         struct gf_draft **drafts)
{
    notes->limits = 0; /* as if the options had changed: it is logged by its values */
    worker->record.draft = *drafts;
    gf_record_end(worker, run, x, notes);
    worker->record.draft = NULL;
    worker->record.staged = run->staged;
    while (*drafts) {
        struct gf_draft *draft = *drafts;

        if (draft->id != 0)
            gf_record_discard(worker, draft->partition, draft->id);
        *drafts = draft->next;
        gf_free(GF_MEMORY_LOG, draft);
    }
    worker->record.staged = NULL;
}

static struct gf_buf *add_keyless(const struct gf_worker *worker, struct gf_page page,
                                  uint32_t count)
{
    const struct gf_entry_seen seen = {.now_ms = gf_core_now_ms(worker->core)};

    gf_entry_add(page.entry, page.state, &seen, count);
    return page.entry;
}

struct gf_buf *gf_record_command(struct gf_worker *worker, uint16_t partition, uint32_t words_count)
{
    return add_keyless(worker, gf_page_of_log(worker, partition), words_count);
}

struct gf_buf *gf_record_stage_command(const struct gf_worker *worker,
                                       struct gf_staged_entry **staged, uint16_t partition,
                                       uint32_t words_count)
{
    return add_keyless(worker, staged_page(staged, partition), words_count);
}

void gf_record_edit(struct gf_worker *worker, uint16_t partition, const struct gf_exec *x,
                    bool is_tied)
{
    struct gf_entry_seen seen = gf_page_seen(worker, x->db, x->now_ms);
    struct gf_page page =
        is_tied ? page_of(worker, partition, true) : gf_page_of_log(worker, partition);
    size_t size_before = page.entry->size;

    gf_entry_add_words(page.entry, page.state, &seen, x->args->words, x->args->count);
    note_command(worker, partition, &page, size_before);
}

void gf_record_evicted(struct gf_worker *worker, uint32_t db, struct gf_bytes key)
{
    const struct gf_entry_seen seen = {.now_ms = gf_core_now_ms(worker->core), .db = db};
    uint32_t partition = gf_router_partition(&worker->server->router, key);
    struct gf_page page = gf_page_of_log(worker, (uint16_t)partition);
    uint64_t hash = gf_keyspace_hash(worker->server->hash_seed, key);

    add_gone(&page, &seen, key);
    gf_durable_changed(worker, &hash);
}

void gf_record_key(struct gf_worker *worker, struct gf_staged_entry **staged, uint32_t db,
                   struct gf_bytes key, uint64_t now_ms)
{
    worker->record.staged = staged;
    add_key(worker, db, key, now_ms, true);
    worker->record.staged = NULL;
}

void gf_record_caught_up(struct gf_worker *worker, struct gf_staged_entry **staged, uint32_t db,
                         struct gf_bytes key, uint64_t now_ms, uint64_t then_ms)
{
    uint16_t partition = (uint16_t)gf_router_partition(&worker->server->router, key);
    const struct gf_object *object = object_find(worker, partition, db, key, now_ms, false);
    const struct gf_bytes purge[] = {GF_BYTES("PEXPIREAT"), key, GF_BYTES("0"), GF_BYTES("GT")};
    const struct gf_entry_seen seen = gf_page_seen(worker, db, object ? now_ms : then_ms);
    struct gf_page page;

    if (object && !gf_object_goes(object))
        return;
    page = staged_page(staged, partition);
    if (object)
        gf_entry_add_words(page.entry, page.state, &seen, purge, GF_COUNT(purge));
    else
        add_gone(&page, &seen, key);
}

/* ---- on and off ---------------------------------------------------------------------------- */

void gf_record_start(struct gf_worker *worker)
{
    struct gf_record *record = &worker->record;

    GF_ASSERT(!record->on);
    record->states = gf_alloc_zero(GF_MEMORY_OTHER, worker->server->router.partitions_count *
                                                        sizeof(*record->states));
    record->limits = 1;
    record->sink.sees_hidden = true;
    record->sink.take = record_take;
    record->sink.did = record_did;
    record->sink.cleared = record_cleared;
    record->sink.swapped = record_swapped;
    gf_events_add(&worker->events, &record->sink);
    record->on = true;
    if (worker->layout.has_copies)
        gf_open_joints_start(worker);
}

void gf_record_stop(struct gf_worker *worker)
{
    struct gf_record *record = &worker->record;

    if (!record->on)
        return;
    record->on = false;
    if (gf_record_is_replicated(record))
        gf_open_joints_stop(worker);
    gf_events_remove(&worker->events, &record->sink);
    gf_free(GF_MEMORY_OTHER, record->states);
    gf_buf_deinit(&record->joints);
}
