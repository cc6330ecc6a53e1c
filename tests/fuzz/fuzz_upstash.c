/* fuzz_upstash.c - /redis: a request that is accepted becomes exactly its
 * commands; replies become valid JSON, however they are cut into pieces. */
#include <assert.h>
#include <jansson.h>

#include "node/front/http/redis/request.h"
#include "rpc/text/resp.h"

static void check_request(const char *path, struct slice query,
                          struct slice body)
{
    const struct http_request r = {.method = HTTP_POST, .query = query,
                                   .raw_path = slice_str(path), .body = body};
    struct resp_parser p = {0};
    struct upstash_request q;
    uint32_t count = 0;

    if (!upstash_request_parse(&r, &q)) {
        assert(q.code == 400 && q.error[0]);
        return;
    }
    for (size_t at = 0, size = 0; at < q.resp.size; at += size, count++) {
        enum resp_result result =
            resp_parse(&p, slice_of(q.resp.data + at, q.resp.size - at), &size);
        assert(result == RESP_COMMAND && p.n_args);
    }
    assert(count == q.format.commands);
    resp_parser_release(&p);
    buf_release(&q.resp);
}

static bool convert(struct upstash_format f, struct slice resp, size_t step,
                    struct buf *out)
{
    struct upstash_reply r = {.format = f};
    bool complete;

    for (size_t used = 0, end = 0; end < resp.size;) {
        end = MIN_OF(end + step, resp.size);
        used +=
            upstash_reply_feed(&r, slice_of(resp.data + used, end - used), out);
    }
    complete = r.done || upstash_reply_lost(&r, out);
    upstash_reply_release(&r);
    return complete;
}

static void check_reply(struct upstash_format f, struct slice resp)
{
    struct buf whole = {0}, pieces = {0};
    bool complete = convert(f, resp, resp.size, &whole);
    bool also = convert(f, resp, 1, &pieces);

    assert(complete == also);
    assert(!complete || slice_equal(buf_slice(&whole), buf_slice(&pieces)));
    if (complete && f.kind != UPSTASH_EVENTS) {
        json_error_t e;
        json_t *j =
            json_loadb((char *)whole.data, whole.size, JSON_ALLOW_NUL, &e);
        assert(j || json_error_code(&e) == json_error_stack_overflow);
        assert(!json_is_array(j) || json_array_size(j) == f.commands);
        json_decref(j);
    }
    buf_release(&whole);
    buf_release(&pieces);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct slice in = slice_of(data, size), none = slice_str("");

    check_request("/redis", none, in);
    check_request("/redis/pipeline", none, in);
    check_request("/redis/set/k", in, none);
    for (enum upstash_kind k = UPSTASH_COMMAND; k <= UPSTASH_EVENTS; k++)
        check_reply((struct upstash_format){k, k == UPSTASH_COMMAND ? 1 : 2,
                                            .base64 = size % 2},
                    in);
    return 0;
}
