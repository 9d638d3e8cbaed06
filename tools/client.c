/* Sockets that wait, and answers element by element. */
#include "tools/client.h"

#include <errno.h>
#include <netdb.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <time.h>
#include <unistd.h>

#include "core/assert.h"
#include "core/error.h"
#include "protocol/reply.h"
#include "tools/client_tls.h"
#include "tools/progress.h"

#define READ_SIZE 65536
#define PROBE_TRIES_MAX 10

struct attempt {
    jmp_buf way_out;
    char *why;
    struct attempt *outer;
};

static _Thread_local struct attempt *attempt; /* the innermost client_try, or NULL */

bool client_try(void (*step)(void *context), void *context, char ret_why[CLIENT_WHY_MAX])
{
    struct attempt own = {.outer = attempt};

    own.why = ret_why;
    attempt = &own;
    if (setjmp(own.way_out) != 0) {
        attempt = own.outer;
        return false;
    }
    step(context);
    attempt = own.outer;
    return true;
}

static void complain(const char *format, va_list arguments) __attribute__((format(printf, 1, 0)));

static void complain(const char *format, va_list arguments)
{
    fprintf(stderr, "%s%s: ", isatty(STDERR_FILENO) ? PROGRESS_CLEAR : "",
            program_invocation_short_name);
    vfprintf(stderr, format, arguments);
    fputc('\n', stderr);
}

void client_fail(int status, const char *format, ...)
{
    va_list arguments;

    va_start(arguments, format);
    if (attempt && status == CLIENT_FAILED) {
        vsnprintf(attempt->why, CLIENT_WHY_MAX, format, arguments);
        va_end(arguments);
        longjmp(attempt->way_out, 1);
    }
    complain(format, arguments);
    va_end(arguments);
    exit(status);
}

void client_stop(const char *format, ...)
{
    va_list arguments;

    va_start(arguments, format);
    complain(format, arguments);
    va_end(arguments);
    exit(CLIENT_FAILED);
}

bool client_option(struct client_options *options, char **argv, int *place)
{
    const struct {
        const char *name;
        const char **value;
        bool is_of_tls;
    } rows[] = {
        {.name = "--host", .value = &options->host},
        {.name = "--port", .value = &options->port},
        {.name = "--user", .value = &options->user},
        {.name = "--password", .value = &options->password},
        {.name = "--tls", .is_of_tls = true},
        {.name = "--cacert", .value = &options->cacert, .is_of_tls = true},
        {.name = "--sni", .value = &options->sni, .is_of_tls = true},
        {.name = "--cert", .value = &options->cert, .is_of_tls = true},
        {.name = "--key", .value = &options->key, .is_of_tls = true},
    };
    uint64_t port;

    for (size_t i = 0; i < GF_COUNT(rows); i++) {
        if (strcmp(argv[*place], rows[i].name) != 0 || (rows[i].value && !argv[*place + 1]))
            continue;
        options->uses_tls |= rows[i].is_of_tls;
        if (rows[i].value)
            *rows[i].value = argv[++*place];
        if (!gf_bytes_parse_u64(gf_bytes_of(options->port), &port) || port < 1 || port > UINT16_MAX)
            client_fail(CLIENT_USAGE, "--port takes a number from 1 to %d", UINT16_MAX);
        return true;
    }
    return false;
}

/* ---- the socket ---------------------------------------------------------------------------- */

/* The limits hold for connect, and for the handshake of TLS. */
static int socket_open(const struct addrinfo *address, int timeout_s)
{
    int fd = socket(address->ai_family, address->ai_socktype | SOCK_CLOEXEC, address->ai_protocol);
    const struct timeval limit = {.tv_sec = timeout_s};

    if (fd >= 0) {
        (void)setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof(limit));
        (void)setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof(limit));
    }
    return fd;
}

static int connect_any(const struct client_options *options)
{
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM};
    struct addrinfo *addresses;
    int error = getaddrinfo(options->host, options->port, &hints, &addresses);
    int fd = -1;
    int yes = 1;

    if (error != 0)
        client_fail(CLIENT_FAILED, "%s: %s", options->host, gai_strerror(error));
    for (struct addrinfo *at = addresses; at && fd < 0; at = at->ai_next) {
        fd = socket_open(at, options->timeout_s);
        if (fd >= 0 && connect(fd, at->ai_addr, at->ai_addrlen) != 0) {
            error = errno == EINPROGRESS ? ETIMEDOUT : errno;
            close(fd);
            fd = -1;
            errno = error;
        }
    }
    freeaddrinfo(addresses);
    if (fd < 0)
        client_fail(CLIENT_FAILED, "no server at %s port %s: %s", options->host, options->port,
                    strerror(errno));
    (void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof(yes)); /* only faster */
    return fd;
}

static int connect_local(const struct client_options *options)
{
    const struct addrinfo kind = {.ai_family = AF_UNIX, .ai_socktype = SOCK_STREAM};
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    int fd = socket_open(&kind, options->timeout_s);
    int error;

    snprintf(address.sun_path, sizeof(address.sun_path), "%s", options->socket);
    if (fd >= 0 && connect(fd, (const struct sockaddr *)&address, sizeof(address)) == 0)
        return fd;
    error = errno;
    if (fd >= 0)
        close(fd);
    client_fail(CLIENT_FAILED, "no server at %s: %s", options->socket, strerror(error));
}

/* Returns the events that have come; none after a signal. */
static int events_await(const struct client *client, short events)
{
    struct pollfd wait = {.fd = client->fd, .events = events};

    if (poll(&wait, 1, client->timeout_ms) == 0)
        client_fail(client->failure, "the server does not answer");
    return wait.revents;
}

/* Take what has arrived; waits when that is nothing. */
static void receive(struct client *client)
{
    ssize_t size;

    if (client->in_used > 0) {
        gf_buf_consume(&client->in, client->in_used);
        client->in_used = 0;
    }
    if (gf_buf_reserve(&client->in, READ_SIZE) != GF_OK)
        client_fail(client->failure, "no memory for an answer");
    if (events_await(client, POLLIN) == 0)
        return;
    if (client->tls) {
        client_tls_receive(client);
        return;
    }
    do {
        size = recv(client->fd, client->in.data + client->in.size,
                    client->in.capacity - client->in.size, 0);
    } while (size < 0 && errno == EINTR);
    if (size <= 0)
        client_fail(client->failure, "the server has closed the connection%s%s",
                    size < 0 ? ": " : "", size < 0 ? strerror(errno) : "");
    client->in.size += (size_t)size;
}

/* As much as the socket takes now. */
static size_t send_some(struct client *client, const char *data, size_t size)
{
    int events = events_await(client, POLLIN | POLLOUT);
    ssize_t sent;

    if (events & ~POLLOUT)
        receive(client);
    if (!(events & POLLOUT))
        return 0;
    if (client->tls)
        return client_tls_send(client, data, size);
    sent = send(client->fd, data, size, MSG_DONTWAIT | MSG_NOSIGNAL);
    if (sent < 0 && errno != EAGAIN && errno != EINTR)
        client_fail(client->failure, "the server has closed the connection: %s", strerror(errno));
    return sent > 0 ? (size_t)sent : 0;
}

void client_send(struct client *client, struct gf_chain *requests)
{
    gf_chain_seal(requests);
    for (const struct gf_chunk *chunk = requests->first; chunk; chunk = chunk->next)
        for (size_t done = 0; done < chunk->used;)
            done += send_some(client, chunk->data + done, chunk->used - done);
    gf_chain_clear(requests);
}

/* ---- answers ------------------------------------------------------------------------------- */

/* So many bytes are there to be understood. */
static const char *need(struct client *client, size_t size)
{
    while (client->in.size - client->in_used < size)
        receive(client);
    return client->in.data + client->in_used;
}

/* The line that comes next, without its end; used up. */
static struct gf_bytes line_read(struct client *client)
{
    size_t looked = 0;
    const char *end = NULL;
    struct gf_bytes line;

    while (end == NULL) {
        const char *start = need(client, looked + 1);
        size_t size = client->in.size - client->in_used;

        end = memchr(start + looked, '\n', size - looked);
        looked = size;
    }
    line.data = client->in.data + client->in_used;
    line.size = (size_t)(end - line.data);
    client->in_used += line.size + 1;
    if (line.size > 0 && line.data[line.size - 1] == '\r')
        line.size--;
    return line;
}

struct client_element client_read(struct client *client)
{
    struct gf_bytes line = line_read(client);
    struct client_element element = {.type = line.size > 0 ? line.data[0] : '\0'};

    element.text.data = line.data + 1;
    element.text.size = line.size - 1;
    if (element.type == '-' && gf_bytes_is(element.text, gf_message_text(GF_MSG_TLS_ONLY)))
        client_fail(CLIENT_FAILED, "this port takes only clients with TLS; see --tls");
    if (element.type == '+' || element.type == '-')
        return element;
    if (element.type == '\0' || !strchr(":$*", element.type) ||
        !gf_bytes_parse_i64(element.text, &element.number))
        client_fail(client->failure, "what answers there does not speak RESP");
    if (element.type == '$' && element.number >= 0) {
        size_t size = (size_t)element.number;

        element.text.data = need(client, size + 2);
        element.text.size = size;
        client->in_used += size + 2;
    }
    return element;
}

const char *client_quote(struct gf_bytes key, char text[CLIENT_QUOTED_MAX + 4])
{
    size_t size = key.size < CLIENT_QUOTED_MAX ? key.size : CLIENT_QUOTED_MAX;

    for (size_t i = 0; i < size; i++)
        text[i] = key.data[i] >= ' ' && key.data[i] < 127 ? key.data[i] : '?';
    strcpy(text + size, size < key.size ? "..." : "");
    return text;
}

void client_skip(struct client *client, const struct client_element *element)
{
    /* Answers are a few levels deep; what is left of all of them is one number. */
    int64_t left = element->type == '*' && element->number > 0 ? element->number : 0;

    for (; left > 0; left--) {
        struct client_element next = client_read(client);

        if (next.type == '*' && next.number > 0)
            left += next.number;
    }
}

/* ---- opening ------------------------------------------------------------------------------- */

static void client_connect(struct client *client, const struct client_options *options)
{
    *client =
        (struct client){.fd = -1,
                        .failure = CLIENT_FAILED,
                        .timeout_ms = options->timeout_s > 0 ? options->timeout_s * 1000 : -1};
    client->fd = options->socket ? connect_local(options) : connect_any(options);
    if (options->uses_tls)
        client_tls_open(client, options);
}

static void authenticate(struct client *client, const struct client_options *options)
{
    struct gf_chain request = {0};
    struct client_element answer;
    struct gf_reply words;

    gf_reply_init(&words, &request, 2);
    gf_reply_array(&words, options->user ? 3 : 2);
    gf_reply_bulk_text(&words, "AUTH");
    if (options->user)
        gf_reply_bulk_text(&words, options->user);
    gf_reply_bulk_text(&words, options->password);
    gf_reply_end(&words);
    client_send(client, &request);
    answer = client_read(client);
    if (answer.type == '-')
        client_fail(CLIENT_FAILED, "the server refuses the password: %.*s", (int)answer.text.size,
                    answer.text.data);
}

void client_open(struct client *client, const struct client_options *options)
{
    client_connect(client, options);
    if (options->password)
        authenticate(client, options);
}

static bool begins_with(struct gf_bytes text, const char *prefix)
{
    return text.size >= strlen(prefix) && memcmp(text.data, prefix, strlen(prefix)) == 0;
}

/* A full server waits only a moment for the request, and this process may have been slower. */
void client_open_as_probe(struct client *client, const struct client_options *options)
{
    for (int tries = 1;; tries++) {
        struct gf_chain request = {0};
        struct gf_bytes answer;

        client_connect(client, options);
        gf_chain_append(&request, GF_BYTES("*1\r\n$6\r\nHEALTH\r\n"));
        client_send(client, &request);
        answer = client_read(client).text;
        if (!begins_with(answer, "ERR max number of clients") && !begins_with(answer, "DENIED"))
            break;
        if (tries == PROBE_TRIES_MAX)
            client_fail(CLIENT_FAILED, "%.*s", (int)answer.size, answer.data);
        client_close(client);
    }
    if (options->password)
        authenticate(client, options);
}

static bool is_loading(struct client *client)
{
    struct gf_chain request = {0};
    struct client_element answer;

    gf_chain_append(&request, GF_BYTES("*1\r\n$4\r\nPING\r\n"));
    client_send(client, &request);
    answer = client_read(client);
    return answer.type == '-' && answer.text.size >= strlen("LOADING") &&
           memcmp(answer.text.data, "LOADING", strlen("LOADING")) == 0;
}

void client_wait(struct client *client, bool is_quiet)
{
    const struct timespec pause = {.tv_nsec = 100000000};
    bool is_told = is_quiet;

    while (is_loading(client)) {
        if (!is_told)
            fprintf(stderr, "%s: the server is loading its own data; waiting until it serves\n",
                    program_invocation_short_name);
        is_told = true;
        (void)nanosleep(&pause, NULL); /* a signal: it is asked sooner */
    }
}

void client_no_touch(struct client *client, bool is_quiet)
{
    struct gf_chain request = {0};
    struct client_element answer;

    gf_chain_append(&request, GF_BYTES("*3\r\n$6\r\nCLIENT\r\n$8\r\nNO-TOUCH\r\n$2\r\nON\r\n"));
    client_send(client, &request);
    answer = client_read(client);
    if (answer.type == '-' && begins_with(answer.text, "NOPERM") && !is_quiet)
        fprintf(stderr, "%s: the user lacks +client|no-touch, so each key will count as used\n",
                program_invocation_short_name);
}

void client_close(struct client *client)
{
    client_tls_close(client);
    if (client->fd >= 0)
        close(client->fd);
    gf_buf_deinit(&client->in);
}
