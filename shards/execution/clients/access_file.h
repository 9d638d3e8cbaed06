/* Stores the content of the file `access` (access.h). All calls block.
 *
 * While the content is long, its latest changes are in a short second file, `access-changes`. That
 * has the digest of `access` and then splices (settings/splice.h), each behind its size. A space
 * follows each number. It is void if the digest is another: a crash has kept it from being removed.
 */
#pragma once

#include "core/buf.h"

struct gf_driver;
struct gf_rope;

struct gf_access_content {
    struct gf_buf head;    /* all before the value of `user` */
    struct gf_rope *users; /* that value; held. NULL: the head is all */
};

void gf_access_content_format(const struct gf_access_content *content, struct gf_buf *out);
void gf_access_content_deinit(struct gf_access_content *content);

/* Zeroed at first. */
struct gf_access_file {
    struct gf_access_content content; /* as it is stored; zeroed if that is not known */
    uint64_t digest;                  /* of `access` */
    struct gf_buf changes;
};

/* gf_access_file_read - gives the content with all changes; or GF_ENOENT, or another error. */
int gf_access_file_read(struct gf_driver *driver, const char *dir, struct gf_buf *ret_content);

/* gf_access_file_write - takes the content. */
int gf_access_file_write(struct gf_access_file *file, struct gf_driver *driver, const char *dir,
                         struct gf_access_content content);

/* gf_access_file_fold - moves the changes into `access`. If that fails, both files stay. */
void gf_access_file_fold(struct gf_access_file *file, struct gf_driver *driver, const char *dir);
void gf_access_file_deinit(struct gf_access_file *file);
