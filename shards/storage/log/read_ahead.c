/* Prefetches for a log that runs again. See read_ahead.h. */
#include "shards/storage/log/read_ahead.h"

#include "modules/keyspace/keyspace.h"
#include "shards/server.h"
#include "shards/storage/log/replay_cold.h"
#include "shards/worker.h"

#define OBJECT_STEPS                                                                               \
    (GF_READ_AHEAD_STEPS / 2) /* from asking for a bucket to asking for its object */
#define ENTRY_MIN 100u        /* bytes: a shorter one has next to nothing ahead */

/* The key of the last step; or NULL. For the few commands whose key comes later, a useless prefetch
 * costs less than looking up every command. */
static const struct gf_bytes *key_of(const struct gf_worker *worker, enum gf_entry_result step)
{
    const struct gf_entry_reader *reader = &worker->replay.read_ahead.reader;

    if (step == GF_ENTRY_VALUE)
        return &reader->value.key;
    return step == GF_ENTRY_RAN && reader->words_count > 1 ? &reader->words[1] : NULL;
}

/* Where the key would be; NULL: nothing is there yet. */
static const struct gf_keyspace *keyspace_of(const struct gf_worker *worker, uint32_t db)
{
    const struct gf_partition *partition =
        worker->replay.partitions[worker->replay.read_ahead.partition];

    return db < partition->databases_count ? partition->databases[db] : NULL;
}

/* Asks for the bucket of a key that was just read. */
static void key_note(const struct gf_worker *worker, const struct gf_bytes *name,
                     struct gf_read_ahead_key *ret_key)
{
    const struct gf_keyspace *keyspace =
        keyspace_of(worker, worker->replay.read_ahead.reader.seen.db);

    ret_key->named = name && keyspace;
    if (!ret_key->named)
        return;
    ret_key->db = worker->replay.read_ahead.reader.seen.db;
    ret_key->hash = gf_keyspace_hash(worker->server->hash_seed, *name);
    gf_keyspace_prefetch_bucket(keyspace, ret_key->hash);
}

/* Looks at one more step, and asks for the object of an earlier one. */
void gf_read_ahead_next(struct gf_worker *worker)
{
    struct gf_read_ahead *read_ahead = &worker->replay.read_ahead;
    struct gf_read_ahead_key *key = &read_ahead->keys[read_ahead->steps % GF_READ_AHEAD_STEPS];
    const struct gf_read_ahead_key *earlier =
        &read_ahead->keys[(read_ahead->steps - OBJECT_STEPS) % GF_READ_AHEAD_STEPS];
    const struct gf_keyspace *keyspace;

    if (read_ahead->left == 0)
        return;
    key->named = false;
    if (!read_ahead->ended) {
        enum gf_entry_result step = gf_entry_next(&read_ahead->reader);

        read_ahead->ended = step == GF_ENTRY_END || step == GF_ENTRY_DAMAGED;
        key_note(worker, key_of(worker, step), key);
        if (GF_UNLIKELY(worker->cold != NULL))
            gf_replay_note_ahead(worker, step);
    }
    read_ahead->left -= read_ahead->ended;
    /* It may have been flushed meanwhile. */
    keyspace = earlier->named ? keyspace_of(worker, earlier->db) : NULL;
    if (keyspace)
        gf_keyspace_prefetch_object(keyspace, earlier->hash);
    read_ahead->steps++;
}

void gf_read_ahead_begin(struct gf_worker *worker, uint16_t partition, struct gf_bytes entry)
{
    struct gf_read_ahead *read_ahead = &worker->replay.read_ahead;

    read_ahead->left = entry.size < ENTRY_MIN ? 0 : OBJECT_STEPS + 1;
    if (read_ahead->left == 0)
        return;
    for (uint32_t i = 0; i < GF_READ_AHEAD_STEPS; i++)
        read_ahead->keys[i].named = false;
    gf_entry_read(&read_ahead->reader, entry, &read_ahead->limits);
    read_ahead->partition = partition;
    read_ahead->steps = 0;
    read_ahead->ended = false;
    while (read_ahead->steps < GF_READ_AHEAD_STEPS && read_ahead->left > 0)
        gf_read_ahead_next(worker);
}

void gf_read_ahead_deinit(struct gf_read_ahead *read_ahead)
{
    gf_entry_reader_deinit(&read_ahead->reader);
}
