/* See driver_ask.h. */
#include "core/driver_ask.h"

#include <errno.h>
#include <netdb.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <sys/un.h>
#include <unistd.h>

#define TIMEOUT_S 10

static const char *last_failure(void)
{
    return strerror(errno == EAGAIN || errno == EINPROGRESS ? ETIMEDOUT : errno);
}

static const char *line_read(int fd, char ret_line[GF_ASK_LINE_MAX])
{
    size_t size = 0;

    do {
        ssize_t received = recv(fd, ret_line + size, GF_ASK_LINE_MAX - 1 - size, 0);

        if (received <= 0)
            return received < 0 ? last_failure() : "the connection was closed";
        size += (size_t)received;
        ret_line[size] = '\0';
    } while (size < GF_ASK_LINE_MAX - 1 && !strchr(ret_line, '\n'));
    ret_line[strcspn(ret_line, "\r\n")] = '\0';
    return NULL;
}

static const char *ask_at(const struct sockaddr *address, socklen_t address_size,
                          const char *request, char ret_line[GF_ASK_LINE_MAX])
{
    const struct timeval timeout = {.tv_sec = TIMEOUT_S};
    int fd = socket(address->sa_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    const char *failure;
    bool is_sent;

    if (fd < 0)
        return last_failure();
    is_sent = setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof(timeout)) == 0 &&
              setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof(timeout)) == 0 &&
              connect(fd, address, address_size) == 0 &&
              send(fd, request, strlen(request), MSG_NOSIGNAL) >= 0;
    failure = is_sent ? line_read(fd, ret_line) : last_failure();
    close(fd);
    return failure;
}

const char *gf_driver_ask(const char *address, uint16_t port, const char *request,
                          char ret_line[GF_ASK_LINE_MAX])
{
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM};
    const char *failure = "it has no address";
    char service[sizeof("65535")];
    struct addrinfo *found;
    int error;

    if (port == 0) {
        struct sockaddr_un file = {.sun_family = AF_UNIX};

        if (!address[0] || strlen(address) >= sizeof(file.sun_path))
            return failure;
        snprintf(file.sun_path, sizeof(file.sun_path), "%s", address);
        return ask_at((const struct sockaddr *)&file, sizeof(file), request, ret_line);
    }
    snprintf(service, sizeof(service), "%u", port);
    error = getaddrinfo(address, service, &hints, &found);
    if (error != 0)
        return gai_strerror(error);
    for (const struct addrinfo *at = found; at && failure; at = at->ai_next)
        failure = ask_at(at->ai_addr, at->ai_addrlen, request, ret_line);
    freeaddrinfo(found);
    return failure;
}
