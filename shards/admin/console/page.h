/* The files of page/, which embed.cmake compiles into the program. */
#pragma once

#include "core/bytes.h"

struct gf_page_file {
    const char *path; /* in a URL      */
    const char *type; /* Content-Type  */
    struct gf_bytes content;
};

/* It ends with a zeroed row. */
extern const struct gf_page_file gf_page_files[];
