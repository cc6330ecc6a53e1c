/* backup_file.c - see backup_file.h. */
#include "proto/backup/backup_file.h"

#include <stdlib.h>

#include "proto/auth/access.h"
#include "proto/backup/copy_item.h"
#include "proto/base/crc.h"
#include "proto/codec/codec.h"
#include "proto/limits.h"
#include "proto/map/map_change.h"
#include "proto/old_levels.h"

static const uint8_t chunk_name[8] = "ccchunk";
static const char manifest_name[] = "coatcheck backup";

enum {
    NAME_BYTES = sizeof manifest_name - 1,
    CRC_AT = BACKUP_CHUNK_HEAD_BYTES - 4,
    ROW_COUNTED = 1, /* bits of a keyspace's flags in the manifest */
    ROW_ATOMIC = 2,
    ROW_COUNTED_LATE = 4,
    ROW_EVICT_SHIFT = 3, /* the eviction policy is in the bits from here */
    ROW_STREAM = 1 << 16, /* a u64 retention follows the name */
    ROW_CONTENT_SHIFT = 17, /* enum change_content; level 10 */
};

/* ---- chunks ---- */

static uint32_t chunk_crc(const uint8_t *head, struct slice items)
{
    return crc32c(crc32c(0, head, CRC_AT), items.data, items.size);
}

void backup_chunk_head(struct backup_chunk *c, struct slice items, uint8_t *at)
{
    c->size = (uint32_t)items.size;
    memcpy(at, chunk_name, 8);
    memcpy(at + 8, c->id, ID_BYTES);
    put_u32(at + 24, c->group);
    put_u32(at + 28, c->number);
    put_u32(at + 32, c->flags);
    put_u32(at + 36, c->size);
    put_u32(at + 40, 0);
    c->crc = chunk_crc(at, items);
    put_u32(at + CRC_AT, c->crc);
}

enum status backup_chunk_decode(struct slice head, struct backup_chunk *out)
{
    const uint8_t *at = head.data;

    if (head.size != BACKUP_CHUNK_HEAD_BYTES || memcmp(at, chunk_name, 8) != 0)
        return STATUS_CORRUPT;
    memcpy(out->id, at + 8, ID_BYTES);
    out->group = get_u32(at + 24);
    out->number = get_u32(at + 28);
    out->flags = get_u32(at + 32);
    out->size = get_u32(at + 36);
    out->crc = get_u32(at + CRC_AT);
    return out->flags & ~(unsigned)BACKUP_CHUNK_LAST || get_u32(at + 40) ||
                   out->size > BACKUP_CHUNK_BYTES_MAX
               ? STATUS_CORRUPT
               : STATUS_OK;
}

enum status backup_chunk_check(struct slice head, struct slice items)
{
    struct reader r = reader_of(items);
    struct backup_chunk c;
    struct copy_item item;
    enum copy_owner owner;
    uint32_t keyspace;
    uint16_t slot;
    enum status st = backup_chunk_decode(head, &c);

    if (st == STATUS_OK &&
        (c.size != items.size || c.crc != chunk_crc(head.data, items)))
        st = STATUS_CORRUPT;
    while (st == STATUS_OK && reader_left(&r)) {
        st = copy_item_read(&r, &item);
        if (st == STATUS_OK)
            st = copy_item_owner(&item, &owner, &slot, &keyspace);
        if (st == STATUS_OK && copy_item_is_data(&item) &&
            item.value.size < COPY_VALUE_HEADER_BYTES)
            st = STATUS_CORRUPT;
    }
    return st;
}

/* ---- the manifest ---- */

/* Manifest flags. An older release rejects them, so it cannot restore keys
 * without the users that protect them. */
enum { HAS_ACCESS = 2, HAS_NOTIFY = 4, HAS_POLICIES = 8 };
enum { FLAGS_OF_FORMAT_1 = 7 }; /* frozen */

uint64_t backup_policies_encode(const struct cluster_map *map)
{
    const uint64_t mib =
        map->group_bytes == GROUP_BYTES_USUAL ? 0 : map->group_bytes >> 20;

    if (map->level < LEVEL_OF_BACKUP_FORMATS)
        return 0;
    return mib << 8 | (unsigned)map->ignores_clients << 6 |
           (unsigned)map->value_limit.peak_steps << 3 | map->value_limit.steps;
}

struct backup_policies backup_policies_decode(uint64_t bits)
{
    return (struct backup_policies){.value_limit = {bits & 7, bits >> 3 & 7},
                                    .ignores_clients = bits >> 6 & 1,
                                    .group_bytes = bits >> 8 << 20};
}

void backup_manifest_release(struct backup_manifest *m)
{
    free(m->base);
    free(m->keyspaces);
    free(m->groups);
    buf_release(&m->access);
    *m = (struct backup_manifest){0};
}

static void put_text(const char *text, struct buf *out)
{
    size_t size = text ? strlen(text) : 0;

    buf_u32(out, (uint32_t)size);
    buf_append(out, text, size);
}

static void put_keyspace(const struct map_keyspace *k, struct buf *out)
{
    buf_u32(out, k->id);
    buf_u32(out, (k->counted ? ROW_COUNTED : 0) | (k->atomic ? ROW_ATOMIC : 0) |
                     (k->counted_late ? ROW_COUNTED_LATE : 0) |
                     (k->stream_ms ? ROW_STREAM : 0) |
                     (uint32_t)k->stream_content << ROW_CONTENT_SHIFT |
                     (uint32_t)k->evict << ROW_EVICT_SHIFT);
    buf_u64(out, k->keys_max);
    buf_u64(out, k->bytes_max);
    buf_u64(out, k->default_ttl_ms);
    put_text(k->name, out);
    if (k->stream_ms)
        buf_u64(out, k->stream_ms);
}

static void put_group(const struct backup_group *g, struct buf *out)
{
    struct buf slots = {0};

    buf_u32(out, g->group);
    buf_u32(out, g->chunks);
    buf_u64(out, g->keys);
    buf_u64(out, g->bytes);
    buf_u64(out, g->version);
    buf_u64(out, g->clock);
    slot_set_encode(&g->slots, &slots);
    buf_u32(out, (uint32_t)slots.size);
    buf_append(out, slots.data, slots.size);
    buf_release(&slots);
}

void backup_manifest_encode(const struct backup_manifest *m, struct buf *out)
{
    const unsigned flags = m->flags | (m->access.size ? HAS_ACCESS : 0) |
                           (m->notify ? HAS_NOTIFY : 0) |
                           (m->policies ? HAS_POLICIES : 0);
    unsigned level = MAX_OF(
        m->level, flags > FLAGS_OF_FORMAT_1 ? LEVEL_OF_BACKUP_FORMATS : 0U);
    size_t begun = out->size, body;
    uint32_t crc;

    for (unsigned i = 0; i < m->n_keyspaces; i++)
        if (m->keyspaces[i].stream_content)
            level = MAX_OF(level, (unsigned)LEVEL_OF_DOCUMENT_VALUES);
    buf_append(out, manifest_name, NAME_BYTES);
    buf_u32(out, level < LEVEL_OF_BACKUP_FORMATS ? BACKUP_FORMAT : level);
    buf_u32(out, 0); /* placeholder for the checksum */
    body = out->size;
    buf_append(out, m->id, ID_BYTES);
    buf_append(out, m->cluster, ID_BYTES);
    buf_append(out, m->base_id, ID_BYTES);
    buf_u64(out, m->created_ms);
    buf_u64(out, m->version);
    buf_u64(out, m->clock);
    buf_u64(out, m->recovered);
    buf_u32(out, flags);
    buf_u32(out, m->next_keyspace);
    buf_u32(out, m->next_together);
    buf_u32(out, m->n_keyspaces);
    buf_u32(out, m->n_groups);
    put_text(m->base, out);
    for (unsigned i = 0; i < m->n_keyspaces; i++)
        put_keyspace(&m->keyspaces[i], out);
    for (unsigned i = 0; i < m->n_groups; i++)
        put_group(&m->groups[i], out);
    if (m->access.size) {
        buf_u32(out, (uint32_t)m->access.size);
        buf_append(out, m->access.data, m->access.size);
    }
    if (m->notify)
        buf_u32(out, m->notify);
    if (m->policies)
        buf_u64(out, m->policies);
    crc = crc32c(0, out->data + begun, NAME_BYTES + 4);
    put_u32(out->data + body - 4,
            crc32c(crc, out->data + body, out->size - body));
}

static struct slice take_text(struct reader *r, size_t most)
{
    uint32_t size = reader_u32(r);

    r->failed |= size > most;
    return reader_bytes(r, r->failed ? 0 : size);
}

static bool take_keyspace(struct reader *r, struct map_keyspace *k)
{
    uint32_t flags;
    struct slice name;

    k->id = reader_u32(r);
    flags = reader_u32(r);
    k->counted = flags & ROW_COUNTED;
    k->atomic = flags & ROW_ATOMIC;
    k->counted_late = flags & ROW_COUNTED_LATE;
    k->evict = (uint8_t)(flags >> ROW_EVICT_SHIFT);
    k->keys_max = reader_u64(r);
    k->bytes_max = reader_u64(r);
    k->default_ttl_ms = reader_u64(r);
    name = take_text(r, KEYSPACE_NAME_MAX);
    k->stream_ms = flags & ROW_STREAM ? reader_u64(r) : 0;
    flags ^= k->stream_ms ? ROW_STREAM : 0;
    k->stream_content = flags >> ROW_CONTENT_SHIFT & CONTENT_ALL;
    flags ^= (uint32_t)k->stream_content << ROW_CONTENT_SHIFT;
    if (r->failed || !name.size ||
        flags >> ROW_EVICT_SHIFT > EVICT_VOLATILE_LRU ||
        ((k->evict || k->counted_late) && !k->counted) ||
        keyspace_check(name) != STATUS_OK)
        return false;
    memcpy(k->name, name.data, name.size);
    return true;
}

/* Decodes a group and adds its slots to `all`, which they must not overlap. */
static bool take_group(struct reader *r, struct backup_group *g,
                       struct slot_set *all)
{
    struct slice slots;

    g->group = reader_u32(r);
    g->chunks = reader_u32(r);
    g->keys = reader_u64(r);
    g->bytes = reader_u64(r);
    g->version = reader_u64(r);
    g->clock = reader_u64(r);
    slots = take_text(r, SLOT_SET_BYTES);
    if (r->failed || !g->group || !g->chunks ||
        slot_set_decode(slots, &g->slots) != STATUS_OK ||
        slot_set_overlaps(&g->slots, all))
        return false;
    for (unsigned i = 0; i < SLOT_SET_BYTES; i++)
        all->bits[i] |= g->slots.bits[i];
    return true;
}

/* Decodes the manifest's keyspaces and groups. Checks their counts against the
 * remaining input before allocating. */
static bool take_rows(struct reader *r, struct backup_manifest *m)
{
    enum { KEYSPACE_MIN = 37, GROUP_MIN = 44 };
    struct slot_set all = {0};

    if (r->failed || m->n_keyspaces > reader_left(r) / KEYSPACE_MIN ||
        m->n_groups > reader_left(r) / GROUP_MIN)
        return false;
    m->keyspaces = xcalloc(m->n_keyspaces + 1, sizeof *m->keyspaces);
    m->groups = xcalloc(m->n_groups + 1, sizeof *m->groups);
    for (unsigned i = 0; i < m->n_keyspaces; i++)
        if (!take_keyspace(r, &m->keyspaces[i]) ||
            (i && m->keyspaces[i].id <= m->keyspaces[i - 1].id))
            return false;
    for (unsigned i = 0; i < m->n_groups; i++)
        if (!take_group(r, &m->groups[i], &all) ||
            (i && m->groups[i].group <= m->groups[i - 1].group))
            return false;
    return slot_set_count(&all) == SLOT_COUNT;
}

static bool take_access(struct reader *r, struct backup_manifest *m)
{
    struct slice bytes = reader_bytes(r, reader_u32(r));
    struct access a;

    if (!bytes.size || access_decode(bytes, &a, NULL) != STATUS_OK)
        return false;
    access_release(&a);
    buf_append(&m->access, bytes.data, bytes.size);
    m->flags &= ~(unsigned)HAS_ACCESS;
    return true;
}

static bool take_body(struct reader *r, struct backup_manifest *m)
{
    struct slice base;

    memcpy(m->id, reader_bytes(r, ID_BYTES).data, ID_BYTES);
    memcpy(m->cluster, reader_bytes(r, ID_BYTES).data, ID_BYTES);
    memcpy(m->base_id, reader_bytes(r, ID_BYTES).data, ID_BYTES);
    m->created_ms = reader_u64(r);
    m->version = reader_u64(r);
    m->clock = reader_u64(r);
    m->recovered = reader_u64(r);
    m->flags = reader_u32(r);
    m->next_keyspace = reader_u32(r);
    m->next_together = reader_u32(r);
    m->n_keyspaces = reader_u32(r);
    m->n_groups = reader_u32(r);
    base = take_text(r, BACKUP_BASE_BYTES_MAX);
    if (base.size && !r->failed) {
        m->base = xcalloc(1, base.size + 1);
        memcpy(m->base, base.data, base.size);
    }
    if (m->flags & ~(unsigned)(FLAGS_OF_FORMAT_1 | HAS_POLICIES) ||
        !take_rows(r, m) || (m->flags & HAS_ACCESS && !take_access(r, m)))
        return false;
    if (m->flags & HAS_NOTIFY) {
        m->notify = reader_u32(r);
        r->failed |= !m->notify;
        m->flags &= ~(unsigned)HAS_NOTIFY;
    }
    if (m->flags & HAS_POLICIES) {
        m->policies = reader_u64(r);
        r->failed |= !m->policies || m->level < LEVEL_OF_BACKUP_FORMATS;
        m->flags &= ~(unsigned)HAS_POLICIES;
    }
    return !r->failed && !reader_left(r);
}

unsigned backup_manifest_level(struct slice bytes)
{
    if (bytes.size < BACKUP_MANIFEST_HEAD_BYTES ||
        memcmp(bytes.data, manifest_name, NAME_BYTES) != 0)
        return 0;
    const uint32_t format = get_u32(bytes.data + NAME_BYTES);
    return format < LEVEL_OF_BACKUP_FORMATS ? 0 : format;
}

enum status backup_manifest_decode(struct slice bytes,
                                   struct backup_manifest *out,
                                   uint32_t *format)
{
    enum { LEAST = BACKUP_MANIFEST_HEAD_BYTES + 3 * ID_BYTES };
    struct slice body = {0};
    struct reader r;
    uint32_t crc;

    *out = (struct backup_manifest){0};
    *format = 0;
    if (bytes.size < BACKUP_MANIFEST_HEAD_BYTES ||
        memcmp(bytes.data, manifest_name, NAME_BYTES) != 0)
        return STATUS_CORRUPT;
    *format = get_u32(bytes.data + NAME_BYTES);
    if (*format > FEATURE_LEVEL)
        return STATUS_WRONG_VERSION;
    if (bytes.size < LEAST ||
        (*format != BACKUP_FORMAT && *format < LEVEL_OF_BACKUP_FORMATS))
        return STATUS_CORRUPT;
    out->level = backup_manifest_level(bytes);
    body = slice_of(bytes.data + BACKUP_MANIFEST_HEAD_BYTES,
                    bytes.size - BACKUP_MANIFEST_HEAD_BYTES);
    crc = crc32c(crc32c(0, bytes.data, NAME_BYTES + 4), body.data, body.size);
    r = reader_of(body);
    if (crc == get_u32(bytes.data + NAME_BYTES + 4) && take_body(&r, out))
        return STATUS_OK;
    backup_manifest_release(out);
    return STATUS_CORRUPT;
}
