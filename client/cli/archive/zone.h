/* zone.h - names and abbreviations of time zones. */
#ifndef CLIENT_CLI_ARCHIVE_ZONE_H
#define CLIENT_CLI_ARCHIVE_ZONE_H

struct zone_abbreviation {
    const char *name;
    int minutes;         /* east of UTC */
    const char *choices; /* instead, if several zones use the name */
};
/* Ignores case. Returns NULL for an unknown name. */
const struct zone_abbreviation *zone_abbreviation(const char *name);

/* Returns true if the time zone database has `name`, such as Europe/Berlin. */
bool zone_exists(const char *name);
/* Returns $TZ if it is neither a zone nor a rule, or else NULL. The C library
 * silently uses UTC then. */
const char *zone_unknown_local(void);

/* Makes `name` the local zone until zone_leave(), which takes the result. No
 * other thread may use the environment meanwhile. */
char *zone_enter(const char *name);
void zone_leave(char *before);

#endif
