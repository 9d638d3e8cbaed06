/* Words, tags and stems. It wraps libstemmer. */
#include "modules/index/tokens.h"

#include <libstemmer.h>
#include <sha2.h>

#include "core/text.h"

#define STEP_SIZE 32u /* bytes that are read in a step */
#define STEM_STEPS 8u
#define PAIR_GAP_MAX 4u /* invisible characters between the two of a pair */

/* ---- folding ------------------------------------------------------------------------------- */

static inline bool is_ascii(char byte)
{
    return (uint8_t)byte < 0x80;
}

/* Whether the text begins with ASCII that no accent can follow. */
static inline bool begins_plain(struct gf_bytes text)
{
    return is_ascii(text.data[0]) && (text.size == 1 || is_ascii(text.data[1]));
}

static inline char ascii_take(struct gf_bytes *rest, bool keeps_case)
{
    char byte = rest->data[0];

    *rest = gf_text_skip(*rest, 1);
    return (char)(byte >= 'A' && byte <= 'Z' && !keeps_case ? byte + 'a' - 'A' : byte);
}

struct gf_bytes gf_fold_some(struct gf_bytes *rest, char room[GF_TERM_SIZE_MAX])
{
    size_t size = 0;

    while (rest->size > 0 && size + GF_CHARACTER_SIZE_MAX <= GF_TERM_SIZE_MAX) {
        if (is_ascii(rest->data[0]))
            room[size++] = ascii_take(rest, false);
        else
            size += gf_character_lower(rest, room + size);
    }
    return (struct gf_bytes){.data = room, .size = size};
}

/* Takes as much off `rest` as fits into `room` when it is folded. */
static struct gf_bytes piece_take(struct gf_bytes *rest, enum gf_fold fold,
                                  struct gf_budget *budget, char room[GF_TERM_SIZE_MAX])
{
    struct gf_bytes text = *rest;
    size_t size = 0;

    while (text.size > 0 && size < GF_TERM_SIZE_MAX) {
        if (begins_plain(text)) {
            room[size++] = ascii_take(&text, fold == GF_FOLD_ACCENTS);
        } else {
            char cluster[GF_CLUSTER_SIZE_MAX];
            struct gf_bytes after = text;
            size_t added = gf_cluster_fold(&after, fold, cluster);

            if (size + added > GF_TERM_SIZE_MAX || !gf_budget_step(budget, 1))
                break;
            memcpy(room + size, cluster, added);
            size += added;
            text = after;
        }
    }
    *rest = text;
    gf_budget_step(budget, 1 + size / STEP_SIZE);
    return (struct gf_bytes){.data = room, .size = size};
}

/* The budget ends a long row of characters that vanish. */
struct gf_bytes gf_term_fold(struct gf_bytes text, char room[GF_TERM_SIZE_MAX])
{
    struct gf_budget budget = {.steps_left = GF_TERM_SIZE_MAX};

    return piece_take(&text, GF_FOLD_WORD, &budget, room);
}

/* ---- words --------------------------------------------------------------------------------- */

static inline bool is_space(char byte)
{
    return byte == ' ' || (byte >= '\t' && byte <= '\r');
}

static inline bool is_letter(char byte)
{
    return (uint8_t)((byte | 0x20) - 'a') < 26 || (uint8_t)(byte - '0') < 10 || byte == '_';
}

static inline enum gf_character_kind ascii_kind(char byte, bool is_escaped)
{
    if (is_space(byte) && !is_escaped)
        return GF_CHARACTER_BLANK;
    if (byte < ' ' || byte == 0x7f || (byte == '\\' && !is_escaped))
        return GF_CHARACTER_INVISIBLE;
    return is_escaped || is_letter(byte) ? GF_CHARACTER_LETTER : GF_CHARACTER_PUNCTUATION;
}

/* Takes a character off `rest`. */
static inline enum gf_character_kind kind_take(const struct gf_word_reader *reader,
                                               struct gf_bytes *rest, bool is_escaped)
{
    enum gf_character_kind kind;

    if (is_ascii(rest->data[0])) {
        kind = ascii_kind(ascii_take(rest, true), is_escaped);
        return reader->keeps_ascii ? GF_CHARACTER_LETTER : kind;
    }
    kind = gf_character_kind(gf_next_character(rest));
    gf_budget_step(reader->budget, 1);
    return kind;
}

/* Moves a character and its marks to the term, or drops them if that is full. */
static void cluster_move(struct gf_word_reader *reader, char *room)
{
    char cluster[GF_CLUSTER_SIZE_MAX];
    size_t size = gf_cluster_fold(&reader->rest, GF_FOLD_WORD, cluster);

    gf_budget_step(reader->budget, 1);
    if (reader->term.size + size > GF_TERM_SIZE_MAX)
        return;
    memcpy(room + reader->term.size, cluster, size);
    reader->term.size += size;
}

/* The same for some letters. */
static inline void letters_move(struct gf_word_reader *reader, char *room)
{
    struct gf_bytes text = reader->rest;
    size_t size = reader->term.size;

    while (text.size > 0 && size < GF_TERM_SIZE_MAX && is_letter(text.data[0]) &&
           begins_plain(text))
        room[size++] = ascii_take(&text, false);
    if (size == reader->term.size) {
        cluster_move(reader, room);
        return;
    }
    if (size - reader->term.size >= STEP_SIZE)
        gf_budget_step(reader->budget, (size - reader->term.size) / STEP_SIZE);
    reader->rest = text;
    reader->term.size = size;
}

/* Thai and Khmer may have zero-width spaces between their words, which nobody types in a query. */
static void pair_find(struct gf_word_reader *reader, char *room)
{
    struct gf_bytes after = reader->rest;
    size_t size = reader->term.size;

    for (uint32_t i = 0; i <= PAIR_GAP_MAX && after.size > 0 && !is_ascii(after.data[0]); i++) {
        struct gf_bytes next = after;
        int32_t code = gf_next_character(&after);
        enum gf_character_kind kind = gf_character_kind(code);

        if (kind == GF_CHARACTER_UNSPACED)
            reader->pair.size = size + gf_cluster_fold(&next, GF_FOLD_WORD, room + size);
        if (kind != GF_CHARACTER_INVISIBLE && code != GF_ZERO_WIDTH_SPACE)
            return;
    }
}

static bool any_word_take(struct gf_word_reader *reader, char *room)
{
    const char *start = reader->rest.data;
    bool is_escaped = false;

    for (size_t count = 0; reader->rest.size > 0; count++) {
        struct gf_bytes after = reader->rest;
        enum gf_character_kind kind = kind_take(reader, &after, is_escaped);
        bool has_begun = reader->term.size > 0;

        if (count % STEP_SIZE == 0 && !gf_budget_step(reader->budget, 1))
            return false;
        is_escaped = reader->rest.data[0] == '\\' && !is_escaped;
        if (kind == GF_CHARACTER_LETTER || (kind == GF_CHARACTER_MARK && has_begun)) {
            letters_move(reader, room);
        } else if (has_begun && kind != GF_CHARACTER_INVISIBLE) {
            break;
        } else if (kind == GF_CHARACTER_UNSPACED || kind == GF_CHARACTER_SYMBOL) {
            cluster_move(reader, room);
            reader->is_in_run = kind == GF_CHARACTER_UNSPACED;
            break;
        } else {
            reader->rest = after;
            start = has_begun || is_escaped ? start : after.data;
        }
    }
    if (reader->is_in_run)
        pair_find(reader, room);
    reader->source = (struct gf_bytes){start, (size_t)(reader->rest.data - start)};
    return reader->term.size > 0;
}

/* The usual case, which is faster by itself: a short word, with only ASCII in and around it. */
static bool plain_word_take(struct gf_word_reader *reader, char *room)
{
    struct gf_bytes text = gf_text_head(reader->rest, STEP_SIZE);
    size_t size = 0;

    while (text.size > 0) {
        char byte = text.data[0];

        if (is_letter(byte)) {
            room[size++] = ascii_take(&text, false);
        } else if (!is_ascii(byte) || ascii_kind(byte, false) == GF_CHARACTER_INVISIBLE) {
            break;
        } else if (size == 0) {
            text = gf_text_skip(text, 1);
        } else {
            reader->term.size = size;
            reader->source = (struct gf_bytes){text.data - size, size};
            reader->rest = gf_text_skip(reader->rest, (size_t)(text.data - reader->rest.data));
            return true;
        }
    }
    return false;
}

bool gf_next_word(struct gf_word_reader *reader, char room[GF_TERM_SIZE_MAX])
{
    reader->term = reader->pair = (struct gf_bytes){.data = room};
    reader->is_in_run = false;
    if (!reader->keeps_ascii && plain_word_take(reader, room))
        return gf_budget_step(reader->budget, 1);
    return any_word_take(reader, room);
}

/* ---- tags ---------------------------------------------------------------------------------- */

/* Takes a character off `rest`. A zero-width space ends a word, but is no white space. */
static bool blank_take(struct gf_bytes *rest)
{
    int32_t code;

    if (is_ascii(rest->data[0]))
        return is_space(ascii_take(rest, true));
    code = gf_next_character(rest);
    return code != GF_ZERO_WIDTH_SPACE && gf_character_kind(code) == GF_CHARACTER_BLANK;
}

struct gf_bytes gf_tag_trim(struct gf_bytes tag, struct gf_budget *budget)
{
    struct gf_bytes rest = tag;

    while (rest.size > 0 && blank_take(&rest) && gf_budget_step(budget, 1))
        tag = rest;
    while (tag.size > 0) {
        struct gf_bytes head = gf_characters_head(tag, tag.size - 1);

        rest = gf_text_skip(tag, head.size);
        if (!blank_take(&rest) || rest.size > 0 || !gf_budget_step(budget, 1))
            break;
        tag = head;
    }
    return tag;
}

struct gf_bytes gf_next_tag(struct gf_bytes *rest, char separator, struct gf_budget *budget)
{
    struct gf_bytes text = *rest;
    size_t at = 0;

    *rest = (struct gf_bytes){0};
    if (separator == 0)
        return text;
    for (; at < text.size && text.data[at] != separator; at++) {
        if (at % STEP_SIZE == 0 && !gf_budget_step(budget, 1))
            return GF_BYTES("");
    }
    if (at < text.size)
        *rest = gf_text_skip(text, at + 1);
    return gf_tag_trim(gf_text_head(text, at), budget);
}

/* Writes the digits, and a zero byte. */
static void digest_write(char *to, struct gf_bytes tag, enum gf_fold fold, struct gf_budget *budget)
{
    char room[GF_TERM_SIZE_MAX];
    SHA2_CTX context;

    SHA256Init(&context);
    while (tag.size > 0 && gf_budget_step(budget, GF_TERM_SIZE_MAX / STEP_SIZE)) {
        struct gf_bytes piece = piece_take(&tag, fold, budget, room);

        SHA256Update(&context, (const uint8_t *)piece.data, piece.size);
    }
    SHA256End(&context, to);
}

struct gf_bytes gf_tag_term(struct gf_bytes tag, bool keeps_case, struct gf_budget *budget,
                            char room[GF_TAG_ROOM_SIZE])
{
    enum gf_fold fold = keeps_case ? GF_FOLD_ACCENTS : GF_FOLD_TAG;
    struct gf_bytes rest = tag, head = piece_take(&rest, fold, budget, room);

    if (rest.size == 0)
        return head;
    digest_write(room + head.size, tag, fold, budget);
    return (struct gf_bytes){.data = room, .size = head.size + GF_TAG_DIGEST_SIZE};
}

/* ---- stems --------------------------------------------------------------------------------- */

static const char *const languages[] = {
    "english",   "arabic",     "armenian", "basque",  "catalan",    "danish",
    "dutch",     "finnish",    "french",   "german",  "greek",      "hindi",
    "hungarian", "indonesian", "irish",    "italian", "lithuanian", "nepali",
    "norwegian", "portuguese", "romanian", "russian", "serbian",    "spanish",
    "swedish",   "tamil",      "turkish",  "yiddish", "chinese",
};

bool gf_language_find(struct gf_bytes name, uint8_t *ret_language)
{
    for (size_t i = 0; i < GF_COUNT(languages); i++) {
        if (gf_bytes_is(name, languages[i])) {
            *ret_language = (uint8_t)i;
            return true;
        }
    }
    return false;
}

const char *gf_language_name(uint8_t language)
{
    GF_ASSERT(language < GF_COUNT(languages));
    return languages[language];
}

void gf_stemmer_deinit(struct gf_stemmer *stemmer)
{
    sb_stemmer_delete(stemmer->snowball);
    stemmer->snowball = NULL;
}

static bool is_utf8(struct gf_bytes text)
{
    while (text.size > 0) {
        if (gf_next_character(&text) < 0)
            return false;
    }
    return true;
}

/* Chinese has no stems, but its texts have English words. */
static const char *algorithm_of(uint8_t language)
{
    const char *name = gf_language_name(language);

    return strcmp(name, "chinese") == 0 ? "english" : name;
}

/* Returns no data without memory. */
static struct gf_bytes snowball_run(struct gf_stemmer *stemmer, uint8_t language,
                                    struct gf_bytes word)
{
    const sb_symbol *stem = NULL;

    if (!stemmer->snowball || stemmer->language != language) {
        gf_stemmer_deinit(stemmer);
        stemmer->snowball = sb_stemmer_new(algorithm_of(language), NULL);
        stemmer->language = language;
    }
    if (stemmer->snowball)
        stem = sb_stemmer_stem(stemmer->snowball, (const sb_symbol *)word.data, (int)word.size);
    return (struct gf_bytes){.data = (const char *)stem,
                             .size = stem ? (size_t)sb_stemmer_length(stemmer->snowball) : 0};
}

struct gf_bytes gf_stem(struct gf_stemmer *stemmer, uint8_t language, struct gf_bytes word,
                        struct gf_budget *budget, char room[GF_STEM_SIZE_MAX])
{
    struct gf_bytes stem;

    if (word.size == 0 || word.size >= GF_STEM_SIZE_MAX || !is_utf8(word) ||
        !gf_budget_step(budget, STEM_STEPS))
        return GF_BYTES("");
    stem = snowball_run(stemmer, language, word);
    if (!stem.data)
        gf_budget_close(budget, GF_BUDGET_NO_MEMORY);
    if (!stem.data || stem.size == 0 || stem.size >= GF_STEM_SIZE_MAX)
        return GF_BYTES("");
    room[0] = GF_STEM_MARK;
    memcpy(room + 1, stem.data, stem.size);
    return (struct gf_bytes){.data = room, .size = stem.size + 1};
}
