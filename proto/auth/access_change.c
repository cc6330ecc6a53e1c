/* access_change.c - see access_change.h. */
#include "proto/auth/access_change.h"

#include <stdlib.h>

#include "proto/levels.h"

void access_change_encode(const struct access_change *c, struct buf *out)
{
    buf_u64(out, c->kind);
    buf_u64(out, c->epoch);
    buf_append(out, c->body.data, c->body.size);
}

enum status access_change_decode(struct slice bytes, struct access_change *out)
{
    uint64_t kind;

    if (bytes.size < ACCESS_CHANGE_HEAD_BYTES ||
        bytes.size > ACCESS_CHANGE_HEAD_BYTES + ACCESS_RESTORED_HEAD_BYTES +
                         ACCESS_BYTES_MAX)
        return STATUS_BAD_MESSAGE;
    kind = get_u64(bytes.data);
    if (!kind || kind > ACCESS_CHANGE_LAST)
        return STATUS_WRONG_VERSION;
    out->kind = (enum access_change_kind)kind;
    out->epoch = get_u64(bytes.data + 8);
    out->body = slice_of(bytes.data + ACCESS_CHANGE_HEAD_BYTES,
                         bytes.size - ACCESS_CHANGE_HEAD_BYTES);
    return out->kind == ACCESS_RESTORED &&
                   out->body.size < ACCESS_RESTORED_HEAD_BYTES
               ? STATUS_BAD_MESSAGE
               : STATUS_OK;
}

enum status access_change_check_level(const struct access_change *c,
                                      unsigned level)
{
    struct reader r = reader_of(c->body);
    struct access_role role;
    struct access_user u;

    if (c->kind == ACCESS_LOGINS && level < LEVEL_OF_REQUIRED_LOGINS)
        return STATUS_WRONG_VERSION;
    if (level >= ACCESS_EXTENDED_LEVEL)
        return STATUS_OK;
    if (c->kind == ACCESS_USER_PUT && !access_user_read(&r, &u) &&
        access_user_is_extended(&u))
        return STATUS_INVALID;
    if (c->kind == ACCESS_ROLE_PUT && !access_role_read(&r, &role) &&
        role.commands.size)
        return STATUS_INVALID;
    if (c->kind == ACCESS_RESTORED)
        (void)reader_bytes(&r, ACCESS_RESTORED_HEAD_BYTES);
    if (c->kind >= ACCESS_REPLACE && reader_u8(&r) == ACCESS_FORMAT_EXTENDED)
        return STATUS_WRONG_VERSION;
    return STATUS_OK;
}

const char *access_change_name(enum access_change_kind kind)
{
    static const char *const names[ACCESS_CHANGE_LAST + 1] = {
        "", "user_put", "user_remove", "role_put", "role_remove", "ticket",
        "users_replace", "users_restore", "logins"};

    return names[kind];
}

struct slice access_change_about(const struct access_change *c)
{
    struct reader r = reader_of(c->body);

    if (c->kind == ACCESS_LOGINS)
        return slice_str(reader_u8(&r) ? "required" : "optional");
    if (c->kind == ACCESS_USER_PUT || c->kind == ACCESS_ROLE_PUT)
        return reader_bytes(&r, reader_u8(&r));
    return c->kind == ACCESS_USER_REMOVE || c->kind == ACCESS_ROLE_REMOVE
               ? c->body
               : slice_of("", 0);
}

/* ---- rows ---- */

/* A sorted array of users or roles. Each row starts with its name.
 * access_decode() allocates room for one extra row. */
struct rows {
    uint8_t *v;
    size_t size;
    unsigned *n;
};

/* Returns the index of `name`, or the index at which to insert it. */
static unsigned index_of(struct rows t, struct slice name, bool *there)
{
    unsigned at = 0;
    int order = 1;

    for (; at < *t.n; at++) {
        struct slice its;
        memcpy(&its, t.v + at * t.size, sizeof its);
        order = slice_compare(its, name);
        if (order >= 0)
            break;
    }
    *there = at < *t.n && !order;
    return at;
}

static void rows_put(struct rows t, struct slice name, const void *row)
{
    bool there;
    size_t at = index_of(t, name, &there);

    if (!there) {
        memmove(t.v + (at + 1) * t.size, t.v + at * t.size,
                (*t.n - at) * t.size);
        ++*t.n;
    }
    memcpy(t.v + at * t.size, row, t.size);
}

static bool rows_remove(struct rows t, struct slice name)
{
    bool there;
    size_t at = index_of(t, name, &there);

    if (there) {
        --*t.n;
        memmove(t.v + at * t.size, t.v + (at + 1) * t.size,
                (*t.n - at) * t.size);
    }
    return there;
}

static struct rows users_of(struct access *a)
{
    if (!a->users)
        a->users = xcalloc(1, sizeof *a->users);
    return (struct rows){(uint8_t *)a->users, sizeof *a->users, &a->n_users};
}

static struct rows roles_of(struct access *a)
{
    if (!a->roles)
        a->roles = xcalloc(1, sizeof *a->roles);
    return (struct rows){(uint8_t *)a->roles, sizeof *a->roles, &a->n_roles};
}

/* ---- the changes ---- */

static enum status refuse(enum status st, const char *text, const char **why)
{
    *why = text;
    return st;
}

static enum status read_all(const struct reader *r, const char *fault,
                            const char **why)
{
    if (!fault && reader_left(r))
        fault = "it has trailing bytes";
    return fault ? refuse(STATUS_INVALID, fault, why) : STATUS_OK;
}

static enum status put_user(struct access *a, struct slice body,
                            uint64_t epoch, const char **why)
{
    struct reader r = reader_of(body);
    const struct access_user *before;
    struct access_user u;

    if (read_all(&r, access_user_read(&r, &u), why) != STATUS_OK)
        return STATUS_INVALID;
    for (unsigned i = 0; i < u.n_roles; i++)
        if (!access_role_find(a, u.roles[i]))
            return refuse(STATUS_NOT_FOUND, "there is no such role", why);
    before = access_user_find(a, u.name);
    u.created = before ? before->created : epoch;
    rows_put(users_of(a), u.name, &u);
    a->guarded = true;
    return STATUS_OK;
}

static enum status put_role(struct access *a, struct slice body,
                            const char **why)
{
    struct reader r = reader_of(body);
    struct access_role role;

    if (read_all(&r, access_role_read(&r, &role), why) != STATUS_OK)
        return STATUS_INVALID;
    rows_put(roles_of(a), role.name, &role);
    return STATUS_OK;
}

static enum status remove_role(struct access *a, struct slice name,
                               const char **why)
{
    if (!access_role_find(a, name))
        return refuse(STATUS_NOT_FOUND, "there is no such role", why);
    for (unsigned i = 0; i < a->n_users; i++)
        if (access_user_has_role(&a->users[i], name))
            return refuse(STATUS_INVALID, "the role is still assigned to users",
                          why);
    return rows_remove(roles_of(a), name)
               ? STATUS_OK
               : refuse(STATUS_INVALID, "a built-in role cannot be removed",
                        why);
}

static enum status put_ticket(struct access *a, struct slice body,
                              const char **why)
{
    struct reader r = reader_of(body);
    struct access_secret s;

    if (read_all(&r, access_secret_read(&r, &s), why) != STATUS_OK)
        return STATUS_INVALID;
    for (unsigned i = 0; i < a->n_tickets; i++)
        if (slice_equal(a->tickets[i].hash, s.hash))
            return STATUS_OK;
    if (a->n_tickets == ACCESS_TICKETS_MAX)
        memmove(a->tickets, a->tickets + 1, --a->n_tickets * sizeof s);
    a->tickets[a->n_tickets++] = s;
    return STATUS_OK;
}

static enum status replace(struct access *a, struct slice document,
                           const char **why)
{
    bool guarded = a->guarded;
    enum status st;

    access_release(a);
    st = access_decode(document, a, why);
    a->guarded |= guarded;
    return st;
}

static enum status set_logins(struct access *a, struct slice body,
                              const char **why)
{
    if (body.size != 1 || body.data[0] > 1)
        return refuse(STATUS_INVALID, "it is malformed", why);
    if (a->n_users && !body.data[0])
        return refuse(STATUS_INVALID,
                      "a cluster with users always requires a login", why);
    a->guarded = body.data[0];
    return STATUS_OK;
}

static enum status change(struct access *a, const struct access_change *c,
                          uint64_t epoch, const char **why)
{
    switch (c->kind) {
    case ACCESS_USER_PUT:
        return put_user(a, c->body, epoch, why);
    case ACCESS_USER_REMOVE:
        return rows_remove(users_of(a), c->body)
                   ? STATUS_OK
                   : refuse(STATUS_NOT_FOUND, "there is no such user", why);
    case ACCESS_ROLE_PUT:
        return put_role(a, c->body, why);
    case ACCESS_ROLE_REMOVE:
        return remove_role(a, c->body, why);
    case ACCESS_TICKET:
        return put_ticket(a, c->body, why);
    case ACCESS_REPLACE:
        return replace(a, c->body, why);
    case ACCESS_LOGINS:
        return set_logins(a, c->body, why);
    case ACCESS_RESTORED:
        break;
    }
    return replace(a, slice_of(c->body.data + ACCESS_RESTORED_HEAD_BYTES,
                               c->body.size - ACCESS_RESTORED_HEAD_BYTES), why);
}

static bool has_admin(const struct access *a)
{
    for (unsigned i = 0; i < a->n_users; i++)
        if (!a->users[i].disabled &&
            access_user_rights(a, &a->users[i]) & RIGHT_ADMIN)
            return true;
    return false;
}

/* Encodes `a` with `epoch` into `after` if it differs from `before` or `always`
 * is set, and verifies that the result decodes. */
static enum status finish(struct access *a, struct slice before, bool always,
                          uint64_t epoch, struct buf *after, const char **why)
{
    struct access again;
    enum status st;

    a->epoch = access_epoch(before);
    access_encode(a, after);
    always |= !slice_equal(before, buf_slice(after));
    buf_clear(after);
    if (!always)
        return STATUS_OK;
    a->epoch = epoch;
    access_encode(a, after);
    st = access_decode(buf_slice(after), &again, why);
    access_release(&again);
    if (st != STATUS_OK)
        buf_clear(after);
    return st;
}

enum status access_change_apply(struct slice before,
                                const struct access_change *c, uint64_t epoch,
                                struct buf *after, const char **why)
{
    const char *ignored;
    struct access a;
    bool had_users;
    enum status st;

    why = why ? why : &ignored;
    buf_clear(after);
    if (c->epoch != access_epoch(before))
        return refuse(STATUS_BUSY, "the users have changed in the meantime",
                      why);
    st = access_decode(before, &a, why);
    had_users = a.n_users;
    if (st == STATUS_OK)
        st = change(&a, c, epoch, why);
    if (st == STATUS_OK && (had_users || a.n_users) && !has_admin(&a))
        st = refuse(STATUS_INVALID,
                    had_users ? "no enabled admin would be left"
                              : "the first user must be an enabled admin", why);
    if (st == STATUS_OK)
        st = finish(&a, before,
                    c->kind == ACCESS_REPLACE || c->kind == ACCESS_RESTORED,
                    epoch, after, why);
    access_release(&a);
    return st;
}
