/* Rounds of prefetches over commands that are about to run. See prefetch.h. */
#include "shards/execution/run/prefetch.h"

#include "core/core.h"
#include "modules/keyspace/keyspace.h"
#include "modules/keyspace/stub.h"
#include "modules/registry.h"
#include "shards/execution/clients/conn.h"
#include "shards/execution/requests/request.h"
#include "shards/server.h"
#include "shards/worker.h"

/* An element of a big value that a command names. */
struct element {
    const struct gf_type *type;
    const void *value;
    struct gf_bytes name;
    const void *at; /* what the last step returned */
};

/* Those of one batch. More are not worth a place: the first would have gone from the cache. */
struct elements {
    struct element items[GF_CONN_AHEAD];
    uint32_t count;
};

struct gf_keyspace *gf_prefetch_keyspace(const struct gf_worker *owner, uint32_t partition,
                                         uint32_t db)
{
    return gf_locks_let_tidy(&owner->locks, partition) ? owner->partitions[partition]->databases[db]
                                                       : NULL;
}

/* What the key with this hash most likely holds, when there is more to it than the object; else
 * NULL. */
static const struct gf_object *big_object(const struct gf_keyspace *keyspace, uint64_t hash)
{
    const struct gf_object *object = gf_keyspace_guess(keyspace, hash);

    return object && gf_object_is_structure(object) ? object : NULL;
}

/* No command can have paused in the middle of a value of its partition. */
static bool is_unlocked(const struct gf_server *server, const struct gf_ahead *ahead)
{
    return gf_locks_free(&server->workers[server->router.owners[ahead->partition]].locks,
                         ahead->partition);
}

/* The first step for the element that a command names. */
static void element_add(const struct gf_worker *worker, struct elements *elements,
                        const struct gf_object *object, struct gf_bytes name)
{
    struct element *element = &elements->items[elements->count];

    if (elements->count == GF_CONN_AHEAD)
        return;
    element->type = gf_registry_types(worker->plugins->registry)[gf_object_type(object)];
    if (!element->type->prefetch)
        return;
    element->value = gf_object_pointer(object);
    element->name = name;
    element->at = element->type->prefetch(element->value, name, 0, NULL);
    elements->count += element->at != NULL;
}

/* Does the command name one? */
static inline bool element_is_named(const struct gf_command *command, uint32_t words_count)
{
    return command->element > 0 && (uint32_t)command->element < words_count;
}

static void elements_prefetch(struct elements *elements)
{
    for (uint32_t step = 1; step < GF_PREFETCH_STEPS; step++) {
        for (uint32_t i = 0; i < elements->count; i++) {
            struct element *element = &elements->items[i];

            if (element->at)
                element->at =
                    element->type->prefetch(element->value, element->name, step, element->at);
        }
    }
}

/* Where those that write will say so. */
static void logs_prefetch(const struct gf_server *server, const struct gf_ahead *ahead,
                          const struct gf_ahead *end)
{
    for (; ahead < end; ahead++) {
        const struct gf_worker *owner;

        if (!ahead->keyspace || !(ahead->command->flags & GF_WRITE))
            continue;
        owner = &server->workers[server->router.owners[ahead->partition]];
        if (owner->record.on)
            gf_record_prefetch(owner, (uint16_t)ahead->partition);
    }
}

void gf_prefetch_commands(const struct gf_worker *worker, const struct gf_ahead *commands,
                          uint32_t count, const struct gf_bytes *words)
{
    const struct gf_ahead *end = commands + count;
    const struct gf_ahead *last = NULL; /* whose object is known */
    const struct gf_object *object = NULL;
    struct elements elements;

    if (count < 2)
        return;
    for (const struct gf_ahead *ahead = commands; ahead < end; ahead++) {
        if (ahead->keyspace)
            gf_keyspace_prefetch_bucket(ahead->keyspace, ahead->key_hash);
    }
    if (worker->record.on)
        logs_prefetch(worker->server, commands, end);
    for (const struct gf_ahead *ahead = commands; ahead < end; ahead++) {
        if (ahead->keyspace)
            gf_keyspace_prefetch_object(ahead->keyspace, ahead->key_hash);
    }
    elements.count = 0;
    for (const struct gf_ahead *ahead = commands; ahead < end; ahead++) {
        if (!ahead->keyspace || !element_is_named(ahead->command, ahead->parsed.words_count))
            continue;
        if (last == NULL || last->key_hash != ahead->key_hash) {
            object = big_object(ahead->keyspace, ahead->key_hash);
            if (object && !is_unlocked(worker->server, ahead))
                object = NULL;
            last = ahead;
        }
        if (object)
            element_add(worker, &elements, object,
                        words[ahead->parsed.words_first + (uint32_t)ahead->command->element]);
    }
    elements_prefetch(&elements);
}

void gf_prefetch_requests(struct gf_worker *worker, const struct gf_request *const *requests,
                          uint32_t count)
{
    struct gf_ahead commands[GF_CONN_AHEAD];
    struct gf_bytes words[GF_CONN_AHEAD];
    uint32_t found = 0;

    GF_ASSERT(count <= GF_CONN_AHEAD);
    if (count < 2)
        return;
    for (uint32_t i = 0; i < count; i++)
        gf_request_prefetch(requests[i]);
    for (uint32_t i = 0; i < count; i++) {
        const struct gf_request *request = requests[i];

        if (request->partitions_count != 1)
            continue;
        commands[found] = (struct gf_ahead){
            .command = request->command,
            .keyspace = gf_prefetch_keyspace(worker, request->partition, request->caller.db),
            .key_hash = request->key_hash,
            .partition = request->partition,
        };
        if (element_is_named(request->command, request->words_count)) {
            words[found] = request->words[request->command->element];
            /* It may wrap around; only the element is looked up. */
            commands[found].parsed.words_first = found - (uint32_t)request->command->element;
            commands[found].parsed.words_count = request->words_count;
        }
        found++;
    }
    gf_prefetch_commands(worker, commands, found, words);
}
