/* The table from terms to clauses. See hits.h. */
#include "modules/query/hits.h"

#define FEW_TERMS 4u         /* so many clauses are asked faster than a table */
#define EXPANDED_MAX 16384u  /* terms of patterns in the table, which has no other bound */
#define LOOK_UPS_PER_STEP 8u /* they cost as much as one search in a document's record */
#define WORDS_PER_STEP 32u
#define BUCKETS_PER_ENTRY 4u /* most terms of a document are not in the query */

struct entry {
    const struct entry *next; /* of its bucket, or of `unlisted` */
    const struct gf_match_state *state;
    struct gf_match_terms *terms;
    uint32_t id;
};

/* The query's terms in one field. */
struct table {
    struct table *next;
    const struct gf_field *field;
    struct entry *entries;
    const struct entry **buckets;
    uint32_t count; /* of entries */
};

struct gf_hits {
    struct table *tables;
    const struct entry *unlisted; /* clauses that are asked about each document */
    uint32_t expanded_count;
    uint32_t doc; /* that `found` is of */
    uint64_t *found;
    uint64_t documents_count; /* that were looked up */
};

/* Fibonacci hashing, scaled to the number of buckets. */
static const struct entry **bucket_of(const struct table *table, uint32_t id)
{
    uint32_t hash = id * 2654435769u;

    return &table->buckets[(uint64_t)hash * table->count * BUCKETS_PER_ENTRY >> 32];
}

/* ---- building ------------------------------------------------------------------------------ */

static struct table *table_provide(struct gf_match *match, const struct gf_field *field)
{
    struct table **at = &match->hits->tables;

    while (*at && (*at)->field != field && gf_work_step(match->work, 1))
        at = &(*at)->next;
    if (!*at && (*at = gf_work_alloc(match->work, 1, sizeof(**at))))
        (*at)->field = field;
    return *at;
}

static void terms_list(struct gf_match *match, const struct gf_match_state *state,
                       struct gf_match_terms *terms)
{
    struct table *table = table_provide(match, terms->field);
    struct gf_docset_walk walk = {.set = &terms->ids.docs};
    struct entry entry = {.state = state, .terms = terms};

    while (table && gf_work_step(match->work, 1) && gf_docset_next(&walk, &entry.id)) {
        table->entries = gf_work_grow(match->work, table->entries, table->count, sizeof(entry));
        if (table->entries)
            table->entries[table->count++] = entry;
    }
}

static void leaf_list(struct gf_match *match, const struct gf_match_state *state)
{
    struct gf_hits *hits = match->hits;
    uint64_t expanded_count = hits->expanded_count;
    struct entry *entry;

    for (const struct gf_match_terms *terms = state->terms; terms; terms = terms->next)
        expanded_count += terms->ids.docs.count - 1;
    if (state->terms && expanded_count <= EXPANDED_MAX) {
        hits->expanded_count = (uint32_t)expanded_count;
        for (struct gf_match_terms *terms = state->terms; terms; terms = terms->next)
            terms_list(match, state, terms);
    } else if ((entry = gf_work_alloc(match->work, 1, sizeof(*entry)))) {
        *entry = (struct entry){.next = hits->unlisted, .state = state};
        hits->unlisted = entry;
    }
}

static void table_link(struct table *table, struct gf_work *work)
{
    table->buckets = gf_work_alloc(work, table->count, BUCKETS_PER_ENTRY * sizeof(void *));
    for (uint32_t i = 0; i < table->count && gf_work_step(work, 1); i++) {
        const struct entry **bucket = bucket_of(table, table->entries[i].id);

        table->entries[i].next = *bucket;
        *bucket = &table->entries[i];
    }
}

void gf_hits_prepare(struct gf_match *match)
{
    struct gf_work *work = match->work;

    if (match->leaves_count <= FEW_TERMS || !match->tree->is_ranked)
        return;
    match->hits = gf_work_alloc(work, 1, sizeof(*match->hits));
    if (!match->hits)
        return;
    match->hits->doc = GF_NO_DOC;
    match->hits->found = gf_work_alloc(work, gf_hits_words_count(match->tree), sizeof(uint64_t));
    for (uint32_t i = 0; i < match->places_count && gf_work_step(work, 1); i++)
        if (gf_match_is_leaf(match, match->clauses[i]))
            leaf_list(match, gf_match_state(match, match->clauses[i]));
    for (struct table *table = match->hits->tables; table; table = table->next)
        table_link(table, work);
}

/* ---- one document -------------------------------------------------------------------------- */

static void occurrence_note(const struct gf_hits *hits, const struct entry *entry)
{
    struct gf_match_tally *tally = &entry->terms->tally;

    if (tally->stamp != hits->documents_count) {
        *tally = (struct gf_match_tally){.stamp = hits->documents_count, .doc = hits->doc};
        gf_hits_add(hits->found, entry->state);
    }
    tally->count++;
}

static void table_find(const struct gf_match *match, const struct table *table, uint32_t doc)
{
    struct gf_occurrences all = gf_index_occurrences(match->index, table->field, doc);
    uint32_t effort = 0;

    if (all.count / LOOK_UPS_PER_STEP > table->count) {
        for (uint32_t i = 0; i < table->count && gf_work_step(match->work, 1); i++)
            gf_hits_add(match->hits->found, table->entries[i].state);
        return;
    }
    for (uint32_t i = 0; i < all.count; i++) {
        uint32_t id = gf_occurrences_term_id(&all, i);

        for (const struct entry *entry = *bucket_of(table, id);; entry = entry->next) {
            if (++effort % LOOK_UPS_PER_STEP == 0 && !gf_work_step(match->work, 1))
                return;
            if (!entry)
                break;
            if (entry->id == id)
                occurrence_note(match->hits, entry);
        }
    }
}

const uint64_t *gf_hits_find(const struct gf_match *match, uint32_t doc)
{
    uint32_t words_count = gf_hits_words_count(match->tree);
    struct gf_hits *hits = match->hits;
    struct gf_work *work = match->work;

    if (!hits || !gf_work_step(work, words_count / WORDS_PER_STEP))
        return match->possible;
    if (hits->doc == doc)
        return hits->found;
    hits->doc = doc;
    hits->documents_count++;
    memset(hits->found, 0, words_count * sizeof(*hits->found));
    for (const struct entry *it = hits->unlisted; it && gf_work_step(work, 1); it = it->next)
        if (!it->state->terms || gf_docset_has(&it->state->docs.docs, doc))
            gf_hits_add(hits->found, it->state);
    for (const struct table *it = hits->tables; it && gf_work_step(work, 1); it = it->next)
        table_find(match, it, doc);
    return hits->found;
}
