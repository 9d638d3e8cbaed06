/* What `gofish --help` prints. Both functions append to `buf`. */
#pragma once

#include "core/buf.h"

/* gf_help_format - the main options, in at most two screens of 24 lines and 80 columns. */
void gf_help_format(struct gf_buf *buf);

/* gf_help_format_all - every option. tools/deb/manuals makes the man page from this text. */
void gf_help_format_all(struct gf_buf *buf);
