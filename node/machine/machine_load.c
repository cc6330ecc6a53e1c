/* machine_load.c - creates and loads a group's state. See machine.h. */
#include "node/machine/history/history.h"
#include "node/machine/machine_state.h"

enum { SLOT_TABLE_FORMAT = 1, SLOT_TABLE_RECORD_BYTES = 16 + SLOT_TABLE_BYTES };

/* The slot table's record: u8 format | u8 0 | u32 open slot (replay_state.h) |
 * u16 0 | u64 version offset | bits. */
void machine_put_slots(const struct machine *m, struct write_set *set)
{
    uint8_t *at =
        write_set_put_reserve(set, layout_single_key(LAYOUT_SLOTS),
                              SLOT_TABLE_RECORD_BYTES);

    memset(at, 0, 8);
    at[0] = SLOT_TABLE_FORMAT;
    put_u32(at + OPEN_SLOT_OFFSET, m->open_slot.now);
    put_u64(at + 8, m->version_offset);
    memcpy(at + 16, m->slots, SLOT_TABLE_BYTES);
}

static void put_map(const struct machine *m, struct write_set *set)
{
    struct buf bytes = {0};

    map_encode(m->map, &bytes);
    write_set_put(set, layout_single_key(LAYOUT_MAP), buf_slice(&bytes));
    buf_release(&bytes);
}

void machine_map_changed(struct machine *m, struct machine_step *s)
{
    put_map(m, &s->set);
    s->map_changed = true;
}

void machine_create(struct machine *m, const struct cluster_map *map,
                    struct write_set *set)
{
    expiry_empty(&m->expiry);
    written_forget(&m->written);
    memset(m->slots, 0, sizeof m->slots);
    for (unsigned s = 0; s < SLOT_COUNT; s++)
        if (map->owner[s] == m->group && !map->restoring)
            m->slots[s / 8] |= (uint8_t)(1u << (s % 8));
    machine_put_slots(m, set);
    if (m->group == 0) {
        map_free(m->map);
        m->map = map_copy(map);
        put_map(m, set);
    } else if (map->role.kind == CLUSTER_STANDBY) {
        m->gate = (struct gate){.mode = GATE_STANDBY, .epoch = map->role.epoch};
        gate_store(&m->gate, set);
    }
}

enum status machine_load_kept(struct machine *m, const struct write_set *kept)
{
    struct write_record r;
    enum status st = STATUS_OK;
    size_t at = 0;
    bool recorded = false, flushed = false;

    sessions_clear(&m->sessions);
    keyspaces_clear(&m->keyspaces);
    parts_clear(&m->parts);
    locks_release(&m->locks);
    move_release(&m->move);
    history_clear(m);
    buf_clear(&m->access);
    m->documents_until = 0;
    m->remember_until = m->members_epoch = m->trees = m->expiry.recorded = 0;
    while (kept && st == STATUS_OK && !PLANTED(SESSIONS_FORGOTTEN) &&
           write_set_next(kept, &at, &r))
        switch (r.key.data[0]) {
        case LAYOUT_ACCESS:
            st = machine_access_load(m, r.value);
            break;
        case LAYOUT_REMEMBER:
            st = machine_remember_load(m, r.value);
            break;
        case LAYOUT_MEMBERS:
            st = machine_members_load(m, r.value);
            break;
        case LAYOUT_KEYSPACE:
            st = keyspaces_load(&m->keyspaces, r.key, r.value);
            break;
        case LAYOUT_LOCK:
            st = locks_load(&m->locks, r.key, r.value);
            break;
        case LAYOUT_NEXT_TREE:
            st = machine_trees_load(m, r.value);
            break;
        case LAYOUT_PART:
            if (!PLANTED(PARTS_FORGOTTEN))
                st = parts_load(&m->parts, r.key, r.value);
            break;
        case LAYOUT_MOVE:
            st = move_decode(r.value, &m->move);
            break;
        case LAYOUT_CLEANUP:
            recorded = r.value.size == sizeof m->expiry.recorded;
            st = recorded ? STATUS_OK : STATUS_CORRUPT;
            m->expiry.recorded = recorded ? get_u64(r.value.data) : 0;
            break;
        case LAYOUT_FLUSH:
            flushed = true;
            break;
        case LAYOUT_HISTORY:
            st = history_load(m, r.key, r.value);
            break;
        default:
            st = sessions_load(&m->sessions, r.key, r.value);
        }
    event_logs_adopt(m);
    m->expiry.removed =
        recorded ? m->expiry.recorded : flushed || m->keyspaces.n_purged;
    return st;
}

static enum status check_slots(struct slice record)
{
    if (record.size < 1)
        return STATUS_CORRUPT;
    if (record.data[0] != SLOT_TABLE_FORMAT)
        return STATUS_WRONG_VERSION;
    return record.size == SLOT_TABLE_RECORD_BYTES &&
                   open_slot_stored(record).now % OPEN_FLUSH <= SLOT_COUNT
               ? STATUS_OK
               : STATUS_CORRUPT;
}

uint64_t machine_stored_version(const struct group_record *record,
                                struct slice slots)
{
    return (record->applied_index + get_u64(slots.data + 8)) << 10 | 1023;
}

enum status machine_load_slots(uint8_t slots[SLOT_TABLE_BYTES],
                               struct slice record)
{
    enum status st = check_slots(record);

    if (st == STATUS_OK)
        memcpy(slots, record.data + 16, SLOT_TABLE_BYTES);
    return st;
}

uint64_t machine_version_at(struct slice slots, uint64_t index)
{
    return (index + get_u64(slots.data + 8)) << 10 | 1023;
}

enum status machine_load(struct machine *m, struct slice slots,
                         struct slice map)
{
    enum status st = machine_load_slots(m->slots, slots);

    if (st != STATUS_OK)
        return st;
    expiry_forget(&m->expiry);
    written_forget(&m->written);
    m->open_slot = open_slot_stored(slots);
    m->version_offset = get_u64(slots.data + 8);
    if (m->group == 0) {
        map_free(m->map);
        if (map_decode(map, &m->map) != STATUS_OK)
            return STATUS_CORRUPT;
    }
    return STATUS_OK;
}
