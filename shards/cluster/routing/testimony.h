/* Answers "@part partition number" (ownership/inquiry.h).
 *
 * "No part" must stay true. So the participants of that transaction end first, on all cores. Then
 * the partition commits an empty entry, which shows that no other leader can have taken a part.
 */
#pragma once

#include <stdint.h>

#include "core/bytes.h"

struct gf_conn;

void gf_testimony_answer(struct gf_conn *conn, const struct gf_bytes *words, uint32_t count);
