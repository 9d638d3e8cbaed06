/* A list of synonyms, the table that finds its terms, and changes to it. */
#include "modules/index/synonyms.h"

#include "core/alloc.h"
#include "core/hash.h"
#include "modules/index/tokens.h"
#include "protocol/reply.h"

#define SLOTS_PER_WORD 2u
#define BAD_SIZE "ERR a synonym, and the name of its group, has 1 to 128 bytes"
#define GROUP_FULL "ERR a group has at most 256 synonyms"

_Static_assert(GF_SYNONYMS_WORDS_MAX <= UINT16_MAX, "a place has 16 bits");

/* ---- terms --------------------------------------------------------------------------------- */

static enum gf_character_kind first_kind(struct gf_bytes text)
{
    return gf_character_kind(gf_next_character(&text));
}

/* A query splits the term again. So a word is only put in lower case if its folded form would be
 * split otherwise: ½ gains a slash, and № becomes letters that join the next word. */
static struct gf_bytes word_spell(const struct gf_word_reader *word, char room[GF_TERM_SIZE_MAX])
{
    struct gf_word_reader again = {.rest = word->term, .budget = word->budget, .keeps_ascii = true};
    struct gf_bytes source = word->source;

    if (gf_bytes_equal(source, word->term) ||
        (first_kind(source) == first_kind(word->term) && gf_next_word(&again, room) &&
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
            size = term_append(room, size, gap_spell(between, spelling));
        size = term_append(room, size, word_spell(&reader, spelling));
        gap = reader.pair.size > 0 ? NULL : reader.rest.data;
    }
    if (size > GF_SYNONYM_SIZE_MAX)
        return GF_BYTES("");
    return (struct gf_bytes){room, size - (size > 0 && room[size - 1] == ' ')};
}

/* ---- the table ----------------------------------------------------------------------------- */

/* That of the term, or else a free one. */
static uint16_t *slot_find(const struct gf_synonyms *synonyms, struct gf_bytes term)
{
    uint32_t count = SLOTS_PER_WORD * synonyms->words_count;
    uint32_t at = (uint32_t)gf_hash64(term.data, term.size, 0) % count;

    while (synonyms->slots[at] != 0 && !gf_bytes_equal(synonyms->words[synonyms->slots[at]], term))
        at = (at + 1) % count;
    return &synonyms->slots[at];
}

uint32_t gf_synonyms_find(const struct gf_synonyms *synonyms, struct gf_bytes term)
{
    return synonyms ? *slot_find(synonyms, term) : 0;
}

static void terms_link(struct gf_synonyms *synonyms)
{
    for (uint32_t at = 0, group = 0; at < synonyms->words_count; at++) {
        synonyms->terms[at] = (struct gf_synonym){.group = (uint16_t)group};
        if (synonyms->words[at].size == 0)
            group = at + 1;
    }
    for (uint32_t at = synonyms->words_count; at-- > 0;) {
        uint16_t *slot;

        if (synonyms->words[at].size == 0 || synonyms->terms[at].group == at)
            continue;
        slot = slot_find(synonyms, synonyms->words[at]);
        synonyms->terms_count += *slot == 0;
        synonyms->terms[at].next = *slot;
        *slot = (uint16_t)at;
    }
}

struct gf_synonyms *gf_synonyms_create(const struct gf_bytes *words, uint32_t count)
{
    size_t slots_size = (size_t)count * SLOTS_PER_WORD * sizeof(uint16_t);
    size_t size = count * (sizeof(*words) + sizeof(struct gf_synonym)) + slots_size;
    struct gf_synonyms *synonyms;
    char *text;

    if (count == 0 || count > GF_SYNONYMS_WORDS_MAX || words[count - 1].size > 0)
        return NULL;
    for (uint32_t i = 0; i < count; i++)
        size += words[i].size;
    synonyms = gf_alloc(GF_MEMORY_OTHER, sizeof(*synonyms) + size);
    *synonyms = (struct gf_synonyms){.holders_count = 1, .words_count = count};
    synonyms->terms = (struct gf_synonym *)(synonyms->words + count);
    synonyms->slots = memset(synonyms->terms + count, 0, slots_size);
    text = (char *)synonyms->slots + slots_size;
    for (uint32_t i = 0; i < count; i++) {
        gf_pace_copy(NULL, text, words[i]);
        synonyms->words[i] = (struct gf_bytes){text, words[i].size};
        text += words[i].size;
    }
    terms_link(synonyms);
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

void gf_synonyms_replace(struct gf_synonyms **held, const struct gf_bytes *words, uint32_t count)
{
    bool is_same = *held && (*held)->words_count == count;

    for (uint32_t i = 0; i < count && is_same; i++)
        is_same = gf_bytes_equal((*held)->words[i], words[i]);
    if (is_same)
        return;
    gf_synonyms_release(*held);
    *held = gf_synonyms_create(words, count);
}

/* ---- FT.SYNUPDATE -------------------------------------------------------------------------- */

/* The words of the next list. */
struct draft {
    char texts[GF_SYNONYMS_GROUP_MAX][GF_SYNONYM_SIZE_MAX]; /* of new terms */
    uint32_t first;                                         /* term of the group that grows */
    uint32_t count;
    struct gf_bytes words[];
};

static bool has_good_size(struct gf_bytes word)
{
    return word.size > 0 && word.size <= GF_SYNONYM_SIZE_MAX;
}

/* Copies the old words up to the last term of the group, which may be new. Returns the place of
 * the next old group. */
static uint32_t draft_open(struct draft *draft, const struct gf_synonyms *old, struct gf_bytes name)
{
    uint32_t at = 0;

    for (; old && at < old->words_count; at++) {
        uint32_t group = old->terms[at].group;

        if (old->words[at].size == 0 && gf_bytes_equal(old->words[group], name)) {
            draft->first = group + 1;
            return at + 1;
        }
        draft->words[draft->count++] = old->words[at];
    }
    draft->words[draft->count++] = name;
    draft->first = draft->count;
    return at;
}

static const char *draft_add(struct draft *draft, struct gf_bytes word)
{
    struct gf_budget budget = {.steps_left = UINT64_MAX};
    char room[GF_TAG_ROOM_SIZE];
    struct gf_bytes term = has_good_size(word) ? gf_synonym_term(word, &budget, room) : word;
    uint32_t terms_count = draft->count - draft->first;

    if (term.size == 0 && has_good_size(word)) /* such as a lone arrow, which Redis accepts */
        term = gf_tag_term(word, false, &budget, room);
    if (!has_good_size(term))
        return BAD_SIZE;
    for (uint32_t at = draft->first; at < draft->count; at++)
        if (gf_bytes_equal(draft->words[at], term))
            return NULL;
    if (terms_count >= GF_SYNONYMS_GROUP_MAX)
        return GROUP_FULL;
    term.data = memcpy(draft->texts[terms_count], term.data, term.size);
    draft->words[draft->count++] = term;
    return NULL;
}

const char *gf_synonyms_update(const struct gf_synonyms *old, const struct gf_bytes *words,
                               uint32_t count, struct gf_synonyms **ret_synonyms)
{
    uint32_t first = count > 1 && gf_bytes_is(words[1], "SKIPINITIALSCAN") ? 2 : 1;
    uint32_t old_count = old ? old->words_count : 0, rest;
    const char *error = NULL;
    struct draft *draft;

    GF_ASSERT(count > 0);
    if (count == first)
        return "ERR FT.SYNUPDATE needs at least one term";
    if (count - first > GF_SYNONYMS_GROUP_MAX)
        return GROUP_FULL;
    if (!has_good_size(words[0]))
        return BAD_SIZE;
    draft = gf_alloc(GF_MEMORY_OTHER, sizeof(*draft) + (old_count + count + 1) * sizeof(*words));
    draft->count = 0;
    rest = draft_open(draft, old, words[0]);
    for (uint32_t i = first; i < count && !error; i++)
        error = draft_add(draft, words[i]);
    draft->words[draft->count++] = GF_BYTES("");
    while (rest < old_count)
        draft->words[draft->count++] = old->words[rest++];
    if (draft->count > GF_SYNONYMS_WORDS_MAX)
        error = "ERR an index has at most 16384 synonyms, less two for each group";
    if (!error)
        *ret_synonyms = gf_synonyms_create(draft->words, draft->count);
    gf_free(GF_MEMORY_OTHER, draft);
    return error;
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
        gf_pace_step(pace, 1);
    }
}
