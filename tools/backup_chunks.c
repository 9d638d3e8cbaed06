/* Puts fragments together, checks the entries, and numbers them. See backup_chunks.h. */
#include "tools/backup_chunks.h"

#include "core/alloc.h"
#include "core/error.h"
#include "raft/group.h"
#include "raft/members.h"
#include "shards/base/placement/wire_format.h"
#include "shards/base/settings/definition.h"
#include "shards/storage/log/hooks.h"
#include "tools/backup_joints.h"

struct backup_partition {
    struct gf_buf entry; /* its fragments so far */
    uint64_t old_term;   /* of that entry, in the backup */
    uint64_t last_index; /* in the new log; 0: it has not begun */
    uint64_t term;
    bool restarts;                                /* with its next fragment */
    enum { KEYS_ALL, KEYS_NONE, KEYS_SOME } keys; /* as enum gf_replay_state */
};

/* ---- records --------------------------------------------------------------------------------- */

static void record_give(struct backup_chunks *chunks, uint16_t id, struct gf_record record)
{
    record.group = id;
    record.term = chunks->partitions[id].term;
    record.index =
        record.type == GF_RECORD_HARDSTATE ? chunks->node : ++chunks->partitions[id].last_index;
    chunks->record(chunks, &record);
}

static void term_begin(struct backup_chunks *chunks, uint16_t id)
{
    chunks->partitions[id].term++;
    record_give(chunks, id, (struct gf_record){.type = GF_RECORD_HARDSTATE});
}

/* is_cut: the backup begins at a rewrite, and not with the partition's first write. */
static void partition_begin(struct backup_chunks *chunks, uint16_t id, bool is_cut)
{
    struct gf_members members = {0};
    char payload[GF_MEMBERS_SIZE_MAX];

    chunks->partitions[id].keys = is_cut ? KEYS_NONE : KEYS_ALL;
    chunks->partitions[id].last_index = is_cut; /* a log that begins at 1 counts as complete */
    gf_members_put(&members, chunks->node, true);
    term_begin(chunks, id);
    record_give(chunks, id,
                (struct gf_record){.type = is_cut ? GF_RECORD_BEGIN : GF_RECORD_ENTRY,
                                   .kind = is_cut ? 0 : GF_ENTRY_MEMBERS,
                                   .payload = gf_members_format(&members, payload)});
}

/* ---- entries --------------------------------------------------------------------------------- */

/* A step without an effect. In place of a command, it keeps two TIMEs from reading as EXPIRED. */
static void nothing_add(struct gf_buf *entry)
{
    gf_entry_add_epoch(entry, &(struct gf_entry_state){0}, GF_ENTRY_SAFE, 0);
}

/* A restored node that went on following a Redis would replace its data at once. One that
 * took the backup's memory limit could evict keys after its first start was checked. */
static bool is_unwanted_setting(const struct backup_chunks *chunks)
{
    const struct gf_entry_reader *reader = &chunks->reader;
    struct gf_bytes name = reader->words_count > 2 ? reader->words[2] : GF_BYTES("");

    if (chunks->without_settings)
        return !gf_bytes_is(name, "SEARCH-INDEXES"); /* indexes belong to the data */
    return gf_bytes_is(name, "REPLICAOF") || gf_bytes_is(name, "REPLICAOF-STATUS") ||
           gf_bytes_is(name, "CLIENT-PAUSE-STATUS") || gf_bytes_is(name, "MAXMEMORY") ||
           gf_bytes_is(name, "MAXMEMORY-POLICY");
}

/* Of the command that was read last, in the partition of shards/storage/log/hooks.h.
 *
 * is_outdated  it is from before CLUSTER SPREAD
 */
static bool is_left_out(const struct backup_chunks *chunks, bool is_outdated)
{
    const struct gf_bytes *words = chunks->reader.words;

    if (gf_bytes_is(words[0], "CONFIG"))
        return is_outdated || is_unwanted_setting(chunks);
    return gf_bytes_is(words[0], "CLUSTER");
}

static bool sets_destinations(const struct gf_entry_reader *reader)
{
    return reader->words_count == 4 && gf_bytes_is(reader->words[0], "CONFIG") &&
           gf_bytes_is(reader->words[2], "HINT-DESTINATIONS");
}

/* Adds the command that was read last, with only its feeds. A restored node that called the other
 * site would pass for the original, and send it old data. */
static void destinations_sift(struct backup_chunks *chunks)
{
    const struct gf_bytes *old = chunks->reader.words;
    struct gf_bytes words[] = {old[0], old[1], old[2], GF_BYTES("")};
    struct gf_definition line = {0};

    chunks->feeds.size = chunks->link.size = 0;
    for (struct gf_bytes rest = old[3]; gf_definition_next(&rest, &line);) {
        if (gf_bytes_is(line.kind, "feed"))
            gf_definition_write(&chunks->feeds, "feed", line.words, line.words_count);
        else
            gf_definition_write(&chunks->link, "site", line.words, line.words_count);
    }
    if (!chunks->without_feeds)
        words[3] = gf_buf_bytes(&chunks->feeds);
    gf_entry_add_words(&chunks->sifted, &(struct gf_entry_state){0}, &(struct gf_entry_seen){0},
                       words, GF_COUNT(words));
}

/* Returns false if the entry does not read. */
static bool entry_give(struct backup_chunks *chunks, uint16_t id, struct gf_bytes entry,
                       bool is_outdated)
{
    struct backup_partition *partition = &chunks->partitions[id];
    enum gf_entry_result what;
    struct gf_limits limits;

    if (entry.size == 0)
        return true;
    chunks->sifted.size = 0;
    gf_entry_read(&chunks->reader, entry, &limits);
    while ((what = gf_entry_next(&chunks->reader)) != GF_ENTRY_END) {
        if (what == GF_ENTRY_DAMAGED)
            return false;
        backup_joints_note(&chunks->joints[id], &chunks->reader, what, chunks->origin.is_spread);
        if (what == GF_ENTRY_ANEW && partition->keys == KEYS_NONE)
            partition->keys = KEYS_SOME;
        if (what == GF_ENTRY_WRITTEN && partition->keys == KEYS_SOME)
            partition->keys = KEYS_ALL;
        if (what == GF_ENTRY_RAN && id == GF_LIBRARIES_PARTITION &&
            (is_left_out(chunks, is_outdated) || sets_destinations(&chunks->reader))) {
            struct gf_bytes step = chunks->reader.command;
            struct gf_bytes front = gf_text_head(entry, (size_t)(step.data - entry.data));

            gf_buf_add(&chunks->sifted, front);
            if (sets_destinations(&chunks->reader) && !is_outdated)
                destinations_sift(chunks);
            else
                nothing_add(&chunks->sifted);
            entry = gf_text_skip(entry, front.size + step.size);
        }
    }
    if (chunks->sifted.size > 0) {
        gf_buf_add(&chunks->sifted, entry);
        entry = gf_buf_bytes(&chunks->sifted);
    }
    record_give(
        chunks, id,
        (struct gf_record){.type = GF_RECORD_ENTRY, .kind = GF_ENTRY_COMMAND, .payload = entry});
    return true;
}

static bool entry_end(struct backup_chunks *chunks, uint16_t id)
{
    struct gf_buf *entry = &chunks->partitions[id].entry;
    bool reads = entry_give(chunks, id, gf_buf_bytes(entry), chunks->origin.is_spread);

    gf_buf_deinit(entry);
    return reads;
}

static void partition_restart(struct backup_chunks *chunks, uint16_t id, bool is_cut)
{
    const struct gf_bytes words[] = {
        GF_BYTES("ARCHIVE"), gf_bytes_of(is_cut ? GF_ARCHIVE_AT_REWRITE : GF_ARCHIVE_AT_START)};
    struct backup_partition *partition = &chunks->partitions[id];
    bool reads;

    GF_ASSERT(partition->restarts);
    term_begin(chunks, id);
    gf_entry_add_words(&partition->entry, &(struct gf_entry_state){0}, &(struct gf_entry_seen){0},
                       words, GF_COUNT(words));
    reads = entry_end(chunks, id);
    GF_ASSERT(reads);
    partition->keys = is_cut ? KEYS_NONE : KEYS_ALL;
    partition->restarts = false;
}

/* A replay tells the runs of a server apart by their terms. */
static bool fragment_add(struct backup_chunks *chunks, const struct gf_fragment *fragment)
{
    struct backup_partition *partition = &chunks->partitions[fragment->group];

    if (partition->last_index == 0)
        partition_begin(chunks, fragment->group, fragment->place.index > 2);
    else if (partition->restarts)
        partition_restart(chunks, fragment->group, fragment->place.index > 2);
    else if (fragment->place.term != partition->old_term)
        term_begin(chunks, fragment->group);
    partition->old_term = fragment->place.term;
    gf_buf_add(&partition->entry, fragment->bytes);
    return !fragment->ends_entry || entry_end(chunks, fragment->group);
}

/* ---- chunks ---------------------------------------------------------------------------------- */

static int origin_add(struct backup_chunks *chunks, struct gf_loader loader)
{
    int error = gf_archive_load_origin(&loader, &chunks->origin);
    size_t count = chunks->origin.partitions_count;

    if (error != GF_OK)
        return error;
    chunks->places = gf_alloc_zero(GF_MEMORY_OTHER, count * sizeof(*chunks->places));
    chunks->partitions = gf_alloc_zero(GF_MEMORY_OTHER, count * sizeof(*chunks->partitions));
    chunks->joints = gf_alloc_zero(GF_MEMORY_OTHER, count * sizeof(*chunks->joints));
    return GF_OK;
}

static int fragments_add(struct backup_chunks *chunks, struct gf_loader loader)
{
    struct gf_fragment fragment;

    while (gf_loader_left(&loader) > 0) {
        if (!gf_archive_load_fragment(&loader, chunks->places, chunks->origin.partitions_count,
                                      &fragment) ||
            !fragment_add(chunks, &fragment))
            return GF_ECORRUPT;
    }
    return GF_OK;
}

static int restart_add(struct backup_chunks *chunks, struct gf_loader loader)
{
    uint64_t id = gf_load_up_to(&loader, chunks->origin.partitions_count - 1);

    if (!gf_loader_is_done(&loader))
        return GF_ECORRUPT;
    chunks->places[id] = (struct gf_log_place){0};
    chunks->partitions[id].restarts = chunks->partitions[id].last_index != 0;
    gf_buf_deinit(&chunks->partitions[id].entry);
    backup_joints_deinit(&chunks->joints[id]);
    return GF_OK;
}

int backup_chunks_add(struct backup_chunks *chunks, struct gf_bytes chunk)
{
    if (chunk.size == 0 || (chunk.data[0] == BACKUP_CHUNK_ORIGIN) != (chunks->places == NULL))
        return GF_ECORRUPT;
    switch (chunk.data[0]) {
    case BACKUP_CHUNK_ORIGIN:
        return origin_add(chunks, gf_loader_of(gf_text_skip(chunk, 1)));
    case BACKUP_CHUNK_LOG:
        return fragments_add(chunks, gf_loader_of(gf_text_skip(chunk, 1)));
    case BACKUP_CHUNK_SHARED_ANEW:
        chunks->shared.size = 0;
        return GF_OK;
    case BACKUP_CHUNK_SHARED:
        gf_buf_add(&chunks->shared, gf_text_skip(chunk, 1));
        return GF_OK;
    case BACKUP_CHUNK_RESTART:
        return restart_add(chunks, gf_loader_of(gf_text_skip(chunk, 1)));
    default:
        return GF_ECORRUPT;
    }
}

/* A cut may lie within an entry. */
static bool partition_finish(struct backup_chunks *chunks, uint16_t id)
{
    if (chunks->partitions[id].last_index == 0)
        partition_begin(chunks, id, false);
    return entry_end(chunks, id) && chunks->partitions[id].keys == KEYS_ALL &&
           !chunks->partitions[id].restarts;
}

/* A cut may lie within a joint. */
static bool joints_finish(struct backup_chunks *chunks, uint16_t id)
{
    backup_joints_decide(chunks->joints, chunks->origin.partitions_count, id,
                         &chunks->partitions[id].entry);
    return entry_end(chunks, id);
}

/* A cut may lie within an epoch, which counts all the same. A run that begins without a VOID says
 * so (shards/storage/log/replay.c). That makes earlier epochs count in all partitions of the core,
 * so it comes behind their last entries: these may hold the VOID for a crash. */
static bool epoch_finish(struct backup_chunks *chunks, uint16_t id)
{
    term_begin(chunks, id);
    nothing_add(&chunks->partitions[id].entry);
    return entry_end(chunks, id);
}

/* These words mark the partition's trees as rewound (shards/storage/log/replay_command.c). */
static bool trees_mark(struct backup_chunks *chunks, uint16_t id)
{
    const struct gf_bytes words[] = {GF_BYTES("SWAPDB"), GF_BYTES("0"), GF_BYTES("0")};

    gf_entry_add_words(&chunks->partitions[id].entry, &(struct gf_entry_state){0},
                       &(struct gf_entry_seen){0}, words, GF_COUNT(words));
    return entry_end(chunks, id);
}

/* A spread cluster keeps them with its map. Those in its log are from before CLUSTER SPREAD. */
static bool libraries_flush(struct backup_chunks *chunks)
{
    const struct gf_bytes words[] = {GF_BYTES("FUNCTION"), GF_BYTES("FLUSH")};

    gf_entry_add_words(&chunks->partitions[GF_LIBRARIES_PARTITION].entry,
                       &(struct gf_entry_state){0}, &(struct gf_entry_seen){0}, words,
                       GF_COUNT(words));
    return entry_end(chunks, GF_LIBRARIES_PARTITION);
}

int backup_chunks_finish(struct backup_chunks *chunks)
{
    bool reads = chunks->places != NULL;

    for (uint32_t id = 0; reads && id < chunks->origin.partitions_count; id++)
        reads = partition_finish(chunks, (uint16_t)id);
    for (uint32_t id = 0; reads && id < chunks->origin.partitions_count; id++)
        reads = joints_finish(chunks, (uint16_t)id);
    for (uint32_t id = 0; reads && id < chunks->origin.partitions_count; id++)
        reads = epoch_finish(chunks, (uint16_t)id) && trees_mark(chunks, (uint16_t)id);
    if (reads && chunks->origin.is_spread)
        reads = libraries_flush(chunks);
    reads =
        reads && entry_give(chunks, GF_LIBRARIES_PARTITION, gf_buf_bytes(&chunks->shared), false);
    return reads ? GF_OK : GF_ECORRUPT;
}

const char *backup_chunks_why(int error)
{
    return error == GF_EUNSUPPORTED ? "the backup is from a newer version of go-fish"
                                    : "the backup is damaged: the log in it does not read";
}

void backup_chunks_deinit(struct backup_chunks *chunks)
{
    for (uint32_t id = 0; id < chunks->origin.partitions_count; id++) {
        gf_buf_deinit(&chunks->partitions[id].entry);
        backup_joints_deinit(&chunks->joints[id]);
    }
    gf_free(GF_MEMORY_OTHER, chunks->joints);
    gf_free(GF_MEMORY_OTHER, chunks->partitions);
    gf_free(GF_MEMORY_OTHER, chunks->places);
    gf_buf_deinit(&chunks->feeds);
    gf_buf_deinit(&chunks->link);
    gf_buf_deinit(&chunks->shared);
    gf_buf_deinit(&chunks->sifted);
    gf_entry_reader_deinit(&chunks->reader);
}
