/* A comparison of one key. Where the digests differ, each site sends its value as in a first copy,
 * and the stamps decide. A site whose value is to replace the other's says so, and sends alone.
 *
 * A check is a 0 in the place of a message's version, and then the numbers of struct check.
 */
#include "modules/sites/sites.h"

#include "core/hash.h"
#include "modules/keyspace/type.h"
#include "modules/sites/dropped.h"
#include "modules/strings/strings.h"

/* A digest of more would block its core, so such a key counts as different. */
#define CELLS_MAX 16384u

struct check {
    uint64_t role;        /* enum gf_site_role */
    uint64_t floor;       /* that the sender's key has */
    uint64_t new_floor;   /* under which it will send its value if they differ; or 0 */
    uint64_t draft_floor; /* of its draft; or 0 */
    uint64_t is_large;    /* 1: there is no digest */
    uint64_t digest;
};

/* ---- the digest ---- */

static uint64_t object_digest(struct gf_site_key *key, enum gf_site_db db, uint64_t seed)
{
    const struct gf_object *object = gf_site_find(key, db);
    const struct gf_type *type;
    char text[GF_I64_TEXT_MAX];
    struct gf_bytes bytes;

    if (!object)
        return 0;
    type = gf_keyspace_context_of(key->keyspace(key, GF_SITE_DATA))->types[gf_object_type(object)];
    seed += type->id;
    if (type->id != GF_TYPE_STRING && type->digest)
        return seed + type->digest(object, seed);
    bytes = type->id == GF_TYPE_STRING ? gf_string_bytes(object, text) : gf_object_bytes(object);
    return gf_hash64(bytes.data, bytes.size, seed);
}

static uint64_t cell_digest(const struct gf_site_cell *cell)
{
    uint64_t numbers[2][3];

    for (size_t i = 0; i < GF_COUNT(cell->sums); i++) {
        numbers[i][0] = cell->sums[i].born;
        numbers[i][1] = cell->sums[i].stamp;
        numbers[i][2] = (uint64_t)cell->sums[i].total;
    }
    return gf_hash64(numbers, sizeof(numbers), gf_hash64(cell->id.data, cell->id.size, 0));
}

/* Equal counters with different sums would part at the next increment. */
static uint64_t sums_digest(struct gf_site_hint *hint, enum gf_site_db db)
{
    struct gf_site_walk walk = {.key = hint->key, .db = db};
    struct gf_site_cell cell;
    uint64_t digest = 0;

    for (struct gf_bytes id; gf_site_walk_next(&walk, &id);) {
        gf_site_hint_find(hint, id, true, &cell);
        if (gf_site_cell_has_sums(&cell) && cell.is_unconfirmed == (db == GF_SITE_UNCONFIRMED))
            digest += cell_digest(&cell);
    }
    return digest;
}

static bool is_large(struct gf_site_key *key)
{
    return gf_site_count(gf_site_find(key, GF_SITE_DATA)) > CELLS_MAX ||
           gf_site_count(gf_site_find(key, GF_SITE_STAMPS)) > CELLS_MAX ||
           gf_site_count(gf_site_find(key, GF_SITE_UNCONFIRMED)) > CELLS_MAX;
}

/* A draft counts, because its sender may have dropped the rest. */
static uint64_t key_digest(struct gf_site_hint *hint)
{
    struct gf_site_key *key = hint->key;

    if (!gf_site_find(key, GF_SITE_DATA))
        return hint->head.draft_floor;
    return hint->head.draft_floor + object_digest(key, GF_SITE_DATA, hint->head.deadline_ms << 8) +
           object_digest(key, GF_SITE_ORDER, 0) + sums_digest(hint, GF_SITE_STAMPS) +
           sums_digest(hint, GF_SITE_UNCONFIRMED);
}

/* ---- a difference ---- */

static bool removal_may_be_dropped(const struct gf_site_hint *hint)
{
    return hint->dropped_cells != GF_STAMP_NEVER || gf_site_dropped_has_expiry(hint);
}

/* All that the other site has from before the epoch is to go. */
static uint64_t epoch_floor(const struct gf_site_hint *hint, enum gf_site_role role)
{
    struct gf_site_key *key = hint->key;
    uint64_t floor = gf_stamp_max(hint->head.floor, gf_stamp_at(key->epoch_ms));

    if (role != GF_SITE_REPLACES_ALL &&
        !(role == GF_SITE_REPLACES_OWN && gf_site_find_key(key, GF_SITE_DATA)))
        return GF_STAMP_NEVER;
    if (key->dropped_stamp > floor && removal_may_be_dropped(hint))
        return key->dropped_stamp; /* no lower floor would erase what was removed since */
    if (floor == hint->head.floor && gf_stamp_is_of(floor, key->site))
        return floor;
    return gf_stamp_after(floor, key->site);
}

/* The floor under which a differing value is sent; or 0. */
static uint64_t new_floor_of(const struct gf_site_hint *hint, enum gf_site_role role)
{
    const struct gf_site_head *head = &hint->head;
    uint64_t floor = epoch_floor(hint, role);

    if (hint->dropped_marks > head->floor)
        floor = gf_stamp_max(floor, hint->dropped_marks);
    if (gf_site_replacement_is_unconfirmed(head))
        floor = gf_stamp_max(floor, head->floor);
    return floor > head->draft_floor ? floor : GF_STAMP_NEVER;
}

/* For the round that has just begun. */
static void attempt_begin(struct gf_site_hint *hint)
{
    const struct gf_site_key *key = hint->key;

    hint->head.attempt =
        gf_stamp_max(gf_stamp_max(key->dropped_stamp, gf_stamp_at(key->epoch_ms)), GF_STAMP_OLD);
}

static void difference_mend(struct gf_site_hint *hint, enum gf_site_role role, bool is_replaced)
{
    struct gf_site_head *head = &hint->head;
    bool has_value = gf_site_find_key(hint->key, GF_SITE_DATA) != NULL;
    uint64_t floor = new_floor_of(hint, role), epoch = gf_stamp_at(hint->key->epoch_ms);
    uint64_t step = head->step;

    if (has_value && head->deadline_stamp < epoch && epoch_floor(hint, role) != GF_STAMP_NEVER) {
        head->deadline_stamp = gf_stamp_after(epoch, hint->key->site);
        head->sends_deadline = GF_SITE_DEADLINE_REPEATED;
        gf_site_hint_echo_deadline(hint);
    }
    if (floor == hint->dropped_marks && epoch_floor(hint, role) == GF_STAMP_NEVER)
        gf_site_dropped_cover_marks(hint);
    if (floor > head->floor)
        gf_site_hint_set_floor(hint, floor);
    else if (head->phase == GF_SITE_SEND_RECORDS && floor != GF_STAMP_NEVER)
        gf_site_hint_restart(hint, GF_SITE_SEND_FLOOR);
    else if (head->phase == GF_SITE_SEND_RECORDS && has_value && !is_replaced)
        gf_site_hint_restart(hint, GF_SITE_SEND_VALUE);
    /* The floor of dropped cells or marks stands for writes, and that of an epoch does not. */
    if (head->step != step && (floor == GF_STAMP_NEVER || floor > hint->dropped_cells))
        attempt_begin(hint);
    if (head->phase != GF_SITE_SEND_RECORDS || head->sends_deadline ||
        gf_site_hint_has_void_draft(hint))
        (void)gf_site_hint_close(hint);
}

const char *gf_site_adopt(struct gf_site_key *key, enum gf_site_role role)
{
    const struct gf_object *object = gf_site_find_key(key, GF_SITE_DATA);
    struct gf_site_hint hint;
    const char *refusal;

    if (!object && !gf_site_find(key, GF_SITE_DRAFT))
        return NULL;
    refusal = object ? gf_site_value_refusal(key->keyspace(key, GF_SITE_DATA), object) : NULL;
    /* A write may have taken the value past its limit since SITE.LINK has checked it. */
    if (refusal && !gf_site_type_goes_whole(gf_object_type(object)))
        return refusal;
    gf_site_hint_open(&hint, key);
    difference_mend(&hint, role, false);
    return NULL;
}

/* ---- checks ---- */

void gf_site_check_read(struct gf_site_key *key, enum gf_site_role role, struct gf_buf *out)
{
    struct check check = {.role = role, .is_large = is_large(key)};
    struct gf_site_hint hint;

    gf_site_hint_open(&hint, key);
    check.floor = hint.head.floor;
    check.draft_floor = gf_site_hint_has_void_draft(&hint) ? GF_STAMP_NEVER : hint.head.draft_floor;
    check.new_floor = new_floor_of(&hint, role);
    check.digest = check.is_large ? 0 : key_digest(&hint);
    gf_site_put_u64(out, 0);
    gf_site_put_numbers(out, &check, sizeof(check));
}

bool gf_site_is_check(struct gf_bytes message)
{
    return message.size > 0 && message.data[0] == 0;
}

static bool check_parse(const struct gf_site_key *key, struct gf_bytes bytes,
                        struct check *ret_check)
{
    struct gf_loader loader = gf_site_loader(bytes);

    (void)gf_site_load_up_to(&loader, 0);
    gf_site_load_numbers(&loader, ret_check, sizeof(*ret_check));
    return gf_loader_ok(&loader) &&
           ret_check->role <= (key->epoch_ms != 0 ? GF_SITE_YIELDS_SHARED : GF_SITE_MERGES);
}

/* The value that was under way has expired here or lost all its cells, and that was dropped. Or
 * it was made after an expiry, whose floor the drop has taken. */
static bool draft_is_orphaned(const struct gf_site_hint *hint, uint64_t draft_floor)
{
    struct gf_site_key *key = hint->key;

    if (draft_floor <= hint->head.floor || draft_floor < hint->head.draft_floor ||
        draft_floor > gf_stamp_at(key->now_ms))
        return false;
    if (gf_site_find_key(key, GF_SITE_DATA))
        return draft_floor > GF_STAMP_OLD && gf_site_dropped_has_expiry(hint);
    return removal_may_be_dropped(hint);
}

static void draft_disown(struct gf_site_hint *hint, uint64_t draft_floor)
{
    uint64_t floor = gf_stamp_max(draft_floor, gf_stamp_at(hint->key->epoch_ms));

    gf_site_hint_set_floor(hint, gf_stamp_after(floor, hint->key->site));
    attempt_begin(hint);
}

/* A site that replaces does so in its own checks, and in those of the site that yields. */
struct gf_site_merged gf_site_check(struct gf_site_key *key, struct gf_bytes bytes)
{
    struct gf_site_merged result = {0};
    enum gf_site_role role = GF_SITE_MERGES;
    struct gf_site_hint hint;
    struct check check;

    if (!check_parse(key, bytes, &check))
        return (struct gf_site_merged){.refusal = "the message is malformed"};
    gf_site_hint_open(&hint, key);
    if (!check.is_large && !is_large(key) && check.digest == key_digest(&hint))
        return result;
    if (gf_site_role_yields((enum gf_site_role)check.role))
        role = gf_site_role_opposite((enum gf_site_role)check.role);
    /* A higher floor ends that draft, too. */
    if (epoch_floor(&hint, role) <= check.draft_floor &&
        draft_is_orphaned(&hint, check.draft_floor))
        draft_disown(&hint, check.draft_floor);
    result.wants_value = new_floor_of(&hint, role) <= gf_stamp_max(check.floor, check.new_floor);
    difference_mend(&hint, role, check.new_floor > hint.head.floor);
    return result;
}
