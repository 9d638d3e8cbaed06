/* See server_facts.h. */
#include "tools/server_facts.h"

#include "core/text.h"
#include "shards/storage/log/partial.h"
#include "tools/progress.h"

#define HEALTH_TRIES_MAX 25u
#define HEALTH_REST_MS 200u

static void line_take(struct server_facts *facts, struct gf_bytes line)
{
    struct gf_bytes name = gf_text_cut(&line, ':');
    struct gf_bytes value = gf_text_cut(&line, '\r');
    uint64_t db;

    if (gf_bytes_is(name, "port_of_core"))
        client_fail(CLIENT_FAILED,
                    "this port shows the keys of one core: use the node's main port");
    if (gf_bytes_is(name, "gofish_version"))
        facts->is_gofish = true;
    else if (gf_bytes_is(name, "redis_mode") || gf_bytes_is(name, "server_mode"))
        facts->is_redis_cluster = gf_bytes_is(value, "cluster");
    else if (gf_bytes_is(name, "cluster_version") || gf_bytes_is(name, "cluster_map_version"))
        facts->is_member = true;
    else if (gf_bytes_is(name, "number_of_libraries"))
        facts->has_libraries = !gf_bytes_is(value, "0");
    else if (gf_bytes_is(name, "source_state"))
        facts->has_partial_copy =
            !gf_bytes_is(value, "following") && !gf_bytes_is(value, "reconnecting");
    else if (gf_text_take(&name, "db") && gf_bytes_parse_u64(name, &db) &&
             db < SERVER_DATABASES_MAX)
        facts->has_keys[db] = true;
}

struct server_facts server_facts_ask(struct client *client)
{
    struct server_facts facts = {0};
    struct gf_chain request = {0};
    struct client_element info;

    gf_chain_append(&request, GF_BYTES("*1\r\n$4\r\nINFO\r\n"));
    client_send(client, &request);
    info = client_read(client);
    if (info.type != '$')
        client_fail(CLIENT_FAILED, "the server answers INFO with: %.*s", (int)info.text.size,
                    info.text.data);
    while (info.text.size > 0)
        line_take(&facts, gf_text_cut(&info.text, '\n'));
    facts.is_redis_cluster &= !facts.is_gofish;
    return facts;
}

void server_await_whole(struct client *client)
{
    bool is_partial = true;

    for (uint32_t tries = 0; is_partial && tries < HEALTH_TRIES_MAX; tries++) {
        struct gf_chain request = {0};
        struct client_element answer;

        gf_chain_append(&request, GF_BYTES("*1\r\n$6\r\nHEALTH\r\n"));
        client_send(client, &request);
        answer = client_read(client);
        is_partial = answer.type == '-' && gf_text_take(&answer.text, GF_PARTIAL_CODE);
        progress_rest(HEALTH_REST_MS);
    }
}
