/* See cluster_ask.h. */
#include "tools/cluster_ask.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "protocol/reply.h"

static void on_timeout(int number)
{
    static const char text[] = ": this node does not answer; ask another one\n";
    const char *name = program_invocation_short_name;

    (void)number;
    (void)!write(STDERR_FILENO, name, strlen(name)); /* the exit status says it too */
    (void)!write(STDERR_FILENO, text, sizeof(text) - 1);
    _exit(CLIENT_FAILED);
}

void ask_limit(unsigned seconds)
{
    (void)signal(SIGALRM, on_timeout); /* cannot fail for this signal */
    alarm(seconds);
}

struct gf_bytes ask(struct client *client, const char *const *words)
{
    struct gf_chain chain = {0};
    struct client_element answer;
    struct gf_reply request;
    size_t count = 0;

    while (words[count])
        count++;
    gf_reply_init(&request, &chain, 2);
    gf_reply_array(&request, count);
    for (size_t i = 0; i < count; i++)
        gf_reply_bulk_text(&request, words[i]);
    gf_reply_end(&request);
    client_send(client, &chain);
    answer = client_read(client);
    if (answer.type == '-')
        client_fail(CLIENT_FAILED, "%.*s", (int)answer.text.size, answer.text.data);
    return answer.text;
}

struct gf_bytes text_after(struct gf_bytes text, const char *label, const char *ends)
{
    const char *at = memmem(text.data, text.size, label, strlen(label));
    const char *end = text.data + text.size;
    struct gf_bytes value = {.data = at ? at + strlen(label) : end};

    while (value.data + value.size < end && !strchr(ends, value.data[value.size]))
        value.size++;
    return value;
}

int64_t number_after(struct gf_bytes text, const char *label)
{
    int64_t number;

    if (!gf_bytes_parse_i64(text_after(text, label, ",\r"), &number))
        client_fail(CLIENT_FAILED, "this server is not a node of a go-fish cluster");
    return number;
}

int64_t figure_after(struct gf_bytes text, const char *label)
{
    return text_after(text, label, ",\r").size > 0 ? number_after(text, label) : 0;
}

void ask_to_confirm(const char *action)
{
    char answer[32];

    printf("Type '%s' to go on: ", action);
    fflush(stdout);
    if (!fgets(answer, sizeof(answer), stdin) || strncmp(answer, action, strlen(action)) != 0 ||
        strcmp(answer + strlen(action), "\n") != 0)
        client_fail(CLIENT_FAILED, "not confirmed; nothing was changed");
}
