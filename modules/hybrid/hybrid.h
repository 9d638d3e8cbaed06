/* FT.HYBRID: an engine (modules/search/engine.h). */
#pragma once

#include "modules/search/engine.h"

extern const struct gf_search_engine gf_hybrid_engine;
