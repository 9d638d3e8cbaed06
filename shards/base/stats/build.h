/* Which sources the program was built from. */
#pragma once

#include <stdbool.h>

struct gf_build {
    const char *commit; /* 8 hex digits; zeroes outside of a git checkout */
    bool is_dirty;      /* tracked files differed from that commit */
    const char *id;     /* 16 hex digits: a hash of the above, the version, compiler and flags */
};

/* Written by build.cmake. Only the program links it, so that a new commit relinks no test. */
extern const struct gf_build gf_build;
