/* The commands that couriers send. As commands they get a key's lock, its leader, its value from
 * disk, and an answer that waits for the commit. Admission keeps clients from HINTS. */
#include "core/text.h"
#include "modules/command/command.h"
#include "protocol/reply_budget.h"
#include "shards/cluster/transport/resp.h"
#include "shards/execution/run/execute.h"
#include "shards/services/courier/site_steps.h"
#include "shards/services/courier/sweeper.h"
#include "shards/storage/hints/departure.h"
#include "shards/storage/hints/feed_hint.h"
#include "shards/storage/hints/feed_stream.h"
#include "shards/storage/hints/survey.h"
#include "shards/storage/memory/eviction.h"
#include "shards/worker.h"

#define READ_STEP 8u           /* records, of which each may have a megabyte */
#define READ_SIZE (128u << 10) /* HINTS READ ends behind so many bytes */

/* Runs the rest of a command, whose arguments are at the word behind its key. */
static void edit_with(struct gf_exec *x, void (*run)(struct gf_exec *x, struct gf_key_edit *edit))
{
    uint8_t budget = x->reply->budgeted;
    struct gf_key_edit edit;

    if (budget == GF_BUDGET_CLIENT && (x->command->flags & GF_ADMIN))
        x->reply->budgeted = GF_BUDGET_SERVER; /* a courier may be on another node */
    x->args->index = (uint32_t)x->command->key_first + 1;
    gf_key_edit_init_strict(&edit, x);
    run(x, &edit);
    gf_key_edit_deinit(&edit);
    x->reply->budgeted = budget;
}

static uint32_t index_next(struct gf_args *args, uint32_t count)
{
    return (uint32_t)gf_args_next_range(args, 0, count - 1, GF_MSG_SYNTAX);
}

static uint64_t number_next(struct gf_args *args)
{
    uint64_t number = 0;

    if (!gf_bytes_parse_u64(gf_args_next(args), &number))
        gf_args_fail(args, GF_MSG_SYNTAX);
    return number;
}

/* ---- feeds ----------------------------------------------------------------------------------- */

static void records_read(struct gf_exec *x, struct gf_key_edit *edit)
{
    uint32_t index = index_next(x->args, GF_FEEDS_MAX);
    uint64_t count = 0, got = READ_STEP;
    struct gf_reply_open array;

    if (!gf_args_finish(x->args, x->reply))
        return;
    array = gf_reply_array_open(x->reply);
    for (size_t size = 0; got == READ_STEP && size < READ_SIZE; count += got) {
        struct gf_bytes records =
            gf_key_edit_run(edit, gf_hints_db(edit->cause.worker, index),
                            GF_WORDS(GF_BYTES("LRANGE"), edit->key, GF_WORD_OF(count),
                                     GF_WORD_OF(count + READ_STEP - 1)));

        got = gf_resp_count(records);
        if (got > 0)
            gf_reply_raw(x->reply, gf_resp_body(records), got);
        size += records.size + got * edit->key.size;
    }
    gf_reply_close(x->reply, array, count);
}

/* Returns false after it has answered an error. */
static bool entries_add(struct gf_exec *x, struct gf_key_edit *stream,
                        const struct gf_destination *feed)
{
    while (gf_args_left(x->args) >= 2) {
        struct gf_bytes key = gf_args_next(x->args);
        struct gf_feed_record record;

        if (!gf_feed_record_parse(gf_args_next(x->args), &record) || record.number != feed->number)
            continue;
        if (!gf_feed_stream_add(stream, key, &record)) {
            gf_reply_raw(x->reply, gf_buf_bytes(&stream->reply), 1);
            return false;
        }
    }
    return true;
}

static bool has_later_record(struct gf_args pairs)
{
    while (gf_args_left(&pairs) >= 2) {
        (void)gf_args_next(&pairs); /* the key */
        if (gf_feed_record_is_later(gf_args_next(&pairs)))
            return true;
    }
    return false;
}

static void records_deliver(struct gf_exec *x, struct gf_key_edit *stream)
{
    const struct gf_destinations *destinations = stream->cause.worker->destinations;
    const struct gf_destination *feed =
        destinations ? gf_destinations_find_feed(destinations, stream->key) : NULL;
    uint64_t number = number_next(x->args);
    struct gf_bytes partition = gf_args_next(x->args);
    struct gf_bytes token = gf_args_next(x->args);
    struct gf_bytes receipt = gf_args_next(x->args);
    struct gf_bytes current;

    if (has_later_record(*x->args)) { /* without a receipt, the hints stay */
        gf_reply_error_text(x->reply, "ERR a hint was written by a newer gofish");
        return;
    }
    if (!feed || feed->number != number) {
        gf_reply_error_text(x->reply, "TRYAGAIN the stream's node does not know this feed");
        return;
    }
    if (gf_feed_stream_grows_unshared(stream, feed) &&
        !gf_worker_has_room(stream->cause.worker, 0) &&
        !gf_eviction_has_keys(stream->cause.worker)) {
        gf_reply_error(x->reply, GF_MSG_OOM);
        return;
    }
    current = gf_feed_stream_receipt(stream, partition);
    if (!gf_bytes_equal(gf_text_head(current, GF_FEED_TOKEN_SIZE), token)) {
        gf_reply_bulk(x->reply, current);
    } else if (entries_add(x, stream, feed)) {
        gf_feed_stream_trim(stream, feed);
        gf_survey_stream(stream, (uint32_t)(feed - stream->cause.worker->destinations->all));
        gf_feed_stream_set_receipt(stream, partition, receipt);
        gf_reply_bulk(x->reply, receipt);
    }
}

/* With another first record, the delivered ones are gone already. */
static void records_confirm(struct gf_exec *x, struct gf_key_edit *edit)
{
    struct gf_worker *worker = edit->cause.worker;
    uint32_t index = index_next(x->args, GF_FEEDS_MAX);
    uint64_t id = number_next(x->args);
    uint64_t count = number_next(x->args);
    struct gf_feed_record first = {0};

    if (!gf_args_finish(x->args, x->reply))
        return;
    (void)gf_feed_hint_peek(edit, index, &first); /* else its id is 0 */
    if (first.id == id) {
        (void)gf_key_edit_run(edit, gf_hints_db(worker, index),
                              GF_WORDS(GF_BYTES("LTRIM"), edit->key,
                                       x->args->words[x->args->count - 1], GF_BYTES("-1")));
        worker->hints->figures[index].delivered_count += count;
    }
    gf_reply_ok(x->reply);
}

/* ---- the sweeper ----------------------------------------------------------------------------- */

static void key_expire(struct gf_exec *x, struct gf_key_edit *edit)
{
    gf_departure_reap(edit);
    gf_reply_ok(x->reply);
}

static void orphan_sweep(struct gf_exec *x, struct gf_key_edit *edit)
{
    const struct gf_worker *worker = edit->cause.worker;
    uint32_t hidden = index_next(x->args, GF_HIDDEN_COUNT);
    const struct gf_object *object;

    if (!gf_args_finish(x->args, x->reply))
        return;
    object = gf_key_edit_peek(edit, gf_hints_db(worker, hidden), x->now_ms);
    if (object && gf_sweeper_is_orphan(worker, hidden, object))
        (void)gf_key_edit_run(edit, gf_hints_db(worker, hidden),
                              GF_WORDS(GF_BYTES("DEL"), edit->key));
    gf_reply_ok(x->reply);
}

/* ---- the table ------------------------------------------------------------------------------- */

/* clang-format off */
/*    name     function          arity  more_flags         summary */
#define SUBCOMMANDS(X) \
    X(READ,    records_read,          4, GF_NEEDS_NO_VALUE, "A key's oldest records for a feed.") \
    X(DELIVER, records_deliver,      -7, 0,                 "Adds records to a feed's stream.") \
    X(CONFIRM, records_confirm,       6, GF_NEEDS_NO_VALUE, "Removes records that were delivered.") \
    X(MESSAGE, gf_site_step_message,  5, 0,                 "What the other site lacks of a key.") \
    X(SETTLE,  gf_site_step_settle,   5, 0,                 "The other site has merged a message.") \
    X(RESEND,  gf_site_step_resend,   5, 0,                 "The other site wants a whole value.") \
    X(DROP,    gf_site_step_drop,     6, 0,                 "Drops a key's hint for the other site.") \
    X(FENCE,   gf_site_step_fence,    5, GF_NEEDS_NO_VALUE, "A comparison begins.") \
    X(FORGET,  gf_site_step_forget,   5, GF_NEEDS_NO_VALUE, "Dropped hints have been made up for.") \
    X(CHECK,   gf_site_step_check,    5, 0,                 "A key's digest for the other site.") \
    X(ADOPT,   gf_site_step_adopt,   -4, GF_NEEDS_NO_VALUE, "The other site is to get a whole key.") \
    X(NOTE,    gf_site_step_note,     6, GF_NEEDS_NO_VALUE, "Raises a fact of the link.") \
    X(COPIED,  gf_site_step_copied,   4, GF_NEEDS_NO_VALUE, "All keys are in the first copy.") \
    X(AGE,     gf_site_step_age,      3, GF_NEEDS_NO_VALUE, "How old a partition's hints are.") \
    X(EXPIRE,  key_expire,            3, 0,                 "Removes a key that has expired.") \
    X(SWEEP,   orphan_sweep,          4, GF_NEEDS_NO_VALUE, "Removes a hint that nobody wants.")

#define FUNCTION(word, function, ...) \
    static void run_##word(struct gf_exec *x) { edit_with(x, function); }
SUBCOMMANDS(FUNCTION)
FUNCTION(HELLO, gf_site_step_hello, 0)
FUNCTION(MERGE, gf_site_step_merge, 0)

/* Each row has as many of them as its arity says. */
#define ARGUMENT(more) {.name = "argument", .type = GF_ARG_STRING, .flags = (more)}
static const struct gf_arg arguments[] = {
    {.name = "key", .type = GF_ARG_KEY}, ARGUMENT(0), ARGUMENT(0), ARGUMENT(0),
    ARGUMENT(GF_ARG_MULTIPLE),
};

#define ROW(word, function, words, more, text)                                                     \
    {.name = #word, .run = run_##word,     .arity = (words), .flags = GF_HINTS_FLAGS | GF_ADMIN,   \
     .more_flags = GF_EDITS_HINTS | (more), .traits = GF_STRICT,                                   \
     .key_first = 2, .key_last = 2, .key_step = 1, .key_flags = GF_KEY_RW | GF_KEY_UPDATE,         \
     .since = "8.0.0", .group = "server", .complexity = "O(N), N = changes",                       \
     .summary = "Internal. " text,                                                                 \
     .args = arguments, .args_count = ((words) < 0 ? -(words) : (words)) - 2},

static const struct gf_command subcommands[] = {SUBCOMMANDS(ROW) GF_HELP_ROW("8.0.0", "server")};

#define NUMBER(text) {.name = (text), .type = GF_ARG_INTEGER}
#define SITE_ROW \
    .traits = GF_STRICT, .key_first = 1, .key_last = 1, .key_step = 1, \
    .key_flags = GF_KEY_RW | GF_KEY_UPDATE, .since = "8.0.0", .group = "server", \
    .categories = "-@write" /* with them, an application could pose as the other site */

static const struct gf_command commands[] = {
    {
        .name = "SITE.HELLO", .run = run_HELLO, .flags = GF_HINTS_FLAGS | GF_DANGEROUS, .arity = -4,
        .more_flags = GF_EDITS_HINTS | GF_NEEDS_NO_VALUE, SITE_ROW, .complexity = "O(1)",
        .summary = "Sent by the other site: asks for this one's link and time.",
        GF_ARGS({.name = "key", .type = GF_ARG_KEY}, NUMBER("link"), NUMBER("beat"),
                {.name = "step", .type = GF_ARG_TOKEN, .token = "STEP", .flags = GF_ARG_OPTIONAL},
                {.name = "restored", .type = GF_ARG_TOKEN, .token = "RESTORED", .flags = GF_ARG_OPTIONAL}),
    },
    {
        .name = "SITE.MERGE", .run = run_MERGE, .flags = GF_HINTS_FLAGS | GF_DANGEROUS | GF_GROWS,
        .arity = 6, .more_flags = GF_EDITS_HINTS, SITE_ROW, .complexity = "O(N), N = changes",
        .summary = "Sent by the other site: merges its changes of a key.",
        GF_ARGS({.name = "key", .type = GF_ARG_KEY}, NUMBER("link"), NUMBER("side"),
                NUMBER("deadline"), {.name = "message", .type = GF_ARG_STRING}),
    },
    {
        .name = "HINTS", .arity = -2, .since = "8.0.0", .group = "server",
        .summary = "Internal commands that bring changes to feeds and to the other site.",
        .more_flags = GF_REPLACEABLE,
        .subcommands = subcommands, .subcommands_count = GF_COUNT(subcommands),
    },
};
/* clang-format on */

const struct gf_module gf_hints_module = {
    .abi = GF_MODULE_ABI,
    .name = "hints",
    .commands = commands,
    .commands_count = GF_COUNT(commands),
};
