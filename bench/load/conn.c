/* Requests as bytes, and the driver's operations on a connection. */
#include "bench/load/conn.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "core/assert.h"

#define KEY_DIGITS 12

int gf_conn_open(struct gf_conn *conn, struct gf_driver *driver, const char *host, uint16_t port)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(port)};
    int one = 1;
    int fd;

    conn->fd = -1;
    if (inet_pton(AF_INET, host, &address.sin_addr) != 1)
        return EINVAL;
    fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return errno;
    if (connect(fd, (struct sockaddr *)&address, sizeof address) != 0 ||
        setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &one, sizeof one) != 0 ||
        fcntl(fd, F_SETFL, O_NONBLOCK) != 0) {
        int error = errno;

        close(fd);
        return error;
    }
    conn->fd = fd;
    driver->ops->recv_start(driver, fd, &conn->recv);
    return 0;
}

void gf_conn_close(struct gf_conn *conn, struct gf_driver *driver)
{
    driver->ops->close(driver, conn->fd, true, &conn->close);
    conn->fd = -1;
}

void gf_conn_deinit(struct gf_conn *conn)
{
    gf_buf_deinit(&conn->out);
    gf_buf_deinit(&conn->sending);
    free(conn->pending);
    conn->pending = NULL;
}

static void pending_push(struct gf_conn *conn, const struct gf_pending *pending)
{
    uint32_t count = conn->pending_head - conn->pending_tail;

    if (count == conn->pending_capacity) {
        uint32_t capacity = count ? 2 * count : 16; /* most connections never owe more */
        struct gf_pending *grown = calloc(capacity, sizeof *grown);

        GF_ASSERT(grown != NULL);
        for (uint32_t i = 0; i < count; i++)
            grown[i] = conn->pending[(conn->pending_tail + i) & (count - 1)];
        free(conn->pending);
        conn->pending = grown;
        conn->pending_capacity = capacity;
        conn->pending_tail = 0;
        conn->pending_head = count;
    }
    conn->pending[conn->pending_head++ & (conn->pending_capacity - 1)] = *pending;
}

bool gf_conn_pop(struct gf_conn *conn, struct gf_pending *ret_pending)
{
    if (conn->pending_head == conn->pending_tail)
        return false;
    *ret_pending = conn->pending[conn->pending_tail++ & (conn->pending_capacity - 1)];
    return true;
}

/* `text` ends where the digits of the key follow. */
static void out_add_key(struct gf_conn *conn, const char *text, uint64_t key)
{
    char digits[KEY_DIGITS];

    for (int i = KEY_DIGITS - 1; i >= 0; i--) {
        digits[i] = (char)('0' + key % 10);
        key /= 10;
    }
    gf_buf_add_text(&conn->out, text);
    gf_buf_add(&conn->out, (struct gf_bytes){digits, KEY_DIGITS});
}

void gf_conn_get(struct gf_conn *conn, const struct gf_pending *pending)
{
    out_add_key(conn, "*2\r\n$3\r\nGET\r\n$16\r\nkey:", pending->key);
    gf_buf_add_text(&conn->out, "\r\n");
    pending_push(conn, pending);
}

void gf_conn_set(struct gf_conn *conn, const struct gf_pending *pending, struct gf_value value)
{
    char size[GF_I64_TEXT_MAX];

    out_add_key(conn, "*3\r\n$3\r\nSET\r\n$16\r\nkey:", pending->key);
    gf_buf_add_text(&conn->out, "\r\n$");
    gf_buf_add(&conn->out, gf_bytes_of_u64(size, value.size));
    gf_buf_add_text(&conn->out, "\r\n");
    gf_buf_add(&conn->out, (struct gf_bytes){value.data, value.size});
    gf_buf_add_text(&conn->out, "\r\n");
    pending_push(conn, pending);
}

char *gf_conn_request(struct gf_conn *conn, const struct gf_pending *pending,
                      const struct gf_buf *request)
{
    gf_buf_add(&conn->out, (struct gf_bytes){request->data, request->size});
    pending_push(conn, pending);
    return conn->out.data + conn->out.size - request->size;
}

void gf_conn_wait(struct gf_conn *conn)
{
    gf_buf_add_text(&conn->out, "*3\r\n$4\r\nWAIT\r\n$1\r\n1\r\n$1\r\n0\r\n");
    pending_push(conn, &(struct gf_pending){0});
}

void gf_conn_flush(struct gf_conn *conn, struct gf_driver *driver)
{
    struct gf_buf empty = conn->sending;

    if (conn->is_sending || conn->out.size == 0)
        return;
    conn->sending = conn->out;
    conn->out = empty;
    conn->out.size = 0;
    conn->part = (struct gf_bytes){conn->sending.data, conn->sending.size};
    conn->send.parts = &conn->part;
    conn->send.parts_count = 1;
    conn->is_sending = true;
    driver->ops->send(driver, conn->fd, &conn->send);
}

bool gf_conn_sent(struct gf_conn *conn)
{
    conn->is_sending = false;
    return conn->out.size > 0;
}
