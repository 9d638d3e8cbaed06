/* Writes and reads the records of script_record.h. */
#include "shards/execution/script_store/script_record.h"

#include "shards/execution/script_store/catalog.h"
#include "shards/execution/script_store/library_record.h"
#include "shards/execution/script_store/script_change.h"
#include "shards/worker.h"

#define EVAL_WORDS 3u /* without a SHA */

/* ---- writing ------------------------------------------------------------------------------- */

static bool is_replicated(const struct gf_worker *keeper)
{
    return keeper->record.on && keeper->layout.replicates_settings;
}

bool gf_script_record_is_on(const struct gf_worker *keeper)
{
    return is_replicated(keeper) && !keeper->view.lacks_disks &&
           gf_journal_room(keeper->durable.journal) == SIZE_MAX;
}

static void script_write(struct gf_worker *keeper, const struct gf_script_text *script, bool pins,
                         const struct gf_script_text *evicted)
{
    const struct gf_bytes load[] = {GF_BYTES("SCRIPT"), GF_BYTES("LOAD"), script->text};
    const struct gf_bytes eval[] = {GF_BYTES("EVAL"), script->text, GF_BYTES("0"),
                                    evicted ? evicted->program.name : GF_BYTES("")};

    if (pins)
        gf_library_record_words(keeper, NULL, load, GF_COUNT(load));
    else
        gf_library_record_words(keeper, NULL, eval, EVAL_WORDS + (evicted != NULL));
}

static void flush_write(struct gf_worker *keeper)
{
    const struct gf_bytes words[] = {GF_BYTES("SCRIPT"), GF_BYTES("FLUSH")};

    gf_library_record_words(keeper, NULL, words, GF_COUNT(words));
}

static void list_write(struct gf_worker *keeper, enum gf_cached_state state)
{
    const struct gf_list *list = &keeper->catalog->scripts.lists[state];

    for (struct gf_link *link = gf_list_peek_front(list); link; link = gf_list_next(list, link))
        script_write(keeper, gf_container(link, struct gf_cached_script, link)->script,
                     state == GF_CACHED_PINNED, NULL);
}

void gf_script_record_rewrite(struct gf_worker *keeper)
{
    struct gf_catalog *catalog = keeper->catalog;

    if (!is_replicated(keeper)) {
        catalog->has_unlogged_scripts |= catalog->scripts.shared_size > 0;
        return;
    }
    if (catalog->has_unlogged_scripts)
        flush_write(keeper);
    list_write(keeper, GF_CACHED_PINNED);
    list_write(keeper, GF_CACHED_EVICTABLE);
    catalog->has_unlogged_scripts = false;
}

void gf_script_record_catch_up(struct gf_worker *worker)
{
    if (!worker->catalog->has_unlogged_scripts || !gf_script_record_is_on(worker))
        return;
    gf_script_record_rewrite(worker);
    gf_durable_watch(worker);
}

void gf_script_record_add(struct gf_worker *keeper, const struct gf_script_text *added, bool pins,
                          const struct gf_script_text *evicted)
{
    if (!gf_script_record_is_on(keeper)) {
        keeper->catalog->has_unlogged_scripts = true;
        return;
    }
    script_write(keeper, added, pins, evicted);
    gf_durable_watch(keeper);
}

void gf_script_record_flush(struct gf_worker *keeper)
{
    keeper->catalog->has_unlogged_scripts = !gf_script_record_is_on(keeper);
    if (!keeper->catalog->has_unlogged_scripts)
        flush_write(keeper);
}

uint64_t gf_script_record_size(const struct gf_worker *keeper)
{
    return keeper->layout.replicates_settings ? keeper->catalog->scripts.shared_size : 0;
}

/* ---- reading ------------------------------------------------------------------------------- */

static bool is_applying(const struct gf_worker *keeper)
{
    return keeper->apply.applier != NULL;
}

bool gf_script_record_replay(struct gf_worker *keeper, const struct gf_bytes *words, uint32_t count)
{
    const struct gf_bytes none = GF_BYTES("");

    if (!is_applying(keeper))
        return true;
    if (gf_bytes_is(words[0], "EVAL"))
        return gf_script_change_replay(keeper, words[1], false,
                                       count > EVAL_WORDS ? words[EVAL_WORDS] : none);
    if (gf_bytes_is(words[1], "LOAD"))
        return gf_script_change_replay(keeper, words[2], true, none);
    if (!gf_bytes_is(words[1], "FLUSH"))
        return false;
    gf_script_record_forget(keeper);
    return true;
}

void gf_script_record_forget(struct gf_worker *keeper)
{
    keeper->catalog->has_unlogged_scripts = false;
    if (is_applying(keeper) && keeper->catalog->scripts.shared_size > 0)
        gf_script_change_replay_flush(keeper);
}
