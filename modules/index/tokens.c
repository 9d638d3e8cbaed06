/* Words, tags and stems. It wraps utf8proc and libstemmer. */
#include "modules/index/tokens.h"

#include <libstemmer.h>
#include <sha2.h>
#include <utf8proc.h>

#include "core/text.h"

#define STEP_SIZE 32u /* bytes that are read in a step */
#define STEM_STEPS 8u
#define CHARACTER_SIZE_MAX 4u
#define FINAL_SIGMA 0x3c2
#define SIGMA 0x3c3

/* ---- case ---------------------------------------------------------------------------------- */

int32_t gf_next_character(struct gf_bytes *rest)
{
    const uint8_t *bytes = (const uint8_t *)rest->data;
    int32_t code = bytes[0];
    ptrdiff_t size = code < 0x80 ? 1 : utf8proc_iterate(bytes, (ptrdiff_t)rest->size, &code);

    *rest = gf_text_skip(*rest, size > 0 ? (size_t)size : 1);
    return size > 0 ? code : -(int32_t)bytes[0];
}

struct gf_bytes gf_characters_head(struct gf_bytes text, size_t size)
{
    for (uint32_t i = 1; i < CHARACTER_SIZE_MAX && size > 0 && size < text.size; i++)
        size -= (text.data[size] & 0xc0) == 0x80;
    return gf_text_head(text, size);
}

static size_t fold_wide(struct gf_bytes *rest, char *to)
{
    int32_t code = gf_next_character(rest);

    if (code < 0) {
        *to = (char)-code;
        return 1;
    }
    code = code == FINAL_SIGMA ? SIGMA : utf8proc_tolower(code);
    return (size_t)utf8proc_encode_char(code, (uint8_t *)to);
}

/* Takes a character off `rest`, and writes it in lower case. Returns the size written. */
static inline size_t fold_next(struct gf_bytes *rest, char *to)
{
    uint8_t byte = (uint8_t)rest->data[0];

    if (byte >= 0x80)
        return fold_wide(rest, to);
    *rest = gf_text_skip(*rest, 1);
    *to = (char)(byte >= 'A' && byte <= 'Z' ? byte + 'a' - 'A' : byte);
    return 1;
}

static bool has_room(size_t size)
{
    return size + CHARACTER_SIZE_MAX <= GF_TERM_SIZE_MAX;
}

struct gf_bytes gf_fold_some(struct gf_bytes *rest, char room[GF_TERM_SIZE_MAX])
{
    size_t size = 0;

    while (rest->size > 0 && has_room(size))
        size += fold_next(rest, room + size);
    return (struct gf_bytes){.data = room, .size = size};
}

struct gf_bytes gf_term_fold(struct gf_bytes text, char room[GF_TERM_SIZE_MAX])
{
    return gf_fold_some(&text, room);
}

/* ---- words and tags ------------------------------------------------------------------------ */

static bool is_space(char byte)
{
    return byte == ' ' || (byte >= '\t' && byte <= '\r');
}

static bool is_letter(char byte)
{
    return (uint8_t)((byte | 0x20) - 'a') < 26 || (uint8_t)(byte - '0') < 10 ||
           (uint8_t)byte >= 0x80 || byte == '_';
}

static bool is_control(char byte)
{
    return (uint8_t)byte < ' ' || byte == 0x7f;
}

bool gf_is_word_separator(char byte)
{
    return !is_letter(byte) && byte != '\\' && (is_space(byte) || !is_control(byte));
}

bool gf_next_word(struct gf_bytes *rest, struct gf_budget *budget, char room[GF_TERM_SIZE_MAX],
                  struct gf_bytes *ret_word)
{
    struct gf_bytes text = *rest;
    bool is_escaped = false;
    size_t size = 0;

    for (size_t count = 0; text.size > 0; count++) {
        char byte = text.data[0];

        if (count % STEP_SIZE == 0 && !gf_budget_step(budget, 1))
            return false;
        if ((is_letter(byte) || (is_escaped && !is_control(byte))) && has_room(size))
            size += fold_next(&text, room + size);
        else if (size > 0 && !is_escaped && gf_is_word_separator(byte))
            break;
        else
            text = gf_text_skip(text, 1);
        is_escaped = byte == '\\' && !is_escaped;
    }
    *rest = text;
    *ret_word = (struct gf_bytes){.data = room, .size = size};
    return size > 0;
}

struct gf_bytes gf_next_tag(struct gf_bytes *rest, char separator, struct gf_budget *budget)
{
    struct gf_bytes text = *rest;
    size_t first = 0, end = 0, at = 0;

    *rest = (struct gf_bytes){0};
    if (separator == 0)
        return text;
    for (; at < text.size && text.data[at] != separator; at++) {
        if (at % STEP_SIZE == 0 && !gf_budget_step(budget, 1))
            return GF_BYTES("");
        if (is_space(text.data[at]))
            continue;
        first = end == 0 ? at : first;
        end = at + 1;
    }
    if (at < text.size)
        *rest = gf_text_skip(text, at + 1);
    return gf_text_skip(gf_text_head(text, end), first);
}

static struct gf_bytes piece_take(struct gf_bytes *rest, bool keeps_case, struct gf_budget *budget,
                                  char room[GF_TERM_SIZE_MAX])
{
    struct gf_bytes piece =
        keeps_case ? gf_characters_head(*rest, GF_TERM_SIZE_MAX) : gf_fold_some(rest, room);

    if (keeps_case && piece.size > 0)
        *rest = gf_text_skip(*rest, piece.size);
    gf_budget_step(budget, 1 + piece.size / STEP_SIZE);
    return piece;
}

/* Writes the digits, and a zero byte. */
static void digest_write(char *to, struct gf_bytes tag, bool keeps_case, struct gf_budget *budget)
{
    char room[GF_TERM_SIZE_MAX];
    SHA2_CTX context;

    SHA256Init(&context);
    while (tag.size > 0 && gf_budget_step(budget, GF_TERM_SIZE_MAX / STEP_SIZE)) {
        struct gf_bytes piece = piece_take(&tag, keeps_case, budget, room);

        SHA256Update(&context, (const uint8_t *)piece.data, piece.size);
    }
    SHA256End(&context, to);
}

struct gf_bytes gf_tag_term(struct gf_bytes tag, bool keeps_case, struct gf_budget *budget,
                            char room[GF_TAG_ROOM_SIZE])
{
    struct gf_bytes rest = tag, head = piece_take(&rest, keeps_case, budget, room);

    if (rest.size == 0)
        return head;
    memmove(room, head.data, head.size);
    digest_write(room + head.size, tag, keeps_case, budget);
    return (struct gf_bytes){.data = room, .size = head.size + GF_TAG_DIGEST_SIZE};
}

/* ---- stems --------------------------------------------------------------------------------- */

static const char *const languages[] = {
    "english", "arabic",  "armenian",   "basque",  "catalan",   "danish",     "dutch",
    "finnish", "french",  "german",     "greek",   "hindi",     "hungarian",  "indonesian",
    "irish",   "italian", "lithuanian", "nepali",  "norwegian", "portuguese", "romanian",
    "russian", "serbian", "spanish",    "swedish", "tamil",     "turkish",    "yiddish",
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

/* Returns no data without memory. */
static struct gf_bytes snowball_run(struct gf_stemmer *stemmer, uint8_t language,
                                    struct gf_bytes word)
{
    const sb_symbol *stem = NULL;

    if (!stemmer->snowball || stemmer->language != language) {
        gf_stemmer_deinit(stemmer);
        stemmer->snowball = sb_stemmer_new(gf_language_name(language), NULL);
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
