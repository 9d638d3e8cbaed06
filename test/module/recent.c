/* An example of an observer: it remembers which key that begins with "seen:" has changed last.
 *
 *   RECENT.TAKE key    that key, in the keyspace that `key` belongs to; or null. It is forgotten.
 */
#include <string.h>

#include "core/alloc.h"
#include "modules/module.h"
#include "modules/observer.h"

struct recent {
    size_t size;
    char key[64]; /* its beginning */
};

static void *recent_create(void)
{
    return gf_alloc_zero(GF_MEMORY_DATA, sizeof(struct recent));
}

static void recent_changed(void *state, struct gf_bytes key)
{
    struct recent *recent = state;

    recent->size = key.size < sizeof(recent->key) ? key.size : sizeof(recent->key);
    memcpy(recent->key, key.data, recent->size);
}

static void recent_ended(void *state)
{
    gf_free(GF_MEMORY_DATA, state);
}

static const struct gf_bytes prefix = {.data = "seen:", .size = sizeof("seen:") - 1};

static const struct gf_observer observer = {
    .types = UINT32_MAX,
    .prefixes = &prefix,
    .prefixes_count = 1,
    .create = recent_create,
    .changed = recent_changed,
    .ended = recent_ended,
};

static void take(struct gf_exec *x)
{
    struct recent *recent = gf_observer_state(&observer, x->keyspace);

    if (recent->size > 0)
        gf_reply_bulk(x->reply, (struct gf_bytes){.data = recent->key, .size = recent->size});
    else
        gf_reply_null(x->reply);
    recent->size = 0;
}

/* clang-format off */
static const struct gf_command commands[] = {
    {
        .name = "RECENT.TAKE", .run = take, .flags = GF_READ | GF_FAST, .arity = 2,
        .key_first = 1, .key_last = 1, .key_step = 1, .key_flags = GF_KEY_RO,
        .since = "1.0.0", .group = "module", .complexity = "O(1)",
        .summary = "The observed key that has changed last.",
        GF_ARGS({.name = "key", .type = GF_ARG_KEY}),
    },
};
/* clang-format on */

const struct gf_module gf_module = {
    .abi = GF_MODULE_ABI,
    .name = "recent",
    .commands = commands,
    .commands_count = GF_COUNT(commands),
    .observer = &observer,
};
