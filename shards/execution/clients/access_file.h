/* Stores the content of the file `access` (access.h). All calls block.
 *
 * While the content is long, its latest changes are in a short second file, `access-changes`. That
 * has the digest of `access` and then splices (settings/splice.h), each behind its size. A space
 * follows each number. It is void if the digest is another: a crash has kept it from being removed.
 */
#pragma once

#include "core/buf.h"

struct gf_driver;

/* Zeroed at first. */
struct gf_access_file {
    struct gf_buf content; /* as it is stored; empty if that is not known */
    struct gf_buf changes;
};

/* gf_access_file_read - gives the content with all changes; or GF_ENOENT, or another error. */
int gf_access_file_read(struct gf_driver *driver, const char *dir, struct gf_buf *ret_content);

/* gf_access_file_write - may_splice: no release that knows only `access` will read it. */
int gf_access_file_write(struct gf_access_file *file, struct gf_driver *driver, const char *dir,
                         struct gf_bytes content, bool may_splice);
void gf_access_file_deinit(struct gf_access_file *file);
