/* The parts of replies that several TS commands have. */
#pragma once

#include "modules/series/type.h"

/* gf_series_reply_value - in RESP2 a simple string. */
void gf_series_reply_value(struct gf_reply *reply, double value);

void gf_series_reply_rows(struct gf_exec *x, const struct gf_series_rows *rows);

/* gf_series_reply_last - the only row, as TS.GET has it. */
void gf_series_reply_last(struct gf_reply *reply, const struct gf_series_rows *rows);

/* gf_series_reply_entries - in RESP3 a map. In RESP2 an array, whose elements have the name. */
void gf_series_reply_entries(struct gf_reply *reply, uint64_t count);

/* gf_series_reply_entry - begins one of those, which has `count` elements beside its name. */
void gf_series_reply_entry(struct gf_reply *reply, struct gf_bytes name, uint64_t count);

/* gf_series_reply_label - one of such entries. An empty value is null. */
void gf_series_reply_label(struct gf_reply *reply, struct gf_bytes name, struct gf_bytes value);

void gf_series_reply_labels(struct gf_exec *x, struct gf_bytes labels);
