/* Values of every type, saved in pieces while random commands change them. */
#include "modules/keyspace/pieces.h"

#include <criterion/criterion.h>
#include <stdio.h>

#include "core/random.h"
#include "modules/keys/digest.h"
#include "modules/registry.h"
#include "modules/revisions/tree.h"
#include "support/exec_fixture.h"
#include "support/exec_reload.h"

#define ROUNDS 40
#define FILL_COMMANDS 150
#define LONG_FILL_COMMANDS 12
#define LONG_SIZE 6000
#define PATCHES_SIZE_MAX (1u << 20)
#define COMMANDS(...) ((const char *const[]){__VA_ARGS__, NULL})

/* In a command, '#' stands for a number below 400, '?' for one below 3, '@' for 300 bytes, and '&'
 * for one of three long strings. '%' stands for one of the latest leases of a tree. */
struct script {
    const char *const *fills;
    const char *const *changes;
    bool is_long;      /* it has few elements, and long ones among them */
    const char *order; /* answers the elements in the order in which they are stored; or NULL */
};

static struct exec_fixture fixture;
static uint64_t seed = 1;
static struct gf_piece_draft draft;
static struct gf_buf piece_bytes;

static struct gf_keyspace *keyspace(void)
{
    return fixture.space.find(&fixture.space, 0, GF_BYTES("k"));
}

static void draft_drop(void)
{
    gf_value_deinit(&draft.value, &fixture.context);
    gf_draft_drop(&draft, NULL, NULL);
}

static void setup(void)
{
    exec_fixture_init(&fixture);
    fixture.limits.stream_node_max_entries = 5;
    fixture.limits.set_max_listpack_entries = 4;
    fixture.limits.zset_max_listpack_entries = 4;
    fixture.limits.hash_max_listpack_entries = 4;
}

static void teardown(void)
{
    draft_drop();
    gf_buf_deinit(&piece_bytes);
    exec_fixture_deinit(&fixture);
}

TestSuite(pieces, .init = setup, .fini = teardown);

static uint64_t draw(uint64_t limit)
{
    return gf_random_next(&seed) % limit;
}

static uint64_t lease_draw(void)
{
    const struct gf_object *object = exec_find(&fixture, "k");
    const struct gf_rev_tree *tree = object ? gf_object_pointer(object) : NULL;

    return tree ? tree->head.last_lease - draw(20) : 1;
}

static void run_one_of(const char *const *patterns)
{
    static char line[3 * LONG_SIZE];
    size_t size = 0;
    size_t count = 1;

    while (patterns[count])
        count++;
    for (const char *at = patterns[draw(count)]; *at; at++) {
        if (*at == '&') {
            memset(line + size, 'a' + (int)draw(3), LONG_SIZE);
            size += LONG_SIZE;
        } else if (*at == '%') {
            size += gf_u64_format(line + size, lease_draw());
        } else if (strchr("#?@", *at)) {
            size += (size_t)snprintf(line + size, sizeof(line) - size, "%0*u", *at == '@' ? 300 : 1,
                                     (unsigned)draw(*at == '?' ? 3 : 400));
        } else {
            line[size++] = *at;
        }
    }
    line[size] = '\0';
    fixture.now_ms++;
    (void)exec_run(&fixture, line);
}

/* Returns the type of the value; NULL if it is too small for a tap. */
static const struct gf_piece_type *attach(size_t patches_size_max)
{
    const struct gf_object *object = exec_find(&fixture, "k");

    draft_drop();
    if (!object || !(object->flags & (GF_OBJECT_POINTER | GF_OBJECT_BLOCK)))
        return NULL;
    gf_tap_attach(keyspace(), object, gf_registry_pieces(fixture.registry, gf_object_type(object)),
                  patches_size_max);
    return gf_registry_pieces(fixture.registry, gf_object_type(object));
}

/* Into piece_bytes. Returns whether it is the last. */
static bool piece_save(size_t size)
{
    struct gf_chain chain = {0};
    struct gf_piece piece = gf_tap_save(gf_keyspace_tap(keyspace()), &chain, size);

    piece_bytes.size = 0;
    gf_chain_seal(&chain);
    for (const struct gf_chunk *chunk = chain.first; chunk; chunk = chunk->next)
        gf_buf_add(&piece_bytes, (struct gf_bytes){.data = chunk->data, .size = chunk->used});
    gf_chain_clear(&chain);
    return piece.is_last;
}

static bool piece_load(const struct gf_piece_type *type, bool is_last)
{
    struct gf_loader loader = {.at = piece_bytes.data,
                               .end = piece_bytes.data + piece_bytes.size,
                               .hash_seed = fixture.context.hash_seed};

    return gf_piece_load(type, "", &loader, is_last, &draft);
}

static void draft_give(void)
{
    uint64_t hash = gf_keyspace_hash(fixture.context.hash_seed, GF_BYTES("k"));

    cr_assert(gf_keyspace_give(keyspace(), hash, GF_BYTES("k"), &draft.value, GF_KEEP_EXPIRE,
                               fixture.now_ms));
}

static uint64_t part_digest(const struct gf_object *object, struct gf_digest_part *part)
{
    const struct gf_digest digest = {
        .context = &fixture.context, .now_ms = fixture.now_ms, .registry = fixture.registry};

    return gf_digest_key(&digest, object, part);
}

/* The value may have become any other since the part was named. */
static void stale_part_digest(void)
{
    const struct gf_object *object = exec_find(&fixture, "k");
    struct gf_digest_part part;

    if (!object)
        return;
    part = gf_digest_first_part(object);
    for (size_t i = 0; i < GF_COUNT(part.at); i++)
        part.at[i] = draw(2) ? draw(4) : gf_random_next(&seed) >> draw(64);
    (void)part_digest(object, &part);
}

/* Over all parts in which nodes compare the value. */
static uint64_t parts_digest(void)
{
    const struct gf_object *object = exec_find(&fixture, "k");
    struct gf_digest_part part = object ? gf_digest_first_part(object) : (struct gf_digest_part){0};
    uint64_t sum = 0;

    for (uint64_t count = 0; part.form != 0; count += part.offset == 0) {
        cr_assert_lt(count, gf_digest_parts_max(&fixture.context, object));
        sum += part_digest(object, &part);
    }
    return sum;
}

/* A hash's payload says which buckets once had an expiry, so its order is asked for instead. */
static void describe(const struct script *script, struct gf_buf *ret_text)
{
    if (script->order)
        gf_buf_add(ret_text, gf_bytes_of(exec_run(&fixture, script->order)));
    else
        cr_assert(exec_payload(&fixture, GF_BYTES("k"), ret_text));
    gf_buf_add(ret_text, gf_bytes_of(exec_run(&fixture, "DEBUG DIGEST-VALUE k")));
    gf_buf_add(ret_text, gf_bytes_of(exec_run(&fixture, "OBJECT ENCODING k")));
}

/* The draft takes the value's place, and nobody can tell. */
static void expect_same(const struct script *script)
{
    struct gf_buf before = {0};
    struct gf_buf after = {0};
    uint64_t digest = parts_digest();

    describe(script, &before);
    draft_give();
    cr_assert_eq(parts_digest(), digest);
    describe(script, &after);
    cr_assert(before.size == after.size && memcmp(before.data, after.data, before.size) == 0);
    gf_buf_deinit(&before);
    gf_buf_deinit(&after);
}

/* Returns how many pieces the value took; 0 if its tap was lost. */
static uint32_t round_run(const struct script *script)
{
    const char *const *commands = draw(4) == 0 ? script->fills : script->changes;
    const struct gf_piece_type *type = attach(PATCHES_SIZE_MAX);
    size_t size = 1 + draw(script->is_long ? 150 : 400);

    for (uint32_t count = 1; type && gf_keyspace_tap(keyspace()); count++) {
        bool is_last = piece_save(size + count * count / 4); /* at last it outruns the commands */

        cr_assert(piece_load(type, is_last));
        if (is_last) {
            expect_same(script);
            return count;
        }
        stale_part_digest();
        for (uint64_t left = script->is_long ? draw(8) == 0 : draw(6); left > 0; left--)
            run_one_of(commands);
    }
    return 0;
}

/* A piece with a wrong byte is refused, or gives a value that commands can use. */
static void damaged_round_run(const struct script *script)
{
    const struct gf_piece_type *type = attach(PATCHES_SIZE_MAX);

    while (type && gf_keyspace_tap(keyspace())) {
        bool is_last = piece_save(gf_keyspace_tap(keyspace())->has_begun ? 4000 : 100);
        size_t range = script->is_long && piece_bytes.size > 30 ? 30 : piece_bytes.size;

        if (range > 1 && draw(4) == 0)
            piece_bytes.data[1 + draw(range - 1)] = (char)draw(draw(2) ? 10 : 128);
        if (!piece_load(type, is_last))
            return;
        if (is_last)
            draft_give();
        run_one_of(script->changes);
    }
}

static void script_run(const struct script *script)
{
    uint32_t rounds = script->is_long ? 10 * ROUNDS : ROUNDS;
    uint32_t in_many = 0;

    for (uint32_t round = 0; round < rounds; round++) {
        (void)exec_run(&fixture, "DEL k");
        for (uint32_t i = 0; i < (script->is_long ? LONG_FILL_COMMANDS : FILL_COMMANDS); i++)
            run_one_of(script->fills);
        in_many += round_run(script) > 3;
        for (uint32_t i = 0; i < 5; i++)
            damaged_round_run(script);
    }
    cr_expect_gt(in_many, rounds / 2);
}

Test(pieces, string_is_what_it_was_at_the_last_piece)
{
    script_run(&(struct script){
        .fills = COMMANDS("APPEND k @", "APPEND k #"),
        .changes =
            COMMANDS("APPEND k #", "SETRANGE k #?? #", "SETRANGE k #?? @", "SETBIT k #??? 1",
                     "BITFIELD k INCRBY u13 #?? # SET i64 #??? #", "EXPIRE k 9999", "PERSIST k"),
    });
}

Test(pieces, cuckoo_filter_is_what_it_was_at_the_last_piece)
{
    script_run(&(struct script){
        .fills = COMMANDS("CF.INSERT k CAPACITY 512 ITEMS ## ## ## ## ## ## ## ## ## ##"),
        .changes = COMMANDS("CF.INSERT k ITEMS ## ## ## ## ## ## ## ##", "CF.DEL k ##",
                            "CF.LOADCHUNK k # @", "CF.LOADCHUNK k # \"\\x00\\x00\""),
    });
}

Test(pieces, count_min_sketch_is_what_it_was_at_the_last_piece)
{
    script_run(&(struct script){
        .fills = COMMANDS("CMS.INITBYDIM k 9?? 3", "CMS.INITBYDIM k 7??? 2", "CMS.INCRBY k # #"),
        .changes = COMMANDS("CMS.INCRBY k ## # ## ##"),
    });
}

/* digest.c has no case for this type. Its counters change, and nothing else does. */
Test(pieces, parts_of_a_later_type_show_one_changed_element)
{
    uint64_t digest;

    (void)exec_run(&fixture, "CMS.INITBYDIM k 100000 1");
    (void)exec_run(&fixture, "CMS.INCRBY k a 1");
    cr_assert_gt(gf_digest_cost(&fixture.context, exec_find(&fixture, "k")), GF_DIGEST_COST_MAX);
    digest = parts_digest();
    (void)exec_run(&fixture, "DEL k");
    (void)exec_run(&fixture, "CMS.INITBYDIM k 100000 1");
    (void)exec_run(&fixture, "CMS.INCRBY k b 1");
    cr_expect_neq(parts_digest(), digest);
}

Test(pieces, top_k_is_what_it_was_at_the_last_piece)
{
    script_run(&(struct script){
        .fills = COMMANDS("TOPK.RESERVE k 4? 3? 2 0.9", "TOPK.ADD k # @ #"),
        .changes = COMMANDS("TOPK.ADD k # @", "TOPK.INCRBY k # # @ 1?"),
    });
}

Test(pieces, t_digest_is_what_it_was_at_the_last_piece)
{
    script_run(&(struct script){
        .fills = COMMANDS("TDIGEST.CREATE k COMPRESSION 9?", "TDIGEST.ADD k # # # # # # # #"),
        .changes = COMMANDS("TDIGEST.ADD k # # # # # # # # # # # # # # # # # # # # # # # # ##"),
    });
}

Test(pieces, bloom_filter_is_what_it_was_at_the_last_piece)
{
    script_run(&(struct script){
        .fills = COMMANDS("BF.MADD k ## ## ## ##", "BF.ADD k ##"),
        .changes = COMMANDS("BF.MADD k ## ## ## ## ## ## ## ##", "BF.LOADCHUNK k # #"),
    });
}

Test(pieces, time_series)
{
    script_run(&(struct script){
        .fills = COMMANDS("TS.ADD k ## #.# DUPLICATE_POLICY LAST",
                          "TS.MADD k ## # k ## # k ## # k ## # k ## # k ## # k ## # k ## # k ## # "
                          "k ## # k ## # k ## # k ## # k ## # k ## # k ## #"),
        .changes = COMMANDS("TS.ADD k ## # ON_DUPLICATE SUM", "TS.MADD k ## # k ## # k ## #",
                            "TS.DEL k 1## 2##", "TS.INCRBY k #", "TS.ALTER k LABELS a #"),
    });
}

Test(pieces, suggestions_are_what_they_were_at_the_last_piece)
{
    script_run(&(struct script){
        .fills = COMMANDS("FT.SUGADD k s# #", "FT.SUGADD k S# # PAYLOAD @"),
        .changes = COMMANDS("FT.SUGADD k S# # INCR", "FT.SUGADD k s# # PAYLOAD #", "FT.SUGDEL k s#",
                            "FT.SUGDEL k S#"),
        .order = "FT.SUGGET k s MAX 50 WITHSCORES",
    });
}

Test(pieces, vector_set_has_the_same_links)
{
    script_run(&(struct script){
        .fills = COMMANDS("VADD k VALUES 3 # # -# e# M 4 EF 1",
                          "VADD k VALUES 3 # ? ? e# M 4 EF 1 SETATTR @"),
        .changes = COMMANDS("VADD k VALUES 3 # # # e# M 4 EF 1", "VSETATTR k e# #", "VREM k e#",
                            "VREM k e#", "VREM k e#"),
    });
}

Test(pieces, tree_of_revisions_is_what_it_was_at_the_last_piece)
{
    script_run(&(struct script){
        .fills = COMMANDS("REV.SET k p# #", "REV.SET k p# # LEASE %", "REV.LEASE k GRANT #",
                          "REV.LOCK k l? LEASE % VALUE # QUEUE"),
        .changes = COMMANDS("REV.SET k p# @", "REV.SET k p# # LEASE %", "REV.DEL k p?? PREFIX",
                            "REV.LEASE k GRANT #", "REV.LEASE k RENEW %", "REV.LEASE k REVOKE %",
                            "REV.LOCK k l? LEASE % QUEUE", "REV.LOCK k l? LEASE %", "REV.DEL k l?",
                            "REV.SET k l? # LEASE %", "REV.LIMIT k HISTORY #??"),
    });
}

Test(pieces, array_is_what_it_was_at_the_last_piece)
{
    script_run(&(struct script){
        .fills = COMMANDS("ARSET k # # # #", "ARMSET k ## @ # @@"),
        .changes = COMMANDS("ARSET k # @", "ARMSET k ## # # #", "ARDEL k # # #", "ARSEEK k #",
                            "ARDELRANGE k 1#? 1#?", "ARINSERT k # @@"),
    });
}

Test(pieces, array_with_long_values_is_what_it_was_at_the_last_piece)
{
    script_run(&(struct script){
        .fills = COMMANDS("ARSET k ?? & #", "ARSET k 30 &"),
        .changes = COMMANDS("ARSET k ?? &", "ARSET k ?? #", "ARDEL k ??", "ARSET k # #"),
        .is_long = true,
    });
}

Test(pieces, hash_is_what_it_was_at_the_last_piece)
{
    script_run(&(struct script){
        .fills = COMMANDS("HSET k f# # f# # g# #", "HSET k f# @", "HSET k @ #"),
        .changes = COMMANDS("HSET k f# #", "HDEL k f# f# f# f# f# f# f# g# g# g# g# g# g# g# g#",
                            "HINCRBY k f# 1", "HPEXPIRE k # FIELDS 4 f# f# f# g#",
                            "HPERSIST k FIELDS 2 f# f#", "HSETEX k PX # FIELDS 1 f# @"),
        .order = "HKEYS k",
    });
}

Test(pieces, set_has_the_same_order_so_that_spop_chooses_alike)
{
    script_run(&(struct script){
        .fills = COMMANDS("SADD k m# m# # n#", "SADD k @"),
        .changes = COMMANDS("SADD k m#", "SPOP k", "SPOP k 1?", "SREM k m# m# # n# n#"),
    });
}

Test(pieces, members_of_a_set_keep_their_expiries)
{
    script_run(&(struct script){
        .fills = COMMANDS("SADD k m# m# # n#", "SADDEX k EX 9# MEMBERS 2 m# @"),
        .changes = COMMANDS("SADD k m#", "SPOP k ?", "SREM k m# m# # n# n#",
                            "SPEXPIRE k # MEMBERS 4 m# m# # n#", "SPERSIST k MEMBERS 2 m# m#",
                            "SADDEX k PX # MEMBERS 2 m# n#"),
        .order = "SMEMBERS k",
    });
    script_run(&(struct script){
        .fills = COMMANDS("SADDEX k EX 9# MEMBERS 1 &?", "SADD k m# m# m# m#"),
        .changes = COMMANDS("SADD k m# m#", "SEXPIRE k 9# MEMBERS 2 &? m#", "SREM k &?"),
        .is_long = true,
        .order = "SMEMBERS k",
    });
}

Test(pieces, sorted_set_is_what_it_was_at_the_last_piece)
{
    script_run(&(struct script){
        .fills = COMMANDS("ZADD k # m# # m# # n#", "ZADD k # @"),
        .changes = COMMANDS("ZADD k # m#", "ZINCRBY k 0.5 m#", "ZPOPMIN k ?", "ZREM k m# n#",
                            "ZREMRANGEBYRANK k 1? 2?"),
    });
}

Test(pieces, list_is_what_it_was_at_the_last_piece)
{
    script_run(&(struct script){
        .fills = COMMANDS("RPUSH k # e# # ?", "LPUSH k @ #"),
        .changes = COMMANDS("LPUSH k # #", "RPUSH k #", "LPOP k ?", "RPOP k 1?", "LSET k # e#",
                            "LSET k # @", "LINSERT k BEFORE # @", "LINSERT k AFTER ? #",
                            "LREM k 0 #", "LREM k -9 ?", "LTRIM k ? -2?", "LMOVE k k RIGHT LEFT"),
    });
}

Test(pieces, stream_and_its_groups_are_what_they_were_at_the_last_piece)
{
    script_run(&(struct script){
        .fills = COMMANDS("XADD k 1-* f #", "XADD k 1-* f #", "XADD k 1-* f # g @",
                          "XGROUP CREATE k g? 0", "XREADGROUP GROUP g? c? COUNT 9 STREAMS k >"),
        .changes = COMMANDS("XADD k 1-* f #", "XDEL k 1-?? 1-?? 1-# 1-# 1-# 1-# 1-# 1-#",
                            "XTRIM k MINID 1-??", "XTRIM k MAXLEN ~ #", "XACK k g? 1-?? 1-#",
                            "XREADGROUP GROUP g? c? COUNT 3 STREAMS k >",
                            "XREADGROUP GROUP g? c? COUNT 3 STREAMS k 0",
                            "XCLAIM k g? c? 0 1-?? 1-# FORCE", "XAUTOCLAIM k g? c? 0 1-# COUNT 3",
                            "XGROUP DELCONSUMER k g? c?", "XGROUP CREATE k g? 0",
                            "XGROUP DESTROY k g?", "XGROUP SETID k g? 1-??"),
    });
}

Test(pieces, released_entries_and_receipts_of_a_stream)
{
    script_run(&(struct script){
        .fills = COMMANDS("XADD k 1-* f #", "XADD k 1-* f @", "XGROUP CREATE k g? 0",
                          "XADD k 1-* f #", "XNACK k g? FAIL FORCE IDS 2 1-?? 1-#"),
        .changes = COMMANDS("XNACK k g? SILENT FORCE IDS 2 1-?? 1-#",
                            "XREADGROUP GROUP g? c? COUNT 3 CLAIM 0 STREAMS k >",
                            "XACKDEL k g? DELREF IDS 2 1-?? 1-#", "XTRIM k MINID 1-?? ACKED",
                            "XTRIM k MINID 1-?? DELREF", "XGROUP DELCONSUMER k g? c?",
                            "XIDMPRECORD k p? # 1-??"),
    });
    script_run(&(struct script){
        .fills = COMMANDS("XADD k IDMP p?? @ MAXLEN 2 * f v", "XCFGSET k IDMP-MAXSIZE 3"),
        .changes = COMMANDS("XADD k IDMP p? # * f v", "XADD k IDMPAUTO p? * f ?",
                            "XADD k IDMP p # * f v", "XADD k IDMP p?? # * f v"),
    });
}

Test(pieces, long_fields_and_values_of_a_hash)
{
    script_run(&(struct script){
        .fills = COMMANDS("HSET k f? &", "HSET k & #", "HSET k & &", "HSET k a? 1 b? 2 c? 3 d? 4"),
        .changes = COMMANDS("HSET k f? &", "HSET k & #", "HDEL k & f?", "HSET k a? 1 b? 2 c? 3",
                            "HEXPIRE k 9# FIELDS 2 f? &", "HPEXPIRE k 1 FIELDS 1 f?",
                            "HDEL k a0 a1 a2 b0 b1 b2 c0 c1 c2 d0 d1 d2"),
        .is_long = true,
        .order = "HKEYS k",
    });
}

Test(pieces, long_members_of_sets)
{
    script_run(&(struct script){
        .fills = COMMANDS("SADD k &?", "SADD k m# m# m# m#"),
        .changes = COMMANDS("SADD k m# m# m# m#", "SPOP k ?", "SPOP k 9", "SREM k &?"),
        .is_long = true,
    });
    script_run(&(struct script){
        .fills = COMMANDS("ZADD k # &?", "ZADD k # m# # m#"),
        .changes = COMMANDS("ZINCRBY k 1 &?", "ZPOPMIN k ?", "ZADD k # m# # m#"),
        .is_long = true,
    });
}

Test(pieces, long_elements_of_a_list)
{
    script_run(&(struct script){
        .fills = COMMANDS("RPUSH k &", "LPUSH k &", "RPUSH k ?"),
        .changes = COMMANDS("LPUSH k ?", "RPUSH k &", "LPOP k", "RPOP k ?", "LSET k ? &",
                            "LSET k -? #", "LINSERT k BEFORE & ?", "LINSERT k AFTER ? &",
                            "LREM k 1 &", "LREM k 0 ?", "LMOVE k k RIGHT LEFT"),
        .is_long = true,
    });
}

Test(pieces, long_blocks_of_a_stream)
{
    fixture.limits.stream_node_max_bytes = 0;
    fixture.limits.stream_node_max_entries = 3;
    script_run(&(struct script){
        .fills = COMMANDS("XADD k 1-* f &", "XADD k 1-* & #", "XADD k 1-* f #"),
        .changes = COMMANDS("XADD k 1-* f #", "XADD k 1-* f &", "XDEL k 1-? 1-1?", "XDEL k 1-5 1-9",
                            "XTRIM k MAXLEN 1?", "XTRIM k MINID 1-7", "XGROUP CREATE k g? 0",
                            "XREADGROUP GROUP g? c? STREAMS k >"),
        .is_long = true,
    });
}

/* XADD leaves a block of this size alone, so it is saved only once. */
Test(pieces, a_huge_last_entry_is_not_saved_again_for_each_xadd)
{
    enum { HUGE_SIZE = 1200000, PIECE_SIZE = 10000 };
    static char line[HUGE_SIZE + 100];
    const struct gf_piece_type *type;
    bool is_last = false;

    snprintf(line, sizeof(line), "XADD k 1-1 f x%0*u", HUGE_SIZE, 0);
    (void)exec_run(&fixture, line);
    type = attach(PATCHES_SIZE_MAX);
    for (uint32_t i = 0; !is_last; i++) {
        cr_assert_leq(i, HUGE_SIZE / PIECE_SIZE + 1);
        is_last = piece_save(PIECE_SIZE);
        cr_assert_lt(piece_bytes.size, 2 * PIECE_SIZE);
        cr_assert(piece_load(type, is_last));
        snprintf(line, sizeof(line), "%s k 2-%u%s", i % 2 ? "XDEL" : "XADD", i / 2 + 1,
                 i % 2 ? "" : " f v");
        if (!is_last)
            (void)exec_run(&fixture, line);
    }
    expect_same(&(struct script){0});
}

Test(pieces, tap_is_lost_when_a_long_element_keeps_changing)
{
    run_one_of(COMMANDS("HSET k f &"));
    cr_assert(attach(PATCHES_SIZE_MAX));
    for (uint32_t i = 0; i < 3; i++) {
        cr_assert_not(piece_save(100));
        cr_assert_lt(piece_bytes.size, 200);
        run_one_of(COMMANDS("HSET k f &"));
    }
    cr_expect_null(gf_keyspace_tap(keyspace()));
}

/* XDEL makes a block that the draft has the last one, and XADD then changes it. */
Test(pieces, stream_may_go_on_in_a_block_that_was_saved)
{
    const struct gf_piece_type *type;

    for (uint32_t i = 0; i < 11; i++)
        (void)exec_run(&fixture, "XADD k 1-* f v");
    (void)exec_run(&fixture, "XGROUP CREATE k g 0");
    (void)exec_run(&fixture, "XREADGROUP GROUP g c STREAMS k >");
    type = attach(PATCHES_SIZE_MAX);
    cr_assert(piece_load(type, piece_save(100)));
    cr_assert_eq(gf_keyspace_tap(keyspace())->cursor[1], 10);
    EXEC_EXPECT(&fixture, "XDEL k 1-10 1-9 1-8", ":3\r\n");
    fixture.limits.stream_node_max_entries = 50;
    EXEC_EXPECT(&fixture, "XADD k 2-0 f v", "$3\r\n2-0\r\n");
    cr_assert(piece_save(10000));
    cr_assert(piece_load(type, true));
    expect_same(&(struct script){0});
}

/* The writer must notice, or the draft would get pieces of two values. */
Test(pieces, tap_is_lost_with_its_value_and_beyond_its_patches)
{
    static const char *const ends[] = {
        "DEL k", "SET k v", "RENAME k l", "MOVE k 1", "COPY other k REPLACE", "SETRANGE k 0 @",
    };

    for (size_t i = 0; i < GF_COUNT(ends); i++) {
        (void)exec_run(&fixture, "SETRANGE k 90000 v");
        (void)exec_run(&fixture, "SETRANGE other 90000 w");
        cr_assert(attach(200));
        cr_assert_not(piece_save(1000));
        (void)exec_run(&fixture, "SETRANGE k 0 little");
        (void)exec_run(&fixture, "DEL l");
        cr_assert(gf_keyspace_tap(keyspace()));
        run_one_of(COMMANDS(ends[i]));
        cr_expect_null(gf_keyspace_tap(keyspace()), "%s", ends[i]);
    }
}

Test(pieces, elements_stay_whole_for_a_type_without_load_long)
{
    struct gf_piece_type type = *gf_registry_pieces(fixture.registry, GF_TYPE_LIST);

    type.load_long = NULL;
    run_one_of(COMMANDS("RPUSH k &"));
    gf_tap_attach(keyspace(), exec_find(&fixture, "k"), &type, PATCHES_SIZE_MAX);
    cr_assert(piece_save(10));
    cr_assert(piece_load(&type, true));
}

/* The head of the tree stays the same. */
Test(pieces, each_change_in_a_large_tree_counts_for_its_digest)
{
    const struct gf_rev_tree *tree;
    const struct gf_rev_record *record;
    uint64_t digest;

    for (int i = 0; i < 300; i++)
        run_one_of(COMMANDS("REV.SET k /# #"));
    run_one_of(COMMANDS("REV.DEL k / PREFIX"));
    tree = gf_object_pointer(exec_find(&fixture, "k"));
    digest = parts_digest();
    for (struct gf_id_cursor at = gf_id_tree_seek(&tree->history, GF_ID_MIN);
         (record = gf_id_cursor_at(&tree->history, at)); gf_id_cursor_next(&at)) {
        record->entry->created++;
        cr_assert_neq(parts_digest(), digest);
        record->entry->created--;
    }
}
