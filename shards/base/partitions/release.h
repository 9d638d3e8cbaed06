/* The versions of a cluster that this release speaks, and the commands that need a later one.
 *
 * A node must be able to apply whatever its leader logs, and to read whatever a peer sends. So a
 * release that adds a write command, an option of one, a shared setting, a step of an entry or a
 * format of values raises `newest` in release.c, and holds the new thing back:
 *
 *   a command or an option   gets a row in release.c. Clients get an error until it may run.
 *   anything else            is written only if gf_view_has_version says so.
 *
 * With `cluster-hold-version`, a node *holds* the version: no cluster with it rises, a new one
 * begins at the oldest version, and a single node keeps to that too. It still follows a cluster
 * that has risen.
 *
 * peers/version.h tells how a cluster's version rises, and ownership/releases.h how a spread one's
 * does.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/bytes.h"
#include "protocol/messages.h"

struct gf_command;
struct gf_settings;
struct gf_worker;

/* The oldest version on the wire, and what a peer below it is told. */
#define GF_RELEASE_OLDEST 3
#define GF_RELEASE_ADVICE "update all nodes to go-fish 0.3.0 first"

#define GF_RELEASE_GAP_VERSION 4  /* XTRIM ... GAP */
#define GF_RELEASE_SITE_VERSION 4 /* version 2 of a link: its hints, and the SITE._ commands */

struct gf_novelty {
    /* As in COMMAND LIST: "set", "config|set". With a final dot: all writes that begin so. */
    const char *name;
    uint8_t version;
    bool is_loaded; /* the command is a module's, by which the simulator plays a later release */
    /* Whether these words use what is new. NULL: the whole command is. */
    bool (*applies)(const struct gf_bytes *words, uint32_t count);
};

struct gf_release {
    uint8_t oldest; /* it can keep to what a release of this version understands */
    uint8_t newest;
    const struct gf_novelty *novelties; /* up to a row without a name */
};

const struct gf_release *gf_release_of(const struct gf_settings *settings);

static inline bool gf_release_speaks(const struct gf_release *release, uint8_t version)
{
    return release->oldest <= version && version <= release->newest;
}

/* gf_release_check_hold - GF_EINVAL: this release cannot keep to the version of that option. */
int gf_release_check_hold(const struct gf_settings *settings, char *ret_why, size_t why_size);
bool gf_release_is_held(const struct gf_settings *settings);

/* gf_release_version_alone - the version that a single node's data may need. */
uint8_t gf_release_version_alone(const struct gf_settings *settings);

/* gf_release_init_view - the version of a core that no cluster has told one. */
void gf_release_init_view(struct gf_worker *worker);

/* gf_release_set_limits - those of worker->limits that an older release does not know: the
 * settings, or 0 while a single node's options keep its log in an old format. */
void gf_release_set_limits(struct gf_worker *worker);

/* gf_release_follow_view - after a change of worker->view: sets GF_ATTENTION_VERSION. */
void gf_release_follow_view(struct gf_worker *worker);

/* gf_release_holds_back - why other nodes could not apply this request, whose arity is right: the
 * cluster's version is too low, or most nodes lack its module. Or GF_MSG_NONE, as always without
 * GF_ATTENTION_VERSION. */
enum gf_message_id gf_release_holds_back(const struct gf_worker *worker,
                                         const struct gf_command *command,
                                         const struct gf_bytes *words, uint32_t count);
