/* Keeps, reads and frees cursors. See cursor.h. */
#include "shards/services/search/cursor.h"

#include "core/alloc.h"
#include "modules/aggregate/aggregate.h"
#include "shards/execution/clients/permit.h"
#include "shards/services/indexes/indexes.h"
#include "shards/services/search/search.h"
#include "shards/worker.h"

#define IDLE_MAX_MS 300000u
#define RANDOM_BITS 40u /* of an id, which must fit into a JavaScript number */

/* The places of the words of FT.CURSOR. */
enum { INDEX = 2, ID, COUNT_TOKEN, COUNT };

struct cursor {
    struct gf_link link; /* gf_searches.cursors */
    uint64_t id;
    const struct gf_schema *schema; /* held; an index that is created again has another */
    uint64_t user;
    uint64_t rules; /* a digest of the user's */
    uint64_t portion_count;
    uint64_t idle_max_ms;
    uint64_t expires_ns;
    bool is_busy; /* a runner writes a reply from it */
    struct gf_aggregate_result result;
};

/* NULL gives the first one. */
static struct cursor *cursor_next(const struct gf_worker *worker, const struct cursor *cursor)
{
    const struct gf_list *cursors = &worker->searches->cursors;
    struct gf_link *link =
        cursor ? gf_list_next(cursors, &cursor->link) : gf_list_peek_front(cursors);

    return link ? gf_container(link, struct cursor, link) : NULL;
}

static void cursor_destroy(struct cursor *cursor)
{
    gf_list_remove(&cursor->link);
    gf_schema_release(cursor->schema);
    gf_buf_deinit(&cursor->result.rows);
    gf_free(GF_MEMORY_OTHER, cursor);
}

static uint64_t rules_of(const struct gf_worker *worker, uint64_t user)
{
    const struct gf_user *limits = gf_permit_limits_of(worker, user);

    return limits ? limits->digest : 0;
}

/* A cursor whose portion may be lost ends, so that no client takes the rest for the whole. */
static void portion_reply(struct cursor *cursor, struct gf_runner *runner, struct gf_reply *reply)
{
    /* As in Redis, a full portion is never the last. */
    bool is_last = cursor->result.rows_left < cursor->portion_count;

    cursor->is_busy = true;
    gf_reply_array(reply, 2);
    gf_aggregate_reply(&cursor->result, cursor->portion_count, reply, &runner->task.pace);
    gf_reply_int(reply, is_last ? 0 : (int64_t)cursor->id);
    cursor->is_busy = false;
    cursor->expires_ns = runner->task.worker->core->now_ns + cursor->idle_max_ms * 1000000u;
    if (is_last || !gf_work_ok(&runner->work) || gf_reply_is_cut(reply))
        cursor_destroy(cursor);
}

/* ---- WITHCURSOR ------------------------------------------------------------------------------ */

static uint64_t id_create(struct gf_core *core)
{
    uint64_t random;

    core->driver->ops->random(core->driver, &random, sizeof(random));
    return (1 + (random >> (64 - RANDOM_BITS))) * core->count + core->id;
}

static struct cursor *cursor_create(struct gf_origin *origin, struct gf_aggregate_cursor wish)
{
    struct gf_worker *worker = origin->conn->worker;
    struct cursor *cursor = gf_alloc(GF_MEMORY_OTHER, sizeof(*cursor));

    *cursor = (struct cursor){
        .id = id_create(worker->core),
        .schema = gf_schema_acquire(origin->plan->request.schema),
        .user = origin->order.user,
        .rules = rules_of(worker, origin->order.user),
        .portion_count = wish.count,
        .idle_max_ms =
            wish.idle_max_ms > 0 && wish.idle_max_ms < IDLE_MAX_MS ? wish.idle_max_ms : IDLE_MAX_MS,
        .result = gf_aggregate_take(origin->plan),
    };
    gf_list_push_back(&worker->searches->cursors, &cursor->link);
    return cursor;
}

/* All cursors of a core may hold as much memory as one query. */
static bool cursors_fit(struct gf_runner *runner)
{
    const struct gf_worker *worker = runner->task.worker;
    uint64_t count = 0;
    uint64_t size = 0;

    for (const struct cursor *it = NULL; (it = cursor_next(worker, it)); count++)
        size += it->result.rows.size;
    if (count > worker->settings.search_max_cursors)
        return gf_runner_fail(runner, "ERR too many cursors are open (search-max-cursors)");
    return size <= runner->size_max ||
           gf_runner_fail(runner, "OOM the open cursors take too much memory");
}

bool gf_cursor_open(struct gf_origin *origin)
{
    struct cursor *cursor;

    if (origin->order.engine != &gf_aggregate_engine ||
        !gf_aggregate_cursor(origin->plan).is_wanted)
        return false;
    cursor = cursor_create(origin, gf_aggregate_cursor(origin->plan));
    if (cursor->result.rows_left < cursor->portion_count || cursors_fit(&origin->runner))
        portion_reply(cursor, &origin->runner, &origin->reply);
    else
        cursor_destroy(cursor);
    return true;
}

/* ---- FT.CURSOR, on the cursor's core. The origin leaves its reply alone meanwhile. ----------- */

/* 0 if there is none. */
static uint64_t number_at(const struct gf_origin *origin, uint32_t word)
{
    uint64_t number;

    return word < origin->order.words_count && gf_bytes_parse_u64(origin->words[word], &number)
               ? number
               : 0;
}

static struct cursor *cursor_find(const struct gf_origin *origin, const struct gf_worker *worker)
{
    const struct gf_instance *instance = gf_indexes_find(worker, origin->words[INDEX]);
    uint64_t id = number_at(origin, ID);

    for (struct cursor *it = NULL; instance && (it = cursor_next(worker, it));) {
        if (it->id == id && it->schema == instance->schema && it->user == origin->order.user &&
            it->rules == rules_of(worker, it->user) && !it->is_busy)
            return it;
    }
    return NULL;
}

static void read_run(struct gf_search_cores *cores, struct gf_runner *runner, struct gf_buf *answer)
{
    struct gf_origin *origin = gf_container(cores, struct gf_origin, cores);
    struct cursor *cursor = cursor_find(origin, runner->task.worker);

    (void)answer;
    if (!cursor) {
        gf_runner_fail(runner, "Cursor not found");
        return;
    }
    if (number_at(origin, COUNT) > 0)
        cursor->portion_count = number_at(origin, COUNT);
    portion_reply(cursor, runner, &origin->reply);
}

static void delete_run(struct gf_search_cores *cores, struct gf_runner *runner,
                       struct gf_buf *answer)
{
    struct gf_origin *origin = gf_container(cores, struct gf_origin, cores);
    struct cursor *cursor = cursor_find(origin, runner->task.worker);

    (void)answer;
    if (!cursor) {
        gf_runner_fail(runner, "Cursor does not exist");
        return;
    }
    cursor_destroy(cursor);
    gf_reply_ok(&origin->reply);
}

/* ---- FT.CURSOR, on the client's core --------------------------------------------------------- */

static void cursor_main(struct gf_origin *origin)
{
    uint64_t core = number_at(origin, ID) % origin->conn->worker->core->count;

    origin->timeout_ms = 0;
    (void)gf_search_cores_ask(&origin->cores, (uint16_t)core, 1); /* the work tells */
}

static bool words_check(struct gf_exec *x)
{
    const struct gf_bytes *words = x->args->words;
    uint64_t number;

    if (!gf_bytes_parse_u64(words[ID], &number))
        gf_reply_error_text(x->reply, "Bad cursor ID");
    else if (x->args->count > COUNT_TOKEN &&
             (x->args->count != COUNT + 1 || !gf_bytes_is(words[COUNT_TOKEN], "COUNT") ||
              !gf_bytes_parse_u64(words[COUNT], &number)))
        gf_reply_error_text(x->reply, "Bad value for COUNT");
    else
        return true;
    return false;
}

void gf_cursor_read(struct gf_exec *x)
{
    if (words_check(x))
        gf_origin_start(x, cursor_main)->cores.run = read_run;
}

void gf_cursor_delete(struct gf_exec *x)
{
    if (words_check(x))
        gf_origin_start(x, cursor_main)->cores.run = delete_run;
}

/* ---- all cursors of a core ------------------------------------------------------------------- */

uint64_t gf_cursors_count(const struct gf_instance *instance)
{
    uint64_t count = 0;

    for (const struct cursor *it = NULL; (it = cursor_next(instance->worker, it));)
        count += it->schema == instance->schema;
    return count;
}

static bool is_over(const struct gf_worker *worker, const struct cursor *cursor)
{
    const struct gf_instance *instance = gf_indexes_find(worker, cursor->schema->name);

    return cursor->expires_ns <= worker->core->now_ns || !instance ||
           instance->schema != cursor->schema;
}

void gf_cursors_tick(struct gf_worker *worker)
{
    for (struct cursor *it = cursor_next(worker, NULL), *next; it; it = next) {
        next = cursor_next(worker, it);
        if (!it->is_busy && is_over(worker, it))
            cursor_destroy(it);
    }
}

void gf_cursors_deinit(struct gf_worker *worker)
{
    for (struct cursor *it; (it = cursor_next(worker, NULL));)
        cursor_destroy(it);
}
