/* Writes and replays the records of config_log.h. */
#include "shards/admin/commands/config_log.h"

#include <string.h>

#include "core/alloc.h"
#include "core/assert.h"
#include "core/error.h"
#include "core/log.h"
#include "core/text.h"
#include "shards/admin/commands/config_apply.h"
#include "shards/base/settings/list_option.h"
#include "shards/base/settings/replicaof.h"
#include "shards/base/settings/rope_diff.h"
#include "shards/base/settings/scope.h"
#include "shards/base/settings/splice.h"
#include "shards/execution/script_store/change.h"
#include "shards/execution/script_store/library_record.h"
#include "shards/server.h"
#include "shards/worker.h"

#define RECORD_WORDS 4u

static struct gf_config_log *log_of(struct gf_worker *keeper)
{
    if (!keeper->config_log) {
        keeper->config_log = gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*keeper->config_log) +
                                                                gf_settings_count() * sizeof(bool));
        gf_settings_copy(&keeper->config_log->settings, &keeper->server->settings);
    }
    return keeper->config_log;
}

static void setting_copy(struct gf_settings *to, const struct gf_settings *from,
                         const struct gf_option *row)
{
    char number[GF_SETTINGS_VALUE_SIZE];
    char why[512];
    int error = GF_OK;

    if (gf_settings_is_list(row))
        gf_settings_list_put(to, gf_rope_acquire(gf_settings_list(from, row)));
    else
        error = gf_settings_set(to, row, gf_settings_value(from, row, number), why, sizeof(why));
    GF_ASSERT(error == GF_OK);
}

static void log_remember(struct gf_worker *keeper, const struct gf_settings *from,
                         const struct gf_option *row)
{
    struct gf_config_log *log = log_of(keeper);
    size_t count;

    setting_copy(&log->settings, from, row);
    log->has_record[row - gf_settings_rows(&count)] = true;
    if (row->offset == offsetof(struct gf_settings, maxmemory))
        atomic_store(&keeper->maxmemory.overflow.is_limit_logged, true);
}

static void record_write(struct gf_worker *keeper, const struct gf_option *row,
                         struct gf_bytes text, bool is_splice)
{
    char name[64];
    const struct gf_bytes words[] = {GF_BYTES("CONFIG"), GF_BYTES("SET"),
                                     gf_bytes_of(gf_option_public_name(row, name)), text,
                                     GF_BYTES("SPLICE")};

    gf_library_record_words(keeper, NULL, words, RECORD_WORDS + is_splice);
}

/* The records of one change are in one entry. A change without a hunk gets an empty one, so that
 * its answer waits for a commit, too. */
static void splices_write(struct gf_worker *keeper, const struct gf_option *row,
                          struct gf_rope_diff diff)
{
    (void)gf_rope_diff_next(&diff);
    do {
        struct gf_buf splice = {0};

        gf_rope_diff_write(&diff, &splice);
        record_write(keeper, row, gf_buf_bytes(&splice), true);
        gf_buf_deinit(&splice);
    } while (gf_rope_diff_next(&diff));
}

/* An empty value may have no record that a splice could change: see is_needless. */
static void change_write(struct gf_worker *keeper, const struct gf_option *row)
{
    const struct gf_settings *logged = gf_config_log_find(keeper, row);
    char number[GF_SETTINGS_VALUE_SIZE];

    if (logged && gf_settings_is_list(row)) {
        struct gf_rope_diff diff = {.before = gf_settings_list(logged, row),
                                    .after = gf_settings_list(&keeper->settings, row)};

        if (diff.before->size > 0 && diff.after->size >= GF_SPLICE_TEXT_MIN) {
            splices_write(keeper, row, diff);
            return;
        }
    }
    record_write(keeper, row, gf_settings_value(&keeper->settings, row, number), false);
}

static bool is_logged_alone(const struct gf_option *row)
{
    return gf_settings_is_list(row) || gf_settings_is_of_source(row) ||
           gf_settings_is_destinations(row);
}

static bool is_logged(const struct gf_worker *worker, const struct gf_option *row)
{
    if (worker->layout.replicates_settings)
        return gf_settings_is_shared(row);
    return is_logged_alone(row) && !worker->layout.has_peers;
}

void gf_config_log_add(struct gf_worker *worker, const struct gf_option *row)
{
    if (!worker->record.on || !is_logged(worker, row))
        return;
    gf_access_note(worker, row, true);
    if (worker->server->router.owners[GF_LIBRARIES_PARTITION] != worker->core->id)
        return;
    gf_record_tie(worker, GF_LIBRARIES_PARTITION);
    change_write(worker, row);
    log_remember(worker, &worker->settings, row);
    gf_access_store(worker);
    gf_durable_watch(worker);
}

const struct gf_settings *gf_config_log_find(const struct gf_worker *keeper,
                                             const struct gf_option *row)
{
    const struct gf_config_log *log = keeper->config_log;
    size_t count;

    return log && log->has_record[row - gf_settings_rows(&count)] ? &log->settings : NULL;
}

/* Once all indexes or feeds are dropped, a rewrite gives a log for a release without them. */
static bool is_needless(const struct gf_worker *keeper, const struct gf_option *row)
{
    char number[GF_SETTINGS_VALUE_SIZE];

    return (gf_settings_is_indexes(row) || gf_settings_is_destinations(row)) &&
           gf_settings_value(&keeper->config_log->settings, row, number).size == 0 &&
           gf_settings_value(&keeper->server->settings, row, number).size == 0;
}

void gf_config_log_rewrite(struct gf_worker *keeper)
{
    size_t count;
    const struct gf_option *rows = gf_settings_rows(&count);

    for (size_t i = 0; i < count; i++) {
        const struct gf_settings *logged = gf_config_log_find(keeper, &rows[i]);
        char number[GF_SETTINGS_VALUE_SIZE];

        if (logged && !is_needless(keeper, &rows[i]))
            record_write(keeper, &rows[i], gf_settings_value(logged, &rows[i], number), false);
    }
}

/* Without an earlier record, the log's front is cut off, and a rewrite brings the whole value. */
static bool splice_replay(struct gf_worker *keeper, const struct gf_option *row,
                          struct gf_bytes splice)
{
    struct gf_settings *logged = &log_of(keeper)->settings;
    struct gf_rope *list;
    bool is_valid;

    if (!gf_config_log_find(keeper, row))
        return true;
    list = gf_rope_acquire(gf_settings_list(logged, row));
    is_valid = gf_settings_list_allows(splice) && gf_rope_splice(&list, splice);
    gf_settings_list_put(logged, list);
    return is_valid;
}

bool gf_config_log_replay(struct gf_worker *keeper, const struct gf_bytes *words, uint32_t count)
{
    const struct gf_option *row;
    struct gf_settings trial;
    char why[512];
    bool is_valid;

    if (count < RECORD_WORDS || !gf_bytes_is(words[0], "CONFIG") ||
        !gf_config_set_is_shared(words, RECORD_WORDS))
        return false;
    row = gf_settings_find(words[2]);
    if (count > RECORD_WORDS)
        return count == RECORD_WORDS + 1 && gf_bytes_is(words[4], "SPLICE") &&
               gf_settings_is_list(row) && splice_replay(keeper, row, words[3]);
    gf_settings_copy(&trial, &log_of(keeper)->settings);
    is_valid = gf_settings_set(&trial, row, words[3], why, sizeof(why)) == GF_OK &&
               gf_settings_check(&trial, why, sizeof(why)) == GF_OK;
    if (is_valid)
        log_remember(keeper, &trial, row);
    gf_settings_deinit(&trial);
    return is_valid;
}

void gf_config_log_forget(struct gf_worker *keeper)
{
    if (!keeper->config_log)
        return;
    gf_settings_deinit(&keeper->config_log->settings);
    gf_free(GF_MEMORY_OTHER, keeper->config_log);
    keeper->config_log = NULL;
    atomic_store(&keeper->maxmemory.overflow.is_limit_logged, false);
}

static void rows_adopt(struct gf_worker *worker, const struct gf_worker *keeper,
                       bool (*is_wanted)(const struct gf_option *row))
{
    const struct gf_settings *wanted =
        keeper->config_log ? &keeper->config_log->settings : &worker->server->settings;
    size_t count;
    const struct gf_option *rows = gf_settings_rows(&count);
    bool has_changed = false;
    char name[64];

    for (const struct gf_option *row = rows; row < rows + count; row++) {
        bool differs = gf_settings_differ(&worker->settings, wanted, row);

        if (!is_wanted(row))
            continue;
        if (differs)
            setting_copy(&worker->settings, wanted, row);
        gf_access_note(worker, row, gf_config_log_find(keeper, row) != NULL);
        has_changed |= differs;
        if (differs && worker == keeper && worker->layout.replicates_settings)
            gf_log_line(GF_LOG_NOTICE, "cluster: %s is changed to the cluster's value",
                        gf_option_public_name(row, name));
    }
    if (worker == keeper)
        gf_access_store(worker);
    if (!has_changed)
        return;
    gf_access_drop_replaced(worker);
    gf_worker_apply_settings(worker);
    gf_access_review(worker);
}

/* This also takes back a CONFIG SET that a deposed leader could not commit. */
void gf_config_log_adopt(struct gf_worker *worker, const struct gf_worker *keeper)
{
    rows_adopt(worker, keeper, gf_settings_is_shared);
}

static void share_apply(struct gf_worker *worker, const struct gf_change *change)
{
    rows_adopt(worker, change->round.home, is_logged_alone);
}

static void share_done(struct gf_worker *keeper, struct gf_change *change)
{
    keeper->loading.shares--;
    gf_free(GF_MEMORY_OTHER, change);
}

/* The file `access` may be lost, or have a change that a crash has kept from the log. */
void gf_config_log_share(struct gf_worker *keeper)
{
    struct gf_change *change;

    if (keeper->layout.has_peers || (!keeper->config_log && keeper->access.logged == 0))
        return;
    rows_adopt(keeper, keeper, is_logged_alone);
    change = gf_alloc(GF_MEMORY_OTHER, sizeof(*change));
    *change =
        (struct gf_change){.decide = gf_change_spread, .apply = share_apply, .done = share_done};
    keeper->loading.shares++;
    gf_change_start(keeper, change);
}
