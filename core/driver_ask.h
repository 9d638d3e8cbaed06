/* One request on a blocking socket, for a process that runs no cores. */
#pragma once

#include <stdint.h>

#define GF_ASK_LINE_MAX 256

/* gf_driver_ask - connects, sends `request`, and reads one line. Each step may take ten seconds.
 *
 * address    a host; with port 0, the path of a Unix socket
 * ret_line   without its end; a longer one is cut
 * Returns    NULL, or what has failed
 */
const char *gf_driver_ask(const char *address, uint16_t port, const char *request,
                          char ret_line[GF_ASK_LINE_MAX]);
