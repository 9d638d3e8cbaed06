/* Logs the steps of a rewrite (compact.h). See record.h. */
#include <string.h>

#include "core/core.h"
#include "modules/keyspace/heap.h"
#include "modules/keyspace/payload.h"
#include "modules/keyspace/pieces.h"
#include "modules/keyspace/stub.h"
#include "shards/base/partitions/hidden.h"
#include "shards/storage/log/compact_room.h"
#include "shards/storage/log/open_joints.h"
#include "shards/storage/log/record.h"
#include "shards/storage/log/record_page.h"
#include "shards/worker.h"

#define VALUE_INSIDE 1024 /* bytes */

/* Most values are small: they are written to the stack first. */
void gf_page_add_object(const struct gf_worker *worker, const struct gf_page *page,
                        const struct gf_entry_seen *seen, const struct gf_object *object, bool anew)
{
    const struct gf_type *const *types = gf_registry_types(worker->plugins->registry);
    const struct gf_entry_value value = {
        .key = gf_object_key(object), .expire_ms = gf_object_expire_ms(object), .anew = anew};
    _Alignas(8) char inside[sizeof(struct gf_chunk) + VALUE_INSIDE];
    struct gf_chain bytes;
    struct gf_saver saver = {.chain = &bytes};

    gf_chain_init_inside(&bytes, (struct gf_chunk *)(void *)inside, VALUE_INSIDE);
    if (gf_object_is_stub(object)) /* of a rewrite; a failure ends a node with a log */
        (void)worker->heap->stubs->save(worker->heap->stubs, object, &bytes);
    else
        gf_payload_write(types[gf_object_type(object)], object, &saver);
    gf_chain_seal(&bytes);
    gf_entry_add_value(page->entry, page->state, seen, &value);
    gf_entry_add_chain(page->entry, &bytes);
    gf_chain_clear(&bytes);
}

void gf_record_anew(struct gf_worker *worker, uint16_t partition)
{
    struct gf_page page = gf_page_of_log(worker, partition);

    /* It begins with what is there, of that epoch, too. The file with its EPOCH may go before this
     * one does. */
    if (page.state->tied > page.state->told)
        gf_entry_add_epoch(page.entry, page.state, GF_ENTRY_EPOCH, page.state->tied);
    gf_entry_add_anew(page.entry, page.state);
    gf_entry_add_limits(page.entry, page.state, &worker->limits);
    if (gf_record_is_replicated(&worker->record))
        gf_open_joints_restate(worker, partition);
}

void gf_record_object(struct gf_worker *worker, uint16_t partition, uint32_t db,
                      const struct gf_object *object)
{
    const struct gf_entry_seen seen = gf_page_seen(worker, db, gf_core_now_ms(worker->core));
    struct gf_page page = gf_page_bare(worker, partition);

    gf_page_add_object(worker, &page, &seen, object, true);
}

const struct gf_object *gf_record_piece(struct gf_worker *worker, uint16_t partition, uint32_t db,
                                        struct gf_tap *tap)
{
    const struct gf_entry_seen seen = gf_page_seen(worker, db, gf_core_now_ms(worker->core));
    struct gf_chain bytes = {0};
    struct gf_piece piece = gf_tap_save(tap, &bytes, worker->settings.log_piece_size);
    const struct gf_entry_value value = {
        .key = gf_object_key(piece.object),
        .expire_ms = gf_object_expire_ms(piece.object),
        .anew = true,
        .is_piece = true,
        .is_first = piece.is_first,
        .is_last = piece.is_last,
    };
    struct gf_page page = gf_page_bare(worker, partition);

    gf_chain_seal(&bytes);
    gf_entry_add_value(page.entry, page.state, &seen, &value);
    gf_entry_add_chain(page.entry, &bytes);
    gf_chain_clear(&bytes);
    return piece.is_last ? piece.object : NULL;
}

size_t gf_record_mark(struct gf_worker *worker, uint16_t partition)
{
    struct gf_page page = gf_page_of_log(worker, partition);

    return gf_entry_mark(page.entry, page.state);
}

void gf_record_compress(struct gf_worker *worker, uint16_t partition, size_t mark)
{
    gf_entry_compress(gf_page_bare(worker, partition).entry, mark);
}

void gf_record_walked(struct gf_worker *worker, uint16_t partition,
                      const struct gf_entry_walk *walk)
{
    struct gf_page page = gf_page_of_log(worker, partition);
    uint32_t db = gf_hidden_exchange(worker->settings.databases, walk->db);

    gf_entry_add_walked(page.entry, page.state, &(struct gf_entry_walk){db, walk->cursor});
}

void gf_record_written(struct gf_worker *worker, uint16_t partition)
{
    struct gf_page page = gf_page_of_log(worker, partition);

    gf_entry_add_written(page.entry, page.state, gf_compact_ratio_ppm(worker));
}

void gf_record_joints(struct gf_worker *worker, uint16_t partition)
{
    const struct gf_buf *joints = &worker->record.joints;
    struct gf_page page = gf_page_of_log(worker, partition);
    uint64_t number;

    for (size_t place = 0; place < joints->size; place += sizeof(number)) {
        memcpy(&number, joints->data + place, sizeof(number));
        gf_entry_add_outcome(page.entry, page.state, GF_ENTRY_DONE, number);
    }
}
