/* ACL LOG: the denials of all cores, merged into one list. */
#include "shards/admin/commands/acl_command.h"
#include "shards/admin/commands/reply_field.h"
#include "shards/execution/dispatch/fanout_command.h"
#include "shards/execution/dispatch/session.h"
#include "shards/worker.h"

#define SHOWN_COUNT 10 /* when nothing else is asked for */

/* The latest entry comes first, as in a core's list. */
static void log_on_core(struct gf_worker *worker, struct gf_fanout_command *fanout)
{
    const struct gf_list *list = &worker->denials.entries;

    for (struct gf_link *link = gf_list_peek_front(list); link; link = gf_list_next(list, link)) {
        const struct gf_denial_entry *entry = gf_container(link, struct gf_denial_entry, link);

        gf_fanout_command_add_row(fanout, worker, UINT64_MAX - entry->updated_us,
                                  (struct gf_bytes){(const char *)entry, sizeof(*entry)});
    }
}

static void reply_entry(struct gf_reply *reply, const struct gf_denial_entry *entry,
                        uint64_t now_us)
{
    static const char *const reasons[] = {
        [GF_DENIED_DATABASE] = "database",
        [GF_DENIED_COMMAND] = "command",
        [GF_DENIED_KEY] = "key",
        [GF_DENIED_CHANNEL] = "channel",
        [GF_DENIED_PATTERN] = "key",
        [GF_DENIED_AUTH] = "auth",
        [GF_DENIED_CERTIFICATE] = "tls-cert",
    };
    uint64_t age_ms = now_us > entry->updated_us ? (now_us - entry->updated_us) / 1000 : 0;

    gf_reply_map(reply, 10);
    gf_reply_field_int(reply, "count", (int64_t)entry->count);
    gf_reply_field_text(reply, "reason", reasons[entry->reason]);
    gf_reply_field_text(reply, "context", entry->context);
    gf_reply_field_text(reply, "object", entry->object);
    gf_reply_field_text(reply, "username", entry->user);
    gf_reply_bulk_text(reply, "age-seconds");
    gf_reply_double(reply, (double)age_ms / 1000);
    gf_reply_field_text(reply, "client-info", entry->client);
    gf_reply_field_int(reply, "entry-id", (int64_t)entry->id);
    gf_reply_field_int(reply, "timestamp-created", (int64_t)(entry->created_us / 1000));
    gf_reply_field_int(reply, "timestamp-last-updated", (int64_t)(entry->updated_us / 1000));
}

static void log_answer(struct gf_fanout_command *fanout, struct gf_reply *reply)
{
    size_t count;
    const struct gf_fanout_row *rows = gf_fanout_command_rows(fanout, &count);
    struct gf_denials all;

    gf_denials_init(&all);
    while (count > 0)
        (void)gf_denials_add(&all, (const void *)rows[--count].bytes.data); /* it has its id */
    gf_denials_trim(&all, fanout->worker->settings.acllog_max_len);
    gf_denials_trim(&all, fanout->argument);
    gf_reply_array(reply, all.count);
    for (struct gf_link *link = gf_list_peek_front(&all.entries); link;
         link = gf_list_next(&all.entries, link))
        reply_entry(reply, gf_container(link, struct gf_denial_entry, link),
                    fanout->worker->core->wall_us);
    gf_denials_trim(&all, 0);
}

static const struct gf_fanout_command_kind log_kind = {
    .has_rows = true,
    .on_core = log_on_core,
    .answer = log_answer,
};

static void log_reset(struct gf_worker *worker)
{
    gf_denials_trim(&worker->denials, 0);
}

void gf_acl_log(struct gf_exec *x)
{
    const struct gf_bytes *words = x->args->words;
    int64_t count = SHOWN_COUNT;

    if (x->args->count > 3) {
        gf_reply_error_format(x->reply, GF_MSG_SUBCOMMAND_WORDS, words[1], GF_BYTES("ACL"));
    } else if (x->args->count == 3 && gf_bytes_is(words[2], "RESET")) {
        gf_fanout_command_call(x, log_reset, "OK");
    } else if (x->args->count == 3 && !gf_bytes_parse_i64(words[2], &count)) {
        gf_reply_error(x->reply, GF_MSG_NOT_INTEGER);
    } else {
        gf_fanout_command_run(x, &log_kind, count > 0 ? (uint64_t)count : 0);
    }
}
