/* Parses the list of peers, and finds this node in it. */
#include "shards/cluster/peers/peer_list.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdio.h>
#include <strings.h>

#include "shards/base/settings/settings.h"
#include "shards/cluster/peers/host.h"

static const char wrong_count[] = "a cluster has 3 or 5 nodes; more can --join a spread one";
static const char wrong_name[] = "each node is written host:port, or [IPv6 address]:port";
static const char wrong_range[] = "a range is written {0..2}";

static struct gf_bytes span(const char *first, const char *end)
{
    return (struct gf_bytes){.data = first, .size = (size_t)(end - first)};
}

bool gf_peer_name_parse(struct gf_peer_name *name, const char *text, uint64_t port)
{
    bool has_brackets = text[0] == '[';
    const char *end = strchrnul(text, has_brackets ? ']' : ':');
    struct gf_bytes host = span(text + has_brackets, end);

    if (has_brackets && *end++ != ']')
        return false;
    if (*end && (*end != ':' || !gf_bytes_parse_u64(gf_bytes_of(end + 1), &port)))
        return false;
    if (host.size == 0 || !gf_host_is_valid(host) || port == 0 || port > UINT16_MAX)
        return false;
    *name = (struct gf_peer_name){.port = (uint16_t)port};
    for (size_t i = 0; i < host.size; i++)
        name->host[i] = (char)tolower((unsigned char)host.data[i]);
    snprintf(name->text, sizeof(name->text), has_brackets ? "[%s]:%u" : "%s:%u", name->host,
             name->port);
    return has_brackets == (strchr(name->host, ':') != NULL);
}

static const char *add_name(struct gf_peer_list *list, const char *text, uint16_t default_port)
{
    struct gf_peer_name name;

    if (!gf_peer_name_parse(&name, text, default_port))
        return wrong_name;
    if (gf_peer_list_find(list, &name) != GF_NO_SEAT)
        return "a node is named twice";
    if (list->count == GF_SEATS_MAX)
        return wrong_count;
    list->seats[list->count++] = name;
    return NULL;
}

/* Numbers have at least as many digits as the first one is written with. */
static const char *add_range(struct gf_peer_list *list, const char *item, uint16_t default_port)
{
    const char *brace = strchr(item, '{');
    const char *dots = strstr(brace, "..");
    const char *end = dots ? strchr(dots, '}') : NULL;
    const char *wrong = NULL;
    uint64_t first, last;

    if (!end || !gf_bytes_parse_u64(span(brace + 1, dots), &first) ||
        !gf_bytes_parse_u64(span(dots + 2, end), &last) || first > last)
        return wrong_range;
    for (uint64_t i = 0; !wrong && i <= last - first; i++) {
        char text[GF_PEER_TEXT_MAX];

        snprintf(text, sizeof(text), "%.*s%0*" PRIu64 "%s", (int)(brace - item), item,
                 (int)(dots - brace - 1), first + i, end + 1);
        wrong = add_name(list, text, default_port);
    }
    return wrong;
}

const char *gf_peer_list_parse(struct gf_peer_list *list, struct gf_bytes text,
                               uint16_t default_port)
{
    char item[GF_PEER_TEXT_MAX];
    size_t size = 0;

    list->count = 0;
    for (size_t i = 0; i <= text.size; i++) {
        if (i < text.size && text.data[i] != ',' && text.data[i] != ' ') {
            if (size + 1 == sizeof(item) || text.data[i] == '\0')
                return wrong_name;
            item[size++] = text.data[i];
        } else if (size > 0) {
            const char *wrong;

            item[size] = '\0';
            size = 0;
            wrong = strchr(item, '{') ? add_range(list, item, default_port)
                                      : add_name(list, item, default_port);
            if (wrong)
                return wrong;
        }
    }
    return list->count == 3 || list->count == 5 ? NULL : wrong_count;
}

void gf_peer_list_format(const struct gf_peer_list *list, char ret_text[GF_PEER_LIST_TEXT_MAX])
{
    size_t size = 0;

    ret_text[0] = '\0';
    for (uint32_t seat = 0; seat < list->count; seat++)
        size += (size_t)snprintf(ret_text + size, GF_PEER_LIST_TEXT_MAX - size, "%s%s",
                                 seat > 0 ? "," : "", list->seats[seat].text);
}

uint32_t gf_peer_list_find(const struct gf_peer_list *list, const struct gf_peer_name *name)
{
    for (uint32_t seat = 0; seat < list->count; seat++) {
        if (strcmp(list->seats[seat].text, name->text) == 0)
            return seat;
    }
    return GF_NO_SEAT;
}

bool gf_peer_list_equal(const struct gf_peer_list *list, const struct gf_peer_list *other)
{
    for (uint32_t seat = 0; seat < list->count; seat++) {
        if (gf_peer_list_find(other, &list->seats[seat]) != seat)
            return false;
    }
    return list->count == other->count;
}

const char *gf_peer_list_conflict(const struct gf_peer_list *stored,
                                  const struct gf_peer_list *given)
{
    if (given->count != stored->count)
        return "the size of a cluster cannot change";
    for (uint32_t seat = 0; seat < given->count; seat++) {
        uint32_t former = gf_peer_list_find(stored, &given->seats[seat]);

        if (former != GF_NO_SEAT && former != seat)
            return "their order cannot change";
    }
    return NULL;
}

bool gf_peer_list_overlaps(const struct gf_peer_list *list, const struct gf_peer_list *other)
{
    for (uint32_t seat = 0; seat < list->count; seat++) {
        if (gf_peer_list_find(other, &list->seats[seat]) != GF_NO_SEAT)
            return true;
    }
    return false;
}

/* ---- which seat is this process ------------------------------------------------------------ */

struct self {
    const struct gf_peer_list *list;
    const struct gf_settings *settings;
    struct gf_driver *driver;
    char name[GF_PEER_TEXT_MAX];
};

static bool has_name(const struct self *self, const struct gf_peer_name *peer)
{
    return strcasecmp(self->name, peer->host) == 0 || strcasecmp(self->name, peer->text) == 0;
}

static bool has_first_label(const struct self *self, const struct gf_peer_name *peer)
{
    size_t size = strcspn(peer->host, ".");

    return !gf_host_is_numeric(peer->host) && size == strcspn(self->name, ".") &&
           strncasecmp(self->name, peer->host, size) == 0;
}

static bool has_port(const struct self *self, const struct gf_peer_name *peer)
{
    return peer->port == gf_settings_main_port(self->settings);
}

/* A machine can listen only on its own addresses. */
static bool has_local_address(const struct self *self, const struct gf_peer_name *peer)
{
    struct gf_driver *driver = self->driver;
    char ip[GF_NODE_NAME_MAX];
    int handle;

    if (!driver->ops->listen_undo)
        return true;
    gf_host_resolve(driver, peer->host, ip);
    handle = driver->ops->listen(driver, ip, 0, GF_LISTEN_TRIAL);
    if (handle >= 0)
        driver->ops->listen_undo(driver, handle);
    return handle >= 0;
}

static bool has_bound_address(const struct self *self, const struct gf_peer_name *peer)
{
    char ip[GF_NODE_NAME_MAX];

    gf_host_resolve(self->driver, peer->host, ip);
    return gf_host_is_in_bind(ip, self->settings->bind) ||
           gf_host_is_in_bind(peer->host, self->settings->bind);
}

/* `seats` has a bit for each candidate. A single candidate stays. */
static uint32_t narrow(const struct self *self, uint32_t seats,
                       bool (*fits)(const struct self *self, const struct gf_peer_name *peer))
{
    if (__builtin_popcount(seats) == 1)
        return seats;
    for (uint32_t seat = 0; seat < self->list->count; seat++) {
        if ((seats & 1u << seat) && !fits(self, &self->list->seats[seat]))
            seats &= ~(1u << seat);
    }
    return seats;
}

static struct self self_of(const struct gf_peer_list *list, const struct gf_settings *settings,
                           struct gf_driver *driver)
{
    struct self self = {.list = list, .settings = settings, .driver = driver};

    if (settings->node_name[0])
        snprintf(self.name, sizeof(self.name), "%s", settings->node_name);
    else if (driver->ops->host_name)
        driver->ops->host_name(driver, self.name, sizeof(self.name));
    return self;
}

uint32_t gf_peer_list_find_self(const struct gf_peer_list *list, const struct gf_settings *settings,
                                struct gf_driver *driver)
{
    struct self self = self_of(list, settings, driver);
    uint32_t all = (1u << list->count) - 1;
    uint32_t seats = narrow(&self, all, has_name);

    if (seats == 0)
        seats = narrow(&self, all, has_first_label);
    /* Several nodes may run on this machine, and only one of them be listed by its name. */
    if (!settings->node_name[0]) {
        uint32_t by_port = narrow(&self, all, has_port);

        if (by_port != 0 && (seats & by_port) == 0)
            seats = by_port;
    }
    seats = narrow(&self, seats, has_port);
    seats = narrow(&self, seats, has_local_address);
    seats = narrow(&self, seats, has_bound_address);
    return __builtin_popcount(seats) == 1 ? (uint32_t)__builtin_ctz(seats) : GF_NO_SEAT;
}

uint32_t gf_peer_list_find_proven_self(const struct gf_peer_list *list,
                                       const struct gf_settings *settings, struct gf_driver *driver)
{
    struct self self = self_of(list, settings, driver);
    uint32_t seat = gf_peer_list_find_self(list, settings, driver);
    const struct gf_peer_name *peer = seat != GF_NO_SEAT ? &list->seats[seat] : NULL;

    if (!peer || !has_port(&self, peer))
        return GF_NO_SEAT;
    return has_name(&self, peer) || has_first_label(&self, peer) ||
                   (has_local_address(&self, peer) && has_bound_address(&self, peer))
               ? seat
               : GF_NO_SEAT;
}

bool gf_peer_name_of_options(struct gf_peer_name *name, const struct gf_settings *settings,
                             struct gf_driver *driver)
{
    char host[GF_NODE_NAME_MAX] = "localhost";

    if (driver->ops->host_name)
        driver->ops->host_name(driver, host, sizeof(host));
    return gf_peer_name_parse(name, settings->node_name[0] ? settings->node_name : host,
                              gf_settings_main_port(settings));
}

bool gf_peer_name_leads_here(const struct gf_peer_name *name, const struct gf_settings *settings,
                             struct gf_driver *driver)
{
    struct self self = self_of(NULL, settings, driver);

    return driver->ops->listen_undo && has_port(&self, name) && has_local_address(&self, name) &&
           (!settings->bind_is_given || has_bound_address(&self, name) ||
            gf_host_is_listened_on(name->host, settings->bind));
}

/* The DNS may be down at a start. Two full names that share only their first label differ. */
bool gf_peer_name_may_be_self(const struct gf_peer_name *name, const struct gf_settings *settings,
                              struct gf_driver *driver)
{
    struct self self = self_of(NULL, settings, driver);
    bool are_full = strchr(self.name, '.') && strchr(name->host, '.');
    char ip[GF_NODE_NAME_MAX];

    if (!has_port(&self, name))
        return strcasecmp(self.name, name->text) == 0;
    if (has_name(&self, name) || (has_first_label(&self, name) && !are_full))
        return true;
    gf_host_resolve(driver, name->host, ip);
    return gf_host_is_numeric(ip) ? gf_peer_name_leads_here(name, settings, driver)
                                  : !settings->node_name[0];
}
