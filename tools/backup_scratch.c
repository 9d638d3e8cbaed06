/* Starts and ends the tool's own server. See backup_scratch.h. */
#include "tools/backup_scratch.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "core/driver_ask.h"
#include "core/log.h"
#include "core/program.h"
#include "core/text.h"
#include "core/thread.h"
#include "shards/storage/log/partial.h"
#include "tools/backup_file.h"

#define READY " ready on port " /* in the server's log */
#define DATABASES "1024"        /* the most: a backup does not say how many its server had */
#define SWEEPS_MAX 5

static char folder[PATH_MAX]; /* atexit passes no argument */

static const char *const advice[] = {
    [BACKUP_SCRATCH_VERIFY] = "; see --without-replay",
    [BACKUP_SCRATCH_READ] = "",
};

/* ---- the folder ------------------------------------------------------------------------------ */

static void folder_remove(void)
{
    backup_file_remove_all(folder);
}

/* A process that waits for the tool's end. The server dies with the tool, but may make one more
 * file meanwhile. */
static void sweeper_start(void)
{
    int ends[2];
    pid_t sweeper = pipe2(ends, O_CLOEXEC) == 0 ? fork() : -1;
    char byte;

    if (sweeper < 0)
        backup_file_fail("watch", folder);
    close(ends[sweeper == 0]);
    if (sweeper > 0)
        return;
    gf_signals_block();
    dup2(ends[0], STDIN_FILENO);
    closefrom(STDOUT_FILENO);
    while (read(STDIN_FILENO, &byte, 1) < 0 && errno == EINTR)
        continue;
    folder_remove();
    for (int i = 0; i < SWEEPS_MAX && access(folder, F_OK) == 0; i++) {
        sleep(1);
        folder_remove();
    }
    _exit(EXIT_SUCCESS);
}

void backup_scratch_open(struct backup_scratch *scratch, const struct backup_request *request,
                         const char *name, enum backup_scratch_use use)
{
    const char *temporary = getenv("TMPDIR");

    *scratch =
        (struct backup_scratch){.request = request, .name = name, .use = use, .folder = folder};
    backup_file_path(folder, "%s/gofish-%s-XXXXXX", temporary && temporary[0] ? temporary : "/tmp",
                     use == BACKUP_SCRATCH_VERIFY ? "verify" : "restore");
    if (!mkdtemp(folder))
        client_fail(CLIENT_FAILED, "cannot make %s (%s); set TMPDIR%s", folder, strerror(errno),
                    advice[use]);
    atexit(folder_remove);
    if (use == BACKUP_SCRATCH_READ) /* verify has a process of its own for that */
        sweeper_start();
    backup_file_path(scratch->dir, "%s/data", folder);
    backup_file_path(scratch->socket, "/proc/self/fd/%d/socket", open(folder, O_PATH));
}

void backup_scratch_close(struct backup_scratch *scratch)
{
    backup_scratch_stop(scratch);
    folder_remove();
}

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

/* It lies beside this program, or above it in a build. */
static _Noreturn void server_exec(const struct backup_scratch *scratch, uint16_t cores_count)
{
    const char *modules = scratch->request->modules;
    char own[PATH_MAX], path[PATH_MAX], cores[PATH_MAX];
    const char *slash = strrchr(gf_program_path(own, sizeof(own)), '/');

    if (!slash)
        slash = own;
    backup_file_path(path, "%.*s/gofish", (int)(slash - own), own);
    if (access(path, X_OK) != 0)
        backup_file_path(path, "%.*s/../gofish", (int)(slash - own), own);
    backup_file_path(cores, "%u", cores_count);
    environment_sift();
    execlp(access(path, X_OK) == 0 ? path : "gofish", "gofish", "--dir", scratch->dir, "--port",
           "0", "--unixsocket", scratch->socket, "--cores", cores, "--pin-cores", "no",
           "--cluster-enabled", "no", "--databases", DATABASES, "--durability-segment-size", "1mb",
           "--acl-rescue", scratch->use == BACKUP_SCRATCH_READ ? "yes" : "no",
           "--client-output-buffer-limit", "normal 0 0 0", modules ? "--load-module" : NULL,
           modules, NULL);
    fprintf(stderr, "cannot run gofish (%s)%s\n", strerror(errno), advice[scratch->use]);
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
        else if (!strstr(line, " acl-rescue: "))
            gf_buf_add(complaints, gf_bytes_of(line));
    }
    fclose(log);
    return is_ready;
}

bool backup_scratch_start(struct backup_scratch *scratch, uint16_t cores_count)
{
    struct gf_buf complaints = {0};
    int ends[2], status = 0;
    pid_t server = pipe2(ends, O_CLOEXEC) == 0 ? fork() : -1;

    GF_ASSERT(scratch->server == 0);
    if (server < 0)
        backup_file_fail("start", "gofish");
    if (server == 0) {
        prctl(PR_SET_PDEATHSIG, SIGKILL);
        dup2(ends[1], STDOUT_FILENO);
        dup2(ends[1], STDERR_FILENO);
        server_exec(scratch, cores_count);
    }
    close(ends[1]);
    if (server_await(ends[0], &complaints)) {
        scratch->server = server;
    } else {
        waitpid(server, &status, 0);
        fprintf(stderr, "%s: a server does not start on it: %s\n%.*s", scratch->name,
                WIFSIGNALED(status) ? strsignal(WTERMSIG(status)) : "it exits",
                (int)complaints.size, gf_buf_bytes(&complaints).data);
    }
    gf_buf_deinit(&complaints);
    return scratch->server != 0;
}

/* HEALTH needs none of the backup's passwords. It may still say that indexes are being built. */
bool backup_scratch_is_whole(const struct backup_scratch *scratch)
{
    char line[GF_ASK_LINE_MAX];
    const char *failure = gf_driver_ask(scratch->socket, 0, "HEALTH\r\n", line);

    if (failure)
        client_fail(CLIENT_FAILED, "the tool's own server does not answer: %s", failure);
    if (scratch->request->accepts_partial || !strstr(line, GF_PARTIAL_TEXT))
        return true;
    fprintf(stderr,
            "%s: the data is not whole: it was taken during an unfinished restore. "
            "Choose another backup, or give --accept-partial\n",
            scratch->name);
    return false;
}

void backup_scratch_stop(struct backup_scratch *scratch)
{
    if (scratch->server != 0) {
        kill(scratch->server, SIGKILL);
        waitpid(scratch->server, NULL, 0);
        unlink(scratch->socket);
    }
    scratch->server = 0;
    backup_file_remove_all(scratch->dir);
}
