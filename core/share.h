/* A block of data that chains point at, instead of holding a copy.
 *
 * The block has one owner, a stored value, and any number of readers, which are chunks on any core.
 * Only the owner adds readers. While there are some, nobody writes to the block. An owner that has
 * to write, or that ends, leaves the block to its readers, and the last reader frees it.
 *
 * The owner books the block as GF_MEMORY_DATA, and each reader books its bytes as
 * GF_MEMORY_BUFFERS, as it would a copy. So the owner can leave at any moment without asking for
 * memory, and the accounts never say less than is held.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>

struct gf_share;

/* gf_share_create - the caller is the owner of `block`, from gf_alloc(GF_MEMORY_DATA). Returns NULL
 * when there is no memory. */
struct gf_share *gf_share_create(char *block);

/* gf_share_has_readers - called by the owner. After false, the owner may write to the block. */
bool gf_share_has_readers(const struct gf_share *share);

/* gf_share_destroy - the owner keeps the block, which has no readers. */
void gf_share_destroy(struct gf_share *share);

/* gf_share_abandon - the owner gives up the share and the block. */
void gf_share_abandon(struct gf_share *share);

/* gf_share_acquire - one more reader, of the first `size` bytes. Called by the owner. Returns the
 * block. gf_share_release - a reader ends, with the same `size`. Any thread. */
const char *gf_share_acquire(struct gf_share *share, size_t size);
void gf_share_release(struct gf_share *share, size_t size);
