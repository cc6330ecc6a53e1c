/* zone.c - see zone.h. */
#include "client/cli/archive/zone.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>
#include <time.h>

#include "proto/base/bytes.h"

/* Source: the abbreviations in current use in the IANA database. */
static const struct zone_abbreviation abbreviations[] = {
    {"ACDT", 630}, {"ACST", 570}, {"ADT", -180}, {"AEDT", 660}, {"AEST", 600},
    {"AKDT", -480}, {"AKST", -540}, {"AST", -240}, {"AWST", 480}, {"BST", 60},
    {"CAT", 120}, {"CEST", 120}, {"CET", 60}, {"ChST", 600}, {"EAT", 180},
    {"EDT", -240}, {"EEST", 180}, {"EET", 120}, {"EST", -300}, {"HDT", -540},
    {"HKT", 480}, {"HST", -600}, {"IDT", 180}, {"JST", 540}, {"KST", 540},
    {"MDT", -360}, {"MEST", 120}, {"MET", 60}, {"MSK", 180}, {"MST", -420},
    {"NDT", -150}, {"NST", -210}, {"NZDT", 780}, {"NZST", 720}, {"PDT", -420},
    {"PKT", 300}, {"SAST", 120}, {"SST", -660}, {"WAT", 60}, {"WEST", 60},
    {"WET", 0}, {"WIB", 420}, {"WIT", 540}, {"WITA", 480},
    {"CDT", 0, "America/Chicago or America/Havana"},
    {"CST", 0, "America/Chicago, America/Havana or Asia/Shanghai"},
    {"IST", 0, "Asia/Kolkata, Asia/Jerusalem or Europe/Dublin"},
    {"PST", 0, "America/Los_Angeles or Asia/Manila"},
};

const struct zone_abbreviation *zone_abbreviation(const char *name)
{
    for (size_t i = 0; i < ARRAY_LEN(abbreviations); i++)
        if (!strcasecmp(name, abbreviations[i].name))
            return &abbreviations[i];
    return NULL;
}

bool zone_exists(const char *name)
{
    const char *folder = getenv("TZDIR");
    char path[PATH_MAX], magic[4];
    bool exists;
    FILE *file;

    snprintf(path, sizeof path, "%s/%s",
             folder && *folder ? folder : "/usr/share/zoneinfo", name);
    file = fopen(*name == '/' ? name : path, "re");
    if (!file)
        return false;
    exists = fread(magic, sizeof magic, 1, file) && !memcmp(magic, "TZif", 4);
    fclose(file);
    return exists;
}

const char *zone_unknown_local(void)
{
    const char *tz = getenv("TZ");

    if (!tz)
        return NULL;
    tz += *tz == ':';
    if (!*tz || !strcasecmp(tz, "UTC") || !strcasecmp(tz, "GMT") ||
        !strcmp(tz, "Etc/UTC") || !strcmp(tz, "/etc/localtime"))
        return NULL;
    /* A rule has its offset before any slash: CET-1CEST,M3.5.0,M10.5.0/3. */
    if (strcspn(tz, "0123456789") < strcspn(tz, "/"))
        return NULL;
    return zone_exists(tz) ? NULL : tz;
}

char *zone_enter(const char *name)
{
    const char *tz = getenv("TZ");
    char *before = tz ? xstrdup(tz) : NULL;

    setenv("TZ", name, 1);
    tzset();
    return before;
}

void zone_leave(char *before)
{
    if (before)
        setenv("TZ", before, 1);
    else
        unsetenv("TZ");
    tzset();
    free(before);
}
