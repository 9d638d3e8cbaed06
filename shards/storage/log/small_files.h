/* The format number of the small files of a data directory that have no other (docs/formats.md).
 *
 * Format 1 has no mark, so that all releases read it. A file of any later format begins with
 * "gofish-format N" and a line feed, as none of format 1 does.
 */
#pragma once

#include <stddef.h>

struct gf_driver;

/* gf_small_files_check - before any of them is read or written. GF_EUNSUPPORTED: one is of a later
 * format. Other trouble is left to their readers. Blocks. */
int gf_small_files_check(struct gf_driver *driver, const char *dir, char *ret_why, size_t why_size);
