/* A request that needs cold values holds its keys while they are read, and then runs. So later
 * requests for these keys keep their order behind it, and all others go on. */
#pragma once

#include <stdbool.h>

struct gf_request;
struct gf_worker;

/* gf_request_is_cold - on its owner core, with its keys free or its own. */
bool gf_request_is_cold(struct gf_worker *worker, const struct gf_request *request);

/* gf_request_fetch - it is cold, and holds its keys. Returns as gf_request_run. */
bool gf_request_fetch(struct gf_worker *worker, struct gf_request *request);

/* gf_request_fetch_init - after gf_cold_open. A command on a fiber can then pause for the values of
 * keys that it does not name (gf_stub_store.page_in). */
void gf_request_fetch_init(struct gf_worker *worker);
