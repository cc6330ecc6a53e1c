/* test_reply.c - RESP becomes JSON, however it is cut into pieces. */
#include "tests/unit/test.h"

#include "node/front/http/redis/reply.h"

#define LOST "{'error':'" UPSTASH_LOST "'}"

static const struct upstash_format one = {UPSTASH_COMMAND, 1},
                                   two = {UPSTASH_PIPELINE, 2},
                                   exec = {UPSTASH_TRANSACTION, 2};

/* Asserts that `resp` converts to `wanted`, in which ' stands for ". NULL means
 * that the body cannot be completed. */
static void gives(struct upstash_format f, const char *resp, unsigned code,
                  const char *wanted)
{
    size_t size = strlen(resp);

    for (size_t step = 1; step <= size; step++) {
        struct upstash_reply r = {.format = f};
        struct buf out = {0};
        for (size_t used = 0, end = 0; end < size;) {
            end = MIN_OF(end + step, size);
            used += upstash_reply_feed(&r, slice_of(resp + used, end - used),
                                       &out);
        }
        assert_int_equal(r.done || upstash_reply_lost(&r, &out), !!wanted);
        buf_u8(&out, 0);
        for (size_t i = 0; i < out.size; i++)
            out.data[i] = out.data[i] == '"' ? '\'' : out.data[i];
        if (wanted)
            assert_string_equal((char *)out.data, wanted);
        assert_int_equal(upstash_reply_code(&r, false), code);
        upstash_reply_release(&r);
        buf_release(&out);
    }
}

TEST(each_type_is_converted)
{
    gives(one, "*5\r\n$-1\r\n*-1\r\n*0\r\n$0\r\n\r\n*2\r\n+a\r\n-E\r\n", 200,
          "{'result':[null,null,[],'',['a',{'error':'E'}]]}");
    gives(one, ":-9223372036854775808\r\n", 200,
          "{'result':-9223372036854775808}");
    gives(one, "$7\r\n\xf0\x9f\x98\x80\r\n\xc3\r\n", 200,
          "{'result':'\xf0\x9f\x98\x80\\r\\n\xef\xbf\xbd'}");
    gives(one, "-NOPERM x\r\n", 403, "{'error':'NOPERM x'}");
    gives(two, "-E\r\n:1\r\n", 200, "[{'error':'E'},{'result':1}]");
}

TEST(a_request_chooses_its_format)
{
    struct upstash_format wrapped = {UPSTASH_COMMAND, 1, .wrapped = true};

    gives(wrapped, "+OK\r\n+QUEUED\r\n*1\r\n:7\r\n", 200, "{'result':7}");
    gives(wrapped, "+OK\r\n+QUEUED\r\n*1\r\n-E\r\n", 400, "{'error':'E'}");
    wrapped.resp = true;
    gives(wrapped, "+OK\r\n+QUEUED\r\n*1\r\n:7\r\n", 200, ":7\r\n");
    gives(wrapped, "+OK\r\n-E\r\n-EXECABORT\r\n", 400, "-E\r\n");
    gives(wrapped, "+OK\r\n", 504, "-" UPSTASH_LOST "\r\n");
    gives((struct upstash_format){UPSTASH_PIPELINE, 3, .base64 = true},
          "+OK\r\n$2\r\nOK\r\n*2\r\n+OK\r\n$4\r\nabcd\r\n", 200,
          "[{'result':'OK'},{'result':'T0s='},{'result':['T0s=','YWJjZA==']}]");
    gives((struct upstash_format){UPSTASH_PIPELINE, 2, .resp = true},
          "$1\r\n\xff\r\n", 200, "$1\r\n\xff\r\n-" UPSTASH_LOST "\r\n");
    gives((struct upstash_format){UPSTASH_EVENTS, 1},
          "*2\r\n$3\r\na\nb\r\n:1\r\n+c\r\n", 200,
          "data: a\\nb,1\n\ndata: c\n\n");
}

TEST(a_transaction_gives_its_results_or_the_cause)
{
    gives(exec, "+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n*1\r\n:1\r\n-E\r\n", 200,
          "[{'result':[1]},{'error':'E'}]");
    gives(exec, "+OK\r\n-E\r\n-F\r\n-EXECABORT\r\n", 400, "{'error':'E'}");
}

TEST(a_lost_reply_may_have_been_executed)
{
    gives(one, "+O", 504, LOST);
    gives(one, "?\r\n", 504, LOST);
    gives(two, ":1\r\n", 200, "[{'result':1}," LOST "]");
    gives(exec, "+OK\r\n", 504, LOST);
    gives(one, "*2\r\n:1\r\n", 200, NULL);
}

TEST(the_markers_of_guards_have_no_results)
{
    struct upstash_format f = {UPSTASH_PIPELINE, 1, .guards = 2,
                               .wrapped = true};
#define QUEUED "+OK\r\n+QUEUED\r\n+QUEUED\r\n+QUEUED\r\n"

    gives(f, QUEUED "*3\r\n+OK\r\n-E\r\n:7\r\n", 200, "[{'result':7}]");
    gives(f, QUEUED "*3\r\n+OK\r\n", 200, "[" LOST "]");
    gives(f, QUEUED "-REUSED x\r\n", 422, "{'error':'REUSED x'}");
    f.resp = true;
    gives(f, QUEUED "*3\r\n+OK\r\n+OK\r\n:7\r\n", 200, ":7\r\n");
    gives(f, QUEUED "-FENCED x\r\n", 409, "-FENCED x\r\n");
}
