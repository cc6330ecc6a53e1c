/* test_moment.c - times as people type them. */
#include <stdlib.h>

#include "client/cli/archive/moment.h"
#include "tests/unit/node/shell/scratch.h"

#define BERLIN "CET-1CEST,M3.5.0,M10.5.0/3"
#define AT_1403 UINT64_C(1801400580000) /* 2027-01-31 14:03 in Berlin */
#define HOUR UINT64_C(3600000)
#define NOW (AT_1403 + 600000)

static uint64_t parse_at(const char *text, uint64_t now)
{
    struct moment m;

    if (!moment_parse(text, now, &m))
        fail_msg("%s", m.why);
    return m.ms;
}

static uint64_t parse(const char *text)
{
    return parse_at(text, NOW);
}

static void must_refuse(const char *text, const char *why)
{
    struct moment m;

    if (moment_parse(text, NOW, &m))
        fail_msg("accepted '%s'", text);
    must_say(m.why, why);
}

TEST(all_forms_name_the_same_moment)
{
    static const struct {
        const char *text;
        bool relative;
    } forms[] = {
        {"14:03", true}, {" 14:03:00 ", true}, {"2:03 PM", true},
        {"today at 14:03", true}, {"13:03Z", true}, {"14:03 cet", true},
        {"10m ago", true}, {"9 minutes 60s ago", true},
        {"2027-01-31 14:03", false}, {"2027/1/31 2:03pm", false},
        {"2027-01-31T13:03:00.000999Z", false}, {"20270131T130300Z", false},
        {"2027-01-31T18:33+05:30", false}, {"2027-01-31 08:03 -0500", false},
        {"2027-01-31 15:03 UTC+2", false}, {"1801400580", false},
        {"@1801400580.0", false}, {"1801400580000", false},
        /* date */
        {"Sun Jan 31 14:03:00 CET 2027", false},
        {"Sun Jan 31 13:03:00 UTC 2027", false},
        {"Sun Jan 31 18:48:00 +0545 2027", false},
        {"Sun Jan 31 10:03:00 -03 2027", false},
        {"Sun Jan 31 02:03:00 PM CET 2027", false},
        {"Sun 31 Jan 2027 08:03:00 AM EST", false},
        {"Mon  1 Feb 02:03:00 NZDT 2027", false},
        {"Mon Feb  1 00:03:00 AEDT 2027", false},
        {"Sun, 31 Jan 2027 14:03:00 +0100", false},
        {"Sun Jan 31 14:03:00 2027", false},
        /* journalctl */
        {"Jan 31 14:03:00", true}, {"Jan 31 14:03:00.000123", true},
        {"2027-01-31T14:03:00+0100", false},
        {"Sun 2027-01-31 14:03:00 CET", false},
    };
    struct moment m;

    setenv("TZ", BERLIN, 1);
    for (size_t i = 0; i < ARRAY_LEN(forms); i++)
        if (!moment_parse(forms[i].text, NOW, &m) || m.ms != AT_1403 ||
            m.relative != forms[i].relative)
            fail_msg("%s %s", forms[i].text, m.why);
    assert_int_equal(parse("yesterday 14:03"), AT_1403 - 24 * HOUR);
    assert_int_equal(parse("14:02:59,5"), AT_1403 - 500);
    assert_int_equal(parse("1.5h ago"), NOW - HOUR * 3 / 2);
    assert_int_equal(parse("Dec 31 14:03:00"), AT_1403 - 31 * (24 * HOUR));
    assert_int_equal(parse("12am"), parse("0:00"));
    assert_int_equal(parse("latest"), MOMENT_LATEST);
    /* After midnight in Berlin, it is still the same day in UTC. */
    assert_int_equal(parse_at("yesterday 14:03", NOW + 10 * HOUR), AT_1403);
    assert_int_equal(parse_at("13:03 UTC", NOW + 10 * HOUR), AT_1403);
}

TEST(unclear_times_are_refused)
{
    static const char *const texts[] = {
        "", "14", "1403", "14:3", "24:00", "14:60", "14:03:", "14:03pm", "10m",
        "10 ago", "ago", "yesterday", "2027-01-31", "2027-02-30 14:03",
        "14:03+", "2:03 UTC pm", "2:03 +01 pm", "9999999w ago", "latest 14:03",
        "202701311403", "Sun 14:03", "Jan 14:03", "Jan 32 14:03", "14:03 2027",
        "2027-00-31 14:03", "Jan 31 2027 14:03 2027", "14:03 +01 Asia/Tokyo",
        "14:03 Asia/../UTC",
    };

    setenv("TZ", BERLIN, 1);
    for (size_t i = 0; i < ARRAY_LEN(texts); i++)
        must_refuse(texts[i], "is not a time");
    must_refuse("14:03 PST", "not the local time zone");
    must_refuse("1969-01-01 00:00", "too long ago");
}

/* Breaks if an unknown or ambiguous zone is taken for some other one. */
TEST(zones_are_known_or_refused)
{
    setenv("TZ", BERLIN, 1);
    assert_int_equal(parse("8:03 America/New_York"), AT_1403);
    assert_int_equal(parse("Jan 31 08:03 Etc/GMT+5 2027"), AT_1403);
    assert_int_equal(parse("2:03 Pacific/Auckland"), AT_1403);
    assert_int_equal(parse("14:03"), AT_1403);
    must_refuse("2027-11-07 1:30 America/New_York", "-04:00 EDT' or");
    must_refuse("2027-03-14 2:30 America/New_York", "does not exist");
    must_refuse("14:03 Europe/Berlim", "not a known time zone");
    must_refuse("14:03 Europe", "not a known time zone");
    must_refuse("14:03 CEST", "not the local time zone at that time");
    must_refuse("14:03 IST", "Asia/Kolkata");
    must_refuse("Mon Jan 31 14:03:00 CET 2027", "is a Sunday");
    setenv("TZ", "IST-5:30", 1);
    assert_int_equal(parse("18:33 IST"), AT_1403);
    setenv("TZ", "Europe/Berlim", 1);
    must_refuse("14:03", "in $TZ");
    assert_int_equal(parse("14:03 CET"), AT_1403);
}

/* Breaks if a restore can silently be an hour off. */
TEST(clock_changes_are_not_guessed)
{
    uint64_t noon;

    setenv("TZ", BERLIN, 1);
    must_refuse("2027-03-28 02:30", "does not exist");
    must_refuse("2027-10-31 02:30", "'2027-10-31 02:30:00.000 +02:00 CEST' or "
                                    "'2027-10-31 02:30:00.000 +01:00 CET'");
    assert_int_equal(parse("2027-10-31 02:30 CEST") + HOUR,
                     parse("2027-10-31 02:30 CET"));
    noon = parse("2027-10-31 12:00");
    assert_int_equal(parse_at("yesterday 12:00", noon), noon - 25 * HOUR);
}

TEST(a_printed_time_parses_in_any_zone)
{
    static const char *const zones[] = {BERLIN, "UTC0", "NST3:30", "<+14>-14"};

    for (size_t i = 0; i < ARRAY_LEN(zones); i++) {
        struct moment_text printed;
        setenv("TZ", zones[i], 1);
        printed = moment_format(AT_1403 + 7);
        setenv("TZ", "EST5", 1);
        assert_int_equal(parse(printed.text), AT_1403 + 7);
    }
}
