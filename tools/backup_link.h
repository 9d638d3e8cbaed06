/* A connection of a restore, with pipelined requests. It connects when it first sends.
 *
 * An error that may pass, like a lost connection or CLUSTERDOWN, is a client_fail, which a
 * client_try catches. Any other ends the program.
 *
 * A format is the words of a request, with single spaces. The word %b takes a struct gf_bytes, and
 * %u a uint64_t.
 */
#pragma once

#include "protocol/rdb/requests.h"
#include "tools/client.h"

struct backup_link {
    const char *name; /* for messages */
    struct client_options options;
    struct client client;
    bool is_open;
    struct gf_rdb_requests requests; /* that are not sent yet */
    uint64_t unread_count;           /* requests, sent or not, whose answers are not read */
};

/* backup_link_init - `link` stays where it is. backup_link_close - drops all that is under way; the
 * link can be used again. */
void backup_link_init(struct backup_link *link, const char *name, struct client_options options);
void backup_link_close(struct backup_link *link);

/* backup_link_connect - unless it is connected. */
struct client *backup_link_connect(struct backup_link *link);

void backup_link_add(struct backup_link *link, const char *format, ...);

/* backup_link_read - the first element of the next answer, which is no error. */
struct client_element backup_link_read(struct backup_link *link);
/* backup_link_read_any - the same, or an error that would come again. */
struct client_element backup_link_read_any(struct backup_link *link);
/* backup_link_drain - reads answers until so many are left; none may be an error. */
void backup_link_drain(struct backup_link *link, uint64_t left_count);

/* backup_link_ask - adds a request, drains those before it, and reads its answer. */
struct client_element backup_link_ask(struct backup_link *link, const char *format, ...);

/* backup_field - the value behind `label`, up to a comma or the end of the line; or nothing.
 * backup_field_number - the same, or 0. */
struct gf_bytes backup_field(struct gf_bytes text, const char *label);
uint64_t backup_field_number(struct gf_bytes text, const char *label);
