/* client-output-buffer-limit as text. See output_limit.h. */
#include "shards/base/settings/output_limit.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "core/text.h"

#define NS_PER_S 1000000000u

static const char *const names[GF_OUTPUT_CLASSES] = {
    [GF_OUTPUT_NORMAL] = "normal",
    [GF_OUTPUT_REPLICA] = "replica",
    [GF_OUTPUT_PUBSUB] = "pubsub",
};

/* One class and its three numbers. Returns what is wrong, or NULL. */
static const char *limit_parse_class(struct gf_bytes *rest, struct gf_output_limit *limits)
{
    struct gf_bytes class = gf_text_cut(rest, ' ');
    struct gf_bytes hard = gf_text_cut(rest, ' ');
    struct gf_bytes soft = gf_text_cut(rest, ' ');
    struct gf_bytes soft_s = gf_text_cut(rest, ' ');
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
    struct gf_bytes rest = gf_bytes_of(text);
    size_t words_count = rest.size > 0; /* they may be empty */
    const char *why = NULL;

    for (size_t i = 0; i < rest.size; i++)
        words_count += text[i] == ' ';
    if (words_count % 4 != 0)
        return "Wrong number of arguments in buffer limit configuration.";
    memcpy(parsed, limits, sizeof(parsed));
    while (rest.size > 0 && !why)
        why = limit_parse_class(&rest, parsed);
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
