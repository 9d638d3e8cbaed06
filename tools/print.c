/* Quoting. */
#include "tools/print.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#define WORD_SIZE_MAX 100 /* of a longer one, so much is shown */

/* Letters behind a backslash, and what they stand for. */
static const char escapes[] = "n\nr\rt\ta\ab\b\\\\\"\"";

static void byte_print(char byte)
{
    for (const char *escape = escapes; *escape; escape += 2) {
        if (byte == escape[1]) {
            printf("\\%c", escape[0]);
            return;
        }
    }
    if (byte >= ' ' && byte < 127)
        putchar(byte);
    else
        printf("\\x%02x", (uint8_t)byte);
}

void print_word(struct gf_bytes word)
{
    size_t size = word.size <= WORD_SIZE_MAX ? word.size : WORD_SIZE_MAX;

    putchar('"');
    for (size_t i = 0; i < size; i++)
        byte_print(word.data[i]);
    putchar('"');
    if (size < word.size)
        printf("... (%zu bytes)", word.size);
}

void print_time(uint64_t time_ms)
{
    time_t seconds = (time_t)(time_ms / 1000);
    char text[64];
    struct tm parts;

    if (gmtime_r(&seconds, &parts) && strftime(text, sizeof(text), "%Y-%m-%d %H:%M:%S", &parts))
        printf("%s.%03u", text, (unsigned)(time_ms % 1000));
    else
        printf("%" PRIu64, time_ms); /* no time of this world */
}
