/* Files in pieces: both real drivers against the contract in core/driver.h, in a folder of /tmp.
 * Every test runs once per driver. Runs wait for ever: a result that does not end the wait is a
 * test that does not end. */
#include <criterion/criterion.h>
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "core/alloc.h"
#include "core/driver.h"
#include "core/driver_coalesce.h"
#include "core/driver_posix.h"
#include "core/error.h"
#include "support/drivers.h"
#include "support/folder.h"

#define PENDING 12345 /* a result that no operation gives */
#define PATH_SIZE 256
#define BLOCK GF_FILE_BLOCK
#define BIG (5u << 20)
#define PIECES 100 /* more than a queue holds */

struct piece {
    struct gf_file_op op;
    int result;
};

struct names {
    char text[PATH_SIZE]; /* all, each with a space behind it */
};

static struct gf_driver *driver;
static char folder[PATH_SIZE];
static char path[PATH_SIZE];  /* folder/a */
static char other[PATH_SIZE]; /* folder/b */
static uint32_t pending;      /* pieces in flight */

static const struct gf_driver_options options = {.recv_buffer_size = 4096,
                                                 .recv_buffer_count = 8,
                                                 .queue_size = 16, /* small: it does fill */
                                                 .backlog = 1};

static int (*const creates[])(const struct gf_driver_options *, struct gf_driver **) = {
    gf_driver_epoll_create, gf_driver_uring_create};

static bool world_start(int index)
{
    if (creates[index](&options, &driver) == GF_EUNSUPPORTED)
        return false; /* the kernel refuses io_uring: nothing to test */
    strcpy(folder, "/tmp/gofish-driver-file-test-XXXXXX");
    cr_assert_not_null(mkdtemp(folder));
    snprintf(path, sizeof(path), "%.200s/a", folder);
    snprintf(other, sizeof(other), "%.200s/b", folder);
    return true;
}

static void world_stop(void)
{
    cr_assert_eq(pending, 0);
    driver->ops->destroy(driver);
    folder_remove(folder);
}

/* One test per driver: FILE_TEST(name) { ... } */
#define FILE_TEST(name) TEST_ON_DRIVERS(driver_file, name, 120)

static void piece_done(struct gf_op *op, int result)
{
    struct piece *piece = gf_container(op, struct piece, op.op);

    cr_assert_eq(piece->result, PENDING, "done runs once");
    piece->result = result;
    pending--;
}

static void piece_start(struct piece *piece, int handle, bool writes)
{
    piece->op.op.done = piece_done;
    piece->result = PENDING;
    pending++;
    if (writes)
        driver->ops->file_write_at(driver, handle, &piece->op);
    else
        driver->ops->file_read_at(driver, handle, &piece->op);
    cr_assert_eq(piece->result, PENDING, "done never runs inside the start");
}

static void run_until_done(void)
{
    while (pending > 0)
        driver->ops->run(driver, UINT64_MAX);
}

static int write_at(int handle, const char *data, size_t size, uint64_t offset)
{
    struct piece piece = {
        .op = {.data = (char *)data, .size = size, .offset = offset, .sync = true}};

    piece_start(&piece, handle, true);
    run_until_done();
    return piece.result;
}

/* Devices know no sync writes. */
static int device_write(const char *name, char *data, size_t size)
{
    struct piece piece = {.op = {.data = data, .size = size}};
    int handle = driver->ops->file_open(driver, name, GF_FILE_WRITE);

    cr_assert_geq(handle, 0);
    piece_start(&piece, handle, true);
    run_until_done();
    driver->ops->file_close(driver, handle);
    return piece.result;
}

/* Returns how many bytes were read, or an error. */
static int64_t read_at(int handle, char *data, size_t size, uint64_t offset)
{
    struct piece piece = {.op = {.data = data, .size = size, .offset = offset}};

    piece_start(&piece, handle, false);
    run_until_done();
    return piece.result == GF_OK ? (int64_t)piece.op.read : piece.result;
}

static int file_make(const char *name, uint32_t flags)
{
    int handle = driver->ops->file_open(driver, name, flags | GF_FILE_CREATE | GF_FILE_WRITE);

    cr_assert_geq(handle, 0);
    return handle;
}

/* `size` bytes as direct files want them, which are not the same anywhere. */
static char *bytes_make(size_t size, uint32_t seed)
{
    char *data = gf_alloc_aligned(GF_MEMORY_OTHER, size, BLOCK);

    for (size_t i = 0; i < size; i++)
        data[i] = (char)(((i + seed) * 2654435761u) >> 13);
    return data;
}

static void writes_and_reads_back(uint32_t flags, size_t size)
{
    int handle = file_make(path, flags);
    char *written = bytes_make(size, 1);
    char *read = bytes_make(size, 2);
    uint64_t file_size;

    cr_assert_eq(write_at(handle, written, size, BLOCK), GF_OK);
    cr_assert_eq(driver->ops->file_size(driver, handle, &file_size), GF_OK);
    cr_assert_eq(file_size, BLOCK + size);
    driver->ops->file_close(driver, handle);

    handle = driver->ops->file_open(driver, path, flags);
    cr_assert_geq(handle, 0);
    cr_assert_eq(read_at(handle, read, size, BLOCK), size);
    cr_assert_eq(memcmp(read, written, size), 0);
    cr_assert_eq(read_at(handle, read, BLOCK, 0), BLOCK, "what nobody wrote is there, too");
    cr_assert_eq(read[0], 0);
    driver->ops->file_close(driver, handle);
    cr_assert_eq(driver->ops->file_remove(driver, path), GF_OK);
    cr_assert_eq(access(path, F_OK), -1);
    gf_free(GF_MEMORY_OTHER, written);
    gf_free(GF_MEMORY_OTHER, read);
}

FILE_TEST(reads_what_was_written)
{
    writes_and_reads_back(0, BLOCK);
    writes_and_reads_back(0, BIG + 1);
    writes_and_reads_back(GF_FILE_DIRECT, BLOCK);
    writes_and_reads_back(GF_FILE_DIRECT, BIG);
}

/* Each at its own place, and in whatever order they end. */
FILE_TEST(has_many_operations_in_flight)
{
    static struct piece pieces[PIECES];
    int handle = file_make(path, GF_FILE_DIRECT);
    char *written = bytes_make(PIECES * BLOCK, 1);
    char *read = bytes_make(PIECES * BLOCK, 2);

    for (uint32_t i = 0; i < PIECES; i++) {
        uint32_t place = (i * 37 % PIECES) * BLOCK;

        pieces[i].op = (struct gf_file_op){
            .data = written + place, .size = BLOCK, .offset = place, .sync = i % 2 == 0};
        piece_start(&pieces[i], handle, true);
    }
    run_until_done();
    for (uint32_t i = 0; i < PIECES; i++) {
        cr_assert_eq(pieces[i].result, GF_OK);
        pieces[i].op =
            (struct gf_file_op){.data = read + i * BLOCK, .size = BLOCK, .offset = i * BLOCK};
        piece_start(&pieces[i], handle, false);
    }
    run_until_done();
    for (uint32_t i = 0; i < PIECES; i++)
        cr_assert_eq(pieces[i].result, GF_OK);
    cr_assert_eq(memcmp(read, written, PIECES * BLOCK), 0);
    driver->ops->file_close(driver, handle);
    gf_free(GF_MEMORY_OTHER, written);
    gf_free(GF_MEMORY_OTHER, read);
}

/* A file ends anywhere, also within what a disk calls a sector. */
FILE_TEST(reads_less_at_the_end_only)
{
    static const size_t sizes[] = {0, 1, 512, 1024, 5000, 2 * BLOCK};
    static const uint32_t flags[] = {0, GF_FILE_DIRECT};
    char *data = bytes_make(4 * BLOCK, 1);

    for (size_t i = 0; i < GF_COUNT(sizes); i++) {
        int handle = file_make(path, 0);
        size_t size = sizes[i];

        cr_assert_eq(write_at(handle, data, size, 0), GF_OK);
        driver->ops->file_close(driver, handle);
        for (size_t j = 0; j < GF_COUNT(flags); j++) {
            handle = driver->ops->file_open(driver, path, flags[j]);
            cr_assert_eq(read_at(handle, data, 4 * BLOCK, 0), size, "%zu bytes", size);
            cr_assert_eq(read_at(handle, data, BLOCK, BLOCK), size > BLOCK ? size - BLOCK : 0);
            cr_assert_eq(read_at(handle, data, BLOCK, 8 * BLOCK), 0);
            driver->ops->file_close(driver, handle);
        }
        cr_assert_eq(driver->ops->file_remove(driver, path), GF_OK);
    }
    gf_free(GF_MEMORY_OTHER, data);
}

/* The kernel takes less than 2 GiB at once and counts in 32 bits, in which 4 GiB are nothing. */
FILE_TEST(writes_more_than_one_call_takes)
{
    size_t size = (size_t)4 << 30;
    char *nothing = mmap(NULL, size, PROT_READ, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);

    cr_assert_neq(nothing, MAP_FAILED);
    cr_assert_eq(device_write("/dev/null", nothing, size), GF_OK);
    munmap(nothing, size);
}

/* Of the second write the kernel takes the first half, and no more when it is asked again. */
FILE_TEST(says_when_a_write_fails)
{
    struct rlimit limit = {.rlim_cur = 3 * BLOCK, .rlim_max = RLIM_INFINITY};
    char *data = bytes_make(2 * BLOCK, 1);
    int handle = file_make(path, 0);

    cr_assert_eq(device_write("/dev/full", data, BLOCK), GF_ENOSPACE);
    signal(SIGXFSZ, SIG_IGN);
    cr_assert_eq(setrlimit(RLIMIT_FSIZE, &limit), 0);
    cr_assert_eq(write_at(handle, data, 2 * BLOCK, 0), GF_OK);
    cr_assert_eq(write_at(handle, data, 2 * BLOCK, 2 * BLOCK), GF_EIO);
    driver->ops->file_close(driver, handle);

    handle = driver->ops->file_open(driver, path, 0);
    cr_assert_eq(write_at(handle, data, BLOCK, 0), GF_EIO, "it is open for reading");
    driver->ops->file_close(driver, handle);
    handle = driver->ops->file_open(driver, folder, 0);
    cr_assert_eq(read_at(handle, data, BLOCK, 0), GF_EIO, "it is a folder");
    driver->ops->file_close(driver, handle);
    gf_free(GF_MEMORY_OTHER, data);
}

/* Who is told that permission is denied changes the owner, which does not help. */
Test(driver_file, a_read_only_file_system_is_called_so)
{
    cr_expect_str_eq(gf_error_text(gf_posix_error(EROFS)), "the file system is read-only");
}

FILE_TEST(says_why_a_file_cannot_be_opened)
{
    uint32_t create = GF_FILE_CREATE | GF_FILE_WRITE | GF_FILE_DIRECT;

    cr_assert_eq(driver->ops->file_open(driver, path, GF_FILE_WRITE), GF_ENOENT);
    cr_assert_eq(driver->ops->file_open(driver, "/nowhere/at/all", create), GF_ENOENT);
    cr_assert_eq(driver->ops->file_open(driver, "/sys/gofish", create), GF_EACCES);
    driver->ops->file_close(driver, file_make(path, 0));
    cr_assert_eq(driver->ops->file_open(driver, path, create), GF_EEXIST);
    cr_assert_eq(driver->ops->file_remove(driver, other), GF_ENOENT);
    cr_assert_eq(driver->ops->file_rename(driver, other, path), GF_ENOENT);
}

struct removal {
    struct gf_remove_op op;
    int result;
};

static void removal_done(struct gf_op *op, int result)
{
    gf_container(op, struct removal, op.op)->result = result;
}

static int remove_later(const char *what)
{
    struct removal removal = {.op = {.op.done = removal_done, .path = what}, .result = PENDING};

    driver->ops->file_remove_start(driver, &removal.op);
    cr_assert_eq(removal.result, PENDING, "not inside the call");
    while (removal.result == PENDING)
        driver->ops->run(driver, UINT64_MAX);
    return removal.result;
}

FILE_TEST(removes_a_file_while_the_core_goes_on)
{
    struct stat state;

    driver->ops->file_close(driver, file_make(path, 0));
    driver->ops->file_close(driver, file_make(other, 0));
    for (int i = 0; i < 3; i++) {
        cr_assert_eq(remove_later(path), i == 0 ? GF_OK : GF_ENOENT);
        cr_assert_neq(stat(path, &state), 0);
        cr_assert_eq(stat(other, &state), 0);
    }
    cr_assert_eq(remove_later("/nowhere/at/all"), GF_ENOENT);
    cr_assert_neq(remove_later(folder), GF_OK, "it is no file");
    cr_assert_eq(remove_later(other), GF_OK);
}

FILE_TEST(allocates_a_place_on_the_disk)
{
    int handle = file_make(path, GF_FILE_DIRECT);
    struct stat state;
    uint64_t size;

    cr_assert_eq(driver->ops->disk_free(driver, folder, &size), GF_OK);
    cr_assert_gt(size, BIG);
    cr_assert_eq(driver->ops->file_allocate(driver, handle, BIG), GF_OK);
    cr_assert_eq(stat(path, &state), 0);
    cr_assert_geq(state.st_size, BIG);
    cr_assert_geq(state.st_blocks * 512, BIG);
    driver->ops->file_close(driver, handle);
    cr_assert_eq(driver->ops->disk_free(driver, "/nowhere/at/all", &size), GF_ENOENT);
    cr_assert_eq(driver->ops->disk_free(driver, "/proc", &size), GF_OK);
    cr_assert_eq(size, UINT64_MAX, "it has no blocks, which does not mean that it is full");
}

FILE_TEST(renames_over_a_file)
{
    int handle = file_make(path, 0);
    char text[8];

    cr_assert_eq(write_at(handle, "new", 3, 0), GF_OK);
    driver->ops->file_close(driver, handle);
    driver->ops->file_close(driver, file_make(other, 0));
    cr_assert_eq(driver->ops->file_rename(driver, path, other), GF_OK);
    cr_assert_eq(driver->ops->file_open(driver, path, 0), GF_ENOENT);
    handle = driver->ops->file_open(driver, other, 0);
    cr_assert_eq(read_at(handle, text, sizeof(text), 0), 3);
    driver->ops->file_close(driver, handle);
}

static void name_add(void *context, const char *name)
{
    struct names *names = context;
    size_t size = strlen(names->text);

    snprintf(names->text + size, sizeof(names->text) - size, "%s ", name);
}

FILE_TEST(lists_names_in_order)
{
    static const char *const made[] = {"b", "a10", "B", ".hidden", "a9", "a"};
    struct names names = {{0}};

    cr_assert_eq(driver->ops->dir_list(driver, folder, name_add, &names), GF_OK);
    cr_assert_str_empty(names.text);
    for (size_t i = 0; i < GF_COUNT(made); i++) {
        snprintf(path, sizeof(path), "%.200s/%s", folder, made[i]);
        driver->ops->file_close(driver, file_make(path, 0));
    }
    cr_assert_eq(driver->ops->dir_list(driver, folder, name_add, &names), GF_OK);
    cr_assert_str_eq(names.text, ".hidden B a a10 a9 b ");
    cr_assert_eq(driver->ops->dir_list(driver, "/nowhere", name_add, &names), GF_ENOENT);
}

FILE_TEST(makes_a_folder_with_its_parents)
{
    char deep[PATH_SIZE];

    snprintf(deep, sizeof(deep), "%.200s/x//y/z/", folder);
    cr_assert_eq(driver->ops->dir_make(driver, deep), GF_OK);
    cr_assert_eq(access(deep, W_OK | X_OK), 0);
    cr_assert_eq(driver->ops->dir_make(driver, deep), GF_OK, "it is there");
    driver->ops->file_close(driver, file_make(path, 0));
    cr_assert_eq(driver->ops->dir_make(driver, path), GF_EEXIST, "it is a file");
    cr_assert_eq(driver->ops->dir_make(driver, ""), GF_EINVAL);

    cr_assert_eq(chdir(folder), 0);
    cr_assert_eq(driver->ops->dir_make(driver, "near/by"), GF_OK);
    cr_assert_eq(access("near/by", W_OK | X_OK), 0);
}

FILE_TEST(removes_a_folder_that_is_empty)
{
    char deep[PATH_SIZE];
    char file[PATH_SIZE];

    snprintf(deep, sizeof(deep), "%.200s/x/y", folder);
    snprintf(file, sizeof(file), "%.200s/x/y/file", folder);
    cr_assert_eq(driver->ops->dir_make(driver, deep), GF_OK);
    driver->ops->file_close(driver, file_make(file, 0));
    cr_assert_eq(driver->ops->file_remove(driver, deep), GF_EEXIST);
    cr_assert_eq(driver->ops->file_remove(driver, file), GF_OK);
    cr_assert_eq(driver->ops->file_remove(driver, deep), GF_OK);
    cr_assert_eq(driver->ops->file_remove(driver, deep), GF_ENOENT);
}

/* What another process gets, while this one lives. */
static int lock_elsewhere(void)
{
    int status;
    pid_t child = fork();

    if (child == 0)
        _exit(-driver->ops->dir_lock(driver, folder));
    cr_assert_eq(waitpid(child, &status, 0), child);
    cr_assert(WIFEXITED(status));
    return -WEXITSTATUS(status);
}

FILE_TEST(locks_a_folder_for_one_process)
{
    cr_assert_eq(lock_elsewhere(), GF_OK);
    cr_assert_eq(driver->ops->dir_lock(driver, folder), GF_OK, "the other one has ended");
    cr_assert_eq(driver->ops->dir_lock(driver, folder), GF_OK, "it has the lock already");
    cr_assert_eq(lock_elsewhere(), GF_EBUSY);
    cr_assert_eq(driver->ops->dir_lock(driver, "/nowhere/at/all"), GF_ENOENT);
}

/* ---- The wait ---- */

#define SOCKETS 16
#define HOUR_NS 3600000000000ull

struct socket {
    struct gf_recv_op recv;
    int ends[2];
    int result;
    uint32_t received;
};

static void socket_received(struct gf_op *op, int result)
{
    struct socket *socket = gf_container(op, struct socket, recv.op);

    if (result > 0)
        socket->received += (uint32_t)result;
    else
        socket->result = result;
}

/* A driver that waits for several results of its clients does not let the disk's wait with them. */
FILE_TEST(is_not_held_back_with_other_results)
{
    static struct socket sockets[SOCKETS];
    int handle = file_make(path, 0);

    for (uint32_t i = 0; i < SOCKETS; i++) {
        cr_assert_eq(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, sockets[i].ends), 0);
        sockets[i].recv.op.done = socket_received;
        sockets[i].result = PENDING;
        driver->ops->recv_start(driver, sockets[i].ends[0], &sockets[i].recv);
    }
    for (uint32_t run = 1; run <= 3 * GF_COALESCE_RUNS; run++) {
        for (uint32_t i = 0; i < SOCKETS; i++)
            cr_assert_eq(write(sockets[i].ends[1], "x", 1), 1);
        for (uint32_t i = 0; i < SOCKETS; i++)
            while (sockets[i].received < run)
                driver->ops->run(driver, UINT64_MAX);
    }
    driver->coalesce_ns = HOUR_NS;
    cr_assert_eq(write_at(handle, "x", 1, 0), GF_OK);
    driver->coalesce_ns = 0;
    for (uint32_t i = 0; i < SOCKETS; i++) {
        driver->ops->recv_stop(driver, &sockets[i].recv);
        while (sockets[i].result == PENDING)
            driver->ops->run(driver, UINT64_MAX);
        close(sockets[i].ends[0]);
        close(sockets[i].ends[1]);
    }
    driver->ops->file_close(driver, handle);
}
