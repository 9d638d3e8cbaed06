/* SHA-1, from libmd. */
#include "modules/lua/sha.h"

#include <sha1.h>

#define PIECE_SIZE 4096

_Static_assert(GF_SHA_TEXT_SIZE == SHA1_DIGEST_STRING_LENGTH - 1, "the text without its zero");

void gf_lua_sha_paced(struct gf_pace *pace, struct gf_bytes bytes, char ret_text[GF_SHA_TEXT_SIZE])
{
    char text[SHA1_DIGEST_STRING_LENGTH];
    SHA1_CTX context;

    SHA1Init(&context);
    for (size_t done = 0; done < bytes.size; done += PIECE_SIZE) {
        size_t size = bytes.size - done < PIECE_SIZE ? bytes.size - done : PIECE_SIZE;

        SHA1Update(&context, (const uint8_t *)bytes.data + done, size);
        gf_pace_step(pace, (uint32_t)(size / SHA1_BLOCK_LENGTH));
    }
    memcpy(ret_text, SHA1End(&context, text), GF_SHA_TEXT_SIZE);
}

void gf_lua_sha(struct gf_bytes bytes, char ret_text[GF_SHA_TEXT_SIZE])
{
    gf_lua_sha_paced(NULL, bytes, ret_text);
}
