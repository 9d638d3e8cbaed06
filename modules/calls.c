/* Which calls can be made, and reading their replies, which may come from other nodes. */
#include "modules/calls.h"

#include <stdio.h>

#include "core/text.h"
#include "modules/registry.h"
#include "modules/row.h"
#include "modules/trait.h"

#define ERROR_SIZE_MAX 512

const struct gf_command *gf_calls_row(const struct gf_registry *registry,
                                      const struct gf_command *caller, const struct gf_bytes *words,
                                      uint32_t count)
{
    const struct gf_command *container;
    const struct gf_command *row = gf_registry_find_words(registry, words, count, &container);

    if (!row || !gf_command_arity_ok(row, count) || !gf_command_has_keys(row) ||
        (row->flags & GF_HOME) || (row->traits & GF_RUNS_SCRIPT) ||
        (row->flags & ~caller->flags & GF_WRITE))
        return NULL;
    if (gf_command_may_call(row, words, count) && !(row->more_flags & GF_CALLS_IF_LINKED))
        return NULL;
    return row;
}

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
