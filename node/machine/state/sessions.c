/* sessions.c - see sessions.h. */
#include "node/machine/state/sessions.h"

#include <assert.h>
#include <stdlib.h>

#include "node/machine/pause.h"
#include "node/machine/state/sessions_impl.h"
#include "node/store/layout.h"
#include "proto/base/memory.h"
#include "proto/base/planted.h"
#include "proto/old_levels.h"

void sessions_init(struct sessions *s, uint64_t seed)
{
    *s = (struct sessions){
        .seed = seed,
        .clients_max = SESSION_CLIENTS_MAX,
        .bytes_max = SESSION_TABLE_BYTES_MAX,
        .client_bytes_max = SESSION_CLIENT_BYTES_MAX,
    };
}

static void records_free(struct session_record *r)
{
    while (r) {
        struct session_record *next = r->next;
        buf_release(&r->bytes);
        free(r);
        r = next;
    }
}

void sessions_clear(struct sessions *s)
{
    for (uint32_t i = 0; i < s->n_clients; i++)
        records_free(s->clients[s->by_time[i]].head);
    free(s->clients);
    free(s->by_id);
    free(s->rows);
    free(s->by_time);
    free(s->touched);
    *s = (struct sessions){
        .seed = s->seed,
        .clients_max = s->clients_max,
        .bytes_max = s->bytes_max,
        .client_bytes_max = s->client_bytes_max,
    };
}

void sessions_release(struct sessions *s)
{
    sessions_clear(s);
}

/* ---- records ---- */

static void key_write(uint8_t *at, const struct session_client *c,
                      const struct session_record *r)
{
    at[0] = LAYOUT_SESSION;
    memcpy(at + 1, c->id, 16);
    put_be64(at + 17, r->index);
    at[25] = (uint8_t)(r->part >> 8);
    at[26] = (uint8_t)r->part;
}

static int64_t record_cost(const struct session_record *r)
{
    /* One reply under a raised value limit must not fill the table. */
    return (int64_t)MIN_OF(r->bytes.size, (size_t)LAYOUT_VALUE_BYTES_MAX) +
           RECORD_OVERHEAD;
}

static void charge(struct sessions *s, struct session_client *c,
                   const struct session_record *r, int64_t bytes)
{
    if (r->inherited) {
        s->inherited_bytes += (size_t)bytes;
        return;
    }
    c->bytes += (size_t)bytes;
    session_count(s, c, bytes);
}

static void set_inherited(struct sessions *s, struct session_client *c,
                          bool inherited)
{
    const int64_t bytes = inherited ? CLIENT_OVERHEAD : -CLIENT_OVERHEAD;

    if (c->inherited == inherited)
        return;
    c->inherited = inherited;
    s->inherited_bytes += (size_t)bytes;
    session_count(s, c, -bytes);
}

void session_inherit(struct sessions *s, struct session_client *c)
{
    struct session_record *r = c->tail;

    charge(s, c, r, -record_cost(r));
    r->inherited = true;
    charge(s, c, r, record_cost(r));
    set_inherited(s, c, true);
}

struct session_record *session_record_append(struct sessions *s,
                                             struct session_client *c)
{
    struct session_record *r = xcalloc(1, sizeof *r);

    s->result_client = SESSION_NOBODY;
    if (c->tail)
        c->tail->next = r;
    else
        c->head = r;
    c->tail = r;
    buf_reserve(&r->bytes, RECORD_USUAL);
    memset(buf_grow(&r->bytes, RECORD_HEADER), 0, RECORD_HEADER);
    charge(s, c, r, record_cost(r));
    set_inherited(s, c, false);
    return r;
}

static void unindex_record(struct sessions *s, uint32_t client,
                           struct session_record *r)
{
    struct reader in = reader_of(buf_slice(&r->bytes));

    reader_bytes(&in, RECORD_HEADER);
    for (unsigned i = 0; i < r->indexed; i++) {
        session_row_remove(s, client, reader_u64(&in));
        reader_u64(&in);
        reader_bytes(&in, reader_u32(&in));
    }
    r->indexed = 0;
    r->indexed_bytes = 0;
}

static void record_delete(const struct session_client *c,
                          const struct session_record *r, struct write_set *set)
{
    uint8_t key[SESSION_KEY_BYTES];

    key_write(key, c, r);
    write_set_delete_once(set, slice_of(key, sizeof key));
}

/* Forget the client's oldest record. */
static void head_drop(struct sessions *s, uint32_t client,
                      struct write_set *set)
{
    struct session_client *c = &s->clients[client];
    struct session_record *r = c->head;

    unindex_record(s, client, r);
    record_delete(c, r, set);
    charge(s, c, r, -record_cost(r));
    c->head = r->next;
    if (c->unindexed == r)
        c->unindexed = r->next;
    if (!c->head) {
        c->tail = NULL;
        set_inherited(s, c, false);
    }
    buf_release(&r->bytes);
    free(r);
}

/* ---- looking up ---- */

static void index_record(struct sessions *s, uint32_t client,
                         struct session_record *r)
{
    for (; r->indexed < r->n; r->indexed++) {
        uint32_t at = RECORD_HEADER + r->indexed_bytes;
        const uint8_t *result = r->bytes.data + at;
        session_row_add(s,
                        &(struct session_row){get_u64(result), client, at, r});
        r->indexed_bytes += RESULT_HEADER + get_u32(result + 16);
    }
}

const struct session_row *session_result(struct sessions *s, uint32_t client,
                                         uint64_t sequence)
{
    struct session_client *c = &s->clients[client];

    if (sequence > c->sequence_max)
        return NULL;
    for (; c->unindexed; c->unindexed = c->unindexed->next)
        index_record(s, client, c->unindexed);
    return session_row(s, client, sequence);
}

void session_touch(struct sessions *s, uint32_t client, uint64_t acknowledged)
{
    struct session_client *c = &s->clients[client];

    if (!c->touched) {
        c->touched = true;
        c->told = 0;
        if (s->n_touched == s->cap_touched) {
            s->cap_touched = s->cap_touched ? s->cap_touched * 2 : 16;
            s->touched =
                xrealloc(s->touched, s->cap_touched * sizeof *s->touched);
        }
        s->touched[s->n_touched++] = client;
    }
    c->told = MAX_OF(c->told, acknowledged);
}

bool sessions_share_is_full(const struct sessions *s, const struct session *q,
                            unsigned level)
{
    const size_t pool = s->bytes_max / 2;
    const size_t own = s->user_bytes[session_user_bucket(q->client)];

    if (!session_is_keyed(q->client))
        return false;
    if (level < LEVEL_OF_KEYED_SHARES)
        return s->keyed_bytes >= pool || own >= pool / 2;
    /* The reserves add up to half the pool. They still need a common limit,
     * because each user's last reply may exceed its share. */
    if (own < pool / 2 / SESSION_USER_BUCKETS)
        return s->keyed_bytes >= s->bytes_max;
    return s->keyed_bytes + own >= pool;
}

static bool full(const struct sessions *s, const struct session *q,
                 uint32_t client, unsigned level)
{
    if (session_is_keyed(q->client))
        return sessions_share_is_full(s, q, level);
    if (s->bytes - s->keyed_bytes >= s->bytes_max)
        return true;
    if (client == SESSION_NOBODY)
        return !s->wide && s->n_clients - s->keyed_clients >= s->clients_max;
    return s->clients[client].bytes >= s->client_bytes_max;
}

void sessions_expect(const struct sessions *s)
{
    const struct session_client *c = s->last ? &s->clients[s->last - 1] : NULL;

    if (!c)
        return;
    memory_prefetch(s->touched, 1);
    memory_prefetch(s->by_time, 1);
    MEMORY_PREFETCH_MEMBERS(c, id, touched);
    memory_prefetch(c->tail, sizeof *c->tail);
    memory_prefetch(c->head, sizeof *c->head);
}

static struct slice reply_of(struct sessions *s, uint32_t client,
                             uint64_t sequence)
{
    const struct session_row *row = session_result(s, client, sequence);
    const uint8_t *at = row ? row->record->bytes.data + row->offset : NULL;

    return at ? slice_of(at + RESULT_HEADER, get_u32(at + 16)) : slice_str("");
}

struct slice sessions_recall(struct sessions *s, const struct session *q)
{
    uint32_t client = session_find(s, q->client);

    return client == SESSION_NOBODY ? slice_str("")
                                    : reply_of(s, client, q->sequence);
}

/* The write before `q` is usually the latest, whose result needs no index. */
static struct slice reply_before(struct sessions *s, uint32_t client,
                                 const struct session *q)
{
    const struct session_client *c = &s->clients[client];

    if (c->open && s->result_client == client) {
        const uint8_t *at = c->tail->bytes.data + s->result_at;
        if (get_u64(at) == q->after)
            return slice_of(at + RESULT_HEADER, get_u32(at + 16));
    }
    return reply_of(s, client, q->after);
}

bool sessions_is_in_order(struct sessions *s, const struct session *q)
{
    struct operation_reply before;
    uint32_t client;

    if (!q->after || PLANTED(AFTER_IGNORED))
        return true;
    client = session_find(s, q->client);
    if (client == SESSION_NOBODY)
        return false;
    return q->after < s->clients[client].acknowledged ||
           (operation_reply_decode(reply_before(s, client, q), &before) ==
                STATUS_OK &&
            session_may_continue(before.status));
}

enum status sessions_look(struct sessions *s, const struct session *q,
                          uint64_t clock, unsigned level, struct slice *reply)
{
    uint32_t client;

    if (clock > q->not_after && !PLANTED(LATE_IS_EXECUTED))
        return STATUS_EXPIRED;
    if (q->not_after > clock + SESSION_AHEAD_MAX_MS)
        return STATUS_INVALID;
    client = session_find(s, q->client);
    if (client != SESSION_NOBODY) {
        session_touch(s, client, q->acknowledged);
        *reply = reply_of(s, client, q->sequence);
        if (reply->size)
            return STATUS_EXISTS;
        if (q->sequence < s->clients[client].acknowledged)
            return STATUS_STALE_REQUEST;
    }
    return full(s, q, client, level) ? STATUS_BUSY : STATUS_OK;
}

struct buf *sessions_remember(struct sessions *s, const struct session *q)
{
    uint32_t client = session_find(s, q->client);
    struct session_client *c;
    struct session_record *r;

    if (client == SESSION_NOBODY)
        client = session_add(s, q->client);
    session_touch(s, client, q->acknowledged);
    c = &s->clients[client];
    r = c->open ? c->tail : NULL;
    if (!r || r->bytes.size >= RECORD_FULL) {
        uint16_t part = r ? (uint16_t)(r->part + 1) : 0;
        r = session_record_append(s, c);
        r->part = part;
        if (!c->open)
            c->open = r;
    }
    charge(s, c, r, -record_cost(r)); /* counted again when it is whole */
    s->result_at = r->bytes.size;
    s->result_client = client;
    buf_u64(&r->bytes, q->sequence);
    buf_u64(&r->bytes, q->not_after);
    buf_u32(&r->bytes, 0);
    return &r->bytes;
}

void sessions_remembered(struct sessions *s, const struct session *q)
{
    uint32_t client = session_find(s, q->client);
    struct session_client *c = &s->clients[client];
    struct session_record *r = c->tail;
    size_t at = s->result_at;

    put_u32(r->bytes.data + at + 16,
            (uint32_t)(r->bytes.size - at - RESULT_HEADER));
    assert(r->n < UINT16_MAX);
    r->n++;
    if (!c->unindexed)
        c->unindexed = r;
    c->sequence_max = MAX_OF(c->sequence_max, q->sequence);
    r->sequence_max = MAX_OF(r->sequence_max, q->sequence);
    r->not_after = MAX_OF(r->not_after, q->not_after);
    charge(s, c, r, record_cost(r));
}

/* ---- replacing a result ---- */

/* Makes a stored record the last of the current entry. It needs a new key,
 * because write_set_delete_once() allows only one put of each. */
static void reopen(struct session_client *c, struct session_record *r,
                   struct write_set *set)
{
    struct session_record **link = &c->head;

    record_delete(c, r, set);
    r->index = 0;
    r->part = c->open ? (uint16_t)(c->tail->part + 1) : 0;
    if (!c->open)
        c->open = r;
    if (r == c->tail)
        return;
    while (*link != r)
        link = &(*link)->next;
    *link = r->next;
    r->next = NULL;
    c->tail->next = r;
    c->tail = r;
}

void session_result_remove(struct sessions *s, struct session_row row,
                           struct write_set *set)
{
    struct session_client *c = &s->clients[row.client];
    struct session_record *r = row.record;
    uint8_t *at = r->bytes.data + row.offset;
    const size_t size = RESULT_HEADER + get_u32(at + 16);

    s->result_client = SESSION_NOBODY;
    if (r->index)
        reopen(c, r, set);
    unindex_record(s, row.client, r);
    charge(s, c, r, -record_cost(r));
    r->bytes.size -= size;
    charge(s, c, r, record_cost(r));
    memmove(at, at + size, r->bytes.size - row.offset);
    r->n--;
    index_record(s, row.client, r);
    /* A replica that loads the record must arrive at the same maximums. */
    r->sequence_max = r->not_after = 0;
    at = r->bytes.data + RECORD_HEADER;
    for (unsigned i = 0; i < r->n; i++) {
        r->sequence_max = MAX_OF(r->sequence_max, get_u64(at));
        r->not_after = MAX_OF(r->not_after, get_u64(at + 8));
        at += RESULT_HEADER + get_u32(at + 16);
    }
}

/* ---- the end of an entry ---- */

/* May the oldest record go? Not the newest: it holds what was acknowledged. */
static bool droppable(const struct session_client *c, uint64_t clock,
                      const struct session_record *newest)
{
    const struct session_record *r = c->head;

    return r != newest && (!r->n || r->sequence_max < c->acknowledged ||
                           session_is_over(r->not_after, clock));
}

/* The bytes were grown by doubling, and may stay for minutes. */
static void trim(struct buf *b)
{
    if (b->cap - b->size > b->size / 4 + 64) {
        b->data = xrealloc(b->data, b->size);
        b->cap = b->size;
    }
}

static void record_put(struct session_record *r,
                       const struct session_client *c, uint64_t index,
                       struct write_set *set)
{
    uint8_t key[SESSION_KEY_BYTES], *at = r->bytes.data;

    r->index = index;
    at[0] = RECORD_FORMAT;
    at[1] = r->inherited;
    put_u16(at + 2, r->n);
    put_u64(at + 8, c->acknowledged);
    put_u64(at + 16, c->not_after_max);
    key_write(key, c, r);
    if (r->bytes.size > RECORD_FULL) { /* so that the store need not copy it */
        struct blob *copy = pause_blob_copy(buf_slice(&r->bytes));
        write_set_put_far(set, slice_of(key, sizeof key), blob_slice(copy),
                          copy);
        blob_unref(copy);
    } else {
        write_set_put(set, slice_of(key, sizeof key), buf_slice(&r->bytes));
    }
    trim(&r->bytes);
}

static void client_end(struct sessions *s, uint32_t client, uint64_t index,
                       uint64_t clock, struct write_set *set)
{
    struct session_client *c = &s->clients[client];
    struct session_record *first;

    c->touched = false;
    /* Also a client that is refused says what it has: else a full table could
     * not become less full. */
    if (!c->open && c->told > c->acknowledged)
        c->open = session_record_append(s, c);
    first = c->open;
    if (!first)
        return;
    c->open = NULL;
    c->acknowledged = MAX_OF(c->acknowledged, c->told);
    for (struct session_record *r = first; r; r = r->next)
        c->not_after_max = MAX_OF(c->not_after_max, r->not_after);
    session_later(s, client);
    for (struct session_record *r = first; r; r = r->next)
        record_put(r, c, index, set);
    for (unsigned i = 0;
         i < DROP_PER_ENTRY && droppable(c, clock, first); i++)
        head_drop(s, client, set);
}

void sessions_entry_end(struct sessions *s, uint64_t index, uint64_t clock,
                        struct write_set *set)
{
    const uint32_t drops = DROP_BY_TIME + s->extra_drops;

    for (uint32_t i = 0; i < s->n_touched; i++)
        client_end(s, s->touched[i], index, clock, set);
    s->n_touched = s->extra_drops = 0;
    for (unsigned i = 0; i < drops; i++) {
        uint32_t client = session_first(s);
        if (client == SESSION_NOBODY ||
            !session_is_over(s->clients[client].not_after_max, clock))
            break;
        head_drop(s, client, set);
        if (!s->clients[client].head)
            session_remove(s, client);
    }
}

/* ---- clients that leave ---- */

void sessions_leave(struct sessions *s, const uint8_t *id,
                    struct write_set *set)
{
    uint32_t client = session_find(s, id);

    if (client == SESSION_NOBODY || s->clients[client].touched ||
        s->clients[client].keyed)
        return;
    while (s->clients[client].head)
        head_drop(s, client, set);
    session_remove(s, client);
}

static const uint8_t wide_key[SESSION_KEY_BYTES] = {LAYOUT_SESSION};

void sessions_widen(struct sessions *s, struct write_set *set)
{
    static const uint8_t format = WIDE_FORMAT;

    if (s->wide)
        return;
    s->wide = true;
    write_set_put(set, slice_of(wide_key, sizeof wide_key),
                  slice_of(&format, 1));
}

/* ---- from the store ---- */

static bool key_read(struct slice key, uint8_t *id, uint64_t *index,
                     uint16_t *part)
{
    if (key.size != SESSION_KEY_BYTES || key.data[0] != LAYOUT_SESSION)
        return false;
    memcpy(id, key.data + 1, 16);
    *index = get_be64(key.data + 17);
    *part = (uint16_t)(key.data[25] << 8 | key.data[26]);
    return true;
}

bool session_reply_fits(uint64_t sequence, struct slice reply)
{
    struct operation_reply m;

    return sequence && operation_reply_decode(reply, &m) == STATUS_OK &&
           status_known((unsigned)m.status) &&
           status_retry(m.status) != RETRY_SAFE;
}

/* Count the results in; the record's bytes are whole. */
static bool results_load(struct sessions *s, uint32_t client,
                         struct session_record *r, unsigned n)
{
    struct session_client *c = &s->clients[client];
    struct reader in = reader_of(buf_slice(&r->bytes));
    uint64_t not_after_max = get_u64(r->bytes.data + 16);

    reader_bytes(&in, RECORD_HEADER);
    for (unsigned i = 0; i < n; i++) {
        struct session_row row = {
            .client = client, .record = r,
            .offset = (uint32_t)(in.at - r->bytes.data)};
        uint64_t not_after;
        struct slice reply;
        row.sequence = reader_u64(&in);
        not_after = reader_u64(&in);
        reply = reader_bytes(&in, reader_u32(&in));
        if (in.failed || not_after > not_after_max ||
            !session_reply_fits(row.sequence, reply) ||
            session_row(s, client, row.sequence))
            return false;
        session_row_add(s, &row);
        r->indexed = ++r->n;
        r->indexed_bytes = (uint32_t)(in.at - r->bytes.data) - RECORD_HEADER;
        r->sequence_max = MAX_OF(r->sequence_max, row.sequence);
        r->not_after = MAX_OF(r->not_after, not_after);
    }
    c->sequence_max = MAX_OF(c->sequence_max, r->sequence_max);
    return !reader_left(&in);
}

enum status sessions_load(struct sessions *s, struct slice key,
                          struct slice value)
{
    struct session_client *c;
    struct session_record *r, *before;
    uint8_t id[16];
    uint64_t index;
    uint16_t part;
    uint32_t client;

    if (slice_equal(key, slice_of(wide_key, sizeof wide_key)) &&
        value.size == 1 && value.data[0] == WIDE_FORMAT) {
        s->wide = !PLANTED(WIDTH_FORGOTTEN);
        return STATUS_OK;
    }
    if (!key_read(key, id, &index, &part) || value.size < RECORD_HEADER)
        return STATUS_CORRUPT;
    if (value.data[0] != RECORD_FORMAT)
        return STATUS_WRONG_VERSION;
    if (value.data[1] > 1 || get_u32(value.data + 4))
        return STATUS_CORRUPT;
    client = session_find(s, id);
    if (client == SESSION_NOBODY)
        client = session_add(s, id);
    c = &s->clients[client];
    before = c->tail;
    if (before && (before->index > index ||
                   (before->index == index && before->part >= part)))
        return STATUS_CORRUPT;
    r = session_record_append(s, c);
    r->index = index;
    r->part = part;
    buf_append(&r->bytes, value.data + RECORD_HEADER,
               value.size - RECORD_HEADER);
    memcpy(r->bytes.data, value.data, RECORD_HEADER);
    trim(&r->bytes);
    charge(s, c, r, (int64_t)value.size - RECORD_HEADER);
    if (value.data[1])
        session_inherit(s, c);
    c->acknowledged = MAX_OF(c->acknowledged, get_u64(value.data + 8));
    c->not_after_max = MAX_OF(c->not_after_max, get_u64(value.data + 16));
    session_later(s, client);
    return results_load(s, client, r, get_u16(value.data + 2))
               ? STATUS_OK
               : STATUS_CORRUPT;
}
