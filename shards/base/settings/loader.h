/* The state of one reading of the options, and its messages. Private to this room.
 *
 * A mistake stops the start; a warning goes to the log. Reading goes on after a mistake, so that
 * one start reports all of them. No message may hold a password, or a word that could be one.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/buf.h"

struct gf_driver;
struct gf_option;
struct gf_settings;

struct gf_loader {
    struct gf_settings *settings;
    struct gf_driver *driver; /* reads files */
    const char *source;       /* the file or variable that is being read; NULL: the command line */
    uint32_t line;            /* of that file; 0: it is a variable */
    uint32_t depth;           /* files that are open */
    uint32_t files_count;     /* files that were read */
    bool gave_up;             /* files include each other: no further one is read */
    bool saves_nothing;       /* the last `save` was empty */
    bool asks_for_sync;       /* the last `appendfsync` was `always` */
    bool asks_for_log;        /* the last `appendonly` was `yes` */
    struct gf_buf named;      /* the rows of the options that were given, as pointers */
    struct gf_buf passwords;  /* the SHA-256 of each password given, in hexadecimal */
    struct gf_buf user_hash;  /* the same of the password of a `user` line */
    struct gf_buf mistakes;   /* one line for each */
    struct gf_buf warnings;   /* the same */
};

/* The words behind a name, on a line or behind a flag. */
struct gf_values {
    const struct gf_bytes *words;
    uint32_t count;
};

void gf_loader_deinit(struct gf_loader *loader);

void gf_loader_note_named(struct gf_loader *loader, const struct gf_option *row);
bool gf_loader_has_named(const struct gf_loader *loader, const struct gf_option *row);

/* gf_loader_complain, gf_loader_warn - note a mistake or a warning, with the place being read. */
void gf_loader_complain(struct gf_loader *loader, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
void gf_loader_warn(struct gf_loader *loader, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
