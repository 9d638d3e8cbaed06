/* client-output-buffer-limit as text. See output_limit.h. */
#include "shards/base/settings/output_limit.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "core/bytes.h"

#define NS_PER_S 1000000000u

static const char *const names[GF_OUTPUT_CLASSES] = {
    [GF_OUTPUT_NORMAL] = "normal",
    [GF_OUTPUT_REPLICA] = "replica",
    [GF_OUTPUT_PUBSUB] = "pubsub",
};

/* The word up to the next space, which may be empty; *text goes behind that space, NULL at the
 * end. */
static struct gf_bytes next_word(const char **text)
{
    /* NOLINTNEXTLINE(clang-analyzer-core.NonNullParamChecker): the words have been counted */
    const char *end = strchrnul(*text, ' ');
    struct gf_bytes word = {.data = *text, .size = (size_t)(end - *text)};

    *text = *end ? end + 1 : NULL;
    return word;
}

static uint32_t words_count(const char *text)
{
    uint32_t count = 0;

    while (text) {
        next_word(&text);
        count++;
    }
    return count;
}

/* One class and its three numbers. Returns what is wrong, or NULL. */
static const char *limit_parse_class(const char **text, struct gf_output_limit *limits)
{
    struct gf_bytes class = next_word(text);
    struct gf_bytes hard = next_word(text);
    struct gf_bytes soft = next_word(text);
    struct gf_bytes soft_s = next_word(text);
    struct gf_output_limit parsed;
    uint64_t seconds;
    uint32_t index = 0;

    if (gf_bytes_is(class, "slave"))
        class = gf_bytes_of(names[GF_OUTPUT_REPLICA]);
    while (index < GF_OUTPUT_CLASSES && !gf_bytes_is(class, names[index]))
        index++;
    if (index == GF_OUTPUT_CLASSES)
        return "Invalid client class specified in buffer limit configuration.";
    if (!gf_bytes_parse_memory(hard, &parsed.hard_size) ||
        !gf_bytes_parse_memory(soft, &parsed.soft_size) || !gf_bytes_parse_u64(soft_s, &seconds) ||
        seconds > INT32_MAX)
        return "Error in hard, soft or soft_seconds setting in buffer limit configuration.";
    parsed.soft_ns = seconds * NS_PER_S;
    limits[index] = parsed;
    return NULL;
}

const char *gf_output_limit_parse(const char *text, struct gf_output_limit *limits)
{
    struct gf_output_limit parsed[GF_OUTPUT_CLASSES];
    const char *why = NULL;

    if (text[0] == '\0')
        return NULL;
    if (words_count(text) % 4 != 0)
        return "Wrong number of arguments in buffer limit configuration.";
    memcpy(parsed, limits, sizeof(parsed));
    while (text && !why)
        why = limit_parse_class(&text, parsed);
    if (!why)
        memcpy(limits, parsed, sizeof(parsed));
    return why;
}

size_t gf_output_limit_format(const struct gf_output_limit *limits, char *text)
{
    size_t size = 0;

    for (uint32_t i = 0; i < GF_OUTPUT_CLASSES; i++)
        size += (size_t)snprintf(text + size, GF_OUTPUT_LIMIT_TEXT_MAX - size,
                                 "%s%s %" PRIu64 " %" PRIu64 " %" PRIu64, i ? " " : "",
                                 i == GF_OUTPUT_REPLICA ? "slave" : names[i], limits[i].hard_size,
                                 limits[i].soft_size, limits[i].soft_ns / NS_PER_S);
    return size;
}
