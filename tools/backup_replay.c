/* The child that restores and starts a backup. See backup_replay.h. */
#include "tools/backup_replay.h"

#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <signal.h>
#include <stdio.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "core/log.h"
#include "core/text.h"
#include "core/thread.h"
#include "shards/base/placement/wire_format.h"
#include "shards/storage/log/archive_format.h"
#include "tools/backup_file.h"
#include "tools/backup_target.h"

#define OPEN_FOLDERS_MAX 8
#define READY " ready on port " /* in the server's log */
#define DATABASES "1024"        /* the most: a backup does not say how many its server had */

/* In front of each record. Zeroes end a backup that is whole. */
struct head {
    uint64_t time_ms;
    uint64_t size;
};

static char folder[PATH_MAX]; /* of the child; atexit passes no argument */

/* ---- the server ------------------------------------------------------------------------------ */

/* Options for the real server must not reach this one: it would call the real peers. */
static void environment_sift(void)
{
    char **kept = environ;

    for (char **it = environ; *it; it++) {
        struct gf_bytes text = gf_bytes_of(*it);

        if (!gf_text_take(&text, "GOFISH_") && !gf_text_take(&text, "NOTIFY_SOCKET="))
            *kept++ = *it;
    }
    *kept = NULL;
}

/* It lies beside this program, or above it in a build. It listens only inside the folder, by a
 * name that is short enough for a socket wherever that is. */
static _Noreturn void server_exec(const struct backup_request *request, uint16_t cores_count)
{
    char own[PATH_MAX] = "", path[PATH_MAX], dir[PATH_MAX], socket[PATH_MAX], cores[PATH_MAX];
    const char *slash =
        readlink("/proc/self/exe", own, sizeof(own) - 1) > 0 ? strrchr(own, '/') : own;

    backup_file_path(path, "%.*s/gofish", (int)(slash - own), own);
    if (access(path, X_OK) != 0)
        backup_file_path(path, "%.*s/../gofish", (int)(slash - own), own);
    backup_file_path(dir, "%s/data", folder);
    backup_file_path(socket, "/proc/self/fd/%d/socket", open(folder, O_PATH));
    backup_file_path(cores, "%u", cores_count);
    environment_sift();
    execlp(access(path, X_OK) == 0 ? path : "gofish", "gofish", "--dir", dir, "--port", "0",
           "--unixsocket", socket, "--cores", cores, "--pin-cores", "no", "--cluster-enabled", "no",
           "--databases", DATABASES, "--durability-segment-size", "1mb",
           request->modules ? "--load-module" : NULL, request->modules, NULL);
    fprintf(stderr, "cannot run gofish (%s); see --without-replay\n", strerror(errno));
    _exit(CLIENT_FAILED);
}

/* Reads its log until it is ready, or has ended. */
static bool server_await(int fd, struct gf_buf *complaints)
{
    FILE *log = fdopen(fd, "r");
    char line[GF_LOG_LINE_MAX + 1];
    bool is_ready = false;

    if (!log)
        backup_file_fail("read", "the server's log");
    while (!is_ready && fgets(line, sizeof(line), log)) {
        if (strstr(line, " notice ") && !strstr(line, " warning "))
            is_ready = strstr(line, READY) != NULL;
        else
            gf_buf_add(complaints, gf_bytes_of(line));
    }
    fclose(log);
    return is_ready;
}

static bool server_try(const struct backup_request *request, uint16_t cores_count, const char *name)
{
    struct gf_buf complaints = {0};
    int ends[2], status = 0;
    pid_t server = pipe2(ends, O_CLOEXEC) == 0 ? fork() : -1;
    bool is_ready;

    if (server < 0)
        backup_file_fail("start", "gofish");
    if (server == 0) {
        prctl(PR_SET_PDEATHSIG, SIGKILL);
        dup2(ends[1], STDOUT_FILENO);
        dup2(ends[1], STDERR_FILENO);
        server_exec(request, cores_count);
    }
    close(ends[1]);
    is_ready = server_await(ends[0], &complaints);
    if (is_ready)
        kill(server, SIGKILL);
    waitpid(server, &status, 0);
    if (!is_ready)
        fprintf(stderr, "%s: a server does not start on it: %s\n%.*s", name,
                WIFSIGNALED(status) ? strsignal(WTERMSIG(status)) : "it exits",
                (int)complaints.size, gf_buf_bytes(&complaints).data);
    gf_buf_deinit(&complaints);
    return is_ready;
}

/* ---- the child ------------------------------------------------------------------------------- */

static int file_remove(const char *path, const struct stat *status, int kind, struct FTW *walk)
{
    (void)status;
    (void)kind;
    (void)walk;
    return remove(path);
}

static void folder_remove(void)
{
    (void)nftw(folder, file_remove, OPEN_FOLDERS_MAX, FTW_DEPTH | FTW_PHYS);
}

/* Returns the backup's number of cores, or 0 if it ends early. */
static uint16_t records_restore(int fd, struct backup_target *target)
{
    struct gf_archive_origin origin = {0};
    struct gf_buf chunk = {0};
    struct head head;
    bool is_whole = false;

    while (recv(fd, &head, sizeof(head), MSG_WAITALL) == sizeof(head)) {
        chunk.size = 0;
        backup_file_read(fd, &chunk, head.size, "the backup");
        is_whole = head.time_ms == 0 && head.size == 0;
        if (is_whole || chunk.size < head.size)
            break;
        backup_target_add(target, (struct backup_record){head.time_ms, gf_buf_bytes(&chunk)});
        if (origin.cores_count == 0 && head.time_ms == 0) {
            struct gf_loader loader = gf_loader_of(gf_text_skip(gf_buf_bytes(&chunk), 1));

            (void)gf_archive_load_origin(&loader, &origin); /* the target has taken it */
        }
    }
    gf_buf_deinit(&chunk);
    return is_whole ? origin.cores_count : 0;
}

/* It outlives an interrupt, which ends its input or its server. */
static _Noreturn void child_run(int fd, const struct backup_request *request, const char *name)
{
    const char *temporary = getenv("TMPDIR");
    struct backup_target target;
    char dir[PATH_MAX];
    uint16_t cores_count;
    bool is_good = false;

    gf_signals_block();
    backup_file_path(folder, "%s/gofish-verify-XXXXXX",
                     temporary && temporary[0] ? temporary : "/tmp");
    if (!mkdtemp(folder))
        client_fail(CLIENT_FAILED, "cannot make %s (%s); set TMPDIR, or see --without-replay",
                    folder, strerror(errno));
    atexit(folder_remove);
    backup_target_open(&target, backup_file_path(dir, "%s/data", folder), false);
    cores_count = records_restore(fd, &target);
    if (cores_count > 0) {
        backup_target_finish(&target);
        is_good = server_try(request, cores_count, name);
    }
    folder_remove();
    _exit(is_good ? EXIT_SUCCESS : CLIENT_FAILED);
}

/* ---- the parent ------------------------------------------------------------------------------ */

void backup_replay_open(struct backup_replay *replay, const struct backup_request *request,
                        const char *name)
{
    int ends[2];

    fflush(NULL);
    replay->child = socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) == 0 ? fork() : -1;
    if (replay->child < 0)
        backup_file_fail("replay", name);
    if (replay->child == 0) {
        close(ends[1]);
        child_run(ends[0], request, name);
    }
    close(ends[0]);
    replay->fd = ends[1];
}

/* If the child has ended, it has said why, and its status tells. */
static void bytes_send(int fd, struct gf_bytes bytes)
{
    while (bytes.size > 0) {
        ssize_t count = send(fd, bytes.data, bytes.size, MSG_NOSIGNAL);

        if (count < 0 && errno != EINTR)
            return;
        bytes = gf_text_skip(bytes, count > 0 ? (size_t)count : 0);
    }
}

void backup_replay_add(const struct backup_replay *replay, struct backup_record record)
{
    const struct head head = {.time_ms = record.time_ms, .size = record.chunk.size};

    bytes_send(replay->fd, (struct gf_bytes){(const char *)&head, sizeof(head)});
    bytes_send(replay->fd, record.chunk);
}

bool backup_replay_finish(const struct backup_replay *replay, bool is_whole)
{
    int status;

    if (is_whole)
        backup_replay_add(replay, (struct backup_record){0});
    close(replay->fd);
    return waitpid(replay->child, &status, 0) == replay->child && status == 0;
}
