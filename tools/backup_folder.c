/* A store in a folder. Only the owner may read what it makes. See backup_store.h. */
#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/alloc.h"
#include "core/list.h"
#include "tools/backup_file.h"
#include "tools/backup_part.h"
#include "tools/backup_store.h"

struct folder {
    struct backup_store store;
    const char *root;
};

static const char *root_of(struct backup_store *store)
{
    return gf_container(store, struct folder, store)->root;
}

static void folder_make(const char *path)
{
    if (mkdir(path, 0700) == 0)
        backup_file_sync_name(path);
    else if (errno != EEXIST)
        backup_file_fail("make", path);
}

static void folder_put(struct backup_store *store, const char *backup, const char *file,
                       struct gf_bytes content)
{
    char folder[PATH_MAX], draft[PATH_MAX], path[PATH_MAX];
    int fd;

    folder_make(root_of(store));
    folder_make(backup_file_path(folder, "%s/%s", root_of(store), backup));
    backup_file_path(path, "%s/%s", folder, file);
    fd = open(backup_file_path(draft, "%s.new", path), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC,
              0600);
    if (fd < 0)
        backup_file_fail("make", draft);
    backup_file_write(fd, content, draft);
    if (fsync(fd) != 0 || close(fd) != 0)
        backup_file_fail("write", draft);
    backup_file_rename(draft, path);
}

static bool folder_get(struct backup_store *store, const char *backup, const char *file,
                       struct gf_buf *content)
{
    char path[PATH_MAX];
    int fd = open(backup_file_path(path, "%s/%s/%s", root_of(store), backup, file),
                  O_RDONLY | O_CLOEXEC);

    content->size = 0;
    if (fd < 0 && errno == ENOENT)
        return false;
    if (fd < 0)
        backup_file_fail("read", path);
    backup_file_read(fd, content, BACKUP_PART_MAX, path);
    close(fd);
    return true;
}

static void folder_list(struct backup_store *store, const char *backup, struct gf_buf *names)
{
    char path[PATH_MAX];

    if (!backup_file_list(backup_file_path(path, "%s/%s", root_of(store), backup), names) &&
        !*backup)
        backup_file_fail("list", path);
}

static void folder_remove(struct backup_store *store, const char *backup, const char *file)
{
    char folder[PATH_MAX], path[PATH_MAX];

    backup_file_path(folder, "%s/%s", root_of(store), backup);
    if (unlink(backup_file_path(path, "%s/%s", folder, file)) != 0 && errno != ENOENT)
        backup_file_fail("remove", path);
    (void)rmdir(folder); /* fails until the last file is gone */
}

static void folder_close(struct backup_store *store)
{
    gf_free(GF_MEMORY_OTHER, gf_container(store, struct folder, store));
}

struct backup_store *backup_folder_open(const char *path)
{
    struct folder *folder = gf_alloc(GF_MEMORY_OTHER, sizeof(*folder));

    *folder = (struct folder){
        .store = {folder_put, NULL, folder_get, folder_list, folder_remove, folder_close},
        .root = path,
    };
    return &folder->store;
}
