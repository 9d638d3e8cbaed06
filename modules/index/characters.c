/* Kinds and normal forms of characters. It wraps utf8proc.
 *
 * A cluster is a character and its marks. It is normalised by itself, in the steps of Unicode's
 * annex 15: decompose, order the marks, compose. So no text needs a copy, or a long step.
 */
#include "modules/index/characters.h"

#include <utf8proc.h>

#include "core/text.h"

#define MARKS_MAX 7u /* further marks make a cluster of their own */
#define CODES_MAX (GF_CLUSTER_SIZE_MAX / GF_CHARACTER_SIZE_MAX)
#define FIRST_MARK 0x300
#define DOT_ABOVE 0x307
#define FINAL_SIGMA 0x3c2
#define SIGMA 0x3c3
#define LETTER_APOSTROPHE 0x2bc
#define TURNED_COMMA 0x2bb
#define ACUTE 0x301
#define LAO_OFFSET 0x80 /* from the like character of Thai */
#define SARA_AA 0xe32
#define SARA_AM 0xe33
#define SARA_E 0xe40
#define NIKHAHIT 0xe4d
#define LAO_HO 0xeab
#define LAO_NO 0xe99
#define LAO_MO 0xea1
#define ORDER_BEFORE_TONES 104
#define ORDER_LAST 255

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
    for (uint32_t i = 1; i < GF_CHARACTER_SIZE_MAX && size > 0 && size < text.size; i++)
        size -= (text.data[size] & 0xc0) == 0x80;
    return gf_text_head(text, size);
}

static size_t character_write(int32_t code, char *to)
{
    if (code >= 0)
        return (size_t)utf8proc_encode_char(code, (uint8_t *)to);
    *to = (char)-code;
    return 1;
}

/* ---- kinds --------------------------------------------------------------------------------- */

/* The letters and symbols that are of another kind than their category says; ascending. */
static const struct range {
    int32_t first, last;
    enum gf_character_kind kind;
} ranges[] = {
    {0xa9, 0xa9, GF_CHARACTER_PUNCTUATION},     /* copyright */
    {0xae, 0xae, GF_CHARACTER_PUNCTUATION},     /* registered */
    {0x2bb, 0x2bc, GF_CHARACTER_PUNCTUATION},   /* apostrophes as letters */
    {0x640, 0x640, GF_CHARACTER_INVISIBLE},     /* the tatweel, which stretches Arabic words */
    {0xe00, 0xeff, GF_CHARACTER_UNSPACED},      /* Thai, Lao */
    {0x1000, 0x109f, GF_CHARACTER_UNSPACED},    /* Burmese */
    {0x1160, 0x11ff, GF_CHARACTER_MARK},        /* the later parts of a Korean syllable */
    {0x1780, 0x17ff, GF_CHARACTER_UNSPACED},    /* Khmer */
    {0x1950, 0x19df, GF_CHARACTER_UNSPACED},    /* Tai Le, New Tai Lue */
    {0x1a20, 0x1aaf, GF_CHARACTER_UNSPACED},    /* Tai Tham */
    {0x1b00, 0x1b7f, GF_CHARACTER_UNSPACED},    /* Balinese */
    {0x2122, 0x2122, GF_CHARACTER_PUNCTUATION}, /* trade mark */
    {0x2e80, 0x312f, GF_CHARACTER_UNSPACED},    /* radicals, kana, Bopomofo */
    {0x31f0, 0x31ff, GF_CHARACTER_UNSPACED},    /* kana */
    {0x3400, 0xa48f, GF_CHARACTER_UNSPACED},    /* Han, Yi */
    {0xa980, 0xa9df, GF_CHARACTER_UNSPACED},    /* Javanese */
    {0xf900, 0xfaff, GF_CHARACTER_UNSPACED},    /* Han */
    {0xfdfa, 0xfdfb, GF_CHARACTER_SYMBOL},      /* Arabic blessings, which follow a name */
    {0xff04, 0xff04, GF_CHARACTER_PUNCTUATION}, /* the wide dollar */
    {0xff66, 0xff9d, GF_CHARACTER_UNSPACED},    /* narrow kana ... */
    {0xff9e, 0xff9f, GF_CHARACTER_MARK},        /* ... and their voicing marks */
    {0x20000, 0x3ffff, GF_CHARACTER_UNSPACED},  /* Han */
};

static enum gf_character_kind kind_by_range(int32_t code, enum gf_character_kind otherwise)
{
    for (const struct range *it = ranges; it < ranges + GF_COUNT(ranges) && it->first <= code; it++)
        if (code <= it->last)
            return it->kind;
    return otherwise;
}

static bool is_within(int32_t number, int32_t first, int32_t last)
{
    return number >= first && number <= last;
}

enum gf_character_kind gf_character_kind(int32_t code)
{
    const utf8proc_property_t *property = utf8proc_get_property(code);
    int32_t category = property->category;

    if (code < 0 || category == UTF8PROC_CATEGORY_ND || category == UTF8PROC_CATEGORY_PC)
        return GF_CHARACTER_LETTER;
    if (is_within(category, UTF8PROC_CATEGORY_ZS, UTF8PROC_CATEGORY_ZP) ||
        is_within(code, '\t', '\r') || code == 0x85 /* next line */ || code == GF_ZERO_WIDTH_SPACE)
        return GF_CHARACTER_BLANK;
    if (property->ignorable || category == UTF8PROC_CATEGORY_CC || category == UTF8PROC_CATEGORY_CF)
        return GF_CHARACTER_INVISIBLE;
    if (code == 0x55b || code == 0x55c || code == 0x55e) /* Armenian has ! and ? inside a word */
        return GF_CHARACTER_INVISIBLE;
    if (is_within(category, UTF8PROC_CATEGORY_MN, UTF8PROC_CATEGORY_ME))
        return GF_CHARACTER_MARK;
    if (category == UTF8PROC_CATEGORY_SO || (category == UTF8PROC_CATEGORY_SC && code != '$'))
        return kind_by_range(code, GF_CHARACTER_SYMBOL);
    if (is_within(category, UTF8PROC_CATEGORY_PD, UTF8PROC_CATEGORY_SK))
        return GF_CHARACTER_PUNCTUATION;
    return kind_by_range(code, GF_CHARACTER_LETTER);
}

/* ---- forms --------------------------------------------------------------------------------- */

static int32_t lower(int32_t code)
{
    return code == FINAL_SIGMA ? SIGMA : utf8proc_tolower(code);
}

size_t gf_character_lower(struct gf_bytes *rest, char to[GF_CHARACTER_SIZE_MAX])
{
    int32_t code = gf_next_character(rest);

    return character_write(code < 0 ? code : lower(code), to);
}

/* Decomposed, with its marks in canonical order. A character gives 18 codes at most, a mark 3. */
struct cluster {
    int32_t codes[CODES_MAX];
    ptrdiff_t count;
    bool is_of_word; /* otherwise only Unicode's own order counts */
};

static int32_t as_thai(int32_t code)
{
    return is_within(code, 0xe80, 0xeff) ? code - LAO_OFFSET : code;
}

static int32_t class_of(int32_t code)
{
    return utf8proc_get_property(code)->combining_class;
}

/* Unicode leaves some vowels of Thai and Lao unordered, but people type a tone on either side. */
static int32_t order_of(int32_t code)
{
    int32_t thai = as_thai(code);

    if (thai == 0xe31 || is_within(thai, 0xe34, 0xe37) || code == 0xebb || thai == NIKHAHIT)
        return ORDER_BEFORE_TONES;
    return thai == SARA_AM ? ORDER_LAST : class_of(code);
}

static void cluster_add(struct cluster *cluster, int32_t code, utf8proc_option_t options)
{
    int32_t (*order)(int32_t code) = cluster->is_of_word ? order_of : class_of;
    int32_t *codes = cluster->codes;
    ptrdiff_t room = CODES_MAX - cluster->count;
    ptrdiff_t count = utf8proc_decompose_char(code, codes + cluster->count, room,
                                              options | UTF8PROC_DECOMPOSE, NULL);

    GF_ASSERT(count >= 0 && count <= room);
    while (count-- > 0) {
        ptrdiff_t at = cluster->count++;
        int32_t added = codes[at];

        for (; at > 0 && order(added) != 0 && order(codes[at - 1]) > order(added); at--)
            codes[at] = codes[at - 1];
        codes[at] = added;
    }
}

/* Two of these letters spell a country, and are shown as its flag. */
static bool is_half_flag(int32_t code)
{
    return is_within(code, 0x1f1e6, 0x1f1ff);
}

/* Thai and Lao have characters that are also typed as two, which look the same. Returns whether
 * the code was the second of these, and is now in the cluster. */
static bool halves_join(struct cluster *cluster, int32_t code)
{
    int32_t *codes = cluster->codes;

    if (cluster->count == 1 && as_thai(code) == SARA_E && codes[0] == code) {
        codes[0]++; /* SARA AE */
        return true;
    }
    if (cluster->count == 1 && codes[0] == LAO_HO && (code == LAO_NO || code == LAO_MO)) {
        cluster_add(cluster, code, 0);
        return true;
    }
    for (ptrdiff_t i = 0; as_thai(code) == SARA_AA && i < cluster->count; i++) {
        if (as_thai(codes[i]) != NIKHAHIT)
            continue;
        memmove(codes + i, codes + i + 1, (size_t)(cluster->count - i - 1) * sizeof(*codes));
        codes[cluster->count - 1] = code + SARA_AM - SARA_AA;
        return true;
    }
    return false;
}

static void marks_take(struct cluster *cluster, struct gf_bytes *rest)
{
    for (uint32_t i = 0; i < MARKS_MAX && rest->size > 0; i++) {
        struct gf_bytes after = *rest;
        int32_t code = gf_next_character(&after);
        bool ends_flag = i == 0 && is_half_flag(code) && is_half_flag(cluster->codes[0]);
        bool ends_syllable = as_thai(code) == SARA_AM && is_within(cluster->codes[0], 0xe00, 0xeff);

        if (code < FIRST_MARK)
            return;
        if (ends_flag || ends_syllable || gf_character_kind(code) == GF_CHARACTER_MARK)
            cluster_add(cluster, code, 0);
        else if (!cluster->is_of_word || !halves_join(cluster, code))
            return;
        *rest = after;
    }
}

/* What was typed, where a word processor has put this character. */
static int32_t as_typed(int32_t code)
{
    if (is_within(code, 0x2010, 0x2015))
        return '-';
    if (is_within(code, 0x2018, 0x201b) || code == LETTER_APOSTROPHE || code == TURNED_COMMA)
        return '\'';
    if (is_within(code, 0x201c, 0x201f))
        return '"';
    return utf8proc_category(code) == UTF8PROC_CATEGORY_ZS ? ' ' : code;
}

/* The vowel signs of Hebrew and Arabic, which most writers leave out. */
static bool is_vowel_point(int32_t code)
{
    return (is_within(code, 0x591, 0x5c7) && order_of(code) != 0) ||
           is_within(code, 0x64b, 0x652) || code == 0x670;
}

/* Dictionaries show the stress of a Cyrillic word. On ge and ka it makes a Macedonian letter. */
static bool is_stress(const struct cluster *cluster, int32_t code)
{
    return code == ACUTE && cluster->count > 0 && is_within(cluster->codes[0], 0x430, 0x45f) &&
           cluster->codes[0] != 0x433 && cluster->codes[0] != 0x43a;
}

/* Letters of Bengali and Malayalam that older keyboards type as consonant, virama and joiner. */
static const int32_t dead_consonants[][3] = {
    {0x9ce, 0x9a4, 0x9cd}, {0xd7a, 0xd23, 0xd4d}, {0xd7b, 0xd28, 0xd4d}, {0xd7c, 0xd30, 0xd4d},
    {0xd7d, 0xd32, 0xd4d}, {0xd7e, 0xd33, 0xd4d}, {0xd7f, 0xd15, 0xd4d},
};

static void word_code_add(struct cluster *cluster, int32_t code)
{
    for (size_t i = 0; i < GF_COUNT(dead_consonants) && dead_consonants[i][0] <= code; i++) {
        if (code == dead_consonants[i][0]) {
            cluster_add(cluster, dead_consonants[i][1], 0);
            code = dead_consonants[i][2];
        }
    }
    if (as_thai(code) == SARA_AM)
        cluster_add(cluster, code, 0);
    else if (!is_vowel_point(code) && !is_stress(cluster, code))
        cluster_add(cluster, as_typed(code), UTF8PROC_COMPAT | UTF8PROC_CASEFOLD | UTF8PROC_IGNORE);
}

static void codes_fold(const struct cluster *from, enum gf_fold fold, struct cluster *to)
{
    for (ptrdiff_t i = 0; i < from->count; i++) {
        int32_t code = from->codes[i];

        if (code == DOT_ABOVE && to->count == 1 && to->codes[0] == 'i')
            continue; /* of the Turkish capital I */
        if (fold == GF_FOLD_TAG)
            cluster_add(to, lower(code), 0);
        else
            word_code_add(to, code);
    }
}

static size_t cluster_write(struct cluster *cluster, char *to)
{
    ptrdiff_t count = cluster->count;
    size_t size = 0;

    if (count > 1)
        count = utf8proc_normalize_utf32(cluster->codes, count, UTF8PROC_COMPOSE | UTF8PROC_STABLE);
    for (ptrdiff_t i = 0; i < count; i++)
        size += character_write(cluster->codes[i], to + size);
    return size;
}

size_t gf_cluster_fold(struct gf_bytes *rest, enum gf_fold fold, char to[GF_CLUSTER_SIZE_MAX])
{
    int32_t code = gf_next_character(rest);
    struct cluster read, folded;

    if (code < 0)
        return character_write(code, to);
    read.count = folded.count = 0;
    read.is_of_word = folded.is_of_word = fold == GF_FOLD_WORD;
    cluster_add(&read, code, 0);
    marks_take(&read, rest);
    if (fold == GF_FOLD_ACCENTS)
        return cluster_write(&read, to);
    codes_fold(&read, fold, &folded);
    return cluster_write(&folded, to);
}
