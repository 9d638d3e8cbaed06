/* Writes and checks messages. */
#include "modules/sites/message.h"

#include "core/hash.h"
#include "modules/keyspace/payload.h"
#include "modules/sites/marks.h"
#include "modules/sites/tail.h"

static const struct gf_keyspace_context *context_of(struct gf_site_key *key)
{
    return gf_keyspace_context_of(key->keyspace(key, GF_SITE_DATA));
}

size_t gf_site_message_begin(struct gf_buf *out, struct gf_site_hint *hint)
{
    const struct gf_site_head *head = &hint->head;
    struct gf_bytes known = gf_site_tail_known(hint);
    size_t part_at;

    gf_site_put_u64(out, gf_site_hint_version(hint));
    gf_site_put_u64(out, hint->key->site);
    gf_site_put_u64(out, head->deadline_ms);
    gf_site_put_u64(out, head->deadline_stamp);
    /* Only the first part has the floor: a receiver that forgot it would erase earlier parts. */
    gf_site_put_u64(out, head->phase == GF_SITE_SEND_FLOOR ? head->floor : GF_STAMP_NEVER);
    if (head->phase == GF_SITE_SEND_FLOOR) {
        gf_site_put_u64(out, head->cause.expired_ms);
        gf_site_put_u64(out, head->cause.expired_stamp);
        gf_site_put_u64(out, head->cause.deleted_stamp);
    }
    if (gf_site_hint_version(hint) == 1)
        return 0;
    part_at = out->size;
    gf_site_put_u64(out, GF_SITE_PART_NONE);
    gf_site_put_u64(out, head->phase == GF_SITE_SEND_RECORDS
                             ? GF_STAMP_NEVER
                             : gf_stamp_max(head->floor, GF_STAMP_OLD));
    gf_site_put_u64(out, !head->sends_deadline && !gf_site_find_key(hint->key, GF_SITE_DATA));
    if (head->phase != GF_SITE_SEND_RECORDS)
        gf_site_put_u64(out, head->attempt);
    if (head->phase == GF_SITE_SEND_FLOOR) {
        gf_site_put_u64(out, head->seen);
        gf_site_put_u64(out, hint->key->dropped_stamp);
        gf_site_put_u64(out, known.size);
    }
    if (known.size > 0)
        gf_site_put_u64(out, gf_hash64(known.data, known.size, 0));
    return part_at;
}

static void payload_put(struct gf_buf *out, struct gf_site_key *key, enum gf_site_db db)
{
    const struct gf_object *object = gf_site_find(key, db);
    struct gf_chain chain = {0};
    struct gf_saver saver = {.chain = &chain};

    if (object)
        gf_payload_save(context_of(key)->types[gf_object_type(object)], object, &saver);
    gf_site_put_u64(out, gf_chain_size(&chain));
    gf_chain_seal(&chain);
    for (const struct gf_chunk *chunk = chain.first; chunk; chunk = chunk->next)
        gf_buf_add(out, gf_chunk_bytes(chunk));
    gf_chain_clear(&chain);
}

void gf_site_message_add(struct gf_buf *out, uint64_t version, struct gf_site_key *key,
                         const struct gf_site_cell *cell)
{
    char text[GF_DOUBLE_TEXT_MAX];

    gf_site_put_bytes(out, cell->id);
    gf_site_put_stamps(out, cell);
    if (version > 1)
        gf_site_put_reals(out, cell);
    gf_site_put_u64(out, cell->has_base || gf_site_cell_is_real(cell));
    if (gf_site_cell_is_real(cell)) {
        gf_site_put_bytes(out, gf_site_cell_value(cell, text));
    } else if (cell->has_base && gf_site_id_kind(cell->id) == GF_SITE_WHOLE) {
        payload_put(out, key, GF_SITE_DATA);
        if (version > 1)
            payload_put(out, key, GF_SITE_ORDER);
    } else if (cell->has_base) {
        gf_site_put_bytes(out, cell->base);
    }
}

bool gf_site_message_next(struct gf_loader *cells, uint64_t version, struct gf_site_cell *ret_cell)
{
    struct gf_site_cell *cell = ret_cell;

    if (gf_loader_left(cells) == 0)
        return false;
    *cell = (struct gf_site_cell){.id = gf_site_load_id(cells)};
    gf_site_load_stamps(cells, cell);
    if (version > 1)
        gf_site_load_reals(cells, cell);
    cell->has_base = gf_site_load_up_to(cells, 1);
    if (cell->has_base)
        cell->base = gf_load_bytes(cells);
    if (!gf_loader_ok(cells))
        return false;
    if (cell->has_base && version > 1 && gf_site_id_kind(cell->id) == GF_SITE_WHOLE)
        cell->order = gf_load_bytes(cells);
    if (cell->has_base && gf_site_cell_is_real(cell)) {
        gf_site_cell_take_value(cell, cell->base);
        cell->has_base = cell->stamp != GF_STAMP_NEVER;
    }
    return gf_loader_ok(cells);
}

static bool payload_is_valid(struct gf_site_key *key, struct gf_bytes payload)
{
    struct gf_value value = {0};

    if (payload.size == 0 || !gf_site_type_goes_whole((uint8_t)payload.data[0]) ||
        gf_payload_load(context_of(key), payload, NULL, &value) != GF_PAYLOAD_OK)
        return false;
    gf_value_deinit(&value, context_of(key));
    return true;
}

static bool whole_is_valid(struct gf_site_key *key, const struct gf_site_cell *cell)
{
    if (!payload_is_valid(key, cell->base))
        return false;
    return cell->order.size == 0 ||
           (cell->base.data[0] == GF_TYPE_LIST && cell->order.data[0] == GF_TYPE_LIST &&
            payload_is_valid(key, cell->order));
}

static bool sums_are_valid(const struct gf_site_cell *cell)
{
    enum gf_site_kind kind = gf_site_id_kind(cell->id);
    double score;

    if (!gf_site_cell_has_sums(cell))
        return true;
    if (gf_site_cell_is_real(cell) && !cell->value.data)
        return false;
    if (kind != GF_SITE_ZSET)
        return kind == GF_SITE_STRING || kind == GF_SITE_HASH || kind == GF_SITE_LAYER;
    for (size_t i = 0; i < GF_COUNT(cell->sums); i++) {
        if (cell->sums[i].stamp != GF_STAMP_NEVER && !cell->sums[i].has_real)
            return false;
    }
    return gf_bytes_parse_double(cell->value, &score);
}

static bool cell_is_valid(const struct gf_site_cell *cell, uint64_t version)
{
    enum gf_site_kind kind = gf_site_id_kind(cell->id);
    double score;

    if (!sums_are_valid(cell) ||
        (gf_site_kind_is_mark(kind) && (version == 1 || !gf_site_mark_is_valid(cell))))
        return false;
    if (!cell->has_base)
        return true;
    return cell->stamp != GF_STAMP_NEVER && (kind != GF_SITE_SET || cell->base.size == 0) &&
           (kind != GF_SITE_ZSET || gf_bytes_parse_double(cell->base, &score));
}

static void front_load(struct gf_loader *loader, uint8_t sender, struct gf_site_message *message)
{
    message->deadline_ms = gf_load_u64(loader);
    message->deadline_stamp = gf_load_u64(loader);
    message->floor = gf_load_u64(loader);
    message->top = gf_stamp_max(message->floor, message->deadline_stamp);
    if (message->deadline_ms > INT64_MAX)
        gf_loader_fail(loader);
    if (message->floor != GF_STAMP_NEVER) {
        message->cause.expired_ms = gf_load_u64(loader);
        message->cause.expired_stamp = gf_load_u64(loader);
        message->cause.deleted_stamp = gf_load_u64(loader);
        if (!gf_stamp_is_of(message->floor, sender))
            gf_loader_fail(loader);
    }
    if (message->version > 1) {
        message->part = gf_site_load_up_to(loader, GF_SITE_PART_END);
        message->part_floor = gf_load_u64(loader);
        message->is_deadline_over = gf_site_load_up_to(loader, 1);
        message->attempt = message->part_floor != GF_STAMP_NEVER ? gf_load_u64(loader) : 0;
    }
    message->seen = message->floor;
    if (message->version > 1 && message->floor != GF_STAMP_NEVER) {
        message->seen = gf_load_u64(loader) ?: message->floor;
        message->dropped = gf_load_u64(loader);
        message->known_size = gf_load_u64(loader);
        message->known_hash = message->known_size > 0 ? gf_load_u64(loader) : 0;
    }
}

static bool version_load(struct gf_loader *loader, struct gf_site_message *message)
{
    message->version = gf_load_u64(loader);
    return message->version >= 1 && message->version <= GF_SITE_VERSION;
}

bool gf_site_only_removes(struct gf_bytes bytes)
{
    struct gf_loader loader = gf_site_loader(bytes);
    struct gf_site_message message = {0};
    struct gf_site_cell cell;

    if (!version_load(&loader, &message))
        return gf_site_is_check(bytes);
    front_load(&loader, gf_load_u64(&loader) & 1, &message);
    while (gf_site_message_next(&loader, message.version, &cell)) {
        if (gf_site_cell_is_live(&cell))
            return false;
    }
    return gf_loader_ok(&loader);
}

const char *gf_site_message_parse(struct gf_site_key *key, struct gf_bytes bytes,
                                  struct gf_site_message *ret_message)
{
    struct gf_loader loader = gf_site_loader(bytes);
    struct gf_site_message message = {0};
    uint8_t sender = key->site ^ 1;
    struct gf_site_cell cell;

    if (!version_load(&loader, &message))
        return "the message has a format that this release does not know";
    if (gf_load_u64(&loader) != sender)
        return "the message is not from the other site";
    front_load(&loader, sender, &message);
    message.cells = loader;
    while (gf_site_message_next(&loader, message.version, &cell)) {
        message.top = gf_stamp_max(message.top, gf_site_cell_newest(&cell));
        message.has_marks |= gf_site_kind_is_mark(gf_site_id_kind(cell.id));
        if (gf_site_cell_is_live(&cell))
            message.live_top = gf_stamp_max(message.live_top, gf_site_cell_newest(&cell));
        if (!cell_is_valid(&cell, message.version))
            gf_loader_fail(&loader);
        else if (cell.has_base && gf_site_id_kind(cell.id) == GF_SITE_WHOLE &&
                 !whole_is_valid(key, &cell))
            return "the value is damaged, or has a type that this site cannot merge";
    }
    if (!gf_loader_ok(&loader))
        return "the message is malformed";
    if (message.top >> GF_STAMP_TIME_SHIFT > key->now_ms + GF_SITE_AHEAD_MS)
        return "the message was written more than 20 seconds in the future: check both clocks";
    *ret_message = message;
    return NULL;
}
