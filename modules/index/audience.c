/* The list of audiences, and the ring of changes. See audience.h. */
#include "modules/index/audience.h"

#include "modules/index/held.h"
#include "modules/index/index_parts.h"

#define DOCS_MIN 128u       /* fewer keys are tested in no time */
#define AUDIENCES_MAX 1024u /* the list is searched without a pause */
#define SIZE_SHARES 4u      /* all audiences may take one such part of the table of documents */
#define DOCS_PER_CHANGE 8u  /* in the ring; to start over costs so many tests for each change */
#define DROPS_MAX 4u        /* for one new audience, also without a pause */
#define FREE_STEPS 16u

struct gf_audience_change {
    uint32_t doc;
    uint32_t old_length, new_length;
};

/* ---- the list ------------------------------------------------------------------------------ */

static void audience_drop(struct gf_audiences *audiences, struct gf_audience **at)
{
    struct gf_audience *audience = *at;

    GF_ASSERT(audience->holders_count == 0);
    *at = audience->next;
    gf_docset_clear(&audience->docs, &audiences->size);
    gf_held_free(&audiences->size, audience);
}

void gf_audiences_deinit(struct gf_audiences *audiences, struct gf_pace *pace)
{
    while (audiences->first) {
        audience_drop(audiences, &audiences->first);
        gf_pace_step(pace, FREE_STEPS);
    }
    gf_held_free(&audiences->size, audiences->ring);
    GF_VERIFY(audiences->size == 0);
    *audiences = (struct gf_audiences){0};
}

/* Returns whether there is room for one more audience. */
static bool room_make(struct gf_audiences *audiences, size_t size_max)
{
    for (uint32_t i = 0; i < DROPS_MAX; i++) {
        struct gf_audience **oldest = NULL;
        uint32_t count = 0;

        for (struct gf_audience **at = &audiences->first; *at; at = &(*at)->next, count++)
            oldest = (*at)->holders_count == 0 ? at : oldest;
        if (count < AUDIENCES_MAX && audiences->size <= size_max)
            return true;
        if (oldest)
            audience_drop(audiences, oldest);
    }
    return false;
}

/* A new ring is empty. Returns whether there is a ring. */
static bool ring_fit(struct gf_audiences *audiences, uint32_t capacity)
{
    struct gf_audience_change *ring;

    if (capacity < 2 * audiences->ring_capacity)
        return true;
    ring = gf_held_resize(&audiences->size, NULL, capacity * sizeof(*ring));
    if (!ring)
        return audiences->ring != NULL;
    gf_held_free(&audiences->size, audiences->ring);
    audiences->ring = ring;
    audiences->ring_capacity = capacity;
    audiences->ring_count = 0;
    return true;
}

static struct gf_audience *audience_create(struct gf_index *index, uint64_t rights)
{
    struct gf_audiences *audiences = &index->audiences;
    struct gf_audience *audience = NULL;

    if (room_make(audiences, index->docs_size / SIZE_SHARES))
        audience = gf_held_resize(&audiences->size, NULL, sizeof(*audience));
    if (audience)
        *audience = (struct gf_audience){
            .index = index, .rights = rights, .changes_count = audiences->changes_count};
    return audience;
}

struct gf_audience *gf_audience_acquire(struct gf_index *index, uint64_t rights)
{
    struct gf_audiences *audiences = &index->audiences;
    struct gf_audience **at = &audiences->first, *audience;

    if (index->all.count < DOCS_MIN || !ring_fit(audiences, index->all.count / DOCS_PER_CHANGE))
        return NULL;
    while (*at && (*at)->rights != rights)
        at = &(*at)->next;
    audience = *at;
    if (audience)
        *at = audience->next;
    else if (!(audience = audience_create(index, rights)))
        return NULL;
    audience->next = audiences->first;
    audiences->first = audience;
    audience->holders_count++;
    if (audiences->size > index->docs_size / SIZE_SHARES) /* audiences have grown */
        (void)room_make(audiences, index->docs_size / SIZE_SHARES);
    return audience;
}

void gf_audience_release(struct gf_audience *audience)
{
    if (audience)
        audience->holders_count--;
}

/* ---- changes ------------------------------------------------------------------------------- */

void gf_audiences_note(struct gf_index *index, uint32_t doc, uint32_t old_length,
                       struct gf_pace *pace)
{
    struct gf_audiences *audiences = &index->audiences;

    if (index->all.count < 2 * audiences->ring_capacity) /* the index has shrunk to a quarter */
        gf_audiences_deinit(audiences, pace);
    if (!audiences->ring)
        return;
    audiences->ring[audiences->changes_count++ % audiences->ring_capacity] =
        (struct gf_audience_change){
            .doc = doc,
            .old_length = old_length,
            .new_length = gf_roster_has(&index->docs, doc) ? gf_index_length(index, doc) : 0,
        };
    audiences->ring_count += audiences->ring_count < audiences->ring_capacity;
}

/* The number may be another key's by now. Then a later change in the ring corrects the length.
 * Returns false without memory: nothing has changed. */
static bool change_apply(struct gf_audience *audience, struct gf_audience_change change,
                         const struct gf_audience_update *update)
{
    struct gf_index *index = audience->index;
    bool was_in = gf_docset_has(&audience->docs, change.doc);
    bool is_in =
        gf_docset_has(&index->all, change.doc) && update->may_read(update->context, change.doc);

    if (!is_in)
        gf_docset_remove(&audience->docs, change.doc, &index->audiences.size);
    else if (!gf_docset_insert(&audience->docs, change.doc, &index->audiences.size))
        return false;
    audience->length += is_in ? change.new_length : 0;
    audience->length -= was_in ? change.old_length : 0;
    return true;
}

/* One document closer to being current. Returns false without memory. */
static bool audience_advance(struct gf_audience *audience, const struct gf_audience_update *update)
{
    struct gf_audiences *audiences = &audience->index->audiences;
    uint64_t missed_count = audiences->changes_count - audience->changes_count;
    struct gf_audience_change change = {0};

    if (missed_count > audiences->ring_count) {
        gf_docset_clear(&audience->docs, &audiences->size);
        audience->length = audience->untested = 0;
        audience->changes_count = audiences->changes_count;
    } else if (missed_count > 0) {
        change = audiences->ring[audience->changes_count % audiences->ring_capacity];
        if (change.doc < audience->untested && !change_apply(audience, change, update))
            return false;
        audience->changes_count++;
    } else if ((change.doc = gf_docset_from(&audience->index->all, audience->untested)) ==
               GF_NO_DOC) {
        audience->untested = GF_NO_DOC;
    } else {
        change.new_length = gf_index_length(audience->index, change.doc);
        if (!change_apply(audience, change, update))
            return false;
        audience->untested = change.doc + 1;
    }
    return true;
}

bool gf_audience_update(struct gf_audience *audience, struct gf_audience_update update)
{
    GF_ASSERT(audience->holders_count > 0);
    while (audience->untested != GF_NO_DOC ||
           audience->changes_count != audience->index->audiences.changes_count) {
        if (update.tests_max-- == 0 || !audience_advance(audience, &update) ||
            !gf_budget_step(update.budget, 1))
            return false;
    }
    return true;
}
