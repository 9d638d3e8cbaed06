/* The small files of a data directory, which are read and replaced whole. All functions block.
 *
 * Those without a format number of their own have one here (docs/formats.md). Format 1 has no mark,
 * so that all releases read it. A file of any later format begins with "gofish-format N" and a line
 * feed, as none of format 1 does.
 */
#pragma once

#include <stddef.h>

#include "core/text.h"

struct gf_driver;

/* gf_small_files_check - before any of them is read or written. GF_EUNSUPPORTED: one is of a later
 * format. Other trouble is left to their readers. */
int gf_small_files_check(struct gf_driver *driver, const char *dir, char *ret_why, size_t why_size);

/* All three return GF_OK, or the driver's error.
 *
 * gf_small_file_read - appends the file to `content`; with NULL it only tells that there is one.
 *                      `dir` is NULL if `name` is a whole path. */
int gf_small_file_read(struct gf_driver *driver, const char *dir, const char *name,
                       struct gf_buf *content);
int gf_small_file_replace(struct gf_driver *driver, const char *dir, const char *name,
                          struct gf_bytes content);
int gf_small_file_remove(struct gf_driver *driver, const char *dir, const char *name);
