/* All requests of one core: the pool of free ones, and the generations of live ones.
 *
 * A request belongs to the generation in which it was acquired. A partition of a spread cluster
 * changes hands only when all requests of older generations have ended. So one that may wait for
 * long, or for another node, must be retired: it then belongs to no generation, and may use no
 * partition of this node.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

struct gf_request;
struct gf_worker;

/* gf_requests_deinit - frees the pool; no request is alive. gf_requests_trim - frees some of what
 * is beyond `size`. */
void gf_requests_deinit(struct gf_worker *worker);
void gf_requests_trim(struct gf_worker *worker, size_t size);

/* gf_requests_begin_generation - fine to say again. gf_worker.requests_older counts the rest. */
void gf_requests_begin_generation(struct gf_worker *worker, uint64_t generation);

/* gf_request_retire - on its home core; fine to say again. */
void gf_request_retire(struct gf_worker *worker, struct gf_request *request);
