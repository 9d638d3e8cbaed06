/* What CLUSTER FIGURES asks another node, in any kind of cluster (commands/figures_command.h). */
#pragma once

#include "core/text.h"

#define GF_FIGURES_REQUEST GF_BYTES("*2\r\n$4\r\nINFO\r\n$7\r\nfigures\r\n")

/* Not in election timeouts: the console asks every 2 seconds, however long those are. */
#define GF_FIGURES_PATIENCE_NS 1000000000u

/* gf_figures_line - the text of the reply, without the title of its section. */
static inline struct gf_bytes gf_figures_line(struct gf_bytes text)
{
    (void)gf_text_cut(&text, '\n');
    return text;
}
