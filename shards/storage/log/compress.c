/* The only file that uses the LZ4 library. */
#include "shards/storage/log/compress.h"

#include <lz4.h>

#include "core/assert.h"

size_t gf_compress(struct gf_bytes bytes, char *to, size_t room)
{
    GF_ASSERT(bytes.size <= GF_COMPRESS_SIZE_MAX);
    GF_ASSERT(room <= GF_COMPRESS_SIZE_MAX);
    return (size_t)LZ4_compress_default(bytes.data, to, (int)bytes.size, (int)room);
}

bool gf_decompress(struct gf_bytes block, char *to, size_t size)
{
    if (block.size > GF_COMPRESS_SIZE_MAX || size > GF_COMPRESS_SIZE_MAX)
        return false;
    return LZ4_decompress_safe(block.data, to, (int)block.size, (int)size) == (int)size;
}
