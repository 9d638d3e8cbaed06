/* A list of synonyms, the table that finds its terms, and changes to it. */
#include "modules/index/synonyms.h"

#include <ctype.h>

#include "core/alloc.h"
#include "core/hash.h"
#include "core/text.h"
#include "modules/index/spellings.h"
#include "protocol/reply.h"

#define SLOTS_PER_WORD 2u
#define FOUND_PER_STEP 16u /* bytes */
#define BAD_SIZE "ERR a synonym, and the name of its group, has 1 to 128 bytes"
#define TYPED_SIZE_MAX                                                                             \
    (3 * (size_t)GF_SYNONYM_SIZE_MAX) /* of a term in wide or decomposed letters */
#define SLICE_SIZE 256u               /* bytes of terms that are folded in one go */

_Static_assert(GF_SYNONYMS_WORDS_MAX <= UINT16_MAX, "a place has 16 bits");

/* ---- terms --------------------------------------------------------------------------------- */

static enum gf_character_kind first_kind(struct gf_bytes text)
{
    return gf_character_kind(gf_next_character(&text));
}

/* The ASCII that ends a word in a document. */
static size_t breaks_count(struct gf_bytes text)
{
    size_t count = 0;

    for (size_t i = 0; i < text.size && i < GF_TERM_SIZE_MAX; i++)
        count += text.data[i] == ' ' || ispunct((uint8_t)text.data[i]);
    return count;
}

/* A query splits the term again. So a word is only put in lower case if its folded form would be
 * split otherwise: ½ gains a slash, ⑴ brackets, and № becomes letters that join the next word. */
static struct gf_bytes word_spell(const struct gf_word_reader *word, char room[GF_TERM_SIZE_MAX])
{
    struct gf_word_reader again = {.rest = word->term, .budget = word->budget, .keeps_ascii = true};
    struct gf_bytes source = word->source;

    if (gf_bytes_equal(source, word->term) ||
        (first_kind(source) == first_kind(word->term) &&
         breaks_count(source) == breaks_count(word->term) && gf_next_word(&again, room) &&
         gf_bytes_equal(again.term, word->term)))
        return word->term;
    return gf_fold_some(&source, room);
}

static struct gf_bytes gap_spell(struct gf_bytes gap, char room[GF_TERM_SIZE_MAX])
{
    gap = gf_term_fold(gap, room);
    return gf_bytes_is(gap, "'") || gf_bytes_is(gap, "-") ? gap : GF_BYTES(" ");
}

/* Leaves out a space at the beginning or after another. Returns the new size. */
static size_t term_append(char term[GF_SYNONYM_ROOM_SIZE], size_t size, struct gf_bytes text)
{
    for (size_t i = 0; i < text.size && size < GF_SYNONYM_ROOM_SIZE; i++)
        if (text.data[i] != ' ' || (size > 0 && term[size - 1] != ' '))
            term[size++] = text.data[i];
    return size;
}

/* A backslash does nothing to typographic marks, so it must not escape the ASCII in their place.
 * Returns the size without it. */
static size_t escape_drop(const char *term, size_t size)
{
    size_t count = 0;

    while (count < size && term[size - 1 - count] == '\\')
        count++;
    return size < GF_SYNONYM_ROOM_SIZE ? size - count % 2 : size;
}

struct gf_bytes gf_synonym_term(struct gf_bytes text, struct gf_budget *budget,
                                char room[GF_SYNONYM_ROOM_SIZE])
{
    struct gf_word_reader reader = {.rest = text, .budget = budget, .keeps_ascii = true};
    char word_room[GF_TERM_SIZE_MAX], spelling[GF_TERM_SIZE_MAX];
    const char *gap = NULL; /* behind the last word, unless its run goes on */
    size_t size = 0;

    while (size < GF_SYNONYM_ROOM_SIZE && gf_next_word(&reader, word_room)) {
        struct gf_bytes between = {gap, gap ? (size_t)(reader.source.data - gap) : 0};

        if (between.size > 0)
            size = term_append(room, escape_drop(room, size), gap_spell(between, spelling));
        size = term_append(room, size, word_spell(&reader, spelling));
        gap = reader.pair.size > 0 ? NULL : reader.rest.data;
    }
    if (size > GF_SYNONYM_SIZE_MAX && text.size <= GF_SYNONYM_SIZE_MAX) /* it grew by folding */
        size = term_append(room, 0, gf_fold_some(&text, spelling));
    if (size > GF_SYNONYM_SIZE_MAX)
        return GF_BYTES("");
    return (struct gf_bytes){room, size - (size > 0 && room[size - 1] == ' ')};
}

/* ---- the table ----------------------------------------------------------------------------- */

static struct gf_bytes key_of(struct gf_bytes term, char room[GF_SYNONYM_ROOM_SIZE])
{
    return gf_term_blur(gf_text_head(term, GF_SYNONYM_ROOM_SIZE), room);
}

/* That of the term, or else a free one. */
static uint16_t *slot_find(const struct gf_synonyms *synonyms, struct gf_bytes term,
                           uint16_t *ret_hash)
{
    char room[GF_SYNONYM_ROOM_SIZE], other[GF_SYNONYM_ROOM_SIZE];
    struct gf_bytes key = key_of(term, room);
    uint64_t hash = gf_hash64(key.data, key.size, 0);
    uint32_t count = SLOTS_PER_WORD * synonyms->words_max;

    *ret_hash = (uint16_t)(hash >> 32);
    for (uint32_t at = (uint32_t)hash % count;; at = (at + 1) % count) {
        uint16_t *slot = &synonyms->slots[at];

        if (*slot == 0 || gf_bytes_equal(synonyms->words[*slot], term) ||
            (synonyms->terms[*slot].hash == *ret_hash &&
             gf_bytes_equal(key_of(synonyms->words[*slot], other), key)))
            return slot;
    }
}

uint32_t gf_synonyms_find(const struct gf_synonyms *synonyms, struct gf_bytes term)
{
    uint16_t hash;

    return synonyms ? *slot_find(synonyms, term, &hash) : 0;
}

static void term_link(struct gf_synonyms *synonyms, uint16_t at)
{
    struct gf_synonym *terms = synonyms->terms;
    uint16_t *first = slot_find(synonyms, synonyms->words[at], &terms[at].hash);

    synonyms->terms_count += *first == 0;
    if (*first == 0)
        *first = at;
    else
        terms[terms[*first].last].next = at;
    terms[*first].last = at;
}

void gf_synonyms_add(struct gf_synonyms *synonyms, struct gf_bytes word)
{
    uint16_t at = (uint16_t)synonyms->words_count++;
    bool is_name = at == 0 || synonyms->words[at - 1].size == 0;

    GF_ASSERT(at < synonyms->words_max && word.size <= synonyms->room_size);
    word.data = memmove(synonyms->room, word.data, word.size);
    synonyms->room += word.size;
    synonyms->room_size -= word.size;
    synonyms->words[at] = word;
    synonyms->terms[at] =
        (struct gf_synonym){.group = is_name ? at : synonyms->terms[at - 1].group};
    if (!is_name && word.size > 0)
        term_link(synonyms, at);
}

struct gf_synonyms *gf_synonyms_create(uint32_t words_max, size_t room_size)
{
    size_t slots_size = (size_t)words_max * SLOTS_PER_WORD * sizeof(uint16_t);
    size_t size = words_max * (sizeof(struct gf_bytes) + sizeof(struct gf_synonym)) + slots_size;
    struct gf_synonyms *synonyms = gf_alloc(GF_MEMORY_OTHER, sizeof(*synonyms) + size + room_size);

    GF_ASSERT(words_max > 0 && words_max <= GF_SYNONYMS_WORDS_MAX);
    *synonyms =
        (struct gf_synonyms){.holders_count = 1, .words_max = words_max, .room_size = room_size};
    synonyms->terms = (struct gf_synonym *)(synonyms->words + words_max);
    synonyms->slots = memset(synonyms->terms + words_max, 0, slots_size);
    synonyms->room = (char *)synonyms->slots + slots_size;
    return synonyms;
}

struct gf_synonyms *gf_synonyms_acquire(struct gf_synonyms *synonyms)
{
    if (synonyms)
        synonyms->holders_count++;
    return synonyms;
}

void gf_synonyms_release(struct gf_synonyms *synonyms)
{
    if (synonyms && --synonyms->holders_count == 0)
        gf_free(GF_MEMORY_OTHER, synonyms);
}

/* ---- FT.SYNUPDATE -------------------------------------------------------------------------- */

static bool has_good_size(struct gf_bytes word)
{
    return word.size > 0 && word.size <= GF_SYNONYM_SIZE_MAX;
}

static const char *group_open(struct gf_synonyms_update *update)
{
    const struct gf_bytes *words = update->words;
    uint32_t first = update->count > 1 && gf_bytes_is(words[1], "SKIPINITIALSCAN") ? 2 : 1;

    GF_ASSERT(update->count > 0);
    update->words += first;
    update->count -= first;
    if (update->count == 0)
        return "ERR FT.SYNUPDATE needs at least one term";
    if (update->count > GF_SYNONYMS_GROUP_MAX)
        return GF_SYNONYMS_GROUP_FULL;
    if (!has_good_size(words[0]))
        return BAD_SIZE;
    update->group =
        gf_synonyms_create(update->count + 2, (size_t)(update->count + 1) * GF_SYNONYM_SIZE_MAX);
    gf_synonyms_add(update->group, words[0]);
    return NULL;
}

static const char *group_add(struct gf_synonyms *group, struct gf_bytes word)
{
    struct gf_budget budget = {.steps_left = UINT64_MAX};
    char room[GF_TERM_SIZE_MAX];
    struct gf_bytes term =
        word.size <= TYPED_SIZE_MAX ? gf_synonym_term(word, &budget, room) : word;

    if (term.size == 0 && has_good_size(word)) /* such as a lone arrow, which Redis accepts */
        term = gf_term_fold(word, room);
    if (!has_good_size(term))
        return BAD_SIZE;
    if (gf_synonyms_find(group, term) == 0)
        gf_synonyms_add(group, term);
    return NULL;
}

bool gf_synonyms_update_step(struct gf_synonyms_update *update)
{
    if (!update->group)
        update->error = group_open(update);
    for (size_t size = 0; !update->error && update->count > 0; update->count--) {
        if (size >= SLICE_SIZE)
            return true;
        size += update->words->size;
        update->error = group_add(update->group, *update->words++);
    }
    if (!update->error)
        gf_synonyms_add(update->group, GF_BYTES(""));
    return false;
}

/* ---- FT.SYNDUMP ---------------------------------------------------------------------------- */

static void term_dump(const struct gf_synonyms *synonyms, uint32_t first, struct gf_reply *reply,
                      struct gf_pace *pace)
{
    uint32_t count = 0;

    for (uint32_t at = first; at != 0; at = synonyms->terms[at].next)
        count++;
    gf_reply_bulk(reply, synonyms->words[first]);
    gf_reply_array(reply, count);
    for (uint32_t at = first; at != 0; at = synonyms->terms[at].next) {
        gf_reply_bulk(reply, synonyms->words[synonyms->terms[at].group]);
        gf_pace_step(pace, 1);
    }
}

void gf_synonyms_dump(const struct gf_synonyms *synonyms, struct gf_reply *reply,
                      struct gf_pace *pace)
{
    gf_reply_map(reply, synonyms ? synonyms->terms_count : 0);
    for (uint32_t at = 1; synonyms && at < synonyms->words_count; at++) {
        if (gf_synonyms_find(synonyms, synonyms->words[at]) == at)
            term_dump(synonyms, at, reply, pace);
        gf_pace_step(pace, 1 + (uint32_t)(synonyms->words[at].size / FOUND_PER_STEP));
    }
}
