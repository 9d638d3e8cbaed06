/* What a node publishes of the settings by which it judges clients: gf_node_status.access.
 *
 * Feeds are among them, because a feed decides who may read its stream. They change only the low
 * bits of the digest. So a node that lacks only a feed can still confirm its passwords.
 */
#pragma once

#include <stdint.h>

struct gf_worker;

#define GF_ACCESS_FEED_BITS 24

uint64_t gf_access_status(const struct gf_worker *worker);
