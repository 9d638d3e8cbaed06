/* MOVED. Only cluster clients use the ports of single cores, and they keep their map of slots until
 * a node redirects them. */
#pragma once

#include <stdbool.h>

struct gf_admission;

/* gf_moved_reply - redirects a request to the leader, which must be known.
 * false: it is to be passed on instead. */
bool gf_moved_reply(const struct gf_admission *a);
