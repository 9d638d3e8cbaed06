/* The placeholder is as long as a key's digits, so drawing keys leaves the encoding valid. */
#include "bench/load/mix.h"

#include <string.h>

#include "core/assert.h"

#define PLACEHOLDER "__rand_int__"
#define PLACEHOLDER_SIZE (sizeof PLACEHOLDER - 1)

/* Takes the next word of the command at `*at`. The word is empty at the end of the command. */
static struct gf_bytes word_take(const char **at)
{
    const char *start = *at + strspn(*at, " ");
    size_t size = strcspn(start, " ;");

    *at = start + size;
    return (struct gf_bytes){start, size};
}

/* Counts the words of the command at `*at`, and moves to its end. */
static uint64_t words_count(const char **at)
{
    uint64_t count = 0;

    while (word_take(at).size > 0)
        count++;
    return count;
}

uint32_t gf_mix_count(const char *text)
{
    uint32_t count = 0;

    do {
        if (words_count(&text) == 0 || ++count > GF_MIX_COMMANDS_MAX)
            return 0;
    } while (*text++ == ';');
    return count;
}

static void request_add_header(struct gf_buf *request, const char *kind, uint64_t number)
{
    char digits[GF_I64_TEXT_MAX];

    gf_buf_add_text(request, kind);
    gf_buf_add(request, gf_bytes_of_u64(digits, number));
    gf_buf_add_text(request, "\r\n");
}

void gf_mix_init(struct gf_mix *mix, const char *text)
{
    *mix = (struct gf_mix){.count = gf_mix_count(text)};
    GF_ASSERT(mix->count > 0);
    for (uint32_t i = 0; i < mix->count; i++, text++) {
        struct gf_buf *request = &mix->requests[i];
        const char *at = text;

        request_add_header(request, "*", words_count(&text));
        for (struct gf_bytes word = word_take(&at); word.size > 0; word = word_take(&at)) {
            request_add_header(request, "$", word.size);
            gf_buf_add(request, word);
            gf_buf_add_text(request, "\r\n");
        }
    }
}

void gf_mix_deinit(struct gf_mix *mix)
{
    for (uint32_t i = 0; i < mix->count; i++)
        gf_buf_deinit(&mix->requests[i]);
}

void gf_mix_draw_keys(char *request, size_t size, const struct gf_key_source *keys,
                      struct gf_dice *dice)
{
    const char *end = request + size;
    char *at = request;

    while ((at = memmem(at, (size_t)(end - at), PLACEHOLDER, PLACEHOLDER_SIZE)) != NULL) {
        uint64_t key = gf_key_source_next(keys, dice);

        for (size_t i = PLACEHOLDER_SIZE; i > 0; i--, key /= 10)
            at[i - 1] = (char)('0' + key % 10);
        at += PLACEHOLDER_SIZE;
    }
}
