/* The steps that use keys. See steps.h. */
#include "shards/cluster/routing/steps.h"

#include <stdio.h>

#include "core/histogram.h"
#include "modules/keyspace/stub.h"
#include "modules/registry.h"
#include "modules/row.h"
#include "modules/trait.h"
#include "shards/base/placement/wire_format.h"
#include "shards/cluster/ownership/parcel.h"
#include "shards/cluster/routing/job.h"
#include "shards/cluster/routing/undo.h"
#include "shards/cluster/routing/where.h"
#include "shards/cluster/transport/resp.h"
#include "shards/execution/clients/conn.h"
#include "shards/execution/jobs/job_fiber.h"
#include "shards/execution/run/execute.h"
#include "shards/execution/scripts/cold_keys.h"
#include "shards/execution/scripts/late_keys.h"
#include "shards/storage/hints/capture.h"
#include "shards/storage/hints/departure.h"
#include "shards/storage/hints/hints.h"
#include "shards/worker.h"

#define CALL_HEAD 3u /* words in front of the command */
#define EVENT_NAME_MAX 64
#define PIECE_FACTOR 2u /* times log-piece-size; each piece costs a round trip */

struct step {
    struct gf_batch *batch;
    struct gf_worker *worker;
    struct gf_undo *undo;
    const struct gf_bytes *words;
    uint32_t count;
    struct gf_chain *answer;
};

static bool number_of(struct gf_bytes word, uint64_t max, uint64_t *ret_number)
{
    return gf_bytes_parse_u64(word, ret_number) && *ret_number <= max;
}

/* An older node sends reads along with a @lock that may be refused. The partitions in a @lock are
 * only its sender's word. A hold may also have borrowed partitions whose logs take no entries. */
static bool is_held(const struct step *step, struct gf_bytes key)
{
    const struct gf_hold *hold = &step->batch->hold;
    struct gf_hold_key place = gf_hold_key_of(step->worker, key);
    bool has_key = hold->all_since_ms != 0 || (gf_touched_find(&hold->touched, place.hash) &&
                                               hold->uses[place.partition].is_listed);

    return has_key && gf_record_is_served(step->worker, place.partition);
}

static bool answer_with(const struct step *step, const char *text)
{
    gf_chain_append(step->answer, gf_bytes_of(text));
    return true;
}

static bool answer_error(const struct step *step, enum gf_message_id message)
{
    struct gf_reply reply;

    gf_reply_init(&reply, step->answer, 2);
    gf_reply_error(&reply, message);
    return true;
}

/* ---- @call ----------------------------------------------------------------------------------- */

static bool keys_are_held(const struct step *step, const struct gf_call *call)
{
    bool are_held =
        !((call->command->flags & GF_ALL_KEYS) || gf_command_sees_names(call->command)) ||
        step->batch->hold.all_since_ms != 0;
    struct gf_keys keys;

    gf_keys_init(&keys, call->command, call->words, call->words_count);
    for (uint32_t i = 0; i < keys.count && are_held; i++)
        are_held = is_held(step, call->words[keys.indexes[i]]);
    gf_keys_deinit(&keys);
    return are_held;
}

/* The door books a probe as a call. Nobody has seen that yet: the fiber has not paused since. */
static void call_uncount(struct gf_worker *worker, const struct gf_call *call)
{
    struct gf_command_stats *stats = gf_worker_stats_of(worker, call->command);

    if (call->duration_ns == 0) /* it was refused */
        return;
    GF_ASSERT(stats->calls > 0);
    stats->calls--;
    worker->counters.commands_processed--;
    if (worker->settings.latency_tracking)
        gf_histogram_add(stats->histogram, call->duration_ns, UINT64_MAX); /* -1 */
}

/* A session command that counts this node's keys runs in the hold that has them. As on any own
 * circuit, only the coordinator shows it to monitors and the slow log. */
static bool count_step(const struct step *step, const struct gf_call *call)
{
    struct gf_conn *conn = gf_call_conn(step->batch, call);

    conn->session.is_step = true;
    conn->session.on_core_port = call->caller.one_core && !call->in_script;
    if (step->batch->hold.all_since_ms == 0 ||
        gf_call_on_conn_here(step->batch, call, conn) != GF_TXN_GO)
        (void)answer_with(step, "@0\r\n");
    conn->session.is_step = false;
    conn->session.on_core_port = false;
    return true;
}

static bool call_step(const struct step *step)
{
    struct gf_call call = {.words = step->words + CALL_HEAD,
                           .words_count = step->count - CALL_HEAD,
                           .in_script = gf_step_is(step->words[0], "@script-call"),
                           .reply = step->answer};
    const struct gf_command *container;
    uint64_t db, mode;
    bool writes;

    if (step->count <= CALL_HEAD ||
        !number_of(step->words[1], step->worker->settings.databases - 1, &db) ||
        !number_of(step->words[2], 2 * GF_CALL_COUNTED - 1, &mode) ||
        (mode & GF_CALL_RESP_MASK) < 2)
        return false;
    call.caller =
        gf_call_caller(step->batch, (uint32_t)db, mode & GF_CALL_RESP_MASK, GF_BUDGET_CLIENT);
    call.caller.one_core = mode & GF_CALL_ONE_CORE;
    call.is_probe = mode & GF_CALL_PROBE;
    call.command = gf_registry_find_words(step->worker->plugins->registry, call.words,
                                          call.words_count, &container);
    if (!call.command || !gf_command_arity_ok(call.command, call.words_count) || !call.command->run)
        return answer_error(step, GF_MSG_CLUSTER_MODULE);
    if (call.command->traits & GF_COUNTS_KEYS)
        return count_step(step, &call);
    if (call.command->flags & GF_HOME)
        return answer_error(step, GF_MSG_CLUSTER_MODULE);
    if (!keys_are_held(step, &call))
        return answer_with(step, "@0\r\n");
    writes = call.command->flags & GF_WRITE;
    if (writes && step->batch->hold.txn.terms.reads)
        return false;
    if (writes)
        gf_undo_before_call(step->undo, &call);
    if (gf_call_on_keys_here(step->batch, &call) != GF_TXN_GO)
        (void)answer_with(step, "@0\r\n");
    if (writes)
        gf_undo_after(step->undo);
    else if (mode & GF_CALL_COUNTED)
        call_uncount(step->worker, &call);
    return true;
}

/* ---- @get and @put --------------------------------------------------------------------------- */

/* To a late key, @get is a read like any other, and @put is a write. */
static void late_key_treat(const struct step *step, struct gf_bytes key, bool writes,
                           void (*treat)(struct gf_hold *hold, const struct gf_call *call))
{
    struct gf_bytes words[] = {writes ? GF_BYTES("DEL") : GF_BYTES("EXISTS"), key};
    struct gf_call call = {.words = words, .words_count = GF_COUNT(words)};

    if (!gf_late_keys_possible(&step->batch->hold))
        return;
    call.command = gf_registry_find(step->worker->plugins->registry, words[0]);
    treat(&step->batch->hold, &call);
}

/* A value has one tap at most, and a move or a rewrite may have attached theirs. */
static bool goes_in_pieces(const struct step *step, const struct gf_parcel_place *place,
                           const struct gf_object *object)
{
    return gf_parcel_is_large(step->worker, place, object) && !gf_tap_of(place->keyspace, object);
}

static bool get_step(const struct step *step)
{
    struct gf_pace pace;
    struct gf_parcel_place place;
    const struct gf_object *object;
    struct gf_chain parcel = {0};
    uint64_t db;

    if (step->count < 3 || !number_of(step->words[1], step->worker->settings.databases - 1, &db) ||
        !is_held(step, step->words[2]))
        return false;
    if (step->worker->cold && !gf_batch_page_in(step->batch, (uint32_t)db, step->words[2]))
        return answer_error(step, GF_MSG_OOM);
    late_key_treat(step, step->words[2], false, gf_late_keys_before);
    place = gf_undo_place_of(&step->batch->hold, (uint32_t)db, step->words[2]);
    place.pace = gf_hold_pace_init(&pace, &step->batch->hold);
    if (!step->batch->job->request->caller.no_touch)
        (void)gf_keyspace_find_key(place.keyspace, gf_hold_key_of(step->worker, place.key).hash,
                                   place.key, place.now_ms); /* for eviction, it is in use */
    object = gf_stub_load_long(place.keyspace, gf_parcel_find(&place));
    late_key_treat(step, place.key, false, gf_late_keys_after);
    if (object && gf_parcel_memory(&place, object) > GF_COPY_SIZE_MAX)
        return answer_error(step, GF_MSG_COPY_TOO_LARGE);
    if (step->count > 3 && goes_in_pieces(step, &place, object))
        return answer_with(step, ":0\r\n");
    gf_parcel_save(&parcel, &place, object);
    gf_save_u64(&(struct gf_saver){.chain = &parcel}, place.now_ms);
    gf_resp_put_chain(step->answer, &parcel);
    return true;
}

void gf_step_tap_close(struct gf_step_tap *tap)
{
    if (!tap->object)
        return;
    if (tap->tap.value)
        tap->tap.type->attach(tap->tap.value, NULL);
    gf_chain_clear(&tap->tap.patches);
    tap->object = NULL;
}

static void piece_answer(const struct step *step, struct gf_step_tap *tap,
                         const struct gf_parcel_place *place, const struct gf_object *object)
{
    const struct gf_registry *registry = step->worker->plugins->registry;
    struct gf_piece piece = {.object = object, .is_first = !tap->object};
    struct gf_value value = gf_value_of(object);
    struct gf_chain bytes = {0}, parcel = {0};

    if (piece.is_first) {
        gf_tap_open(&tap->tap, &value, gf_registry_pieces(registry, value.type),
                    gf_registry_types(registry)[value.type]->name);
        tap->piece_size = PIECE_FACTOR * step->worker->settings.log_piece_size + place->key.size;
    }
    piece.is_last = gf_tap_next(&tap->tap, &value, &bytes, tap->piece_size);
    tap->object = piece.is_last ? NULL : object;
    gf_parcel_save_piece(&parcel, place, &piece, &bytes);
    gf_save_u64(&(struct gf_saver){.chain = &parcel}, place->now_ms);
    gf_resp_put_chain(step->answer, &parcel);
}

/* The object stays where it is, because a hold that pauses pins its heap. */
bool gf_step_piece(struct gf_batch *batch, struct gf_step_tap *tap, const struct gf_bytes *words,
                   uint32_t count, struct gf_chain *answer)
{
    struct step step = {batch, batch->hold.worker, NULL, words, count, answer};
    struct gf_parcel_place place;
    const struct gf_object *object;
    uint64_t db;

    if (count != 3 || !number_of(words[1], step.worker->settings.databases - 1, &db) ||
        !is_held(&step, words[2]))
        return false;
    place = gf_undo_place_of(&batch->hold, (uint32_t)db, words[2]);
    object = gf_parcel_find(&place);
    if (tap->object && tap->object != object)
        return false;
    if (!tap->object && !goes_in_pieces(&step, &place, object))
        return get_step(&step);
    if (gf_object_is_stub(object)) { /* it has gone back to disk for the values behind it */
        if (!gf_batch_page_in(batch, (uint32_t)db, words[2]))
            return answer_error(&step, GF_MSG_OOM);
        object = gf_stub_load_long(place.keyspace, gf_parcel_find(&place));
        if (!object)
            return get_step(&step);
    }
    piece_answer(&step, tap, &place, object);
    return true;
}

/* A value may have expired on its way. The log does not get it, so no later leader could tell. */
static void arrival_reap(const struct gf_edit_cause *cause, const struct gf_parcel *parcel)
{
    struct gf_key_edit edit;

    if (parcel->db != 0 || gf_hints_covering(cause->worker, parcel->key) == 0)
        return;
    gf_key_edit_init(&edit, cause, parcel->key);
    gf_departure_reap(&edit);
    gf_key_edit_deinit(&edit);
}

/* The event "new" can come before it. */
static struct gf_bytes first_change_of(const struct step *step)
{
    for (struct gf_loader rest = gf_loader_of(step->words[2]); gf_loader_left(&rest) > 0;) {
        bool is_change = gf_load_u64(&rest) & GF_EVENT_CHANGED;
        struct gf_bytes name = gf_load_bytes(&rest);

        if (is_change)
            return name;
    }
    return GF_BYTES("");
}

/* Sinks tell a command's change from an expiry by `x`, and do not look into it. An entry without
 * classes is no event: it names the command, for the change behind it that has no name. */
static void events_emit(const struct step *step, const struct gf_parcel *parcel, struct gf_exec *x,
                        struct gf_capture *capture)
{
    struct gf_loader loader = gf_loader_of(step->words[2]);
    struct gf_events *events = x->events;

    step->worker->events.client = step->batch->job->request->caller.client;
    while (gf_loader_left(&loader) > 0) {
        uint32_t classes = (uint32_t)gf_load_up_to(&loader, UINT32_MAX);
        struct gf_bytes text = gf_load_bytes(&loader);
        char name[EVENT_NAME_MAX];

        snprintf(name, sizeof(name), "%.*s", (int)text.size, text.size > 0 ? text.data : "");
        if (classes == 0)
            capture->command_name = text;
        else if (events->wanted & classes)
            events->emit(events, x, classes, name[0] ? name : NULL, parcel->db, parcel->key);
    }
}

static bool put_step(const struct step *step)
{
    struct gf_hold *hold = &step->batch->hold;
    struct gf_loader loader = gf_loader_of(step->words[step->count > 1]);
    struct gf_pace pace;
    struct gf_parcel_place place;
    const struct gf_edit_cause cause = gf_undo_cause_of(hold);
    struct gf_exec x = {.events = &step->worker->events.events};
    struct gf_capture capture;
    struct gf_parcel parcel;
    bool is_stored;

    if (step->count != 3 || hold->txn.terms.reads ||
        !gf_parcel_load(&loader, (uint32_t)step->worker->settings.databases, &parcel) ||
        parcel.kind == GF_PARCEL_PIECE || !is_held(step, parcel.key))
        return false;
    gf_undo_before_key(step->undo, parcel.db, parcel.key);
    late_key_treat(step, parcel.key, true, gf_late_keys_before);
    x.db = parcel.db;
    gf_capture_init(&capture, &cause, &x);
    if (parcel.db == 0)
        gf_capture_prepare_copy(&capture, parcel.key, first_change_of(step));
    place = gf_undo_place_of(hold, parcel.db, parcel.key);
    place.pace = gf_hold_pace_init(&pace, hold);
    if (!gf_parcel_find(&place) &&
        gf_keyspace_peek_key(place.keyspace, gf_hold_key_of(step->worker, place.key).hash,
                             place.key, 0))
        gf_events_gone(&step->worker->events, place.db, place.key, GF_EVENT_EXPIRED, "expired");
    is_stored = gf_parcel_store(&parcel, &place, NULL);
    if (step->worker->record.on)
        gf_record_key(step->worker, &hold->txn.terms.joint.staged, place.db, place.key,
                      place.now_ms);
    late_key_treat(step, parcel.key, true, gf_late_keys_after);
    events_emit(step, &parcel, &x, &capture);
    gf_capture_end(&capture);
    arrival_reap(&cause, &parcel);
    gf_undo_after(step->undo);
    step->worker->key_counts.changes++;
    return is_stored ? answer_with(step, "+OK\r\n") : answer_error(step, GF_MSG_OOM);
}

/* ---- @room and @busy ------------------------------------------------------------------------- */

static bool room_step(const struct step *step)
{
    if (gf_worker_has_room(step->worker, 0))
        return answer_with(step, "+OK\r\n");
    gf_obstacle_note(step->worker, GF_OBSTACLE_MEMORY);
    return answer_error(step, GF_MSG_OOM);
}

/* A hold refuses those who wait for it when it pauses. */
static bool busy_step(const struct step *step)
{
    struct gf_hold *hold = &step->batch->hold;

    if (step->count != 2)
        return false;
    hold->txn.terms.busy =
        gf_bytes_is(step->words[1], "1") ? GF_TXN_BUSY_FUNCTION : GF_TXN_BUSY_SCRIPT;
    gf_slice_set_long(&hold->slice, true);
    gf_hold_yield(hold, 0);
    return answer_with(step, "+OK\r\n");
}

bool gf_step_run(struct gf_batch *batch, struct gf_undo *undo, const struct gf_bytes *words,
                 uint32_t count, struct gf_chain *answer)
{
    struct step step = {batch, batch->hold.worker, undo, words, count, answer};

    if (gf_step_is(words[0], "@call") || gf_step_is(words[0], "@script-call"))
        return call_step(&step);
    if (gf_step_is(words[0], "@get"))
        return get_step(&step);
    if (gf_step_is(words[0], "@room"))
        return room_step(&step);
    if (gf_step_is(words[0], "@busy"))
        return busy_step(&step);
    return gf_step_is(words[0], "@put") && put_step(&step);
}
