/* Any bytes on http-port (lone_client.h): there are only responses, and their JSON is valid. */
#include "fuzz/fuzz.h"
#include "fuzz/lone_client.h"
#include "support/json_copy.h"

#define HEADERS " HTTP/1.1\r\nHost:1\r\nAuthorization:Bearer x\r\n"
#define GET(path) "GET " path HEADERS "\r\n"
#define POST(path, size, body) "POST " path HEADERS "Content-Length:" #size "\r\n\r\n" body

const struct gf_bytes fuzz_seeds[] = {
    GF_BYTES("00" GET("/set/a/%ff%00?EX=9&NX") GET("/readyz") GET("/get/a") GET("/healthz")),
    GF_BYTES("11" POST("/", 18, "[\"MSET\",1,2,3,\"x\"]") GET("/api/cluster") GET("/scan/0")),
    GF_BYTES("22" POST("/pipeline", 25, "[[\"SELECT\",1],[\"INCR\",2]]") GET("/blpop/a/0")),
    GF_BYTES("13" POST("/multi-exec", 23, "[[\"INCR\",1],[\"LPOP\",1]]") GET("/subscribe/a/b")),
    GF_BYTES("04" POST("/api/cluster/drain", 26, "{\"node\":\"a\",\"cancel\":true}")
                 GET("/monitor")),
    GF_BYTES("15PUT /echo" HEADERS "Expect:100-continue\r\nUpstash-Encoding:base64\r\n"
             "Transfer-Encoding:chunked\r\n\r\n2;a=b\r\nab\r\n1\r\nc\r\n0\r\n\r\n"),
    GF_BYTES("26OPTIONS /" HEADERS "Origin:http://1\r\n\r\nGET /time" HEADERS
             "Upstash-Response-Format:resp2\r\nConnection:upgrade,close\r\nUpgrade:h2c\r\n\r\n"),
    GF_BYTES("17" GET("/client/kill/skipme/no") GET("/ping")),
    {0},
};

/* What follows `mark`; `data` is NULL if there is none. */
static struct gf_bytes text_after(struct gf_bytes text, const char *mark)
{
    const char *at = memmem(text.data, text.size, mark, strlen(mark));

    return at ? gf_text_skip(text, (size_t)(at - text.data) + strlen(mark)) : (struct gf_bytes){0};
}

static size_t response_size(struct sim_world *world, struct gf_bytes rest)
{
    struct gf_bytes body = text_after(rest, "\r\n\r\n");
    struct gf_bytes head = gf_text_head(rest, rest.size - body.size);
    struct gf_bytes length = text_after(head, "Content-Length: ");
    struct gf_buf copy = {0};
    uint64_t size = 0;

    if (!body.data || text_after(head, "text/event-stream").data)
        return 0;
    if (!gf_text_take(&rest, "HTTP/1.1 ") ||
        (!gf_text_take(&rest, "100 ") && !gf_bytes_parse_u64(gf_text_cut(&length, '\r'), &size)))
        sim_fail(world, "this is no response: %.*s", (int)head.size, head.data);
    if (body.size < size)
        return 0;
    if (size > 0 && text_after(head, "application/json").data &&
        !json_copy(gf_text_head(body, size), &copy))
        sim_fail(world, "this is no JSON: %.*s", (int)size, body.data);
    gf_buf_deinit(&copy);
    return head.size + size;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const struct lone_client client = {.uses_http = true, .answer_size = response_size};

    if (size > 0 && !memmem(data, size, "HEAD ", 5)) /* its response lacks the announced body */
        lone_client_run(&client, data, size);
    return 0;
}
