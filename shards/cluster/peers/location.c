/* Reads and writes the file `location`. See location.h. */
#include "shards/cluster/peers/location.h"

#include <inttypes.h>
#include <stdio.h>

#include "core/text.h"
#include "shards/base/settings/settings.h"
#include "shards/cluster/peers/state.h"
#include "shards/storage/log/small_files.h"

static bool line_take(struct gf_bytes *rest, const char *prefix, char *ret_value, size_t capacity)
{
    struct gf_bytes line = gf_text_cut(rest, '\n');

    if (!gf_text_take(&line, prefix) || line.size >= capacity)
        return false;
    snprintf(ret_value, capacity, "%.*s", (int)line.size, line.data);
    return true;
}

bool gf_location_parse(struct gf_location *location, struct gf_bytes text)
{
    struct gf_bytes first = gf_text_cut(&text, '\n');

    return gf_text_take(&first, "cluster ") && gf_bytes_parse_u64(first, &location->cluster) &&
           line_take(&text, "name ", location->name, sizeof(location->name)) &&
           line_take(&text, "namespace ", location->namespace_name, GF_NAMESPACE_MAX) &&
           line_take(&text, "peers ", location->peers, sizeof(location->peers)) &&
           line_take(&text, "join ", location->join, sizeof(location->join));
}

/* A pod has the line "search NAMESPACE.svc.cluster.local ...". */
void gf_location_parse_namespace(struct gf_bytes text, char ret_name[GF_NAMESPACE_MAX])
{
    ret_name[0] = '\0';
    while (text.size > 0) {
        struct gf_bytes line = gf_text_cut(&text, '\n');
        struct gf_bytes head = gf_text_cut(&line, '.');

        if (gf_text_take(&line, "svc.") && line_take(&head, "search ", ret_name, GF_NAMESPACE_MAX))
            return;
    }
}

struct gf_location gf_location_of_process(const struct gf_peer_list *given,
                                          const struct gf_settings *settings,
                                          struct gf_driver *driver)
{
    struct gf_location location = {0};
    struct gf_buf text = {0};

    gf_peer_list_format(given, location.peers);
    snprintf(location.join, sizeof(location.join), "%s", settings->join);
    if (gf_small_file_read(driver, "/etc", "resolv.conf", &text) == GF_OK)
        gf_location_parse_namespace(gf_buf_bytes(&text), location.namespace_name);
    gf_buf_deinit(&text);
    return location;
}

struct gf_location gf_location_read(uint64_t cluster, struct gf_driver *driver, const char *dir)
{
    struct gf_location location = {0};
    struct gf_buf text = {0};

    if (gf_small_file_read(driver, dir, "location", &text) != GF_OK ||
        !gf_location_parse(&location, gf_buf_bytes(&text)) ||
        (location.cluster != 0 && location.cluster != cluster))
        location = (struct gf_location){0};
    gf_buf_deinit(&text);
    return location;
}

static struct gf_buf text_of(const struct gf_location *location)
{
    struct gf_buf text = {0};

    gf_text_format(&text, "cluster %" PRIu64 "\nname %s\nnamespace %s\npeers %s\njoin %s\n",
                   location->cluster, location->name, location->namespace_name, location->peers,
                   location->join);
    return text;
}

/* With one leader, the file `cluster` says all but the namespace. */
void gf_location_store(const struct gf_identity *identity, const struct gf_settings *settings,
                       struct gf_driver *driver)
{
    struct gf_location now = gf_location_of_process(&identity->given, settings, driver);
    struct gf_location last;
    struct gf_buf text, last_text;

    if (identity->is_tentative ||
        (!gf_seat_rules_of(&identity->membership)->can_move && !now.namespace_name[0]))
        return;
    now.cluster = identity->membership.charter.cluster;
    memcpy(now.name, identity->self.text, sizeof(now.name));
    last = gf_location_read(now.cluster, driver, settings->dir);
    text = text_of(&now);
    last_text = text_of(&last);
    if (!gf_bytes_equal(gf_buf_bytes(&text), gf_buf_bytes(&last_text))) /* or at the next start */
        (void)gf_small_file_replace(driver, settings->dir, "location", gf_buf_bytes(&text));
    gf_buf_deinit(&text);
    gf_buf_deinit(&last_text);
}
