/* row_bank.c - transfers between accounts of one hash tag; or, in a keyspace
 * whose keys live together, and with the option `across`, of as many as there
 * are groups. See rows.h.
 *
 * A transfer takes from one account, gives to the next and adds one to their
 * number, all in one transaction; some begin with compares, some fail on
 * purpose in their last operation and must leave nothing behind. Whoever looks
 * at all accounts at once finds that they add up to nothing.
 *
 * Each number of transfers has one version, which grows with it: in the reply
 * of the transfer that wrote it, in every look, and in the store. */
#include "tests/sim/rows/rows.h"

#include <inttypes.h>
#include <stdlib.h>

#include "proto/levels.h"
#include "proto/op/keyspace.h"
#include "proto/slot.h"

enum what { TRANSFER, COMPARED, BROKEN, LOOK };

static const char name[] = "together";

struct banking {
    enum what what;
    uint64_t floor;
    uint64_t fails_at; /* place of what does, if it is BROKEN */
    uint64_t known; /* version of the first account when it was looked at */
    struct buf value;
};

struct bank {
    bool together;
    uint32_t keyspace, home; /* of it, at first; 0: not made yet, as far as was
                                heard */
    struct tally tally[CLUSTER_GROUPS_MAX];
    struct buf versions[CLUSTER_GROUPS_MAX]; /* u64 by number; 0: not seen */
    struct banking of[ASKERS_OF_ROW_MAX];
};

static void init(struct rows *r UNUSED, void *row UNUSED)
{
}

static void init_together(struct rows *r UNUSED, void *row)
{
    ((struct bank *)row)->together = true;
}

static struct slice account(const struct rows *r, const struct bank *s,
                            uint32_t group, unsigned i)
{
    if (s->together) /* each by itself would be somewhere else */
        return rows_key(r, rows_group_after(r, 1, i), "bank%u", i);
    return rows_account(r, group, i);
}

static void add(struct banking *k, struct slice key, int64_t delta)
{
    struct operation o = {.op = OP_INCR, .key = key,
                          .argument = (uint64_t)delta};

    operation_encode(&o, &k->value);
}

static void add_transfer(struct asker *x, struct banking *k, uint32_t group)
{
    unsigned from = (unsigned)asker_below(x, BANK_ACCOUNTS);
    int64_t sum = 1 + (int64_t)asker_below(x, 50);

    add(k, account(x->of, x->row, group, from), -sum);
    add(k, account(x->of, x->row, group, (from + 1) % BANK_ACCOUNTS), sum);
    add(k, account(x->of, x->row, group, BANK_ACCOUNTS), 1);
}

static void add_look(struct asker *x, struct banking *k, uint32_t group)
{
    for (unsigned i = 0; i <= BANK_ACCOUNTS; i++) {
        struct operation o = {.op = OP_GET,
                              .key = account(x->of, x->row, group, i)};
        operation_encode(&o, &k->value);
    }
}

/* It is certain that this fails: the number is a text. */
static void add_failure(struct asker *x, struct banking *k, uint32_t group)
{
    struct slice key = rows_key(x->of, group, "bank text");
    struct operation o = {.op = OP_SET, .key = key,
                          .value = slice_str("no number")};

    operation_encode(&o, &k->value);
    add(k, key, 1);
}

static void add_compare(struct asker *x, struct banking *k, uint32_t group)
{
    struct compare c = {.what = COMPARE_VERSION, .relation = RELATION_EQUAL,
                        .key = account(x->of, x->row, group, 0),
                        .version = k->known};

    transaction_compare_encode(&k->value, &c);
}

/* All askers make it, maybe at once: it is one. */
static void create(struct asker *x, struct banking *k)
{
    const struct keyspace_change c = {.action = KEYSPACE_CREATE,
                                      .set = KEYSPACE_SET_TOGETHER};
    struct operation o = {.op = OP_KEYSPACE, .key = slice_str(name)};

    buf_clear(&k->value);
    keyspace_change_encode(&c, &k->value);
    o.value = buf_slice(&k->value);
    asker_ask(x, 0, &o);
}

static void created(struct asker *x, struct bank *s, const struct reply *r)
{
    uint32_t id = (uint32_t)r->argument;

    if (r->status == STATUS_EXPIRED)
        return;
    if (r->status != STATUS_OK || !keyspace_is_together(id) ||
        (s->keyspace && s->keyspace != id))
        rows_fail(x, "made it as %x, told %s and %x", s->keyspace,
                  status_name(r->status), id);
    s->keyspace = id;
    s->home = x->of->clients->c->initial->owner[slot_in(id, slice_str(""))];
}

static uint32_t group_for(struct asker *x, const struct bank *s,
                          const struct banking *k)
{
    if (s->together)
        return s->home;
    return x->group && k->what == LOOK ? x->group : rows_group(x);
}

static void next(struct asker *x)
{
    struct bank *s = x->row;
    struct banking *k = &s->of[x->number];
    uint32_t group = group_for(x, s, k);
    struct operation o = {.op = OP_TRANSACT};
    bool twice = x->of->c->o.seed % 4 == 3; /* what is taken back */

    if (!group) {
        create(x, k);
        return;
    }
    buf_clear(&k->value);
    k->what = (enum what)asker_below(x, 4);
    switch (k->what) {
    case TRANSFER:
        transaction_begin(&k->value, 0, 3, 0);
        add_transfer(x, k, group);
        break;
    case COMPARED:
        transaction_begin(&k->value, 1, 3, BANK_ACCOUNTS + 1);
        add_compare(x, k, group);
        add_transfer(x, k, group);
        add_look(x, k, group);
        break;
    case BROKEN:
        k->fails_at = twice ? 5 : 4;
        transaction_begin(&k->value, 0, (unsigned)k->fails_at + 1, 0);
        add_transfer(x, k, group);
        if (twice)
            add(k, account(x->of, x->row, group, BANK_ACCOUNTS), 1);
        add_failure(x, k, group);
        break;
    case LOOK:
        transaction_begin(&k->value, 0, BANK_ACCOUNTS + 1, 0);
        add_look(x, k, group);
        break;
    }
    o.key = account(x->of, x->row, group, 0);
    o.value = buf_slice(&k->value);
    k->floor = s->tally[group].heard;
    s->tally[group].begun += k->what == TRANSFER || k->what == COMPARED;
    asker_ask_in(x, slice_str(s->together ? name : ""), true, group,
                 &o);
}

/* ---- what comes back ---- */

static struct operation_reply one(struct asker *x, struct reader *in)
{
    struct operation_reply m;

    if (operation_reply_decode(reader_bytes(in, reader_u32(in)), &m) !=
        STATUS_OK)
        rows_fail(x, "a transaction's reply that cannot be read");
    return m;
}

static void saw_version(struct rows *r, struct buf *versions, uint64_t number,
                        uint64_t version)
{
    if (!number ||
        (!version && r->c->initial->level < LEVEL_OF_COMMIT_VERSIONS))
        return;
    while (versions->size <= 8 * number)
        buf_u64(versions, 0);
    for (uint64_t n = 0; n < versions->size / 8; n++) {
        const uint64_t other = get_u64(versions->data + 8 * n);
        if (!version || (other && ((n < number) != (other < version) ||
                                   (n == number) != (other == version))))
            cluster_fail(r->c, "transfer %" PRIu64 " has version %" PRIu64
                         ", and transfer %" PRIu64 " had %" PRIu64, number,
                         version, n, other);
    }
    put_u64(versions->data + 8 * number, version);
}

static uint64_t number_of_transfers(struct asker *x, struct reader *in)
{
    const struct operation_reply m = one(x, in);
    const uint64_t number = (uint64_t)rows_number(x->of, m.value);
    struct bank *s = x->row;

    saw_version(x->of, &s->versions[x->group], number, m.version);
    return number;
}

static void saw_all(struct asker *x, struct banking *k, struct reader *in)
{
    struct bank *s = x->row;
    int64_t sum = 0;

    for (unsigned i = 0; i < BANK_ACCOUNTS; i++) {
        struct operation_reply m = one(x, in);
        sum += rows_number(x->of, m.value);
        if (i == 0)
            k->known = m.version;
    }
    if (sum)
        rows_fail(x, "the accounts add up to %" PRId64, sum);
    tally_read(&s->tally[x->group], x, k->floor, number_of_transfers(x, in));
}

static void transferred(struct asker *x, struct banking *k, struct reader *in,
                        uint64_t version)
{
    struct bank *s = x->row;

    k->known = one(x, in).version;
    if (k->known != version)
        rows_fail(x, "a transfer's version is not that of its first write");
    one(x, in);
    tally_added(&s->tally[x->group], x, k->floor, number_of_transfers(x, in));
}

static void told(struct asker *x, const struct reply *r)
{
    struct bank *s = x->row;
    struct banking *k = &s->of[x->number];
    struct reader in = reader_of(r->value);
    bool first;

    if (x->o.op == OP_KEYSPACE) {
        created(x, s, r);
        return;
    }
    if (r->status == STATUS_EXPIRED) {
        s->tally[x->group].maybe += k->what == TRANSFER || k->what == COMPARED;
        return;
    }
    if (k->what == BROKEN) {
        if (r->status != STATUS_NOT_A_NUMBER || r->argument != k->fails_at)
            rows_fail(x, "a transaction that cannot succeed: %s at %" PRIu64,
                      status_name(r->status), r->argument);
        return;
    }
    if (r->status != STATUS_OK)
        rows_fail(x, "told %s", status_name(r->status));
    first = reader_u8(&in);
    reader_u8(&in);
    reader_u16(&in);
    if (k->what == LOOK || !first)
        saw_all(x, k, &in);
    else
        transferred(x, k, &in, r->version);
}

/* Of what lives together nothing is elsewhere. */
static void is_elsewhere(struct rows *r, const struct bank *s, uint32_t group)
{
    const struct mem_table *t = homes_table(r->c, group);

    for (unsigned i = 0; i < t->n; i++) {
        struct slice key = mem_row_key(&t->v[i]);
        if (key.data[0] == LAYOUT_DATA && get_be32(key.data + 1) == s->keyspace)
            cluster_fail(r->c, "group %u has a key of keyspace %x, which lives "
                         "elsewhere", group, s->keyspace);
    }
}

static void quiet(struct rows *r, void *row)
{
    const struct group_ids now = homes_groups(r->homes);
    struct bank *s = row;

    for (unsigned i = 0; s->keyspace && i < now.n; i++)
        if (now.v[i] != rows_owner(r, s->keyspace, slice_of(NULL, 0)))
            is_elsewhere(r, s, now.v[i]);
    for (uint32_t g = 1; g <= r->groups; g++) {
        struct layout_value v[BANK_ACCOUNTS + 1], text;
        uint64_t number;
        int64_t sum = 0;
        if (s->together && g != s->home)
            continue;
        for (unsigned i = 0; i <= BANK_ACCOUNTS; i++) {
            rows_stored_in(r, s->keyspace, account(r, s, g, i), &v[i]);
            if (i < BANK_ACCOUNTS)
                sum += rows_number(r, v[i].bytes);
        }
        if (sum)
            cluster_fail(r->c, "group %u: the accounts add up to %" PRId64, g,
                         sum);
        if (rows_stored_in(r, s->keyspace, rows_key(r, g, "bank text"),
                           &text))
            cluster_fail(r->c, "group %u: a failed transaction left a value",
                         g);
        number = (uint64_t)rows_number(r, v[BANK_ACCOUNTS].bytes);
        tally_is(&s->tally[g], r, g, "transfers", number);
        saw_version(r, &s->versions[g], number, v[BANK_ACCOUNTS].version);
    }
}

static void release(void *row)
{
    struct bank *s = row;

    for (unsigned g = 0; g < CLUSTER_GROUPS_MAX; g++) {
        tally_release(&s->tally[g]);
        buf_release(&s->versions[g]);
    }
    for (unsigned i = 0; i < ASKERS_OF_ROW_MAX; i++)
        buf_release(&s->of[i].value);
}

const struct row_kind row_bank = {
    .asker = {next, told, .crosses = true}, .bytes = sizeof(struct bank),
    .init = init, .quiet = quiet, .release = release,
};

const struct row_kind row_together = {
    .asker = {next, told, .together = true}, .bytes = sizeof(struct bank),
    .init = init_together, .quiet = quiet, .release = release,
};
