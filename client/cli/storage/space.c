/* space.c - see space.h. */
#include "client/cli/storage/space.h"

#include <errno.h>
#include <string.h>

static _Atomic unsigned refusals;

void space_note_errno(int cause)
{
    refusals += cause == ENOSPC || cause == EDQUOT;
}

void space_note_remote(const char *cause)
{
    /* Case matters: our own strerror() is about this machine, and some services
     * call a rate limit "Quota exceeded". */
    static const char *const signs[] = {
        "no space left on device", "disk quota exceeded",
        "Insufficient Storage",    "XMinioStorageFull",
        "QuotaExceeded",           "storage_cap_exceeded",
    };

    for (size_t i = 0; i < sizeof signs / sizeof *signs; i++)
        refusals += strstr(cause, signs[i]) != NULL;
}

unsigned space_refusals(void)
{
    return refusals;
}
