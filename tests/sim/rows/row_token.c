/* row_token.c - one key is renamed from group to group. See rows.h.
 *
 * The first client renames the key. The others read all of its possible names
 * and must find exactly one. They use MGET, or the Redis frontend's lock-free
 * method (proto/op/absence.h): read every name twice, and accept the result if
 * none has changed. */
#include "tests/sim/rows/rows.h"

#include "proto/call/answer.h"
#include "proto/op/absence.h"

enum { NAMES_MAX = 4 };

struct token_row {
    bool made;   /* a reply has confirmed that the key exists */
    bool known;  /* `at` is up to date */
    unsigned at; /* the name that the key has, or will be created with */
    struct {
        unsigned reads; /* reads done in the current attempt */
        struct key_state seen[NAMES_MAX];
    } of[ASKERS_OF_ROW_MAX];
};

static void init(struct rows *r UNUSED, void *row)
{
    ((struct token_row *)row)->known = true;
}

static unsigned names_of(const struct rows *r)
{
    return MIN_OF(r->groups, (unsigned)NAMES_MAX);
}

/* Returns name number `name` of the key that is being renamed. Numbers of
 * names_of() and above give keys that are never written. */
static struct slice key_of(const struct rows *r, unsigned name)
{
    return rows_key(r, rows_group_after(r, 1, name), "token%u", name);
}

static void ask_mget(struct asker *x)
{
    asker_call(x, 1, 0, "mget %s %s %s %s", key_of(x->of, 0).data,
               key_of(x->of, 1).data, key_of(x->of, 2).data,
               key_of(x->of, 3).data);
}

static void ask_read(struct asker *x, unsigned name)
{
    asker_ask(x, 1 + name,
              &(struct operation){.op = OP_GET, .flags = OPERATION_ABSENCE,
                                  .key = key_of(x->of, name)});
}

static void next(struct asker *x)
{
    struct token_row *s = x->row;
    unsigned names = names_of(x->of), reads = s->of[x->number].reads;

    if (x->number && !s->made)
        return;
    if (x->number && (reads || asker_below(x, 2)))
        ask_read(x, reads % names);
    else if (x->number || !s->known)
        ask_mget(x);
    else if (!s->made)
        asker_call(x, 1, 0, "set %s here", key_of(x->of, 0).data);
    else
        asker_call(x, 1 + s->at, 0, "rename %s %s", key_of(x->of, s->at).data,
                   key_of(x->of, (s->at + 1) % names).data);
}

static void check_read(struct asker *x, const struct reply *r)
{
    struct token_row *s = x->row;
    struct key_state *seen = s->of[x->number].seen;
    unsigned names = names_of(x->of), found = 0;
    unsigned read = s->of[x->number].reads++;

    if (read < names)
        seen[read] = key_state_of(&r->operation);
    else if (!key_state_holds(seen[read - names], &r->operation))
        s->of[x->number].reads = 0;
    if (s->of[x->number].reads < 2 * names)
        return;
    s->of[x->number].reads = 0;
    for (unsigned i = 0; i < names; i++)
        found += seen[i].version != 0;
    if (found != 1)
        rows_fail(x, "two reads of each name have found %u tokens", found);
}

static void check_mget(struct asker *x, struct reader *in)
{
    struct token_row *s = x->row;
    struct answer_item item;
    unsigned found = 0, at = 0;

    for (unsigned i = 0; answer_read(in, &item) == STATUS_OK; i++)
        if (item.kind == ANSWER_BYTES) {
            found++;
            at = i;
        }
    if (found > 1 || (!found && s->made))
        rows_fail(x, "an MGET has found %u tokens", found);
    if (x->number)
        return;
    s->known = true;
    s->made = found;
    s->at = at;
}

static void on_reply(struct asker *x, const struct reply *r)
{
    struct token_row *s = x->row;
    struct reader in = reader_of(r->value);
    struct answer_item item;

    if (r->status == STATUS_EXPIRED) {
        s->known = false;
    } else if (x->o.op == OP_GET &&
               (r->status == STATUS_OK || r->status == STATUS_NOT_FOUND)) {
        check_read(x, r);
    } else if (r->status != STATUS_OK || answer_read(&in, &item)) {
        rows_fail(x, "told %s", status_name(r->status));
    } else if (x->o.op == OP_LOOK) {
        check_mget(x, &in);
    } else if (item.kind != ANSWER_STATUS) {
        rows_fail(x, "the token is not at its name %u", s->at);
    } else {
        s->at = (s->at + s->made) % names_of(x->of);
        s->made = true;
    }
}

static void quiet(struct rows *r, void *row)
{
    const struct token_row *s = row;
    struct layout_value v;
    unsigned found = 0;

    for (unsigned i = 0; i < NAMES_MAX; i++)
        found += rows_stored(r, key_of(r, i), &v);
    if (found > 1 || (!found && s->made))
        cluster_fail(r->c, "token: the stores have %u", found);
}

const struct row_kind row_token = {
    .asker = {next, on_reply, .crosses = true},
    .bytes = sizeof(struct token_row),
    .init = init,
    .quiet = quiet,
};
