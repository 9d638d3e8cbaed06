/* What both real drivers have in common: files in pieces, and the folders they lie in. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <linux/fs.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "core/assert.h"
#include "core/driver_posix.h"

/* What clients store is for this user only. */
#define FILE_MODE 0600
#define DIR_MODE 0700
#define LOCK_NAME "lock"
#define PIECE_SIZE_MAX (1u << 30) /* of one call: the kernel's counts are 32 bits wide */
#define SECTOR_SIZE 512           /* the smallest that a disk has */

/* ---- Reads and writes ---- */

static void op_begin(struct gf_posix_driver *posix, int handle, struct gf_op *op,
                     enum gf_posix_file_state state)
{
    GF_ASSERT(op->state == 0);
    GF_ASSERT(op->done != NULL);
    op->handle = handle;
    op->state = state;
    gf_posix_handle_at(posix, handle)->file_ops++;
    posix->file_ops++;
}

void gf_posix_file_begin(struct gf_posix_driver *posix, int handle, struct gf_file_op *op,
                         enum gf_posix_file_state state)
{
    op->read = 0;
    op_begin(posix, handle, &op->op, state);
}

void gf_posix_file_end(struct gf_posix_driver *posix, struct gf_op *op)
{
    struct gf_posix_handle *entry = gf_posix_handle_at(posix, op->handle);

    GF_ASSERT(entry->file_ops > 0);
    GF_ASSERT(posix->file_ops > 0);
    entry->file_ops--;
    posix->file_ops--;
    if (op->state == GF_POSIX_FILE_REMOVE || op->state == GF_POSIX_FILE_REMOVED)
        close(op->handle);
}

struct iovec gf_posix_file_left(const struct gf_file_op *op)
{
    size_t size = op->size - op->read;

    return (struct iovec){.iov_base = op->data + op->read,
                          .iov_len = size < PIECE_SIZE_MAX ? size : PIECE_SIZE_MAX};
}

bool gf_posix_file_advance(struct gf_file_op *op, int64_t result, int *ret_result)
{
    bool reads = op->op.state == GF_POSIX_FILE_READ;

    if (result == -EINTR || result == -EAGAIN)
        return false;
    if (result < 0) {
        *ret_result = gf_posix_error((int)-result) == GF_ENOSPACE ? GF_ENOSPACE : GF_EIO;
        return true;
    }
    op->read += (size_t)result;
    GF_ASSERT(op->read <= op->size);
    if (op->read == op->size) {
        *ret_result = GF_OK;
        return true;
    }
    /* Nothing but the end of the file stops a read within a sector, and past the cache some file
     * systems refuse to be asked again from there. */
    if (result > 0 && !(reads && (op->offset + op->read) % SECTOR_SIZE != 0))
        return false;
    *ret_result = reads ? GF_OK : GF_EIO;
    return true;
}

/* ---- Files ---- */

/* The folder that `path` lies in: a descriptor, or an error. */
static int folder_open(const char *path)
{
    char copy[PATH_MAX];
    int folder;

    snprintf(copy, sizeof(copy), "%s", path); /* dirname writes into it */
    folder = open(dirname(copy), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    return folder < 0 ? gf_posix_error(errno) : folder;
}

/* EINVAL: this file system has nothing to sync in a folder. */
static int folder_sync(int folder)
{
    return fsync(folder) == 0 || errno == EINVAL ? GF_OK : GF_EIO;
}

int gf_posix_dir_sync(const char *path)
{
    int folder = folder_open(path);
    int error;

    if (folder < 0)
        return folder;
    error = folder_sync(folder);
    close(folder);
    return error;
}

/* A disk with larger sectors accepts O_DIRECT, and then refuses each read of one block. */
static bool takes_direct_blocks(int handle)
{
#ifdef STATX_DIOALIGN
    struct statx status;

    if (statx(handle, "", AT_EMPTY_PATH, STATX_DIOALIGN, &status) == 0 &&
        (status.stx_mask & STATX_DIOALIGN))
        return status.stx_dio_offset_align <= GF_FILE_BLOCK &&
               status.stx_dio_mem_align <= GF_FILE_BLOCK;
#endif
    (void)handle;
    return true;
}

int gf_posix_file_open(struct gf_driver *driver, const char *path, uint32_t flags)
{
    int mode = flags & GF_FILE_WRITE ? O_RDWR : O_RDONLY;
    int handle;
    int error;

    (void)driver;
    if (flags & GF_FILE_CREATE)
        mode |= O_CREAT | O_EXCL;
    handle = open(path, mode | O_CLOEXEC, FILE_MODE);
    if (handle < 0)
        return gf_posix_error(errno);
    /* Not with the open, which may have made the file when it refuses this. Where it is refused,
     * the file goes through the cache. */
    if ((flags & GF_FILE_DIRECT) && takes_direct_blocks(handle))
        (void)fcntl(handle, F_SETFL, fcntl(handle, F_GETFL) | O_DIRECT);
    if ((flags & GF_FILE_SYNC) && fdatasync(handle) < 0) {
        error = gf_posix_error(errno);
        close(handle);
        return error;
    }
    if (!(flags & GF_FILE_CREATE))
        return handle;
    error = gf_posix_dir_sync(path);
    if (error == GF_OK)
        return handle;
    (void)unlink(path); /* it may be gone with the disk */
    close(handle);
    return error;
}

int gf_posix_file_size(struct gf_driver *driver, int handle, uint64_t *ret_size)
{
    struct stat state;

    (void)driver;
    if (fstat(handle, &state) < 0)
        return gf_posix_error(errno);
    *ret_size = (uint64_t)state.st_size;
    return GF_OK;
}

/* Where the file system has no such call: the library writes a byte into every block, which does
 * not go past the cache. */
static int file_allocate_by_writing(int handle, uint64_t size)
{
    int flags = fcntl(handle, F_GETFL);
    int system_error;

    (void)fcntl(handle, F_SETFL, flags & ~O_DIRECT);
    system_error = posix_fallocate(handle, 0, (off_t)size);
    (void)fcntl(handle, F_SETFL, flags);
    return system_error == 0 ? GF_OK : gf_posix_error(system_error);
}

/* With copy-on-write, an allocated block is reserved for its first write only. btrfs can turn that
 * off for a file that is still empty (chattr +C); other file systems refuse or ignore the flag. */
static void file_overwrite_in_place(int handle)
{
    int flags = 0;

    if (ioctl(handle, FS_IOC_GETFLAGS, &flags) < 0)
        return;
    flags |= FS_NOCOW_FL;
    (void)ioctl(handle, FS_IOC_SETFLAGS, &flags);
}

/* That they have their place survives a power cut from the first sync write on. */
int gf_posix_file_allocate(struct gf_driver *driver, int handle, uint64_t size)
{
    int error;

    (void)driver;
    file_overwrite_in_place(handle);
    do {
        error = fallocate(handle, 0, 0, (off_t)size) == 0 ? 0 : errno;
    } while (error == EINTR);
    if (error == EOPNOTSUPP)
        return file_allocate_by_writing(handle, size);
    return error == 0 ? GF_OK : gf_posix_error(error);
}

void gf_posix_file_close(struct gf_driver *driver, int handle)
{
    GF_ASSERT(gf_posix_handle_at((struct gf_posix_driver *)driver, handle)->file_ops == 0);
    close(handle);
}

static bool dir_is_same(const char *from, const char *to)
{
    const char *from_name = strrchr(from, '/');
    const char *to_name = strrchr(to, '/');

    return from_name && to_name && from_name - from == to_name - to &&
           memcmp(from, to, (size_t)(to_name - to)) == 0;
}

int gf_posix_file_rename(struct gf_driver *driver, const char *from, const char *to)
{
    int error;

    (void)driver;
    if (rename(from, to) < 0)
        return gf_posix_error(errno);
    /* The new name first: two are better than none. */
    error = gf_posix_dir_sync(to);
    return error == GF_OK && !dir_is_same(from, to) ? gf_posix_dir_sync(from) : error;
}

int gf_posix_file_remove(struct gf_driver *driver, const char *path)
{
    (void)driver;
    return remove(path) == 0 ? gf_posix_dir_sync(path) : gf_posix_error(errno);
}

int gf_posix_remove_begin(struct gf_posix_driver *posix, struct gf_remove_op *op)
{
    int folder = folder_open(op->path);

    if (folder < 0)
        return folder;
    op_begin(posix, folder, &op->op, GF_POSIX_FILE_REMOVE);
    return GF_OK;
}

int gf_posix_remove_run(const struct gf_remove_op *op)
{
    return unlink(op->path) == 0 ? folder_sync(op->op.handle) : gf_posix_error(errno);
}

/* ---- Folders ---- */

static int dir_make_one(const char *path)
{
    struct stat state;
    int error;

    if (mkdir(path, DIR_MODE) == 0)
        return gf_posix_dir_sync(path);
    error = gf_posix_error(errno);
    if (stat(path, &state) < 0 || !S_ISDIR(state.st_mode))
        return error;
    /* It may be from a process that was killed before this. Folders that we may not even read are
     * not ours. */
    (void)gf_posix_dir_sync(path);
    return GF_OK;
}

int gf_posix_dir_make(struct gf_driver *driver, const char *path)
{
    char parent[PATH_MAX];
    size_t size = strlen(path);

    (void)driver;
    if (size == 0 || size >= sizeof(parent))
        return GF_EINVAL;
    memcpy(parent, path, size + 1);
    for (char *slash = strchr(parent + 1, '/'); slash; slash = strchr(slash + 1, '/')) {
        int error;

        *slash = '\0';
        error = dir_make_one(parent);
        if (error != GF_OK)
            return error;
        *slash = '/';
    }
    return dir_make_one(path);
}

static int entry_is_name(const struct dirent *entry)
{
    return strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0;
}

static int entry_compare(const struct dirent **a, const struct dirent **b)
{
    return strcmp((*a)->d_name, (*b)->d_name);
}

int gf_posix_dir_list(struct gf_driver *driver, const char *path,
                      void (*each)(void *context, const char *name), void *context)
{
    struct dirent **entries;
    int count = scandir(path, &entries, entry_is_name, entry_compare);

    (void)driver;
    if (count < 0)
        return gf_posix_error(errno);
    for (int i = 0; i < count; i++) {
        each(context, entries[i]->d_name);
        free(entries[i]); /* tidy: allow banned - scandir took it from malloc */
    }
    free(entries); /* tidy: allow banned - scandir took it from malloc */
    return GF_OK;
}

/* A server that restarts within its process asks again. */
static bool has_lock(const struct gf_posix_driver *posix, const char *name)
{
    struct stat held, wanted;

    return posix->lock_pid == getpid() && fstat(posix->lock_fd, &held) == 0 &&
           stat(name, &wanted) == 0 && held.st_dev == wanted.st_dev && held.st_ino == wanted.st_ino;
}

int gf_posix_dir_lock(struct gf_driver *driver, const char *path)
{
    struct gf_posix_driver *posix = (struct gf_posix_driver *)driver;
    char name[PATH_MAX];
    int error;
    int file;

    if ((size_t)snprintf(name, sizeof(name), "%s/" LOCK_NAME, path) >= sizeof(name))
        return GF_EINVAL;
    if (has_lock(posix, name))
        return GF_OK;
    file = open(name, O_RDWR | O_CREAT | O_CLOEXEC, FILE_MODE);
    if (file < 0)
        return gf_posix_error(errno);
    if (flock(file, LOCK_EX | LOCK_NB) < 0) {
        error = errno == EWOULDBLOCK ? GF_EBUSY : gf_posix_error(errno);
        close(file);
        return error;
    }
    /* Also when the file was there: names that a killed process left are on the disk from now on.
     * The descriptor stays open, and with it the lock. */
    error = gf_posix_dir_sync(name);
    if (error != GF_OK) {
        close(file);
        return error;
    }
    posix->lock_fd = file;
    posix->lock_pid = getpid();
    return GF_OK;
}

int gf_posix_disk_free(struct gf_driver *driver, const char *path, uint64_t *ret_size)
{
    struct statvfs state;

    (void)driver;
    if (statvfs(path, &state) < 0)
        return gf_posix_error(errno);
    /* Without any blocks: it does not count them, and has no limit of its own. */
    *ret_size = state.f_blocks > 0 ? (uint64_t)state.f_bavail * state.f_frsize : UINT64_MAX;
    return GF_OK;
}
