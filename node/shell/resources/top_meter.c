/* top_meter.c - see top_meter.h.
 *
 * Each kind of subject has a set-associative table. A new subject replaces the
 * least busy one of its set, and starts from zero: unlike in Space-Saving, a
 * stream of distinct keys then cannot make one of them look hot. */
#include "node/shell/resources/top_meter.h"

#include <stdlib.h>

#include "proto/auth/access.h"
#include "proto/auth/over_limit.h"
#include "proto/base/crc.h"
#include "proto/base/rng.h"
#include "proto/codec/top.h"
#include "proto/slot.h"

#define ALWAYS (UINT64_C(1) << 32)

enum {
    SET_BITS = 6,
    WAYS = 8,
    ENTRIES = WAYS << SET_BITS,
    PERIOD_MS = 5000,  /* the window is this period and the previous one */
    WINDOW_MIN_MS = 1000,
    ROUND_TICKS = 5,
    BUDGET = 100,      /* samples in a round after which a probability halves */
    KEYS_SAMPLED = 8,  /* of a message with more keys, by count and by bytes */
    KEYS_PER_COST = 64, /* listing so many keys costs as much as a sample */
    KEYS_KEPT_BYTES = 4096,
};

struct counts {
    float requests, bytes_in, bytes_out, delayed, delay_ms;
};

struct entry {
    uint64_t id; /* keyspace or group << 32 | the name's checksum */
    struct counts window, period;
};

/* The part of an entry that a lookup does not read. */
struct label {
    uint32_t size;
    uint16_t slot;
    uint8_t user_size;
    float user_lead; /* of a Boyer-Moore majority vote among a key's users */
    uint8_t name[TOP_NAME_BYTES], user[ACCESS_NAME_MAX];
};

struct sampled_key {
    struct slice key;
    size_t weight;
};

struct top_tables {
    struct rng rng;
    instant window_began, period_began;
    unsigned request_cost, byte_cost; /* spent in this round */
    unsigned ticks;
    struct buf keys; /* struct sampled_key, of the current sample */
    size_t weights;
    struct entry total, entries[TOP_KINDS][ENTRIES];
    struct label labels[TOP_USER + 1][ENTRIES];
};

void top_meter_init(struct top_meter *m, uint32_t seed, instant now)
{
    *m = (struct top_meter){.random = seed, .per_request = ALWAYS,
                            .per_byte = ALWAYS,
                            .tables = xcalloc(1, sizeof *m->tables)};
    rng_init(&m->tables->rng, seed);
    m->tables->window_began = m->tables->period_began = now;
}

void top_meter_release(struct top_meter *m)
{
    if (m->tables)
        buf_release(&m->tables->keys);
    free(m->tables);
    *m = (struct top_meter){0};
}

/* ---- time and probabilities ---- */

static void begin_period(struct entry *e, bool forget)
{
    e->window = forget ? (struct counts){0} : e->period;
    e->period = (struct counts){0};
}

static void advance(struct top_tables *t, instant now)
{
    uint64_t ms = instant_since(now, t->period_began).ms;
    bool paused = ms >= UINT64_C(2) * PERIOD_MS;

    if (ms < PERIOD_MS)
        return;
    begin_period(&t->total, paused);
    for (unsigned kind = 0; kind < TOP_KINDS; kind++)
        for (unsigned i = 0; i < ENTRIES; i++)
            begin_period(&t->entries[kind][i], paused);
    t->window_began = paused ? now : t->period_began;
    t->period_began = now;
}

static void spend(uint64_t *probability, unsigned *spent, unsigned cost)
{
    if (*spent % BUDGET + cost >= BUDGET && *probability > 1)
        *probability /= 2;
    *spent += cost;
}

static void recover(uint64_t *probability, unsigned *spent)
{
    unsigned factor = *spent < BUDGET / 2 ? BUDGET / (*spent + 1) : 1;

    *probability = MIN_OF(*probability * factor, ALWAYS);
    *spent = 0;
}

void top_meter_tick(struct top_meter *m, instant now)
{
    if (++m->tables->ticks % ROUND_TICKS)
        return;
    recover(&m->per_request, &m->tables->request_cost);
    recover(&m->per_byte, &m->tables->byte_cost);
    advance(m->tables, now);
}

/* ---- the tables ---- */

static float bytes_of(struct counts c)
{
    return c.bytes_in + c.bytes_out;
}

/* Returns the share of all requests plus the share of all bytes. */
static float share_of(const struct top_tables *t, struct counts c)
{
    return c.requests / (t->total.window.requests + 1) +
           bytes_of(c) / (bytes_of(t->total.window) + 1);
}

static struct counts sum(struct counts a, struct counts b)
{
    return (struct counts){a.requests + b.requests, a.bytes_in + b.bytes_in,
                           a.bytes_out + b.bytes_out, a.delayed + b.delayed,
                           a.delay_ms + b.delay_ms};
}

static void count_in(struct entry *e, struct counts c)
{
    e->window = sum(e->window, c);
    e->period = sum(e->period, c);
}

static struct entry *entry_for(struct top_tables *t, enum top_kind kind,
                               uint64_t id)
{
    uint64_t set = id * UINT64_C(0x9e3779b97f4a7c15) >> (64 - SET_BITS);
    struct entry *first = &t->entries[kind][set * WAYS], *least = first;

    for (struct entry *e = first; e < first + WAYS; e++)
        if (e->id == id)
            return e;
    for (struct entry *e = first + 1; e < first + WAYS; e++)
        if (share_of(t, e->window) < share_of(t, least->window))
            least = e;
    *least = (struct entry){.id = id};
    return least;
}

static struct label *count_named(struct top_tables *t, enum top_kind kind,
                                 uint64_t keyspace, struct slice name,
                                 struct counts c)
{
    struct entry *e =
        entry_for(t, kind, keyspace << 32 | crc32c(0, name.data, name.size));
    struct label *label = &t->labels[kind][e - t->entries[kind]];

    /* The vote restarts in each period, so that it follows a change of user. */
    if (share_of(t, e->period) <= 0) {
        label->user_lead = 0;
        label->size = (uint32_t)name.size;
        memcpy(label->name, name.data, MIN_OF(name.size, sizeof label->name));
    }
    count_in(e, c);
    return label;
}

static void vote(struct label *key, struct slice user, float weight)
{
    bool leads = slice_equal(user, slice_of(key->user, key->user_size));

    key->user_lead += leads ? weight : -weight;
    if (key->user_lead >= 0)
        return;
    key->user_lead = -key->user_lead;
    key->user_size = (uint8_t)MIN_OF(user.size, sizeof key->user);
    memcpy(key->user, user.data, key->user_size);
}

/* ---- samples ---- */

void top_meter_key(struct top_meter *m, struct slice key, size_t weight)
{
    struct top_tables *t = m->tables;
    struct sampled_key *v = (void *)t->keys.data;
    size_t n = t->keys.size / sizeof *v;

    if (!key.size || key.size > KEY_BYTES_MAX || !weight)
        return;
    t->weights += weight;
    if (n && slice_equal(v[n - 1].key, key))
        v[n - 1].weight += weight;
    else
        buf_append(&t->keys, &(struct sampled_key){key, weight}, sizeof *v);
}

bool top_meter_visit(void *meter, struct slice key)
{
    top_meter_key(meter, key, 1);
    return true;
}

/* Counts a sample's keys and their groups; of many keys, a random few. Returns
 * the additional cost, in samples. */
static unsigned count_keys(struct top_tables *t, const struct cluster_map *map,
                           uint32_t keyspace, struct slice user,
                           struct counts all)
{
    const struct sampled_key *v = (const void *)t->keys.data;
    size_t n = t->keys.size / sizeof *v;
    unsigned counted = 0;

    for (size_t i = 0; i < n; i++) {
        float part = (float)v[i].weight / (float)t->weights;
        float p = MIN_OF(KEYS_SAMPLED * (part + 1 / (float)n), 1.0f);
        struct label *label;
        struct counts c;
        if (p < 1 && (float)rng_below(&t->rng, ALWAYS) >= p * (float)ALWAYS)
            continue;
        c = (struct counts){all.requests / p, all.bytes_in * part / p,
                            all.bytes_out * part / p};
        label = count_named(t, TOP_KEY, keyspace, v[i].key, c);
        label->slot = slot_in(keyspace, v[i].key);
        vote(label, user, bytes_of(c));
        count_in(
            entry_for(t, TOP_GROUP, (uint64_t)map->owner[label->slot] << 32),
            c);
        counted++;
    }
    return counted / 4 + (unsigned)(n / KEYS_PER_COST);
}

void top_meter_record(struct top_meter *m, const struct cluster_map *map,
                      struct slice user, const struct slice *keyspace)
{
    struct top_tables *t = m->tables;
    const struct map_keyspace *k =
        map && keyspace ? map_keyspace_named(map, *keyspace) : NULL;
    uint64_t base = m->message == TOP_REQUEST ? m->per_request : 0;
    float scale =
        (float)ALWAYS / (float)MIN_OF(base + m->bytes * m->per_byte, ALWAYS);
    float bytes = scale * (float)m->bytes;
    struct counts c = m->message == TOP_REQUEST
                          ? (struct counts){scale, bytes, 0}
                          : (struct counts){0, 0, bytes};
    unsigned cost = 1;

    count_in(&t->total, c);
    count_named(t, TOP_USER, 0, user, c);
    if (k) {
        count_in(entry_for(t, TOP_KEYSPACE, (uint64_t)k->id << 32), c);
        cost += count_keys(t, map, k->id, user, c);
    }
    if (m->random < base)
        spend(&m->per_request, &t->request_cost, cost);
    else
        spend(&m->per_byte, &t->byte_cost, cost);
    if (t->keys.cap > KEYS_KEPT_BYTES)
        buf_release(&t->keys);
    buf_clear(&t->keys);
    t->weights = 0;
}

void top_meter_delay(struct top_meter *m, struct slice user, uint64_t us)
{
    const struct counts c = {.delayed = 1, .delay_ms = (float)us / 1000};

    if (m->tables)
        count_named(m->tables, TOP_USER, 0, user, c);
}

/* ---- the report ---- */

/* Names the subject of entry `i`. Returns false if its keyspace was dropped. */
static bool describe(const struct top_tables *t, const struct cluster_map *map,
                     unsigned i, struct top_row *r)
{
    uint64_t id = t->entries[r->kind][i].id;
    const struct map_keyspace *k;

    if (r->kind == TOP_GROUP) {
        r->group = id >> 32;
        return true;
    }
    if (r->kind != TOP_KEYSPACE) {
        const struct label *l = &t->labels[r->kind][i];
        r->name = slice_of(l->name, MIN_OF((size_t)l->size, sizeof l->name));
        if (r->kind == TOP_USER)
            return true;
        r->user = slice_of(l->user, l->user_size);
        r->size = l->size;
        r->checksum = (uint32_t)id;
        r->slot = l->slot;
        r->group = map->owner[l->slot];
    }
    k = map_keyspace_find(map, (uint32_t)(id >> 32));
    if (!k || k->state != KEYSPACE_ACTIVE)
        return false;
    r->keyspace_id = k->id;
    r->keyspace = slice_str(k->name);
    return true;
}

void top_meter_report(struct top_meter *m, const struct cluster_map *map,
                      instant now, struct buf *out)
{
    struct top_tables *t = m->tables;
    struct top_report report = {0};
    double rate;

    advance(t, now);
    rate = 1e6 / (double)MAX_OF(instant_since(now, t->window_began).ms,
                                (uint64_t)WINDOW_MIN_MS);
    for (unsigned kind = 0; kind < TOP_KINDS; kind++)
        for (unsigned i = 0; i < ENTRIES; i++) {
            struct counts c = t->entries[kind][i].window;
            struct top_row r = {.kind = kind,
                                .requests = (uint64_t)(rate * c.requests),
                                .bytes_in = (uint64_t)(rate * c.bytes_in),
                                .bytes_out = (uint64_t)(rate * c.bytes_out),
                                .delayed = (uint64_t)(rate * c.delayed),
                                .delay_ms = (uint64_t)(rate * c.delay_ms)};
            if ((r.requests || r.bytes_out || r.delayed) &&
                describe(t, map, i, &r))
                top_add(&report, &r);
        }
    top_trim(&report);
    top_encode(&report, out);
    top_release(&report);
}
