/* credential_watch.c - see credential_watch.h. */
#include "node/shell/security/credential_watch.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>

#include "node/shell/security/certificates.h"

#define HOUR_MS UINT64_C(3600000)
#define DAY_MS (24 * HOUR_MS)
#define LONG_AGO UINT64_C(1)
#define NEVER UINT64_MAX

struct history {
    uint64_t begins, expires;
    uint64_t used;     /* 0: not on this node */
    uint64_t replaced; /* when a successor appeared; 0: it has none */
};

struct token {
    uint64_t id; /* the start of its digest */
    uint64_t begins, used;
};

struct certificate {
    char user[ACCESS_NAME_MAX + 1];
    struct history h;
};

struct credential_watch {
    pthread_mutex_t lock;
    bool has_tokens;
    uint64_t epoch;
    struct token *tokens; /* all of the document's, sorted by ID */
    size_t n_tokens;
    struct certificate certificates[CREDENTIAL_CERTIFICATES_MAX];
};

struct credential_watch *credential_watch_new(void)
{
    struct credential_watch *w = xcalloc(1, sizeof *w);

    pthread_mutex_init(&w->lock, NULL);
    return w;
}

void credential_watch_free(struct credential_watch *w)
{
    if (!w)
        return;
    pthread_mutex_destroy(&w->lock);
    free(w->tokens);
    free(w);
}

/* ---- rules ---- */

static uint64_t expiring_from(const struct history *h)
{
    uint64_t life = h->expires - MIN_OF(h->begins, h->expires);

    return life <= DAY_MS
               ? NEVER
               : h->expires - MIN_OF(life / 4, CERTIFICATES_WARN_DAYS * DAY_MS);
}

static bool counts(const struct history *h, uint64_t now)
{
    return now < h->expires &&
           (!h->replaced ||
            (h->used >= h->replaced && now < h->used + 2 * HOUR_MS));
}

static bool is_remembered(const struct certificate *c, uint64_t now)
{
    return now < c->h.expires && now < c->h.used + DAY_MS;
}

/* ---- tokens ---- */

static int by_id(const void *x, const void *y)
{
    const struct token *a = x, *b = y;

    return a->id < b->id ? -1 : a->id > b->id;
}

static struct token *find_token(const struct credential_watch *w,
                                const uint8_t *digest)
{
    const struct token key = {.id = get_u64(digest)};

    return w->n_tokens
               ? bsearch(&key, w->tokens, w->n_tokens, sizeof key, by_id)
               : NULL;
}

static void take_tokens(struct credential_watch *w, const struct access *a,
                        uint64_t now)
{
    struct token *all =
        xcalloc((size_t)a->n_users * ACCESS_SECRETS_MAX + 1, sizeof *all);
    const uint64_t begins = w->has_tokens ? now : LONG_AGO;
    size_t n = 0;

    for (unsigned i = 0; i < a->n_users; i++)
        for (unsigned k = 0; k < a->users[i].n_secrets; k++) {
            const struct access_secret *s = &a->users[i].secrets[k];
            const struct token *known;
            if (s->kind != SECRET_TOKEN)
                continue;
            known = find_token(w, s->hash.data);
            all[n++] = known ? *known
                             : (struct token){get_u64(s->hash.data), begins, 0};
        }
    qsort(all, n, sizeof *all, by_id);
    free(w->tokens);
    w->tokens = all;
    w->n_tokens = n;
    w->has_tokens = true;
    w->epoch = a->epoch;
}

void credential_watch_set_users(struct credential_watch *w,
                                const struct access *a, uint64_t now)
{
    pthread_mutex_lock(&w->lock);
    if (!w->has_tokens || w->epoch != a->epoch)
        take_tokens(w, a, now);
    pthread_mutex_unlock(&w->lock);
}

void credential_watch_use_token(struct credential_watch *w,
                                const uint8_t *digest, uint64_t now)
{
    struct token *t;

    pthread_mutex_lock(&w->lock);
    t = find_token(w, digest);
    if (t)
        t->used = now;
    pthread_mutex_unlock(&w->lock);
}

/* Returns false unless `u`'s secret `s` is a known token with an expiry. */
static bool history_of(const struct credential_watch *w,
                       const struct access_user *u,
                       const struct access_secret *s, struct history *out)
{
    const struct token *t = s->kind == SECRET_TOKEN && s->expires
                                ? find_token(w, s->hash.data)
                                : NULL;

    if (!t)
        return false;
    *out = (struct history){t->begins, s->expires, t->used, 0};
    for (const struct access_secret *o = u->secrets;
         o < u->secrets + u->n_secrets; o++) {
        if (o->kind != SECRET_TOKEN || (o->expires && o->expires <= s->expires))
            continue;
        t = find_token(w, o->hash.data);
        if (t && (!out->replaced || t->begins < out->replaced))
            out->replaced = t->begins;
    }
    return true;
}

/* ---- certificates ---- */

/* The entry with the highest result is the first to make room. */
static uint64_t slack_of(const struct certificate *c, uint64_t now)
{
    return is_remembered(c, now) ? MIN_OF(expiring_from(&c->h), NEVER - 1)
                                 : NEVER;
}

static void take_certificate(struct credential_watch *w,
                             struct certificate *seen, uint64_t now)
{
    struct certificate *same = NULL, *spare = w->certificates;

    for (struct certificate *c = w->certificates;
         c < w->certificates + CREDENTIAL_CERTIFICATES_MAX; c++) {
        if (slack_of(c, now) > slack_of(spare, now))
            spare = c;
        if (!is_remembered(c, now) || strcmp(c->user, seen->user) != 0)
            continue;
        if (c->h.expires == seen->h.expires)
            same = c;
        else if (c->h.expires > seen->h.expires)
            seen->h.replaced = now;
        else if (!c->h.replaced)
            c->h.replaced = now;
    }
    if (same)
        same->h.used = now;
    else if (slack_of(seen, now) < slack_of(spare, now))
        *spare = *seen;
}

void credential_watch_use_certificate(struct credential_watch *w,
                                      const char *user, uint64_t begins,
                                      uint64_t expires, uint64_t now)
{
    struct certificate seen = {.h = {begins, expires, now, 0}};

    snprintf(seen.user, sizeof seen.user, "%s", user);
    pthread_mutex_lock(&w->lock);
    take_certificate(w, &seen, now);
    pthread_mutex_unlock(&w->lock);
}

/* ---- the report ---- */

/* `label` is empty for a certificate. */
static void add(struct credential_report *r, struct slice user,
                struct slice label, const struct history *h, uint64_t now)
{
    uint64_t *next =
        &r->next_ms[label.size ? CREDENTIAL_TOKEN : CREDENTIAL_CERTIFICATE];

    if (!counts(h, now))
        return;
    if (!*next || h->expires < *next)
        *next = h->expires;
    if (now < expiring_from(h) ||
        (r->n_expiring++ && r->first.expires_ms <= h->expires))
        return;
    r->first = (struct expiring_credential){.expires_ms = h->expires,
                                            .replaced = h->replaced};
    memcpy(r->first.user, user.data, user.size);
    memcpy(r->first.token, label.data, label.size);
}

void credential_watch_report(struct credential_watch *w, const struct access *a,
                             uint64_t now, struct credential_report *out)
{
    struct history h;

    *out = (struct credential_report){0};
    pthread_mutex_lock(&w->lock);
    for (unsigned i = 0; i < a->n_users; i++) {
        const struct access_user *u = &a->users[i];
        for (unsigned k = 0; !u->disabled && k < u->n_secrets; k++)
            if (history_of(w, u, &u->secrets[k], &h))
                add(out, u->name, u->secrets[k].label, &h, now);
    }
    for (unsigned i = 0; i < CREDENTIAL_CERTIFICATES_MAX; i++) {
        const struct certificate *c = &w->certificates[i];
        if (is_remembered(c, now))
            add(out, slice_str(c->user), slice_str(""), &c->h, now);
    }
    pthread_mutex_unlock(&w->lock);
}
