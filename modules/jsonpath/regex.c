/* The matcher keeps the codes that the text has reached, and reads each character once. */
#include "modules/jsonpath/regex.h"

#include "core/alloc.h"
#include "modules/jsonpath/regex_code.h"

#define CODES_PER_STEP 4

struct gf_regex {
    struct gf_regex_code *codes;
    int32_t *pending; /* codes that are still to be run at this position */
    int32_t *waiting; /* codes for the next position */
    uint32_t pending_count;
    uint32_t waiting_count;
    bool takes_bytes;
    uint64_t work;      /* codes that were run and not yet charged to a budget */
    uint64_t position;  /* counts on from text to text, so `reached` is never cleared */
    uint64_t reached[]; /* for each code, the last position at which it was pending */
};

struct gf_regex *gf_regex_create(const struct gf_regex_code *codes, size_t count, bool takes_bytes)
{
    size_t each = sizeof(uint64_t) + 2 * sizeof(int32_t) + sizeof(*codes);
    struct gf_regex *regex = gf_alloc_zero_try(GF_MEMORY_OTHER, sizeof(*regex) + count * each);

    if (!regex)
        return NULL;
    regex->takes_bytes = takes_bytes;
    regex->pending = (int32_t *)(regex->reached + count);
    regex->waiting = regex->pending + count;
    regex->codes = memcpy(regex->waiting + count, codes, count * sizeof(*codes));
    return regex;
}

void gf_regex_free(struct gf_regex *regex)
{
    gf_free(GF_MEMORY_OTHER, regex);
}

int32_t gf_regex_take(struct gf_bytes *text)
{
    const uint8_t *bytes = (const uint8_t *)text->data;
    utf8proc_ssize_t size = 1;
    int32_t character;

    if (text->size == 0)
        return GF_REGEX_NO_CHARACTER;
    character = bytes[0];
    if (character >= 0x80)
        size = utf8proc_iterate(bytes, (utf8proc_ssize_t)text->size, &character);
    if (size < 1) {
        size = 1;
        character = 0xfffd;
    }
    text->data += size;
    text->size -= (size_t)size;
    return character;
}

static int32_t character_take(const struct gf_regex *regex, struct gf_bytes *text)
{
    if (!regex->takes_bytes || text->size == 0)
        return gf_regex_take(text);
    text->size--;
    return gf_regex_character_of((uint8_t)*text->data++);
}

static bool is_among(int32_t categories, int32_t character)
{
    if ((character >= '\t' && character <= '\r') || character == 0x85)
        return categories & GF_REGEX_CONTROL_SPACES;
    return categories & 1 << utf8proc_category(character);
}

static bool item_has(const struct gf_regex_code *item, int32_t character)
{
    if (item->op == GF_REGEX_CATEGORY)
        return is_among(item->number, character);
    return character >= item->number && character <= item->last;
}

static bool item_accepts(const struct gf_regex_code *item, int32_t character)
{
    bool has = item_has(item, character);

    if (!has && item->ignores_case) {
        int32_t upper = utf8proc_toupper(character);

        has = item_has(item, upper) || item_has(item, utf8proc_tolower(upper)) ||
              (item->op == GF_REGEX_RANGE && item->number == item->last &&
               utf8proc_toupper(item->number) == upper);
    }
    return has != item->is_negated;
}

static bool class_accepts(const struct gf_regex_code *head, int32_t character)
{
    for (int32_t i = 1; i <= head->number; i++)
        if (item_accepts(head + i, character))
            return !head->is_negated;
    return head->is_negated;
}

/* For \b and \B, both ends of any text are edges. */
static bool is_posix_edge(int32_t letter, int32_t before, int32_t behind)
{
    bool was_word = is_among(GF_REGEX_WORDS, before), is_word = is_among(GF_REGEX_WORDS, behind);
    bool is_end = before == GF_REGEX_NO_CHARACTER || behind == GF_REGEX_NO_CHARACTER;

    if (letter == '<' || letter == '>')
        return was_word != is_word && is_word == (letter == '<');
    return (was_word != is_word || is_end) == (letter == 'b');
}

/* Whether a code that takes no character lets the match go on between these two. */
static bool passes(const struct gf_regex_code *code, int32_t before, int32_t behind)
{
    switch (code->op) {
    case GF_REGEX_START:
        return before == GF_REGEX_NO_CHARACTER || before == code->number;
    case GF_REGEX_END:
        return behind == GF_REGEX_NO_CHARACTER || behind == code->number;
    case GF_REGEX_POSIX_EDGE:
        return is_posix_edge(code->number, before, behind);
    case GF_REGEX_WORD_EDGE:
        return (is_among(GF_REGEX_WORDS, before) != is_among(GF_REGEX_WORDS, behind)) !=
               code->is_negated;
    default:
        return code->op == GF_REGEX_FORK;
    }
}

static void reach(struct gf_regex *regex, int32_t at)
{
    if (regex->reached[at] == regex->position)
        return;
    regex->reached[at] = regex->position;
    regex->pending[regex->pending_count++] = at;
}

static void code_run(struct gf_regex *regex, int32_t at, int32_t before, int32_t character)
{
    const struct gf_regex_code *code = &regex->codes[at];

    regex->work++;
    if (code->op < GF_REGEX_CLASS) {
        if (item_accepts(code, character))
            regex->waiting[regex->waiting_count++] = at + 1;
    } else if (code->op == GF_REGEX_CLASS) {
        regex->work += (uint32_t)code->number;
        if (class_accepts(code, character))
            regex->waiting[regex->waiting_count++] = at + 1 + code->number;
    } else {
        if (code->op == GF_REGEX_JUMP || code->op == GF_REGEX_FORK)
            reach(regex, at + code->number);
        if (passes(code, before, character))
            reach(regex, at + 1);
    }
}

/* Runs the waiting codes, and a match that begins here. Returns whether a match ends here. */
static bool position_run(struct gf_regex *regex, int32_t before, int32_t character)
{
    regex->position++;
    reach(regex, 0);
    while (regex->waiting_count > 0)
        reach(regex, regex->waiting[--regex->waiting_count]);
    while (regex->pending_count > 0) {
        int32_t at = regex->pending[--regex->pending_count];

        if (regex->codes[at].op == GF_REGEX_ACCEPT)
            return true;
        code_run(regex, at, before, character);
    }
    return false;
}

bool gf_regex_matches(struct gf_regex *regex, struct gf_bytes text, struct gf_budget *budget)
{
    const struct gf_regex_code *first = regex->codes;
    bool is_anchored = first->op == GF_REGEX_START && first->number == GF_REGEX_NO_CHARACTER;
    int32_t character = GF_REGEX_NO_CHARACTER;

    regex->pending_count = regex->waiting_count = 0;
    do {
        int32_t before = character;
        bool has_matched;

        character = character_take(regex, &text);
        has_matched = position_run(regex, before, character);
        if (!gf_budget_step(budget, regex->work / CODES_PER_STEP))
            return false;
        regex->work %= CODES_PER_STEP;
        if (has_matched)
            return true;
    } while (character != GF_REGEX_NO_CHARACTER && (regex->waiting_count > 0 || !is_anchored));
    return false;
}
