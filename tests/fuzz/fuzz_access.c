/* fuzz_access.c - fuzzes user documents, changes to them and login messages.
 *
 * Accepted input must round-trip. A changed document must still compile to a
 * rights table, and must have an admin if it has users. */
#include <stdlib.h>

#include "proto/auth/access_change.h"
#include "proto/auth/login.h"
#include "proto/auth/rights.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void must(bool holds)
{
    if (!holds)
        abort();
}

/* Returns true if the document has users, but no enabled admin. */
static bool document(struct slice in)
{
    struct buf again = {0};
    const struct access *a;
    struct rights *t;
    bool admin = false, users;

    if (rights_new(in, &t) != STATUS_OK)
        return false;
    a = rights_access(t);
    access_encode(a, &again);
    must(!in.size || slice_equal(in, buf_slice(&again)));
    for (unsigned i = 0; i < a->n_users; i++) {
        const struct holder *h = rights_holder(t, a->users[i].name);
        must(h && rights_keep_all(h, h));
        admin |= !a->users[i].disabled && h->rights & RIGHT_ADMIN;
    }
    users = a->n_users;
    buf_release(&again);
    rights_free(t);
    return users && !admin;
}

static void change(struct slice in)
{
    const struct access_user root = {.name = slice_str("root"), .n_roles = 1,
                                     .roles = {slice_str("admin")}};
    struct buf row = {0}, before = {0}, after = {0};
    struct access_change c = {.kind = ACCESS_USER_PUT};

    access_user_encode(&root, &row);
    c.body = buf_slice(&row);
    must(access_change_apply(slice_of("", 0), &c, 2, &before, NULL) ==
         STATUS_OK);
    if (access_change_decode(in, &c) == STATUS_OK) {
        c.epoch = 2;
        must(access_change_about(&c).size <= in.size);
        if (access_change_apply(buf_slice(&before), &c, 3, &after, NULL))
            must(!after.size);
        must(!after.size || access_epoch(buf_slice(&after)) == 3);
        must(!document(buf_slice(&after)));
    }
    buf_release(&row);
    buf_release(&before);
    buf_release(&after);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct slice in = slice_of(size ? data : (const uint8_t *)"", size);
    struct auth_request q;
    struct auth_reply r;

    document(in);
    change(in);
    if (auth_request_decode(in, &q) == STATUS_OK)
        must(q.user.size + q.secret.size <= size);
    if (auth_reply_decode(in, &r) == STATUS_OK)
        must(r.user.size + r.detail.size <= size);
    return 0;
}
