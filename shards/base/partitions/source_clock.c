/* See source_clock.h. */
#include "shards/base/partitions/source_clock.h"

#include "modules/keyspace/stub.h"
#include "modules/row.h"
#include "shards/worker.h"

void gf_source_clock_apply_settings(struct gf_worker *worker)
{
    if (!worker->settings.import_mode) {
        worker->source_clock.import_ms = 0;
        worker->attention &= ~(uint32_t)GF_ATTENTION_IMPORT;
    } else if (worker->source_clock.import_ms == 0) {
        worker->source_clock.import_ms = gf_core_now_ms(worker->core);
        worker->attention |= GF_ATTENTION_IMPORT;
    }
}

uint64_t gf_source_clock_now_ms(const struct gf_worker *worker)
{
    uint64_t now_ms = gf_core_now_ms(worker->core);

    if (worker->source_clock.lag_ms == 0 && worker->source_clock.import_ms != 0)
        return worker->source_clock.import_ms;
    return now_ms < worker->source_clock.lag_ms ? 1 : now_ms - worker->source_clock.lag_ms;
}

static const struct gf_object *first_object(const struct gf_exec *x)
{
    struct gf_bytes key = x->args->words[x->command->key_first];

    return x->keyspace ? gf_keyspace_peek_key(x->keyspace, x->key_hash, key, x->now_ms) : NULL;
}

/* The latest time at which the first key is alive; the present, if there is no such key. */
static uint64_t key_time_ms(const struct gf_worker *worker, const struct gf_exec *x)
{
    uint64_t now_ms = gf_core_now_ms(worker->core);
    const struct gf_object *object = first_object(x);
    uint64_t expire_ms = object ? gf_object_expire_ms(object) : 0;

    return expire_ms != 0 && expire_ms <= now_ms ? expire_ms - 1 : now_ms;
}

static bool is_in_group(const struct gf_command *command, const char *group)
{
    return command->group && strcmp(command->group, group) == 0;
}

/* Does it take or answer a span of time? A false yes only makes it see fewer expired keys. */
static bool has_relative_time(const struct gf_exec *x)
{
    static const char *const always[] = {"*EXPIRE", "*TTL", "SETEX", "PSETEX", "IDLETIME", "FREQ"};
    const struct gf_bytes *words = x->args->words;
    struct gf_bytes name = gf_bytes_of(x->command->name);

    for (size_t i = 0; i < GF_COUNT(always); i++) {
        if (gf_bytes_match(gf_bytes_of(always[i]), name, false))
            return true;
    }
    if (gf_bytes_match(GF_BYTES("RESTORE*"), name, false)) {
        for (uint32_t i = 4; i < x->args->count; i++) {
            if (gf_bytes_is(words[i], "ABSTTL"))
                return false;
        }
        return true;
    }
    if (!gf_bytes_is(name, "SET") && !gf_bytes_match(GF_BYTES("*EX"), name, false))
        return false;
    for (uint32_t i = 2; i + 1 < x->args->count; i++) {
        if (gf_bytes_is(words[i], "EX") || gf_bytes_is(words[i], "PX"))
            return true;
    }
    return false;
}

/* A write frees the expired fields of its hash, even if it changes nothing. An importer would
 * notice that, so the log must have it. */
static bool may_free_fields(const struct gf_exec *x)
{
    const struct gf_object *object =
        is_in_group(x->command, "hash") || is_in_group(x->command, "set") ? first_object(x) : NULL;

    return object && gf_object_goes(object);
}

void gf_source_clock_set(const struct gf_worker *worker, bool imports, struct gf_exec *x)
{
    bool follows = worker->source_clock.lag_ms != 0;
    bool writes = x->command->flags & GF_WRITE;

    if (!gf_source_clock_is_on(&worker->source_clock))
        return;
    if (follows ? writes : imports) {
        x->now_ms = gf_source_clock_now_ms(worker);
        /* A stream stores the times of its commands. */
        if (is_in_group(x->command, "stream") || (x->command->more_flags & GF_EDITS_HINTS) ||
            (!follows && has_relative_time(x)))
            x->now_ms = key_time_ms(worker, x);
    }
    x->changed = !follows && writes && may_free_fields(x);
}
