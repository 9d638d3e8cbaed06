/* An example of commands that call others. An alias is a string that holds the name of a key.
 *
 *   ALIAS.RUN alias command [argument]   runs the command on that key
 *   ALIAS.KEYS pattern                   like KEYS, but only those that the user may read
 */
#include <string.h>

#include "modules/calls.h"

#define NAME_SIZE_MAX 64

static void run(struct gf_exec *x)
{
    struct gf_calls *calls = gf_calls_of(x);
    const struct gf_bytes *words = x->args->words;
    struct gf_bytes reply, key;
    char name[NAME_SIZE_MAX];

    reply = calls->call(calls, (struct gf_bytes[]){GF_BYTES("GET"), words[1]}, 2);
    if (!gf_calls_check(calls, reply))
        return;
    if (x->args->count > 4 || !gf_calls_next(&reply, &key) || key.size > sizeof(name) ||
        !calls->may_read(calls, key)) {
        gf_reply_error_text(x->reply, "ERR not with this alias");
        return;
    }
    key.data = memcpy(name, key.data, key.size); /* the next call ends this reply */
    /* The key is read before the first write. */
    (void)calls->call(calls, (struct gf_bytes[]){GF_BYTES("EXISTS"), key}, 2);
    reply = calls->call(calls, (struct gf_bytes[]){words[2], key, words[x->args->count - 1]},
                        x->args->count - 1);
    if (gf_calls_check(calls, reply))
        gf_reply_raw(x->reply, reply, 1);
}

static void keys(struct gf_exec *x)
{
    struct gf_calls *calls = gf_calls_of(x);
    struct gf_reply_open open;
    struct gf_bytes reply, key;
    uint64_t count = 0;

    reply = calls->call(calls, (struct gf_bytes[]){GF_BYTES("KEYS"), x->args->words[1]}, 2);
    if (!gf_calls_check(calls, reply))
        return;
    for (open = gf_reply_array_open(x->reply); gf_calls_next(&reply, &key); gf_exec_pause(x, 1)) {
        if (!calls->may_read(calls, key))
            continue;
        gf_reply_bulk(x->reply, key);
        count++;
    }
    gf_reply_close(x->reply, open, count);
}

/* clang-format off */
static const struct gf_command commands[] = {
    {
        .name = "ALIAS.RUN", .run = run, .flags = GF_WRITE | GF_GROWS, .more_flags = GF_CALLS,
        .arity = -3, .key_first = 1, .key_last = 1, .key_step = 1, .key_flags = GF_KEY_RW,
        .since = "1.0.0", .group = "module", .complexity = "That of the command",
        .summary = "Runs a command on the key that a string names.",
    },
    {
        .name = "ALIAS.KEYS", .run = keys, .flags = GF_READ, .more_flags = GF_CALLS, .arity = 2,
        .since = "1.0.0", .group = "module", .complexity = "O(N), N = keys",
        .summary = "The keys that match a pattern, and that the user may read.",
    },
};
/* clang-format on */

const struct gf_module gf_module = {
    .abi = GF_MODULE_ABI,
    .name = "alias",
    .commands = commands,
    .commands_count = GF_COUNT(commands),
};
