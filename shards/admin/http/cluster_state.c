/* See cluster_state.h. A line is "name:value" or "name:field=value,field=value". */
#include "shards/admin/http/cluster_state.h"

#include "core/text.h"
#include "shards/admin/http/result.h"
#include "shards/cluster/transport/resp.h"
#include "shards/worker.h"

struct member {
    const char *name;
    const char *lines; /* a pattern for the lines of an array; NULL: the one line of that name */
};

static const struct member of_one_leader[] = {
    {.name = "own_node"}, {.name = "leader_node"},     {.name = "leader_since_seconds"},
    {.name = "term"},     {.name = "cluster_version"}, {.name = "nodes", .lines = "node[0-9]"},
};

static const struct member of_spread[] = {
    {.name = "map"},
    {.name = "founders", .lines = "founder"},
    {.name = "voters", .lines = "voter"},
    {.name = "nodes", .lines = "node"},
    {.name = "reports", .lines = "report"},
    {.name = "moves", .lines = "move"},
    {.name = "copies", .lines = "copy"},
    {.name = "short", .lines = "short"},
    {.name = "lost", .lines = "lost"},
};

void gf_http_cluster_state_ask(struct gf_http_call *call)
{
    gf_http_batch_add_command(&call->batch, "HEALTH");
    gf_http_batch_add_command(&call->batch,
                              call->worker->directory ? "CLUSTER STATUS" : "INFO replication");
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

static void lines_write(struct gf_json_writer *json, const struct member *member,
                        struct gf_bytes text)
{
    struct gf_bytes pattern = gf_bytes_of(member->lines ? member->lines : member->name);

    while (text.size > 0) {
        struct gf_bytes line = gf_text_cut(&text, '\n');
        struct gf_bytes name = gf_text_cut(&line, ':');
        struct gf_bytes value = gf_text_cut(&line, '\r');

        if (!gf_bytes_match(pattern, name, false))
            continue;
        if (!member->lines)
            gf_json_write_name(json, name);
        if (gf_text_has_any(value, GF_BYTES("=")))
            fields_write(json, value);
        else
            scalar_write(json, name, value);
    }
}

static void members_write(struct gf_json_writer *json, const struct member *members, size_t count,
                          struct gf_bytes text)
{
    for (const struct member *member = members; member < members + count; member++) {
        if (member->lines) {
            gf_json_write_name(json, gf_bytes_of(member->name));
            gf_json_write_begin(json, '[');
        }
        lines_write(json, member, text);
        if (member->lines)
            gf_json_write_end(json, ']');
    }
}

void gf_http_cluster_state_answer(struct gf_http_call *call, struct gf_bytes replies)
{
    struct gf_json_writer *json = &call->response.json;
    struct gf_bytes health = gf_resp_next(&replies);

    if (gf_http_result_fails(call, replies))
        return;
    gf_json_write_begin(json, '{');
    gf_json_write_name(json, GF_BYTES("health"));
    gf_json_write_string(json, gf_http_result_text(health));
    gf_json_write_name(json, GF_BYTES("kind"));
    if (call->worker->directory) {
        gf_json_write_string(json, GF_BYTES("spread"));
        members_write(json, of_spread, GF_COUNT(of_spread), gf_resp_body(replies));
    } else if (gf_view_is_cluster(&call->worker->view)) {
        gf_json_write_string(json, GF_BYTES("one-leader"));
        members_write(json, of_one_leader, GF_COUNT(of_one_leader), gf_resp_body(replies));
    } else {
        gf_json_write_string(json, GF_BYTES("single"));
    }
    gf_json_write_end(json, '}');
}
