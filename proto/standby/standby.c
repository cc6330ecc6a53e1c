/* standby.c - the encodings of standby.h. */
#include "proto/standby/standby.h"

#include "proto/old_levels.h"

enum { STATE_FORMAT = 1, STATE_FORMAT_EXTENDED = 2 };

static void read_array(struct reader *in, void *out, size_t size)
{
    struct slice bytes = reader_bytes(in, size);

    if (!in->failed && size)
        memcpy(out, bytes.data, size);
}

static void put_text(struct buf *out, const char *text, size_t capacity)
{
    size_t size = strnlen(text, capacity - 1);

    buf_u8(out, (uint8_t)size);
    buf_append(out, text, size);
}

/* `out` is zeroed. */
static void read_text(struct reader *in, char *out, size_t capacity)
{
    size_t size = reader_u8(in);

    in->failed |= size >= capacity;
    read_array(in, out, size);
}

static void put_point(struct buf *out, struct archive_point p)
{
    buf_u64(out, p.sequence);
    buf_u64(out, p.id);
    buf_u64(out, p.time_ms);
}

static void read_point(struct reader *in, struct archive_point *out)
{
    out->sequence = reader_u64(in);
    out->id = reader_u64(in);
    out->time_ms = reader_u64(in);
}

static void put_position(struct buf *out, const struct standby_position *p)
{
    put_text(out, p->timeline, sizeof p->timeline);
    put_point(out, p->cut);
    buf_u64(out, p->version);
    buf_u64(out, p->clock);
}

static void read_position(struct reader *in, struct standby_position *out)
{
    read_text(in, out->timeline, sizeof out->timeline);
    read_point(in, &out->cut);
    out->version = reader_u64(in);
    out->clock = reader_u64(in);
}

static enum standby_trouble read_trouble(struct reader *in)
{
    uint8_t trouble = reader_u8(in);

    in->failed |= trouble > STANDBY_TROUBLE_LAST;
    return (enum standby_trouble)trouble;
}

/* ---- requests ---- */

void standby_request_encode(const struct standby_request *r, struct buf *out)
{
    archive_request_encode(&(struct archive_request){.kind = ARCHIVE_STANDBY},
                           out);
    buf_u8(out, (uint8_t)r->kind);
    buf_u64(out, r->epoch);
    buf_u64(out, r->agent);
    buf_u64(out, r->generation);
    buf_append(out, r->cluster, ID_BYTES);
    buf_u64(out, r->timeout_ms);
    put_point(out, r->previous);
    put_position(out, &r->position);
    buf_u8(out, (uint8_t)r->trouble);
    put_text(out, r->text, sizeof r->text);
    buf_u8(out, r->behind);
    buf_u8(out, r->can_write);
    if (r->kind >= STANDBY_OBSERVE) {
        buf_u64(out, r->alive_ms);
        buf_u64(out, r->interval_ms);
        buf_u64(out, r->fence_ms);
        buf_u64(out, r->cancels);
        buf_u8(out, r->has_standby);
    }
    buf_append(out, r->catalog.data, r->catalog.size);
}

static bool is_valid(const struct standby_request *r)
{
    const struct standby_position *p = &r->position;
    bool has_position = p->timeline[0] && p->cut.sequence && p->cut.id;

    if (!r->kind || r->kind > STANDBY_KIND_LAST ||
        (standby_kind_takes_lease(r->kind) && !r->agent))
        return false;
    switch (r->kind) {
    case STANDBY_OPEN:
        return has_position && r->catalog.size;
    case STANDBY_BEGIN:
        return has_position && p->cut.sequence > r->previous.sequence;
    case STANDBY_JUMP:
        return has_position && p->cut.sequence == r->previous.sequence;
    case STANDBY_YIELD:
        return has_position;
    case STANDBY_OBSERVE:
        return r->interval_ms <= ARCHIVE_INTERVAL_MAX_MS &&
               r->fence_ms <= ARCHIVE_FENCE_MAX_MS && p->version <= INT64_MAX;
    case STANDBY_SET_WAIT:
        return r->timeout_ms <= STANDBY_TIMEOUT_MAX_MS;
    case STANDBY_PREPARE:
    case STANDBY_DEMOTE:
        return r->timeout_ms && r->timeout_ms <= STANDBY_TIMEOUT_MAX_MS;
    default:
        return true;
    }
}

enum status standby_request_decode(struct slice value,
                                   struct standby_request *out)
{
    struct archive_request outer;
    struct reader in;

    *out = (struct standby_request){0};
    if (archive_request_decode(value, &outer) != STATUS_OK ||
        outer.kind != ARCHIVE_STANDBY)
        return STATUS_BAD_MESSAGE;
    in = reader_of(outer.at);
    out->kind = (enum standby_kind)reader_u8(&in);
    out->epoch = reader_u64(&in);
    out->agent = reader_u64(&in);
    out->generation = reader_u64(&in);
    read_array(&in, out->cluster, ID_BYTES);
    out->timeout_ms = reader_u64(&in);
    read_point(&in, &out->previous);
    read_position(&in, &out->position);
    out->trouble = read_trouble(&in);
    read_text(&in, out->text, sizeof out->text);
    out->behind = reader_u8(&in);
    out->can_write = reader_u8(&in);
    if (out->kind >= STANDBY_OBSERVE && out->kind <= STANDBY_KIND_LAST) {
        out->alive_ms = reader_u64(&in);
        out->interval_ms = reader_u64(&in);
        out->fence_ms = reader_u64(&in);
        out->cancels = reader_u64(&in);
        out->has_standby = reader_u8(&in);
    }
    out->catalog = reader_bytes(&in, reader_left(&in));
    if (in.failed)
        return STATUS_BAD_MESSAGE;
    return is_valid(out) ? STATUS_OK : STATUS_INVALID;
}

/* ---- status ---- */

static void put_state(const struct standby_state *s, struct buf *out)
{
    buf_u64(out, s->changed_ms);
    buf_u64(out, s->known_generation);
    buf_u64(out, s->interval_ms);
    buf_u64(out, s->fence_ms);
    buf_u64(out, s->successor.generation);
    buf_append(out, s->successor.cluster, ID_BYTES);
    put_point(out, s->final_cut);
    buf_u64(out, s->deadline_ms);
    put_position(out, &s->position);
    put_position(out, &s->file);
    buf_u64(out, s->advanced_ms);
    buf_u64(out, s->users_ms);
    buf_u8(out, s->catalog_pending);
    buf_u8(out, s->draining);
    buf_u8(out, s->can_write);
    buf_u8(out, (uint8_t)s->trouble);
    put_text(out, s->text, sizeof s->text);
    put_position(out, &s->parent);
    put_point(out, s->first_cut);
}

static void read_state(struct reader *in, struct standby_state *out)
{
    *out = (struct standby_state){0};
    out->changed_ms = reader_u64(in);
    out->known_generation = reader_u64(in);
    out->interval_ms = reader_u64(in);
    out->fence_ms = reader_u64(in);
    out->successor.generation = reader_u64(in);
    read_array(in, out->successor.cluster, ID_BYTES);
    read_point(in, &out->final_cut);
    out->deadline_ms = reader_u64(in);
    read_position(in, &out->position);
    read_position(in, &out->file);
    out->advanced_ms = reader_u64(in);
    out->users_ms = reader_u64(in);
    out->catalog_pending = reader_u8(in);
    out->draining = reader_u8(in);
    out->can_write = reader_u8(in);
    out->trouble = read_trouble(in);
    read_text(in, out->text, sizeof out->text);
    read_position(in, &out->parent);
    read_point(in, &out->first_cut);
}

static void put_extension(const struct standby_state *s, struct buf *out)
{
    buf_u64(out, s->observer);
    buf_u64(out, s->observed_ms);
    buf_u64(out, s->alive_ms);
    buf_u64(out, s->heard_ms);
    buf_u64(out, s->rival_version);
    buf_u64(out, s->prepared_until_ms);
    buf_u64(out, s->cancels);
    buf_u8(out, s->unmarked);
    buf_u8(out, s->abandoned);
    put_position(out, &s->fork);
    buf_u64(out, s->moves_held_until_ms);
}

static void read_extension(struct reader *in, struct standby_state *out)
{
    out->observer = reader_u64(in);
    out->observed_ms = reader_u64(in);
    out->alive_ms = reader_u64(in);
    out->heard_ms = reader_u64(in);
    out->rival_version = reader_u64(in);
    out->prepared_until_ms = reader_u64(in);
    out->cancels = reader_u64(in);
    out->unmarked = reader_u8(in);
    out->abandoned = reader_u8(in);
    read_position(in, &out->fork);
    out->moves_held_until_ms = reader_u64(in);
}

void standby_state_encode(const struct standby_state *s, uint32_t level,
                          struct buf *out)
{
    const bool extended = level >= LEVEL_OF_ROLE_RECOVERY;

    buf_u8(out, extended ? STATE_FORMAT_EXTENDED : STATE_FORMAT);
    put_state(s, out);
    if (extended)
        put_extension(s, out);
}

enum status standby_state_decode(struct slice bytes, struct standby_state *out)
{
    struct reader in = reader_of(bytes);
    const uint8_t format = reader_u8(&in);

    if (format != STATE_FORMAT && format != STATE_FORMAT_EXTENDED && !in.failed)
        return STATUS_WRONG_VERSION;
    read_state(&in, out);
    if (format == STATE_FORMAT_EXTENDED)
        read_extension(&in, out);
    return in.failed || reader_left(&in) ? STATUS_CORRUPT : STATUS_OK;
}

void standby_status_encode(const struct standby_status *s, struct buf *out)
{
    buf_append(out, s->cluster, ID_BYTES);
    map_role_encode(&s->role, out);
    buf_u32(out, s->level);
    buf_u8(out, s->loading);
    buf_u8(out, s->moving);
    buf_u8(out, s->settled);
    put_state(&s->state, out);
    archive_status_encode(&s->archive, out);
    put_extension(&s->state, out);
    buf_u64(out, s->state.interval_ms);
    buf_u64(out, s->startup_wait_ms);
    buf_u8(out, s->has_standby);
    buf_u8(out, s->unchecked);
    buf_u8(out, s->idle);
    buf_u8(out, s->needs_hold);
}

enum status standby_status_decode(struct slice bytes,
                                  struct standby_status *out)
{
    struct reader in = reader_of(bytes);

    *out = (struct standby_status){0};
    read_array(&in, out->cluster, ID_BYTES);
    map_role_read(&in, &out->role);
    out->level = reader_u32(&in);
    out->loading = reader_u8(&in);
    out->moving = reader_u8(&in);
    out->settled = reader_u8(&in);
    read_state(&in, &out->state);
    archive_status_read(&in, &out->archive);
    read_extension(&in, &out->state);
    out->state.interval_ms = reader_u64(&in);
    out->startup_wait_ms = reader_u64(&in);
    out->has_standby = reader_u8(&in);
    out->unchecked = reader_u8(&in);
    out->idle = reader_u8(&in);
    out->needs_hold = reader_u8(&in);
    return in.failed ? STATUS_BAD_MESSAGE : STATUS_OK;
}
