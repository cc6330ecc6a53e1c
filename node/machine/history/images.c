/* images.c - see images.h. images_record.c writes the images. */
#include "node/machine/history/image_row.h"
#include "node/machine/machine_state.h"
#include "node/machine/ops/machine_flush.h"
#include "proto/base/invariant.h"

static void put_state(const struct machine *m, struct machine_step *s)
{
    INVARIANT(m->images.sealed <= m->images.cut);
    INVARIANT(m->images.trimmed <= m->images.cut + 1);
    buf_clear(&s->key);
    image_state_encode(&m->images, &s->key);
    write_set_put(&s->set, image_state_key(), buf_slice(&s->key));
}

/* Gets the slots that the group owns or has frozen. */
static void held_slots(const struct doing *d, struct slot_set *out)
{
    const struct machine *m = d->m;

    memcpy(out->bits, m->slots, sizeof out->bits);
    if (m->move.phase != MOVE_FROZEN && !d->s->gained)
        return;
    for (unsigned i = 0; i < SLOT_SET_BYTES; i++)
        out->bits[i] |= m->move.slots[i];
}

/* Returns true if the group has no past that an archive could lack. */
static bool is_new(const struct doing *d)
{
    struct slot_set slots;

    held_slots(d, &slots);
    return !d->m->images.cut && !slot_set_count(&slots);
}

/* Moves on to `cut`. If that starts the recording, the images are complete from
 * cut `complete` on. */
static void advance(struct doing *d, uint64_t cut, uint64_t complete)
{
    struct images *images = &d->m->images;

    images_record(d->m, d->s, images->cut);
    if (!images->on) {
        if (!is_new(d) && !PLANTED(GAP_HIDDEN))
            images->trimmed = complete;
        images->on = true;
    }
    INVARIANT(cut > images->cut);
    images->cut = cut;
}

struct operation images_cut_operation(uint8_t value[IMAGES_CUT_BYTES],
                                      uint64_t number, uint64_t id,
                                      uint64_t archived)
{
    put_u64(value, id);
    put_u64(value + 8, archived);
    return (struct operation){.op = OP_CUT, .argument = number,
                              .value = slice_of(value, IMAGES_CUT_BYTES)};
}

enum status images_cut_known(const struct machine *m, const struct operation *o)
{
    (void)m;
    return (o->value.size == IMAGES_CUT_BYTES ||
            o->value.size == IMAGES_CUT_BYTES + 1) &&
                   o->argument < UINT64_MAX
               ? STATUS_OK
               : STATUS_WRONG_VERSION;
}

static void put_seal(struct doing *d, uint64_t id)
{
    struct machine_step *s = d->s;
    struct archive_seal seal = {.id = id, .clock_ms = s->clock_ms,
                                .version = machine_version(d->m, s->index)};
    uint8_t key[IMAGE_CUT_KEY_BYTES];

    held_slots(d, &seal.slots);
    buf_clear(&s->key);
    archive_seal_encode(&seal, &s->key);
    write_set_put(&s->set, image_cut_key(key, HISTORY_SEAL, d->m->images.cut),
                  buf_slice(&s->key));
}

void images_cut(struct doing *d, const struct operation *o, struct result *r)
{
    struct images *images = &d->m->images;

    d->s->ends = true;
    r->argument = MAX_OF(images->cut, o->argument);
    if (o->argument <= images->cut) {
        r->status = STATUS_NOT_MET;
        return;
    }
    advance(d, o->argument, o->argument);
    images->bits |=
        d->s->entry.level >= SINCE_9 && o->value.size == IMAGES_CUT_BYTES;
    images->archived = get_u64(o->value.data + 8);
    images_trim(d, images->archived);
    put_seal(d, get_u64(o->value.data));
    put_state(d->m, d->s);
}

static void delete_cuts(struct write_set *set, enum layout_history kind,
                        uint64_t from, uint64_t to)
{
    uint8_t begin[IMAGE_CUT_KEY_BYTES], end[IMAGE_CUT_KEY_BYTES];

    write_set_delete_range(set, image_cut_key(begin, kind, from),
                           image_cut_key(end, kind, to));
}

void images_trim(struct doing *d, uint64_t below)
{
    struct images *images = &d->m->images;

    below = MIN_OF(below, images->cut + 1);
    if (!images->on || below <= images->trimmed)
        return;
    delete_cuts(&d->s->set, HISTORY_IMAGE, images->trimmed, below);
    delete_cuts(&d->s->set, HISTORY_SEAL, images->trimmed, below);
    images->trimmed = below;
    put_state(d->m, d->s);
}

void images_stop(struct doing *d)
{
    if (!d->m->images.on)
        return;
    images_trim(d, UINT64_MAX);
    d->m->images.on = d->m->images.bits = false;
    d->m->images.archived = 0;
    put_state(d->m, d->s);
}

void images_inherit(struct doing *d, uint64_t cut)
{
    if (cut <= d->m->images.cut || PLANTED(CUT_NOT_INHERITED))
        return;
    advance(d, cut, cut + 1);
    put_state(d->m, d->s);
}

void images_take(struct doing *d, uint64_t version)
{
    if (!d->m->move.other)
        images_stop(d);
    if (!d->m->images.on || PLANTED(SINCE_NOT_RAISED))
        return;
    d->m->images.since = version;
    put_state(d->m, d->s);
}

/* A new `since` separates the images before the flush from those after it. */
void images_flush(struct doing *d, const struct lock *k)
{
    struct images *images = &d->m->images;
    const struct image_key at = {k->last_cut, IMAGE_SLOT_FLUSH, d->version};
    uint8_t key[IMAGE_PREFIX_BYTES + LAYOUT_DATA_PREFIX_BYTES];

    if (!images->on || at.cut < images->trimmed)
        return;
    INVARIANT(at.since > images->since);
    images->since = at.since;
    put_state(d->m, d->s);
    image_prefix(key, &at);
    flush_mark_key(key + IMAGE_PREFIX_BYTES, k->keyspace);
    buf_clear(&d->s->key);
    slot_set_encode(&k->slots, &d->s->key);
    write_set_put(&d->s->set, slice_of(key, sizeof key), buf_slice(&d->s->key));
    d->m->imaged_ms = d->s->clock_ms;
}

void images_entry_end(struct machine *m, struct machine_step *s)
{
    struct images *images = &m->images;
    uint64_t sealed = images->cut;

    images_record(m, s, images->cut);
    if (images->sealed == sealed)
        return;
    for (unsigned i = 0; i < m->locks.n && !PLANTED(SEALED_EARLY); i++)
        if (m->locks.v[i].round.number)
            sealed = MIN_OF(sealed, m->locks.v[i].first_cut);
    if (sealed <= images->sealed)
        return;
    images->sealed = sealed;
    put_state(m, s);
}
