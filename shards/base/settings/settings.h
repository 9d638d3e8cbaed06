/* All options of the server as one struct, and where they come from.
 *
 * In rising order of authority: the default, the config file, a GOFISH_NAME variable, the command
 * line, CONFIG SET. Each folder lists its own options; they are put together here.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "core/buf.h"
#include "core/driver.h"
#include "core/log.h"
#include "core/option.h"
#include "core/options.def"
#include "core/tls_context.h"
#include "modules/keyspace/keyspace.h"
#include "modules/options.def"
#include "protocol/options.def"
#include "shards/base/settings/options.def"
#include "shards/base/settings/redis_options.def"

struct gf_buf;
struct gf_driver;
struct gf_release;

#define GF_ANNOUNCED_HOST_MAX 255 /* bytes: the longest name in the DNS */

enum gf_durability { GF_DURABILITY_NONE, GF_DURABILITY_ASYNC, GF_DURABILITY_SYNC };
/* Values of appendonly and appendfsync, Redis's words for durability. AUTO: not given. */
enum gf_append {
    GF_APPEND_AUTO,
    GF_APPEND_NO,
    GF_APPEND_YES,
    GF_APPEND_EVERYSEC,
    GF_APPEND_ALWAYS
};
#define GF_DRIVER_ID(id, text, create) id,
enum gf_io_driver { GF_IO_AUTO, GF_DRIVERS(GF_DRIVER_ID) };
#undef GF_DRIVER_ID
enum gf_leaders { GF_LEADERS_ONE, GF_LEADERS_SPREAD };
enum gf_pipeline_order { GF_PIPELINE_KEYS, GF_PIPELINE_PUSHES, GF_PIPELINE_STRICT };
enum gf_encryption { GF_ENCRYPTION_NO, GF_ENCRYPTION_YES, GF_ENCRYPTION_OPTIONAL };
enum gf_endpoint { GF_ENDPOINT_IP, GF_ENDPOINT_HOSTNAME, GF_ENDPOINT_UNKNOWN };
enum gf_certificate_user {
    GF_CERTIFICATE_USER_OFF,
    GF_CERTIFICATE_USER_CN,
    GF_CERTIFICATE_USER_URI
};
enum gf_debug_access { GF_DEBUG_NO, GF_DEBUG_YES, GF_DEBUG_LOCAL };

#define GF_DATABASES_MAX 1024

struct gf_settings {
#define GF_FIELD(name, type, def, min, max, when, doc) gf_option_ctype_##type name;
    GF_CORE_OPTIONS(GF_FIELD)
    GF_PROTOCOL_OPTIONS(GF_FIELD)
    GF_MODULES_OPTIONS(GF_FIELD)
    GF_SHARDS_OPTIONS(GF_FIELD)
    GF_REDIS_OPTIONS(GF_FIELD)
#undef GF_FIELD
    bool cluster_enabled_is_given; /* if not, gf_cluster_choose_default decides */
    bool bind_is_given;            /* if not, a node listens where its peers expect it */
    bool partitions_is_chosen;     /* by the server, in place of 0 */
    bool durability_is_implied;    /* by appendonly, appendfsync and save */
    /* No option sets this. The simulator's nodes play other releases (partitions/release.h); or
     * NULL. */
    const struct gf_release *release;
};

/* gf_settings_main_port - where peers and probes find the node; 0: it has no TCP. */
static inline uint16_t gf_settings_main_port(const struct gf_settings *settings)
{
    return (uint16_t)(settings->port != 0 ? settings->port : settings->tls_port);
}

/* gf_settings_is_users - the option that holds all users (users/table.h). */
static inline bool gf_settings_is_users(const struct gf_option *row)
{
    return row && row->offset == offsetof(struct gf_settings, user);
}

/* gf_settings_is_memory_limit - maxmemory, or `cache`, which sets it. */
static inline bool gf_settings_is_memory_limit(const struct gf_option *row)
{
    return row->offset == offsetof(struct gf_settings, maxmemory) ||
           row->offset == offsetof(struct gf_settings, cache);
}

/* gf_settings_rows - the table behind flags, file, CONFIG and the reference page. */
const struct gf_option *gf_settings_rows(size_t *ret_count);

/* A second name of an option: the one that it had in older versions of Redis. */
struct gf_settings_alias {
    const char *name;
    const char *option;
};

const struct gf_settings_alias *gf_settings_aliases(size_t *ret_count);
/* gf_settings_alias_of - NULL: the name is not a second one. */
const struct gf_settings_alias *gf_settings_alias_of(struct gf_bytes name);
/* gf_settings_find - an option by any of its names; NULL if unknown. */
const struct gf_option *gf_settings_find(struct gf_bytes name);

static inline size_t gf_settings_count(void)
{
    size_t count;

    (void)gf_settings_rows(&count);
    return count;
}

void gf_settings_init(struct gf_settings *settings);
void gf_settings_deinit(struct gf_settings *settings);
/* gf_settings_copy - a copy with texts of its own; `to` is uninitialised. */
void gf_settings_copy(struct gf_settings *to, const struct gf_settings *from);

enum gf_settings_action {
    GF_SETTINGS_RUN,      /* start the server             */
    GF_SETTINGS_HELP,     /* --help: print it, exit 0     */
    GF_SETTINGS_HELP_ALL, /* --help=all: likewise         */
    GF_SETTINGS_VERSION,  /* --version: print it, exit 0  */
};

struct gf_settings_source {
    int argc;
    char **argv;
    char **environment;       /* NAME=value, ends with NULL */
    struct gf_driver *driver; /* reads the config file */
    struct gf_buf *warnings; /* NULL, or empty: after a success, has a line for each, for the log */
};

/* gf_settings_load - defaults, file, environment, command line, and the checks across options.
 *
 * ret_config_path   --config's argument, or NULL; borrowed from argv
 * ret_why           on failure: one line for each mistake, with its place; at least 512 bytes
 * Returns           GF_OK, or GF_EINVAL
 */
int gf_settings_load(struct gf_settings *settings, const struct gf_settings_source *source,
                     enum gf_settings_action *ret_action, const char **ret_config_path,
                     char *ret_why, size_t why_size);

/* gf_settings_skip_bom - the text of a file without the UTF-8 byte order mark at its start. */
struct gf_bytes gf_settings_skip_bom(struct gf_bytes text);

/* gf_settings_line_next - takes a line and its end (LF, CR LF or CR) off `rest`. Returns the line
 * without its end. */
struct gf_bytes gf_settings_line_next(struct gf_bytes *rest);

/* gf_settings_read - what the text of a config file says, without the lines that are wrong.
 * `driver` reads the files that it includes. Returns GF_OK or GF_EINVAL. */
int gf_settings_read(struct gf_settings *settings, struct gf_driver *driver, struct gf_bytes text);

/* gf_settings_takes_words - whether an option's value is a list of words, each a word of its own on
 * a line of the config file, and behind a flag. */
bool gf_settings_takes_words(struct gf_bytes name);

/* gf_settings_set - one option from text: as CONFIG SET does, and a line of the config file.
 *
 * ret_why    on failure: at least 160 bytes
 * Returns    GF_OK, or GF_EINVAL; the option may be anything then
 */
int gf_settings_set(struct gf_settings *settings, const struct gf_option *row,
                    struct gf_bytes value, char *ret_why, size_t why_size);

/* gf_settings_clients_size - maxmemory-clients in bytes; 0: there is no limit. */
uint64_t gf_settings_clients_size(const struct gf_settings *settings);

struct gf_database_set {
    uint64_t bits[GF_DATABASES_MAX / 64];
    bool has_any;
};

/* gf_settings_spared - parses maxmemory-spared-databases. false: a word is no database's number.
 * Numbers beyond `databases` are allowed, since a cluster may overrule that option. */
bool gf_settings_spared(const struct gf_settings *settings, struct gf_database_set *ret_set);

/* gf_settings_check - what no single row can say. Returns GF_OK, or GF_EINVAL and ret_why: at least
 * 160 bytes. */
int gf_settings_check(const struct gf_settings *settings, char *ret_why, size_t why_size);

/* gf_settings_take_redis_words - a redis.conf says in Redis's words what is to be kept: the disk
 * has at least that. It may ask for less than there is, as the one that comes with Redis does. */
void gf_settings_take_redis_words(struct gf_settings *settings);

/* gf_settings_derive_durability - sets a durability that was not given from Redis's words.
 * saves_nothing: `save ""` was given. */
void gf_settings_derive_durability(struct gf_settings *settings, bool saves_nothing);

/* gf_settings_value - an option's value as CONFIG GET shows it; in `number` (GF_SETTINGS_VALUE_SIZE
 * bytes) unless it is a text, which is borrowed. */
#define GF_SETTINGS_VALUE_SIZE 64
struct gf_bytes gf_settings_value(const struct gf_settings *settings, const struct gf_option *row,
                                  char *number);

/* gf_settings_follows_durability - whether an option shows what durability has decided. */
bool gf_settings_follows_durability(const struct gf_option *row);

/* gf_settings_differ - whether `other` shows another value of an option. */
bool gf_settings_differ(const struct gf_settings *settings, const struct gf_settings *other,
                        const struct gf_option *row);

/* gf_settings_rewrite - the content of the config file with the current values: lines that say
 * another are replaced where they stand, all others kept, what a start would not give appended.
 *
 * old       the content now; may be empty
 * driver    reads the files that it includes
 * Returns   a buffer that the caller frees
 */
struct gf_buf gf_settings_rewrite(const struct gf_settings *settings, struct gf_driver *driver,
                                  struct gf_bytes old);

/* gf_host_is_valid - it has only the characters of names and addresses. An empty one is valid. */
bool gf_host_is_valid(struct gf_bytes host);
