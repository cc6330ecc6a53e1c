/* rights.c - the table of rights, and which keys they cover; see rights.h. */
#include "proto/auth/rights.h"

#include <stdatomic.h>
#include <stdlib.h>

#include "proto/auth/channel_rules.h"
#include "proto/auth/command_rules.h"
#include "proto/call/eval.h"

enum { RIGHTS_ALL = RIGHTS_OF_KEYS | RIGHTS_OF_CLUSTER, READS = 0, WRITES = 1 };

/* Limits on merged role sets per table. Beyond them, a user's roles are
 * searched one by one. */
enum { MERGED_SETS_MAX = 256, MERGED_GRANTS_MAX = 1 << 16 };

struct grant {
    uint64_t keyspace; /* RIGHTS_NO_KEYSPACE: all keyspaces */
    uint64_t head;     /* 8 bytes of `prefix`, for fast comparison */
    struct slice prefix;
};

/* Grants sorted by keyspace, then prefix. Within a keyspace, no prefix starts
 * with another. */
struct grants {
    struct grant *v;
    unsigned n;
    unsigned particular; /* number of single-keyspace grants, sorted first */
    size_t common;        /* length of the prefix common to all grants */
};

struct rights_set {
    struct grants of[2]; /* indexed by READS or WRITES */
};

/* The merged rules of several roles, shared by all users with the same
 * roles. */
struct merged_set {
    const struct rights_set *parts[ACCESS_USER_ROLES_MAX];
    unsigned n_parts;
    const struct rights_set *set;
};

struct merged_sets {
    struct merged_set v[MERGED_SETS_MAX];
    unsigned n, grants;
};

struct rights {
    atomic_uint owners;
    struct buf bytes;
    struct buf source;       /* see rights_set_source() */
    bool guarded, has_users; /* by `bytes` */
    struct access access;
    struct holder *holders;  /* parallel to access.users */
    /* built-in roles, other roles, then per-user and merged sets */
    struct rights_set *sets;
    unsigned n_sets;
    struct command_set *denied; /* parallel to the roles, then the users */
};

const struct holder rights_unrestricted = {.rights = RIGHTS_ALL};

/* ---- building a table ---- */

static bool begins_with(struct slice key, struct slice prefix)
{
    return key.size >= prefix.size &&
           (!prefix.size || !memcmp(key.data, prefix.data, prefix.size));
}

static int grant_compare(const void *x, const void *y)
{
    const struct grant *a = x, *b = y;

    if (a->keyspace != b->keyspace)
        return a->keyspace < b->keyspace ? -1 : 1;
    return slice_compare(a->prefix, b->prefix);
}

/* Returns the eight bytes at offset `at`, zero-padded, as a big-endian number.
 * If two strings are equal up to `at`, the one with the smaller number sorts
 * first. */
static uint64_t head_of(struct slice text, size_t at)
{
    uint64_t head = 0;

    if (text.size >= at + sizeof head)
        return get_be64(text.data + at);
    for (size_t i = at; i < text.size; i++)
        head |= (uint64_t)text.data[i] << (56 - 8 * (i - at));
    return head;
}

static void grants_index(struct grants *g)
{
    g->common = g->n ? g->v[0].prefix.size : 0;
    for (unsigned i = 1; i < g->n; i++) {
        struct slice first = g->v[0].prefix, other = g->v[i].prefix;
        size_t n = 0;
        while (n < g->common && n < other.size &&
               first.data[n] == other.data[n])
            n++;
        g->common = n;
    }
    for (unsigned i = 0; i < g->n; i++)
        g->v[i].head = head_of(g->v[i].prefix, g->common);
}

/* Sorts the `n` grants in g->v, drops redundant ones and indexes the rest. */
static void grants_normalize(struct grants *g, unsigned n)
{
    qsort(g->v, n, sizeof *g->v, grant_compare);
    for (unsigned i = 0; i < n; i++) {
        const struct grant *last = g->n ? &g->v[g->n - 1] : NULL;
        if (last && last->keyspace == g->v[i].keyspace &&
            begins_with(g->v[i].prefix, last->prefix))
            continue;
        g->particular += g->v[i].keyspace != RIGHTS_NO_KEYSPACE;
        g->v[g->n++] = g->v[i];
    }
    grants_index(g);
}

static void grants_make(struct grants *g, const struct access_rules *rules,
                        unsigned right)
{
    struct reader r = reader_of(rules->bytes);
    struct access_rule rule;
    unsigned n = 0;

    if (!rules->n || !right)
        return;
    g->v = xcalloc(rules->n, sizeof *g->v);
    while (access_rule_next(&r, &rule))
        if (rule.rights & right && !rule.exact)
            g->v[n++] = (struct grant){
                rule.all_keyspaces ? RIGHTS_NO_KEYSPACE : rule.keyspace,
                .prefix = rule.prefix};
    grants_normalize(g, n);
}

static const struct rights_set *
set_add(struct rights *t, const struct access_rules *rules, unsigned counting)
{
    struct rights_set *s = &t->sets[t->n_sets++];

    grants_make(&s->of[READS], rules, counting & RIGHT_READ);
    grants_make(&s->of[WRITES], rules, counting & RIGHT_WRITE);
    return s;
}

static const struct rights_set *set_of_role(const struct rights *t,
                                            struct slice name)
{
    for (unsigned i = 0; i < ACCESS_BUILTIN_ROLES; i++)
        if (slice_equal(name, access_builtin_roles[i].name))
            return &t->sets[i];
    return &t->sets[ACCESS_BUILTIN_ROLES +
                    (access_role_find(&t->access, name) - t->access.roles)];
}

static void holder_add(struct holder *h, const struct rights_set *s)
{
    if (s->of[READS].n || s->of[WRITES].n)
        h->sets[h->n_sets++] = s;
}

static unsigned grants_count(const struct holder *h, unsigned kind)
{
    unsigned n = 0;

    for (unsigned i = 0; i < h->n_sets; i++)
        n += h->sets[i]->of[kind].n;
    return n;
}

static void grants_merge(struct grants *g, const struct holder *h,
                         unsigned kind)
{
    unsigned n = 0;

    g->v = xcalloc(grants_count(h, kind) + 1, sizeof *g->v);
    for (unsigned i = 0; i < h->n_sets; i++)
        for (unsigned k = 0; k < h->sets[i]->of[kind].n; k++)
            g->v[n++] = h->sets[i]->of[kind].v[k];
    grants_normalize(g, n);
}

/* Returns one set that merges the role sets of `h`, or NULL at a limit. */
static const struct rights_set *
merge_roles(struct rights *t, struct merged_sets *all, const struct holder *h)
{
    size_t size = h->n_sets * sizeof(struct rights_set *);
    unsigned grants = grants_count(h, READS) + grants_count(h, WRITES);
    struct rights_set *s;
    struct merged_set *b;

    for (b = all->v; b < all->v + all->n; b++)
        if (b->n_parts == h->n_sets && !memcmp(b->parts, h->sets, size))
            return b->set;
    if (all->n == MERGED_SETS_MAX || all->grants + grants > MERGED_GRANTS_MAX)
        return NULL;
    s = &t->sets[t->n_sets++];
    grants_merge(&s->of[READS], h, READS);
    grants_merge(&s->of[WRITES], h, WRITES);
    *b = (struct merged_set){.n_parts = h->n_sets, .set = s};
    memcpy(b->parts, h->sets, size);
    all->n++;
    all->grants += grants;
    return s;
}

/* Returns the commands that `u` or any of its roles denies, or NULL. */
static const struct command_set *denied_to(struct rights *t,
                                           const struct access_user *u)
{
    static const struct command_set none;
    const struct access *a = &t->access;
    struct command_set *all = &t->denied[a->n_roles + (u - a->users)];

    *all = command_rules_denied(u->commands);
    for (unsigned i = 0; i < u->n_roles; i++) {
        const struct access_role *role = access_role_find(a, u->roles[i]);
        for (size_t k = 0; role->commands.size && k < ARRAY_LEN(all->bits); k++)
            all->bits[k] |= t->denied[role - a->roles].bits[k];
    }
    return memcmp(all, &none, sizeof none) != 0 ? all : NULL;
}

static unsigned exact_rights_of(const struct access_user *u)
{
    struct reader r = reader_of(u->rules.bytes);
    struct access_rule rule;
    unsigned rights = 0;

    while (access_rule_next(&r, &rule))
        rights |= rule.exact ? rule.rights : 0;
    return rights & u->own;
}

static bool names_command(const struct access_user *u, const char *name)
{
    const struct slice rule = command_rules_last(
        u->commands, command_row_find(slice_str(name), slice_of("", 0)));

    return rule.size && rule.data[0] == '+';
}

/* A pattern names only the channels. As in Redis, the right to subscribe or
 * publish comes from the user's commands, or else from its roles. */
static unsigned channel_rights_of(const struct holder *h)
{
    unsigned rights = h->user->own | h->rights;
    struct reader r = reader_of(h->user->rules.bytes);
    struct slice first;

    if (!channel_rules_next(&r, &first) || channel_rules_only_restrict(h->user))
        return 0;
    for (unsigned i = 0; i < h->n_sets; i++)
        rights |= (h->sets[i]->of[READS].n ? RIGHT_READ : 0) |
                  (h->sets[i]->of[WRITES].n ? RIGHT_WRITE : 0);
    if (names_command(h->user, "subscribe") ||
        names_command(h->user, "psubscribe") ||
        names_command(h->user, "ssubscribe"))
        rights |= RIGHT_READ;
    if (names_command(h->user, "publish") || names_command(h->user, "spublish"))
        rights |= RIGHT_WRITE;
    return rights & RIGHTS_OF_KEYS;
}

static void holder_make(struct rights *t, struct merged_sets *merged,
                        struct holder *h, const struct access_user *u)
{
    const struct slice all = slice_of("", 0);
    const struct rights_set *one;

    h->user = u;
    h->denied = denied_to(t, u);
    h->has_channel_rules = access_user_has_channel_rules(u);
    h->rights = access_user_rights(&t->access, u);
    if (h->rights & RIGHT_ADMIN)
        h->rights = RIGHTS_ALL;
    for (unsigned i = 0; i < u->n_roles; i++)
        holder_add(h, set_of_role(t, u->roles[i]));
    one = h->n_sets > 1 ? merge_roles(t, merged, h) : NULL;
    if (one) {
        h->sets[0] = one;
        h->n_sets = 1;
    }
    holder_add(h, set_add(t, &u->rules, u->own));
    if (rights_cover(h, RIGHT_READ, RIGHTS_NO_KEYSPACE, all))
        h->rights |= RIGHT_READ;
    if (rights_cover(h, RIGHT_WRITE, RIGHTS_NO_KEYSPACE, all))
        h->rights |= RIGHT_WRITE;
    h->exact_rights = exact_rights_of(u);
    h->channel_rights = channel_rights_of(h);
}

static void add_default(struct access *a, struct slice hash)
{
    const struct access_user u = {
        .name = slice_str(RIGHTS_DEFAULT_USER), .created = RIGHTS_NOT_STORED,
        .n_roles = 1, .roles = {slice_str("admin")},
        .n_secrets = 1, .secrets = {{.kind = SECRET_PASSWORD, .hash = hash}}};
    unsigned at = a->n_users;

    if (!hash.size || access_user_find(a, u.name))
        return;
    a->users = xrealloc(a->users, ++a->n_users * sizeof u);
    for (; at && slice_compare(a->users[at - 1].name, u.name) > 0; at--)
        a->users[at] = a->users[at - 1];
    a->users[at] = u;
    a->guarded = true;
}

enum status rights_new(struct slice document, struct rights **out)
{
    return rights_new_with_default(document, slice_str(""), out);
}

enum status rights_new_with_default(struct slice document, struct slice hash,
                                    struct rights **out)
{
    struct rights *t = xcalloc(1, sizeof *t);
    const struct access *a = &t->access;
    struct merged_sets *merged;
    enum status st;

    atomic_init(&t->owners, 1);
    buf_append(&t->bytes, document.data, document.size);
    st = access_decode(buf_slice(&t->bytes), &t->access, NULL);
    if (st != STATUS_OK) {
        rights_free(t);
        *out = NULL;
        return st;
    }
    t->guarded = a->guarded;
    t->has_users = a->n_users;
    add_default(&t->access, hash);
    t->holders = xcalloc(a->n_users + 1, sizeof *t->holders);
    t->sets = xcalloc(ACCESS_BUILTIN_ROLES + a->n_roles + a->n_users +
                          MERGED_SETS_MAX,
                      sizeof *t->sets);
    for (unsigned i = 0; i < ACCESS_BUILTIN_ROLES; i++)
        set_add(t, &access_builtin_roles[i].rules, RIGHTS_OF_KEYS);
    for (unsigned i = 0; i < a->n_roles; i++)
        set_add(t, &a->roles[i].rules, RIGHTS_OF_KEYS);
    t->denied = xcalloc(a->n_roles + a->n_users + 1, sizeof *t->denied);
    for (unsigned i = 0; i < a->n_roles; i++)
        t->denied[i] = command_rules_denied(a->roles[i].commands);
    merged = xcalloc(1, sizeof *merged);
    for (unsigned i = 0; i < a->n_users; i++)
        holder_make(t, merged, &t->holders[i], &a->users[i]);
    free(merged);
    *out = t;
    return STATUS_OK;
}

struct rights *rights_ref(struct rights *t)
{
    atomic_fetch_add(&t->owners, 1);
    return t;
}

void rights_free(struct rights *t)
{
    if (!t || atomic_fetch_sub(&t->owners, 1) > 1)
        return;
    for (unsigned i = 0; i < t->n_sets; i++) {
        free(t->sets[i].of[READS].v);
        free(t->sets[i].of[WRITES].v);
    }
    free(t->sets);
    free(t->denied);
    free(t->holders);
    access_release(&t->access);
    buf_release(&t->bytes);
    buf_release(&t->source);
    free(t);
}

const struct access *rights_access(const struct rights *t)
{
    return &t->access;
}

bool rights_is_guarded(const struct rights *t)
{
    return t->guarded;
}

bool rights_has_users(const struct rights *t)
{
    return t->has_users;
}

void rights_require_login(struct rights *t)
{
    t->access.guarded = true;
}

void rights_set_source(struct rights *t, struct slice document)
{
    buf_append(&t->source, document.data, document.size);
}

struct slice rights_bytes(const struct rights *t)
{
    return buf_slice(t->source.size ? &t->source : &t->bytes);
}

const struct holder *rights_holder(const struct rights *t, struct slice name)
{
    const struct access_user *u = access_user_find(&t->access, name);

    return u ? &t->holders[u - t->access.users] : NULL;
}

/* ---- keys and ranges ---- */

/* Returns true if a grant is a prefix of `key`. Prefixes do not nest, so only
 * the last grant <= `key` can match. The search is branchless because its
 * direction is unpredictable. A key without the common prefix selects an
 * arbitrary grant, and fails the final comparison. */
static bool search(const struct grant *v, unsigned n, uint64_t keyspace,
                   struct slice key, uint64_t head)
{
    while (n > 1) {
        unsigned half = n / 2;
        const struct grant *g = v + half;
        bool same = g->keyspace == keyspace;
        unsigned up_to = (g->keyspace < keyspace) | (same & (g->head < head));
        if (g->head == head && same)
            up_to = slice_compare(g->prefix, key) <= 0;
        v += half & -up_to;
        n -= half;
    }
    return v->keyspace == keyspace && begins_with(key, v->prefix);
}

bool rights_cover(const struct holder *h, enum right right, uint64_t keyspace,
                  struct slice key)
{
    if (h->rights & right)
        return true;
    for (unsigned i = 0; i < h->n_sets; i++) {
        const struct grants *g = &h->sets[i]->of[right == RIGHT_WRITE];
        unsigned general = g->n - g->particular;
        uint64_t head = head_of(key, g->common);
        if (g->particular && search(g->v, g->particular, keyspace, key, head))
            return true;
        if (general && search(g->v + g->particular, general, RIGHTS_NO_KEYSPACE,
                              key, head))
            return true;
    }
    return false;
}

/* Reads the next exact key for which `h` has `right`. `r` begins zeroed. */
static bool next_exact(const struct holder *h, enum right right,
                       struct reader *r, struct slice *key)
{
    struct access_rule rule;

    if (!(h->exact_rights & right))
        return false;
    if (!r->at)
        *r = reader_of(h->user->rules.bytes);
    while (access_rule_next(r, &rule))
        if (rule.exact && rule.rights & right && rule.prefix.size) {
            *key = rule.prefix;
            return true;
        }
    return false;
}

bool rights_cover_key(const struct holder *h, enum right right,
                      uint64_t keyspace, struct slice key)
{
    struct slice exact;

    if (rights_cover(h, right, keyspace, key))
        return true;
    for (struct reader r = {0}; next_exact(h, right, &r, &exact);)
        if (slice_equal(exact, key))
            return true;
    return false;
}

struct slice rights_span(struct slice begin, struct slice end)
{
    size_t n = 0;

    if (end.size && slice_compare(begin, end) >= 0)
        return begin; /* the range is empty */
    while (n < begin.size && n < end.size && begin.data[n] == end.data[n])
        n++;
    if (end.size) {
        /* The keys share one more byte only if `end` is the first key after
         * that longer prefix, as in ["ab", "ac"). */
        if (n == begin.size || end.size != n + 1 ||
            end.data[n] != begin.data[n] + 1)
            return slice_of(begin.data, n);
        n++;
    }
    while (n < begin.size && begin.data[n] == 0xff)
        n++;
    return slice_of(begin.data, n);
}

static bool keeps_keys(const struct holder *before, const struct holder *now,
                       enum right right)
{
    struct slice key;

    for (unsigned i = 0; i < before->n_sets; i++) {
        const struct grants *g = &before->sets[i]->of[right == RIGHT_WRITE];
        for (unsigned k = 0; k < g->n; k++)
            if (!rights_cover(now, right, g->v[k].keyspace, g->v[k].prefix))
                return false;
    }
    for (struct reader r = {0}; next_exact(before, right, &r, &key);)
        if (!rights_cover_key(now, right, RIGHTS_NO_KEYSPACE, key))
            return false;
    return true;
}

static bool keeps_channels(const struct holder *before,
                           const struct holder *now)
{
    struct slice pattern;

    if (before->channel_rights & ~now->channel_rights)
        return false;
    if (!before->has_channel_rules)
        return !now->has_channel_rules;
    for (struct reader r = reader_of(before->user->rules.bytes);
         channel_rules_next(&r, &pattern);)
        if (!channel_rules_allow(now, pattern, true))
            return false;
    return true;
}

bool rights_keep_all(const struct holder *before, const struct holder *now)
{
    for (size_t i = 0; now->denied && i < ARRAY_LEN(now->denied->bits); i++)
        if (now->denied->bits[i] &
            ~(before->denied ? before->denied->bits[i] : 0))
            return false;
    return !(before->rights & ~now->rights) && keeps_channels(before, now) &&
           keeps_keys(before, now, RIGHT_READ) &&
           keeps_keys(before, now, RIGHT_WRITE);
}

/* ---- scripts ---- */

enum lack rights_lack_for_scripts(const struct holder *h)
{
    return h->n_sets ? LACK_NOTHING : rights_lack_for_first_script(h);
}

enum lack rights_lack_for_first_script(const struct holder *h)
{
    for (unsigned i = 0; i < h->n_sets; i++)
        for (unsigned of = READS; of <= WRITES; of++)
            if (h->sets[i]->of[of].n > h->sets[i]->of[of].particular)
                return LACK_NOTHING;
    return (h->rights | h->exact_rights | h->channel_rights) & RIGHTS_OF_KEYS
               ? LACK_NOTHING
               : LACK_READ;
}

void rights_grants(const struct holder *h, uint64_t keyspace, struct buf *out)
{
    for (unsigned of = READS; of <= WRITES; of++) {
        const uint8_t use = of == READS ? USE_READ : USE_WRITE;
        const enum right right = of == READS ? RIGHT_READ : RIGHT_WRITE;
        struct slice key;
        if (h->rights & right) {
            eval_add_grant(out, use, slice_of("", 0));
            continue;
        }
        for (struct reader r = {0}; next_exact(h, right, &r, &key);)
            eval_add_grant(out, EVAL_GRANT_EXACT | use, key);
        for (unsigned i = 0; i < h->n_sets; i++) {
            const struct grants *g = &h->sets[i]->of[of];
            for (unsigned k = 0; k < g->n; k++)
                if (k >= g->particular || g->v[k].keyspace == keyspace)
                    eval_add_grant(out, use, g->v[k].prefix);
        }
    }
}
