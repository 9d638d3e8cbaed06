/* The set of prefixes against a plain list. */
#include "shards/base/partitions/prefix_set.h"

#include <criterion/criterion.h>

#include "core/random.h"

#define WORDS_COUNT 2000
#define WORD_SIZE_MAX 9

static char texts[WORDS_COUNT][WORD_SIZE_MAX];
static struct gf_bytes added[WORDS_COUNT];

static struct gf_bytes word_draw(char *text, uint64_t *seed)
{
    size_t size = 4 + gf_random_next(seed) % (WORD_SIZE_MAX - 3);

    for (size_t i = 0; i < size; i++)
        text[i] = (char)('a' + gf_random_next(seed) % 4);
    return (struct gf_bytes){.data = text, .size = size};
}

static const struct gf_bytes *lowest_overlap(struct gf_bytes word, uint32_t count)
{
    const struct gf_bytes *lowest = NULL;

    for (uint32_t i = 0; i < count; i++) {
        if (gf_prefixes_overlap(added[i], word) &&
            (!lowest || gf_bytes_compare(added[i], *lowest) < 0))
            lowest = &added[i];
    }
    return lowest;
}

/* A missed match is a missed invalidation. */
Test(prefix_set, finds_what_a_list_finds)
{
    struct gf_prefix_set set = {0};
    const struct gf_bytes *prefix = NULL;
    uint32_t walked = 0;
    uint64_t seed = 1;

    for (uint32_t i = 0; i < WORDS_COUNT; i++) {
        struct gf_bytes word = word_draw(texts[i], &seed);
        const struct gf_bytes *expected = lowest_overlap(word, set.count);
        const struct gf_bytes *found = gf_prefix_set_overlap(&set, word);

        cr_assert(expected ? found && gf_bytes_equal(*found, *expected) : !found);
        cr_assert_eq(gf_prefix_set_match(&set, word),
                     found && found->size <= word.size ? found : NULL);
        if (found)
            continue;
        added[set.count] = word;
        gf_prefix_set_add(&set, word, 7);
    }
    while ((prefix = gf_prefix_set_after(&set, prefix)))
        walked++;
    cr_assert_eq(walked, set.count);
    gf_prefix_set_deinit(&set);
}
