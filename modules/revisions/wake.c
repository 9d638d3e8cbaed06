/* Which blocked commands a change concerns. See wake.h. */
#include "modules/revisions/wake.h"

#define FILTER_SIZE_MAX (128u << 10) /* bytes of paths, 0.2 ms: after more, all prefixes match */
#define HASH_EMPTY 1u

static uint64_t hash_extend(uint64_t hash, char byte)
{
    return (hash + (hash >> 32) + (uint8_t)byte) * UINT64_C(0x9e3779b97f4a7c15); /* 2^64 / phi */
}

uint64_t gf_rev_prefix_hash(struct gf_bytes prefix)
{
    uint64_t hash = HASH_EMPTY;

    for (size_t i = 0; i < prefix.size; i++)
        hash = hash_extend(hash, prefix.data[i]);
    return hash;
}

/* A hash has two bits in one word. */
static uint64_t *word_of(struct gf_rev_filter *filter, uint64_t hash)
{
    return &filter->bits[(hash >> 48) % GF_COUNT(filter->bits)];
}

static uint64_t mask_of(uint64_t hash)
{
    return UINT64_C(1) << (hash >> 58) | UINT64_C(1) << (hash >> 42 & 63);
}

static void filter_build(struct gf_rev_filter *filter, const struct gf_rev_tree *tree,
                         uint64_t from)
{
    struct gf_id_cursor cursor = gf_id_tree_seek(&tree->history, (struct gf_id){from + 1, 0});
    const struct gf_rev_entry *entry;
    size_t size = 0;

    *filter = (struct gf_rev_filter){.tree = tree, .from = from, .to = tree->head.revision};
    *word_of(filter, HASH_EMPTY) = mask_of(HASH_EMPTY);
    while (size <= FILTER_SIZE_MAX &&
           (entry = gf_rev_record_next(&tree->history, &cursor, UINT64_MAX))) {
        uint64_t hash = HASH_EMPTY;

        for (uint32_t i = 0; i < entry->path_size; i++) {
            hash = hash_extend(hash, entry->bytes[i]);
            *word_of(filter, hash) |= mask_of(hash);
        }
        size += 1u + entry->path_size;
    }
    if (size > FILTER_SIZE_MAX)
        memset(filter->bits, 0xff, sizeof(filter->bits));
}

bool gf_rev_is_falling_behind(const struct gf_rev_tree *tree, uint64_t after)
{
    const struct gf_rev_head *head = &tree->head;

    return after < head->oldest || (tree->history_size > head->history_limit / 2 &&
                                    head->revision - after > after - head->oldest);
}

static bool watch_wakes(struct gf_interest *interest, const struct gf_rev_tree *tree,
                        struct gf_rev_filter *filter)
{
    uint64_t mask = mask_of(interest->path_hash);

    if (interest->seen == tree->head.revision)
        return false;
    if (interest->seen > tree->head.revision || gf_rev_is_falling_behind(tree, interest->after))
        return true;
    if (filter->tree != tree || filter->to != tree->head.revision || filter->from > interest->seen)
        filter_build(filter, tree, interest->seen);
    if ((*word_of(filter, interest->path_hash) & mask) == mask)
        return true;
    interest->seen = tree->head.revision;
    return false;
}

/* The handle may be another lock's by now. */
static bool lock_wakes(const struct gf_interest *interest, const struct gf_rev_tree *tree)
{
    return !gf_rev_tree_is_queued(tree, interest->handle, interest->lease) ||
           gf_rev_prefix_hash(gf_rev_path(gf_rev_paths_at(&tree->paths, interest->handle))) !=
               interest->path_hash;
}

bool gf_rev_wakes(struct gf_interest *interest, const struct gf_object *value,
                  struct gf_rev_filter *filter)
{
    const struct gf_rev_tree *tree =
        value && gf_object_type(value) == GF_TYPE_REVISIONS ? gf_object_pointer(value) : NULL;

    if (!tree || tree->head.start != interest->start ||
        gf_rev_tree_deadline_ms(tree) < interest->deadline_ms)
        return true;
    return interest->lease != 0 ? lock_wakes(interest, tree) : watch_wakes(interest, tree, filter);
}
