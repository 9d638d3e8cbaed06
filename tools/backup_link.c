/* Writes requests, and sorts the errors that answer them. See backup_link.h. */
#include "tools/backup_link.h"

#include <stdarg.h>
#include <string.h>

#include "core/list.h"
#include "core/text.h"

static const char *const passing_errors[] = {
    "LOADING", "CLUSTERDOWN", "TRYAGAIN", "MASTERDOWN", "UNBLOCKED", "NOREPLICAS",
    "BUSY ",   "READONLY",    "OOM",      "MISCONF",    "HINTSFULL", "ERR max number",
};

static bool request_done(struct gf_rdb_requests *requests)
{
    gf_container(requests, struct backup_link, requests)->unread_count++;
    return true;
}

void backup_link_init(struct backup_link *link, const char *name, struct client_options options)
{
    *link = (struct backup_link){.name = name, .options = options};
    gf_rdb_requests_init(&link->requests, request_done);
}

void backup_link_close(struct backup_link *link)
{
    if (link->is_open)
        client_close(&link->client);
    gf_rdb_requests_deinit(&link->requests);
    backup_link_init(link, link->name, link->options);
}

struct client *backup_link_connect(struct backup_link *link)
{
    if (!link->is_open) {
        link->is_open = true;
        client_open(&link->client, &link->options);
    }
    return &link->client;
}

static void request_format(struct backup_link *link, const char *format, va_list values)
{
    struct gf_rdb_requests *requests = &link->requests;
    struct gf_bytes rest = gf_bytes_of(format);
    char command[32] = "", number[GF_I64_TEXT_MAX];
    struct gf_bytes word = gf_text_cut(&rest, ' ');

    GF_ASSERT(word.size < sizeof(command));
    memcpy(command, word.data, word.size);
    gf_rdb_request_begin_alone(requests, command);
    while (rest.size > 0) {
        word = gf_text_cut(&rest, ' ');
        if (gf_bytes_is(word, "%b"))
            word = va_arg(values, struct gf_bytes);
        else if (gf_bytes_is(word, "%u"))
            word = gf_bytes_of_u64(number, va_arg(values, uint64_t));
        gf_rdb_request_add(requests, word);
    }
    gf_rdb_request_end(requests);
}

void backup_link_add(struct backup_link *link, const char *format, ...)
{
    va_list values;

    va_start(values, format);
    request_format(link, format, values);
    va_end(values);
}

struct client_element backup_link_read_any(struct backup_link *link)
{
    struct client_element answer;

    GF_ASSERT(link->unread_count > 0);
    if (!gf_chain_empty(&link->requests.chain))
        client_send(backup_link_connect(link), &link->requests.chain);
    answer = client_read(&link->client);
    link->unread_count--;
    for (size_t i = 0; answer.type == '-' && i < GF_COUNT(passing_errors); i++) {
        struct gf_bytes text = answer.text;

        if (gf_text_take(&text, passing_errors[i]))
            client_fail(CLIENT_FAILED, "%.*s", (int)answer.text.size, answer.text.data);
    }
    return answer;
}

struct client_element backup_link_read(struct backup_link *link)
{
    struct client_element answer = backup_link_read_any(link);

    if (answer.type == '-')
        client_stop("%s refuses: %.*s", link->name, (int)answer.text.size, answer.text.data);
    return answer;
}

void backup_link_drain(struct backup_link *link, uint64_t left_count)
{
    while (link->unread_count > left_count) {
        struct client_element answer = backup_link_read(link);

        client_skip(&link->client, &answer);
    }
}

struct client_element backup_link_ask(struct backup_link *link, const char *format, ...)
{
    va_list values;

    va_start(values, format);
    request_format(link, format, values);
    va_end(values);
    backup_link_drain(link, 1);
    return backup_link_read(link);
}

struct gf_bytes backup_field(struct gf_bytes text, const char *label)
{
    const char *at = memmem(text.data, text.size, label, strlen(label));
    struct gf_bytes value;

    if (!at)
        return GF_BYTES("");
    text = gf_text_skip(text, (size_t)(at - text.data) + strlen(label));
    value = gf_text_cut(&text, '\r');
    return gf_text_cut(&value, ',');
}

uint64_t backup_field_number(struct gf_bytes text, const char *label)
{
    uint64_t number;

    return gf_bytes_parse_u64(backup_field(text, label), &number) ? number : 0;
}
