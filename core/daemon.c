/* A process that goes on without a terminal, or is watched. See daemon.h. */
#include "core/daemon.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include "core/log.h"

#define NOTIFY_PATIENCE_S 1 /* a supervisor that does not read must not keep clients waiting */

/* ---- supervisors --------------------------------------------------------------------------- */

/* Sends lines as sd_notify(3) has them. A name with @ in front is no file. Returns 0 or errno. */
static int notify(const char *lines, int flags)
{
    const struct timeval patience = {.tv_sec = NOTIFY_PATIENCE_S};
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    const char *name = getenv("NOTIFY_SOCKET");
    size_t size = name ? strlen(name) : 0;
    int error = 0;
    int file;

    if (size == 0 || size > sizeof(address.sun_path))
        return EDESTADDRREQ;
    memcpy(address.sun_path, name, size);
    if (name[0] == '@')
        address.sun_path[0] = '\0';
    file = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (file < 0)
        return errno;
    (void)setsockopt(file, SOL_SOCKET, SO_SNDTIMEO, &patience, sizeof(patience));
    if (sendto(file, lines, strlen(lines), MSG_NOSIGNAL | flags, (const struct sockaddr *)&address,
               (socklen_t)(offsetof(struct sockaddr_un, sun_path) + size)) < 0)
        error = errno;
    close(file);
    return error;
}

/* Who is there of whom the options want. */
static enum gf_supervisor supervisor_find(enum gf_supervisor wanted)
{
    int error;

    if (wanted == GF_SUPERVISOR_AUTO) {
        if (getenv("UPSTART_JOB"))
            return GF_SUPERVISOR_UPSTART;
        if (!getenv("NOTIFY_SOCKET"))
            return GF_SUPERVISOR_NONE;
        wanted = GF_SUPERVISOR_SYSTEMD;
    }
    if (wanted == GF_SUPERVISOR_UPSTART && !getenv("UPSTART_JOB")) {
        gf_log_line(GF_LOG_WARNING, "supervised: upstart did not start this: no UPSTART_JOB");
        return GF_SUPERVISOR_NONE;
    }
    if (wanted == GF_SUPERVISOR_SYSTEMD && (error = notify("STATUS=Starting\n", 0)) != 0) {
        gf_log_line(GF_LOG_WARNING, "supervised: systemd cannot be told that this runs: %s",
                    getenv("NOTIFY_SOCKET") ? strerror(error) : "no NOTIFY_SOCKET");
        return GF_SUPERVISOR_NONE;
    }
    return wanted;
}

static bool is_supervised(const struct gf_daemon *daemon, enum gf_supervisor supervisor)
{
    return daemon && daemon->supervisor == supervisor;
}

const char *gf_daemon_supervisor(const struct gf_daemon *daemon)
{
    if (is_supervised(daemon, GF_SUPERVISOR_SYSTEMD))
        return "systemd";
    return is_supervised(daemon, GF_SUPERVISOR_UPSTART) ? "upstart" : "no";
}

void gf_daemon_loading(const struct gf_daemon *daemon, const char *how_far)
{
    char lines[256];

    if (!is_supervised(daemon, GF_SUPERVISOR_SYSTEMD))
        return;
    snprintf(lines, sizeof(lines), "EXTEND_TIMEOUT_USEC=60000000\nSTATUS=%s\n", how_far);
    (void)notify(lines, MSG_DONTWAIT); /* the next one may get through */
}

void gf_daemon_serving(const struct gf_daemon *daemon)
{
    int error;

    if (is_supervised(daemon, GF_SUPERVISOR_UPSTART))
        (void)kill(getpid(), SIGSTOP); /* upstart lets it go on */
    if (is_supervised(daemon, GF_SUPERVISOR_SYSTEMD) &&
        (error = notify("READY=1\nSTATUS=Ready to accept connections\n", 0)) != 0)
        gf_log_line(GF_LOG_WARNING, "supervised: systemd cannot be told that this is ready: %s",
                    strerror(error));
}

void gf_daemon_stopping(const struct gf_daemon *daemon)
{
    if (is_supervised(daemon, GF_SUPERVISOR_SYSTEMD))
        (void)notify("STOPPING=1\nSTATUS=Finishing what clients asked\n",
                     0); /* it will see the end */
}

/* ---- the background ------------------------------------------------------------------------ */

/* Ends with the child's status, unless that goes on. */
static void wait_for_child(pid_t child, int pipe)
{
    int status = 0;
    char ready;
    ssize_t size;

    do {
        size = read(pipe, &ready, 1);
    } while (size < 0 && errno == EINTR);
    if (size == 1)
        _exit(EXIT_SUCCESS);
    while (waitpid(child, &status, 0) < 0 && errno == EINTR)
        continue;
    _exit(WIFEXITED(status) ? WEXITSTATUS(status) : EXIT_FAILURE);
}

void gf_daemon_open_streams(void)
{
    int file;

    do {
        file = open("/dev/null", O_RDWR); /* takes the lowest free number */
    } while (file >= 0 && file <= STDERR_FILENO);
    if (file >= 0)
        close(file);
}

void gf_daemon_start(struct gf_daemon *daemon, enum gf_supervisor wanted, bool detach)
{
    int ends[2];
    pid_t child;

    daemon->parent = -1;
    daemon->supervisor = supervisor_find(wanted);
    if (!detach || daemon->supervisor != GF_SUPERVISOR_NONE)
        return;
    if (pipe2(ends, O_CLOEXEC) != 0 || (child = fork()) < 0) {
        fprintf(stderr, "gofish: cannot go to the background: %s\n", strerror(errno));
        exit(EXIT_FAILURE);
    }
    if (child > 0) {
        close(ends[1]);
        wait_for_child(child, ends[0]);
    }
    close(ends[0]);
    setsid();
    daemon->parent = ends[1];
}

void gf_daemon_ready(struct gf_daemon *daemon, int errors)
{
    int nothing;

    if (daemon->parent < 0)
        return;
    (void)!write(daemon->parent, "", 1); /* who waited may have been ended */
    close(daemon->parent);
    daemon->parent = -1;
    nothing = open("/dev/null", O_RDWR | O_CLOEXEC);
    for (int stream = 0; nothing >= 0 && stream <= STDERR_FILENO; stream++)
        dup2(nothing, stream);
    if (errors >= 0)
        dup2(errors, STDERR_FILENO);
    if (nothing > STDERR_FILENO)
        close(nothing);
}
