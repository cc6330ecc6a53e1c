/* test_log_json.c - log lines as JSON. */
#include "tests/unit/test.h"

#include "node/shell/log/log_json.h"
#include "proto/base/log.h"

static struct buf out;

static void sink(enum log_level level, const char *line)
{
    (void)level;
    log_json("T", "L", line, NULL, &out);
    buf_u8(&out, 0);
}

static void must_have(const char *fields)
{
    static const char head[] = "{\"time\":\"T\",\"level\":\"L\","
                               "\"event\":\"e\",";

    assert_memory_equal(out.data, head, sizeof head - 1);
    assert_string_equal((char *)out.data + sizeof head - 1, fields);
    buf_release(&out);
}

/* Breaks if text from a client can forge fields or make a line unparsable. */
TEST(values_stay_in_their_fields)
{
    log_set(sink, LOG_LEVEL_INFO);
    log_info("e", "path=%s n=%d none=", "/a b", 7);
    must_have("\"path\":\"/a b\",\"n\":\"7\",\"none\":\"\"}");
    log_info("e", "why=\"%s\" n=%d", "\" n=1\n\\", 2);
    must_have("\"why\":\"\\\" n=1\\n\\\\\",\"n\":\"2\"}");
    log_info("e", "a=%s b=%s level=x", "\xc3\xa4", "\xff");
    must_have("\"a\":\"\xc3\xa4\",\"b\":\"?\"}");
}
