/* Keeps, reads and frees cursors. See cursor.h. */
#include "shards/services/search/cursor.h"

#include "core/alloc.h"
#include "core/random.h"
#include "modules/aggregate/scroll.h"
#include "shards/base/placement/directory.h"
#include "shards/base/stats/bounds.h"
#include "shards/execution/clients/permit.h"
#include "shards/execution/requests/words.h"
#include "shards/services/indexes/indexes.h"
#include "shards/services/search/search.h"
#include "shards/worker.h"

#define IDLE_MAX_MS 300000u
#define TICK_COUNT 128u      /* cursors that one tick looks at */
#define LARGE_USERS_COUNT 2u /* all cursors of a core may hold as much as so many queries ... */
#define SMALL_SHARES 16u     /* ... and each user always this part of one query's memory */
#define PORTION_SHARES 2u    /* a portion ends early at this part of one query's memory */

/* An id is random bits, the node and the core. It fits into a JavaScript number. */
#define ID_BITS 53u
#define NODE_BITS 11u
#define CORE_BITS 8u

_Static_assert(GF_NODES_MAX < 1u << NODE_BITS && GF_CORES_MAX <= 1u << CORE_BITS,
               "an id has room for each node and core");

struct gf_search_cursor {
    /* Written by its own core: */
    struct gf_cursor_entry entry;   /* zeroed until its first portion; then in the core's table */
    const struct gf_schema *schema; /* held; an index that is created again has another */
    struct gf_search_order order;   /* of its FT.AGGREGATE */
    struct gf_bytes *words;         /* of the order; owned; NULL until it has an id */
    size_t words_size;
    uint64_t rules; /* a digest of the user's */
    uint64_t timeout_ms;
    uint64_t idle_max_ms;
    uint64_t expires_ns;
    uint64_t room_size; /* for the steps of its borrower */
    bool is_scrolled;
    bool is_wanted; /* by WITHCURSOR */
    bool is_borrowed;
    bool awaits_ack;

    /* Written by the borrower: */
    struct gf_scroll scroll;
    uint64_t portion_count;
    bool goes_on; /* the reply has its id */
};

static struct gf_search_cursor *cursor_of(struct gf_cursor_entry *entry)
{
    return gf_container(entry, struct gf_search_cursor, entry);
}

static void cursor_destroy(struct gf_search_cursor *cursor, const struct gf_worker *worker)
{
    if (cursor->entry.id != 0)
        gf_cursor_table_remove(&worker->searches->cursors, &cursor->entry);
    gf_schema_release(cursor->schema);
    gf_scroll_deinit(&cursor->scroll);
    gf_free(GF_MEMORY_BUFFERS, cursor->words);
    gf_free(GF_MEMORY_OTHER, cursor);
}

static uint64_t rules_of(const struct gf_worker *worker, uint64_t user)
{
    const struct gf_user *limits = gf_permit_limits_of(worker, user);

    return limits ? limits->digest : 0;
}

static bool is_over(const struct gf_worker *worker, const struct gf_search_cursor *cursor)
{
    const struct gf_instance *instance = gf_indexes_find(worker, cursor->schema->name);

    return cursor->expires_ns <= worker->core->now_ns || !instance ||
           instance->schema != cursor->schema ||
           cursor->rules != rules_of(worker, cursor->order.user);
}

/* ---- ids ------------------------------------------------------------------------------------- */

static uint64_t id_create(const struct gf_worker *worker)
{
    uint16_t node = worker->layout.splits_keys ? worker->directory->self : GF_NO_NODE;
    struct gf_core *core = worker->core;
    uint64_t random, id;

    core->driver->ops->random(core->driver, &random, sizeof(random));
    do {
        id = gf_random_next(&random) >> (64 - ID_BITS + NODE_BITS + CORE_BITS) | 1;
        id = (id << NODE_BITS | (uint16_t)(node + 1)) << CORE_BITS | core->id;
    } while (gf_cursor_table_find(&worker->searches->cursors, id));
    return id;
}

uint16_t gf_cursor_node(uint64_t id)
{
    return (uint16_t)((id >> CORE_BITS) % (1u << NODE_BITS) - 1);
}

uint16_t gf_cursor_core(uint64_t id)
{
    return id % (1u << CORE_BITS);
}

/* ---- limits ---------------------------------------------------------------------------------- */

/* What the other cursors of the core leave to one cursor. */
struct allowance {
    bool has_place;
    uint64_t size;
};

static struct allowance allowance_of(const struct gf_search_cursor *cursor,
                                     const struct gf_runner *runner)
{
    const struct gf_worker *worker = runner->task.worker;
    const struct gf_cursor_table *table = &worker->searches->cursors;
    struct gf_cursor_sum own = gf_cursor_sum_of(&table->users, cursor->order.user);
    uint64_t limit = gf_less(LARGE_USERS_COUNT * runner->size_max, table->all.size - own.size);

    if (limit > runner->size_max)
        limit = runner->size_max;
    if (limit < runner->size_max / SMALL_SHARES)
        limit = runner->size_max / SMALL_SHARES;
    return (struct allowance){own.count < worker->settings.search_max_cursors,
                              gf_less(limit, own.size - cursor->entry.size)};
}

static uint64_t size_of(const struct gf_search_cursor *cursor)
{
    return sizeof(*cursor) + cursor->words_size + gf_scroll_size(&cursor->scroll);
}

/* ---- borrowing ------------------------------------------------------------------------------- */

/* The limits refuse only new cursors. An open one always has room to go on. */
static void cursor_lend(struct gf_search_cursor *cursor, struct gf_origin *origin,
                        const struct gf_runner *runner)
{
    uint64_t size = allowance_of(cursor, runner).size, size_min = runner->size_max / SMALL_SHARES;

    GF_ASSERT(!origin->cursor && !cursor->is_borrowed);
    cursor->room_size = size > size_min ? size : size_min;
    cursor->is_borrowed = true;
    cursor->goes_on = false;
    origin->cursor = cursor;
}

static const char *cursor_unknown_text(enum gf_cursor_verb verb)
{
    return verb == GF_CURSOR_DEL ? "Cursor does not exist" : "Cursor not found";
}

void gf_cursor_serve(struct gf_origin *origin, struct gf_runner *runner,
                     const struct gf_cursor_call *call)
{
    const struct gf_worker *worker = runner->task.worker;
    const struct gf_instance *instance = gf_indexes_find(worker, call->index);
    struct gf_cursor_entry *entry = gf_cursor_table_find(&worker->searches->cursors, call->id);
    struct gf_search_cursor *cursor = entry ? cursor_of(entry) : NULL;

    if (!cursor || !instance || cursor->schema != instance->schema ||
        cursor->order.user != origin->order.user || cursor->is_borrowed || is_over(worker, cursor))
        gf_runner_fail(runner, cursor_unknown_text(call->verb));
    else if (call->verb == GF_CURSOR_DEL)
        cursor_destroy(cursor, worker);
    else if (call->verb == GF_CURSOR_ACK)
        cursor->awaits_ack = false;
    else if (cursor->awaits_ack)
        gf_runner_fail(runner, "ERR a portion of the cursor may be lost; begin the query again");
    else
        cursor_lend(cursor, origin, runner);
}

void gf_cursor_return(struct gf_origin *origin, const struct gf_worker *worker)
{
    struct gf_search_cursor *cursor = origin->cursor;

    GF_ASSERT(cursor->is_borrowed);
    origin->cursor = NULL;
    if (!cursor->goes_on || !gf_work_ok(&origin->runner.work)) {
        cursor_destroy(cursor, worker);
        return;
    }
    cursor->is_borrowed = false;
    cursor->awaits_ack = !origin->held;
    cursor->expires_ns = worker->core->now_ns + cursor->idle_max_ms * 1000000u;
    gf_cursor_table_remove(&worker->searches->cursors, &cursor->entry);
    cursor->entry.size = size_of(cursor);
    gf_cursor_table_add(&worker->searches->cursors, &cursor->entry);
}

/* ---- WITHCURSOR ------------------------------------------------------------------------------ */

/* Creates origin->cursor, if the plan needs one. */
static void cursor_begin(struct gf_origin *origin)
{
    struct gf_aggregate_cursor wish = gf_aggregate_cursor(origin->plan);
    enum gf_scroll_use use = gf_scroll_use_of(origin->plan);
    bool is_scrolled = use == GF_SCROLL_ALWAYS || (use == GF_SCROLL_IF_LARGE && origin->is_large);
    const struct gf_worker *worker = origin->conn->worker;
    struct gf_search_cursor *cursor;

    origin->may_scroll = use != GF_SCROLL_NEVER;
    origin->is_large = is_scrolled;
    if (!wish.is_wanted && !is_scrolled)
        return;
    cursor = gf_alloc(GF_MEMORY_OTHER, sizeof(*cursor));
    *cursor = (struct gf_search_cursor){
        .schema = gf_schema_acquire(origin->plan->request.schema),
        .order = origin->order,
        .rules = rules_of(worker, origin->order.user),
        .timeout_ms = origin->timeout_ms,
        .idle_max_ms =
            wish.idle_max_ms > 0 && wish.idle_max_ms < IDLE_MAX_MS ? wish.idle_max_ms : IDLE_MAX_MS,
        .is_scrolled = is_scrolled,
        .is_wanted = wish.is_wanted,
        .scroll.seed = origin->since_ns,
        .portion_count = wish.count,
    };
    cursor_lend(cursor, origin, &origin->runner);
}

/* Gives a new cursor its id and its own words, if the limits allow it. */
static bool cursor_admit(struct gf_search_cursor *cursor, struct gf_runner *runner)
{
    struct allowance allowance = allowance_of(cursor, runner);
    struct gf_search_order *order = &cursor->order;

    if (!allowance.has_place)
        return gf_runner_fail(runner, "ERR too many cursors are open (search-max-cursors)");
    cursor->words_size = gf_words_copy_size(order->words, order->words_count);
    if (size_of(cursor) <= allowance.size)
        cursor->words = gf_alloc_try(GF_MEMORY_BUFFERS, cursor->words_size);
    if (!cursor->words)
        return gf_runner_fail(runner, "OOM the open cursors take too much memory");
    gf_words_copy_to(order->words, order->words_count, cursor->words);
    cursor->words[1] = cursor->schema->name; /* an alias may move */
    order->words = cursor->words;
    cursor->entry = (struct gf_cursor_entry){.id = id_create(runner->task.worker),
                                             .user = order->user,
                                             .index_id = order->index_id,
                                             .size = size_of(cursor)};
    gf_cursor_table_add(&runner->task.worker->searches->cursors, &cursor->entry);
    return true;
}

/* ---- portions -------------------------------------------------------------------------------- */

void gf_cursor_resume(struct gf_origin *origin, uint64_t count)
{
    origin->order = origin->cursor->order;
    origin->timeout_ms = origin->cursor->timeout_ms;
    if (count > 0)
        origin->cursor->portion_count = count;
}

void gf_cursor_ask(struct gf_origin *origin, struct gf_buf *question)
{
    if (origin->order.engine != &gf_aggregate_engine)
        return;
    if (origin->cursor && origin->cursor->order.index_id != origin->order.index_id) {
        if (origin->cursor->entry.id != 0) {
            gf_runner_fail(&origin->runner, cursor_unknown_text(GF_CURSOR_READ));
            return;
        }
        gf_cursor_return(origin, origin->conn->worker); /* a new one can begin again */
    }
    if (!origin->cursor)
        cursor_begin(origin);
    if (origin->cursor && origin->cursor->is_scrolled)
        gf_scroll_ask(&origin->cursor->scroll, origin->plan, origin->cursor->room_size, question);
}

void gf_cursor_take(struct gf_origin *origin)
{
    if (!origin->cursor->is_scrolled)
        origin->cursor->scroll =
            (struct gf_scroll){.result = gf_aggregate_take(origin->plan), .has_ended = true};
    if (origin->cursor->is_wanted)
        return;
    origin->runner.held_size = origin->cursor->scroll.result.rows.size;
    if (origin->runner.held_size > origin->runner.size_max)
        gf_budget_close(&origin->runner.work.budget, GF_BUDGET_NO_BYTES);
}

bool gf_cursor_is_wanted(const struct gf_search_cursor *cursor)
{
    return cursor->is_wanted;
}

bool gf_cursor_lacks_rows(const struct gf_origin *origin)
{
    const struct gf_search_cursor *cursor = origin->cursor;
    const struct gf_aggregate_result *result = &cursor->scroll.result;
    bool is_late = origin->timeout_ms > 0 && gf_origin_age_ms(origin) >= origin->timeout_ms;

    if (!cursor->is_wanted)
        return !cursor->scroll.has_ended;
    return !cursor->scroll.has_ended && result->rows_left < (is_late ? 1 : cursor->portion_count) &&
           result->rows.size - result->offset < origin->runner.size_max / PORTION_SHARES;
}

void gf_cursor_reply(struct gf_origin *origin)
{
    struct gf_search_cursor *cursor = origin->cursor;
    struct gf_scroll *scroll = &cursor->scroll;
    struct gf_runner *runner = &origin->runner;
    /* As in Redis, a full portion is never the last. */
    bool is_last = scroll->has_ended && scroll->result.rows_left < cursor->portion_count;

    if (!gf_work_ok(&runner->work))
        return;
    if (!cursor->is_wanted) {
        gf_aggregate_reply(&scroll->result, UINT64_MAX, &origin->reply, &runner->task.pace);
        return;
    }
    gf_reply_array(&origin->reply, 2);
    gf_aggregate_reply(&scroll->result, cursor->portion_count, &origin->reply, &runner->task.pace);
    if (cursor->is_scrolled)
        gf_scroll_trim(scroll, &runner->work);
    cursor->goes_on = !is_last && gf_work_ok(&runner->work) &&
                      (cursor->entry.id != 0 || cursor_admit(cursor, runner));
    gf_reply_int(&origin->reply, cursor->goes_on ? (int64_t)cursor->entry.id : 0);
    cursor->goes_on &= !gf_reply_is_cut(&origin->reply);
}

/* ---- all cursors of a core ------------------------------------------------------------------- */

uint64_t gf_cursors_count(const struct gf_instance *instance)
{
    return gf_cursor_sum_of(&instance->worker->searches->cursors.indexes, instance->id).count;
}

void gf_cursors_tick(struct gf_worker *worker)
{
    struct gf_cursor_table *table = &worker->searches->cursors;
    uint64_t count = table->all.count < TICK_COUNT ? table->all.count : TICK_COUNT;

    for (uint64_t i = 0; i < count; i++) {
        struct gf_search_cursor *cursor = cursor_of(gf_cursor_table_rotate(table));

        if (!cursor->is_borrowed && is_over(worker, cursor))
            cursor_destroy(cursor, worker);
    }
}

void gf_cursors_deinit(struct gf_worker *worker)
{
    struct gf_cursor_table *table = &worker->searches->cursors;

    while (table->all.count > 0)
        cursor_destroy(cursor_of(gf_cursor_table_rotate(table)), worker);
}
