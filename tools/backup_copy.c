/* Copies keys by SCAN, DUMP and RESTORE, and a large value by many commands. See backup_copy.h.
 *
 *     for each page of SCAN:
 *         ask the target which keys it has, if it may have some;  ask the source for their sizes;
 *         for each batch of the missing ones:  dump it;  wait for room;  send it;
 */
#include "tools/backup_copy.h"

#include <inttypes.h>
#include <stdio.h>

#include "core/alloc.h"
#include "core/list.h"
#include "core/text.h"
#include "modules/streams/stream_rdb.h"
#include "protocol/rdb/payload.h"
#include "protocol/rdb/value_requests.h"
#include "protocol/rdb/values.h"
#include "tools/server_facts.h"

#define PAGE_KEYS 1000u
#define BATCH_SIZE_MAX (1u << 20)
#define BATCH_PART 16             /* of the target's spare memory, at most */
#define WHOLE_SIZE_MAX (8u << 20) /* a larger collection would need too much buffer on a node */
#define SEND_SIZE (256u << 10)    /* of its commands, before their answers are awaited */
#define CLOCK_SKEW_MS 60000u      /* between the nodes of the target, at most */

/* A Bloom filter needs none: it refuses a piece if its first one is lost. */
static const char *const length_formats[GF_RDB_KIND_MODULE] = {
    [GF_RDB_KIND_ARRAY] = "ARCOUNT %b",  [GF_RDB_KIND_LIST] = "LLEN %b",
    [GF_RDB_KIND_SET] = "SCARD %b",      [GF_RDB_KIND_ZSET] = "ZCARD %b",
    [GF_RDB_KIND_HASH] = "HLEN %b",      [GF_RDB_KIND_STREAM] = "XLEN %b",
    [GF_RDB_KIND_TRIE] = "FT.SUGLEN %b", [GF_RDB_KIND_VSET] = "VCARD %b",
};

/* Bytes of a buffer that may still move. */
struct span {
    size_t offset, size;
};

struct key {
    struct span name;
    struct span value; /* as DUMP answers; empty: the key is gone */
    uint64_t size;     /* of its memory */
    uint64_t expire_ms;
    bool is_missing; /* on the target */
};

struct page {
    struct backup_copy *copy;
    uint64_t db;
    struct key *keys; /* owned */
    size_t count;
    struct key *first, *end; /* the batch */
    uint64_t batch_size;     /* of its memory */
    struct gf_buf names, values;

    /* A value that goes by commands. */
    const struct key *large;
    enum gf_rdb_kind kind;
    uint64_t length_min, length_max; /* of the whole value */
    uint64_t horizon_ms;             /* fields that expire by then may be gone */
    struct gf_rdb_reader reader;
    struct gf_rdb_requests requests;
    char why[CLIENT_WHY_MAX]; /* those were stopped */
};

static struct span span_add(struct gf_buf *buf, struct gf_bytes bytes)
{
    gf_buf_add(buf, bytes);
    return (struct span){.offset = buf->size - bytes.size, .size = bytes.size};
}

static struct gf_bytes span_of(const struct gf_buf *buf, struct span span)
{
    return gf_text_head(gf_text_skip(gf_buf_bytes(buf), span.offset), span.size);
}

static struct gf_bytes name_of(const struct page *page, const struct key *key)
{
    return span_of(&page->names, key->name);
}

/* ---- a large value --------------------------------------------------------------------------- */

static _Noreturn void too_large(const struct page *page, const struct key *key)
{
    char text[CLIENT_QUOTED_MAX + 4];

    client_stop("key '%s' is too large for the target: raise its proto-max-bulk-len and "
                "client-query-buffer-limit above %zu bytes",
                client_quote(name_of(page, key), text), key->value.size);
}

static void element_check(void *context, const struct gf_rdb_element *element)
{
    struct page *page = context;
    uint64_t size_max = page->copy->target->bulk_size_max;

    if (element->text.size > size_max || element->value.size > size_max)
        too_large(page, page->large);
    page->length_min = ++page->length_max;
}

/* GF_RDB_KIND_UNKNOWN: the value has go-fish's own format. */
static enum gf_rdb_kind reader_open(struct page *page, const struct key *key)
{
    gf_rdb_reader_deinit(&page->reader);
    if (!gf_rdb_payload_open(&page->reader, span_of(&page->values, key->value), NULL))
        return GF_RDB_KIND_UNKNOWN;
    page->reader.key = name_of(page, key);
    return gf_rdb_value_kind(&page->reader);
}

static bool goes_by_commands(struct page *page, const struct key *key)
{
    bool fits = key->value.size <= page->copy->target->bulk_size_max;
    enum gf_rdb_kind kind;
    char text[CLIENT_QUOTED_MAX + 4];

    if (fits && key->value.size <= WHOLE_SIZE_MAX)
        return false;
    kind = reader_open(page, key);
    if (fits && (kind < GF_RDB_KIND_LIST || kind > GF_RDB_KIND_HASH) && kind != GF_RDB_KIND_TRIE &&
        kind != GF_RDB_KIND_VSET)
        return false;
    if (kind == GF_RDB_KIND_UNKNOWN || kind == GF_RDB_KIND_MODULE ||
        gf_stream_rdb_has_marks(&page->reader))
        too_large(page, key);
    page->large = key;
    page->kind = kind;
    page->length_min = page->length_max = 0;
    if (kind != GF_RDB_KIND_STREAM) {
        gf_rdb_elements_read(&page->reader, element_check, page);
        return true;
    }
    fprintf(stderr,
            "warning: stream '%s' is above the target's proto-max-bulk-len, and loses the idle "
            "times of its consumers\n",
            client_quote(name_of(page, key), text));
    page->length_min =
        (uint64_t)backup_link_ask(page->copy->source, "XLEN %b", name_of(page, key)).number;
    page->length_max = UINT64_MAX; /* it may just have expired here; no entry goes in twice */
    return true;
}

/* Each flush sets the expiry, so that an abandoned part of a value ends with its key. */
static void commands_flush(void *context)
{
    struct page *page = context;
    struct backup_link *link = &page->copy->target->link;

    if (page->large->expire_ms > 0)
        backup_link_add(link, "PEXPIREAT %b %u", name_of(page, page->large),
                        page->large->expire_ms);
    backup_link_drain(link, 0);
}

/* A failure only stops the reader, which has memory to free. */
static bool command_done(struct gf_rdb_requests *requests)
{
    struct page *page = gf_container(requests, struct page, requests);
    struct backup_link *link = &page->copy->target->link;

    gf_chain_splice(&link->requests.chain, &requests->chain);
    link->unread_count++;
    return gf_chain_size(&link->requests.chain) < SEND_SIZE ||
           client_try(commands_flush, page, page->why);
}

static void field_count(void *context, const struct gf_rdb_element *field)
{
    struct page *page = context;

    page->length_min += field->expire_ms == 0 || field->expire_ms > page->horizon_ms;
}

/* Leaves out of length_min what may have expired by the target's clock. */
static void fields_count(struct page *page)
{
    struct backup_link *link = &page->copy->target->link;
    uint64_t now_s;

    if (backup_link_ask(link, "TIME").number != 2 ||
        !gf_bytes_parse_u64(client_read(&link->client).text, &now_s))
        client_stop("TIME: " BACKUP_NONSENSE);
    (void)client_read(&link->client);
    page->horizon_ms = now_s * 1000 + CLOCK_SKEW_MS;
    page->length_min = 0;
    (void)reader_open(page, page->large);
    gf_rdb_elements_read(&page->reader, field_count, page);
}

/* If the target loses the key between two pieces, the later ones make it anew without an error. */
static bool large_is_torn(struct page *page)
{
    struct backup_link *link = &page->copy->target->link;
    struct gf_bytes name = name_of(page, page->large);
    uint64_t length;

    if (!length_formats[page->kind])
        return false;
    length = (uint64_t)backup_link_ask(link, length_formats[page->kind], name).number;
    if (page->kind == GF_RDB_KIND_HASH && length < page->length_max)
        fields_count(page);
    if (length >= page->length_min && length <= page->length_max)
        return false;
    return page->large->expire_ms == 0 || backup_link_ask(link, "EXISTS %b", name).number > 0;
}

static void large_step(void *context)
{
    struct page *page = context;
    struct backup_claim *target = page->copy->target;
    struct gf_bytes name = name_of(page, page->large);
    char text[CLIENT_QUOTED_MAX + 4];

    backup_claim_note(target, page->db, &name);
    (void)backup_link_ask(&target->link, "UNLINK %b", name);
    backup_room_take(&target->room, page->large->size);
    (void)reader_open(page, page->large);
    gf_rdb_requests_deinit(&page->requests);
    gf_rdb_requests_init(&page->requests, command_done);
    gf_rdb_value_read(&page->reader, &page->requests);
    if (page->requests.stopped)
        client_fail(CLIENT_FAILED, "%s", page->why);
    if (!gf_rdb_ok(&page->reader.cursor))
        client_stop("a value of the backup does not read: %s", page->reader.cursor.problem);
    commands_flush(page);
    if (large_is_torn(page))
        client_fail(CLIENT_FAILED, "the target has lost a part of key '%s'",
                    client_quote(name, text));
    backup_claim_note(target, page->db, NULL);
}

/* ---- a batch --------------------------------------------------------------------------------- */

static void batch_choose(struct page *page)
{
    uint64_t size_max = page->copy->target->room.spare_size / BATCH_PART;

    size_max = size_max < BATCH_SIZE_MAX ? size_max : BATCH_SIZE_MAX;
    page->first = page->end;
    page->batch_size = 0;
    do {
        page->batch_size += page->end++->size;
    } while (page->end < page->keys + page->count &&
             page->batch_size + page->end->size <= size_max);
}

static void batch_dump(struct page *page)
{
    struct backup_link *source = page->copy->source;

    page->values.size = 0;
    for (const struct key *key = page->first; key < page->end; key++) {
        backup_link_add(source, "DUMP %b", name_of(page, key));
        backup_link_add(source, "PEXPIRETIME %b", name_of(page, key));
    }
    for (struct key *key = page->first; key < page->end; key++) {
        struct client_element dump = backup_link_read(source);
        int64_t expire_ms;

        if (dump.number > 0)
            key->value = span_add(&page->values, dump.text);
        expire_ms = backup_link_read(source).number;
        key->expire_ms = expire_ms > 0 ? (uint64_t)expire_ms : 0;
        if (expire_ms == -2) /* it has expired */
            key->value.size = 0;
        page->copy->keys_count += key->value.size > 0;
    }
}

static void batch_step(void *context)
{
    struct page *page = context;
    struct backup_claim *target = page->copy->target;

    backup_room_take(&target->room, page->batch_size);
    backup_claim_touch(target);
    backup_link_add(&target->link, "SELECT %u", page->db);
    for (const struct key *key = page->first; key < page->end; key++) {
        if (key->value.size > 0)
            backup_link_add(&target->link, "RESTORE %b %u %b REPLACE ABSTTL", name_of(page, key),
                            key->expire_ms, span_of(&page->values, key->value));
    }
    backup_link_drain(&target->link, 0);
}

static void batch_send(struct page *page)
{
    for (struct key *key = page->first; key < page->end; key++) {
        if (!goes_by_commands(page, key))
            continue;
        backup_claim_try(page->copy->target, large_step, page);
        page->batch_size -= key->size;
        key->value.size = 0;
    }
    backup_claim_try(page->copy->target, batch_step, page);
}

/* ---- a page ---------------------------------------------------------------------------------- */

/* Returns the next cursor. A backup of an unfinished restore has its claim. */
static uint64_t page_scan(struct page *page, uint64_t cursor)
{
    struct backup_link *source = page->copy->source;
    size_t count;

    (void)backup_link_ask(source, "SCAN %u COUNT %u", cursor, (uint64_t)PAGE_KEYS);
    if (!gf_bytes_parse_u64(client_read(&source->client).text, &cursor))
        client_stop("SCAN: " BACKUP_NONSENSE);
    count = (size_t)client_read(&source->client).number;
    gf_free(GF_MEMORY_OTHER, page->keys);
    page->keys = gf_alloc(GF_MEMORY_OTHER, (count + 1) * sizeof(*page->keys));
    page->names.size = 0;
    for (page->count = 0; count > 0; count--) {
        struct gf_bytes name = client_read(&source->client).text;

        if (page->db == 0 && gf_bytes_equal(name, GF_BYTES(BACKUP_CLAIM_KEY)))
            fprintf(stderr, "warning: the backup was taken during an unfinished restore\n");
        else
            page->keys[page->count++] = (struct key){.name = span_add(&page->names, name)};
    }
    return cursor;
}

static void exists_step(void *context)
{
    struct page *page = context;
    struct backup_link *link = &page->copy->target->link;

    backup_link_add(link, "SELECT %u", page->db);
    for (size_t i = 0; i < page->count; i++)
        backup_link_add(link, "EXISTS %b", name_of(page, &page->keys[i]));
    backup_link_drain(link, page->count);
    for (size_t i = 0; i < page->count; i++)
        page->keys[i].is_missing = backup_link_read(link).number == 0;
}

/* Drops the keys that the target has, and returns how many those are. */
static size_t page_sift(struct page *page)
{
    size_t count = page->count;

    if (count > 0)
        backup_claim_try(page->copy->target, exists_step, page);
    page->count = 0;
    for (size_t i = 0; i < count; i++) {
        if (page->keys[i].is_missing)
            page->keys[page->count++] = page->keys[i];
    }
    return count - page->count;
}

static void page_weigh(struct page *page)
{
    struct backup_link *source = page->copy->source;

    for (size_t i = 0; i < page->count; i++)
        backup_link_add(source, "MEMORY USAGE %b SAMPLES 0", name_of(page, &page->keys[i]));
    for (size_t i = 0; i < page->count; i++) {
        int64_t size = backup_link_read(source).number;

        page->keys[i].size = size > 0 ? (uint64_t)size : 0;
    }
}

/* A key that is still missing after it was sent has expired by the target's clock. */
static void page_copy(struct page *page)
{
    struct backup_copy *copy = page->copy;

    if (copy->only_missing)
        copy->keys_count += page_sift(page);
    page_weigh(page);
    for (page->end = page->keys; page->end < page->keys + page->count;) {
        batch_choose(page);
        batch_dump(page);
        batch_send(page);
        progress_tell(copy->progress, "restored %" PRIu64 " of %" PRIu64 " keys", copy->keys_count,
                      copy->expected_count);
    }
    if (copy->only_missing)
        copy->added_count += page_sift(page);
    progress_tell(copy->progress, "%s %" PRIu64 " of %" PRIu64 " keys",
                  copy->only_missing ? "checked" : "restored", copy->keys_count,
                  copy->expected_count);
}

void backup_copy_keys(struct backup_copy *copy)
{
    struct server_facts facts = server_facts_ask(backup_link_connect(copy->source));
    struct page page = {.copy = copy};

    for (page.db = 0; page.db < SERVER_DATABASES_MAX; page.db++) {
        uint64_t cursor = 0;

        if (!facts.has_keys[page.db])
            continue;
        backup_link_add(copy->source, "SELECT %u", page.db);
        do {
            cursor = page_scan(&page, cursor);
            page_copy(&page);
        } while (cursor != 0);
    }
    gf_free(GF_MEMORY_OTHER, page.keys);
    gf_buf_deinit(&page.names);
    gf_buf_deinit(&page.values);
    gf_rdb_reader_deinit(&page.reader);
    gf_rdb_requests_deinit(&page.requests);
}
