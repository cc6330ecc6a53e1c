/* restored.c - see restored.h. */
#include "tests/sim/checks/restored.h"

#include <inttypes.h>
#include <stdlib.h>

#include "node/machine/machine.h"
#include "node/machine/state/tree_owner.h"
#include "proto/backup/copy_item.h"
#include "proto/backup/restore_split.h"
#include "proto/map/map_change.h"
#include "proto/slot.h"
#include "tests/sim/checks/homes.h"

enum {
    PAGE_ITEMS = 8,
    PATIENCE_MS = 1000,
    TRIES = 200,
    SETTLED_MS = 3000,
    CONN = 1,
};

struct restoring {
    struct cluster c;
    const struct backup_image *backup;
    struct restore_split split; /* of an archive */
    bool interrupted;
    uint64_t asked;
    bool answered;
    struct reply reply; /* reply.value points into `value` */
    struct buf value;
};

/* ---- requests ---- */

static void on_replied(void *arg, struct sim_node *n UNUSED,
                       const struct effect *e)
{
    struct restoring *x = arg;

    if (e->reply.to.id != x->asked)
        return;
    x->answered = true;
    x->reply = e->reply.reply;
    buf_clear(&x->value);
    buf_append(&x->value, x->reply.value.data, x->reply.value.size);
    x->reply.value = buf_slice(&x->value);
}

static struct sim_node *any_node(struct cluster *c)
{
    return &c->nodes[cluster_random(c, c->o.nodes - 1)];
}

/* Sends `o` once, and sometimes crashes a node while it is in flight. Returns
 * true if the reply is final. */
static bool ask_once(struct restoring *x, const struct operation *o)
{
    struct cluster *c = &x->c;
    struct sim_node *n = any_node(c);
    uint64_t end = c->now + UINT64_C(2) * PATIENCE_MS;
    const struct request q = {
        .from = {.conn = ++x->asked << 32 | CONN, .id = x->asked},
        .operation = *o,
        .deadline = instant_add(cluster_clock(c, n), MS(PATIENCE_MS))};

    x->answered = false;
    loop_request(c, &n->loops[0], &q);
    if (cluster_chance(c, 60)) {
        cluster_run(c, c->now + cluster_random(c, 6));
        n = any_node(c);
        start_crash(c, n);
        start_node(c, n);
    }
    while (!x->answered && c->now < end)
        cluster_run(c, c->now + 1);
    return x->answered && status_retry(x->reply.status) == RETRY_NO;
}

/* Retries `o` until it gets a final reply, and returns the status. */
static enum status ask(struct restoring *x, struct operation o)
{
    for (unsigned i = 0; i < TRIES; i++) {
        if (ask_once(x, &o))
            return x->reply.status;
        cluster_run(&x->c, x->c.now + 100);
    }
    cluster_fail(&x->c, "restored: no answer to op %d, at last %s", (int)o.op,
                 status_name(x->reply.status));
}

/* Sends a restore request. STATUS_NOT_MET is accepted, because the caller
 * queries the group's state afterwards. */
static void ask_group(struct restoring *x, const struct restore_request *a)
{
    struct buf value = {0};
    enum status st;

    restore_request_encode(a, &value);
    st = ask(x, (struct operation){.op = OP_RESTORE, .key = slice_str("-"),
                                   .value = buf_slice(&value)});
    buf_release(&value);
    if (st != STATUS_OK && st != STATUS_NOT_MET)
        cluster_fail(&x->c, "restored: group %u says %s", a->group,
                     status_name(st));
}

/* ---- restoring ---- */

/* Returns the group that gets this item, 0 for all groups, or -1 for none. */
static int64_t target_of(struct restoring *x, const struct copy_item *i)
{
    enum copy_owner owner;
    uint32_t keyspace;
    uint16_t slot;

    if (copy_item_owner(i, &owner, &slot, &keyspace) != STATUS_OK)
        cluster_fail(&x->c, "restored: an item that is nobody's");
    if (owner == COPY_OF_ALL)
        return i->key.data[0] == LAYOUT_KEYSPACE ? -1 : 0;
    return keyspace ? -1 : (int64_t)x->c.initial->owner[slot];
}

static bool next_item(struct reader *in, struct copy_item *i)
{
    return reader_left(in) && copy_item_read(in, i) == STATUS_OK;
}

/* Sends the page that follows `at`, the group's offset in the backup. */
static void send_page(struct restoring *x, uint32_t group, struct slice at)
{
    struct slice all = buf_slice(&x->backup->items);
    struct reader in = reader_of(all);
    struct restore_request a = {
        .what = RESTORE_PAGE, .group = group, .at = at,
        .version = restore_version(x->backup->version, 0, 0),
        .clock = x->backup->clock};
    uint8_t place[4];
    struct buf items = {0};
    struct copy_item i;

    if (at.size)
        reader_bytes(&in, get_be32(at.data + at.size - sizeof place));
    for (unsigned n = 0; n < PAGE_ITEMS && next_item(&in, &i);) {
        int64_t target = target_of(x, &i);
        if (target && target != group)
            continue;
        copy_item_append(&i, &items);
        n++;
    }
    put_be32(place, (uint32_t)(all.size - reader_left(&in)));
    i = (struct copy_item){.kind = COPY_HERE,
                           .key = slice_of(place, sizeof place)};
    copy_item_append(&i, &items);
    a.items = buf_slice(&items);
    a.flags = reader_left(&in) ? 0 : RESTORE_LAST;
    ask_group(x, &a);
    buf_release(&items);
}

static void restore_group(struct restoring *x, uint32_t group)
{
    enum { STEPS_MAX = 10000 };

    for (unsigned steps = 0; steps < STEPS_MAX; steps++) {
        struct restore_request a = {.what = RESTORE_STATE, .group = group};
        struct restore_state s;
        ask_group(x, &a);
        if (restore_state_decode(x->reply.value, &s) != STATUS_OK)
            cluster_fail(&x->c, "restored: group %u has no state", group);
        if (s.phase == RESTORE_DONE)
            return;
        a.what = s.phase == RESTORE_NOTHING ? RESTORE_BEGIN : RESTORE_TAKE;
        if (s.phase == RESTORE_COPYING)
            send_page(x, group, s.at);
        else
            ask_group(x, &a);
    }
    cluster_fail(&x->c, "restored: group %u does not go on", group);
}

static void finish_restore(struct restoring *x)
{
    const struct map_change change = {.kind = MAP_RESTORED, .value = 1};
    struct buf value = {0};

    map_change_encode(&change, &value);
    (void)ask(x, (struct operation){.op = OP_MAP, .key = slice_str("-"),
                                    .value = buf_slice(&value)});
    buf_release(&value);
    cluster_run(&x->c, x->c.now + SETTLED_MS);
}

/* ---- checking the result ---- */

static bool may_be_swept(const struct mem_table *t, const struct copy_item *i)
{
    struct layout_value v;

    return copy_item_is_data(i) &&
           layout_value_parse(i->value, &v) == STATUS_OK &&
           !machine_live(v.expire_at_ms, mem_table_record(t).clock_ms);
}

static void check_records(struct restoring *x, uint32_t group)
{
    const struct mem_table *t = homes_table(&x->c, group);
    struct reader in = reader_of(buf_slice(&x->backup->items));
    unsigned brought = 0, there = 0;
    struct copy_item i;

    while (next_item(&in, &i)) {
        const struct mem_row *row = mem_table_get(t, i.key);
        if (target_of(x, &i) != group || copy_item_is_tree(&i) ||
            (!row && may_be_swept(t, &i)))
            continue;
        if (!row || !slice_equal(mem_row_value(row), i.value))
            cluster_fail(&x->c, "restored: group %u lacks a record", group);
        brought++;
    }
    for (unsigned k = 0; k < t->n; k++) {
        uint8_t kind = mem_row_key(&t->v[k]).data[0];
        there += kind == LAYOUT_DATA || kind == LAYOUT_FENCE;
    }
    if (there != brought)
        cluster_fail(&x->c, "restored: group %u has %u records, not %u", group,
                     there, brought);
}

/* Item `i` begins a collection's B+tree. Returns true if `t` has the
 * collection's key. */
static bool has_key(const struct mem_table *t, const struct copy_item *i)
{
    struct buf key = {0};
    bool has;

    layout_data_key_append(&key, 0,
                           slice_of(i->value.data + 1, i->value.size - 1));
    has = mem_table_get(t, buf_slice(&key));
    buf_release(&key);
    return has;
}

/* Checks that every page was restored, and that no new tree can get the id of a
 * tree in the backup. */
static void check_trees(struct restoring *x, uint32_t group)
{
    const struct mem_table *t = homes_table(&x->c, group);
    struct reader in = reader_of(buf_slice(&x->backup->items));
    struct copy_item i;
    uint64_t last = 0;
    bool wanted = false;

    if (tree_last_parse(mem_table_single(t, LAYOUT_NEXT_TREE), &last))
        last = 0;
    while (next_item(&in, &i)) {
        const struct mem_row *row = mem_table_get(t, i.key);
        if (!copy_item_is_tree(&i))
            continue;
        if (tree_number(get_be64(i.key.data + 5)) > last)
            cluster_fail(&x->c, "restored: group %u would give a tree's number "
                         "again", group);
        if (i.key.size == COPY_TREE_KEY_BYTES)
            wanted = target_of(x, &i) == group && has_key(t, &i);
        else if (wanted &&
                 (!row ||
                  !slice_equal(mem_row_value(row),
                               slice_of(i.value.data + COPY_PAGE_SLOT_BYTES,
                                        i.value.size - COPY_PAGE_SLOT_BYTES))))
            cluster_fail(&x->c, "restored: group %u lacks a page", group);
    }
}

/* Checks that a new write's version and clock continue from the backup
 * (invariant J8 in tests/sim/README.md). */
static void check_next_write(struct restoring *x, uint32_t group)
{
    uint8_t key[4] = {0};
    const struct operation set = {.op = OP_SET,
                                  .key = slice_of(key, sizeof key)};

    while (x->c.initial->owner[slot_of(set.key)] != group)
        put_u32(key, get_u32(key) + 1);
    if (ask(x, set) != STATUS_OK ||
        x->reply.version <= restore_version(x->backup->version, 0, 0) ||
        x->reply.clock < x->backup->clock)
        cluster_fail(&x->c, "restored: group %u says %s, version %" PRIu64
                     ", clock %" PRIu64, group, status_name(x->reply.status),
                     x->reply.version, x->reply.clock);
}

static struct restoring *restoring_new(const struct cluster *of,
                                       const struct backup_image *backup)
{
    struct restoring *x = xcalloc(1, sizeof *x);
    const struct cluster_judge judge = {.arg = x, .replied = on_replied};
    const struct cluster_options o = {
        .nodes = 3, .groups = 1 + of->o.groups % 5, .replicas = 3, .loops = 2,
        .seed = of->o.seed, .flush_bytes = 5000, .trailing = 10,
        .padding_bytes = 100, .segment_bytes = 1 << 20, .restoring = true};

    x->backup = backup;
    cluster_init(&x->c, &o, &judge);
    return x;
}

static void restoring_free(struct restoring *x)
{
    cluster_release(&x->c);
    buf_release(&x->value);
    free(x);
}

void restored_check(const struct cluster *of, const struct backup_image *backup)
{
    struct restoring *x = restoring_new(of, backup);
    const struct cluster_options o = x->c.o;

    for (uint32_t g = 1; g <= o.groups; g++)
        restore_group(x, g);
    finish_restore(x);
    for (uint32_t g = 1; g <= o.groups; g++) {
        check_records(x, g);
        check_trees(x, g);
    }
    for (uint32_t g = 1; g <= o.groups; g++)
        check_next_write(x, g);
    restoring_free(x);
}

/* ---- archives ---- */

static void on_page(void *user, unsigned target, struct restore_page page)
{
    struct restoring *x = user;
    const struct restore_request a = {
        .what = RESTORE_PAGE, .group = x->split.targets[target].group,
        .version = restore_version(x->backup->version, 0, 0),
        .clock = x->backup->clock, .flags = page.flags,
        .at = buf_slice(&page.before), .items = buf_slice(&page.items)};

    if (!x->interrupted)
        ask_group(x, &a);
    x->interrupted |= cluster_chance(&x->c, 20);
    restore_page_release(&page);
}

static void resume_target(struct restoring *x, unsigned target)
{
    struct restore_request a = {.what = RESTORE_BEGIN,
                                .group = x->split.targets[target].group};
    struct restore_state s;

    ask_group(x, &a);
    a.what = RESTORE_STATE;
    ask_group(x, &a);
    if (restore_state_decode(x->reply.value, &s) != STATUS_OK ||
        (s.phase == RESTORE_COPYING &&
         !restore_split_resume(&x->split, target, s.at)))
        cluster_fail(&x->c, "restored: group %u cannot resume", a.group);
}

static void send_archive(struct restoring *x, struct slice base,
                         const struct buf *files, size_t n)
{
    struct restore_position position = {0};
    struct reader in = reader_of(base);
    struct buf items = {0};
    struct archive_log log;
    struct copy_item item;

    x->interrupted = false;
    x->split.page_bytes = (size_t)2048 << cluster_random(&x->c, 5);
    restore_split_init(&x->split, x->c.initial);
    for (unsigned i = 0; i < x->split.n_targets; i++)
        resume_target(x, i);
    for (; next_item(&in, &item); position.item++)
        restore_split_backup(&x->split, &item, position);
    for (size_t i = 0; i < n && !x->interrupted; i++)
        if (archive_log_decode(buf_slice(&files[i]), &log, NULL, &items) ||
            restore_split_log(&x->split, log.sequence, 0, buf_slice(&items)))
            cluster_fail(&x->c, "restored: a log file is refused");
    restore_split_end(&x->split);
    restore_split_release(&x->split);
    buf_release(&items);
}

void restored_check_archive(const struct replayed *expected, struct slice base,
                            const struct buf *files, size_t n)
{
    const struct backup_image cut = {.version = expected->log.version,
                                     .clock = expected->log.clock};
    struct restoring *x = restoring_new(expected->c, &cut);
    struct group_stores stores = {.name = "the restored cluster"};

    x->split = (struct restore_split){.catalog = &expected->catalog,
                                      .replays = true, .on_page = on_page,
                                      .user = x};
    do
        send_archive(x, base, files, n);
    while (x->interrupted);
    /* Compare before the groups take their slots, when keys start to expire. */
    cluster_run(&x->c, x->c.now + SETTLED_MS);
    for (uint32_t g = 1; g <= x->c.o.groups; g++)
        stores.tables[g] = homes_table(&x->c, g);
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++)
        stores.owner[slot] = (uint8_t)x->c.initial->owner[slot];
    replayed_compare(expected, &stores);
    for (uint32_t g = 1; g <= x->c.o.groups; g++)
        restore_group(x, g);
    finish_restore(x);
    for (uint32_t g = 1; g <= x->c.o.groups; g++)
        check_next_write(x, g);
    restoring_free(x);
}
