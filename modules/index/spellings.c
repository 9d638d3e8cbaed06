/* Blurred forms, Vietnamese tones, and the parts of Korean words. See spellings.h. */
#include "modules/index/spellings.h"

#include <utf8proc.h>

#include "core/text.h"

#define BLURRED_PER_STEP 8u
#define SYLLABLE_SIZE_MAX 6u /* Vietnamese: two consonants and an ending */
#define HEAD_PIECES_MAX 32u
#define INNER_PIECES_MAX 6u

/* ---- blurring ------------------------------------------------------------------------------ */

/* Ascending. Stemmers need these differences, which is why folding keeps them. */
static const struct blur {
    int32_t first, last;
    int32_t to; /* of `first` */
} blurs[] = {
    {0x131, 0x131, 'i'},   /* the Turkish dotless i, whose capital is I */
    {0x219, 0x219, 0x15f}, /* the Romanian comma, or a cedilla: s */
    {0x21b, 0x21b, 0x163}, /* t */
    {0x390, 0x390, 0x3ca}, /* the Greek accent, which capitals lack: iota with two dots */
    {0x3ac, 0x3ac, 0x3b1}, /* alpha */
    {0x3ad, 0x3ad, 0x3b5}, /* epsilon */
    {0x3ae, 0x3ae, 0x3b7}, /* eta */
    {0x3af, 0x3af, 0x3b9}, /* iota */
    {0x3b0, 0x3b0, 0x3cb}, /* upsilon with two dots */
    {0x3cc, 0x3cc, 0x3bf}, /* omicron */
    {0x3cd, 0x3cd, 0x3c5}, /* upsilon */
    {0x3ce, 0x3ce, 0x3c9}, /* omega */
    {0x451, 0x451, 0x435}, /* the Russian yo */
    {0x622, 0x622, 0x627}, /* the Arabic alef: with madda */
    {0x623, 0x623, 0x627}, /* with hamza above */
    {0x625, 0x625, 0x627}, /* with hamza below */
    {0x629, 0x629, 0x647}, /* teh marbuta, or heh */
    {0x649, 0x649, 0x64a}, /* yeh without its dots */
    {0x660, 0x669, '0'},   /* Arabic digits */
    {0x671, 0x671, 0x627}, /* alef wasla */
    {0x6a9, 0x6a9, 0x643}, /* the Persian kaf */
    {0x6cc, 0x6cc, 0x64a}, /* the Persian yeh */
    {0x6f0, 0x6f9, '0'},   /* digits: Persian */
    {0x966, 0x96f, '0'},   /* Devanagari */
    {0x9e6, 0x9ef, '0'},   /* Bengali */
    {0xae6, 0xaef, '0'},   /* Gujarati */
    {0xce6, 0xcef, '0'},   /* Kannada */
    {0xe50, 0xe59, '0'},   /* Thai */
    {0xed0, 0xed9, '0'},   /* Lao */
    {0xf20, 0xf29, '0'},   /* Tibetan */
    {0x1040, 0x1049, '0'}, /* Burmese */
    {0x17e0, 0x17e9, '0'}, /* Khmer */
};

static int32_t blurred(int32_t code)
{
    for (const struct blur *it = blurs; it < blurs + GF_COUNT(blurs) && it->first <= code; it++)
        if (code <= it->last)
            return it->to + code - it->first;
    return code;
}

struct gf_bytes gf_term_blur(struct gf_bytes term, char *room)
{
    size_t size = 0;

    for (struct gf_bytes rest = term; rest.size > 0;) {
        char byte = rest.data[0];
        int32_t code = gf_next_character(&rest);

        if (code < 0x80)
            room[size++] = byte;
        else
            size += (size_t)utf8proc_encode_char(blurred(code), (uint8_t *)room + size);
    }
    GF_ASSERT(size <= term.size);
    return (struct gf_bytes){room, size};
}

struct gf_bytes gf_term_fold_blurred(struct gf_bytes text, char room[GF_TERM_SIZE_MAX])
{
    return gf_term_blur(gf_term_fold(text, room), room);
}

/* ---- tones --------------------------------------------------------------------------------- */

/* Vietnamese has two conventions for the place of the tone in these endings. */
static const char *const endings[][2] = {
    {"òa", "oà"}, {"óa", "oá"}, {"ỏa", "oả"}, {"õa", "oã"}, {"ọa", "oạ"},
    {"òe", "oè"}, {"óe", "oé"}, {"ỏe", "oẻ"}, {"õe", "oẽ"}, {"ọe", "oẹ"},
    {"ùy", "uỳ"}, {"úy", "uý"}, {"ủy", "uỷ"}, {"ũy", "uỹ"}, {"ụy", "uỵ"},
};

static void tones_visit(struct gf_bytes word, gf_spelling_visit *visit, void *context)
{
    char room[2 * SYLLABLE_SIZE_MAX];

    if (word.size > SYLLABLE_SIZE_MAX || !gf_text_has_any(word, GF_BYTES("aeouy")))
        return;
    for (size_t i = 0; i < 2 * GF_COUNT(endings); i++) {
        struct gf_bytes own = gf_bytes_of(endings[i / 2][i % 2]);
        size_t size = word.size > own.size ? word.size - own.size : 0;
        struct gf_bytes other;

        if (!gf_bytes_equal(gf_text_skip(word, size), own))
            continue;
        other = gf_bytes_of(endings[i / 2][1 - i % 2]);
        memcpy(room, word.data, size);
        memcpy(room + size, other.data, other.size);
        visit(context, (struct gf_bytes){room, size + other.size});
    }
}

/* ---- parts --------------------------------------------------------------------------------- */

static bool syllable_take(struct gf_bytes *rest)
{
    int32_t code = gf_next_character(rest);

    return code >= 0xac00 && code <= 0xd7a3;
}

/* A piece is a Korean syllable, or all up to the next one. Returns whether it is a syllable. */
static bool piece_take(struct gf_bytes *rest)
{
    if (syllable_take(rest))
        return true;
    for (struct gf_bytes after = *rest; after.size > 0 && !syllable_take(&after);)
        *rest = after;
    return false;
}

/* A lone syllable behind another is left out: it is mostly a particle or an ending. */
static void parts_visit(struct gf_bytes word, struct gf_budget *budget, gf_spelling_visit *visit,
                        void *context)
{
    uint32_t count_max = HEAD_PIECES_MAX;
    bool follows_syllable = false;

    for (struct gf_bytes from = word; from.size > 0; count_max = INNER_PIECES_MAX) {
        struct gf_bytes rest = from;

        for (uint32_t count = 1; count <= count_max && rest.size > 0; count++) {
            bool is_lone = piece_take(&rest) && count == 1 && follows_syllable;
            struct gf_bytes part = gf_text_head(from, from.size - rest.size);

            if (part.size == word.size && count == 1)
                return;
            if (!gf_budget_step(budget, 1 + part.size / BLURRED_PER_STEP))
                return;
            if (!is_lone && part.size < word.size)
                visit(context, part);
        }
        follows_syllable = piece_take(&from);
    }
}

void gf_spellings_visit(struct gf_bytes word, struct gf_budget *budget, gf_spelling_visit *visit,
                        void *context)
{
    char room[GF_TERM_SIZE_MAX];
    struct gf_bytes term;
    uint8_t bits = 0;

    GF_ASSERT(word.size <= sizeof(room));
    for (size_t i = 0; i < word.size; i++)
        bits |= (uint8_t)word.data[i];
    if (bits < 0x80 || !gf_budget_step(budget, word.size / BLURRED_PER_STEP))
        return;
    term = gf_term_blur(word, room);
    if (!gf_bytes_equal(term, word))
        visit(context, term);
    tones_visit(term, visit, context);
    parts_visit(term, budget, visit, context);
}
