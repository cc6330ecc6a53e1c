/* cert_reload.h - decides when to check the TLS files and when to reload them.
 *
 * A stamp is a number that changes whenever one of the files does. The files
 * are read once the stamp has changed and then stayed the same. Replacing a
 * certificate and its key takes two steps, so a failure is first retried
 * silently. Retries continue indefinitely, even with the same stamp, because a
 * certificate may become valid later. Pure. */
#ifndef NODE_SHELL_SECURITY_CERT_RELOAD_H
#define NODE_SHELL_SECURITY_CERT_RELOAD_H

#include <stdint.h>

#include "proto/base/time.h"

enum {
    CERT_RELOAD_CHECK_MS = 10000,
    CERT_RELOAD_STILL_MS = 2000,
    CERT_RELOAD_PATIENCE_MS = 60000,
};

struct cert_reload {
    uint32_t seen;   /* the files' fingerprint at the last check */
    bool pending;    /* the files have changed but are not loaded yet */
    bool bad;        /* the failure to load them warrants an alarm */
    instant failing; /* time of the first failure, or INSTANT_NEVER */
    instant check_at;
};

/* Records that the files, with fingerprint `stamp`, were loaded
 * successfully. */
void cert_reload_init(struct cert_reload *r, uint32_t stamp, instant now);

/* Returns true if the files should be loaded: they have changed, and their
 * fingerprint `stamp` is the same as at the last check. */
bool cert_reload_wants(const struct cert_reload *r, uint32_t stamp);

/* Records a check that did not load the files. */
void cert_reload_checked(struct cert_reload *r, uint32_t stamp, instant now);

/* Records a failed load. `asked` means that an operator requested it, so the
 * alarm is raised immediately. */
void cert_reload_failed(struct cert_reload *r, uint32_t stamp, bool asked,
                        instant now);

#endif
