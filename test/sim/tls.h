/* A simulated client's end of TLS, and the certificate that it shares with the server.
 *
 * A run depends on the sizes of records. So keys are of types with fixed sizes, and OpenSSL's
 * random bytes are constant.
 */
#pragma once

#include "sim/network.h"

#define SIM_TLS_PORT 5379

struct gf_settings;
struct sim_tls;

/* sim_tls_install - puts the certificate on the machine's disk, and turns TLS on in `settings`.
 * Clients can use TLS until sim_tls_uninstall, which is fine without this, too. */
void sim_tls_install(struct sim_machine *machine, struct gf_settings *settings);
void sim_tls_uninstall(void);

/* sim_tls_create - TLS 1.2 or 1.3 on a new connection. The first write begins the handshake. */
struct sim_tls *sim_tls_create(struct sim_socket *socket);
void sim_tls_destroy(struct sim_tls *tls);

/* sim_tls_write - as sim_write. Bytes count as taken when their whole record is. Until then the
 * caller must offer the same data, and the result may exceed its latest `size`. */
int sim_tls_write(struct sim_tls *tls, const char *data, size_t size);

/* sim_tls_read - as sim_read. A damaged record or an alert fails the run. */
int sim_tls_read(struct sim_tls *tls, char *data, size_t size);

/* sim_tls_end - before sim_end: sends close_notify, a part of it, or nothing. */
void sim_tls_end(struct sim_tls *tls);
