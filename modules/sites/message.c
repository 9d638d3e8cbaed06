/* Writes and checks messages. */
#include "modules/sites/message.h"

#include "modules/keyspace/payload.h"
#include "modules/sites/sites.h"

#define VERSION 1u

static const struct gf_keyspace_context *context_of(struct gf_site_key *key)
{
    return gf_keyspace_context_of(key->keyspace(key, GF_SITE_DATA));
}

void gf_site_message_begin(struct gf_buf *out, const struct gf_site_hint *hint)
{
    const struct gf_site_head *head = &hint->head;

    gf_site_put_u64(out, VERSION);
    gf_site_put_u64(out, hint->key->site);
    gf_site_put_u64(out, head->deadline_ms);
    gf_site_put_u64(out, head->deadline_stamp);
    /* Only the first part has the floor: a receiver that forgot it would erase earlier parts. */
    if (head->phase != GF_SITE_SEND_FLOOR) {
        gf_site_put_u64(out, GF_STAMP_NEVER);
        return;
    }
    gf_site_put_u64(out, head->floor);
    gf_site_put_u64(out, head->cause.expired_ms);
    gf_site_put_u64(out, head->cause.expired_stamp);
    gf_site_put_u64(out, head->cause.deleted_stamp);
}

static void payload_put(struct gf_buf *out, struct gf_site_key *key)
{
    const struct gf_object *object = gf_site_find(key, GF_SITE_DATA);
    struct gf_chain chain = {0};
    struct gf_saver saver = {.chain = &chain};

    gf_payload_save(context_of(key)->types[gf_object_type(object)], object, &saver);
    gf_site_put_u64(out, gf_chain_size(&chain));
    gf_chain_seal(&chain);
    for (const struct gf_chunk *chunk = chain.first; chunk; chunk = chunk->next)
        gf_buf_add(out, gf_chunk_bytes(chunk));
    gf_chain_clear(&chain);
}

void gf_site_message_add(struct gf_buf *out, struct gf_site_key *key,
                         const struct gf_site_cell *cell)
{
    gf_site_put_bytes(out, cell->id);
    gf_site_put_stamps(out, cell);
    gf_site_put_u64(out, cell->has_base);
    if (cell->has_base && gf_site_id_kind(cell->id) == GF_SITE_WHOLE)
        payload_put(out, key);
    else if (cell->has_base)
        gf_site_put_bytes(out, cell->base);
}

bool gf_site_message_next(struct gf_loader *cells, struct gf_site_cell *ret_cell)
{
    uint64_t has_base;

    if (gf_loader_left(cells) == 0)
        return false;
    *ret_cell = (struct gf_site_cell){.id = gf_site_load_id(cells)};
    gf_site_load_stamps(cells, ret_cell);
    has_base = gf_load_u64(cells);
    if (has_base > 1)
        gf_loader_fail(cells);
    ret_cell->has_base = has_base;
    if (has_base)
        ret_cell->base = gf_load_bytes(cells);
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

static bool cell_is_valid(const struct gf_site_cell *cell)
{
    enum gf_site_kind kind = gf_site_id_kind(cell->id);
    double score;

    if (gf_site_cell_has_sums(cell) && kind != GF_SITE_STRING && kind != GF_SITE_HASH)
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
    if (message->floor == GF_STAMP_NEVER)
        return;
    message->cause.expired_ms = gf_load_u64(loader);
    message->cause.expired_stamp = gf_load_u64(loader);
    message->cause.deleted_stamp = gf_load_u64(loader);
    if (!gf_stamp_is_of(message->floor, sender))
        gf_loader_fail(loader);
}

bool gf_site_only_removes(struct gf_bytes message)
{
    struct gf_loader loader = gf_site_loader(message);
    struct gf_site_cell cell;

    if (gf_load_u64(&loader) != VERSION)
        return false;
    front_load(&loader, gf_load_u64(&loader) & 1, &(struct gf_site_message){0});
    while (gf_site_message_next(&loader, &cell)) {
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

    if (gf_load_u64(&loader) != VERSION)
        return "the message has a format that this release does not know";
    if (gf_load_u64(&loader) != sender)
        return "the message is not from the other site";
    front_load(&loader, sender, &message);
    message.cells = loader;
    while (gf_site_message_next(&loader, &cell)) {
        message.top = gf_stamp_max(message.top, gf_site_cell_newest(&cell));
        if (!cell_is_valid(&cell))
            gf_loader_fail(&loader);
        else if (cell.has_base && gf_site_id_kind(cell.id) == GF_SITE_WHOLE &&
                 !payload_is_valid(key, cell.base))
            return "the value is damaged, or has a type that this site cannot merge";
    }
    if (!gf_loader_ok(&loader))
        return "the message is malformed";
    if (message.top >> GF_STAMP_TIME_SHIFT > key->now_ms + GF_SITE_AHEAD_MS)
        return "the message was written more than 20 seconds in the future: check both clocks";
    *ret_message = message;
    return NULL;
}
