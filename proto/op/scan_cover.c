/* scan_cover.c - see scan_cover.h. */
#include "proto/op/scan_cover.h"

#include "proto/base/planted.h"
#include "proto/op/scan.h"

void scan_cover_page(struct scan_cover *c, struct scan_owner *o,
                     uint64_t ownership)
{
    if (o->told) {
        c->moved |= o->owns != ownership;
        return;
    }
    o->told = true;
    o->owns = ownership;
    c->sum ^= ownership;
}

bool scan_cover_whole(const struct scan_cover *c)
{
    return (!c->moved && c->sum == scan_ownership_all()) ||
           PLANTED(SCAN_IGNORES_OWNERSHIP);
}
