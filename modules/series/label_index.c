/* See label_index.h. The index has only hashes: a search checks each series that it finds. */
#include "modules/series/label_index.h"

#include "core/alloc.h"
#include "core/hash.h"
#include "core/list.h"
#include "modules/keyspace/cursor.h"
#include "modules/keyspace/observer.h"
#include "modules/series/filter.h"
#include "modules/series/type.h"

#define CHANGED_SLACK 256u /* so many more changed entries than others make the index begin anew */

/* An entry's place in a table. Those of one label are in one chain. */
struct posting {
    uint64_t hash;
    struct posting *next;
    struct posting **place; /* what points to it */
    struct entry *entry;
};

struct chain {
    struct posting *first;
    uint32_t count;
};

struct table {
    struct chain *chains;
    uint32_t chains_count; /* 0, or a power of two */
    uint32_t used_count;   /* chains that are not empty */
};

struct entry {
    struct gf_link link; /* in `current` or `changed` */
    struct posting by_key;
    struct posting *by_label; /* NULL while it is changed; owned */
    uint32_t labels_count;
    uint32_t key_size;
    char key[];
};

struct index {
    uint64_t seed;
    struct table keys, labels;
    struct gf_list current, changed;
    uint64_t current_count, changed_count;
    uint64_t cursor; /* of the walk */
    bool has_walked;
};

/* ---- tables ---------------------------------------------------------------------------------- */

static struct chain *chain_of(const struct table *table, uint64_t hash)
{
    return &table->chains[hash & (table->chains_count - 1)];
}

static void posting_link(struct table *table, struct posting *posting)
{
    struct chain *chain = chain_of(table, posting->hash);

    posting->next = chain->first;
    posting->place = &chain->first;
    if (chain->first)
        chain->first->place = &posting->next;
    chain->first = posting;
    table->used_count += chain->count++ == 0;
}

static void table_grow(struct table *table)
{
    struct table old = *table;

    *table = (struct table){.chains_count = old.chains_count > 0 ? 2 * old.chains_count : 8};
    table->chains = gf_alloc_zero(GF_MEMORY_DATA, table->chains_count * sizeof(*table->chains));
    for (uint32_t i = 0; i < old.chains_count; i++) {
        for (struct posting *it = old.chains[i].first, *next; it; it = next) {
            next = it->next;
            posting_link(table, it);
        }
    }
    gf_free(GF_MEMORY_DATA, old.chains);
}

static void table_add(struct table *table, struct posting *posting, struct entry *entry,
                      uint64_t hash)
{
    if (2 * table->used_count >= table->chains_count)
        table_grow(table);
    *posting = (struct posting){.hash = hash, .entry = entry};
    posting_link(table, posting);
}

static void table_remove(struct table *table, const struct posting *posting)
{
    *posting->place = posting->next;
    if (posting->next)
        posting->next->place = posting->place;
    table->used_count -= --chain_of(table, posting->hash)->count == 0;
}

static struct chain table_find(const struct table *table, uint64_t hash)
{
    return table->chains_count > 0 ? *chain_of(table, hash) : (struct chain){0};
}

/* ---- entries --------------------------------------------------------------------------------- */

static struct gf_bytes key_of(const struct entry *entry)
{
    return (struct gf_bytes){entry->key, entry->key_size};
}

static uint64_t label_hash(const struct index *index, struct gf_bytes name, struct gf_bytes value)
{
    return gf_hash64(value.data, value.size, gf_hash64(name.data, name.size, index->seed));
}

static void index_clear(struct index *index)
{
    gf_list_splice_back(&index->changed, &index->current);
    for (struct gf_link *link; (link = gf_list_pop_front(&index->changed));) {
        gf_free(GF_MEMORY_DATA, gf_container(link, struct entry, link)->by_label);
        gf_free(GF_MEMORY_DATA, gf_container(link, struct entry, link));
    }
    gf_free(GF_MEMORY_DATA, index->keys.chains);
    gf_free(GF_MEMORY_DATA, index->labels.chains);
    *index = (struct index){.seed = index->seed};
    gf_list_init(&index->current);
    gf_list_init(&index->changed);
}

static void entry_change(struct index *index, struct gf_bytes key)
{
    uint64_t hash = gf_keyspace_hash(index->seed, key);
    struct posting *it = table_find(&index->keys, hash).first;
    struct entry *entry;

    while (it && (it->hash != hash || !gf_bytes_equal(key_of(it->entry), key)))
        it = it->next;
    if (it && !it->entry->by_label)
        return;
    entry = it ? it->entry : gf_alloc_zero(GF_MEMORY_DATA, sizeof(*entry) + key.size);
    if (it) {
        while (entry->labels_count > 0)
            table_remove(&index->labels, &entry->by_label[--entry->labels_count]);
        gf_free(GF_MEMORY_DATA, entry->by_label);
        entry->by_label = NULL;
        gf_list_remove(&entry->link);
        index->current_count--;
    } else {
        entry->key_size = (uint32_t)key.size;
        memcpy(entry->key, key.data, key.size);
        table_add(&index->keys, &entry->by_key, entry, hash);
    }
    gf_list_push_back(&index->changed, &entry->link);
    index->changed_count++;
}

/* Time 0 sees expired keys, too: a command of an earlier time may still find them. */
static void entry_read(struct index *index, struct entry *entry, const struct gf_keyspace *keyspace)
{
    const struct gf_series *series =
        gf_series_of(gf_keyspace_peek(keyspace, entry->by_key.hash, key_of(entry), 0));
    struct gf_bytes labels = series ? series->head.labels : GF_BYTES("");
    struct gf_series_label label;
    uint32_t count = 0;

    gf_list_remove(&entry->link);
    index->changed_count--;
    for (struct gf_bytes rest = labels; gf_series_label_next(&rest, &label);)
        count++;
    if (count == 0) {
        table_remove(&index->keys, &entry->by_key);
        gf_free(GF_MEMORY_DATA, entry);
        return;
    }
    entry->by_label = gf_alloc(GF_MEMORY_DATA, count * sizeof(*entry->by_label));
    while (gf_series_label_next(&labels, &label))
        table_add(&index->labels, &entry->by_label[entry->labels_count++], entry,
                  label_hash(index, label.name, label.value));
    gf_list_push_back(&index->current, &entry->link);
    index->current_count++;
}

/* ---- keeping up ------------------------------------------------------------------------------ */

/* Without queries, the names of removed series would pile up. */
static void key_changed(void *state, struct gf_bytes key)
{
    struct index *index = state;

    if (index->changed_count > index->current_count + CHANGED_SLACK)
        index_clear(index);
    if (index->has_walked || index->cursor != 0)
        entry_change(index, key);
}

static void keyspace_ended(void *index)
{
    index_clear(index);
    gf_free(GF_MEMORY_DATA, index);
}

static const struct gf_observer observer = {
    .types = 1u << GF_TYPE_SERIES, .changed = key_changed, .ended = keyspace_ended};

static struct index *index_of(struct gf_keyspace *keyspace)
{
    struct index *index = gf_observer_state(&observer, keyspace);

    if (index)
        return index;
    index = gf_alloc_zero(GF_MEMORY_DATA, sizeof(*index));
    index->seed = gf_keyspace_context_of(keyspace)->hash_seed;
    gf_list_init(&index->current);
    gf_list_init(&index->changed);
    gf_observer_attach(&observer, keyspace, index);
    return index;
}

static bool object_note(void *index, struct gf_object *object)
{
    if (gf_object_type(object) == GF_TYPE_SERIES)
        entry_change(index, gf_object_key(object));
    return true;
}

bool gf_label_index_update(struct gf_keyspace *keyspace)
{
    struct index *index;

    if (gf_keyspace_count(keyspace) == 0 && !gf_observer_state(&observer, keyspace))
        return false;
    index = index_of(keyspace);
    if (!index->has_walked && index->changed_count == 0) {
        index->cursor = gf_keyspace_scan_while(keyspace, index->cursor, GF_LABEL_INDEX_STEPS / 2, 0,
                                               object_note, index);
        index->has_walked = index->cursor == 0;
    }
    for (uint32_t i = 0; i < GF_LABEL_INDEX_STEPS / 2 && index->changed_count > 0; i++)
        entry_read(index, gf_container(gf_list_peek_front(&index->changed), struct entry, link),
                   keyspace);
    return !index->has_walked || index->changed_count > 0;
}

/* ---- searching ------------------------------------------------------------------------------- */

struct search {
    const struct gf_keyspace *keyspace;
    const struct gf_bytes *words;
    uint32_t count;
    uint64_t now_ms;
    gf_label_index_visit *visit;
    void *context;
    uint32_t looks_count;
};

static void entry_try(struct search *search, const struct entry *entry)
{
    const struct gf_series *series = gf_series_of(
        gf_keyspace_peek(search->keyspace, entry->by_key.hash, key_of(entry), search->now_ms));

    search->looks_count++;
    if (series && gf_filter_passes(search->words, search->count, series->head.labels))
        search->visit(search->context, key_of(entry), series);
}

/* Of the terms that select, the one with the fewest series. false: there is none. */
static bool term_choose(const struct index *index, const struct search *search,
                        struct gf_filter_term *ret_term)
{
    uint64_t least = UINT64_MAX;

    for (uint32_t i = 0; i < search->count; i++) {
        struct gf_filter_term term, rest;
        struct gf_bytes value;
        uint64_t count = 0;

        if (!gf_filter_term_parse(search->words[i], &term) || !gf_filter_term_selects(&term))
            continue;
        for (rest = term; gf_filter_term_next(&rest, &value);)
            count += table_find(&index->labels, label_hash(index, term.name, value)).count;
        if (count < least) {
            least = count;
            *ret_term = term;
        }
    }
    return least != UINT64_MAX;
}

uint32_t gf_label_index_search(struct gf_keyspace *keyspace, const struct gf_bytes *words,
                               uint32_t count, uint64_t now_ms, gf_label_index_visit *visit,
                               void *context)
{
    const struct index *index = gf_observer_state(&observer, keyspace);
    struct search search = {keyspace, words, count, now_ms, visit, context, 0};
    struct gf_filter_term term;
    struct gf_bytes value;

    if (!index)
        return 0;
    if (!term_choose(index, &search, &term)) {
        for (struct gf_link *link = gf_list_peek_front(&index->current); link;
             link = gf_list_next(&index->current, link))
            entry_try(&search, gf_container(link, struct entry, link));
        return search.looks_count;
    }
    while (gf_filter_term_next(&term, &value)) {
        uint64_t hash = label_hash(index, term.name, value);

        for (const struct posting *it = table_find(&index->labels, hash).first; it; it = it->next) {
            if (it->hash == hash)
                entry_try(&search, it->entry);
        }
    }
    return search.looks_count;
}
