/* A script is one block: the struct, then the text. */
#include "shards/execution/script_store/script_text.h"

#include <string.h>

#include "core/alloc.h"

struct gf_script_text *gf_script_text_create(struct gf_bytes text, uint64_t text_hash,
                                             uint32_t flags)
{
    struct gf_script_text *script =
        gf_alloc_aligned(GF_MEMORY_OTHER, sizeof(*script) + text.size, GF_CACHE_LINE);
    char *copy = (char *)(script + 1);

    *script = (struct gf_script_text){
        .program = {.name = {.data = script->sha, .size = GF_SHA_TEXT_SIZE}, .flags = flags},
        .text = {.data = copy, .size = text.size},
        .text_hash = text_hash,
        .references = 1,
    };
    if (text.size > 0)
        memcpy(copy, text.data, text.size);
    gf_lua_sha(text, script->sha);
    return script;
}

void gf_script_text_release(struct gf_script_text *script)
{
    if (script && atomic_fetch_sub_explicit(&script->references, 1, memory_order_acq_rel) == 1)
        gf_free(GF_MEMORY_OTHER, script);
}
