/* Defers pushes, and keeps the replies behind them. See waves.h. */
#include "shards/execution/requests/waves.h"

#include <string.h>

#include "shards/execution/clients/conn_log.h"
#include "shards/execution/requests/answer.h"
#include "shards/execution/requests/request.h"
#include "shards/worker.h"

#define DEFERRED_MAX 512u
#define DEFERRED_SIZE_MAX (256u << 10) /* bytes */
#define KEY_SLOTS (2 * DEFERRED_MAX)

struct deferred {
    uint64_t key_hash;
    size_t kept_size; /* bytes of the replies between its own and that of the next one */
    uint32_t place;   /* so many replies come before it, counted as `replies_count` does */
};

struct gf_waves {
    bool is_second;
    uint32_t count;  /* of deferred commands */
    uint32_t passed; /* ... that the replies have passed; in the second wave: that have run */
    uint32_t replies_count; /* that have left conn->requests in the first wave */
    struct gf_buf commands;
    struct gf_chain kept;
    size_t kept_offset;       /* bytes of its first chunk that have been released */
    uint16_t keys[KEY_SLOTS]; /* open addressing: 1 + an index of `deferred`; or 0 */
    struct deferred deferred[];
};

/* ---- the first wave -------------------------------------------------------------------------- */

static uint16_t *key_slot(struct gf_waves *waves, uint64_t key_hash)
{
    for (uint64_t i = key_hash;; i++) {
        uint16_t *slot = &waves->keys[i % KEY_SLOTS];

        if (*slot == 0 || waves->deferred[*slot - 1].key_hash == key_hash)
            return slot;
    }
}

bool gf_waves_are_first(const struct gf_conn *conn)
{
    return !conn->order.waves->is_second;
}

bool gf_waves_have_key(const struct gf_conn *conn, uint64_t key_hash)
{
    return *key_slot(conn->order.waves, key_hash) != 0;
}

bool gf_waves_defer(struct gf_conn *conn, struct gf_ahead *ahead, const char *data)
{
    struct gf_waves *waves = conn->order.waves;

    if (ahead->parsed.size + (waves ? waves->commands.size : 0) > DEFERRED_SIZE_MAX ||
        (waves && waves->count == DEFERRED_MAX))
        return false;
    if (!waves) {
        waves =
            gf_alloc(GF_MEMORY_BUFFERS, sizeof(*waves) + DEFERRED_MAX * sizeof(struct deferred));
        *waves = (struct gf_waves){0};
        conn->order.waves = waves;
    }
    waves->deferred[waves->count++] = (struct deferred){
        .key_hash = ahead->key_hash, .place = waves->replies_count + conn->requests_count};
    *key_slot(waves, ahead->key_hash) = (uint16_t)waves->count;
    gf_buf_add(&waves->commands,
               (struct gf_bytes){.data = data + ahead->offset, .size = ahead->parsed.size});

    /* It is counted, and logged as large, when it runs. */
    conn->session.commands--;
    ahead->parsed.size = 0;
    return true;
}

void gf_waves_close(struct gf_conn *conn)
{
    if (conn->order.waves->is_second || conn->held || !gf_conn_is_open(conn))
        return;
    if (conn->requests_count > 0)
        gf_conn_drain(conn);
    else if (!gf_op_is_deferred(&conn->resume))
        gf_core_defer(conn->worker->core, GF_PHASE_WORK, &conn->resume);
}

bool gf_waves_keep(struct gf_conn *conn, struct gf_request *request)
{
    struct gf_waves *waves = conn->order.waves;
    size_t size_before = gf_chain_size(&waves->kept);

    if (waves->is_second)
        return false;
    while (waves->passed < waves->count &&
           waves->deferred[waves->passed].place == waves->replies_count)
        waves->passed++;
    waves->replies_count++;
    if (waves->passed == 0)
        return false;
    gf_request_move_reply(request, &waves->kept);
    if (gf_chain_size(&waves->kept) > GF_CHUNK_SIZE &&
        !gf_conn_may_buffer(conn->worker->core, (uint8_t)gf_conn_budget(conn),
                            gf_chain_size(&waves->kept)))
        gf_chain_cut(&waves->kept);
    if (gf_chain_is_cut(&waves->kept))
        gf_chain_cut(&conn->out);
    else
        waves->deferred[waves->passed - 1].kept_size += gf_chain_size(&waves->kept) - size_before;
    return true;
}

/* ---- the second wave ------------------------------------------------------------------------- */

void gf_waves_turn(struct gf_conn *conn)
{
    struct gf_waves *waves = conn->order.waves;
    struct gf_buf *in = &conn->in;

    if (waves->is_second || conn->held || !gf_conn_is_open(conn) || gf_conn_limit_output(conn))
        return;
    if (conn->requests_count > 0) {
        gf_conn_drain(conn);
        return;
    }
    if (gf_buf_reserve(in, waves->commands.size) != GF_OK) {
        gf_conn_cut_off(conn, GF_INCIDENT_CUT_OFF, "no memory for its input");
        return;
    }
    memmove(in->data + waves->commands.size, in->data, in->size);
    memcpy(in->data, waves->commands.data, waves->commands.size);
    in->size += waves->commands.size;
    gf_buf_deinit(&waves->commands);
    gf_parser_reset(&conn->parser);
    gf_chain_seal(&waves->kept);
    waves->is_second = true;
    waves->passed = 0;
}

static void kept_release(struct gf_conn *conn, size_t size)
{
    struct gf_waves *waves = conn->order.waves;
    struct gf_request *parked = NULL;
    struct gf_reply unused;

    if (conn->requests_count > 0) {
        parked = gf_answer_park(conn, &unused);
        parked->discard = false;
    }
    while (size > 0) {
        struct gf_bytes chunk = gf_chunk_bytes(waves->kept.first);
        size_t left = chunk.size - waves->kept_offset;
        struct gf_bytes piece = {.data = chunk.data + waves->kept_offset,
                                 .size = left < size ? left : size};

        gf_chain_append(parked ? &parked->reply : &conn->out, piece);
        size -= piece.size;
        waves->kept_offset = piece.size < left ? waves->kept_offset + piece.size : 0;
        if (piece.size == left)
            gf_chain_consume(&waves->kept, chunk.size);
    }
    if (parked)
        gf_answer_parked(conn, parked);
}

size_t gf_waves_size(const struct gf_conn *conn)
{
    const struct gf_waves *waves = conn->order.waves;

    return waves ? waves->commands.size + gf_chain_size(&waves->kept) : 0;
}

void gf_waves_destroy(struct gf_conn *conn)
{
    gf_buf_deinit(&conn->order.waves->commands);
    gf_chain_clear(&conn->order.waves->kept);
    gf_free(GF_MEMORY_BUFFERS, conn->order.waves);
    conn->order.waves = NULL;
}

void gf_waves_started(struct gf_conn *conn)
{
    struct gf_waves *waves = conn->order.waves;
    size_t kept_size;

    if (!waves->is_second)
        return;
    kept_size = waves->deferred[waves->passed++].kept_size;
    if (kept_size > 0)
        kept_release(conn, kept_size);
    if (waves->passed == waves->count) {
        GF_ASSERT(gf_chain_empty(&waves->kept));
        gf_waves_destroy(conn);
    }
}
