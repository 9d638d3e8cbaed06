/* The keeper's loop over the changes of libraries. With coroutines it would be:
 *
 *     for each change, in the order of arrival:
 *         if (check(change)) {
 *             record(change);
 *             await disk();        // only with `sync`
 *         }
 *         apply(change), here and on the other cores;
 */
#include "shards/execution/script_store/library_change.h"

#include "core/alloc.h"
#include "core/assert.h"
#include "shards/execution/script_store/catalog.h"
#include "shards/execution/script_store/library_record.h"
#include "shards/worker.h"

static struct gf_staged_entry **staged_of(const struct gf_library_change *change)
{
    return change->change.scope ? change->change.scope->staged : NULL;
}

/* NULL also while it has to wait for an EXEC. */
static struct gf_library_change *first_change(const struct gf_worker *keeper)
{
    struct gf_link *link = gf_list_peek_front(&keeper->catalog->library_changes);

    if (!link || (keeper->attention & GF_ATTENTION_LIBRARIES))
        return NULL;
    return gf_container(link, struct gf_library_change, link);
}

static bool name_is_taken(const struct gf_library_set *set, const struct gf_library_change *change,
                          const struct gf_library *library)
{
    const struct gf_library_entry *other = gf_library_set_find(set, library->name);

    return other && change->action == GF_LIBRARY_APPEND &&
           !(change->may_repeat && gf_bytes_equal(other->library->text, library->text));
}

/* Returns the refusal, and sets the name that it is about. */
static enum gf_message_id change_check(const struct gf_library_set *set,
                                       struct gf_library_change *change)
{
    const struct gf_library_set *added = &change->added;

    if (change->action == GF_LIBRARY_FLUSH)
        return GF_MSG_NONE;
    if (change->action == GF_LIBRARY_DELETE)
        return change->may_repeat || gf_library_set_find(set, change->name) ? GF_MSG_NONE
                                                                            : GF_MSG_NO_LIBRARY;
    for (const struct gf_library_entry *at = NULL; (at = gf_library_set_next(added, at));) {
        const struct gf_function *clash = gf_library_set_find_clash(set, at->library, added);

        if (name_is_taken(set, change, at->library)) {
            change->name = at->library->name;
            return GF_MSG_LIBRARY_EXISTS;
        }
        if (clash) {
            change->name = clash->program.name;
            return GF_MSG_FUNCTION_EXISTS;
        }
    }
    return GF_MSG_NONE;
}

/* All its records are in one batch of the log, so a crash keeps all of them or none. */
static void change_record(struct gf_worker *keeper, const struct gf_library_change *change)
{
    const struct gf_bytes flush[] = {GF_BYTES("FUNCTION"), GF_BYTES("FLUSH")};
    const struct gf_bytes removal[] = {GF_BYTES("FUNCTION"), GF_BYTES("DELETE"), change->name};

    if (change->action == GF_LIBRARY_FLUSH && !gf_list_empty(&keeper->catalog->libraries.entries))
        gf_library_record_words(keeper, staged_of(change), flush, GF_COUNT(flush));
    if (change->action == GF_LIBRARY_DELETE)
        gf_library_record_words(keeper, staged_of(change), removal, GF_COUNT(removal));
    gf_library_record_all(keeper, staged_of(change), &change->added);
}

static void change_apply(struct gf_worker *worker, const struct gf_change *base)
{
    const struct gf_library_change *change = (const struct gf_library_change *)base;
    struct gf_library_set *set = &worker->catalog->libraries;

    if (change->refusal != GF_MSG_NONE)
        return;
    if (staged_of(change))
        worker->attention |= GF_ATTENTION_LIBRARIES;
    if (change->action == GF_LIBRARY_FLUSH)
        gf_library_set_clear(set);
    if (change->action == GF_LIBRARY_DELETE)
        gf_library_set_remove(set, change->name);
    gf_library_set_add_all(set, &change->added);
}

/* Returns false if the change waits for the disk. */
static bool change_begin(struct gf_worker *keeper, struct gf_library_change *change)
{
    change->refusal = change_check(&keeper->catalog->libraries, change);
    if (change->refusal != GF_MSG_NONE)
        return true;
    keeper->key_counts.changes++;
    if (staged_of(change)) {
        change->change.scope->has_libraries = true;
        change_record(keeper, change);
        return true;
    }
    if (!keeper->record.on || !keeper->layout.logs_shared_state)
        return true;
    gf_record_tie(keeper, GF_LIBRARIES_PARTITION);
    change_record(keeper, change);
    gf_durable_watch(keeper);
    change->settle.position = gf_durable_seen(keeper);
    return !gf_durable_wait(keeper, &change->settle);
}

/* A refusal is spread too. Its client then finds on every core the library that was in the way. */
static void change_end(struct gf_worker *keeper, struct gf_library_change *change)
{
    gf_list_remove(&change->link);
    change_apply(keeper, &change->change);
    gf_change_spread(keeper, &change->change);
}

static void changes_run(struct gf_worker *keeper)
{
    struct gf_library_change *change;

    while ((change = first_change(keeper)) && change_begin(keeper, change))
        change_end(keeper, change);
}

static void change_settled(struct gf_worker *keeper, struct gf_settle *settle)
{
    change_end(keeper, gf_container(settle, struct gf_library_change, settle));
    changes_run(keeper);
}

static void change_decide(struct gf_worker *keeper, struct gf_change *base)
{
    struct gf_library_change *change = (struct gf_library_change *)base;

    gf_list_push_back(&keeper->catalog->library_changes, &change->link);
    if (first_change(keeper) == change) {
        changes_run(keeper);
    } else if (base->scope && base->scope->has_libraries) { /* the others wait for its EXEC */
        (void)change_begin(keeper, change);
        change_end(keeper, change);
    }
}

static void release_apply(struct gf_worker *worker, const struct gf_change *change)
{
    (void)change;
    GF_ASSERT(worker->attention & GF_ATTENTION_LIBRARIES);
    worker->attention &= ~(uint32_t)GF_ATTENTION_LIBRARIES;
}

static void release_decide(struct gf_worker *keeper, struct gf_change *change)
{
    release_apply(keeper, change);
    gf_change_spread(keeper, change);
    changes_run(keeper);
}

void gf_libraries_release(struct gf_worker *home, struct gf_change *change,
                          void (*done)(struct gf_worker *home, struct gf_change *change))
{
    *change = (struct gf_change){.decide = release_decide, .apply = release_apply, .done = done};
    gf_change_start(home, change);
}

void gf_library_change_init(struct gf_library_change *change, const struct gf_worker *home,
                            enum gf_library_action action,
                            void (*done)(struct gf_worker *home, struct gf_change *change))
{
    *change = (struct gf_library_change){
        .change = {.scope = home->catalog->scope,
                   .decide = change_decide,
                   .apply = change_apply,
                   .done = done},
        .action = action,
        .refusal = GF_MSG_NONE,
        .settle.done = change_settled,
    };
    gf_library_set_init(&change->added, home->catalog->libraries.seed);
}

static void mark_everywhere(const struct gf_library_set *set)
{
    for (const struct gf_library_entry *at = NULL; (at = gf_library_set_next(set, at));) {
        for (uint32_t i = 0; i < at->library->functions_count; i++)
            atomic_store(&at->library->functions[i].program.everywhere, true);
    }
}

void gf_library_change_deinit(struct gf_library_change *change)
{
    mark_everywhere(&change->added); /* by now each core has these functions, or none ever will */
    gf_library_set_clear(&change->added);
}

/* ---- for the log --------------------------------------------------------------------------- */

uint64_t gf_libraries_size(const struct gf_worker *keeper)
{
    return keeper->catalog->libraries.shared_size;
}

static void share_done(struct gf_worker *keeper, struct gf_change *change)
{
    gf_library_change_deinit((struct gf_library_change *)change);
    gf_free(GF_MEMORY_OTHER, change);
    keeper->loading.shares--;
}

void gf_libraries_share(struct gf_worker *keeper)
{
    struct gf_library_change *change;

    if (gf_list_empty(&keeper->catalog->libraries.entries))
        return;
    change = gf_alloc(GF_MEMORY_OTHER, sizeof(*change));
    gf_library_change_init(change, keeper, GF_LIBRARY_APPEND, share_done);
    gf_library_set_add_all(&change->added, &keeper->catalog->libraries);
    change->change.decide = gf_change_spread; /* the keeper and its log have them already */
    keeper->loading.shares++;
    gf_change_start(keeper, &change->change);
}

/* A change that waits for the disk is not applied yet, and its records will go with the old
 * files. */
void gf_libraries_rewrite(struct gf_worker *keeper)
{
    const struct gf_library_change *waiting = first_change(keeper);

    gf_library_record_all(keeper, NULL, &keeper->catalog->libraries);
    if (waiting)
        change_record(keeper, waiting);
}

static const struct gf_library_entry *entry_before(const struct gf_library_set *set,
                                                   const struct gf_library_entry *entry)
{
    struct gf_link *link = entry ? entry->link.prev : set->entries.head.prev;

    return link == &set->entries.head ? NULL : gf_container(link, struct gf_library_entry, link);
}

static bool set_has(const struct gf_library_set *set, const struct gf_library *library)
{
    const struct gf_library_entry *entry = gf_library_set_find(set, library->name);

    return entry && entry->library == library;
}

/* A core's set is an earlier state of the keeper's, in which new libraries come last. So only a
 * removal makes it read them all. */
void gf_libraries_adopt(struct gf_worker *worker, const struct gf_worker *keeper)
{
    const struct gf_library_set *wanted = &keeper->catalog->libraries;
    struct gf_library_set *own = &worker->catalog->libraries;
    const struct gf_library_entry *at = entry_before(wanted, NULL);

    if (worker == keeper)
        return;
    while (at && !set_has(own, at->library))
        at = entry_before(wanted, at);
    while ((at = gf_library_set_next(wanted, at)))
        gf_library_set_add(own, at->library);
    if (own->libraries.count == wanted->libraries.count)
        return;
    gf_library_set_clear(own);
    gf_library_set_add_all(own, wanted);
}

void gf_libraries_adopted(struct gf_worker *keeper)
{
    mark_everywhere(&keeper->catalog->libraries);
}
