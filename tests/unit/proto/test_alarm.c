/* test_alarm.c - the alert rules must match the alarm list. */
#include "tests/unit/test.h"

#include <stdio.h>
#include <string.h>

#include "proto/alarm.h"

static char text[64 * 1024];

static void read_text(const char *path)
{
    FILE *f = fopen(path, "re");

    assert_non_null(f);
    text[fread(text, 1, sizeof text - 1, f)] = 0;
    assert_true(feof(f));
    fclose(f);
}

/* Breaks if a critical alarm does not page. An alarm without its own rule is
 * only a warning. */
TEST(alert_rules_have_the_same_severities)
{
    char rule[200];

    read_text(ROOT "/deploy/monitoring/alerts.yml");
    for (unsigned i = 0; i < ALARMS; i++) {
        const struct alarm_kind *k = &alarm_kinds[i];
        const char *at, *severity = "warning";
        snprintf(rule, sizeof rule, "coatcheck_alarm{alarm=\"%s\"}", k->name);
        at = strstr(text, rule);
        if (at)
            severity = strstr(at, "severity: ") + strlen("severity: ");
        if (strncmp(severity, k->severity, strlen(k->severity)) != 0)
            fail_msg("alerts.yml has no %s rule for %s", k->severity, k->name);
    }
}
