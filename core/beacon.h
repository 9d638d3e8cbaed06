/* A thread that tells other processes that this one is busy, and hears the same from them.
 *
 * A core sends nothing during a turn, so from outside a long turn looks like a crash. The beacon
 * looks at all cores twenty times per timeout. The process is busy if some core has stayed in one
 * turn and has used the CPU. Then the beacon sends a byte on each of its lines, which are sockets.
 *
 * A core that waits for the disk, as in the sync of a directory, is busy for up to four timeouts.
 * One that is blocked otherwise is not busy. Once any turn has lasted for twenty timeouts, the
 * process counts as hung, and the beacon is silent.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct gf_beacon;
struct gf_thread;
struct ssl_st;

/* On the main thread: create before the cores' threads start, start after that, and destroy when
 * they have ended. gf_beacon_start returns false if the system refuses another thread.
 *
 * timeout_ns  of silence, after which the others give up on this process
 */
struct gf_beacon *gf_beacon_create(uint32_t lines_count, uint64_t timeout_ns);
bool gf_beacon_start(struct gf_beacon *beacon, const struct gf_thread *threads, uint16_t count);
void gf_beacon_destroy(struct gf_beacon *beacon);

/* gf_beacon_connect - closes the line's socket, and takes `handle` in its place; -1: none. The
 * beacon closes a socket that breaks. It also takes `ssl`, the socket's TLS session, or NULL. */
void gf_beacon_connect(struct gf_beacon *beacon, uint32_t line, int handle, struct ssl_st *ssl);
bool gf_beacon_is_connected(const struct gf_beacon *beacon, uint32_t line);

/* Whether this process, or the one at the end of a line, was busy a moment ago. On any thread. */
bool gf_beacon_is_busy(const struct gf_beacon *beacon);
bool gf_beacon_hears_busy(const struct gf_beacon *beacon, uint32_t line);
bool gf_beacon_hears_any_busy(const struct gf_beacon *beacon);
