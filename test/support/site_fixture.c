/* Calls modules/sites/sites.h as a server does. */
#include "support/site_fixture.h"

#include <stdarg.h>
#include <stdio.h>

#include "modules/row.h"
#include "modules/sites/value.h"
#include "modules/strings/hll.h"
#include "modules/strings/strings.h"

#define WORDS_MAX 128
#define ROUNDS_MAX 100000

#define SITE_OF(pointer, member)                                                                   \
    ((struct site_fixture *)((char *)(pointer)-offsetof(struct site_fixture, member)))

static struct gf_bytes key_run(struct gf_site_key *key, enum gf_site_db db,
                               const struct gf_bytes *words, uint32_t count)
{
    struct site_fixture *site = SITE_OF(key, key);
    uint64_t seed = site->exec.seed;
    struct gf_bytes reply;

    GF_ASSERT(gf_bytes_equal(words[1], key->name));
    site->runs++;
    site->exec.db = db;
    reply.data = exec_run_words(&site->exec, words, count, &reply.size);
    site->exec.db = GF_SITE_DATA;
    site->exec.seed = seed;
    GF_ASSERT(db == GF_SITE_DATA || gf_site_reply_is_ok(reply));
    return reply;
}

static struct gf_keyspace *key_keyspace(struct gf_site_key *key, enum gf_site_db db)
{
    struct gf_space *space = &SITE_OF(key, key)->exec.space;

    return space->find(space, db, key->name);
}

static bool key_is_dropped(struct gf_site_key *key, uint64_t item)
{
    const struct site_fixture *site = SITE_OF(key, key);

    for (size_t at = 0; at < site->dropped.size; at += sizeof(item)) {
        if (memcmp(site->dropped.data + at, &item, sizeof(item)) == 0)
            return true;
    }
    return item % 100 < site->error_percent;
}

static void event_note(struct gf_events *events, struct gf_exec *x, uint32_t classes,
                       const char *name, uint32_t db, struct gf_bytes key)
{
    struct site_fixture *site = SITE_OF(events, exec.events);

    (void)x;
    if (db != GF_SITE_DATA || !(classes & GF_EVENT_CHANGED))
        return;
    gf_site_put_bytes(&site->changed, key);
    if (name) {
        gf_buf_add_text(&site->events, name);
        gf_buf_add_text(&site->events, " ");
    }
}

void site_fixture_init(struct site_fixture *site, uint8_t number)
{
    struct gf_limits *limits = &site->exec.limits;

    *site = (struct site_fixture){
        .key = {.site = number,
                .version = GF_SITE_VERSION,
                .is_dropped = key_is_dropped,
                .run = key_run,
                .keyspace = key_keyspace},
    };
    exec_fixture_init(&site->exec);
    site->exec.events = (struct gf_events){.wanted = GF_EVENT_CHANGED, .emit = event_note};
    site->exec.context.hash_seed += number;
    if (number == 1) {
        limits->hash_max_listpack_entries = limits->zset_max_listpack_entries = 2;
        limits->set_max_listpack_entries = limits->set_max_intset_entries = 2;
        limits->list_max_listpack_size = 2;
    }
    site_fixture_reset(site, site->exec.now_ms);
}

void site_fixture_deinit(struct site_fixture *site)
{
    exec_fixture_deinit(&site->exec);
    gf_buf_deinit(&site->events);
    gf_buf_deinit(&site->changed);
    gf_buf_deinit(&site->answer);
    gf_buf_deinit(&site->dropped);
}

void site_fixture_reset(struct site_fixture *site, uint64_t now_ms)
{
    for (uint32_t db = GF_SITE_DATA; db <= GF_SITE_DRAFT; db++)
        site->exec.space.clear(&site->exec.space, db);
    site->exec.now_ms = now_ms;
    site->exec.seed = 1;
    site->events.size = site->changed.size = 0;
    site->key.yields = site->key.site == 1;
    site->key.evicted_stamp = GF_STAMP_NEVER;
    site->key.epoch_ms = 0;
    site_forget(site);
}

struct gf_site_key *site_key(struct site_fixture *site, struct gf_bytes name)
{
    site->key.name = name;
    site->key.hash = gf_keyspace_hash(site->exec.context.hash_seed, name);
    site->key.now_ms = site->exec.now_ms;
    return &site->key;
}

/* ---- clients ---- */

static bool key_has_changed(const struct site_fixture *site, struct gf_bytes name)
{
    struct gf_loader changed = gf_site_loader(gf_site_bytes(&site->changed));

    while (gf_loader_left(&changed) > 0) {
        if (gf_bytes_equal(gf_load_bytes(&changed), name))
            return true;
    }
    return false;
}

/* The keys that a command may change, each once. */
static uint32_t written_keys(const struct gf_site_write *write, struct gf_bytes *ret_names)
{
    uint32_t indexes[WORDS_MAX], count = 0;
    uint32_t all = gf_command_keys(write->row, write->words, write->count, indexes, WORDS_MAX);

    for (uint32_t i = 0; i < all; i++) {
        uint32_t flags = gf_command_key_flags(write->row, write->words, write->count, indexes[i]);
        uint32_t first = 0;

        ret_names[count] = write->words[indexes[i]];
        while (!gf_bytes_equal(ret_names[first], ret_names[count]))
            first++;
        count += first == count && !(flags & GF_KEY_RO);
    }
    return count;
}

const char *site_run_words(struct site_fixture *site, const struct gf_bytes *words, uint32_t count)
{
    uint64_t seed = site->exec.seed;
    struct gf_site_write write = {.words = words, .count = count, .seed = gf_random_next(&seed)};
    struct gf_site_write writes[WORDS_MAX];
    struct gf_bytes names[WORDS_MAX], reply;
    const struct gf_command *container;
    uint32_t keys = 0;

    write.row = gf_registry_find_words(site->exec.registry, words, count, &container);
    if (write.row && gf_command_arity_ok(write.row, count))
        keys = written_keys(&write, names);
    if (keys == 2 && write.row->key_first == 1 && write.row->key_last == 2)
        write.source = (struct gf_object *)gf_site_find(site_key(site, words[1]), GF_SITE_DATA);
    for (uint32_t i = 0; i < keys; i++) {
        const char *refusal = gf_site_refusal(site_key(site, names[i]), &write, site->races);

        if (refusal)
            return refusal;
    }
    for (uint32_t i = 0; i < keys; i++) {
        writes[i] = write;
        gf_site_before_write(site_key(site, names[i]), &writes[i]);
    }
    site->changed.size = site->answer.size = 0;
    reply.data = exec_run_words(&site->exec, words, count, &reply.size);
    reply.size++; /* with its zero */
    gf_buf_add(&site->answer, reply);
    for (uint32_t i = 0; i < keys; i++) {
        if (key_has_changed(site, names[i]) || (writes[i].restates && site->answer.data[0] != '-'))
            gf_site_after_write(site_key(site, names[i]), &writes[i]);
        gf_site_write_deinit(&writes[i]);
    }
    return site->answer.data;
}

const char *site_run(struct site_fixture *site, const char *format, ...)
{
    struct gf_bytes words[WORDS_MAX];
    char line[8192], *rest = line;
    uint32_t count = 0;
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(line, sizeof(line), format, arguments);
    va_end(arguments);
    while (rest && count < WORDS_MAX)
        words[count++] = gf_bytes_of(strsep(&rest, " "));
    return site_run_words(site, words, count);
}

/* ---- all keys ---- */

static void name_note(void *names, struct gf_object *object)
{
    gf_site_put_bytes(names, gf_object_key(object));
}

struct gf_loader site_names(struct site_fixture *site, enum gf_site_db db, struct gf_buf *names)
{
    names->size = 0;
    for (uint32_t i = 0; i < EXEC_PARTITIONS; i++) {
        struct gf_keyspace *keyspace = site->exec.keyspaces[db][i];
        uint64_t cursor = 0;

        do
            cursor = gf_keyspace_scan(keyspace, cursor, 100, site->exec.now_ms, name_note, names);
        while (cursor != 0);
    }
    return gf_site_loader(gf_site_bytes(names));
}

void site_advance(struct site_fixture *site, uint64_t time_ms)
{
    struct gf_buf names = {0};
    struct gf_loader keys = site_names(site, GF_SITE_DATA, &names);
    uint64_t before_ms = site->exec.now_ms, after_ms = before_ms + time_ms;

    while (gf_loader_left(&keys) > 0) {
        struct gf_site_key *key = site_key(site, gf_load_bytes(&keys));
        uint64_t deadline_ms = gf_object_expire_ms(gf_site_find(key, GF_SITE_DATA));

        if (deadline_ms == 0 || deadline_ms > after_ms)
            continue;
        site->exec.now_ms = key->now_ms = after_ms;
        gf_site_expired(key, deadline_ms);
        site->exec.now_ms = before_ms;
    }
    site->exec.now_ms = after_ms;
    gf_buf_deinit(&names);
}

bool site_send(struct site_fixture *from, struct site_fixture *to)
{
    struct gf_buf names = {0}, message = {0}, receipt = {0};
    struct gf_loader keys = site_names(from, GF_SITE_UNCONFIRMED, &names);
    bool has_work = names.size > 0;

    while (gf_loader_left(&keys) > 0) {
        struct gf_site_key *key = site_key(from, gf_load_bytes(&keys));
        struct gf_site_merged merged;

        message.size = receipt.size = 0;
        GF_ASSERT(gf_site_read(key, &message, &receipt));
        if (message.size > from->message_max)
            from->message_max = message.size;
        merged = gf_site_merge(site_key(to, key->name), gf_site_bytes(&message));
        to->lost_count += merged.lost_count;
        if (merged.wants_value)
            gf_site_resend(key, merged.resend_ms);
        else if (!merged.refusal)
            (void)gf_site_confirm(key, gf_site_bytes(&receipt));
        else if (!merged.is_early)
            gf_panic(__FILE__, __LINE__, merged.refusal);
    }
    gf_buf_deinit(&names);
    gf_buf_deinit(&message);
    gf_buf_deinit(&receipt);
    return has_work;
}

void site_drop(struct site_fixture *site, struct gf_bytes name)
{
    uint64_t stamp = gf_site_drop(site_key(site, name), &site->dropped);

    site->key.dropped_stamp = gf_stamp_max(site->key.dropped_stamp, stamp);
}

void site_forget(struct site_fixture *site)
{
    site->dropped.size = 0;
    site->key.dropped_stamp = GF_STAMP_NEVER;
}

void site_evict(struct site_fixture *site, struct gf_bytes name)
{
    uint64_t stamp = gf_site_evicted(site_key(site, name));

    site->key.evicted_stamp = gf_stamp_max(site->key.evicted_stamp, stamp);
    gf_site_run_plain(&site->key, GF_SITE_DATA, "DEL");
}

void site_compare(struct site_fixture *from, struct site_fixture *to, struct gf_bytes name,
                  enum gf_site_role role)
{
    struct gf_buf check = {0};
    struct gf_site_merged checked;

    gf_site_check_read(site_key(from, name), role, &check);
    checked = gf_site_check(site_key(to, name), gf_site_bytes(&check));
    GF_ASSERT(!checked.refusal);
    if (checked.wants_value)
        (void)gf_site_adopt(&from->key, role);
    gf_buf_deinit(&check);
}

void site_settle(struct site_fixture *a, struct site_fixture *b)
{
    for (uint32_t round = 0; round < ROUNDS_MAX; round++) {
        bool has_sent = site_send(a, b);

        if (!site_send(b, a) && !has_sent)
            return;
    }
    gf_panic(__FILE__, __LINE__, "the sites do not settle");
}

/* The same registers of a HyperLogLog can be packed in several ways. */
static uint64_t string_digest(struct gf_bytes string, uint64_t seed)
{
    uint8_t registers[GF_HLL_REGISTERS];

    if (gf_hll_valid(string) && gf_hll_merge(memset(registers, 0, sizeof(registers)), string))
        string = (struct gf_bytes){(const char *)registers, sizeof(registers)};
    return gf_keyspace_hash(seed, string);
}

uint64_t site_key_digest(struct site_fixture *site, enum gf_site_db db, struct gf_bytes name)
{
    const struct gf_object *object = gf_site_find(site_key(site, name), db);
    const struct gf_type *type = object ? site->exec.context.types[gf_object_type(object)] : NULL;
    char text[GF_I64_TEXT_MAX];
    uint64_t seed;

    if (!object)
        return 0;
    seed = gf_keyspace_hash(gf_object_expire_ms(object) + type->id, name);
    if (type->id == GF_TYPE_STRING)
        return string_digest(gf_string_bytes(object, text), seed);
    if (type->digest)
        return seed + type->digest(object, seed);
    return gf_keyspace_hash(seed, gf_object_bytes(object));
}

uint64_t site_digest(struct site_fixture *site, enum gf_site_db db)
{
    struct gf_buf names = {0};
    uint64_t digest = 0;

    for (struct gf_loader keys = site_names(site, db, &names); gf_loader_left(&keys) > 0;)
        digest += site_key_digest(site, db, gf_load_bytes(&keys));
    gf_buf_deinit(&names);
    return digest;
}
