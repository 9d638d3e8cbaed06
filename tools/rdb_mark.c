/* Sets and deletes the key of an unfinished import. See rdb_mark.h. */
#include "tools/rdb_mark.h"

#include <inttypes.h>
#include <stdio.h>

#include "protocol/rdb/requests.h"
#include "shards/storage/log/partial.h"

#define VALUE_SIZE 48

/* `value` may be NULL. */
static struct client_element ask(struct client *client, const char *command, const char *argument,
                                 const char *value)
{
    struct gf_rdb_requests requests;

    gf_rdb_requests_init(&requests, NULL);
    gf_rdb_request_begin(&requests, command, gf_bytes_of(argument));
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

void rdb_mark_set(struct client *client, uint64_t file_size)
{
    struct client_element info = ask(client, "INFO", "keyspace", NULL);
    char text[VALUE_SIZE];

    if (info.type == '$' && !gf_bytes_match(GF_BYTES("*:keys=*"), info.text, false) &&
        ask(client, "SELECT", "0", NULL).type == '+')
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
}
