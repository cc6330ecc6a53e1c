/* row_rename.c - a list of many pages is renamed and copied between groups. See
 * rows.h.
 *
 * The list is a rotation of LENGTH numbered elements. The first client moves it
 * to its next name, copies it or builds it again, and may rotate it in the same
 * transaction. All clients read every name, and must find one whole list and at
 * most one whole copy. Its size exceeds that of an entry in most trials, so its
 * pages are staged (node/core/txn/staging.h). Each write also changes the
 * deadline of a string, and only then reads it. */
#include "tests/sim/rows/rows.h"

#include <stdlib.h>

#include "proto/call/answer.h"
#include "proto/call/exec.h"

enum { NAMES = 3, COPY = NAMES, LENGTH = 12, ELEMENT_BYTES = 700 };
enum { LABEL = COPY + 1 };
#define LABEL_DEADLINE "4000000000000"

struct place {
    unsigned name;  /* NAMES: the list does not exist */
    unsigned turns; /* rotations, modulo LENGTH */
};

struct renames_row {
    bool known;        /* `now` is up to date */
    bool made;         /* a reply has confirmed that the list exists */
    struct place now;
    struct place next; /* after the write that is under way */
};

static struct slice key_of(const struct rows *r, unsigned name)
{
    return rows_key(r, rows_group_after(r, 1, name), "renamed%u", name);
}

struct multi {
    const struct rows *of;
    struct buf calls;
    uint32_t n;
};

static void add(struct multi *m, const char *command, unsigned a, unsigned b,
                const char *rest)
{
    asker_add_call(&m->calls, "%s %s %s %s", command, key_of(m->of, a).data,
                   b <= COPY ? (const char *)key_of(m->of, b).data : "", rest);
    m->n++;
}

static void ask_multi(struct asker *x, struct multi *m, unsigned name)
{
    struct buf value = {0};

    exec_encode(&(struct exec){.n_calls = m->n, .calls = buf_slice(&m->calls)},
                &value);
    asker_ask(x, rows_group_after(x->of, 1, name),
              &(struct operation){.op = OP_EXEC, .key = key_of(x->of, name),
                                  .value = buf_slice(&value)});
    buf_release(&m->calls);
    buf_release(&value);
}

static void maybe_rotate(struct asker *x, struct multi *m, struct place *p)
{
    if (asker_below(x, 2))
        return;
    add(m, "rpoplpush", p->name, p->name, "");
    p->turns = (p->turns + 1) % LENGTH;
}

static void ask_write(struct asker *x)
{
    struct renames_row *s = x->row;
    struct place *p = &s->next;
    struct multi m = {x->of};
    const unsigned from = s->now.name % NAMES;

    *p = s->now;
    if (s->made) {
        add(&m, "pexpireat", LABEL, UINT32_MAX, LABEL_DEADLINE);
        add(&m, "get", LABEL, UINT32_MAX, "");
        add(&m, "pexpiretime", LABEL, UINT32_MAX, "");
        add(&m, "persist", LABEL, UINT32_MAX, "");
    } else {
        asker_add_call(&m.calls, "set %s %0*u", key_of(x->of, LABEL).data,
                       ELEMENT_BYTES, 1);
        m.n++;
    }
    if (!s->made || !asker_below(x, 16)) {
        *p = (struct place){from};
        add(&m, "del", from, UINT32_MAX, "");
        for (unsigned i = 0; i < LENGTH; i++, m.n++)
            asker_add_call(&m.calls, "rpush %s %0*u", key_of(x->of, from).data,
                           ELEMENT_BYTES, i);
    }
    maybe_rotate(x, &m, p);
    if (!asker_below(x, 3))
        add(&m, "copy", from, COPY, "replace");
    p->name = (from + 1) % NAMES;
    add(&m, "rename", from, p->name, "");
    maybe_rotate(x, &m, p);
    ask_multi(x, &m, from);
}

static void next(struct asker *x)
{
    const struct renames_row *s = x->row;
    struct multi m = {x->of};

    if (!x->number && s->known) {
        ask_write(x);
    } else if (!x->number || (s->made && !asker_below(x, 4))) {
        for (unsigned i = 0; i <= COPY; i++)
            add(&m, "lrange", i, UINT32_MAX, "0 -1");
        ask_multi(x, &m, 0);
    }
}

/* Checks the next list of an answer. Returns false if it is empty. */
static bool read_list(struct asker *x, struct reader *in, unsigned *turns)
{
    struct answer_item list, item;

    if (answer_read(in, &list) || list.kind != ANSWER_ARRAY ||
        (list.n && list.n != LENGTH))
        rows_fail(x, "a list is unreadable, or has %u elements", list.n);
    for (unsigned i = 0; i < list.n; i++) {
        const uint8_t *end;
        unsigned number;
        if (answer_read(in, &item) || item.bytes.size != ELEMENT_BYTES)
            rows_fail(x, "element %u is damaged", i);
        end = item.bytes.data + ELEMENT_BYTES;
        number = (end[-2] - '0') * 10u + (end[-1] - '0');
        if (!i)
            *turns = (LENGTH - number) % LENGTH;
        if ((number + *turns) % LENGTH != i)
            rows_fail(x, "element %u is number %u", i, number);
    }
    return list.n;
}

static bool is_same(struct place a, struct place b)
{
    return a.name == b.name && a.turns == b.turns;
}

static void check_read(struct asker *x, struct reader *in)
{
    struct renames_row *s = x->row;
    struct place found = {NAMES};
    unsigned lists = 0, turns = 0;

    for (unsigned i = 0; i <= COPY; i++)
        if (read_list(x, in, &turns) && i != COPY) {
            found = (struct place){i, turns};
            lists++;
        }
    if (lists > 1 || (!lists && s->made))
        rows_fail(x, "%u names have the list", lists);
    if (x->number)
        return;
    if (s->made && !is_same(found, s->now) && !is_same(found, s->next))
        rows_fail(x, "name %u has the list with %u turns", found.name,
                  found.turns);
    s->known = true;
    s->made = lists;
    s->now = s->next = found;
}

static void check_label(struct asker *x, struct reader *in)
{
    struct answer_item value, deadline;

    if (answer_skip(in) || answer_read(in, &value) ||
        value.bytes.size != ELEMENT_BYTES ||
        value.bytes.data[ELEMENT_BYTES - 1] != '1' ||
        answer_read(in, &deadline) ||
        deadline.integer != strtoll(LABEL_DEADLINE, NULL, 10))
        rows_fail(x, "the label has lost its value or its new deadline");
}

static void on_reply(struct asker *x, const struct reply *r)
{
    struct renames_row *s = x->row;
    struct reader in = reader_of(r->value);
    struct answer_item all, item;

    if (r->status == STATUS_EXPIRED) {
        s->known &= x->number != 0;
    } else if (r->status != STATUS_OK || answer_read(&in, &all)) {
        rows_fail(x, "told %s", status_name(r->status));
    } else if (x->number || !s->known) {
        check_read(x, &in);
    } else {
        if (s->made)
            check_label(x, &in);
        while (reader_left(&in))
            if (answer_read(&in, &item) || item.kind == ANSWER_ERROR ||
                item.kind == ANSWER_NULL)
                rows_fail(x, "the list is not at its name %u", s->now.name);
        s->now = s->next;
        s->made = true;
        s->known = asker_below(x, 4);
    }
}

static void init(struct rows *r UNUSED, void *row UNUSED)
{
}

static void quiet(struct rows *r, void *row)
{
    const struct renames_row *s = row;
    struct layout_value v;
    unsigned found = 0;

    for (unsigned i = 0; i < NAMES; i++)
        found += rows_stored(r, key_of(r, i), &v);
    if (found > 1 || (!found && s->made))
        cluster_fail(r->c, "renames: the stores have %u lists", found);
}

const struct row_kind row_renames = {
    .asker = {next, on_reply, .crosses = true},
    .bytes = sizeof(struct renames_row),
    .init = init,
    .quiet = quiet,
};
