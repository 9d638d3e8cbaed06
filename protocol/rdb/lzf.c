/* LZF: a byte below 32 is in front of so many bytes, and one more, as they are; any other begins a
 * piece of what was written before: three bits of its size, or seven and a byte more; then thirteen
 * bits that say how far back it is. */
#include "protocol/rdb/lzf.h"

#include <string.h>

#define LITERALS 32 /* a control byte below announces bytes as they are */
#define LONG 7      /* a size this large goes on in the next byte */

/* A piece of what is there, which may reach into what it makes: "ab" from 2 back, 6 long. */
static void repeat(char *to, size_t distance, size_t size)
{
    const char *from = to - distance;

    if (distance >= size) {
        memcpy(to, from, size);
        return;
    }
    for (size_t i = 0; i < size; i++)
        to[i] = from[i];
}

bool gf_rdb_lzf_expand(struct gf_bytes packed, char *text, size_t size, struct gf_pace *pace)
{
    const unsigned char *at = (const unsigned char *)packed.data;
    const unsigned char *end = at + packed.size;
    size_t done = 0;

    while (at < end) {
        size_t control = *at++;
        size_t piece = control + 1;
        size_t distance;

        gf_pace_step(pace, 1);
        if (control < LITERALS) {
            if (piece > (size_t)(end - at) || piece > size - done)
                return false;
            memcpy(text + done, at, piece);
            at += piece;
            done += piece;
            continue;
        }
        piece = control >> 5;
        if (piece == LONG && at < end)
            piece += *at++;
        if (at == end)
            return false;
        piece += 2;
        distance = ((control & 31) << 8 | *at++) + 1;
        if (distance > done || piece > size - done)
            return false;
        repeat(text + done, distance, piece);
        done += piece;
    }
    return done == size;
}
