/* The commands that make, change, watch and end a link. services/courier/ has what the sites say to
 * each other. */
#include "core/text.h"
#include "shards/admin/commands/destination_edit.h"
#include "shards/admin/commands/reply_field.h"
#include "shards/execution/dispatch/session.h"
#include "shards/services/courier/site_link.h"
#include "shards/storage/hints/hints.h"
#include "shards/storage/hints/linked_key.h"
#include "shards/worker.h"

#define LINK_HEAD_WORDS 2u /* before the arguments of SITE.LINK: the link's number and the side */
#define SILENCE_NS (2 * GF_SECOND_NS) /* twice the time between two contacts */
#define LIST_NS GF_SECOND_NS          /* for which SITE.LIST waits for this site's facts */

/* ---- commands that wait for a courier -------------------------------------------------------- */

enum call_kind { CALL_LINK, CALL_PREFER, CALL_WAIT, CALL_LIST };

struct site_call {
    struct gf_fanout_command fanout; /* first */
    struct gf_courier courier;
    enum call_kind kind;
    uint64_t end_ns;
    bool has_succeeded;
};

static bool call_is_wanted(const struct gf_courier *courier)
{
    struct site_call *call = gf_container((uintptr_t)courier, struct site_call, courier);

    return courier->worker->core->now_ns < call->end_ns &&
           !gf_fanout_command_is_deserted(&call->fanout);
}

static void call_run(struct gf_courier *courier)
{
    struct site_call *call = gf_container(courier, struct site_call, courier);
    const struct gf_fanout_command *fanout = &call->fanout;

    switch (call->kind) {
    case CALL_LINK:
        call->has_succeeded =
            gf_site_link_open(courier, fanout->words + 1, fanout->words_count - 1);
        break;
    case CALL_PREFER:
        call->has_succeeded = gf_site_link_prefer(courier);
        break;
    case CALL_WAIT:
        call->has_succeeded = gf_site_link_await(courier);
        break;
    case CALL_LIST:
        call->has_succeeded = !gf_site_link_is_owed(courier);
        break;
    }
}

/* As this core's courier sees it. */
static const char *state_of(const struct gf_worker *worker, bool is_owed, const char **ret_error)
{
    const struct gf_courier *courier = &worker->couriers->carriers[GF_SITE_INDEX];

    *ret_error = worker->hints->figures[GF_SITE_INDEX].error;
    if (worker->view.role != GF_ROLE_LEADER)
        return "following";
    if (courier->is_undecided)
        return "undecided";
    if (!**ret_error && courier->contact_ns != 0 &&
        worker->core->now_ns > courier->contact_ns + SILENCE_NS)
        *ret_error = "the other site has not answered for two seconds";
    if (**ret_error)
        return "failing";
    if (courier->contact_ns == 0)
        return "connecting";
    return is_owed ? "copying" : "up";
}

static void list_reply(const struct gf_worker *worker, bool is_owed, struct gf_reply *reply)
{
    const struct gf_destination *site = gf_hints_destination(worker, GF_SITE_INDEX);
    const char *error;

    gf_reply_array(reply, site != NULL);
    if (!site)
        return;
    gf_reply_map(reply, 9);
    gf_reply_field_text(reply, "host", site->address.host);
    gf_reply_field_int(reply, "port", site->address.port);
    gf_reply_bulk_text(reply, "prefixes");
    gf_reply_array(reply, site->prefixes_count);
    for (uint32_t i = 0; i < site->prefixes_count; i++)
        gf_reply_bulk(reply, site->prefixes[i]);
    gf_reply_bulk_text(reply, "tls");
    gf_reply_bool(reply, site->needs_tls);
    gf_reply_bulk_text(reply, "allow-races");
    gf_reply_bool(reply, site->allows_races);
    gf_reply_field_int(reply, "version", site->version);
    gf_reply_field_text(reply, "state", state_of(worker, is_owed, &error));
    gf_reply_field_text(reply, "error", error);
    gf_reply_bulk_text(reply, "comparison-due");
    gf_reply_bool(reply, is_owed && worker->view.role == GF_ROLE_LEADER);
}

static void call_ended(struct gf_timer *timer)
{
    gf_fanout_command_finish(gf_container(timer, struct gf_fanout_command, rest));
}

static void call_answer(struct gf_fanout_command *fanout, struct gf_reply *reply)
{
    const struct site_call *call = gf_container(fanout, struct site_call, fanout);
    struct gf_bytes error = gf_bytes_of(call->courier.error);

    (void)gf_text_take(&error, "ERR "); /* of a command that the courier has run */
    if (call->kind == CALL_LIST)
        list_reply(fanout->worker, !call->has_succeeded, reply);
    else if (error.size > 0 || (call->kind != CALL_WAIT && !call->has_succeeded))
        gf_linked_key_reply_refusal(reply, error.data);
    else if (call->kind != CALL_WAIT)
        gf_reply_ok(reply);
    else
        gf_reply_int(reply, call->has_succeeded);
}

/* The courier begins in the core's next turn. */
static struct site_call *call_start(struct gf_exec *x, enum call_kind call_kind)
{
    static const struct gf_fanout_command_kind kind = {.size = sizeof(struct site_call),
                                                       .answer = call_answer};
    struct site_call *call =
        gf_container(gf_fanout_command_create(x, &kind), struct site_call, fanout);

    call->kind = call_kind;
    call->end_ns = UINT64_MAX;
    call->fanout.rest.fired = call_ended;
    call->courier = (struct gf_courier){
        .worker = call->fanout.worker, .is_wanted = call_is_wanted, .ended = &call->fanout.rest};
    gf_fanout_command_hold(&call->fanout);
    gf_courier_start(&call->courier, call_run);
    return call;
}

static void site_link(struct gf_exec *x)
{
    struct gf_destination site;
    const char *error = gf_destination_parse_site(x->args->words + 1, x->args->count - 1, &site)
                            ?: gf_destination_check_new(&site);
    struct site_call *call;

    if (error || x->args->count > GF_DESTINATION_WORDS_MAX) {
        gf_reply_error_text(x->reply, error ?: "ERR syntax error");
        return;
    }
    if (!gf_destination_edit_permits(x, &site))
        return;
    call = call_start(x, CALL_LINK);
    gf_fanout_command_keep_words(&call->fanout, x);
}

static void site_wait(struct gf_exec *x)
{
    uint64_t timeout_ms = (uint64_t)gf_args_next_range(x->args, 0, INT32_MAX, GF_MSG_SYNTAX);
    struct site_call *call;

    if (!gf_args_finish(x->args, x->reply))
        return;
    call = call_start(x, CALL_WAIT);
    if (timeout_ms != 0)
        call->end_ns = call->fanout.worker->core->now_ns + timeout_ms * 1000000u;
}

static bool link_permits(struct gf_exec *x)
{
    const struct gf_destination *site =
        gf_hints_destination(gf_session_of(x)->worker, GF_SITE_INDEX);

    return !site || !gf_session_of(x)->conn->limits || gf_destination_edit_permits(x, site);
}

static void site_prefer(struct gf_exec *x)
{
    if (link_permits(x))
        (void)call_start(x, CALL_PREFER);
}

static void site_list(struct gf_exec *x)
{
    struct site_call *call = call_start(x, CALL_LIST);

    call->end_ns = call->fanout.worker->core->now_ns + LIST_NS;
}

/* ---- edits ----------------------------------------------------------------------------------- */

/* The command has the words of a link from `first` on. */
static const char *site_put(struct gf_destination_edit *edit, uint32_t first)
{
    const struct gf_bytes *words = edit->shared.fanout.words + first;
    uint32_t count = edit->shared.fanout.words_count - first;
    struct gf_destination site;
    const char *error =
        gf_destination_parse_site(words + LINK_HEAD_WORDS, count - LINK_HEAD_WORDS, &site);

    if (error || !gf_bytes_parse_u64(words[0], &site.number) || site.number > INT64_MAX)
        return error ?: "ERR syntax error";
    if (gf_source_clock_is_on(&edit->keeper->source_clock))
        return "ERR a site cannot be linked under REPLICAOF or import-mode";
    for (uint32_t feeds = edit->old->defined & GF_ALL_FEEDS; feeds != 0;) {
        if (gf_destination_has_prefix_of(&site, edit->old->all[gf_destinations_pop(&feeds)].stream))
            return "ERR a link cannot cover the stream of a feed";
    }
    gf_destination_edit_put(edit, GF_SITE_INDEX, site.number, words + 1, count - 1);
    return NULL;
}

static const char *site_add(struct gf_destination_edit *edit)
{
    if (edit->old->all[GF_SITE_INDEX].number != 0)
        return "ERR this site was linked meanwhile";
    return edit->keeper->record.on ? site_put(edit, 1)
                                   : "ERR a site needs a log: --durability must not be none";
}

static const char *site_replace(struct gf_destination_edit *edit)
{
    const struct gf_destination *site = &edit->old->all[GF_SITE_INDEX];
    uint64_t hash;

    if (!gf_bytes_parse_u64(edit->shared.fanout.words[1], &hash) || site->number == 0 ||
        hash != site->hash)
        return "ERR the link has changed meanwhile";
    return site_put(edit, 2);
}

static void own_edit_start(struct gf_exec *x, gf_destination_editor *editor)
{
    if (gf_session_of(x)->conn->session.user == GF_USER_UNCHECKED)
        gf_destination_edit_start(x, editor);
    else
        gf_reply_error_text(x->reply, "ERR only the server itself can use this: see SITE.LINK");
}

static void site_store(struct gf_exec *x)
{
    own_edit_start(x, site_add);
}

static void site_amend(struct gf_exec *x)
{
    own_edit_start(x, site_replace);
}

static void site_rejoin(struct gf_exec *x)
{
    const uint32_t first = 1 + LINK_HEAD_WORDS;
    struct gf_destination site;
    const char *error =
        gf_destination_parse_site(x->args->words + first, x->args->count - first, &site);

    if (error || site.version == 1 || site.epoch_ms == 0 || !gf_site_role_yields(site.role) ||
        site.epoch_ms > x->now_ms + GF_SITE_AHEAD_MS || site.hold_ms != 0 ||
        !gf_destination_has_prefix_of(&site, site.home))
        gf_reply_error_text(x->reply, error ?: "ERR only the other site sends this: see SITE.LINK");
    else if (gf_destination_edit_permits(x, &site))
        gf_destination_edit_start(x, site_add);
}

static const char *site_remove(struct gf_destination_edit *edit)
{
    gf_destination_edit_put(edit, GF_SITE_INDEX, 0, NULL, 0);
    return edit->old->all[GF_SITE_INDEX].number != 0 ? NULL : "ERR no site is linked";
}

static void site_unlink(struct gf_exec *x)
{
    if (link_permits(x))
        gf_destination_edit_start(x, site_remove);
}

/* clang-format off */
#define OPTION(text, word) \
    {.name = (text), .type = GF_ARG_TOKEN, .token = (word), .flags = GF_ARG_OPTIONAL}

#define NUMBER(text) {.name = (text), .type = GF_ARG_INTEGER}
#define LINK_ARGS \
    {.name = "host", .type = GF_ARG_STRING}, NUMBER("port"), \
    {.name = "prefix", .type = GF_ARG_STRING, .token = "PREFIX", \
     .flags = GF_ARG_MULTIPLE | GF_ARG_MULTIPLE_TOKEN}, \
    OPTION("tls", "TLS"), OPTION("allow-races", "ALLOW-RACES")

static const struct gf_command commands[] = {
    {
        .name = "SITE.LINK", .run = site_link, .flags = GF_DESTINATION_EDIT_FLAGS, .arity = -5,
        .since = "8.0.0", .group = "server", .complexity = "O(N), N = keys",
        .summary = "Shares the keys with some prefixes with another site. Both take writes.",
        GF_ARGS(LINK_ARGS),
    },
    {
        .name = "SITE.UNLINK", .run = site_unlink, .flags = GF_DESTINATION_EDIT_FLAGS, .arity = 1,
        .since = "8.0.0", .group = "server", .complexity = "O(1)",
        .summary = "Ends the link. The keys stay, and unsent changes are discarded.",
    },
    {
        .name = "SITE.WAIT", .run = site_wait, .flags = GF_HOME | GF_NOSCRIPT | GF_NO_MULTI,
        .arity = 2, .since = "8.0.0", .group = "server", .complexity = "O(N), N = partitions",
        .summary = "Waits until the other site has all earlier writes of this one.",
        GF_ARGS({.name = "timeout", .type = GF_ARG_INTEGER}),
    },
    {
        .name = "SITE.LIST", .run = site_list, .flags = GF_HOME | GF_ADMIN | GF_NOSCRIPT | GF_NO_MULTI,
        .arity = 1, .since = "8.0.0", .group = "server", .complexity = "O(N), N = prefixes",
        .summary = "The link to the other site, and its state.",
    },
    {
        .name = "SITE.PREFER", .run = site_prefer, .flags = GF_DESTINATION_EDIT_FLAGS, .arity = 1,
        .since = "8.0.0", .group = "server", .complexity = "O(1)",
        .summary = "This site's keys are to replace those of the other site.",
    },
    {
        .name = "SITE.REJOIN", .run = site_rejoin, .flags = GF_DESTINATION_EDIT_FLAGS, .arity = -7,
        .since = "8.0.0", .group = "server", .complexity = "O(1)",
        .summary = "Sent by the other site: gives a site that has come back empty its link again.",
        GF_ARGS(NUMBER("link"), NUMBER("side"), LINK_ARGS),
    },
    {
        .name = "SITE._AMEND", .run = site_amend, .flags = GF_DESTINATION_EDIT_FLAGS, .arity = -8,
        .since = "8.0.0", .group = "server", .complexity = "O(1)",
        .summary = "Internal. Changes the link.",
        GF_ARGS(NUMBER("hash"), NUMBER("link"), NUMBER("side"), LINK_ARGS),
    },
    {
        .name = "SITE._STORE", .run = site_store, .flags = GF_DESTINATION_EDIT_FLAGS, .arity = -7,
        .since = "8.0.0", .group = "server", .complexity = "O(1)",
        .summary = "Internal. The last step of SITE.LINK.",
        GF_ARGS(NUMBER("link"), NUMBER("side"), LINK_ARGS),
    },
};
/* clang-format on */

const struct gf_module gf_site_module = {
    .abi = GF_MODULE_ABI,
    .name = "sites",
    .commands = commands,
    .commands_count = GF_COUNT(commands),
};
