/* A library is one block: the struct, the functions, then all texts. */
#include "shards/execution/script_store/library.h"

#include <string.h>

#include "core/alloc.h"

static struct gf_bytes text_copy(char **room, struct gf_bytes text)
{
    if (!text.data)
        return text;
    text.data = memcpy(*room, text.data, text.size);
    *room += text.size;
    return text;
}

struct gf_library *gf_library_create(struct gf_bytes name, struct gf_bytes text,
                                     const struct gf_lua_function *functions, uint32_t count)
{
    size_t size = sizeof(struct gf_library) + name.size + text.size;
    struct gf_library *library;
    char *room;

    for (uint32_t i = 0; i < count; i++)
        size += sizeof(struct gf_function) + functions[i].name.size + functions[i].description.size;
    library = gf_alloc_aligned(GF_MEMORY_OTHER, size, GF_CACHE_LINE);
    *library = (struct gf_library){
        .size = size,
        .functions = (struct gf_function *)(library + 1),
        .functions_count = count,
        .references = 1,
    };
    room = (char *)(library->functions + count);
    library->name = text_copy(&room, name);
    for (uint32_t i = 0; i < count; i++) {
        struct gf_function *function = &library->functions[i];

        *function = (struct gf_function){
            .program = {.flags = functions[i].flags, .is_function = true},
            .library = library,
        };
        function->program.name = text_copy(&room, functions[i].name);
        function->description = text_copy(&room, functions[i].description);
    }
    library->text = text_copy(&room, text);
    return library;
}

void gf_library_release(struct gf_library *library)
{
    if (atomic_fetch_sub_explicit(&library->references, 1, memory_order_acq_rel) == 1)
        gf_free(GF_MEMORY_OTHER, library);
}
