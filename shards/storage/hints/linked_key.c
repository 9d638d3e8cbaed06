/* See linked_key.h. */
#include "shards/storage/hints/linked_key.h"

#include <stdio.h>

#include "modules/keyspace/stub.h"
#include "modules/subcall.h"
#include "shards/base/partitions/keys.h"
#include "shards/base/partitions/release.h"
#include "shards/server.h"
#include "shards/storage/hints/capture.h"
#include "shards/storage/hints/hints.h"
#include "shards/storage/hints/survey.h"
#include "shards/worker.h"

static uint32_t db_of(const struct gf_worker *worker, enum gf_site_db db)
{
    static const uint8_t hidden[] = {[GF_SITE_UNCONFIRMED] = GF_SITE_INDEX,
                                     [GF_SITE_STAMPS] = GF_HIDDEN_STAMPS,
                                     [GF_SITE_ORDER] = GF_HIDDEN_ORDER,
                                     [GF_SITE_DRAFT] = GF_HIDDEN_DRAFT};

    return db == GF_SITE_DATA ? 0 : gf_hints_db(worker, hidden[db]);
}

static struct gf_bytes linked_run(struct gf_site_key *key, enum gf_site_db db,
                                  const struct gf_bytes *words, uint32_t count)
{
    struct gf_key_edit *edit = gf_container(key, struct gf_linked_key, key)->edit;

    return gf_key_edit_run(edit, db_of(edit->cause.worker, db), words, count);
}

static struct gf_keyspace *linked_keyspace(struct gf_site_key *key, enum gf_site_db db)
{
    struct gf_key_edit *edit = gf_container(key, struct gf_linked_key, key)->edit;

    if (db == GF_SITE_DATA)
        return gf_partition_keyspace(edit->partition, 0);
    return edit->partition->databases[db_of(edit->cause.worker, db)];
}

static bool linked_is_dropped(struct gf_site_key *key, uint64_t item)
{
    return gf_gaps_filter_has(gf_container(key, struct gf_linked_key, key)->filter, item);
}

struct gf_site_key *gf_linked_key_open(struct gf_linked_key *linked, struct gf_key_edit *edit)
{
    struct gf_worker *worker = edit->cause.worker;
    const struct gf_destination *site = gf_hints_destination(worker, GF_SITE_INDEX);

    linked->edit = edit;
    linked->gaps = gf_gaps_of(edit);
    linked->filter = linked->gaps.dropped_stamp ? gf_gaps_filter(worker, edit->partition) : NULL;
    linked->key = (struct gf_site_key){
        .name = edit->key,
        .hash = edit->hash,
        .now_ms = edit->cause.now_ms,
        .started_ms = worker->server->started_ms,
        .sequence = gf_survey_sequence(worker),
        .site = site->side,
        .version = site->version,
        .yields = site->epoch_ms != 0 ? gf_site_role_yields(site->role) : site->side == 1,
        .has_gone_back = (site->epoch_ms & GF_EPOCH_OLDER) && gf_site_role_yields(site->role),
        .evicted_stamp = linked->gaps.evicted_stamp,
        .epoch_ms = site->epoch_ms,
        .dropped_stamp = linked->gaps.dropped_stamp,
        .is_dropped = linked_is_dropped,
        .run = linked_run,
        .keyspace = linked_keyspace,
    };
    return &linked->key;
}

/* Options can keep a single node's log in a format from before that version. */
uint8_t gf_linked_key_version_max(const struct gf_worker *worker)
{
    return worker->limits.stream_counts_trimmed &&
                   gf_view_has_version(&worker->view, GF_RELEASE_SITE_VERSION)
               ? GF_SITE_VERSION
               : 1;
}

enum gf_site_races gf_linked_key_races(const struct gf_destination *site)
{
    if (site->allows_races)
        return GF_SITE_ALLOWS_RACES;
    return site->refuses_all_conditions ? GF_SITE_REFUSES_ALL : GF_SITE_REFUSES_SOME;
}

static struct gf_object *source_of(const struct gf_exec *x)
{
    struct gf_bytes key = x->args->words[1];
    const struct gf_keyspace *keyspace = x->space->find(x->space, x->db, key);
    uint64_t hash = gf_keyspace_hash(gf_keyspace_context_of(keyspace)->hash_seed, key);

    if (x->command->more_flags & GF_COMPOSED) /* only the value tells what such a move takes */
        return gf_keyspace_peek(keyspace, hash, key, x->now_ms);
    return gf_keyspace_peek_key(keyspace, hash, key, x->now_ms);
}

static struct gf_site_write write_of(const struct gf_exec *x, struct gf_bytes key)
{
    bool is_target = x->command->key_first == 1 && x->command->key_last == 2 &&
                     gf_bytes_equal(x->args->words[2], key);

    return (struct gf_site_write){.row = x->command,
                                  .words = x->args->words,
                                  .count = x->args->count,
                                  .seed = x->seed,
                                  .source = is_target ? source_of(x) : NULL};
}

/* ---- refusals -------------------------------------------------------------------------------- */

/* A key as a command sees it, to be read only. */
struct view {
    struct gf_site_key key; /* first */
    const struct gf_worker *worker;
    struct gf_exec *x;
    bool has_hints;
};

static struct gf_keyspace *view_keyspace(struct gf_site_key *key, enum gf_site_db db)
{
    const struct view *view = gf_container(key, struct view, key);
    struct gf_space *space = view->x->space;

    if (db != GF_SITE_DATA && !view->has_hints)
        return NULL;
    return space->find(space, db_of(view->worker, db), key->name);
}

/* The whole value of the first key comes to the key in word `at`. */
static bool value_arrives(const struct gf_exec *x, uint32_t at)
{
    struct gf_bytes name = gf_bytes_of(x->command->name);
    bool sorts_all = gf_bytes_is(name, "SORT");

    if (at == 1)
        return x->db != 0;
    for (uint32_t i = 2; sorts_all && i < x->args->count; i++)
        sorts_all = !gf_bytes_is(x->args->words[i], "LIMIT");
    return sorts_all || gf_bytes_is(name, "COPY") ||
           gf_bytes_match(GF_BYTES("RENAME*"), name, false);
}

static const char *arrival_refusal(struct gf_exec *x, uint32_t at)
{
    const struct gf_object *object = value_arrives(x, at) ? source_of(x) : NULL;

    return object ? gf_site_value_refusal(gf_exec_keyspace(x, x->args->words[1]), object) : NULL;
}

static const char *key_refusal(struct view *view, uint32_t at)
{
    struct gf_exec *x = view->x;
    struct gf_bytes name = x->args->words[at];
    const struct gf_destination *site = gf_hints_site_of(view->worker, name);
    struct gf_site_write write;

    if (!site || !gf_capture_may_change(x, at))
        return NULL;
    write = write_of(x, name);
    write.key_at = at;
    view->key =
        (struct gf_site_key){.name = name,
                             .hash = gf_keyspace_hash(view->worker->server->hash_seed, name),
                             .now_ms = x->now_ms,
                             .site = site->side,
                             .epoch_ms = site->epoch_ms,
                             .keyspace = view_keyspace};
    return gf_site_refusal(&view->key, &write, gf_linked_key_races(site)) ?: arrival_refusal(x, at);
}

bool gf_linked_key_refuses(const struct gf_worker *worker, struct gf_exec *x, bool has_hints)
{
    struct view view = {.worker = worker, .x = x, .has_hints = has_hints};
    const char *reason = NULL;
    struct gf_keys keys;

    if (!gf_hints_destination(worker, GF_SITE_INDEX) || !(x->command->flags & GF_WRITE))
        return false;
    gf_keys_init(&keys, x->command, x->args->words, x->args->count);
    for (uint32_t i = 0; i < keys.count && !reason; i++)
        reason = key_refusal(&view, keys.indexes[i]);
    gf_keys_deinit(&keys);
    if (reason)
        gf_linked_key_reply_refusal(x->reply, reason);
    return reason != NULL;
}

void gf_linked_key_reply_refusal(struct gf_reply *reply, const char *reason)
{
    char text[GF_HINTS_ERROR_SIZE + sizeof("ERR ")];

    snprintf(text, sizeof(text), "ERR %s", reason);
    gf_reply_error_text(reply, text);
}

/* ---- a client's write ------------------------------------------------------------------------ */

struct written {
    struct gf_bytes key;
    struct gf_site_write write;
    bool has_changed;
};

static struct written *written_of(const struct gf_site_writes *writes, size_t *ret_count)
{
    *ret_count = writes->all.size / sizeof(struct written);
    return (struct written *)(void *)writes->all.data;
}

static void written_add(struct gf_site_writes *writes, const struct written *it)
{
    gf_buf_add(&writes->all, (struct gf_bytes){(const char *)it, sizeof(*it)});
}

/* A DEL counts even without a key: the other site may have one that is still on its way. */
void gf_site_writes_prepare(struct gf_site_writes *writes, struct gf_key_edit *edit,
                            const struct gf_exec *x)
{
    struct written it = {
        .key = edit->key,
        .write = write_of(x, edit->key),
        .has_changed = gf_command_is_sum(x->command) && (x->command->key_flags & GF_KEY_RM),
    };
    struct gf_linked_key linked;
    size_t count;
    const struct written *all = written_of(writes, &count);

    if (count > 0 && all[count - 1].write.members > 0)
        return; /* a pop takes from its first key that has members */
    /* A write over nodes has waited only for the hints of its coordinator. */
    gf_survey_note_want(edit->cause.worker, 1u << GF_SITE_INDEX);
    gf_site_before_write(gf_linked_key_open(&linked, edit), &it.write);
    written_add(writes, &it);
}

/* A command with many keys changes them in their order. */
void gf_site_writes_note(struct gf_site_writes *writes, struct gf_bytes key)
{
    size_t count;
    struct written *all = written_of(writes, &count);

    for (size_t i = 0; i < count; i++, writes->last = (writes->last + 1) % count) {
        if (gf_bytes_equal(all[writes->last].key, key)) {
            all[writes->last].has_changed = true;
            return;
        }
    }
    written_add(writes, &(struct written){.key = key, .has_changed = true});
}

bool gf_site_writes_end(struct gf_site_writes *writes, const struct gf_edit_cause *cause,
                        const struct gf_exec *x)
{
    size_t count;
    struct written *all = written_of(writes, &count);
    bool has_any = false;

    for (size_t i = 0; i < count; i++) {
        struct gf_linked_key linked;
        struct gf_key_edit edit;

        all[i].has_changed |= all[i].write.restates && !x->reply->failed;
        if (all[i].has_changed && gf_hints_site_of(cause->worker, all[i].key)) {
            gf_key_edit_init(&edit, cause, all[i].key);
            gf_site_after_write(gf_linked_key_open(&linked, &edit), &all[i].write);
            gf_key_edit_deinit(&edit);
            has_any = true;
        }
        gf_site_write_deinit(&all[i].write);
    }
    gf_buf_deinit(&writes->all);
    return has_any;
}
