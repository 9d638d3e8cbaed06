/* core/share: a block lives as long as its owner or a chain has it, and is booked meanwhile. */
#include "core/share.h"

#include <criterion/criterion.h>
#include <criterion/new/assert.h>

#include "core/alloc.h"
#include "core/buf.h"

#define SIZE 20000

static struct gf_memory_account account;
static char *block;
static struct gf_share *share;

static void setup(void)
{
    gf_memory_account_use(&account);
    block = gf_alloc(GF_MEMORY_DATA, SIZE);
    for (size_t i = 0; i < SIZE; i++)
        block[i] = (char)('a' + i % 26);
    share = gf_share_create(block);
}

static void teardown(void)
{
    for (int kind = 0; kind < GF_MEMORY_KINDS_COUNT; kind++)
        cr_expect(eq(i64, atomic_load(&account.bytes[kind]), 0));
}

TestSuite(share, .init = setup, .fini = teardown, .timeout = 20);

/* "<", the block, ">". */
static struct gf_chain chain_around_block(void)
{
    struct gf_chain chain = {0};

    gf_chain_append(&chain, GF_BYTES("<"));
    cr_assert(gf_chain_append_shared(&chain, share, SIZE, GF_BYTES(">")));
    gf_chain_check(&chain);
    cr_assert(eq(sz, gf_chain_size(&chain), SIZE + 2));
    return chain;
}

Test(share, owner_has_the_block_back_when_the_chain_is_cut)
{
    struct gf_chain chain = chain_around_block();

    cr_expect(gf_chunk_bytes(chain.first->next).data == block);
    cr_expect(gf_share_has_readers(share));
    gf_chain_cut(&chain);
    cr_expect(not(gf_share_has_readers(share)));
    gf_chain_clear(&chain);
    gf_share_destroy(share);
    gf_free(GF_MEMORY_DATA, block);
}

/* Eviction must see that a key is gone, and the limits on clients must see what replies keep. */
Test(share, abandoned_block_counts_as_buffers)
{
    struct gf_chain chain = chain_around_block();

    gf_share_abandon(share);
    cr_expect(eq(i64, atomic_load(&account.bytes[GF_MEMORY_DATA]), 0));
    cr_expect(gt(i64, atomic_load(&account.bytes[GF_MEMORY_BUFFERS]), SIZE));
    cr_expect(eq(chr, gf_chunk_bytes(chain.first->next).data[SIZE - 1], 'f'));
    gf_chain_consume(&chain, SIZE + 2);
}

/* Dropping a chunk's beginning moves its bytes, unless they are somebody else's. */
Test(share, consuming_a_part_leaves_the_block_as_it_is)
{
    struct gf_chain chain = chain_around_block();
    struct gf_chain other = {0};

    gf_chain_consume(&chain, 1 + SIZE - 3);
    gf_chain_check(&chain);
    cr_expect(eq(chr, block[0], 'a'));
    gf_chain_append(&other, GF_BYTES("-"));
    gf_chain_splice(&other, &chain);
    gf_chain_seal(&other);
    cr_expect(gf_bytes_equal(gf_chunk_bytes(other.first), GF_BYTES("-def>")));
    gf_chain_clear(&other);
    gf_share_abandon(share);
}
