/* Goes through the keys of a command. See command.h. */
#include "shards/storage/cold/command.h"

#include "core/core.h"
#include "modules/keyspace/stub.h"
#include "modules/registry.h"
#include "shards/base/partitions/keys.h"
#include "shards/server.h"
#include "shards/storage/cold/cold.h"
#include "shards/storage/cold/state.h"
#include "shards/worker.h"

#define WAITING_KEYS_MAX 8u /* that gf_cold_command_may_wait looks at */

static bool needs_values(struct gf_cold_command command)
{
    const struct gf_command *row = command.row;

    return !(row->more_flags & GF_NEEDS_NO_VALUE) ||
           (row->find_key_flags &&
            (row->find_key_flags(command.words, command.words_count) & GF_KEY_RW));
}

/* A write that meets an expired key tells the feeds, which may want its last value. */
static bool may_need_values(const struct gf_worker *worker, struct gf_cold_command command)
{
    return needs_values(command) || (worker->destinations && (command.row->flags & GF_WRITE));
}

/* The command only overwrites the key in this word, as RENAME and SUNIONSTORE do. */
static bool is_destination(const struct gf_command *row, uint32_t index)
{
    for (uint32_t i = 0; row->key_specs_count > 1 && i < row->key_specs_count; i++) {
        const struct gf_key_spec *spec = &row->key_specs[i];

        if ((spec->flags & GF_KEY_OW) && (uint32_t)spec->begin_index == index)
            return true;
    }
    return false;
}

/* The key's partition must be at hand. A feed may want the last value of an expired key. */
static const struct gf_object *object_of(const struct gf_worker *worker, uint32_t db,
                                         uint32_t partition, struct gf_bytes key)
{
    const struct gf_keyspace *keyspace = worker->partitions[partition]->databases[db];

    if (!keyspace)
        return NULL;
    return gf_keyspace_peek_key(keyspace, gf_keyspace_hash(worker->server->hash_seed, key), key,
                                worker->destinations ? 0 : gf_source_clock_now_ms(worker));
}

/* The object of the key in this word, if the command needs its whole value; or NULL. */
static const struct gf_object *needed_at(const struct gf_worker *worker,
                                         struct gf_cold_command command, uint32_t index,
                                         uint32_t partition)
{
    const struct gf_object *object = object_of(worker, command.db, partition, command.words[index]);

    if (!object || ((command.row->more_flags & GF_READS_PART) && gf_object_is_long_stub(object)))
        return NULL;
    if (gf_object_expire_ms(object) - 1 < gf_source_clock_now_ms(worker))
        return gf_object_is_long_stub(object) ? NULL : object;
    return needs_values(command) && !is_destination(command.row, index) ? object : NULL;
}

bool gf_cold_command_would_block(struct gf_worker *worker, struct gf_cold_command command)
{
    const struct gf_server *server = worker->server;
    bool blocks = false;
    struct gf_keys keys;

    if (!may_need_values(worker, command))
        return false;
    gf_keys_init(&keys, command.row, command.words, command.words_count);
    for (uint32_t i = 0; i < keys.count && !blocks; i++) {
        uint32_t partition = gf_router_partition(&server->router, command.words[keys.indexes[i]]);

        blocks = gf_fetch_is_needed(&server->workers[server->router.owners[partition]],
                                    needed_at(worker, command, keys.indexes[i], partition));
    }
    gf_keys_deinit(&keys);
    return blocks;
}

bool gf_cold_object_may_wait(const struct gf_worker *worker, const struct gf_command *row,
                             const struct gf_object *object)
{
    const struct gf_pager *pager = gf_stub_pager_of(&worker->cold->file.store, object);

    if (pager)
        return !(row->more_flags & GF_NEEDS_NO_VALUE) &&
               pager->may_wait(gf_object_pointer(object), row->flags, gf_command_has_one_key(row));
    return (row->more_flags & GF_READS_PART) && (row->flags & GF_SLICED) &&
           gf_object_is_long_stub(object);
}

bool gf_cold_command_may_wait(struct gf_worker *worker, struct gf_cold_command command)
{
    bool waits = false;
    struct gf_keys keys;

    if (!(command.row->flags & (GF_SLICED | GF_WRITE)) || gf_command_is_sum(command.row))
        return false;
    gf_keys_init(&keys, command.row, command.words, command.words_count);
    for (uint32_t i = 0; i < keys.count && i < WAITING_KEYS_MAX && !waits; i++) {
        struct gf_bytes key = command.words[keys.indexes[i]];
        uint32_t partition = gf_router_partition(&worker->server->router, key);
        const struct gf_object *object = worker->partitions[partition]->owner == worker->core->id
                                             ? object_of(worker, command.db, partition, key)
                                             : NULL;

        waits = object && gf_cold_object_may_wait(worker, command.row, object);
    }
    gf_keys_deinit(&keys);
    return waits;
}

void gf_cold_command_note(struct gf_worker *worker, struct gf_cold_command command,
                          struct gf_large_key key, const struct gf_object *object)
{
    uint32_t value = (uint32_t)command.row->key_first + 1;
    size_t size = command.words[command.words_count - 1].size;

    if (value < command.words_count && command.words[value].size > size)
        size = command.words[value].size;
    gf_large_keys_note(worker->cold, key, object, size);
}

static void keys_locate(struct gf_located *keys, struct gf_cold_command command, struct gf_exec *x)
{
    for (uint32_t i = 1; i < command.words_count; i++) {
        struct gf_located *key = &keys[i - 1];

        key->keyspace = x->space->find(x->space, x->db, command.words[i]);
        key->hash =
            gf_keyspace_hash(gf_keyspace_context_of(key->keyspace)->hash_seed, command.words[i]);
        gf_keyspace_prefetch_bucket(key->keyspace, key->hash);
    }
    for (uint32_t i = 0; i + 1 < command.words_count; i++)
        gf_keyspace_prefetch_object(keys[i].keyspace, keys[i].hash);
    x->located = keys;
    x->is_located = true;
}

bool gf_cold_command_locate(struct gf_worker *worker, struct gf_cold_command command,
                            struct gf_exec *x)
{
    const struct gf_command *row = command.row;

    if (row->merge != GF_MERGE_KEYS || row->key_first != 1 || row->key_last != -1 ||
        row->key_step != 1 || row->find_keys || command.words_count > GF_COLD_LOCATED_MAX)
        return false;
    if (!x->is_located)
        keys_locate(worker->cold->located, command, x);
    for (uint32_t i = 1; i < command.words_count; i++) {
        const struct gf_located *key = &x->located[i - 1];
        const struct gf_object *object =
            gf_keyspace_peek_key(key->keyspace, key->hash, command.words[i], 0);

        if (object && gf_object_is_stub(object))
            return false;
    }
    return true;
}

bool gf_cold_is_walked_by(const struct gf_worker *worker, const struct gf_command *command)
{
    const uint32_t flags = GF_READ | GF_ALL_KEYS | GF_SLICED;

    return worker->cold && (command->flags & flags) == flags;
}

bool gf_cold_is_copying(const struct gf_worker *worker, uint32_t flags)
{
    return (flags & GF_WRITE) && gf_source_clock_is_on(&worker->source_clock);
}

void gf_cold_command_page_in(struct gf_cold_command command, struct gf_page_in *in)
{
    bool no_touch = in->no_touch;
    struct gf_keys keys;

    if (!may_need_values(in->worker, command))
        return;
    gf_keys_init(&keys, command.row, command.words, command.words_count);
    in->writes |= (command.row->flags & GF_WRITE) != 0;
    in->must_run |= gf_cold_is_copying(in->worker, command.row->flags);
    in->no_touch |= (command.row->flags & GF_NO_TOUCH) != 0;
    for (uint32_t i = 0; i < keys.count; i++) {
        struct gf_bytes key = command.words[keys.indexes[i]];
        uint32_t partition = gf_router_partition(&in->worker->server->router, key);
        const struct gf_object *object = object_of(in->worker, command.db, partition, key);

        /* The command's own time may be earlier, so that a key that has expired is still there. */
        if (object ? needed_at(in->worker, command, keys.indexes[i], partition) != NULL
                   : needs_values(command) && !is_destination(command.row, keys.indexes[i]))
            gf_page_in_add_key(in, command.db, key);
    }
    in->no_touch = no_touch;
    gf_keys_deinit(&keys);
}

bool gf_cold_command_lacks(struct gf_worker *worker, struct gf_cold_command command,
                           const struct gf_keyspace *keyspace, struct gf_fetch *fetch)
{
    bool lacks = false;
    struct gf_keys keys;

    if (keyspace && (command.row->flags & GF_GROWS) && gf_command_has_one_key(command.row)) {
        struct gf_cold_key it = gf_cold_key_of(worker, command.words[command.row->key_first]);

        gf_cold_command_note(worker, command,
                             (struct gf_large_key){.hash = it.hash,
                                                   .partition = it.partition,
                                                   .db = (uint16_t)command.db},
                             gf_keyspace_find_hash(keyspace, it.hash));
    }
    if (!keyspace || !needs_values(command))
        return false;
    gf_keys_init(&keys, command.row, command.words, command.words_count);
    for (uint32_t i = 0; i < keys.count; i++) {
        struct gf_bytes key = command.words[keys.indexes[i]];
        const struct gf_object *stub =
            gf_stub_find(keyspace, gf_keyspace_hash(worker->server->hash_seed, key));

        lacks |= gf_fetch_is_needed(worker, stub);
        if (fetch)
            gf_fetch_add(worker, fetch, stub);
    }
    gf_keys_deinit(&keys);
    return lacks;
}

void gf_cold_command_spill(struct gf_worker *worker, struct gf_cold_command command)
{
    struct gf_keys keys;

    gf_keys_init(&keys, command.row, command.words, command.words_count);
    for (uint32_t i = 0; i < keys.count; i++)
        gf_cold_spill_key(worker, command.db, command.words[keys.indexes[i]]);
    gf_keys_deinit(&keys);
}
