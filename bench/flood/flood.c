/* flood: a client that costs so little that a server beside it has most of the CPUs.
 *
 * It sets all keys. Then each connection sends a prepared pipeline whenever it has the replies to
 * the last one. The kernel drops the replies outside the sample without a copy (MSG_TRUNC).
 */
#include <arpa/inet.h>
#include <err.h>
#include <errno.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include "bench/flood/pipelines.h"
#include "core/alloc.h"
#include "core/text.h"

#define RECEIVE_SIZE (256u << 10)

struct flood {
    struct gf_pipelines pipelines;
    struct gf_flood_tally tally;
    uint32_t count;            /* of connections */
    uint32_t busy_count;       /* of those that wait for replies */
    struct pollfd *sockets;    /* by connection; owned */
    struct gf_flight *flights; /* the same */
    char received[RECEIVE_SIZE];
};

static uint64_t now_ns(void)
{
    struct timespec now;

    clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * 1000000000u + (uint64_t)now.tv_nsec;
}

static int socket_open(uint32_t port)
{
    struct sockaddr_in address = {
        .sin_family = AF_INET,
        .sin_port = htons((uint16_t)port),
        .sin_addr.s_addr = htonl(INADDR_LOOPBACK),
    };
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    int on = 1;

    if (fd < 0 || setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on)) != 0 ||
        connect(fd, (struct sockaddr *)&address, sizeof(address)) != 0)
        err(EXIT_FAILURE, "port %u", port);
    return fd;
}

static void conn_send(struct flood *flood, uint32_t index)
{
    struct gf_bytes *unsent = &flood->flights[index].unsent;
    ssize_t size =
        send(flood->sockets[index].fd, unsent->data, unsent->size, MSG_DONTWAIT | MSG_NOSIGNAL);

    if (size < 0 && errno != EAGAIN)
        err(EXIT_FAILURE, "send");
    if (size > 0)
        *unsent = gf_text_skip(*unsent, (size_t)size);
    flood->sockets[index].events = unsent->size > 0 ? POLLIN | POLLOUT : POLLIN;
}

static void conn_begin(struct flood *flood, uint32_t index, const struct gf_prepared *prepared)
{
    GF_ASSERT(flood->flights[index].owed.size == 0);
    flood->flights[index] = gf_flight_begin(prepared, &flood->tally);
    flood->busy_count++;
    conn_send(flood, index);
}

static void conn_receive(struct flood *flood, uint32_t index)
{
    struct gf_flight *flight = &flood->flights[index];
    ssize_t size = recv(flood->sockets[index].fd, flood->received, RECEIVE_SIZE,
                        flight->is_sampled ? 0 : MSG_TRUNC);

    if (size <= 0)
        errx(EXIT_FAILURE, "the server has closed a connection");
    gf_flight_receive(flight, (struct gf_bytes){flood->received, (size_t)size});
    flood->busy_count -= flight->owed.size == 0;
}

/* Begins pipelines until `end_ns`, and at least once unless that is 0. Waits for all replies. */
static void flood_run(struct flood *flood, uint64_t end_ns)
{
    const struct gf_pipelines *all = &flood->pipelines;

    for (bool goes_on = end_ns != 0; goes_on || flood->busy_count > 0;
         goes_on = now_ns() < end_ns) {
        if (flood->busy_count > 0 &&
            poll(flood->sockets, flood->count, GF_FLOOD_PATIENCE_S * 1000) <= 0)
            errx(EXIT_FAILURE, "replies are missing, or too short");
        for (uint32_t i = 0; i < flood->count; i++) {
            if (flood->sockets[i].revents & POLLOUT)
                conn_send(flood, i);
            if (flood->sockets[i].revents & ~POLLOUT)
                conn_receive(flood, i);
            flood->sockets[i].revents = 0;
            if (goes_on && flood->flights[i].owed.size == 0)
                conn_begin(flood, i, &all->items[flood->tally.pipelines_count % all->count]);
        }
    }
}

int main(int argc, char **argv)
{
    struct gf_flood_options options;
    struct flood flood = {0};
    uint64_t start_ns;

    if (gf_flood_options_parse(&options, argc, argv) != argc)
        errx(EXIT_FAILURE, "only feed takes a server's options");
    gf_pipelines_init(&flood.pipelines, &options);
    flood.count = options.connections;
    flood.sockets = gf_alloc_zero(GF_MEMORY_OTHER, flood.count * sizeof(*flood.sockets));
    flood.flights = gf_alloc_zero(GF_MEMORY_OTHER, flood.count * sizeof(*flood.flights));
    for (uint32_t i = 0; i < flood.count; i++)
        flood.sockets[i].fd = socket_open(options.port);
    for (uint32_t i = 0; options.first && i < flood.count; i++) {
        conn_begin(&flood, i, &flood.pipelines.first);
        flood.tally = (struct gf_flood_tally){0}; /* so that the next pipeline is sampled too */
    }
    flood_run(&flood, 0);
    if (options.fill)
        conn_begin(&flood, 0, &flood.pipelines.fill);
    flood_run(&flood, 0);

    flood.tally = (struct gf_flood_tally){0};
    start_ns = now_ns();
    flood_run(&flood, start_ns + options.duration_ms * UINT64_C(1000000));
    gf_flood_tally_print(&flood.tally, now_ns() - start_ns);

    for (uint32_t i = 0; i < flood.count; i++)
        close(flood.sockets[i].fd);
    gf_free(GF_MEMORY_OTHER, flood.flights);
    gf_free(GF_MEMORY_OTHER, flood.sockets);
    gf_pipelines_deinit(&flood.pipelines);
    return EXIT_SUCCESS;
}
