/* See build.h. An open value has room for the longest head. Its body moves up when it is closed. */
#include "modules/document/build.h"

#include <math.h>

#include "modules/document/floats.h"
#include "modules/document/names.h"
#include "modules/document/number.h"

#define MOVE_SIZE 65536u   /* bytes that are moved between two steps */
#define PACKED_COUNT_MIN 8 /* fewer floats do not pay for the longer head */

size_t gf_doc_head_write(char *to, enum gf_doc_kind kind, size_t size, uint32_t count)
{
    static const struct {
        uint8_t short_tag, short_count, long_tag;
    } tags[] = {
        [GF_DOC_STRING] = {GF_DOC_TAG_STRING, GF_DOC_SHORT_COUNT, GF_DOC_TAG_LONG_STRING},
        [GF_DOC_ARRAY] = {GF_DOC_TAG_ARRAY, GF_DOC_TINY_COUNT, GF_DOC_TAG_LONG_ARRAY},
        [GF_DOC_OBJECT] = {GF_DOC_TAG_OBJECT, GF_DOC_TINY_COUNT, GF_DOC_TAG_LONG_OBJECT},
    };
    struct gf_doc_form form;

    if (size < tags[kind].short_count) {
        *to = (char)(tags[kind].short_tag + size);
        return 1;
    }
    *to = (char)(tags[kind].long_tag + (size > UINT8_MAX) + (size > UINT16_MAX));
    form = gf_doc_forms[(uint8_t)*to];
    to = gf_doc_field_write(to + 1, form.size, size);
    gf_doc_field_write(to, form.head_size - form.size - 1u, count);
    return form.head_size;
}

static void field_put(struct gf_doc_output *out, uint32_t size, uint64_t value)
{
    char *to = gf_doc_output_extend(out, size);

    if (to)
        gf_doc_field_write(to, size, value);
}

void gf_doc_put_null(struct gf_doc_output *out)
{
    field_put(out, 1, GF_DOC_TAG_NULL);
}

void gf_doc_put_boolean(struct gf_doc_output *out, bool value)
{
    field_put(out, 1, value ? GF_DOC_TAG_TRUE : GF_DOC_TAG_FALSE);
}

void gf_doc_put_string(struct gf_doc_output *out, struct gf_bytes text)
{
    char head[GF_DOC_HEAD_SIZE_MAX];
    size_t size = gf_doc_head_write(head, GF_DOC_STRING, text.size, 0);

    gf_doc_output_append(out, (struct gf_bytes){head, size});
    gf_doc_output_append(out, text);
}

bool gf_doc_put_integer(struct gf_doc_output *out, __int128 value)
{
    char number[GF_DOC_NUMBER_SIZE_MAX];
    size_t size = gf_doc_pack_integer(number, value);

    gf_doc_output_append(out, (struct gf_bytes){number, size});
    return size > 0;
}

bool gf_doc_put_double(struct gf_doc_output *out, double value)
{
    char number[GF_DOC_NUMBER_SIZE_MAX];
    size_t size = gf_doc_pack_double(number, value);

    gf_doc_output_append(out, (struct gf_bytes){number, size});
    return size > 0;
}

void gf_doc_put_node(struct gf_doc_output *out, struct gf_doc_node node)
{
    if (node.head_size == 0)
        field_put(out, 1, node.tag);
    gf_doc_output_append(out, (struct gf_bytes){gf_doc_start(node), node.head_size + node.size});
}

size_t gf_doc_open(struct gf_doc_output *out)
{
    size_t start = out->buf.size;

    gf_doc_output_extend(out, GF_DOC_HEAD_SIZE_MAX);
    return start;
}

/* An open value as a node without a head. */
static struct gf_doc_node open_node(const struct gf_doc_output *out, size_t start,
                                    enum gf_doc_kind kind)
{
    size_t offset = start + GF_DOC_HEAD_SIZE_MAX;

    return (struct gf_doc_node){
        .body = out->buf.data + offset, .size = (uint32_t)(out->buf.size - offset), .kind = kind};
}

void gf_doc_close(struct gf_doc_output *out, size_t start, enum gf_doc_kind kind, uint32_t count)
{
    struct gf_doc_node node;
    char *to;

    if (!gf_budget_is_open(out->budget))
        return;
    node = open_node(out, start, kind);
    to = out->buf.data + start;
    to += gf_doc_head_write(to, kind, node.size, count);
    out->buf.size -= (size_t)(node.body - to);
    for (size_t at = 0; to != node.body && at < node.size; at += MOVE_SIZE) {
        size_t size = node.size - at < MOVE_SIZE ? node.size - at : MOVE_SIZE;

        memmove(to + at, node.body + at, size);
        gf_budget_step(out->budget, size / GF_PACE_STEP_SIZE);
    }
}

/* Replaces the output from `offset` on with `tail`, and frees that. */
static void tail_replace(struct gf_doc_output *out, size_t offset, struct gf_doc_output *tail)
{
    out->buf.size = offset;
    gf_doc_output_append(out, gf_doc_output_bytes(tail));
    gf_doc_output_deinit(tail);
}

/* ---- repeated names -------------------------------------------------------------------------- */

static void repeats_remove(struct gf_doc_output *out, size_t start, struct gf_doc_names *names)
{
    struct gf_doc_walk walk = gf_doc_walk_of(open_node(out, start, GF_DOC_OBJECT));
    struct gf_doc_output members = {.budget = out->budget};

    while (gf_budget_is_open(out->budget) && gf_doc_next(&walk)) {
        struct gf_doc_node last = gf_doc_names_take(names, walk.name);

        if (last.body) {
            gf_doc_put_string(&members, walk.name);
            gf_doc_put_node(&members, last);
        }
    }
    tail_replace(out, start + GF_DOC_HEAD_SIZE_MAX, &members);
}

void gf_doc_close_object(struct gf_doc_output *out, size_t start, uint32_t count)
{
    struct gf_doc_names names;

    if (count > 1 && gf_budget_is_open(out->budget)) {
        gf_doc_names_init(&names, open_node(out, start, GF_DOC_OBJECT), count, out->budget);
        if (names.count < count)
            repeats_remove(out, start, &names);
        count = names.count;
        gf_doc_names_deinit(&names);
    }
    gf_doc_close(out, start, GF_DOC_OBJECT, count);
}

/* ---- packed floats --------------------------------------------------------------------------- */

static bool has_only_numbers(struct gf_doc_node array, struct gf_budget *budget)
{
    for (struct gf_doc_walk walk = gf_doc_walk_of(array); gf_doc_next(&walk);) {
        if (!gf_doc_is_number(walk.node) || !gf_budget_step(budget, 1))
            return false;
    }
    return true;
}

/* The tag under which the elements lose nothing and take less room; or 0. */
static uint8_t exact_tag(struct gf_doc_node array, uint32_t count, struct gf_budget *budget)
{
    uint8_t tag = GF_DOC_TAG_FP64_SHORT;

    if (count < PACKED_COUNT_MIN)
        return 0;
    for (struct gf_doc_walk walk = gf_doc_walk_of(array); gf_doc_next(&walk);) {
        double value;

        if (walk.node.kind != GF_DOC_FLOAT || !gf_budget_step(budget, 1))
            return 0;
        value = gf_doc_double(walk.node);
        if ((double)(float)value != value)
            tag = GF_DOC_TAG_FP64;
        if ((size_t)count * gf_doc_forms[tag].size + GF_DOC_FLOATS_HEAD_SIZE > array.size)
            return 0;
    }
    return tag;
}

static bool floats_pack(struct gf_doc_output *out, size_t start, uint32_t count, uint8_t tag)
{
    struct gf_doc_walk walk = gf_doc_walk_of(open_node(out, start, GF_DOC_ARRAY));
    struct gf_doc_output packed = {.budget = out->budget};
    size_t size = (size_t)count * gf_doc_forms[tag].size;
    bool fits = true;

    gf_doc_output_reserve(&packed, GF_DOC_FLOATS_HEAD_SIZE + size);
    field_put(&packed, 1, GF_DOC_TAG_FLOATS);
    field_put(&packed, sizeof(uint32_t), size);
    field_put(&packed, 1, tag);
    while (gf_doc_next(&walk) && gf_budget_step(out->budget, 1)) {
        uint64_t bits = gf_doc_float_bits(tag, gf_doc_double(walk.node));

        fits = fits && isfinite(gf_doc_float_value(tag, bits));
        field_put(&packed, gf_doc_forms[tag].size, bits);
    }
    tail_replace(out, start, &packed);
    return fits;
}

bool gf_doc_close_array(struct gf_doc_output *out, size_t start, uint32_t count,
                        enum gf_doc_floats floats)
{
    uint8_t tag = 0;

    if (!gf_budget_is_open(out->budget))
        return true;
    if (floats == GF_DOC_EXACT)
        tag = exact_tag(open_node(out, start, GF_DOC_ARRAY), count, out->budget);
    else if (count > 0 && has_only_numbers(open_node(out, start, GF_DOC_ARRAY), out->budget))
        tag = floats;
    if (tag != 0)
        return floats_pack(out, start, count, tag);
    gf_doc_close(out, start, GF_DOC_ARRAY, count);
    return true;
}
