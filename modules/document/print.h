/* From a packed document to JSON text, as RedisJSON writes it. Failures end the output's budget. */
#pragma once

#include "modules/document/node.h"
#include "modules/document/output.h"
#include "protocol/json/writer.h"

/* gf_doc_print - appends the text without spaces. Returns whether the budget is still open. */
bool gf_doc_print(struct gf_doc_output *out, struct gf_doc_node node);

struct gf_doc_style {
    struct gf_bytes indent;  /* once for each level, at the start of a line */
    struct gf_bytes newline; /* before each element, member and closing bracket */
    struct gf_bytes space;   /* behind a colon */
};

/* For a text with a style, or with arrays and objects around nodes. It places the commas. */
struct gf_doc_printer {
    struct gf_json_writer json;
    struct gf_doc_output *out;        /* borrowed */
    const struct gf_doc_style *style; /* borrowed; or NULL */
    uint32_t depth;
    bool is_behind_name;
};

struct gf_doc_printer gf_doc_printer_of(struct gf_doc_output *out,
                                        const struct gf_doc_style *style);
void gf_doc_print_begin(struct gf_doc_printer *printer, char bracket);
void gf_doc_print_end(struct gf_doc_printer *printer, char bracket);
void gf_doc_print_name(struct gf_doc_printer *printer, struct gf_bytes name);
void gf_doc_print_node(struct gf_doc_printer *printer, struct gf_doc_node node);
