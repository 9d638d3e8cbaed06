/* The option `cache`, which stands for several others. Private to this room.
 *
 * Its size is maxmemory, as if that were given in its place. For the rest it only changes defaults,
 * so an option that is given counts wherever it stands.
 */
#pragma once

struct gf_loader;

/* gf_cache_set_defaults - when all sources are read, and durability has been derived. */
void gf_cache_set_defaults(struct gf_loader *loader);
