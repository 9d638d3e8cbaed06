/* The list of values that are being read in pieces. See replay_pieces.h. */
#include "shards/storage/log/replay_pieces.h"

#include <stdio.h>

#include "core/alloc.h"
#include "modules/keyspace/pieces.h"
#include "shards/server.h"
#include "shards/storage/cold/cold.h"
#include "shards/storage/log/record.h"
#include "shards/storage/log/replay.h"
#include "shards/storage/memory/background.h"
#include "shards/worker.h"

struct gf_replay_draft {
    struct gf_replay_draft *next;
    uint64_t id;
    uint16_t partition;
    bool is_complete;
    struct gf_piece_draft loaded;
};

/* The link that points to it; or the NULL at the end of the list. */
static struct gf_replay_draft **draft_find(struct gf_worker *worker, uint16_t partition,
                                           uint64_t id)
{
    struct gf_replay_draft **link = &worker->replay.drafts;

    while (*link && ((*link)->partition != partition || (*link)->id != id))
        link = &(*link)->next;
    return link;
}

static void draft_remove(struct gf_worker *worker, struct gf_replay_draft **link)
{
    struct gf_replay_draft *draft = *link;

    *link = draft->next;
    gf_draft_drop(&draft->loaded, worker->heap, gf_registry_types(worker->plugins->registry));
    gf_free(GF_MEMORY_OTHER, draft);
}

bool gf_replay_piece(struct gf_worker *worker, uint16_t partition,
                     const struct gf_entry_value *piece)
{
    const struct gf_registry *registry = worker->plugins->registry;
    uint8_t id = piece->bytes.size > 0 ? (uint8_t)piece->bytes.data[0] : GF_TYPE_IDS;
    const struct gf_piece_type *type = gf_registry_pieces(registry, id);
    struct gf_replay_draft **link = draft_find(worker, partition, piece->draft);
    struct gf_loader loader = {.at = piece->bytes.data,
                               .end = piece->bytes.data + piece->bytes.size,
                               .pace = worker->replay.pace,
                               .hash_seed = worker->server->hash_seed};
    struct gf_replay_draft *draft = *link;

    if (!draft && !piece->is_first)
        return true;
    if (!type)
        snprintf(worker->replay.refused, sizeof(worker->replay.refused),
                 "a large value of type %u is not known here; start with the --load-module of "
                 "before, and call BGREWRITEAOF to forget what was deleted",
                 id);
    if (!type || (draft && (piece->is_first || draft->is_complete)))
        return false;
    if (!draft) {
        draft = *link = gf_alloc(GF_MEMORY_OTHER, sizeof(*draft));
        *draft = (struct gf_replay_draft){.id = piece->draft, .partition = partition};
    }
    if (!gf_piece_load(type, gf_registry_types(registry)[id]->name, &loader, piece->is_last,
                       &draft->loaded))
        return false;
    draft->is_complete = piece->is_last;
    (void)gf_cold_relieve(worker, &draft->loaded.value);
    return true;
}

bool gf_replay_draft_step(struct gf_worker *worker, uint16_t partition,
                          const struct gf_entry_value *piece)
{
    if (piece->bytes.size == 0)
        gf_replay_drop_draft(worker, partition, piece->draft);
    else if (worker->replay.logs[partition].state != GF_REPLAY_CUT && !worker->replay.skips_keys)
        return gf_replay_piece(worker, partition, piece);
    return true;
}

bool gf_replay_has_draft(struct gf_worker *worker, uint16_t partition, uint64_t id)
{
    return *draft_find(worker, partition, id) != NULL;
}

bool gf_replay_take_draft(struct gf_worker *worker, uint16_t partition, uint64_t id,
                          struct gf_value *ret_value)
{
    struct gf_replay_draft **link = draft_find(worker, partition, id);

    if (!*link || !(*link)->is_complete)
        return false;
    *ret_value = (*link)->loaded.value;
    (*link)->loaded.value = (struct gf_value){0};
    draft_remove(worker, link);
    return true;
}

void gf_replay_drop_draft(struct gf_worker *worker, uint16_t partition, uint64_t id)
{
    struct gf_replay_draft **link = draft_find(worker, partition, id);

    if (*link)
        draft_remove(worker, link);
}

void gf_replay_drop_drafts(struct gf_worker *worker, uint16_t partition)
{
    for (struct gf_replay_draft **link = &worker->replay.drafts; *link;) {
        if ((*link)->partition == partition)
            draft_remove(worker, link);
        else
            link = &(*link)->next;
    }
}

void gf_replay_discard_drafts_of(struct gf_worker *worker, uint16_t partition)
{
    for (const struct gf_replay_draft *it = worker->replay.drafts; it; it = it->next) {
        if (it->partition == partition && it->id != GF_REWRITE_DRAFT)
            gf_record_discard(worker, partition, it->id);
    }
    gf_replay_drop_drafts(worker, partition);
    gf_background_poke(worker);
}

void gf_replay_discard_drafts(struct gf_worker *worker)
{
    while (worker->replay.drafts)
        gf_replay_discard_drafts_of(worker, worker->replay.drafts->partition);
}
