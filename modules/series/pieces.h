/* A series as bytes: whole, or in pieces for the log. */
#pragma once

#include "modules/keyspace/piece_type.h"
#include "modules/series/series.h"

extern const struct gf_piece_type gf_series_pieces;

void gf_series_save(const struct gf_series *series, struct gf_saver *saver);

/* gf_series_load - NULL if the bytes are no series, or there is no memory. */
struct gf_series *gf_series_load(struct gf_loader *loader);

/* gf_series_tell_splice - before gf_series_splice changes a series that has a tap. */
void gf_series_tell_splice(struct gf_series *series, uint32_t index, uint32_t count,
                           const struct gf_series_block *block);
