/* Copies of any size, in pieces with pauses between them. */
#include "core/pace.h"

#include <string.h>

#define COPY_PIECE 65536u   /* bytes */
#define CHUNK_SIZE 1048576u /* of a chain that many pieces are appended to */

void gf_pace_copy(struct gf_pace *pace, char *to, struct gf_bytes bytes)
{
    while (bytes.size > COPY_PIECE) {
        memcpy(to, bytes.data, COPY_PIECE);
        to += COPY_PIECE;
        bytes.data += COPY_PIECE;
        bytes.size -= COPY_PIECE;
        gf_pace_step(pace, COPY_PIECE / GF_PACE_STEP_SIZE);
    }
    if (bytes.size > 0)
        memcpy(to, bytes.data, bytes.size);
}

void gf_pace_append(struct gf_pace *pace, struct gf_chain *chain, struct gf_bytes bytes)
{
    while (bytes.size > COPY_PIECE) {
        size_t room = (size_t)(chain->end - chain->cursor);

        if (room < COPY_PIECE)
            (void)gf_chain_reserve(chain, bytes.size < CHUNK_SIZE ? bytes.size : CHUNK_SIZE);
        gf_chain_append(chain, (struct gf_bytes){.data = bytes.data, .size = COPY_PIECE});
        bytes.data += COPY_PIECE;
        bytes.size -= COPY_PIECE;
        gf_pace_step(pace, COPY_PIECE / GF_PACE_STEP_SIZE);
    }
    gf_chain_append(chain, bytes);
}
