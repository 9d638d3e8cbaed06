/* A connection to the source, for a routine. After a failure, all calls fail at once. */
#pragma once

#include "shards/services/from_redis/attempt.h"
#include "shards/services/outbound/outbound.h"

struct gf_dialog {
    struct gf_attempt *attempt;
    struct gf_outbound outbound;
    uint64_t patience_ns; /* with a silent source */
    uint64_t heard_ns;
    size_t reply_size;           /* at the front of the input */
    char why[GF_SOURCE_WHY_MAX]; /* of its failure; complete after the close */
};

/* gf_dialog_open - connects and logs in. gf_dialog_close must follow in any case. */
bool gf_dialog_open(struct gf_dialog *dialog, struct gf_attempt *attempt,
                    const struct gf_source_address *address, uint64_t patience_ns);
void gf_dialog_close(struct gf_dialog *dialog);

/* gf_dialog_connect - in place of gf_dialog_open, for a server that must not get the password. */
void gf_dialog_connect(struct gf_dialog *dialog, struct gf_attempt *attempt,
                       const struct gf_source_address *address, uint64_t patience_ns);

/* gf_dialog_send - a command whose words are separated by spaces. */
void gf_dialog_send(struct gf_dialog *dialog, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* gf_dialog_reply - the next one, of up to 1 MB. gf_dialog_line - the next that is not empty,
 * without its end. Both are valid until the routine waits, and empty after a failure. */
struct gf_bytes gf_dialog_reply(struct gf_dialog *dialog);
struct gf_bytes gf_dialog_line(struct gf_dialog *dialog);

/* gf_dialog_input - what has come behind those. gf_dialog_consume - drops the first bytes of it. */
struct gf_bytes gf_dialog_input(struct gf_dialog *dialog);
void gf_dialog_consume(struct gf_dialog *dialog, size_t size);

/* gf_dialog_wait - for one wake-up. false: nothing more will come. */
bool gf_dialog_wait(struct gf_dialog *dialog);

/* gf_dialog_reject - the dialog fails, because of this answer to that command. Returns false. */
bool gf_dialog_reject(struct gf_dialog *dialog, const char *command, struct gf_bytes reply);
