/* cert_reload.c - see cert_reload.h. */
#include "node/shell/security/cert_reload.h"

void renewal_init(struct renewal *r, uint32_t stamp, instant now)
{
    *r = (struct renewal){.seen = stamp, .failing = INSTANT_NEVER,
                          .look_at = instant_add(now, MS(RENEWAL_LOOK_MS))};
}

bool renewal_wants(const struct renewal *r, uint32_t stamp)
{
    return r->pending && stamp == r->seen;
}

void renewal_saw(struct renewal *r, uint32_t stamp, instant now)
{
    r->pending = r->pending || stamp != r->seen;
    r->seen = stamp;
    r->look_at =
        instant_add(now, MS(r->pending ? RENEWAL_STILL_MS : RENEWAL_LOOK_MS));
}

void renewal_failed(struct renewal *r, uint32_t stamp, bool asked, instant now)
{
    if (r->failing.ms == INSTANT_NEVER.ms)
        r->failing = now;
    r->seen = stamp;
    r->pending = true;
    r->bad = r->bad || asked ||
             instant_since(now, r->failing).ms >= RENEWAL_PATIENCE_MS;
    r->look_at =
        instant_add(now, MS(r->bad ? RENEWAL_LOOK_MS : RENEWAL_STILL_MS));
}
