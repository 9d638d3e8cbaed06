/* Host names and addresses, as text. An IPv6 address has no brackets. */
#pragma once

#include <stdbool.h>

#include "core/bytes.h"
#include "shards/base/partitions/view.h"

bool gf_host_is_numeric(const char *host);
bool gf_host_is_loopback(const char *ip);

/* gf_host_is_in_bind - `ip` is one of the words of the option `bind`. */
bool gf_host_is_in_bind(const char *ip, const char *bind);

/* gf_host_of - the address without its port. */
void gf_host_of(const struct gf_address *address, char ret_ip[GF_ADDRESS_TEXT_MAX]);

/* gf_host_resolve - its address, or the name itself if it has none. It may block. */
void gf_host_resolve(struct gf_driver *driver, const char *host, char ret_ip[GF_NODE_NAME_MAX]);

/* gf_host_is_listened_on - `bind` has this address, or a wildcard for it. */
bool gf_host_is_listened_on(const char *ip, const char *bind);
