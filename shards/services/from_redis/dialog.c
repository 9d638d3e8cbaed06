/* See dialog.h. */
#include "shards/services/from_redis/dialog.h"

#include <stdarg.h>
#include <stdio.h>

#include "core/text.h"
#include "shards/cluster/transport/resp.h"
#include "shards/worker.h"

#define LINE_SIZE_MAX 1024u
#define WORDS_MAX 8u
#define SHOWN_SIZE_MAX 160u

static bool dialog_fail(struct gf_dialog *dialog, const char *why)
{
    if (!dialog->why[0])
        snprintf(dialog->why, sizeof(dialog->why), "%.300s", why);
    return false;
}

bool gf_dialog_reject(struct gf_dialog *dialog, const char *command, struct gf_bytes reply)
{
    struct gf_bytes shown = gf_text_head(gf_text_cut(&reply, '\r'), SHOWN_SIZE_MAX);
    char why[GF_SOURCE_WHY_MAX];

    snprintf(why, sizeof(why), "it answers %s with %.*s", command, (int)shown.size, shown.data);
    return dialog_fail(dialog, why);
}

bool gf_dialog_wait(struct gf_dialog *dialog)
{
    size_t size = dialog->outbound.in.size;

    if (dialog->why[0] || dialog->outbound.state == GF_OUTBOUND_CLOSED)
        return dialog_fail(dialog, dialog->outbound.failure);
    gf_outbound_advance(&dialog->outbound);
    if (!gf_attempt_wait(dialog->attempt))
        return dialog_fail(dialog, "canceled");
    if (dialog->outbound.in.size > size)
        dialog->heard_ns = gf_attempt_now_ns(dialog->attempt);
    return gf_attempt_now_ns(dialog->attempt) - dialog->heard_ns < dialog->patience_ns ||
           dialog_fail(dialog, dialog->outbound.was_open ? "it is silent" : "it cannot be reached");
}

void gf_dialog_consume(struct gf_dialog *dialog, size_t size)
{
    if (size == 0)
        return;
    gf_buf_consume(&dialog->outbound.in, size);
    dialog->heard_ns = gf_attempt_now_ns(dialog->attempt);
}

struct gf_bytes gf_dialog_input(struct gf_dialog *dialog)
{
    gf_dialog_consume(dialog, dialog->reply_size);
    dialog->reply_size = 0;
    return dialog->why[0] ? GF_BYTES("") : gf_buf_bytes(&dialog->outbound.in);
}

struct gf_bytes gf_dialog_reply(struct gf_dialog *dialog)
{
    struct gf_resp_scanner scanner = {0};
    size_t seen = 0;

    do {
        struct gf_bytes input = gf_dialog_input(dialog);
        size_t size = gf_resp_scan(&scanner, gf_text_skip(input, seen));

        if (size > 0) {
            dialog->reply_size = seen + size;
            return gf_text_head(input, dialog->reply_size);
        }
        seen = input.size;
        if (scanner.is_broken || seen >= GF_OUTBOUND_IN_HIGH)
            (void)dialog_fail(dialog, "it does not speak Redis's protocol");
    } while (gf_dialog_wait(dialog));
    return GF_BYTES("");
}

struct gf_bytes gf_dialog_line(struct gf_dialog *dialog)
{
    do {
        struct gf_bytes input = gf_dialog_input(dialog);
        const char *end;

        while (gf_text_take(&input, "\n"))
            dialog->reply_size++;
        input = gf_text_head(gf_dialog_input(dialog), LINE_SIZE_MAX);
        end = memchr(input.data, '\n', input.size);
        if (end) {
            dialog->reply_size = (size_t)(end - input.data) + 1;
            return gf_text_head(input, dialog->reply_size - 2);
        }
        if (input.size == LINE_SIZE_MAX)
            (void)dialog_fail(dialog, "it sends a line without an end");
    } while (gf_dialog_wait(dialog));
    return GF_BYTES("");
}

void gf_dialog_send(struct gf_dialog *dialog, const char *format, ...)
{
    struct gf_bytes words[WORDS_MAX];
    char text[LINE_SIZE_MAX];
    uint32_t count = 0;
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(text, sizeof(text), format, arguments);
    va_end(arguments);
    for (struct gf_bytes rest = gf_bytes_of(text); rest.size > 0 && count < WORDS_MAX;)
        words[count++] = gf_text_cut(&rest, ' ');
    gf_resp_put_request(&dialog->outbound.out, words, count);
}

/* An error may quote the password, so only its first word is shown. */
static bool dialog_log_in(struct gf_dialog *dialog, const struct gf_settings *settings)
{
    struct gf_bytes words[3] = {GF_BYTES("AUTH"), gf_bytes_of(settings->masteruser)};
    uint32_t count = settings->masteruser[0] ? 3 : 2;
    struct gf_bytes reply;

    words[count - 1] = gf_bytes_of(settings->masterauth);
    gf_resp_put_request(&dialog->outbound.out, words, count);
    reply = gf_dialog_reply(dialog);
    return gf_resp_is(reply, '+') ||
           gf_dialog_reject(dialog, "the AUTH of masteruser and masterauth",
                            gf_text_cut(&reply, ' '));
}

void gf_dialog_connect(struct gf_dialog *dialog, struct gf_attempt *attempt,
                       const struct gf_source_address *address, uint64_t patience_ns)
{
    const struct gf_settings *settings = &attempt->worker->settings;

    *dialog = (struct gf_dialog){
        .attempt = attempt, .patience_ns = patience_ns, .heard_ns = gf_attempt_now_ns(attempt)};
    gf_outbound_init(&dialog->outbound, attempt->worker, &attempt->routines->wake);
    dialog->outbound.needs_tls = gf_source_status_parse(settings->replicaof_status).needs_tls;
    gf_outbound_open_stored(&dialog->outbound, address);
}

bool gf_dialog_open(struct gf_dialog *dialog, struct gf_attempt *attempt,
                    const struct gf_source_address *address, uint64_t patience_ns)
{
    const struct gf_settings *settings = &attempt->worker->settings;
    struct gf_bytes reply;

    gf_dialog_connect(dialog, attempt, address, patience_ns);
    if (settings->masterauth[0])
        return dialog_log_in(dialog, settings);
    gf_dialog_send(dialog, "PING");
    reply = gf_dialog_reply(dialog);
    return gf_resp_is(reply, '+') || gf_dialog_reject(dialog, "PING", reply);
}

void gf_dialog_close(struct gf_dialog *dialog)
{
    gf_outbound_close(&dialog->outbound);
    while (dialog->outbound.state != GF_OUTBOUND_CLOSED)
        gf_routines_wait(dialog->attempt->routines);
    gf_outbound_deinit(&dialog->outbound);
}
