/* Reading the replies of calls. They may come from other nodes. See calls.h. */
#include "modules/calls.h"

#include <stdio.h>

#include "core/text.h"

#define ERROR_SIZE_MAX 512

bool gf_calls_check(struct gf_calls *calls, struct gf_bytes reply)
{
    char text[ERROR_SIZE_MAX];

    if (reply.size == 0) { /* the server puts the real reason in its place */
        gf_reply_error(calls->exec.reply, GF_MSG_CLUSTER_DOWN);
        return false;
    }
    if (!gf_text_take(&reply, "-"))
        return true;
    reply = gf_text_head(gf_text_cut(&reply, '\r'), sizeof(text) - 1);
    snprintf(text, sizeof(text), "%.*s", (int)reply.size, reply.data);
    gf_reply_error_text(calls->exec.reply, text);
    return false;
}

static struct gf_bytes line_take(struct gf_bytes *rest)
{
    struct gf_bytes line = gf_text_cut(rest, '\r');

    (void)gf_text_take(rest, "\n");
    return line;
}

bool gf_calls_next(struct gf_bytes *rest, struct gf_bytes *ret_string)
{
    uint64_t size;

    if (gf_text_take(rest, "*"))
        (void)line_take(rest);
    if (!gf_text_take(rest, "$") || !gf_bytes_parse_u64(line_take(rest), &size) || rest->size < 2 ||
        size > rest->size - 2)
        return false;
    *ret_string = gf_text_head(*rest, size);
    *rest = gf_text_skip(*rest, size + 2);
    return true;
}
