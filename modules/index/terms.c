/* Terms as they are found, made and freed. */
#include "modules/index/terms.h"

#include "modules/index/held.h"

struct term_probe {
    struct gf_tree_probe pair;
    const struct gf_terms *terms;
    struct gf_bytes text;
};

void gf_terms_init(struct gf_terms *terms)
{
    *terms = (struct gf_terms){.entries.item_size = sizeof(struct gf_terms_entry)};
}

struct gf_bytes gf_terms_text(const struct gf_terms *terms, uint32_t id)
{
    const struct gf_terms_entry *entry = gf_terms_at(terms, id);
    struct gf_bytes text = {.data = entry->text, .size = entry->size};

    if (entry->size > GF_TERM_NEAR_MAX)
        memcpy(&text.data, entry->text, sizeof(text.data));
    return text;
}

static int probe_compare(const struct gf_tree_probe *pair, uint32_t id)
{
    const struct term_probe *probe = (const struct term_probe *)pair;

    return gf_bytes_compare(probe->text, gf_terms_text(probe->terms, id));
}

static struct term_probe probe_of(const struct gf_terms *terms, struct gf_bytes text)
{
    struct term_probe probe = {.pair.compare = probe_compare, .terms = terms, .text = text};

    for (size_t i = 0; i < sizeof(probe.pair.key) && i < text.size; i++)
        probe.pair.key |= (uint64_t)(uint8_t)text.data[i] << (56 - 8 * i);
    return probe;
}

struct gf_tree_cursor gf_terms_seek(const struct gf_terms *terms, struct gf_bytes text)
{
    struct term_probe probe = probe_of(terms, text);

    return gf_tree_seek(&terms->order, &probe.pair);
}

bool gf_terms_find(const struct gf_terms *terms, struct gf_bytes text, uint32_t *ret_id)
{
    struct gf_tree_cursor cursor = gf_terms_seek(terms, text);

    if (!cursor.leaf || !gf_bytes_equal(text, gf_terms_text(terms, gf_tree_id(cursor))))
        return false;
    *ret_id = gf_tree_id(cursor);
    return true;
}

static void entry_free(struct gf_terms *terms, uint32_t id, size_t *held)
{
    struct gf_bytes text = gf_terms_text(terms, id);

    if (text.size > GF_TERM_NEAR_MAX)
        gf_held_free(held, (void *)text.data);
    gf_docset_clear(&gf_terms_at(terms, id)->docs, held);
    gf_roster_remove(&terms->entries, id, held);
}

static bool entry_fill(struct gf_terms_entry *entry, struct gf_bytes text, size_t *held)
{
    char *room = entry->text;

    GF_ASSERT(text.size >> GF_TERM_SIZE_BITS == 0);
    if (text.size > GF_TERM_NEAR_MAX) {
        room = gf_held_resize(held, NULL, text.size);
        if (!room)
            return false;
        memcpy(entry->text, &room, sizeof(room));
    }
    memcpy(room, text.data, text.size);
    entry->size = text.size & ((1u << GF_TERM_SIZE_BITS) - 1);
    entry->stem = GF_STEM_UNKNOWN;
    return true;
}

static bool term_create(struct gf_terms *terms, struct gf_bytes text, size_t *held,
                        uint32_t *ret_id)
{
    struct term_probe probe = probe_of(terms, text);
    struct gf_terms_entry *entry = gf_roster_add(&terms->entries, held, &probe.pair.id);

    if (!entry)
        return false;
    if (!entry_fill(entry, text, held) || !gf_tree_add(&terms->order, &probe.pair, held)) {
        entry_free(terms, probe.pair.id, held);
        return false;
    }
    *ret_id = probe.pair.id;
    return true;
}

bool gf_terms_add_id(struct gf_terms *terms, uint32_t id, uint32_t doc, size_t *held)
{
    struct gf_docset *docs = &gf_terms_at(terms, id)->docs;
    uint32_t before = docs->count;

    if (!gf_docset_insert(docs, doc, held))
        return false;
    terms->pairs_count += docs->count - before;
    return true;
}

/* A new term is never left empty: its first document needs no memory. */
bool gf_terms_add(struct gf_terms *terms, struct gf_bytes text, uint32_t doc, size_t *held,
                  uint32_t *ret_id)
{
    return (gf_terms_find(terms, text, ret_id) || term_create(terms, text, held, ret_id)) &&
           gf_terms_add_id(terms, *ret_id, doc, held);
}

/* The classes widen because a score grows ever less with the frequency. */
uint32_t gf_terms_frequency_max(const struct gf_terms *terms, uint32_t id)
{
    static const uint32_t classes[] = {1, 2, 3, 4, 6, 10, 20, UINT32_MAX};

    return classes[gf_terms_at(terms, id)->frequency_class];
}

void gf_terms_note_frequency(struct gf_terms *terms, uint32_t id, uint32_t frequency)
{
    while (gf_terms_frequency_max(terms, id) < frequency)
        gf_terms_at(terms, id)->frequency_class++;
}

void gf_terms_remove(struct gf_terms *terms, uint32_t id, uint32_t doc, size_t *held)
{
    struct gf_docset *docs;

    if (!gf_roster_has(&terms->entries, id))
        return;
    docs = &gf_terms_at(terms, id)->docs;
    terms->pairs_count -= docs->count;
    gf_docset_remove(docs, doc, held);
    terms->pairs_count += docs->count;
    if (docs->count == 0) {
        struct term_probe probe = probe_of(terms, gf_terms_text(terms, id));

        gf_tree_remove(&terms->order, &probe.pair, held);
        entry_free(terms, id, held);
    }
}

void gf_terms_deinit(struct gf_terms *terms, size_t *held, struct gf_pace *pace)
{
    gf_tree_deinit(&terms->order, held, pace);
    for (uint32_t id = 0; id < gf_roster_end(&terms->entries); id++) {
        uint32_t steps = 1;

        if (gf_roster_has(&terms->entries, id)) {
            const struct gf_docset *docs = &gf_terms_at(terms, id)->docs;

            steps += docs->count > GF_DOCSET_FEW ? docs->chunks_count : 0;
            entry_free(terms, id, held);
        }
        gf_pace_step(pace, steps);
    }
}

void gf_terms_check(const struct gf_terms *terms)
{
    struct gf_bytes last = {0};
    uint64_t pairs_count = 0;

    gf_tree_check(&terms->order);
    for (struct gf_tree_cursor at = gf_tree_at(&terms->order, 0); at.leaf; gf_tree_next(&at)) {
        const struct gf_terms_entry *entry = gf_terms_at(terms, gf_tree_id(at));
        struct gf_bytes text = gf_terms_text(terms, gf_tree_id(at));

        GF_ASSERT(entry->docs.count > 0);
        GF_ASSERT(entry->stem >= GF_STEM_NONE || gf_roster_has(&terms->entries, entry->stem));
        GF_ASSERT(!last.data || gf_bytes_compare(last, text) < 0);
        gf_docset_check(&entry->docs);
        pairs_count += entry->docs.count;
        last = text;
    }
    GF_ASSERT(pairs_count == terms->pairs_count);
}
