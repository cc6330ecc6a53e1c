/* remote.c - see remote.h. */
#include "node/machine/txn/remote_private.h"

#include <stdlib.h>
#include <xxhash.h>

#include "node/machine/paged_string.h"
#include "proto/base/planted.h"
#include "proto/slot.h"

enum {
    USUAL_BYTES = TXN_USUAL_BYTES,
    SMALL_TREE_PAGES = 16, /* trees up to this size are fetched whole */
    /* Read ahead in a tree after this many script runs have missed its
     * pages. */
    TREE_PASSES = 3,
    /* Replaces TREE_PASSES in sorted sets with long members, where an ordinary
     * search can miss a page at each step (collection/long_member.h). */
    LONG_TREE_PASSES = 96,
    AHEAD_PAGES = 16,
    /* A run that misses at least this many pages counts as only a quarter of a
     * run toward TREE_PASSES. */
    WIDE_PAGES = 4,
    AHEAD_BYTES = 256 << 10,  /* size of the first read-ahead of keys */
    AHEAD_PER_PASS = 8 << 10,
    AHEAD_PER_BYTE = 4,       /* read-ahead per byte fetched under locks */
    /* After this many runs, reads of cached records add to the read-ahead
     * budget. */
    COSTLY_PASSES = 64,
    LATE_FACTOR = 8,
    SPECULATION_SHARE = 4,    /* predictions may use 1/4 of the free memory */
    /* Bytes to fetch of a record that may not be needed. */
    GUESS_BYTES = 128 << 10,
    DOUBLINGS_MAX = 10,
    /* Each pattern costs the participants a walk, so further listings share one
     * without a pattern. */
    PATTERNS_MAX = 4,
    PATTERN_BYTES_MAX = 256,
};

struct remote *remote_new(uint32_t keyspace, uint64_t seed, size_t bytes_max)
{
    struct remote *t = xcalloc(1, sizeof *t);

    t->keyspace = keyspace;
    t->seed = seed;
    arena_init(&t->memory, NULL, 0, bytes_max);
    arena_init(&t->hints, NULL, 0, bytes_max);
    return t;
}

void remote_free(struct remote *t)
{
    if (!t)
        return;
    hash_table_release(&t->rows);
    arena_release(&t->memory);
    arena_release(&t->hints);
    buf_release(&t->all);
    buf_release(&t->wanted);
    buf_release(&t->name);
    free(t->groups);
    free(t);
}

void remote_enlarge(struct remote *t, size_t data_max)
{
    t->data_max = data_max;
    t->memory.bytes_max = MAX_OF(t->memory.bytes_max, data_max);
}

size_t remote_data_max(const struct remote *t)
{
    return t->data_max;
}

unsigned remote_groups(const struct remote *t)
{
    return t->n_groups;
}

struct remote_group *remote_group(const struct remote *t, unsigned number)
{
    return &t->groups[number];
}

unsigned remote_add_group(struct remote *t, uint32_t id)
{
    for (unsigned i = 0; i < t->n_groups; i++)
        if (t->groups[i].id == id)
            return i;
    t->groups = xrealloc(t->groups, (t->n_groups + 1) * sizeof *t->groups);
    t->groups[t->n_groups] = (struct remote_group){.id = id};
    return t->n_groups++;
}

bool remote_is_full(const struct remote *t)
{
    return t->full;
}

void remote_give_up(struct remote *t)
{
    t->full = true;
}

const struct remote_counts *remote_counts(const struct remote *t)
{
    return &t->counts;
}

/* ---- rows ---- */

/* Allocates from an arena. If it is full, notes that in `t` and returns
 * NULL. */
static void *allocate(struct remote *t, struct arena *from, size_t size)
{
    void *at = arena_alloc(from, size);

    t->full |= !at && from == &t->memory;
    t->hints_full |= !at && from == &t->hints;
    return at;
}

static struct remote_row *row_new(struct remote *t, struct arena *from,
                                  struct slice name)
{
    struct remote_row *row = allocate(t, from, sizeof *row + name.size);

    if (row)
        *row = (struct remote_row){
            .name = slice_of(memcpy(row + 1, name.data, name.size), name.size),
            .group = NO_GROUP};
    return row;
}

/* Finds a row, or allocates it from `add` unless that is NULL. */
static struct remote_row *find_in(struct remote *t, struct slice name,
                                  struct arena *add)
{
    uint64_t hash = XXH3_64bits_withSeed(name.data, name.size, t->seed);
    struct hash_table_item *i = hash_table_first(&t->rows, hash);
    struct remote_row *row;

    for (; i; i = hash_table_next(i)) {
        row = CONTAINER_OF(i, struct remote_row, item);
        if (slice_equal(row->name, name))
            return row;
    }
    row = add ? row_new(t, add, name) : NULL;
    if (row) {
        hash_table_add(&t->rows, &row->item, hash);
        buf_append(&t->all, &row, sizeof(struct remote_row *));
    }
    return row;
}

/* Finds or adds a record's row, trying the one after the last hit first. A
 * rerun mostly reads, and then writes, the rows in the order in which they were
 * added. In a large table, that saves a cache miss or two for each. */
static struct remote_row *find(struct remote *t, struct slice name, bool add)
{
    struct remote_row *row = t->all.size ? row_at(&t->all, t->expected) : NULL;

    if (!row || !slice_equal(row->name, name))
        return find_in(t, name, add ? &t->memory : NULL);
    t->expected = (t->expected + sizeof(struct remote_row *)) % t->all.size;
    return row;
}

static struct slice data_key(struct remote *t, struct slice key)
{
    buf_clear(&t->name);
    layout_data_key_append(&t->name, t->keyspace, key);
    return buf_slice(&t->name);
}

static struct slice guard_key(struct remote *t, struct slice key)
{
    buf_clear(&t->name);
    layout_fence_key_append(&t->name, t->keyspace, key);
    return buf_slice(&t->name);
}

static struct remote_row *tree_row(struct remote *t, uint64_t tree, bool add)
{
    uint8_t key[LAYOUT_OWNER_KEY_BYTES];

    return find(t, layout_owner_key(key, t->keyspace, tree), add);
}

struct remote_row *remote_tree_of(struct remote *t, struct slice page)
{
    return tree_row(t, get_be64(page.data + LAYOUT_DATA_PREFIX_BYTES), false);
}

void remote_want_row(struct remote *t, struct remote_row *row, uint32_t bytes)
{
    if (!row)
        return;
    row->want = MAX_OF(row->want, bytes);
    if (!row->wanted)
        buf_append(&t->wanted, &row, sizeof(struct remote_row *));
    t->counts.wanted += !row->wanted;
    row->wanted = true;
}

/* ---- reading ---- */

void remote_pass(struct remote *t)
{
    t->counts.pass++;
    t->expected = 0;
    t->reads = t->speculated = 0;
    t->predicted = false;
}

void remote_predicted(struct remote *t)
{
    t->predicted = true;
}

/* Returns true if a record of `bytes` may be fetched. Once the run has guessed
 * a command's reply, it may request records that it does not need, so large
 * ones get only a share of the memory. */
static bool may_fetch(struct remote *t, uint32_t bytes)
{
    size_t most = (t->memory.bytes_max - t->memory.bytes) / SPECULATION_SHARE;

    if (!t->predicted || bytes <= USUAL_BYTES)
        return true;
    if (t->speculated + bytes > most)
        return false;
    t->speculated += bytes;
    return true;
}

/* Call when a record is missing. Counts a stall if this run of the transactions
 * got no further than the previous run before its first miss. */
static void note_failure(struct remote *t)
{
    if (t->failed_in == t->counts.pass)
        return;
    t->failed_in = t->counts.pass;
    t->counts.stalls += t->reads <= t->depth;
    t->depth = t->reads;
}

static void want_pages(struct remote *t, const struct remote_row *tree,
                       uint32_t first, uint32_t end)
{
    uint64_t id = get_be64(tree->name.data + LAYOUT_DATA_PREFIX_BYTES);
    uint8_t key[LAYOUT_PAGE_KEY_BYTES];

    for (uint32_t page = first; page < end; page++) {
        struct remote_row *row =
            find(t, layout_page_key(key, t->keyspace, id, page), true);
        if (row && row->state == UNKNOWN) {
            row->group = tree->group;
            remote_want_row(t, row, HELD_WHOLE);
        }
    }
}

static enum status miss_page(struct remote *t, struct slice name)
{
    struct remote_row *tree = remote_tree_of(t, name);
    uint32_t page = get_be32(name.data + LAYOUT_OWNER_KEY_BYTES), near = 0;
    uint64_t wanted = t->counts.wanted;

    if (!tree || page >= tree->tree.pages)
        return STATUS_NOT_FOUND;
    if (!may_fetch(t, tree->tree.element_bytes))
        return STATUS_INCOMPLETE;
    if (tree->tree.pass != t->counts.pass) {
        if (tree->tree.pass)
            tree->tree.misses += tree->tree.width < WIDE_PAGES ? 4 : 1;
        tree->tree.pass = t->counts.pass;
        tree->tree.width = 0;
        if (tree->tree.pages <= SMALL_TREE_PAGES)
            near = SMALL_TREE_PAGES;
        else if (tree->tree.misses / 4 >= tree->tree.ahead_after)
            near = (uint32_t)AHEAD_PAGES
                   << MIN_OF(tree->tree.misses / 4 - tree->tree.ahead_after,
                             (uint32_t)DOUBLINGS_MAX);
        /* Read fewer pages ahead if elements are large: each is a page. */
        near /= 1 + tree->tree.element_bytes / USUAL_BYTES;
    }
    want_pages(t, tree, page - MIN_OF(page, near),
               page + 1 + MIN_OF(tree->tree.pages - page - 1, near));
    tree->tree.width += t->counts.wanted > wanted;
    return STATUS_INCOMPLETE;
}

static bool is_hint(const struct remote_row *row)
{
    return row && row->state == UNKNOWN && row->hinted;
}

enum status remote_read(struct remote *t, struct slice name, uint32_t bytes,
                        struct slice *record, size_t *size)
{
    struct remote_row *row = find(t, name, !layout_is_page_key(name));

    *size = 0;
    t->reads++;
    if (row && is_lost(t, row))
        return STATUS_UNAVAILABLE;
    if (row && row->state == ABSENT)
        return STATUS_NOT_FOUND;
    if (row && row->state == PRESENT) {
        *record = slice_of(row->data, row->have);
        *size = row->size;
        t->reread += t->counts.pass > COSTLY_PASSES ? row->have : 0;
        if (row->have >= MIN_OF(row->size, bytes))
            return STATUS_OK;
    }
    note_failure(t);
    t->counts.misses += !is_hint(row);
    if (layout_is_page_key(name))
        return miss_page(t, name);
    if (row && !is_hint(row) && name.data[0] == LAYOUT_DATA &&
        row != t->missed[1] && t->missed_in != t->counts.pass) {
        t->missed_in = t->counts.pass;
        t->missed[0] = t->missed[1];
        t->missed[1] = row;
    }
    if (bytes <= LAYOUT_HEADS_BYTES) {
        remote_want_row(t, row, LAYOUT_HEADS_BYTES);
    } else if (!row || bytes <= USUAL_BYTES) {
        remote_want_row(t, row, USUAL_BYTES);
    } else if (t->predicted && !row->size) {
        row->optional |= !row->wanted;
        remote_want_row(t, row, GUESS_BYTES);
    } else if (may_fetch(t, row->size)) {
        remote_want_row(t, row, HELD_WHOLE);
    }
    return STATUS_INCOMPLETE;
}

bool remote_hint(struct remote *t, struct slice name, struct slice *record,
                 size_t *size)
{
    const struct remote_row *row = t->reads_ahead ? find(t, name, false) : NULL;

    if (!is_hint(row))
        return false;
    *record = slice_of(row->data, row->size);
    *size = row->size;
    return true;
}

bool remote_lacks(struct remote *t, struct slice key)
{
    const struct remote_row *row = find(t, data_key(t, key), false);

    return row && row->state == UNKNOWN && !row->hinted;
}

bool remote_group_of(struct remote *t, struct slice key, unsigned *number)
{
    const struct remote_row *row = find(t, data_key(t, key), false);

    if (!row || row->group == NO_GROUP)
        row = find(t, guard_key(t, key), false);
    *number = row ? row->group : NO_GROUP;
    return *number != NO_GROUP;
}

/* ---- lists ---- */

static struct slice list_name(struct remote *t, struct lock_list list)
{
    buf_clear(&t->name);
    lock_list_encode(&list, &t->name);
    return buf_slice(&t->name);
}

static struct slice prefix_of(const struct remote_row *list)
{
    return lock_list_of(list->name).prefix;
}

static struct slice user_part(struct slice key)
{
    return slice_of(key.data + LAYOUT_DATA_PREFIX_BYTES,
                    key.size - LAYOUT_DATA_PREFIX_BYTES);
}

/* Checks that all slots that may hold keys of this listing were locked. */
static enum status check_list(struct remote *t, const struct remote_row *list)
{
    struct slice prefix = prefix_of(list), record;
    size_t size;
    enum status st;

    if (slot_is_decided(t->keyspace, user_part(prefix))) {
        st = remote_read(t, prefix, 0, &record, &size);
        return st == STATUS_NOT_FOUND ? STATUS_OK : st;
    }
    for (unsigned i = 0; i < t->n_groups; i++)
        if (t->groups[i].lost)
            return STATUS_UNAVAILABLE;
    return list->state == UNKNOWN || list->list.slots == SLOT_COUNT
               ? STATUS_OK
               : STATUS_UNAVAILABLE;
}

static bool is_cut_off(const struct remote_row *list)
{
    return list->list.keys_max && list->list.keys > list->list.keys_max;
}

/* Finds or adds the row of a whole listing. Its name has `keys_max` in place of
 * the group, so that listings with different limits are cached separately. Only
 * the names of the listing's per-group parts are sent. */
static struct remote_row *find_list(struct remote *t, struct slice prefix,
                                    struct slice pattern, uint32_t keys_max)
{
    struct lock_list list = {LOCK_MATCHES, keys_max, prefix, pattern};
    struct remote_row *row = find(t, list_name(t, list), false);

    if (row)
        return row;
    if (pattern.size && pattern.size <= PATTERN_BYTES_MAX &&
        t->patterns < PATTERNS_MAX)
        t->patterns++;
    else
        list.kind = LOCK_LIST;
    return find(t, list_name(t, list), true);
}

/* Returns OK if the listing has been fetched. Otherwise, queues it. */
static enum status need_list(struct remote *t, struct remote_row *list,
                             uint32_t keys_max, uint32_t left)
{
    enum status st = list ? check_list(t, list) : STATUS_INCOMPLETE;

    t->reads++;
    if (list && is_cut_off(list))
        return STATUS_TOO_LARGE;
    if (list && list->state == UNKNOWN && st != STATUS_UNAVAILABLE) {
        note_failure(t);
        list->list.left = left;
        list->list.keys_max = keys_max;
        remote_want_row(t, list, LAYOUT_EXPIRY_BYTES);
        return STATUS_INCOMPLETE;
    }
    return st;
}

static void visit_rows(const struct remote *t, struct slice prefix,
                       scratch_host_record *visit, void *arg)
{
    for (size_t at = 0; at < t->all.size; at += sizeof(struct remote_row *)) {
        const struct remote_row *row = row_at(&t->all, at);
        if (row->state == PRESENT && row->name.size >= prefix.size &&
            !memcmp(row->name.data, prefix.data, prefix.size) &&
            !visit(arg, row->name, slice_of(row->data, row->have)))
            break;
    }
}

enum status remote_walk(struct remote *t, struct slice prefix,
                        struct slice pattern, uint32_t keys_max,
                        scratch_host_record *visit, void *arg)
{
    enum status st = need_list(t, find_list(t, prefix, pattern, keys_max),
                               keys_max, UINT32_MAX);

    if (st == STATUS_OK)
        visit_rows(t, prefix, visit, arg);
    return st;
}

enum status remote_walk_range(struct remote *t, struct slice prefix,
                              struct slice pattern, struct key_range *range,
                              uint32_t keys_max, scratch_host_record *visit,
                              void *arg)
{
    struct lock_list name = {LOCK_RANGE, keys_max, prefix,
                             .number = range->keys};
    struct remote_row *list;
    struct buf from = {0};
    enum status st;

    layout_data_key_append(&from, t->keyspace, range->from);
    name.from = buf_slice(&from);
    if (pattern.size <= PATTERN_BYTES_MAX)
        name.pattern = pattern;
    list = find(t, list_name(t, name), true);
    buf_release(&from);
    st = need_list(t, list, keys_max, 1 + range->keys / LOCK_RANGE_VISITS);
    if (st != STATUS_OK)
        return st;
    buf_append(&range->end, list->data, list->have);
    visit_rows(t, prefix, visit, arg);
    return STATUS_OK;
}

enum status remote_count(struct remote *t, struct slice outside,
                         uint64_t *clock_ms, uint64_t *keys)
{
    struct lock_list name = {LOCK_COUNT, .pattern = outside};
    struct remote_row *list;
    struct buf all = {0};

    name.number = *clock_ms = t->count_ms ? t->count_ms : *clock_ms;
    t->count_ms = *clock_ms;
    layout_data_key_append(&all, t->keyspace, slice_str(""));
    name.prefix = buf_slice(&all);
    list = find(t, list_name(t, name), true);
    buf_release(&all);
    *keys = list ? list->list.count : 0;
    return need_list(t, list, 0, UINT32_MAX);
}

/* Returns true if reading `bytes` ahead fits the budget. */
static bool may_read_ahead(const struct remote *t, size_t bytes, bool late)
{
    const size_t most = t->memory.bytes_max;
    const uint64_t used = t->reread + t->memory.bytes;
    const uint64_t budget =
        (uint64_t)AHEAD_PER_PASS * t->counts.pass + AHEAD_PER_BYTE * used;

    if (t->hints_full || bytes / 2 >= most)
        return false;
    return bytes <= (late ? LATE_FACTOR * budget : budget);
}

void remote_read_ahead(struct remote *t, unsigned groups, bool late)
{
    const struct remote_row *a = t->missed[0], *b = t->missed[1];
    struct remote_row *list;
    size_t n = 0, bytes = (size_t)AHEAD_BYTES << t->reads_ahead;
    struct slice prefix;

    if (!a || t->missed_in != t->counts.pass || !may_read_ahead(t, bytes, late))
        return;
    while (n < MIN_OF(a->name.size, b->name.size) &&
           a->name.data[n] == b->name.data[n])
        n++;
    /* Drop trailing digits from the keys' common prefix, because later
     * sequential IDs will not share them. */
    while (n > LAYOUT_DATA_PREFIX_BYTES && a->name.data[n - 1] >= '0' &&
           a->name.data[n - 1] <= '9')
        n--;
    prefix = slice_of(a->name.data, n);
    if (!slot_is_decided(t->keyspace, user_part(prefix)))
        bytes /= groups;
    t->reads_ahead++;
    list = row_new(
        t, &t->memory,
        list_name(t, (struct lock_list){.kind = LOCK_HINTS, .prefix = prefix}));
    if (list)
        list->list.left = (uint32_t)bytes;
    remote_want_row(t, list, USUAL_BYTES);
    if (a->have > USUAL_BYTES) /* expect more large records */
        remote_want_row(t, list, MIN_OF(2 * a->have, (uint32_t)GUESS_BYTES));
}

/* Queues a group's first part of a listing, or the one that begins at `from`.
 */
static void want_part(struct remote *t, struct remote_row *whole,
                      unsigned number, const struct slice *from, uint32_t left)
{
    struct lock_list list = lock_list_of(whole->name);
    struct remote_row *part;

    list.group = t->groups[number].id;
    list.from = from ? *from : list.from;
    part = row_new(t, &t->memory, list_name(t, list));
    if (!part)
        return;
    part->group = (uint16_t)number;
    part->is_first_part = !from;
    part->list.whole = whole;
    part->list.left = left;
    remote_want_row(t, part, whole->want);
}

void remote_list_at(struct remote *t, struct remote_row *list, unsigned number)
{
    list->state = ABSENT;
    want_part(t, list, number, NULL, list->list.left);
}

/* ---- fetching ---- */

void remote_want(struct remote *t, struct slice key, bool only_head)
{
    struct remote_row *row = find(t, data_key(t, key), true);

    if (row && row->state == UNKNOWN)
        remote_want_row(t, row, only_head ? LAYOUT_HEADS_BYTES : USUAL_BYTES);
}

void remote_want_guard(struct remote *t, struct slice key)
{
    struct remote_row *row = find(t, guard_key(t, key), true);

    if (row && row->state == UNKNOWN)
        remote_want_row(t, row, USUAL_BYTES);
}

bool remote_next(struct remote *t, struct remote_wanted *out)
{
    struct remote_row *row;
    struct slice key;

    if (t->taken == t->wanted.size) {
        t->taken = t->wanted.size = 0;
        return false;
    }
    row = row_at(&t->wanted, t->taken);
    t->taken += sizeof(struct remote_row *);
    *out = (struct remote_wanted){row, REMOTE_OF_GROUP, 0, row->group,
                                  row->name.data[0] == LOCK_HINTS};
    if (row->group != NO_GROUP)
        return true;
    if (lock_item_key(&(struct lock_item){0, row->name}, &key)) {
        out->whom = REMOTE_OF_SLOT;
    } else {
        key = user_part(prefix_of(row));
        out->whom = slot_is_decided(t->keyspace, key) ? REMOTE_LIST_SLOT
                                                      : REMOTE_OF_ALL;
    }
    out->slot = slot_in(t->keyspace, key);
    return true;
}

void remote_decline(struct remote_row *row)
{
    row->state = ELSEWHERE;
    row->wanted = row->optional = false;
}

struct lock_item remote_ask(struct remote_row *row, unsigned number)
{
    row->group = (uint16_t)number;
    return (struct lock_item){row->want, row->name};
}

/* Registers the key's tree, whose pages are in the same group as the key. */
static bool note_tree(struct remote *t, struct remote_row *row)
{
    struct layout_collection head;
    struct remote_row *tree;
    struct layout_value v;

    if (layout_value_parse(slice_of(row->data, row->have), &v) != STATUS_OK)
        return false;
    if (!v.type || row->have < row->size)
        return true;
    if (layout_collection_parse(v.flags, v.bytes, &head) != STATUS_OK)
        return false;
    tree = head.tree ? tree_row(t, head.tree, true) : NULL;
    if (tree && row->peeked && tree->tree.key && tree->tree.key != row) {
        t->torn = true; /* the key was renamed between two reads */
    } else if (tree) {
        tree->is_tree = true;
        tree->tree.key = row;
        tree->group = row->group;
        tree->tree.pages = head.pages;
        tree->tree.ahead_after =
            v.flags & LAYOUT_LONG_MEMBERS ? LONG_TREE_PASSES : TREE_PASSES;
        tree->tree.element_bytes =
            v.type == LAYOUT_TYPE_PAGED
                ? STRING_PAGE_BYTES
                : (uint32_t)(head.bytes / MAX_OF(head.count, 1));
    }
    return true;
}

static bool keep(struct remote *t, struct remote_row *row,
                 const struct lock_record *record)
{
    uint8_t *copy;

    if (record->state != LOCK_PRESENT) {
        row->state = record->state == LOCK_ABSENT ? ABSENT : ELSEWHERE;
        return true;
    }
    if (row->state == PRESENT && row->have >= record->bytes.size)
        return true;
    copy = allocate(t, &t->memory, record->bytes.size);
    if (!copy)
        return true;
    if (record->bytes.size)
        memcpy(copy, record->bytes.data, record->bytes.size);
    if (row->state != PRESENT && row->group != NO_GROUP) {
        row->locked_ms = t->groups[row->group].grant.clock_ms;
        row->locked_us = t->groups[row->group].grant.time_us;
    }
    row->state = PRESENT;
    row->data = copy;
    row->have = (uint32_t)record->bytes.size;
    row->size = record->size;
    return row->name.data[0] != LAYOUT_DATA || note_tree(t, row);
}

/* Caches a record that was read ahead without a lock, unless it is truncated or
 * has pages, which would need the key's lock. */
static void keep_hint(struct remote *t, struct slice key,
                      const struct lock_record *record)
{
    struct layout_collection head;
    struct remote_row *row;
    struct layout_value v;
    uint8_t *copy;

    if (record->bytes.size != record->size ||
        layout_value_parse(record->bytes, &v) != STATUS_OK ||
        (v.type &&
         (layout_collection_parse(v.flags, v.bytes, &head) || head.tree)))
        return;
    row = find_in(t, key, &t->hints);
    copy = row && row->state == UNKNOWN && !row->hinted
               ? allocate(t, &t->hints, record->size)
               : NULL;
    if (!copy)
        return;
    row->data = memcpy(copy, record->bytes.data, record->size);
    row->size = record->size;
    row->hinted = true;
}

/* Ends a range at the lowest key at which a group has stopped. */
static void end_range(struct remote *t, struct remote_row *range,
                      struct slice key)
{
    uint8_t *copy;

    if (range->have &&
        slice_compare(key, slice_of(range->data, range->have)) >= 0)
        return;
    copy = allocate(t, &t->memory, key.size);
    if (!copy)
        return;
    range->data = memcpy(copy, key.data, key.size);
    range->have = (uint32_t)key.size;
}

static bool fill_count(struct remote *t, struct remote_row *part,
                       struct slice bytes)
{
    struct reader r = reader_of(bytes);
    const bool more = reader_u8(&r);
    struct slice next;

    part->list.whole->list.count += reader_u64(&r);
    next = reader_bytes(&r, reader_left(&r));
    if (more && !t->full)
        want_part(t, part->list.whole, part->group, &next, UINT32_MAX);
    return !r.failed;
}

static bool fill_list(struct remote *t, struct remote_row *part,
                      struct slice bytes)
{
    struct remote_row *whole = part->list.whole, *row;
    const bool is_range = part->name.data[0] == LOCK_RANGE;
    struct reader r = reader_of(bytes);
    uint32_t left = part->list.left;
    const uint32_t cost = MAX_OF((uint32_t)bytes.size, part->want);
    bool more = reader_u8(&r);
    struct slice key = {0};
    struct lock_record record;

    if (part->is_first_part)
        whole->list.slots += t->groups[part->group].grant.slots;
    if (part->name.data[0] == LOCK_COUNT)
        return fill_count(t, part, bytes);
    while (reader_left(&r) && !t->full) {
        key = reader_bytes(&r, reader_u32(&r));
        if (!lock_record_read(&r, &record) ||
            key.size <= LAYOUT_DATA_PREFIX_BYTES || key.data[0] != LAYOUT_DATA)
            return false;
        if (record.state == LOCK_PRESENT && part->name.data[0] == LOCK_HINTS) {
            keep_hint(t, key, &record);
            continue;
        }
        row = record.state == LOCK_PRESENT ? find(t, key, true) : NULL;
        if (!row)
            continue;
        whole->list.keys++;
        row->group = part->group;
        if (!keep(t, row, &record))
            return false;
    }
    if (left != UINT32_MAX) /* charge the read-ahead budget */
        left -= MIN_OF(left, is_range ? 1 : cost);
    if (t->hints_full && part->name.data[0] == LOCK_HINTS)
        left = 0;
    if (more && left && key.size && !is_cut_off(whole))
        want_part(t, whole, part->group, &key, left);
    else if (more && key.size && is_range)
        end_range(t, whole, user_part(key));
    return !r.failed;
}

/* Returns true if a key changed between two reads. A prefix suffices, because
 * every change, even of its pages, alters the version in the header. */
static bool differs(const struct remote_row *row,
                    const struct lock_record *record)
{
    size_t common = MIN_OF((size_t)row->have, record->bytes.size);

    return record->state != LOCK_PRESENT || record->size != row->size ||
           !slice_equal(slice_of(row->data, common),
                        slice_of(record->bytes.data, common));
}

/* Returns true if `row` is a page whose key no longer owns the tree, as can
 * happen after an unlocked read. No lock then protects the page. */
static bool is_stray_page(struct remote *t, const struct remote_row *row)
{
    const struct remote_row *tree =
        layout_is_page_key(row->name) ? remote_tree_of(t, row->name) : NULL;

    return tree && (!tree->tree.key || tree->group != row->group) &&
           !PLANTED(PEEK_PAGE_UNLOCKED);
}

bool remote_fill(struct remote *t, struct remote_row *row,
                 const struct lock_record *record)
{
    bool optional = row->optional && row->state == UNKNOWN && !row->hinted;

    row->wanted = row->optional = false;
    t->torn |= row->peeked && row->state == PRESENT && differs(row, record);
    if (t->torn || is_stray_page(t, row))
        return true;
    if (optional && record->state == LOCK_PRESENT &&
        (record->bytes.size < record->size || !may_fetch(t, record->size))) {
        row->size = record->size; /* drop the data, but remember its size */
        return true;
    }
    return lock_name_is_list(row->name) ? fill_list(t, row, record->bytes)
                                        : keep(t, row, record);
}
