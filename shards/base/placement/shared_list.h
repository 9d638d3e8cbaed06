/* The list of shared commands (shared.h) in memory, on one core.
 *
 * A list never changes, and NULL is the empty one. The next list shares its other commands, and a
 * new value of the users or indexes shares most blocks with the old one (settings/rope.h).
 *
 * The *change* between two lists has the new commands. There, a request is its first lines, and a
 * splice of the rest against the earlier command with that subject. A command that needs several
 * splices is repeated.
 */
#pragma once

#include "shards/base/placement/shared.h"

struct gf_loader;
struct gf_rope;
struct gf_saver;

struct gf_shared_item {
    uint32_t holders_count;
    uint64_t version;
    struct gf_bytes subject; /* in `data` */
    struct gf_bytes head;    /* of the request: in a CONFIG SET, all before the value; in `data` */
    struct gf_rope *body;    /* the rest; held */
    char data[];
};

struct gf_shared_list {
    uint32_t holders_count;
    uint32_t count;
    size_t size;                    /* of all subjects and requests */
    struct gf_shared_item *items[]; /* the oldest first; held */
};

static inline uint32_t gf_shared_list_count(const struct gf_shared_list *list)
{
    return list ? list->count : 0;
}

/* gf_shared_list_version - of the last command; 0 for an empty list. */
static inline uint64_t gf_shared_list_version(const struct gf_shared_list *list)
{
    return list ? list->items[list->count - 1]->version : 0;
}

/* ---- each of these exchanges the caller's hold of `*list` for one of another list ------------ */

void gf_shared_list_set(struct gf_shared_list **list, struct gf_shared_list *other);
void gf_shared_list_put(struct gf_shared_list **list, const struct gf_shared_command *command);

/* gf_shared_list_parse - false: the bytes are malformed, and the list ends before that place. */
bool gf_shared_list_parse(struct gf_shared_list **list, struct gf_bytes bytes);

/* gf_shared_list_play - a change, up to the loader's end. false: it is malformed or for another
 * list, which is then half changed. */
bool gf_shared_list_play(struct gf_shared_list **list, struct gf_loader *loader);

/* gf_shared_list_patch - puts a command that sets only the users or only the indexes. It has a
 * patch of their value (settings/rope_diff.h) in the place of its request. false: the list has
 * another value, or a change of that option after `known_version`; it stays as it is. */
bool gf_shared_list_patch(struct gf_shared_list **list, const struct gf_shared_command *command,
                          uint64_t known_version);

/* ---- reading --------------------------------------------------------------------------------- */

/* Both append. An item gives its request. */
void gf_shared_list_format(const struct gf_shared_list *list, struct gf_buf *out);
void gf_shared_item_format(const struct gf_shared_item *item, struct gf_buf *out);

/* gf_shared_list_save_change - false: new commands do not make `after` of `before`, so what it has
 * written is of no use. */
bool gf_shared_list_save_change(struct gf_shared_list *before, const struct gf_shared_list *after,
                                struct gf_saver *saver);

/* gf_shared_item_write_patch - appends the patch from the value in `before` to that of the item.
 * Returns the name of its option. NULL: it sets no long list alone, or `before` lacks that. */
const char *gf_shared_item_write_patch(const struct gf_shared_item *item,
                                       const struct gf_shared_list *before, struct gf_buf *patch);

/* gf_shared_list_overtakes - the command replaces a list, such as the users, but was made by a node
 * that had run the commands only up to `known_version`, and another one has changed them since. */
bool gf_shared_list_overtakes(const struct gf_shared_list *list,
                              const struct gf_shared_command *command, uint64_t known_version);
