/* SITE.LINK, SITE.UNLINK, SITE.WAIT and SITE.LIST. services/courier/ has what the sites say to each
 * other. */
#include "core/text.h"
#include "shards/admin/commands/destination_edit.h"
#include "shards/admin/commands/reply_field.h"
#include "shards/execution/dispatch/session.h"
#include "shards/services/courier/site_courier.h"
#include "shards/services/courier/site_link.h"
#include "shards/storage/hints/hints.h"
#include "shards/storage/hints/linked_key.h"
#include "shards/worker.h"

#define STORE_HEAD_WORDS 3u /* the name, the link's number and the side */
#define LINE_HEAD_WORDS 2u  /* of a destination: its index and its number */

/* ---- commands that wait for a courier -------------------------------------------------------- */

struct site_call {
    struct gf_fanout_command fanout; /* first */
    struct gf_courier courier;
    bool links; /* it is SITE.LINK, and not SITE.WAIT */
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

    call->has_succeeded =
        call->links ? gf_site_link_open(courier, fanout->words + 1, fanout->words_count - 1)
                    : gf_site_link_await(courier);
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
    if (error.size > 0 || (call->links && !call->has_succeeded))
        gf_linked_key_reply_refusal(reply, error.data);
    else if (call->links)
        gf_reply_ok(reply);
    else
        gf_reply_int(reply, call->has_succeeded);
}

/* The courier begins in the core's next turn. */
static struct site_call *call_start(struct gf_exec *x)
{
    static const struct gf_fanout_command_kind kind = {.size = sizeof(struct site_call),
                                                       .answer = call_answer};
    struct site_call *call =
        gf_container(gf_fanout_command_create(x, &kind), struct site_call, fanout);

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
    call = call_start(x);
    call->links = true;
    gf_fanout_command_keep_words(&call->fanout, x);
}

static void site_wait(struct gf_exec *x)
{
    uint64_t timeout_ms = (uint64_t)gf_args_next_range(x->args, 0, INT32_MAX, GF_MSG_SYNTAX);
    struct site_call *call;

    if (!gf_args_finish(x->args, x->reply))
        return;
    call = call_start(x);
    if (timeout_ms != 0)
        call->end_ns = call->fanout.worker->core->now_ns + timeout_ms * 1000000u;
}

/* ---- edits ----------------------------------------------------------------------------------- */

static const char *site_add(struct gf_destination_edit *edit)
{
    const struct gf_bytes *words = edit->shared.fanout.words;
    uint32_t count = edit->shared.fanout.words_count;
    struct gf_destination site;
    const char *error =
        gf_destination_parse_site(words + STORE_HEAD_WORDS, count - STORE_HEAD_WORDS, &site);

    if (error || !gf_bytes_parse_u64(words[1], &site.number))
        return error ?: "ERR syntax error";
    if (edit->old->all[GF_SITE_INDEX].number != 0)
        return "ERR this site was linked meanwhile";
    if (gf_source_clock_is_on(&edit->keeper->source_clock))
        return "ERR a site cannot be linked under REPLICAOF or import-mode";
    for (uint32_t feeds = edit->old->defined; feeds != 0;) {
        if (gf_destination_has_prefix_of(&site, edit->old->all[gf_destinations_pop(&feeds)].stream))
            return "ERR a link cannot cover the stream of a feed";
    }
    gf_destination_edit_put(edit, GF_SITE_INDEX, site.number, words + 2, count - 2);
    return NULL;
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

static const char *version_raise(struct gf_destination_edit *edit)
{
    const struct gf_destination *site = &edit->old->all[GF_SITE_INDEX];
    struct gf_bytes words[GF_DESTINATION_WORDS_MAX + STORE_HEAD_WORDS + 1];
    uint32_t count = site->words_count - LINE_HEAD_WORDS;
    uint64_t number;

    if (!gf_bytes_parse_u64(edit->shared.fanout.words[1], &number) || number == 0 ||
        number != site->number || count >= GF_COUNT(words))
        return "ERR this site has no such link";
    memcpy(words, site->words + LINE_HEAD_WORDS, count * sizeof(*words));
    words[count] = GF_BYTES("V2");
    gf_destination_edit_put(edit, GF_SITE_INDEX, number, words, count + (site->version == 1));
    return NULL;
}

static void site_raise(struct gf_exec *x)
{
    own_edit_start(x, version_raise);
}

static const char *site_remove(struct gf_destination_edit *edit)
{
    gf_destination_edit_put(edit, GF_SITE_INDEX, 0, NULL, 0);
    return edit->old->all[GF_SITE_INDEX].number != 0 ? NULL : "ERR no site is linked";
}

static void site_unlink(struct gf_exec *x)
{
    const struct gf_destination *site =
        gf_hints_destination(gf_session_of(x)->worker, GF_SITE_INDEX);

    if (!site || !gf_session_of(x)->conn->limits || gf_destination_edit_permits(x, site))
        gf_destination_edit_start(x, site_remove);
}

/* ---- SITE.LIST ------------------------------------------------------------------------------- */

static void site_list(struct gf_exec *x)
{
    const struct gf_worker *worker = gf_session_of(x)->worker;
    const struct gf_destination *site = gf_hints_destination(worker, GF_SITE_INDEX);
    const char *error = worker->hints->figures[GF_SITE_INDEX].error;
    struct gf_reply *reply = x->reply;

    gf_reply_array(reply, site != NULL);
    if (!site)
        return;
    gf_reply_map(reply, 8);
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
    gf_reply_field_text(reply, "state", gf_site_courier_state(worker));
    gf_reply_field_text(reply, "error", error);
}

/* clang-format off */
#define OPTION(text, word) \
    {.name = (text), .type = GF_ARG_TOKEN, .token = (word), .flags = GF_ARG_OPTIONAL}

static const struct gf_command commands[] = {
    {
        .name = "SITE.LINK", .run = site_link, .flags = GF_DESTINATION_EDIT_FLAGS, .arity = -5,
        .since = "8.0.0", .group = "server", .complexity = "O(N), N = keys",
        .summary = "Shares the keys with some prefixes with another site. Both take writes.",
        GF_ARGS({.name = "host", .type = GF_ARG_STRING}, {.name = "port", .type = GF_ARG_INTEGER},
                {.name = "prefix", .type = GF_ARG_STRING, .token = "PREFIX",
                 .flags = GF_ARG_MULTIPLE | GF_ARG_MULTIPLE_TOKEN},
                OPTION("tls", "TLS"), OPTION("allow-races", "ALLOW-RACES")),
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
        .name = "SITE.LIST", .run = site_list, .flags = GF_HOME | GF_ADMIN | GF_NOSCRIPT, .arity = 1,
        .since = "8.0.0", .group = "server", .complexity = "O(N), N = prefixes",
        .summary = "The link to the other site, and its state.",
    },
    {
        .name = "SITE._RAISE", .run = site_raise, .flags = GF_DESTINATION_EDIT_FLAGS, .arity = 2,
        .since = "8.0.0", .group = "server", .complexity = "O(1)",
        .summary = "Internal. Both sites of the link have been updated.",
        GF_ARGS({.name = "link", .type = GF_ARG_INTEGER}),
    },
    {
        .name = "SITE._STORE", .run = site_store, .flags = GF_DESTINATION_EDIT_FLAGS, .arity = -7,
        .since = "8.0.0", .group = "server", .complexity = "O(1)",
        .summary = "Internal. The last step of SITE.LINK.",
        GF_ARGS({.name = "link", .type = GF_ARG_INTEGER}, {.name = "side", .type = GF_ARG_INTEGER},
                {.name = "host", .type = GF_ARG_STRING}, {.name = "port", .type = GF_ARG_INTEGER},
                {.name = "prefix", .type = GF_ARG_STRING, .token = "PREFIX",
                 .flags = GF_ARG_MULTIPLE | GF_ARG_MULTIPLE_TOKEN},
                OPTION("tls", "TLS"), OPTION("allow-races", "ALLOW-RACES")),
    },
};
/* clang-format on */

const struct gf_module gf_site_module = {
    .abi = GF_MODULE_ABI,
    .name = "sites",
    .commands = commands,
    .commands_count = GF_COUNT(commands),
};
