/* Host names, without blocking a core.
 *
 * getaddrinfo may take many seconds and cannot be canceled. Each lookup therefore has a detached
 * thread, which shares nothing with the driver but a socket pair: the name goes in, and the address
 * comes back. A driver that ends closes its side, and waits for nobody.
 */
#include <errno.h>
#include <netdb.h>
#include <pthread.h>
#include <sys/socket.h>
#include <unistd.h>

#include "core/alloc.h"
#include "core/driver_posix.h"

#define LOOKUPS_MAX 64 /* then the oldest is dropped: its caller may have given up */

struct gf_posix_lookup {
    struct gf_posix_lookup *next;
    int socket;
    char host[];
};

/* IPv4 is preferred, as in `bind`. */
static bool address_of(const char *host, char ret_ip[GF_ADDRESS_TEXT_MAX])
{
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM};
    const struct addrinfo *best;
    struct addrinfo *found;
    int error;

    if (getaddrinfo(host, NULL, &hints, &found) != 0)
        return false;
    best = found;
    for (const struct addrinfo *at = found->ai_next; at; at = at->ai_next) {
        if (at->ai_family == AF_INET && best->ai_family != AF_INET)
            best = at;
    }
    error = getnameinfo(best->ai_addr, best->ai_addrlen, ret_ip, GF_ADDRESS_TEXT_MAX, NULL, 0,
                        NI_NUMERICHOST);
    freeaddrinfo(found);
    return error == 0;
}

static void *lookup_run(void *argument)
{
    int handle = (int)(intptr_t)argument;
    char host[NI_MAXHOST] = "";
    char ip[GF_ADDRESS_TEXT_MAX];

    if (recv(handle, host, sizeof(host) - 1, 0) > 0 && address_of(host, ip))
        (void)send(handle, ip, strlen(ip) + 1, MSG_NOSIGNAL); /* the driver may have ended */
    close(handle);
    return NULL;
}

static struct gf_posix_lookup *lookup_begin(const char *host)
{
    size_t size = strlen(host) + 1;
    struct gf_posix_lookup *lookup;
    pthread_t thread;
    int pair[2];

    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, pair) < 0)
        return NULL;
    if (send(pair[0], host, size, 0) < 0 ||
        pthread_create(&thread, NULL, lookup_run, (void *)(intptr_t)pair[1]) != 0) {
        close(pair[0]);
        close(pair[1]);
        return NULL;
    }
    pthread_detach(thread);
    lookup = gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*lookup) + size);
    lookup->socket = pair[0];
    memcpy(lookup->host, host, size);
    return lookup;
}

static void lookup_remove(struct gf_posix_lookup **place)
{
    struct gf_posix_lookup *lookup = *place;

    *place = lookup->next;
    close(lookup->socket);
    gf_free(GF_MEMORY_OTHER, lookup);
}

bool gf_posix_look_up(struct gf_driver *driver, const char *host, char ret_ip[GF_ADDRESS_TEXT_MAX])
{
    struct gf_posix_lookup **oldest = &((struct gf_posix_driver *)driver)->lookups;
    struct gf_posix_lookup **place = oldest;
    uint32_t count = 0;
    ssize_t size;

    for (; *place && strcmp((*place)->host, host) != 0; count++)
        place = &(*place)->next;
    if (!*place) {
        *place = lookup_begin(host);
        if (count == LOOKUPS_MAX)
            lookup_remove(oldest);
        return false;
    }
    size = recv((*place)->socket, ret_ip, GF_ADDRESS_TEXT_MAX, 0);
    if (size >= 0 || errno != EAGAIN)
        lookup_remove(place);
    return size > 0;
}

void gf_posix_lookups_end(struct gf_posix_driver *posix)
{
    while (posix->lookups)
        lookup_remove(&posix->lookups);
}

void gf_posix_host_name(struct gf_driver *driver, char *ret_name, size_t capacity)
{
    (void)driver;
    if (gethostname(ret_name, capacity) < 0)
        ret_name[0] = '\0';
}
