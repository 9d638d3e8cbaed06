/* A sorted list of stop words. */
#include "modules/index/stop_words.h"

#include <stdlib.h>

#include "core/alloc.h"
#include "modules/index/tokens.h"

static const char *const usual[] = {
    "a",   "an",    "and",  "are",   "as",    "at",   "be",   "but", "by",  "for",  "if",
    "in",  "into",  "is",   "it",    "no",    "not",  "of",   "on",  "or",  "such", "that",
    "the", "their", "then", "there", "these", "they", "this", "to",  "was", "will", "with",
};

static int word_compare(const void *a, const void *b)
{
    return gf_bytes_compare(*(const struct gf_bytes *)a, *(const struct gf_bytes *)b);
}

static uint16_t size_bit(struct gf_bytes word)
{
    return (uint16_t)(1u << (word.size % 16));
}

static struct gf_stop_words *list_create(const struct gf_bytes *words, uint32_t count)
{
    char room[GF_TERM_SIZE_MAX], *text;
    struct gf_stop_words *list;
    size_t size = sizeof(*list) + count * sizeof(*words);

    for (uint32_t i = 0; i < count; i++)
        size += gf_term_fold(words[i], room).size;
    list = gf_alloc_zero_try(GF_MEMORY_OTHER, size);
    if (!list)
        return NULL;
    text = (char *)(list->words + count);
    for (uint32_t i = 0; i < count; i++) {
        struct gf_bytes word = gf_term_fold(words[i], room);

        if (word.size == 0)
            continue;
        list->sizes[(uint8_t)word.data[0]] |= size_bit(word);
        list->words[list->count++] = (struct gf_bytes){memcpy(text, room, word.size), word.size};
        text += word.size;
    }
    qsort(list->words, list->count, sizeof(*words), word_compare);
    return list;
}

struct gf_stop_words *gf_stop_words_create(const struct gf_bytes *words, uint32_t count)
{
    struct gf_bytes views[GF_COUNT(usual)];

    if (words)
        return list_create(words, count);
    for (size_t i = 0; i < GF_COUNT(usual); i++)
        views[i] = gf_bytes_of(usual[i]);
    return list_create(views, GF_COUNT(usual));
}

bool gf_stop_words_has(const struct gf_stop_words *list, struct gf_bytes word)
{
    return word.size > 0 && (list->sizes[(uint8_t)word.data[0]] & size_bit(word)) != 0 &&
           bsearch(&word, list->words, list->count, sizeof(word), word_compare) != NULL;
}
