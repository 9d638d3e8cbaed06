/* TLS on the socket of a client (client.h). What goes wrong ends the program. */
#pragma once

#include "tools/client.h"

/* client_tls_open - the handshake. It checks the server's certificate, and the name in it. */
void client_tls_open(struct client *client, const struct client_options *options);
/* client_tls_close - fine without TLS. */
void client_tls_close(struct client *client);

/* client_tls_receive - never waits. Adds a record to `in` if one is whole. `in` has
 * room for one. */
void client_tls_receive(struct client *client);

/* client_tls_send - never waits. Returns how much it took; after 0, offer the same bytes again. */
size_t client_tls_send(struct client *client, const char *data, size_t size);
