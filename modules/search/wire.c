/* Numbers and byte strings in the encoding that a gf_loader reads. */
#include "modules/search/wire.h"

#include <endian.h>

#define U64_SIZE_MAX 10 /* bytes of LEB128 that 64 bits take */

void gf_search_put_u64(struct gf_search_wire *wire, uint64_t value)
{
    char bytes[U64_SIZE_MAX];
    size_t size = 0;

    for (; value >= 0x80; value >>= 7)
        bytes[size++] = (char)(value | 0x80);
    bytes[size++] = (char)value;
    gf_work_append(wire->work, wire->buf, (struct gf_bytes){bytes, size});
}

void gf_search_put_double(struct gf_search_wire *wire, double value)
{
    uint64_t bits;

    memcpy(&bits, &value, sizeof(bits));
    bits = htole64(bits);
    gf_work_append(wire->work, wire->buf, (struct gf_bytes){(const char *)&bits, sizeof(bits)});
}

void gf_search_put_bytes(struct gf_search_wire *wire, struct gf_bytes bytes)
{
    gf_search_put_u64(wire, bytes.size);
    gf_work_append(wire->work, wire->buf, bytes);
}

struct gf_loader gf_search_loader(struct gf_bytes bytes)
{
    const char *data = bytes.size ? bytes.data : "";

    return (struct gf_loader){.at = data, .end = data + bytes.size};
}

bool gf_search_loaded(struct gf_work *work, const struct gf_loader *loader)
{
    if (!gf_loader_ok(loader) || gf_loader_left(loader) > 0)
        return gf_work_fail(work, "ERR a node sent a malformed part of the query");
    return gf_work_ok(work);
}

struct gf_bytes *gf_search_load_keys(struct gf_work *work, struct gf_loader *question,
                                     uint32_t own_part, uint32_t *count)
{
    struct gf_bytes *keys = NULL;

    while (gf_loader_left(question) > 0 && gf_work_step(work, 1)) {
        uint64_t part = gf_load_u64(question);
        struct gf_bytes key = gf_load_bytes(question);

        if (part != own_part)
            continue;
        keys = gf_work_grow(work, keys, *count, sizeof(*keys));
        if (keys)
            keys[(*count)++] = key;
    }
    gf_search_loaded(work, question);
    return keys;
}
