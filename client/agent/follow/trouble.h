/* trouble.h - why a part of the follower makes no progress. Pure. */
#ifndef CLIENT_AGENT_FOLLOW_TROUBLE_H
#define CLIENT_AGENT_FOLLOW_TROUBLE_H

#include <stdarg.h>
#include <stdio.h>

#include "proto/standby/standby.h"

struct follow_trouble {
    enum standby_trouble kind;
    char text[STANDBY_TEXT_BYTES]; /* unused if there is no trouble */
};

/* Returns false, for the caller to pass on. */
__attribute__((format(printf, 3, 4))) static inline bool
follow_fail(struct follow_trouble *t, enum standby_trouble kind,
            const char *format, ...)
{
    va_list ap;

    t->kind = kind;
    va_start(ap, format);
    vsnprintf(t->text, sizeof t->text, format, ap);
    va_end(ap);
    return false;
}

/* Describes a decoder's error. NOT_MET means that it is the wrong file. */
static inline bool follow_bad_file(struct follow_trouble *t, const char *name,
                                   enum status status)
{
    if (status == STATUS_WRONG_VERSION)
        return follow_fail(t, STANDBY_TROUBLE_LEVEL, "%s is from a newer "
                           "release: upgrade the standby and its agent", name);
    return follow_fail(t, STANDBY_TROUBLE_DAMAGE, "%s %s: put an intact copy "
                       "back", name,
                       status == STATUS_NOT_MET
                           ? "does not continue the file before it"
                           : "is damaged");
}

static inline bool follow_missing_file(struct follow_trouble *t,
                                       const char *name)
{
    return follow_fail(t, STANDBY_TROUBLE_GAP, "%s was lost or pruned: put it "
                       "back", name);
}

static inline bool follow_foreign_archive(struct follow_trouble *t)
{
    return follow_fail(t, STANDBY_TROUBLE_FOREIGN, "the agent's location has "
                       "another cluster's archive: give it the primary's");
}

#endif
