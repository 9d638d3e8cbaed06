/* Two files, each of which is replaced as a whole. See access_file.h. */
#include "shards/execution/clients/access_file.h"

#include <inttypes.h>

#include "core/hash.h"
#include "core/text.h"
#include "shards/base/settings/rope_diff.h"
#include "shards/base/settings/splice.h"
#include "shards/server.h"
#include "shards/storage/log/small_files.h"

#define WHOLE "access"
#define CHANGES "access-changes"
#define CHANGES_SIZE_MAX 16384u /* about 100 changes, which share one write of at most 1 MB */

static uint64_t digest_of(struct gf_bytes content)
{
    return gf_hash64(content.data, content.size, 0);
}

static int changes_apply(struct gf_bytes changes, struct gf_buf *content)
{
    uint64_t digest, size;

    if (!gf_bytes_parse_u64(gf_text_cut(&changes, ' '), &digest))
        return GF_ECORRUPT;
    if (digest != digest_of(gf_buf_bytes(content)))
        return GF_OK;
    for (; changes.size > 0; changes = gf_text_skip(changes, size)) {
        struct gf_buf next = {0};

        if (!gf_bytes_parse_u64(gf_text_cut(&changes, ' '), &size) || size > changes.size ||
            !gf_splice_apply(gf_text_head(changes, size), gf_buf_bytes(content), &next))
            return GF_ECORRUPT;
        gf_buf_deinit(content);
        *content = next;
    }
    return GF_OK;
}

int gf_access_file_read(struct gf_driver *driver, const char *dir, struct gf_buf *ret_content)
{
    struct gf_buf changes = {0};
    int error = gf_small_file_read(driver, dir, WHOLE, ret_content);

    if (error != GF_OK)
        return error;
    error = gf_small_file_read(driver, dir, CHANGES, &changes);
    if (error != GF_OK)
        return error == GF_ENOENT ? GF_OK : error;
    error = changes_apply(gf_buf_bytes(&changes), ret_content);
    gf_buf_deinit(&changes);
    return error;
}

void gf_access_content_format(const struct gf_access_content *content, struct gf_buf *out)
{
    gf_buf_add(out, gf_buf_bytes(&content->head));
    if (!content->users)
        return;
    gf_rope_copy(content->users, (struct gf_rope_range){.size = content->users->size}, out);
    gf_buf_add(out, GF_BYTES("\0"));
}

void gf_access_content_deinit(struct gf_access_content *content)
{
    gf_buf_deinit(&content->head);
    gf_rope_release(content->users);
    content->users = NULL;
}

/* Returns whether the changes lead to the content now, and are still short enough. */
static bool change_add(struct gf_access_file *file, const struct gf_access_content *content)
{
    struct gf_rope_diff diff = {.before = file->content.users, .after = content->users};

    if (!diff.before || !diff.after || diff.before->size < GF_SPLICE_TEXT_MIN ||
        !gf_bytes_equal(gf_buf_bytes(&file->content.head), gf_buf_bytes(&content->head)))
        return false;
    if (file->changes.size == 0)
        gf_text_format(&file->changes, "%" PRIu64 " ", file->digest);
    gf_rope_diff_write_all(diff, content->head.size, 1, &file->changes);
    return file->changes.size <= CHANGES_SIZE_MAX && file->changes.size < diff.after->size;
}

static int whole_write(struct gf_access_file *file, struct gf_driver *driver, const char *dir)
{
    struct gf_buf text = {0};
    int error;

    gf_access_content_format(&file->content, &text);
    file->digest = digest_of(gf_buf_bytes(&text));
    gf_buf_deinit(&file->changes);
    error = gf_small_file_replace(driver, dir, WHOLE, gf_buf_bytes(&text));
    gf_buf_deinit(&text);
    if (error != GF_OK)
        return error;
    error = gf_small_file_remove(driver, dir, CHANGES);
    return error == GF_ENOENT ? GF_OK : error;
}

int gf_access_file_write(struct gf_access_file *file, struct gf_driver *driver, const char *dir,
                         struct gf_access_content content)
{
    bool is_spliced = change_add(file, &content);
    int error;

    gf_access_content_deinit(&file->content);
    file->content = content;
    if (is_spliced)
        error = gf_small_file_replace(driver, dir, CHANGES, gf_buf_bytes(&file->changes));
    else
        error = whole_write(file, driver, dir);
    if (error != GF_OK)
        gf_access_file_deinit(file);
    return error;
}

void gf_access_file_fold(struct gf_access_file *file, struct gf_driver *driver, const char *dir)
{
    if (file->changes.size > 0 && whole_write(file, driver, dir) != GF_OK)
        gf_access_file_deinit(file);
}

void gf_access_file_deinit(struct gf_access_file *file)
{
    gf_access_content_deinit(&file->content);
    gf_buf_deinit(&file->changes);
}
