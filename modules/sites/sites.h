/* The merge of two sites that both take writes, for one key. README.md has the rules.
 *
 *   a client's write   refusal -> before_write -> the command -> after_write -> write_deinit
 *   the courier        read -> (at the other site) merge -> confirm, or resend
 *   a comparison       check_read -> (at the other site) check -> perhaps adopt
 *
 * Only the key's leader calls these functions; followers replay what they ran. A message may leave
 * only when all that `read` saw is committed, and `confirm` may follow only a committed merge. A
 * crash may lose a confirm. Messages and receipts may be lost, repeated and reordered.
 *
 * A *reason* is a static text without an error code in front.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/buf.h"
#include "modules/sites/site_key.h"

#define GF_SITE_TICKET_MS 30000u /* the caller merges no message later than this after its read */
#define GF_SITE_KEEP_MS 60000u   /* a stamp is forgotten so long after both sites have it */
#define GF_SITE_AHEAD_MS 20000u  /* a stamp that is further in the future is refused */
#define GF_SITE_WHOLE_SIZE_MAX (1u << 20) /* of a list, document or other value that goes whole */

struct gf_command;
struct gf_object;

/* One command's write to one key. The caller sets the first group, and zeroes the rest. */
struct gf_site_write {
    const struct gf_command *row; /* NULL: a value was simply put there, or removed */
    const struct gf_bytes *words; /* their arity is checked, and nothing else */
    uint32_t count;
    uint64_t seed;            /* the command's gf_exec.seed, which tells what SPOP takes */
    uint32_t key_at;          /* for a refusal: the word that names this key */
    struct gf_object *source; /* for the target of LMOVE, SMOVE and their kin: the first value */

    /* What gf_site_before_write saw: */
    bool is_prepared;
    bool restates;          /* it counts even if it changes nothing here */
    bool sets_deadline;     /* even if it stays the same */
    uint8_t effect;         /* enum gf_site_effect */
    uint8_t kind;           /* enum gf_site_kind */
    uint64_t deadline_ms;   /* 0 = none */
    uint64_t members;       /* of a set or sorted set */
    bool has_number;        /* the counter exists ... */
    int64_t number;         /* ... with this value */
    double real;            /* ... or this one */
    uint8_t marks;          /* enum gf_site_kind of those that it writes; or GF_SITE_NONE */
    uint64_t length;        /* elements of a list, or layers of a filter */
    uint64_t appended_size; /* of a long string that it appends to; or 0 */
    struct gf_buf cells;    /* owned: the cells that may change */
};

/* Which writes are refused, because both sites could grant them at once. */
enum gf_site_races {
    GF_SITE_ALLOWS_RACES,
    GF_SITE_REFUSES_SOME, /* as go-fish 0.3.0 did, and the links that it has made still do */
    GF_SITE_REFUSES_ALL,
};

/* gf_site_refusal - why a command must not run on this covered key, or NULL. Changes nothing. Ask
 * for each key that a write may change (not GF_KEY_RO), and for each key of WATCH.
 *
 * key        may be NULL for WATCH, FLUSHDB, FLUSHALL and SWAPDB
 */
const char *gf_site_refusal(struct gf_site_key *key, const struct gf_site_write *write,
                            enum gf_site_races races);

/* gf_site_value_refusal - why RENAME, COPY or MOVE must not bring this value to a covered key, or
 * NULL. The object is in `keyspace`, and may be a stub. */
const char *gf_site_value_refusal(const struct gf_keyspace *keyspace,
                                  const struct gf_object *object);

/* gf_site_before_write - looks at the key just before the command runs. Changes nothing, though it
 * may run a command that reads. Call it again if the command is run again. */
void gf_site_before_write(struct gf_site_key *key, struct gf_site_write *write);

/* gf_site_after_write - stamps what the command has changed. Call it once, with the same now_ms,
 * and only if the command has changed this key (gf_exec_changed). No merge or confirm of the key
 * may come between the two. Without gf_site_before_write, the whole value counts as replaced.
 *
 * It may also be called for a DEL that found no key. That deletes a value which has not arrived
 * yet, or which has expired here and was renewed at the other site. The same holds for a write that
 * `restates` and has not failed: it beats an earlier removal there. */
void gf_site_after_write(struct gf_site_key *key, const struct gf_site_write *write);

void gf_site_write_deinit(struct gf_site_write *write);

/* gf_site_expired - the key has reached its deadline, which is at most now_ms. Call it before any
 * later write or merge of the key. The caller frees the value, before or after. */
void gf_site_expired(struct gf_site_key *key, uint64_t deadline_ms);

/* gf_site_is_settled - both sites have had all of the key for a second. Needs no value. */
bool gf_site_is_settled(struct gf_site_key *key);

/* gf_site_evicted - the value is about to go from this site alone. If the other has not confirmed
 * all of it, that counts as a DEL. Needs no value.
 *
 * Returns    what gf_site_key.evicted_stamp must reach from now on
 */
uint64_t gf_site_evicted(struct gf_site_key *key);

/* gf_site_drop - removes what is unconfirmed, and appends its items, each a uint64_t. The caller
 * adds them to the filter in the same atomic step. Both sites must then compare all keys: after
 * each has sent what it had, and before the filter goes.
 *
 * Returns    the stamp for the filter; 0 if nothing was dropped
 */
uint64_t gf_site_drop(struct gf_site_key *key, struct gf_buf *items);

/* What a site does where a comparison finds a difference. All but the first are for the first
 * comparison of an epoch, and spare what either site has written since it began. These are stored
 * and sent. */
enum gf_site_role {
    GF_SITE_MERGES,
    GF_SITE_REPLACES_ALL, /* the other site gets this one's keys, and loses all others */
    GF_SITE_YIELDS_ALL,
    GF_SITE_REPLACES_OWN, /* the same, but keys that only the other site has stay, and are sent */
    GF_SITE_YIELDS_SHARED,
};

static inline bool gf_site_role_yields(enum gf_site_role role)
{
    return role == GF_SITE_YIELDS_ALL || role == GF_SITE_YIELDS_SHARED;
}

/* gf_site_role_opposite - that of the other site. */
static inline enum gf_site_role gf_site_role_opposite(enum gf_site_role role)
{
    return role == GF_SITE_MERGES ? role : gf_site_role_yields(role) ? role - 1 : role + 1;
}

/* gf_site_adopt - the whole key is to be sent. With GF_SITE_MERGES, it erases nothing. A second
 * call only sends it again. Needs no value.
 *
 * Returns    NULL, or the reason why this value cannot be sent
 */
const char *gf_site_adopt(struct gf_site_key *key, enum gf_site_role role);

/* What gf_site_key had at some moment. */
struct gf_site_since {
    uint64_t time_ms, sequence;
};

/* gf_site_unconfirmed_since - the other site has stored all writes to the key from before then, or
 * a client's write has beaten them. It advances also for a key that is written all the time.
 *
 * hint       an object of GF_SITE_UNCONFIRMED, not a stub
 */
struct gf_site_since gf_site_unconfirmed_since(const struct gf_object *hint);

/* gf_site_unconfirmed_has_marks - for the same object. Dropping such a hint costs a transfer of the
 * whole value. */
bool gf_site_unconfirmed_has_marks(const struct gf_object *hint);

/* gf_site_read - appends the next message and its receipt. Runs nothing, so it gives the same part
 * until that is confirmed. A receipt has about 40 bytes, and the names of the stamped cells.
 *
 * Returns    false if there is nothing to send, or gf_site_expired is due first
 */
bool gf_site_read(struct gf_site_key *key, struct gf_buf *message, struct gf_buf *receipt);

/* gf_site_read_sequel - the same for the part behind the receipt `previous`, which need not be
 * confirmed yet. The key advances as far as its parts are confirmed in their order.
 * gf_site_has_sequel - there may be such a part. A floor has none: it must arrive first. */
bool gf_site_read_sequel(struct gf_site_key *key, struct gf_bytes previous, struct gf_buf *message,
                         struct gf_buf *receipt);
bool gf_site_has_sequel(struct gf_bytes receipt);

/* gf_site_confirm - the other site has merged the message of this receipt. A receipt that is
 * malformed, or older than GF_SITE_TICKET_MS, is ignored. May read the value.
 *
 * Returns    true if the key has more to send
 */
bool gf_site_confirm(struct gf_site_key *key, struct gf_bytes receipt);

struct gf_site_merged {
    const char *refusal; /* NULL, or the reason why the message must not be confirmed */
    /* With a refusal: nothing is wrong. The key has expired here, and the sender must hear of that
     * before its renewal can be stored. It repeats the message meanwhile. */
    bool is_early;
    /* The message is not stored, and must not be confirmed. The sender is to call gf_site_resend;
     * or, after a check, gf_site_adopt. */
    bool wants_value;
    uint64_t resend_ms;  /* for gf_site_resend */
    uint32_t lost_count; /* writes of either site that lost against a concurrent one */
};

/* gf_site_only_removes - a merge of these bytes adds nothing to a value. */
bool gf_site_only_removes(struct gf_bytes message);

/* gf_site_merge - merges any bytes that the other site has sent. An invalid message changes
 * nothing. A merge can leave something to send. Its runs must not reach gf_site_after_write. */
struct gf_site_merged gf_site_merge(struct gf_site_key *key, struct gf_bytes message);

/* gf_site_resend - the other site may have evicted the key, so it is to get the whole value, as
 * written at this time or later. */
void gf_site_resend(struct gf_site_key *key, uint64_t time_ms);

/* gf_site_check_read - appends a *check*: a message with the key's digest. Runs nothing. */
void gf_site_check_read(struct gf_site_key *key, enum gf_site_role role, struct gf_buf *out);
bool gf_site_is_check(struct gf_bytes message);

/* gf_site_check - takes any such bytes from the other site. Where the key differs, this site has
 * something to send afterwards, or wants the value, or both. */
struct gf_site_merged gf_site_check(struct gf_site_key *key, struct gf_bytes bytes);
