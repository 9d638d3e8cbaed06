/* See print.h. */
#include "modules/document/print.h"

#include "core/list.h"
#include "modules/document/number.h"
#include "protocol/json/escape.h"

#define FLOAT_STEPS 3 /* for finding its digits */

static void room_make(struct gf_json_writer *json, size_t size)
{
    struct gf_doc_printer *printer = gf_container(json, struct gf_doc_printer, json);

    json->has_failed = !gf_doc_output_grow(printer->out, size);
}

struct gf_doc_printer gf_doc_printer_of(struct gf_doc_output *out, const struct gf_doc_style *style)
{
    return (struct gf_doc_printer){
        .json = {.out = &out->buf, .make_room = room_make, .pace = out->budget->pace},
        .out = out,
        .style = style,
    };
}

static void line_begin(struct gf_doc_printer *printer)
{
    gf_doc_output_append(printer->out, printer->style->newline);
    for (uint32_t i = 0; i < printer->depth && gf_budget_step(printer->out->budget, 1); i++)
        gf_doc_output_append(printer->out, printer->style->indent);
}

/* Writes what the style puts before a name or a value. */
static inline void item_begin(struct gf_doc_printer *printer)
{
    if (!printer->style)
        return;
    if (printer->json.needs_comma)
        gf_doc_output_append(printer->out, GF_BYTES(","));
    if (printer->is_behind_name)
        gf_doc_output_append(printer->out, printer->style->space);
    else if (printer->depth > 0)
        line_begin(printer);
    printer->json.needs_comma = false;
    printer->is_behind_name = false;
}

void gf_doc_print_begin(struct gf_doc_printer *printer, char bracket)
{
    item_begin(printer);
    gf_json_write_begin(&printer->json, bracket);
    printer->depth++;
}

void gf_doc_print_end(struct gf_doc_printer *printer, char bracket)
{
    printer->depth--;
    if (printer->style && printer->json.needs_comma)
        line_begin(printer);
    gf_json_write_end(&printer->json, bracket);
}

void gf_doc_print_name(struct gf_doc_printer *printer, struct gf_bytes name)
{
    item_begin(printer);
    if (gf_budget_step(printer->out->budget, name.size / GF_JSON_STEP_SIZE))
        gf_json_write_name(&printer->json, name);
    printer->is_behind_name = true;
}

static void scalar_print(struct gf_doc_printer *printer, struct gf_doc_node node)
{
    char number[GF_DOC_NUMBER_TEXT_MAX];
    struct gf_bytes text = GF_BYTES("null");
    size_t steps = node.kind == GF_DOC_FLOAT ? FLOAT_STEPS : node.size / GF_JSON_STEP_SIZE;

    if (!gf_budget_step(printer->out->budget, steps))
        return;
    item_begin(printer);
    if (node.kind == GF_DOC_STRING) {
        gf_json_write_string(&printer->json, gf_doc_string(node));
        return;
    }
    if (gf_doc_is_number(node))
        text = (struct gf_bytes){number, gf_doc_number_format(number, node)};
    else if (node.kind == GF_DOC_BOOLEAN)
        text = gf_doc_is_true(node) ? GF_BYTES("true") : GF_BYTES("false");
    gf_json_write_literal(&printer->json, text);
}

static void container_print(struct gf_doc_printer *printer, struct gf_doc_node node)
{
    struct gf_doc_walk walk = gf_doc_walk_of(node);

    gf_doc_print_begin(printer, walk.has_names ? '{' : '[');
    while (gf_budget_step(printer->out->budget, 1) && gf_doc_next(&walk)) {
        if (walk.has_names)
            gf_doc_print_name(printer, walk.name);
        gf_doc_print_node(printer, walk.node);
    }
    gf_doc_print_end(printer, walk.has_names ? '}' : ']');
}

void gf_doc_print_node(struct gf_doc_printer *printer, struct gf_doc_node node)
{
    if (gf_doc_is_container(node))
        container_print(printer, node);
    else
        scalar_print(printer, node);
}

bool gf_doc_print(struct gf_doc_output *out, struct gf_doc_node node)
{
    struct gf_doc_printer printer = gf_doc_printer_of(out, NULL);

    gf_doc_print_node(&printer, node);
    return gf_budget_is_open(out->budget);
}
