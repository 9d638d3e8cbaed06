/* What both real drivers have in common: the table of handles, results owed, and sockets. */
#include "core/driver_posix.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <limits.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "core/alloc.h"
#include "core/assert.h"

#define HANDLES_COUNT_FIRST 256
#define KEEPALIVE_S_MAX 32767        /* Linux refuses more */
#define KEEPALIVE_PROBES 3           /* unanswered probes until a connection counts as dead */
#define LINGER_DRAIN_SIZE (1 << 20)  /* bytes of unread input that closing discards */
#define LINGER_DRAIN_PIECE (1 << 14) /* ... at a time */

union address {
    struct sockaddr any;
    struct sockaddr_in v4;
    struct sockaddr_in6 v6;
    struct sockaddr_un file;
};

int gf_posix_error(int system_error)
{
    switch (system_error) {
    case EADDRINUSE:
        return GF_EADDRINUSE;
    case EACCES:
    case EPERM:
        return GF_EACCES;
    case EROFS:
        return GF_EREADONLY;
    case EMFILE:
    case ENFILE:
        return GF_EMFILE;
    case ENOMEM:
    case ENOBUFS:
        return GF_ENOMEM;
    case ECANCELED:
        return GF_ECANCELED;
    case ENOENT:
        return GF_ENOENT;
    case EEXIST:
    case ENOTEMPTY:
        return GF_EEXIST;
    case ENOSPC:
    case EDQUOT:
        return GF_ENOSPACE;
    case EBUSY:
        return GF_EBUSY;
    case EINVAL:
        return GF_EINVAL;
    default:
        return GF_EIO;
    }
}

/* ---- Handles and results ---- */

int gf_posix_init(struct gf_posix_driver *posix, const struct gf_driver_options *options)
{
    *posix = (struct gf_posix_driver){.options = *options, .ring_fd = -1};
    gf_list_init(&posix->ready);
    gf_op_thread_init(&posix->tasks, posix);
    posix->wake_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    if (posix->wake_fd < 0)
        return gf_posix_error(errno);
    posix->handles_count = HANDLES_COUNT_FIRST;
    posix->handles = gf_alloc_zero(GF_MEMORY_OTHER, posix->handles_count * sizeof(*posix->handles));
    return GF_OK;
}

void gf_posix_deinit(struct gf_posix_driver *posix)
{
    if (!posix->handles)
        return;
    GF_ASSERT(gf_list_empty(&posix->ready));
    GF_ASSERT(posix->file_ops == 0);
    gf_op_thread_deinit(&posix->tasks);
    gf_posix_lookups_end(posix);
    close(posix->wake_fd);
    gf_free(GF_MEMORY_OTHER, posix->handles);
    posix->handles = NULL;
}

struct gf_posix_handle *gf_posix_handle_at(struct gf_posix_driver *posix, int handle)
{
    GF_ASSERT(handle >= 0);
    if (GF_UNLIKELY((uint32_t)handle >= posix->handles_count)) {
        uint32_t count = posix->handles_count;
        size_t size;

        while (count <= (uint32_t)handle)
            count *= 2;
        size = count * sizeof(*posix->handles);
        posix->handles = gf_realloc_reserved(GF_MEMORY_OTHER, posix->handles, size);
        GF_ASSERT(posix->handles != NULL); /* bounded by the limit of open files */
        memset(posix->handles + posix->handles_count, 0,
               (count - posix->handles_count) * sizeof(*posix->handles));
        posix->handles_count = count;
    }
    return &posix->handles[handle];
}

void gf_posix_ready(struct gf_posix_driver *posix, struct gf_op *op, int result, bool late)
{
    op->result = result;
    gf_list_push_back(&posix->ready, &op->link);
    posix->ready_at_once = posix->ready_at_once || !late;
}

uint64_t gf_posix_ready_timeout(const struct gf_posix_driver *posix, uint64_t timeout_ns)
{
    if (gf_list_empty(&posix->ready))
        return timeout_ns;
    if (posix->ready_at_once)
        return 0;
    return timeout_ns < GF_SEND_DONE_DELAY_NS ? timeout_ns : GF_SEND_DONE_DELAY_NS;
}

uint32_t gf_posix_ready_run(struct gf_posix_driver *posix)
{
    struct gf_list list;
    struct gf_link *link;
    uint32_t count = 0;

    /* A list of its own: what becomes ready meanwhile is the next run's, so that this one ends. */
    gf_list_init(&list);
    gf_list_splice_back(&list, &posix->ready);
    posix->ready_at_once = false;
    while ((link = gf_list_pop_front(&list))) {
        struct gf_op *op = gf_container(link, struct gf_op, link);

        op->state = 0;
        op->done(op, op->result);
        count++;
    }
    return count;
}

void gf_posix_wake(struct gf_driver *peer)
{
    struct gf_posix_driver *posix = (struct gf_posix_driver *)peer;
    uint64_t one = 1;

    /* EAGAIN: the count is full of wakes already. */
    (void)!write(posix->wake_fd, &one, sizeof(one));
}

/* ---- Sockets ---- */

static int address_parse(const char *host, uint16_t port, union address *ret_address)
{
    union address address = {0};

    if (strcmp(host, "*") == 0)
        host = "0.0.0.0";
    else if (strcmp(host, "::*") == 0)
        host = "::";
    if (inet_pton(AF_INET, host, &address.v4.sin_addr) == 1) {
        address.v4.sin_family = AF_INET;
        address.v4.sin_port = htons(port);
    } else if (inet_pton(AF_INET6, host, &address.v6.sin6_addr) == 1) {
        address.v6.sin6_family = AF_INET6;
        address.v6.sin6_port = htons(port);
    } else {
        return GF_EINVAL;
    }
    *ret_address = address;
    return GF_OK;
}

static socklen_t address_size(const union address *address)
{
    return address->any.sa_family == AF_INET ? sizeof(address->v4) : sizeof(address->v6);
}

static void option_set(int handle, int level, int name, int value)
{
    /* What a socket does not know of these, it does without. */
    (void)setsockopt(handle, level, name, &value, sizeof(value));
}

static void keepalive_set(int handle, uint32_t wanted_s)
{
    int keepalive_s = wanted_s < KEEPALIVE_S_MAX ? (int)wanted_s : KEEPALIVE_S_MAX;
    int interval_s = keepalive_s / KEEPALIVE_PROBES;

    option_set(handle, SOL_SOCKET, SO_KEEPALIVE, keepalive_s > 0);
    if (keepalive_s == 0)
        return;
    option_set(handle, IPPROTO_TCP, TCP_KEEPIDLE, keepalive_s);
    option_set(handle, IPPROTO_TCP, TCP_KEEPINTVL, interval_s > 0 ? interval_s : 1);
    option_set(handle, IPPROTO_TCP, TCP_KEEPCNT, KEEPALIVE_PROBES);
}

/* A listening socket gets them too: on Linux what it accepts inherits them, for no system call. */
static void stream_options_set(const struct gf_posix_driver *posix, int handle)
{
    option_set(handle, IPPROTO_TCP, TCP_NODELAY, 1);
    keepalive_set(handle, posix->options.tcp_keepalive_s);
}

/* A TCP socket for that address. Returns an error, or the handle. */
static int stream_open(const char *host, uint16_t port, union address *ret_address)
{
    int error = address_parse(host, port, ret_address);
    int handle;

    if (error != GF_OK)
        return error;
    handle = socket(ret_address->any.sa_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    return handle < 0 ? gf_posix_error(errno) : handle;
}

void gf_posix_resolve(struct gf_driver *driver, char *host, size_t capacity)
{
    struct addrinfo hints = {.ai_family = AF_INET, .ai_socktype = SOCK_STREAM};
    struct addrinfo *found;
    struct sockaddr_in address;

    (void)driver;
    if (strchr(host, ':') || host[strspn(host, "*.0123456789")] == '\0')
        return;
    if (getaddrinfo(host, NULL, &hints, &found) != 0)
        return;
    memcpy(&address, found->ai_addr, sizeof(address));
    freeaddrinfo(found);
    inet_ntop(AF_INET, &address.sin_addr, host, (socklen_t)capacity);
}

int gf_posix_listen(struct gf_driver *driver, const char *host, uint16_t port,
                    enum gf_listen_mode mode)
{
    struct gf_posix_driver *posix = (struct gf_posix_driver *)driver;
    union address address;
    int handle = stream_open(host, port, &address);
    int error;

    if (handle < 0)
        return handle;
    option_set(handle, SOL_SOCKET, SO_REUSEADDR, 1);
    if (address.any.sa_family == AF_INET6)
        option_set(handle, IPPROTO_IPV6, IPV6_V6ONLY, 1);
    if (mode == GF_LISTEN_SHARED)
        option_set(handle, SOL_SOCKET, SO_REUSEPORT, 1);
    stream_options_set(posix, handle);
    if (bind(handle, &address.any, address_size(&address)) < 0 ||
        (mode != GF_LISTEN_TRIAL && listen(handle, (int)posix->options.backlog) < 0)) {
        error = gf_posix_error(errno);
        /* An address no interface has is malformed from where we stand. */
        if (errno == EADDRNOTAVAIL)
            error = GF_EINVAL;
        close(handle);
        return error;
    }
    return handle;
}

int gf_posix_listen_unix(struct gf_driver *driver, const struct gf_unix_socket *file)
{
    struct gf_posix_driver *posix = (struct gf_posix_driver *)driver;
    const struct group *group = file->group[0] ? getgrnam(file->group) : NULL;
    union address address = {.file = {.sun_family = AF_UNIX}};
    struct stat old;
    int handle;
    int error;

    if (strlen(file->path) >= sizeof(address.file.sun_path) || (file->group[0] && !group))
        return GF_EINVAL;
    memcpy(address.file.sun_path, file->path, strlen(file->path));
    if (lstat(file->path, &old) == 0 &&
        (S_ISSOCK(old.st_mode) || (S_ISREG(old.st_mode) && old.st_size == 0)))
        (void)unlink(file->path); /* if that fails, so does bind */
    handle = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (handle < 0)
        return gf_posix_error(errno);
    /* Nobody can connect before listen, so the permissions hold for the first client, too. */
    if (bind(handle, &address.any, sizeof(address.file)) < 0 ||
        (group && chown(file->path, (uid_t)-1, group->gr_gid) < 0) ||
        (file->mode != 0 && chmod(file->path, file->mode) < 0) ||
        listen(handle, (int)posix->options.backlog) < 0) {
        error = gf_posix_error(errno);
        close(handle);
        return error;
    }
    return handle;
}

void gf_posix_listen_undo(struct gf_driver *driver, int handle)
{
    (void)driver;
    close(handle);
}

void gf_posix_listen_keepalive(struct gf_driver *driver, int handle, uint32_t keepalive_s)
{
    (void)driver;
    keepalive_set(handle, keepalive_s);
}

/* The system always gives out the lowest free handle. */
static bool has_handle_below(const struct gf_posix_driver *posix, uint32_t ceiling)
{
    int lowest;

    if (ceiling == 0)
        return true;
    lowest = fcntl(posix->wake_fd, F_DUPFD_CLOEXEC, 0);
    if (lowest < 0)
        return false;
    close(lowest);
    return (uint32_t)lowest < ceiling;
}

int gf_posix_accept(const struct gf_posix_driver *posix, int listener)
{
    int handle;

    if (!has_handle_below(posix, posix->options.accept_ceiling))
        return -EMFILE;
    handle = accept4(listener, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
    if (handle >= 0)
        return handle;
    return errno == ENFILE || errno == ENOBUFS || errno == ENOMEM ? -EMFILE : -errno;
}

int gf_posix_connect(struct gf_posix_driver *posix, const char *host, uint16_t port)
{
    union address address;
    int handle = GF_EMFILE;
    int error;

    if (has_handle_below(posix, posix->options.connect_ceiling))
        handle = stream_open(host, port, &address);
    if (handle < 0)
        return handle;
    stream_options_set(posix, handle);
    if (connect(handle, &address.any, address_size(&address)) < 0 && errno != EINPROGRESS) {
        error = gf_posix_error(errno);
        close(handle);
        return error;
    }
    return handle; /* one that connected at once is writable at once */
}

int gf_posix_connect_result(int handle)
{
    int system_error = 0;
    socklen_t size = sizeof(system_error);

    if (getsockopt(handle, SOL_SOCKET, SO_ERROR, &system_error, &size) < 0)
        system_error = errno;
    if (system_error == 0)
        return handle;
    close(handle);
    return gf_posix_error(system_error);
}

size_t gf_posix_send_size(const struct gf_send_op *op)
{
    size_t size = 0;

    for (uint32_t i = 0; i < op->parts_count; i++)
        size += op->parts[i].size;
    return size;
}

bool gf_posix_send_advance(struct gf_send_op *op, size_t count)
{
    op->sent += count;
    while (op->parts_count > 0 && op->parts[0].size <= count) {
        count -= op->parts[0].size;
        op->parts++;
        op->parts_count--;
    }
    if (op->parts_count == 0) {
        GF_ASSERT(count == 0);
        return true;
    }
    op->parts[0].data += count;
    op->parts[0].size -= count;
    return false;
}

int gf_posix_send_result(const struct gf_send_op *op)
{
    return op->sent > INT_MAX ? INT_MAX : (int)op->sent;
}

/* Input that is still unread would make close() reset the connection, and the reset would throw
 * away what the peer has not read yet: so it is discarded first. What arrives later still
 * resets. Nothing is written to `nowhere`, but ThreadSanitizer thinks so. */
static void linger_drain(int handle)
{
    char nowhere[LINGER_DRAIN_PIECE];
    ssize_t size = 1;

    shutdown(handle, SHUT_WR);
    for (size_t drained = 0; drained < LINGER_DRAIN_SIZE && size > 0; drained += (size_t)size)
        size = recv(handle, nowhere, sizeof(nowhere), MSG_DONTWAIT | MSG_TRUNC);
}

void gf_posix_close(int handle, bool linger)
{
    struct linger reset = {.l_onoff = 1, .l_linger = 0};

    if (linger)
        linger_drain(handle);
    else
        (void)setsockopt(handle, SOL_SOCKET, SO_LINGER, &reset, sizeof(reset));
    close(handle);
}

static void address_format(const union address *address, struct gf_address *ret_text)
{
    char host[INET6_ADDRSTRLEN] = "";
    char *text = ret_text->text;

    text[0] = '\0';
    if (address->any.sa_family == AF_INET) {
        inet_ntop(AF_INET, &address->v4.sin_addr, host, sizeof(host));
        snprintf(text, GF_ADDRESS_TEXT_MAX, "%s:%u", host, ntohs(address->v4.sin_port));
    } else if (address->any.sa_family == AF_INET6) {
        inet_ntop(AF_INET6, &address->v6.sin6_addr, host, sizeof(host));
        snprintf(text, GF_ADDRESS_TEXT_MAX, "[%s]:%u", host, ntohs(address->v6.sin6_port));
    } else if (address->any.sa_family == AF_UNIX && address->file.sun_path[0]) {
        snprintf(text, GF_ADDRESS_TEXT_MAX, "%.*s:0", GF_ADDRESS_TEXT_MAX - (int)sizeof(":0"),
                 address->file.sun_path);
    }
}

bool gf_posix_hung_up(struct gf_driver *driver, int handle)
{
    struct pollfd peer = {.fd = handle, .events = POLLRDHUP};

    (void)driver;
    return poll(&peer, 1, 0) > 0;
}

void gf_posix_addresses(struct gf_driver *driver, int handle, struct gf_address *ret_local,
                        struct gf_address *ret_peer)
{
    union address local = {0};
    union address peer = {0};
    socklen_t local_size = sizeof(local);
    socklen_t peer_size = sizeof(peer);

    (void)driver;
    if (getsockname(handle, &local.any, &local_size) < 0)
        local.any.sa_family = AF_UNSPEC;
    if (getpeername(handle, &peer.any, &peer_size) < 0)
        peer.any.sa_family = AF_UNSPEC;
    if (peer.any.sa_family == AF_UNIX)
        peer = local; /* such a client has no address of its own */
    address_format(&local, ret_local);
    address_format(&peer, ret_peer);
}
