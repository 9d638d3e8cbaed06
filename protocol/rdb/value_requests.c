/* Elements become SET, RPUSH, SADD, ZADD, HSET, HPEXPIREAT, JSON.SET, BF.LOADCHUNK, FT.SUGADD. */
#include "protocol/rdb/value_requests.h"

#include "protocol/rdb/array.h"
#include "protocol/rdb/stream_requests.h"
#include "protocol/rdb/values.h"
#include "protocol/rdb/vector_set.h"

static const char *const commands[] = {
    [GF_RDB_KIND_STRING] = "SET",         [GF_RDB_KIND_LIST] = "RPUSH",
    [GF_RDB_KIND_SET] = "SADD",           [GF_RDB_KIND_ZSET] = "ZADD",
    [GF_RDB_KIND_HASH] = "HSET",          [GF_RDB_KIND_JSON] = "JSON.SET",
    [GF_RDB_KIND_BLOOM] = "BF.LOADCHUNK", [GF_RDB_KIND_TRIE] = "FT.SUGADD",
};

/* A value on its way into requests. */
struct filling {
    struct gf_rdb_reader *reader;
    struct gf_rdb_requests *requests;
    enum gf_rdb_kind kind;
};

static void expiry_add(const struct filling *filling, const struct gf_rdb_element *field)
{
    struct gf_rdb_requests *requests = filling->requests;

    gf_rdb_request_begin(requests, "HPEXPIREAT", filling->reader->key);
    gf_rdb_request_add_number(requests, (int64_t)field->expire_ms);
    gf_rdb_request_add_text(requests, "FIELDS");
    gf_rdb_request_add_text(requests, "1");
    gf_rdb_request_add(requests, field->text);
    gf_rdb_request_end(requests);
}

static void score_add(struct gf_rdb_requests *requests, double score)
{
    char text[GF_DOUBLE_TEXT_MAX];
    size_t size = gf_double_format(text, score);

    gf_rdb_request_add(requests, (struct gf_bytes){.data = text, .size = size});
}

static void element_add(void *context, const struct gf_rdb_element *element)
{
    const struct filling *filling = context;
    struct gf_rdb_requests *requests = filling->requests;

    if (requests->words == 0)
        gf_rdb_request_begin(requests, commands[filling->kind], filling->reader->key);
    if (filling->kind == GF_RDB_KIND_ZSET)
        score_add(requests, element->score);
    else if (filling->kind == GF_RDB_KIND_JSON)
        gf_rdb_request_add_text(requests, "$");
    else if (filling->kind == GF_RDB_KIND_BLOOM)
        gf_rdb_request_add_number(requests, (int64_t)element->iterator);
    gf_rdb_request_add(requests, element->text);
    if (filling->kind == GF_RDB_KIND_TRIE) {
        score_add(requests, element->score);
        gf_rdb_request_add_text(requests, "PAYLOAD");
    }
    if (filling->kind == GF_RDB_KIND_HASH || filling->kind == GF_RDB_KIND_TRIE)
        gf_rdb_request_add(requests, element->value);
    if (element->expire_ms != 0 || filling->kind == GF_RDB_KIND_BLOOM ||
        filling->kind == GF_RDB_KIND_TRIE || gf_rdb_request_is_large(requests))
        gf_rdb_request_end(requests);
    if (element->expire_ms != 0)
        expiry_add(filling, element);
    if (requests->stopped)
        gf_rdb_fail(&filling->reader->cursor, GF_RDB_STOPPED);
}

void gf_rdb_value_read(struct gf_rdb_reader *reader, struct gf_rdb_requests *requests)
{
    struct filling filling = {
        .reader = reader, .requests = requests, .kind = gf_rdb_value_kind(reader)};

    if (filling.kind == GF_RDB_KIND_MODULE)
        gf_rdb_module_skip(reader);
    else if (filling.kind == GF_RDB_KIND_ARRAY)
        gf_rdb_array_requests(reader, requests);
    else if (filling.kind == GF_RDB_KIND_STREAM)
        gf_rdb_stream_requests(reader, requests);
    else if (filling.kind == GF_RDB_KIND_VSET)
        gf_rdb_vset_requests(reader, requests);
    else
        gf_rdb_elements_read(reader, element_add, &filling);
    if (requests->words > 0)
        gf_rdb_request_end(requests);
}
