/* Decides which values go in pieces, and how fast. See draft.h. */
#include "shards/storage/log/draft.h"

#include "core/reserve.h"
#include "modules/keyspace/pieces.h"
#include "modules/keyspace/type.h"
#include "raft/journal.h"
#include "shards/base/partitions/command_run.h"
#include "shards/server.h"
#include "shards/storage/log/record.h"
#include "shards/worker.h"

#define WORDS_PIECES 256u /* words of up to so many pieces are cheaper than their value */
#define ELEMENT_SIZE 256u /* bytes reckoned for each element, in case the samples mislead */
#define SPARED_PART 16u   /* of the process's memory, for what used_memory does not count */
#define WHOLE_COPIES 3u   /* of a value without a draft: as saved, in an entry, in a batch */
#define WAITING_SIZE_MAX (2u << 20) /* bytes for the disk: a `sync` write waits behind them */

static const struct gf_type *type_of(const struct gf_worker *worker, const struct gf_value *value)
{
    return gf_registry_types(worker->plugins->registry)[value->type];
}

/* samples and pace as in gf_type.memory. */
static size_t memory_of(const struct gf_worker *worker, const struct gf_value *value,
                        uint64_t samples, struct gf_pace *pace)
{
    if (!value->pointer)
        return value->bytes.size;
    return type_of(worker, value)->memory(value->pointer, samples, pace);
}

static size_t memory_estimate(const struct gf_worker *worker, const struct gf_value *value)
{
    return memory_of(worker, value, gf_type_samples(type_of(worker, value), value->pointer), NULL);
}

/* Another build of a module may have no pieces. */
static bool all_read_pieces(const struct gf_worker *worker, uint8_t type_id)
{
    return gf_registry_pieces(worker->plugins->registry, type_id) &&
           (!gf_type_is_plugin(type_id) || !gf_view_other_module(&worker->view));
}

const void *gf_draft_address(const struct gf_value *value)
{
    return value->pointer ? value->pointer : value->bytes.data;
}

bool gf_draft_is_large(const struct gf_worker *worker, const struct gf_value *value, size_t memory)
{
    uint64_t whole_size_max = worker->settings.log_piece_size * GF_WHOLE_PIECES;

    if (whole_size_max == 0 || !all_read_pieces(worker, value->type))
        return false;
    if (value->type == GF_TYPE_JSON)
        return memory > whole_size_max;
    if (!value->pointer)
        return value->type == GF_TYPE_STRING && value->encoding == GF_STRING_RAW &&
               memory > whole_size_max;
    return memory > whole_size_max ||
           type_of(worker, value)->length(value->pointer) * ELEMENT_SIZE > whole_size_max;
}

bool gf_draft_words_suffice(const struct gf_worker *worker, const struct gf_run *run)
{
    size_t size = 0;

    for (uint32_t i = 0; i < run->words_count; i++)
        size += run->words[i].size;
    return gf_record_takes_words(worker, run) &&
           size <= worker->settings.log_piece_size * WORDS_PIECES;
}

bool gf_draft_is_possible(const struct gf_worker *worker, const struct gf_value *value)
{
    return gf_draft_is_large(worker, value, memory_estimate(worker, value));
}

bool gf_draft_fits_whole(const struct gf_worker *worker, const struct gf_value *value,
                         struct gf_pace *pace)
{
    return !gf_reserve_is_capped() ||
           gf_reserve_promise(WHOLE_COPIES * memory_of(worker, value, 0, pace), 0);
}

bool gf_draft_fits_twice(const struct gf_worker *worker, const struct gf_value *value)
{
    uint64_t limit = worker->server->memory_size;
    size_t size = memory_estimate(worker, value);
    uint64_t needed = (uint64_t)gf_server_memory(worker->server) + size;

    return (limit == 0 || needed <= limit - limit / SPARED_PART) && gf_reserve_promise(size, 0);
}

void gf_draft_discard_all(struct gf_worker *worker, const struct gf_staged_entry *undone)
{
    struct gf_entry_reader reader = {0};
    struct gf_limits limits = {0};
    enum gf_entry_result what;

    gf_entry_read(&reader, (struct gf_bytes){undone->entry.data, undone->entry.size}, &limits);
    while ((what = gf_entry_next(&reader)) != GF_ENTRY_END && what != GF_ENTRY_DAMAGED) {
        if ((what == GF_ENTRY_VALUE || what == GF_ENTRY_DRAFT) && reader.value.draft != 0 &&
            reader.loader.at > undone->entry.data + undone->kept_size)
            gf_record_discard(worker, undone->partition, reader.value.draft);
    }
    gf_entry_reader_deinit(&reader);
}

/* The command holds its keys, and a rewrite may be waiting for them. So may the commands that would
 * make room on a full disk. Neither is waited for here. */
bool gf_draft_must_wait(struct gf_worker *worker)
{
    struct gf_journal *journal = worker->durable.journal;
    uint64_t waiting = gf_journal_waiting(journal);

    if (worker->view.role == GF_ROLE_DEPOSED || waiting > gf_journal_room(journal) ||
        gf_journal_is_blocked(journal))
        return false;
    if (waiting <= WAITING_SIZE_MAX && waiting <= worker->durable.waiting_max / 2)
        return gf_journal_outruns_follower(journal);
    gf_journal_flush(journal);
    return true;
}
