/* The states of a move on the core that has the keys. See move_out.h. */
#include "shards/cluster/ownership/move_out.h"

#include "core/alloc.h"
#include "shards/base/placement/directory.h"
#include "shards/cluster/ownership/move_in.h"
#include "shards/cluster/ownership/move_keys.h"
#include "shards/cluster/ownership/move_notes.h"
#include "shards/cluster/ownership/ownership.h"
#include "shards/cluster/ownership/state.h"
#include "shards/cluster/transport/circuit.h"
#include "shards/cluster/transport/relay.h"
#include "shards/cluster/transport/resp.h"
#include "shards/worker.h"

#define UNANSWERED_MAX 8u  /* slices on their way */
#define LOCKED_NS 200000u  /* between two looks at a partition or key that is in use */
#define WITHDRAWALS_MAX 3u /* of a pause in which a large key would have to be sent again */
#define LAGS_MAX 64u       /* messages for which a pause waits until the target has caught up */
#define DOUBLINGS_MAX 4u   /* of the rest after a refusal, and of the patience in a pause */

enum state { IDLE, SENDING, PAUSING, ENDING, HANDED };

/* Of one move, over all its attempts. */
struct setbacks {
    uint32_t lags;
    uint32_t withdrawals;
    uint32_t silences;
    uint32_t refusals;
    uint64_t refused_size; /* bytes of the longest refused attempt since a move has ended */
};

struct gf_move_out {
    struct gf_worker *worker;
    struct gf_move_sink sink;
    enum state state;
    uint64_t move;
    uint16_t partition;
    bool is_over; /* this attempt is to be cleared away */
    bool has_left;
    struct gf_circuit *circuit; /* or NULL */
    uint64_t attempt;           /* rises with each, over all moves */
    uint64_t wish;              /* the same for each pause */
    uint32_t unanswered_count;
    uint32_t awaited_count; /* the first of those keep the target busy: no pause begins */
    uint64_t heard_ns;      /* the last reply, or the beginning of ENDING */
    uint64_t attempt_size;  /* bytes sent */
    struct setbacks setbacks;
    bool has_ended;       /* END is sent */
    uint64_t rest_end_ns; /* no attempt and no pause begins before */
    uint64_t sent_size;
    struct gf_move_keys keys;
    struct gf_timer timer;
};

static void step_in(struct gf_move_out *out, uint64_t delay_ns)
{
    if (!out->has_left)
        gf_timer_start(out->worker->core, &out->timer, delay_ns);
}

static uint64_t doubled_timeout_ns(const struct gf_move_out *out, uint32_t times)
{
    return gf_directory_timeouts_ns(out->worker,
                                    1u << (times < DOUBLINGS_MAX ? times : DOUBLINGS_MAX));
}

static void rest(struct gf_move_out *out)
{
    out->rest_end_ns = out->worker->core->now_ns + gf_directory_timeouts_ns(out->worker, 1) / 10;
}

/* Core 0 must hear of each change of the wish. */
static void enter(struct gf_move_out *out, enum state state)
{
    out->state = state;
    gf_ownership_poke(out->worker);
}

static void attempt_end(struct gf_move_out *out)
{
    gf_circuit_close(out->circuit);
    out->circuit = NULL;
    out->is_over = true;
    step_in(out, 0);
}

/* ---- the circuit ----------------------------------------------------------------------------- */

static void circuit_ended(void *owner, bool may_have_run)
{
    struct gf_move_out *out = owner;

    (void)may_have_run; /* the next attempt replaces what the target has */
    out->circuit = NULL;
    rest(out);
    attempt_end(out);
}

static void circuit_replied(void *owner, struct gf_bytes reply)
{
    struct gf_move_out *out = owner;

    out->heard_ns = out->worker->core->now_ns;
    out->awaited_count -= out->awaited_count > 0;
    if (!gf_resp_is(reply, '+')) {
        if (gf_resp_is(reply, '-'))
            gf_incident_log(out->worker, GF_INCIDENT_PEER,
                            "cluster: partition %u cannot move: %.*s", out->partition,
                            (int)reply.size - 3, reply.data + 1);
        out->rest_end_ns = out->heard_ns + doubled_timeout_ns(out, out->setbacks.refusals++);
        if (out->attempt_size > out->setbacks.refused_size)
            out->setbacks.refused_size = out->attempt_size;
        attempt_end(out);
    } else if (--out->unanswered_count == 0 && out->has_ended) {
        gf_circuit_release(out->circuit);
        out->circuit = NULL;
        out->setbacks.refused_size = 0;
        enter(out, HANDED);
    } else {
        step_in(out, 0);
    }
}

static const struct gf_circuit_hooks circuit_hooks = {circuit_replied, circuit_ended};

static void message_send(struct gf_move_out *out, enum gf_move_message kind,
                         struct gf_chain *records)
{
    struct gf_chain *chain = gf_circuit_out(out->circuit);

    if (out->attempt_size >= out->setbacks.refused_size)
        out->sent_size += gf_chain_size(records);
    out->attempt_size += gf_chain_size(records);
    out->unanswered_count++;
    gf_resp_put_header(chain, '*', 7);
    gf_resp_put_word(chain, GF_BYTES("@move"));
    gf_resp_put_number(chain, kind);
    gf_resp_put_number(chain, out->partition);
    gf_resp_put_number(chain, out->move);
    gf_resp_put_number(chain, out->attempt);
    gf_resp_put_number(chain, out->worker->core->wall_us);
    gf_resp_put_chain(chain, records);
}

/* ---- steps ----------------------------------------------------------------------------------- */

static bool is_to_move(const struct gf_worker *worker, uint16_t id)
{
    const struct gf_directory *directory = worker->directory;

    return directory->map.partitions[id].move != 0 && directory->states[id] == GF_PARTITION_SERVED;
}

static bool is_same_move(const struct gf_move_out *out, uint16_t id)
{
    return out->partition == id && out->move == out->worker->directory->map.partitions[id].move;
}

static void keys_fetched(struct gf_fetch *fetch)
{
    step_in(gf_container(fetch, struct gf_move_out, keys.fetch), 0);
}

static void attempt_begin(struct gf_move_out *out, uint16_t id)
{
    struct gf_worker *worker = out->worker;
    const struct gf_cluster_map *map = &worker->directory->map;

    if (!is_same_move(out, id))
        out->setbacks = (struct setbacks){.refused_size = out->setbacks.refused_size};
    out->state = SENDING;
    out->partition = id;
    out->move = map->partitions[id].move;
    out->attempt++;
    out->attempt_size = 0;
    out->rest_end_ns = 0;
    out->unanswered_count = 0;
    out->awaited_count = 1;
    out->has_ended = false;
    out->keys = (struct gf_move_keys){
        .worker = worker, .partition = worker->partitions[id], .fetch.done = keys_fetched};
    out->keys.partition->move_notes = gf_move_notes_create(out->keys.partition->databases_count);
    gf_move_sink_listen(&out->sink, true);
    for (uint32_t db = 0; db < out->keys.partition->databases_count; db++) {
        if (out->keys.partition->databases[db])
            out->keys.keys_count += gf_keyspace_count(out->keys.partition->databases[db]);
    }
    out->circuit =
        gf_circuit_open(gf_relay_to(worker, map->partitions[id].target),
                        &(struct gf_circuit_terms){.version = map->version}, &circuit_hooks, out);
    message_send(out, GF_MOVE_BEGIN, &(struct gf_chain){0});
}

static void attempt_clear(struct gf_move_out *out)
{
    gf_fetch_end(&out->keys.fetch);
    gf_move_keys_abandon(&out->keys);
    gf_move_notes_destroy(out->keys.partition->move_notes);
    out->keys.partition->move_notes = NULL;
    gf_move_sink_listen(&out->sink, false);
    out->is_over = false;
    out->state = IDLE;
}

static void step_idle(struct gf_move_out *out)
{
    struct gf_worker *worker = out->worker;

    for (uint32_t i = 0; i < worker->owned_count; i++) {
        if (!is_to_move(worker, worker->owned[i]))
            continue;
        if (is_same_move(out, worker->owned[i]) && worker->core->now_ns < out->rest_end_ns)
            step_in(out, out->rest_end_ns - worker->core->now_ns);
        else if (gf_locks_is_away(&worker->locks, worker->owned[i]))
            step_in(out, LOCKED_NS);
        else
            attempt_begin(out, worker->owned[i]);
        return;
    }
}

/* The pause would last until the target has caught up. Writers may be faster than it, though. */
static void pause_consider(struct gf_move_out *out, bool has_sent)
{
    if (out->worker->core->now_ns < out->rest_end_ns || !gf_move_keys_are_few(&out->keys))
        return;
    if (out->awaited_count > 0 && out->setbacks.lags < LAGS_MAX) {
        out->setbacks.lags += has_sent;
        return;
    }
    out->wish++;
    enter(out, PAUSING);
}

/* A large key has changed in the moment before the pause. It is better sent while it serves. */
static void pause_reconsider(struct gf_move_out *out)
{
    if (out->setbacks.withdrawals < WITHDRAWALS_MAX && gf_move_keys_has_large(&out->keys)) {
        out->setbacks.withdrawals++;
        enter(out, SENDING);
    }
}

static void step_send(struct gf_move_out *out)
{
    const struct gf_move_notes *notes = out->keys.partition->move_notes;
    struct gf_chain records = {0};
    uint64_t cursor = notes->cursor;
    bool is_slow = gf_move_keys_next(&out->keys, &records);
    bool has_records = !gf_chain_empty(&records);

    if (has_records)
        message_send(out, GF_MOVE_KEYS, &records);
    if (is_slow)
        out->awaited_count = out->unanswered_count;
    if (out->state == SENDING)
        pause_consider(out, has_records);
    else if (out->state == ENDING)
        pause_reconsider(out);
    out->has_ended = out->state == ENDING && gf_move_keys_are_sent(&out->keys) &&
                     gf_locks_held(&out->worker->locks, out->partition) == 0;
    if (out->has_ended)
        message_send(out, GF_MOVE_END, &records);
    step_in(out, has_records || cursor != notes->cursor ? 0 : LOCKED_NS);
}

/* Clients wait for the paused partition. They should not wait until a target counts as lost. */
static void step_await(struct gf_move_out *out)
{
    uint64_t end_ns = out->heard_ns + doubled_timeout_ns(out, out->setbacks.silences);

    if (out->worker->core->now_ns < end_ns) {
        step_in(out, end_ns - out->worker->core->now_ns);
        return;
    }
    out->setbacks.silences++;
    attempt_end(out);
}

static void step(struct gf_timer *timer)
{
    struct gf_move_out *out = gf_container(timer, struct gf_move_out, timer);

    if (out->state == IDLE) {
        step_idle(out);
    } else if (!gf_locks_let_tidy(&out->worker->locks, out->partition)) {
        step_in(out, LOCKED_NS);
    } else if (out->is_over) {
        attempt_clear(out);
        enter(out, IDLE);
        step_in(out, 0);
    } else if (!out->has_ended && out->unanswered_count < UNANSWERED_MAX) {
        step_send(out);
    } else if (out->state == ENDING) {
        step_await(out);
    }
}

/* ---- for the node ---------------------------------------------------------------------------- */

struct gf_pause_wish gf_move_out_look(struct gf_worker *worker, const struct gf_pause_news *news)
{
    struct gf_move_out *out = worker->nodes->move_out;
    const struct gf_map_partition *it = &worker->directory->map.partitions[out->partition];
    uint64_t wish = out->wish * GF_CORES_MAX + worker->core->id;

    if (out->state != IDLE && (it->move != out->move || it->owner != worker->directory->self))
        attempt_end(out);
    if (out->state == PAUSING && news->refused == wish) {
        out->state = SENDING;
        rest(out);
    }
    if (out->state == PAUSING && news->quiet == wish) {
        out->state = ENDING;
        out->heard_ns = worker->core->now_ns;
    }
    if ((out->state == IDLE && !worker->nodes->is_at_rest) || out->state == ENDING)
        step_in(out, 0);
    if (out->state < PAUSING || out->is_over)
        return (struct gf_pause_wish){0};
    return (struct gf_pause_wish){.number = wish,
                                  .partition = out->partition,
                                  .handed = out->state == HANDED ? out->move : 0};
}

struct gf_move_progress gf_move_out_progress(const struct gf_worker *worker)
{
    const struct gf_move_out *out = worker->nodes ? worker->nodes->move_out : NULL;

    if (!out || out->state == IDLE)
        return (struct gf_move_progress){0};
    return (struct gf_move_progress){out->keys.keys_count, out->keys.walked_count};
}

uint64_t gf_move_out_sent(const struct gf_worker *worker)
{
    return worker->nodes->move_out->sent_size;
}

void gf_move_out_start(struct gf_worker *worker)
{
    struct gf_move_out *out = gf_alloc(GF_MEMORY_OTHER, sizeof(*out));

    *out = (struct gf_move_out){.worker = worker, .timer.fired = step};
    gf_move_sink_init(&out->sink, worker);
    worker->nodes->move_out = out;
}

void gf_move_out_leave(struct gf_worker *worker)
{
    struct gf_move_out *out = worker->nodes->move_out;

    out->has_left = true;
    gf_fetch_end(&out->keys.fetch);
    gf_circuit_close(out->circuit);
    out->circuit = NULL;
    gf_timer_stop(worker->core, &out->timer);
}

void gf_move_out_stop(struct gf_worker *worker)
{
    struct gf_move_out *out = worker->nodes->move_out;

    if (out->state != IDLE)
        attempt_clear(out);
    gf_move_sink_deinit(&out->sink);
    gf_free(GF_MEMORY_OTHER, out);
}
