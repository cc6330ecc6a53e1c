/* test_audit.c - what the audit log contains and omits. */
#include "tests/unit/test.h"

#include <stdio.h>

#include "node/front/audit.h"
#include "proto/base/log.h"

static char last[1024];
static unsigned lines;

static void sink(enum log_level level UNUSED, const char *line)
{
    snprintf(last, sizeof last, "%s", line);
    lines++;
}

static struct audit *begin(void)
{
    log_set(sink, LOG_LEVEL_ERROR); /* audit lines ignore the log level */
    lines = 0;
    return audit_new();
}

/* Breaks if one client can flood the log, or its refusals are not counted. */
TEST(equal_refusals_are_counted)
{
    struct refusal r = {REFUSAL_KEY, slice_str("anna"), "127.0.0.1:5", "GET",
                        "read"};
    struct audit *a = begin();

    audit_refused(a, &r, (instant){1000});
    assert_string_equal(last, "audit_denied user=anna from=127.0.0.1 what=GET "
                              "lacks=read count=1");
    r.from = "127.0.0.1:6";
    for (unsigned i = 0; i < 500; i++)
        audit_refused(a, &r, (instant){2000});
    audit_tick(a, (instant){60999});
    assert_int_equal(lines, 1);
    audit_tick(a, (instant){61000});
    audit_tick(a, (instant){200000});
    assert_int_equal(lines, 2);
    assert_non_null(strstr(last, "count=500"));
    audit_free(a);
}

/* Breaks if memory grows with the number of distinct refusals, or an evicted
 * entry's count is lost. */
TEST(the_latest_kinds_are_kept)
{
    static struct audit_entry entries[AUDIT_KEPT];
    struct refusal r = {REFUSAL_LOGIN, {0}, "127.0.0.1:5", "AUTH", "secret"};
    struct audit *a = begin();
    char name[16];

    for (unsigned i = 0; i < 2 * (AUDIT_KEPT + 1); i++) {
        snprintf(name, sizeof name, "u%u", i / 2);
        r.user = slice_str(name);
        audit_refused(a, &r, (instant){1000 + i});
    }
    assert_int_equal(lines, AUDIT_KEPT + 2);
    assert_int_equal(audit_entries(a, entries), AUDIT_KEPT);
    assert_string_equal(entries[0].user, name);
    assert_int_equal(entries[0].count, 2);
    audit_reset(a, (instant){2000});
    assert_int_equal(lines, 2 * (AUDIT_KEPT + 1));
    assert_int_equal(audit_entries(a, entries), 0);
    audit_free(a);
}

/* Breaks if a user name can inject a log line, or a key appears in the log. */
TEST(names_are_one_word_and_keys_are_not_there)
{
    const struct operation o = {.op = OP_TRANSACT, .key = slice_str("key")};
    struct audit *a = begin();
    char name[200];

    audit_login(slice_str("a b\nc=\""), "127.0.0.1:5", "token");
    assert_string_equal(last,
                        "audit_login user=a?b?c?? from=127.0.0.1:5 by=token");
    memset(name, 'x', sizeof name);
    audit_node_request(slice_of(name, sizeof name), "-", "INIT");
    assert_int_equal(strlen(last) - 64,
                     strlen("audit_change user= from=- what=INIT"));
    audit_request(slice_str("anna"), "-", 1, &o);
    assert_int_equal(lines, 2);
    audit_free(a);
}
