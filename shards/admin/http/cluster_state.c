/* See cluster_state.h. A line is "name:value" or "name:field=value,field=value". */
#include "shards/admin/http/cluster_state.h"

#include "core/text.h"
#include "shards/admin/commands/cluster_kind.h"
#include "shards/admin/http/result.h"
#include "shards/cluster/transport/resp.h"

void gf_http_cluster_state_ask(struct gf_http_call *call)
{
    gf_http_batch_add_command(&call->batch, "HEALTH");
    gf_http_batch_add_command(&call->batch, gf_cluster_kind_of(call->worker)->status_command);
}

/* A zone may be called 1. */
static void scalar_write(struct gf_json_writer *json, struct gf_bytes name, struct gf_bytes value)
{
    int64_t number;

    if (!gf_bytes_is(name, "zone") && gf_bytes_parse_i64(value, &number))
        gf_json_write_literal(json, value);
    else
        gf_json_write_string(json, value);
}

static void fields_write(struct gf_json_writer *json, struct gf_bytes fields)
{
    gf_json_write_begin(json, '{');
    while (fields.size > 0) {
        struct gf_bytes value = gf_text_cut(&fields, ',');
        struct gf_bytes name = gf_text_cut(&value, '=');

        gf_json_write_name(json, name);
        scalar_write(json, name, value);
    }
    gf_json_write_end(json, '}');
}

static void lines_write(struct gf_json_writer *json, const struct gf_status_part *part,
                        struct gf_bytes text)
{
    struct gf_bytes pattern = gf_bytes_of(part->lines ? part->lines : part->name);

    while (text.size > 0) {
        struct gf_bytes line = gf_text_cut(&text, '\n');
        struct gf_bytes name = gf_text_cut(&line, ':');
        struct gf_bytes value = gf_text_cut(&line, '\r');

        if (!gf_bytes_match(pattern, name, false))
            continue;
        if (!part->lines)
            gf_json_write_name(json, name);
        if (gf_text_has_any(value, GF_BYTES("=")))
            fields_write(json, value);
        else
            scalar_write(json, name, value);
    }
}

static void parts_write(struct gf_json_writer *json, const struct gf_status_part *parts,
                        struct gf_bytes text)
{
    for (const struct gf_status_part *part = parts; part->name; part++) {
        if (part->lines) {
            gf_json_write_name(json, gf_bytes_of(part->name));
            gf_json_write_begin(json, '[');
        }
        lines_write(json, part, text);
        if (part->lines)
            gf_json_write_end(json, ']');
    }
}

void gf_http_cluster_state_answer(struct gf_http_call *call, struct gf_bytes replies)
{
    const struct gf_cluster_kind *kind = gf_cluster_kind_of(call->worker);
    struct gf_json_writer *json = &call->response.json;
    struct gf_bytes health = gf_resp_next(&replies);

    if (gf_http_result_fails(call, replies))
        return;
    gf_json_write_begin(json, '{');
    gf_json_write_name(json, GF_BYTES("health"));
    gf_json_write_string(json, gf_http_result_text(health));
    gf_json_write_name(json, GF_BYTES("kind"));
    gf_json_write_string(json, gf_bytes_of(kind->name));
    parts_write(json, kind->status_parts, gf_resp_body(replies));
    gf_json_write_end(json, '}');
}
