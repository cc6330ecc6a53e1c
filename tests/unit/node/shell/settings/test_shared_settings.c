/* test_shared_settings.c - equal behavior must give equal values. */
#include "tests/unit/test.h"

#include <stdio.h>

#include "node/shell/settings/shared_settings.h"

static void must_list(const struct node_options *o, const char *expected)
{
    struct shared_settings s;
    char text[400] = "";

    shared_settings_list(o, &s);
    for (const struct shared_setting *r = s.rows; r < s.rows + s.n; r++)
        snprintf(text + strlen(text), sizeof text - strlen(text), "%.*s=%.*s ",
                 (int)r->name.size, (const char *)r->name.data,
                 (int)r->value.size, (const char *)r->value.data);
    assert_string_equal(text, expected);
}

TEST(defaults_are_listed_but_not_the_settings_of_a_closed_port)
{
    static const struct node_options o = {.redis_standalone = true};

    must_list(&o, "election-ms=500 initial-value-mib=16 skip-entry=unset ");
}

TEST(values_are_listed_in_one_spelling)
{
    static const struct node_options o = {
        .election_ms = 900, .value_steps = 1, .skipped = {{4, 7}, {0, 9}},
        .redis_listen.host = "h", .redis_sentinel_listen.host = "h",
        .redis_ordered = true, .redis_loading = true};

    must_list(&o, "election-ms=900 initial-value-mib=32 skip-entry=0:9,4:7 "
                  "redis-mode=cluster redis-ordered=on "
                  "redis-outage-error=loading redis-sentinel-spread=off ");
}
