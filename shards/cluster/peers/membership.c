/* Reads and writes the file `cluster`. See membership.h. */
#include "shards/cluster/peers/membership.h"

#include <inttypes.h>
#include <stdio.h>

#include "core/assert.h"
#include "core/text.h"
#include "shards/base/settings/settings.h"
#include "shards/cluster/peers/host.h"
#include "shards/storage/log/small_files.h"

struct lines {
    struct gf_bytes rest;
    bool failed;
};

/* The value of the next line, which must have this name. */
static struct gf_bytes take_line(struct lines *lines, const char *name)
{
    struct gf_bytes rest = lines->rest;
    const char *end = rest.size > 0 ? memchr(rest.data, '\n', rest.size) : NULL;
    size_t size = end ? (size_t)(end - rest.data) : 0;
    size_t skip = strlen(name) + 1;

    if (size <= skip || memcmp(rest.data, name, skip - 1) != 0 || rest.data[skip - 1] != ' ') {
        lines->failed = true;
        return GF_BYTES("");
    }
    lines->rest = (struct gf_bytes){.data = rest.data + size + 1, .size = rest.size - size - 1};
    return (struct gf_bytes){.data = rest.data + skip, .size = size - skip};
}

static uint64_t take_number(struct lines *lines, const char *name, uint64_t min, uint64_t max)
{
    uint64_t value = 0;

    if (!gf_bytes_parse_u64(take_line(lines, name), &value) || value < min || value > max)
        lines->failed = true;
    return value;
}

/* 0 if the next line has another name. */
static uint64_t take_optional(struct lines *lines, const char *name)
{
    struct lines ahead = {.rest = lines->rest};
    uint64_t value = take_number(&ahead, name, 0, UINT64_MAX);

    if (ahead.failed)
        return 0;
    lines->rest = ahead.rest;
    return value;
}

static uint64_t take_option(struct lines *lines, const char *name)
{
    const struct gf_option *row = gf_settings_find(gf_bytes_of(name));

    return take_number(lines, name, (uint64_t)row->min, (uint64_t)row->max);
}

/* Empty if the next line has another name. */
static struct gf_bytes take_optional_line(struct lines *lines, const char *name)
{
    struct lines ahead = {.rest = lines->rest};
    struct gf_bytes value = take_line(&ahead, name);

    lines->rest = ahead.rest;
    return value;
}

static bool text_copy(struct gf_bytes bytes, char *text, size_t capacity)
{
    snprintf(text, capacity, "%.*s", (int)(bytes.size < capacity ? bytes.size : 0), bytes.data);
    return strlen(text) == bytes.size;
}

static bool name_parse(struct gf_peer_name *name, struct gf_bytes bytes)
{
    char text[GF_PEER_TEXT_MAX];

    return text_copy(bytes, text, sizeof(text)) && gf_peer_name_parse(name, text, 0);
}

bool gf_membership_add_seat(struct gf_membership *membership, struct gf_bytes name,
                            struct gf_bytes ip)
{
    struct gf_peer_list *list = &membership->list;
    uint32_t seat = list->count;

    if (seat == GF_SEATS_MAX || !name_parse(&list->seats[seat], name) ||
        gf_peer_list_find(list, &list->seats[seat]) != GF_NO_SEAT ||
        !text_copy(ip, membership->ips[seat], GF_ADDRESS_TEXT_MAX))
        return false;
    if (!gf_host_is_numeric(membership->ips[seat]))
        membership->ips[seat][0] = '\0';
    list->count++;
    return true;
}

static bool seat_parse(struct gf_membership *membership, struct gf_bytes value)
{
    struct gf_bytes name = gf_text_cut(&value, ' ');

    return gf_membership_add_seat(membership, name, value);
}

static void voters_take(struct gf_membership *membership, struct lines *lines)
{
    struct gf_bytes value;

    membership->voters_since = take_optional(lines, "voters-since");
    if (membership->voters_since == 0)
        return;
    lines->failed |= membership->charter.cluster == 0 || membership->voters_since > INT64_MAX;
    membership->founders = membership->list;
    membership->list = (struct gf_peer_list){0};
    for (uint32_t seat = 0; seat < membership->founders.count; seat++)
        lines->failed |= !seat_parse(membership, take_line(lines, "voter"));
    value = take_optional_line(lines, "leaver");
    membership->has_leaver = value.size > 0;
    lines->failed |= value.size > 0 && !seat_parse(membership, value);
    membership->charter.seat = (uint32_t)take_number(lines, "seat", 0, GF_NO_SEAT);
    value = take_optional_line(lines, "name");
    lines->failed |= value.size > 0 && !name_parse(&membership->name, value);
}

static bool charter_is_valid(const struct gf_charter *charter)
{
    bool has_founder = false;

    for (uint32_t seat = 0; seat < GF_SEATS_MAX; seat++) {
        if (charter->founders[seat] == 0)
            continue;
        if (seat >= charter->seats_count || gf_seat_of(charter->founders[seat]) != seat)
            return false;
        has_founder = true;
    }
    return (charter->seat < charter->seats_count || charter->seat == GF_NO_SEAT) &&
           has_founder == (charter->cluster != 0);
}

/* With one leader, each node has a seat for good, and a copy of all partitions. */
static bool fits_layout(const struct gf_membership *membership)
{
    return membership->is_spread || (membership->charter.seat != GF_NO_SEAT &&
                                     membership->voters_since == 0 && membership->copies == 0);
}

bool gf_membership_parse(struct gf_membership *membership, struct gf_bytes text)
{
    struct gf_charter *charter = &membership->charter;
    struct lines lines = {.rest = text};
    uint64_t copies;

    *membership = (struct gf_membership){0};
    membership->version = (uint8_t)take_number(&lines, "gofish-cluster", 1, UINT8_MAX);
    charter->id = take_number(&lines, "id", 1, UINT64_MAX);
    charter->cluster = take_number(&lines, "cluster", 0, UINT64_MAX);
    for (uint32_t seat = 0; seat < GF_SEATS_MAX; seat++)
        charter->founders[seat] = take_number(&lines, "founder", 0, UINT64_MAX);
    membership->hash_seed = take_number(&lines, "hash-seed", 0, UINT64_MAX);
    membership->partitions = take_option(&lines, "partitions");
    membership->databases = take_option(&lines, "databases");
    charter->alone = take_number(&lines, "alone", 0, 1);
    membership->is_stale = take_number(&lines, "stale", 0, 1);
    if (gf_peer_list_parse(&membership->list, take_line(&lines, "peers"), 0))
        return false;
    charter->has_grown = take_optional(&lines, "grown");
    membership->recoveries = take_optional(&lines, "recoveries");
    membership->is_spread = take_optional(&lines, "spread");
    copies = take_optional(&lines, "copies");
    membership->copies = (uint8_t)copies;
    lines.failed |= copies != 0 && copies != 3 && copies != 5;
    membership->is_converted = take_optional(&lines, "converted");
    lines.failed |= membership->is_converted && copies == 0;
    charter->seat = gf_seat_of(charter->id);
    voters_take(membership, &lines);
    membership->copy_of = take_optional(&lines, "copy-of");
    charter->seats_count = membership->list.count;
    return !lines.failed && charter_is_valid(charter) && fits_layout(membership) &&
           __builtin_popcountll(membership->partitions) == 1;
}

static size_t put_number(char *text, size_t size, const char *name, uint64_t value)
{
    return size + (size_t)snprintf(text + size, GF_MEMBERSHIP_TEXT_MAX - size, "%s %" PRIu64 "\n",
                                   name, value);
}

static size_t put_voters(char *text, size_t size, const struct gf_membership *membership)
{
    size = put_number(text, size, "voters-since", membership->voters_since);
    for (uint32_t seat = 0; seat < membership->list.count; seat++)
        size += (size_t)snprintf(text + size, GF_MEMBERSHIP_TEXT_MAX - size, "%s %s%s%s\n",
                                 seat < membership->founders.count ? "voter" : "leaver",
                                 membership->list.seats[seat].text,
                                 membership->ips[seat][0] ? " " : "", membership->ips[seat]);
    size = put_number(text, size, "seat", membership->charter.seat);
    if (membership->name.port != 0)
        size += (size_t)snprintf(text + size, GF_MEMBERSHIP_TEXT_MAX - size, "name %s\n",
                                 membership->name.text);
    return size;
}

struct gf_bytes gf_membership_format(const struct gf_membership *membership,
                                     char text[GF_MEMBERSHIP_TEXT_MAX])
{
    const struct gf_charter *charter = &membership->charter;
    char list[GF_PEER_LIST_TEXT_MAX];
    size_t size = put_number(text, 0, "gofish-cluster", membership->version);

    size = put_number(text, size, "id", charter->id);
    size = put_number(text, size, "cluster", charter->cluster);
    for (uint32_t seat = 0; seat < GF_SEATS_MAX; seat++)
        size = put_number(text, size, "founder", charter->founders[seat]);
    size = put_number(text, size, "hash-seed", membership->hash_seed);
    size = put_number(text, size, "partitions", membership->partitions);
    size = put_number(text, size, "databases", membership->databases);
    size = put_number(text, size, "alone", charter->alone);
    size = put_number(text, size, "stale", membership->is_stale);
    gf_peer_list_format(gf_membership_founders(membership), list);
    size += (size_t)snprintf(text + size, GF_MEMBERSHIP_TEXT_MAX - size, "peers %s\n", list);
    if (charter->has_grown)
        size = put_number(text, size, "grown", 1);
    if (membership->recoveries > 0)
        size = put_number(text, size, "recoveries", membership->recoveries);
    if (membership->is_spread)
        size = put_number(text, size, "spread", 1);
    if (membership->copies != 0)
        size = put_number(text, size, "copies", membership->copies);
    if (membership->is_converted)
        size = put_number(text, size, "converted", 1);
    if (membership->voters_since != 0)
        size = put_voters(text, size, membership);
    if (membership->copy_of != 0)
        size = put_number(text, size, "copy-of", membership->copy_of);
    GF_ASSERT(size < GF_MEMBERSHIP_TEXT_MAX);
    return (struct gf_bytes){.data = text, .size = size};
}

int gf_membership_read(struct gf_membership *membership, struct gf_driver *driver, const char *dir)
{
    struct gf_buf text = {0};
    int error = gf_small_file_read(driver, dir, "cluster", &text);

    if (error == GF_OK && !gf_membership_parse(membership, gf_buf_bytes(&text)))
        error = GF_ECORRUPT;
    gf_buf_deinit(&text);
    return error;
}

int gf_membership_write(const struct gf_membership *membership, struct gf_driver *driver,
                        const char *dir)
{
    char text[GF_MEMBERSHIP_TEXT_MAX];

    return gf_small_file_replace(driver, dir, "cluster", gf_membership_format(membership, text));
}

static uint64_t random_number(struct gf_driver *driver)
{
    uint64_t number;

    driver->ops->random(driver, &number, sizeof(number));
    return number;
}

void gf_membership_renew_id(struct gf_membership *membership, struct gf_driver *driver)
{
    membership->charter.id = gf_seat_make_id(membership->charter.seat, random_number(driver));
    membership->charter.alone = false;
}

void gf_membership_found(struct gf_membership *membership, struct gf_driver *driver)
{
    struct gf_charter *charter = &membership->charter;

    charter->cluster = random_number(driver) | 1;
    memset(charter->founders, 0, sizeof(charter->founders));
    charter->founders[charter->seat] = charter->id;
}
