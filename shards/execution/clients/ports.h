/* The TCP sockets that `bind` and the ports ask for: probing and opening them. listener.h accepts
 * clients on them.
 *
 * All sockets have SO_REUSEPORT. That lets the cores share the main port, and it lets CONFIG SET
 * open all new sockets before any old one closes. So a change that fails has changed nothing.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct gf_driver;
struct gf_settings;
struct gf_worker;

#define GF_BIND_ADDRESSES_MAX 16
#define GF_BIND_HOST_MAX 128 /* bytes of an address or a host name, with its NUL */
#define GF_BIND_TEXT_MAX (GF_BIND_ADDRESSES_MAX * GF_BIND_HOST_MAX + 1)

enum gf_port_kind {
    GF_PORT_MAIN,
    GF_PORT_CORE,
    GF_PORT_SENTINEL,
    GF_PORT_BALANCER,
    GF_PORT_HTTP,
    GF_PORT_TLS, /* beside a plain `port`; without one, tls-port is the main port */
    GF_PORT_KINDS
};

/* The listening sockets of one core: for each address, one of each kind that is in use. */
struct gf_ports {
    bool is_only_tls; /* it has at most those of GF_PORT_TLS; all others stay as they are */
    uint32_t count;
    struct gf_port {
        int handle;
        enum gf_port_kind kind;
    } items[GF_PORT_KINDS * GF_BIND_ADDRESSES_MAX];
};

/* gf_ports_resolve - `bind` with addresses in place of its host names. Main thread; may block.
 *
 * ret_numeric  GF_BIND_TEXT_MAX bytes
 * Returns      GF_OK, or GF_EINVAL and ret_why
 */
int gf_ports_resolve(const char *bind, struct gf_driver *driver, char *ret_numeric, char *ret_why,
                     size_t why_size);

/* gf_ports_open - this core's sockets at the start; none without a main port.
 *
 * ret_why    on failure: address, port and reason, for people
 * Returns    GF_OK, or the error of the first address that is not optional ("-" in front), or
 *            GF_EINVAL when there is none
 * Owner      the caller owns what is in `ports`, also after a failure
 */
int gf_ports_open(const struct gf_worker *worker, struct gf_ports *ports, char *ret_why,
                  size_t why_size);

/* gf_ports_keep_address - both have the same `bind` and the same main port. */
bool gf_ports_keep_address(const struct gf_settings *settings, const struct gf_settings *old);

/* gf_ports_open_all - the sockets of all cores for other settings, while the server runs.
 *
 * Returns    an array by core (gf_alloc'd, OTHER), or NULL and ret_why; nothing stays open then
 */
struct gf_ports *gf_ports_open_all(const struct gf_worker *worker,
                                   const struct gf_settings *settings, char *ret_why,
                                   size_t why_size);

/* gf_ports_close - closes sockets that no listener has taken. */
void gf_ports_close(const struct gf_ports *ports, struct gf_driver *driver);

/* gf_ports_probe - whether a node could listen on that port of every address.
 *
 * SO_REUSEPORT lets a second server of the same user share a port and take half of its clients. So
 * the main thread listens once without it, on all addresses at a time, before the cores share it.
 *
 * bind       without any address there is nothing to ask
 * driver     the main thread's; returns once it has closed what was opened
 * ret_why    on failure: for people; at least 256 bytes
 * Returns    GF_OK; GF_EADDRINUSE (optional or not); what gf_ports_open would return
 */
int gf_ports_probe(const char *bind, uint16_t port, struct gf_driver *driver, char *ret_why,
                   size_t why_size);
