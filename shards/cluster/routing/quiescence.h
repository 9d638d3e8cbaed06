/* Finds out when the writes from before a CLIENT PAUSE have ended, on any kind of server.
 *
 * A write that has ended may have woken a blocked client on a core that was looked at earlier. So
 * one wave over all cores proves nothing. Two quiet waves with the same count of changes do.
 *
 *   "@writes"   ---->   gf_quiescence_result of one wave over that node's cores
 */
#pragma once

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "core/bytes.h"

#define GF_QUIESCENCE_BUSY (-1)
#define GF_QUIESCENCE_REST_NS 5000000u /* after a wave with that result */

struct gf_conn;
struct gf_worker;

/* One wave. Zeroed at first. */
struct gf_quiescence {
    _Atomic bool is_busy;
    _Atomic uint64_t changes;
};

/* gf_quiescence_look - once on each core. */
void gf_quiescence_look(struct gf_quiescence *wave, const struct gf_worker *worker);

/* gf_quiescence_result - the count of changes, or GF_QUIESCENCE_BUSY. The next wave may begin. */
int64_t gf_quiescence_result(struct gf_quiescence *wave);

/* gf_quiescence_answer - "@writes", on any core. */
void gf_quiescence_answer(struct gf_conn *conn, const struct gf_bytes *words, uint32_t count);
