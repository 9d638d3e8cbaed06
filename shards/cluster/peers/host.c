/* Host names and addresses. See host.h. */
#include "shards/cluster/peers/host.h"

#include <stdio.h>

bool gf_host_is_numeric(const char *host)
{
    return strlen(host) < GF_ADDRESS_TEXT_MAX &&
           (strchr(host, ':') || host[strspn(host, ".0123456789")] == '\0');
}

static bool begins_with(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

bool gf_host_is_loopback(const char *ip)
{
    return gf_host_is_numeric(ip) &&
           (begins_with(ip, "127.") || begins_with(ip, "::ffff:127.") || strcmp(ip, "::1") == 0);
}

bool gf_host_is_in_bind(const char *ip, const char *bind)
{
    while (*bind) {
        struct gf_bytes word = {.data = bind + strspn(bind, " -")};

        word.size = strcspn(word.data, " ");
        if (gf_bytes_is(word, ip))
            return true;
        bind = word.data + word.size;
    }
    return false;
}

void gf_host_of(const struct gf_address *address, char ret_ip[GF_ADDRESS_TEXT_MAX])
{
    bool has_brackets = address->text[0] == '[';
    const char *first = address->text + has_brackets;
    size_t size = strcspn(first, has_brackets ? "]" : ":");

    memcpy(ret_ip, first, size);
    ret_ip[size] = '\0';
}

void gf_host_resolve(struct gf_driver *driver, const char *host, char ret_ip[GF_NODE_NAME_MAX])
{
    snprintf(ret_ip, GF_NODE_NAME_MAX, "%s", host);
    if (driver->ops->resolve)
        driver->ops->resolve(driver, ret_ip, GF_NODE_NAME_MAX);
}

bool gf_host_is_listened_on(const char *ip, const char *bind)
{
    bool is_ipv6 = strchr(ip, ':') != NULL;

    return gf_host_is_in_bind(ip, bind) || gf_host_is_in_bind(is_ipv6 ? "::*" : "*", bind) ||
           gf_host_is_in_bind(is_ipv6 ? "::" : "0.0.0.0", bind);
}
