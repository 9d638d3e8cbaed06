/* Sets and deletes the key of an unfinished import. See rdb_mark.h. */
#include "tools/rdb_mark.h"

#include <inttypes.h>
#include <stdio.h>

#include "protocol/rdb/requests.h"
#include "shards/storage/log/partial.h"
#include "tools/server_facts.h"

#define VALUE_SIZE 48

/* Both words may be NULL. */
static struct client_element ask(struct client *client, const char *command, const char *argument,
                                 const char *value)
{
    struct gf_rdb_requests requests;

    gf_rdb_requests_init(&requests, NULL);
    gf_rdb_request_begin_alone(&requests, command);
    if (argument)
        gf_rdb_request_add_text(&requests, argument);
    if (value)
        gf_rdb_request_add_text(&requests, value);
    gf_rdb_request_end(&requests);
    client_send(client, &requests.chain);
    gf_rdb_requests_deinit(&requests);
    return client_read(client);
}

static const char *value_of(uint64_t file_size, char text[VALUE_SIZE])
{
    snprintf(text, VALUE_SIZE, "import of %" PRIu64 " bytes", file_size);
    return text;
}

/* INFO counts only the keys of one node, and on a core's port DBSIZE only those of that core. */
static bool is_known_empty(struct client *client)
{
    struct client_element answer = ask(client, "INFO", "server", NULL);
    char text[VALUE_SIZE];

    if (answer.type != '$' || gf_bytes_match(GF_BYTES("*port_of_core:*"), answer.text, false))
        return false;
    for (uint32_t db = 0; db < SERVER_DATABASES_MAX; db++) {
        snprintf(text, sizeof(text), "%" PRIu32, db);
        answer = ask(client, "SELECT", text, NULL);
        if (answer.type == '-')
            return gf_bytes_is(answer.text, "ERR DB index is out of range");
        answer = ask(client, "DBSIZE", NULL, NULL);
        if (answer.type != ':' || answer.number > 0)
            return false;
    }
    return true;
}

void rdb_mark_set(struct client *client, uint64_t file_size)
{
    char text[VALUE_SIZE];

    if (is_known_empty(client) && ask(client, "SELECT", "0", NULL).type == '+')
        (void)ask(client, "SET", GF_PARTIAL_KEY, value_of(file_size, text));
}

void rdb_mark_clear(struct client *client, uint64_t file_size)
{
    struct client_element answer;
    char text[VALUE_SIZE];

    if (ask(client, "SELECT", "0", NULL).type != '+')
        return;
    answer = ask(client, "GET", GF_PARTIAL_KEY, NULL);
    if (answer.type != '$' || !gf_bytes_is(answer.text, value_of(file_size, text)))
        return;
    answer = ask(client, "DEL", GF_PARTIAL_KEY, NULL);
    if (answer.type == '-')
        client_fail(client->failure, "all keys are loaded, but %s stays: %.*s", GF_PARTIAL_KEY,
                    (int)answer.text.size, answer.text.data);
    server_await_whole(client);
}
