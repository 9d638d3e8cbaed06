/* ARCHIVE: what gofish-backup asks of the nodes (log/archive.h).
 *
 *     DESCRIBE;  OPEN on each node that has partitions;
 *     for (;;) { PREPARE, HOLD and MARK a cut;  READ until all have reached it;  STORED; }
 *
 * Each step has ended on all those nodes before the next begins. Only a spread cluster needs HOLD.
 * The tool of release 0.2 sends CUT for the three.
 *
 * A follower passes all but STORED on to its leader.
 */
#include "core/assert.h"
#include "modules/command/command.h"
#include "modules/trait.h"
#include "shards/admin/commands/archive_source.h"
#include "shards/base/placement/wire_format.h"
#include "shards/base/users/rights.h"
#include "shards/cluster/ownership/adoption.h"
#include "shards/execution/dispatch/fanout_command.h"
#include "shards/execution/dispatch/session.h"
#include "shards/server.h"
#include "shards/storage/log/archive.h"
#include "shards/storage/log/archive_format.h"
#include "shards/storage/log/cut.h"
#include "shards/storage/log/partial.h"
#include "shards/worker.h"

#define POLL_NS 500000u /* between two rounds of a command that waits for the logs */

struct archive_fanout {
    struct gf_fanout_command fanout; /* first */
    uint64_t id;
    uint64_t number;
    struct gf_buf places;
    bool has_moment; /* MARK: the node has reached `number` */
};

/* A core's answer. The client gets the highest number, and the bytes of all. */
struct slot {
    uint64_t number;
    struct gf_chain bytes;
    bool waits; /* PREPARE, MARK: for another round */
    struct gf_cut_ends ends;
};

static struct archive_fanout *archive_of(struct gf_fanout_command *fanout)
{
    return gf_container(fanout, struct archive_fanout, fanout);
}

static struct slot *slot_of(const struct gf_fanout_command *fanout, uint32_t core)
{
    return gf_fanout_command_slot(fanout, core);
}

static uint64_t slots_highest(const struct gf_fanout_command *fanout)
{
    uint64_t highest = 0;

    for (uint32_t core = 0; core < fanout->cores_count; core++) {
        if (slot_of(fanout, core)->number > highest)
            highest = slot_of(fanout, core)->number;
    }
    return highest;
}

static void slots_answer(struct gf_fanout_command *fanout, struct gf_reply *reply)
{
    struct gf_chain all = {0};

    gf_save_u64(&(struct gf_saver){.chain = &all}, slots_highest(fanout));
    for (uint32_t core = 0; core < fanout->cores_count; core++)
        gf_chain_splice(&all, &slot_of(fanout, core)->bytes);
    gf_reply_bulk_chain(reply, &all);
}

static void archive_deinit(struct gf_fanout_command *fanout)
{
    for (uint32_t core = 0; core < fanout->cores_count; core++) {
        gf_chain_clear(&slot_of(fanout, core)->bytes);
        gf_buf_deinit(&slot_of(fanout, core)->ends.places);
    }
    gf_buf_deinit(&archive_of(fanout)->places);
}

#define ARCHIVE_KIND                                                                               \
    .size = sizeof(struct archive_fanout), .slot_size = sizeof(struct slot),                       \
    .deinit = archive_deinit

static void refuse(struct gf_reply *reply, const char *why)
{
    gf_reply_error_format(reply, GF_MSG_PROTOCOL, gf_bytes_of(why), GF_BYTES(""));
}

/* Whether there is a log; if not, that is answered. */
static bool has_log(struct gf_exec *x, const struct gf_worker *worker)
{
    if (!worker->durable.journal && worker->settings.durability != GF_DURABILITY_NONE)
        gf_reply_error(x->reply, GF_MSG_LOADING);
    else if (!worker->durable.journal)
        refuse(x->reply, "this server keeps no log to back up: copy its keys with redis-cli --rdb");
    return worker->durable.journal != NULL;
}

static uint64_t first_number(struct gf_args *args, int64_t min)
{
    gf_args_next(args); /* the subcommand */
    return (uint64_t)gf_args_next_range(args, min, INT64_MAX, GF_MSG_OUT_OF_RANGE);
}

static bool are_places(struct gf_bytes places, uint32_t partitions_count)
{
    struct gf_loader loader = gf_loader_of(places);
    struct gf_log_place place;

    for (uint32_t i = 0; i < partitions_count && gf_loader_left(&loader) > 0; i++)
        (void)gf_archive_load_place(&loader, partitions_count, &place);
    return gf_loader_is_done(&loader);
}

/* Whether the client's user may; if not, that is answered. */
static bool may_read_all(struct gf_exec *x)
{
    const struct gf_user *limits = gf_session_of(x)->conn->limits;

    if (!limits || gf_rights_allow_reading_all(limits))
        return true;
    gf_reply_error_explain(x->reply, GF_MSG_NOPERM, "a backup's user must be able to read all keys",
                           "");
    return false;
}

/* A word that is left has places. */
static void archive_start(struct gf_exec *x, const struct gf_fanout_command_kind *kind, uint64_t id,
                          uint64_t number)
{
    const struct gf_worker *worker = gf_session_of(x)->worker;
    struct gf_bytes places = gf_args_left(x->args) > 0 ? gf_args_next(x->args) : GF_BYTES("");
    struct archive_fanout *archive;

    if (places.size > 0 && !are_places(places, worker->server->router.partitions_count))
        gf_args_fail(x->args, GF_MSG_SYNTAX);
    if (!gf_args_finish(x->args, x->reply) || !may_read_all(x) || !has_log(x, worker))
        return;
    archive = archive_of(gf_fanout_command_create(x, kind));
    archive->id = id;
    archive->number = number;
    gf_buf_add(&archive->places, places);
    gf_fanout_command_start(&archive->fanout);
}

/* ---- OPEN, READ, CLOSE ----------------------------------------------------------------------- */

static void open_on_core(struct gf_worker *worker, struct gf_fanout_command *fanout)
{
    const struct archive_fanout *archive = archive_of(fanout);

    slot_of(fanout, worker->core->id)->number =
        !gf_archive_open(worker, archive->id, archive->number, gf_buf_bytes(&archive->places));
}

static void open_answer(struct gf_fanout_command *fanout, struct gf_reply *reply)
{
    if (slots_highest(fanout) == 0)
        gf_reply_ok(reply);
    else
        refuse(reply, "too many backups are running");
}

static void archive_open(struct gf_exec *x)
{
    static const struct gf_fanout_command_kind kind = {ARCHIVE_KIND, .on_core = open_on_core,
                                                       .answer = open_answer};
    uint64_t id = first_number(x->args, 1);
    int64_t silence_s =
        gf_args_next_range(x->args, 1, GF_ARCHIVE_SILENCE_S_MAX, GF_MSG_OUT_OF_RANGE);

    archive_start(x, &kind, id, (uint64_t)silence_s);
}

static void read_on_core(struct gf_worker *worker, struct gf_fanout_command *fanout)
{
    const struct archive_fanout *archive = archive_of(fanout);
    struct slot *slot = slot_of(fanout, worker->core->id);

    slot->number =
        gf_archive_read(worker, archive->id, gf_buf_bytes(&archive->places), &slot->bytes);
}

/* Answers an enum gf_tail_state, and fragments. */
static void archive_read(struct gf_exec *x)
{
    static const struct gf_fanout_command_kind kind = {ARCHIVE_KIND, .on_core = read_on_core,
                                                       .answer = slots_answer};

    archive_start(x, &kind, first_number(x->args, 1), 0);
}

static void close_on_core(struct gf_worker *worker, struct gf_fanout_command *fanout)
{
    gf_archive_close(worker, archive_of(fanout)->id);
}

static void archive_close(struct gf_exec *x)
{
    static const struct gf_fanout_command_kind kind = {ARCHIVE_KIND, .on_core = close_on_core};

    archive_start(x, &kind, first_number(x->args, 1), 0);
}

/* ---- PREPARE, HOLD, MARK (log/cut.h) --------------------------------------------------------- */

static bool slots_wait(struct gf_fanout_command *fanout)
{
    bool waits = false;

    for (uint32_t core = 0; core < fanout->cores_count; core++)
        waits |= slot_of(fanout, core)->waits;
    fanout->rest_ns = POLL_NS;
    return waits && !gf_fanout_command_is_deserted(fanout);
}

static void prepare_on_core(struct gf_worker *worker, struct gf_fanout_command *fanout)
{
    struct gf_cut *cut = gf_archive_cut_of(worker, archive_of(fanout)->id);

    slot_of(fanout, worker->core->id)->waits = cut && !gf_cut_prepare(worker, cut);
    slot_of(fanout, worker->core->id)->number = gf_partial_is_here(worker);
}

/* Tools before release 0.4 take any status. */
static void prepare_answer(struct gf_fanout_command *fanout, struct gf_reply *reply)
{
    gf_reply_status(reply, gf_bytes_of(slots_highest(fanout) != 0 ? GF_PARTIAL_CODE : "OK"));
}

static void archive_prepare(struct gf_exec *x)
{
    static const struct gf_fanout_command_kind kind = {
        ARCHIVE_KIND, .on_core = prepare_on_core, .again = slots_wait, .answer = prepare_answer};

    archive_start(x, &kind, first_number(x->args, 1), 0);
}

static void hold_on_core(struct gf_worker *worker, struct gf_fanout_command *fanout)
{
    struct gf_cut *cut = gf_archive_cut_of(worker, archive_of(fanout)->id);

    if (cut)
        gf_cut_hold(worker, cut, archive_of(fanout)->number * 1000000u);
}

static void archive_hold(struct gf_exec *x)
{
    static const struct gf_fanout_command_kind kind = {ARCHIVE_KIND, .on_core = hold_on_core};
    uint64_t id = first_number(x->args, 1);
    int64_t limit_ms = gf_args_next_range(x->args, 1, GF_ARCHIVE_HOLD_MS_MAX, GF_MSG_OUT_OF_RANGE);

    archive_start(x, &kind, id, (uint64_t)limit_ms);
}

static void mark_on_core(struct gf_worker *worker, struct gf_fanout_command *fanout)
{
    struct slot *slot = slot_of(fanout, worker->core->id);

    if (!archive_of(fanout)->has_moment || slot->number != GF_CUT_GOOD)
        return;
    if (slot->ends.number == 0) {
        struct gf_cut *cut = gf_archive_cut_of(worker, archive_of(fanout)->id);

        slot->number = cut ? gf_cut_take(worker, cut, &slot->ends) : GF_CUT_BROKEN;
    } else if (!slot->waits) {
        return;
    }
    if (slot->number == GF_CUT_GOOD && gf_cut_is_lost(worker, &slot->ends))
        slot->number = GF_CUT_SPOILED;
    slot->waits = slot->number == GF_CUT_GOOD && slot->ends.position > worker->durable.settled;
}

static bool mark_again(struct gf_fanout_command *fanout)
{
    struct archive_fanout *archive = archive_of(fanout);

    if (archive->has_moment)
        return slots_wait(fanout);
    archive->has_moment = gf_cut_reach(fanout->worker, archive->number);
    fanout->rest_ns = archive->has_moment ? 0 : POLL_NS;
    return archive->has_moment || !gf_fanout_command_is_deserted(fanout);
}

static void mark_answer(struct gf_fanout_command *fanout, struct gf_reply *reply)
{
    struct slot *first = slot_of(fanout, 0);

    gf_save_u64(&(struct gf_saver){.chain = &first->bytes}, first->ends.time_ms);
    for (uint32_t core = 0; core < fanout->cores_count; core++) {
        struct slot *slot = slot_of(fanout, core);

        if (slot->number == GF_CUT_GOOD &&
            (slot->waits || slot->ends.number == 0 || slot->ends.number != first->ends.number))
            slot->number = GF_CUT_SPOILED;
        gf_chain_append(&slot->bytes, gf_buf_bytes(&slot->ends.places));
    }
    slots_answer(fanout, reply);
}

/* Answers an enum gf_cut_result, a time, and places. */
static void archive_mark(struct gf_exec *x)
{
    static const struct gf_fanout_command_kind kind = {ARCHIVE_KIND, .on_core = mark_on_core,
                                                       .again = mark_again, .answer = mark_answer};

    archive_start(x, &kind, first_number(x->args, 1), gf_cut_next(gf_session_of(x)->worker));
}

/* ---- DESCRIBE, SHARED, CUT, STORED ----------------------------------------------------------- */

static void archive_describe(struct gf_exec *x)
{
    const struct gf_worker *worker = gf_session_of(x)->worker;
    struct gf_chain description = {0};

    if (!may_read_all(x) || !has_log(x, worker))
        return;
    gf_archive_describe(worker, &description);
    gf_reply_bulk_chain(x->reply, &description);
}

static void shared_on_core(struct gf_worker *worker, struct gf_fanout_command *fanout)
{
    struct slot *slot = slot_of(fanout, worker->core->id);

    if (worker->core->id != 0)
        return;
    slot->number = worker->layout.logs_shared_state ? 1 : gf_adoption_version(worker);
    if (slot->number > archive_of(fanout)->number)
        gf_archive_shared(worker, &slot->bytes);
}

/* Answers their version; and the entry, if that is later than the one that the client has. Outside
 * a spread cluster the version is always 1. */
static void archive_shared(struct gf_exec *x)
{
    static const struct gf_fanout_command_kind kind = {ARCHIVE_KIND, .on_core = shared_on_core,
                                                       .answer = slots_answer};

    archive_start(x, &kind, 0, first_number(x->args, 0));
}

/* Each core or node adds one element: its time, and places. The row has neither GF_READ nor
 * GF_WRITE, so the command locks like a write, and logs nothing. */
static void archive_cut(struct gf_exec *x)
{
    struct gf_worker *worker = gf_worker_of(gf_core_here());
    struct gf_chain part = {0};

    if (!has_log(x, worker))
        return;
    gf_save_u64(&(struct gf_saver){.chain = &part}, gf_core_now_ms(worker->core));
    gf_archive_cut(worker, &part);
    gf_reply_array(x->reply, 1);
    gf_reply_bulk_chain(x->reply, &part);
}

static void archive_stored(struct gf_exec *x)
{
    struct gf_worker *worker = gf_session_of(x)->worker;
    _Atomic uint64_t *last_ms = &worker->server->backed_up_ms;
    uint64_t time_ms = first_number(x->args, 1);
    uint64_t now_ms = gf_core_now_ms(worker->core);

    if (!gf_args_finish(x->args, x->reply))
        return;
    if (time_ms > atomic_load(last_ms))
        atomic_store(last_ms, time_ms < now_ms ? time_ms : now_ms);
    gf_reply_ok(x->reply);
}

/* clang-format off */
#define ARCHIVE_FLAGS (GF_ADMIN | GF_NOSCRIPT | GF_NO_MULTI)
#define ARCHIVE_ROW .since = "7.2.0", .group = "server", .traits = GF_ALL_DATABASES
#define ID_ARG {.name = "id", .type = GF_ARG_INTEGER}

static const struct gf_command subcommands[] = {
    {
        .name = "DESCRIBE", .run = archive_describe, .flags = ARCHIVE_FLAGS | GF_HOME, .arity = 2,
        ARCHIVE_ROW, .complexity = "O(N), N = partitions",
        .summary = "Which logs there are, and on which nodes.",
    },
    {
        .name = "OPEN", .run = archive_open, .flags = ARCHIVE_FLAGS | GF_HOME, .arity = 5,
        ARCHIVE_ROW, .complexity = "O(N), N = partitions",
        .summary = "Keeps the log for a reader, until that is silent for so long.",
        GF_ARGS(ID_ARG, {.name = "seconds", .type = GF_ARG_INTEGER},
                {.name = "places", .type = GF_ARG_STRING}),
    },
    {
        .name = "PREPARE", .run = archive_prepare, .flags = ARCHIVE_FLAGS | GF_HOME, .arity = 3,
        ARCHIVE_ROW, .complexity = "O(1)",
        .summary = "Begins a reader's next cut.",
        GF_ARGS(ID_ARG),
    },
    {
        .name = "HOLD", .run = archive_hold, .flags = ARCHIVE_FLAGS | GF_HOME, .arity = 4,
        ARCHIVE_ROW, .complexity = "O(1)",
        .summary = "New writes wait for that cut, at most so long.",
        GF_ARGS(ID_ARG, {.name = "milliseconds", .type = GF_ARG_INTEGER}),
    },
    {
        .name = "MARK", .run = archive_mark, .flags = ARCHIVE_FLAGS | GF_HOME, .arity = 3,
        ARCHIVE_ROW, .complexity = "O(N), N = partitions",
        .summary = "Takes that cut: where this node's logs end at one moment.",
        GF_ARGS(ID_ARG),
    },
    {
        .name = "CUT", .run = archive_cut, .flags = ARCHIVE_FLAGS | GF_ALL_KEYS, .arity = 2,
        .merge = GF_MERGE_CONCAT,
        ARCHIVE_ROW, .complexity = "O(N), N = partitions",
        .summary = "Locks all keys, and tells where all logs end. For older tools.",
    },
    {
        .name = "READ", .run = archive_read, .flags = ARCHIVE_FLAGS | GF_HOME, .arity = -3,
        ARCHIVE_ROW, .complexity = "O(N), N = partitions",
        .summary = "A reader's next part of the log, up to a cut.",
        GF_ARGS(ID_ARG, {.name = "places", .type = GF_ARG_STRING, .flags = GF_ARG_OPTIONAL}),
    },
    {
        .name = "SHARED", .run = archive_shared, .flags = ARCHIVE_FLAGS | GF_HOME, .arity = 3,
        ARCHIVE_ROW, .complexity = "O(N), N = their bytes",
        .summary = "A spread cluster's settings and libraries, if newer; elsewhere the indexes.",
        GF_ARGS({.name = "version", .type = GF_ARG_INTEGER}),
    },
    {
        .name = "CLOSE", .run = archive_close, .flags = ARCHIVE_FLAGS | GF_HOME, .arity = 3,
        ARCHIVE_ROW, .complexity = "O(1)", .summary = "Ends a reader.",
        GF_ARGS(ID_ARG),
    },
    {
        .name = "STORED", .run = archive_stored, .flags = ARCHIVE_FLAGS | GF_HOME, .arity = 3,
        ARCHIVE_ROW, .complexity = "O(1)",
        .summary = "Notes the time of the latest backup, for INFO and the metrics.",
        GF_ARGS({.name = "unix-time-milliseconds", .type = GF_ARG_UNIX_TIME}),
    },
    GF_HELP_ROW("7.2.0", "server"),
};

static const struct gf_command commands[] = {
    {
        .name = "ARCHIVE", .arity = -2,
        .more_flags = GF_REPLACEABLE,
        .since = "7.2.0", .group = "server", .complexity = "As the subcommand's.",
        .summary = "What gofish-backup asks of a node. The answers are binary.",
        .subcommands = subcommands, .subcommands_count = GF_COUNT(subcommands),
    },
};
/* clang-format on */

const struct gf_module gf_archive_module = {
    .abi = GF_MODULE_ABI,
    .name = "archive",
    .commands = commands,
    .commands_count = GF_COUNT(commands),
};
