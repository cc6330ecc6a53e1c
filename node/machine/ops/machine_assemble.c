/* machine_assemble.c - see machine_assemble.h. */
#include "node/machine/ops/machine_assemble.h"

#include "node/machine/apply_host.h"
#include "node/machine/paged_string.h"
#include "proto/call/call_keys.h"

/* Bytes of values reported to watches per entry. */
enum { LISTED_BYTES_MAX = 64 << 20 };

struct source {
    struct machine_step *step;
    struct overlay *overlay;
    uint32_t keyspace;
    bool waits;
};

/* A key's value before the running call. */
struct old_value {
    const struct overlay_row *row;
    struct piece value; /* PIECE_NONE if no watch needs it */
};

static size_t free_last(struct assembly *a)
{
    struct blob *value;
    size_t size;

    a->values.size -= sizeof(struct blob *);
    memcpy(&value, a->values.data + a->values.size, sizeof(struct blob *));
    size = value->size;
    a->bytes -= size;
    blob_unref(value);
    return size;
}

void machine_assemble_clear(struct assembly *a)
{
    while (a->values.size)
        free_last(a);
    buf_release(&a->values);
    buf_release(&a->old_values);
    *a = (struct assembly){0};
}

static enum status read_page(void *arg, uint64_t tree, uint32_t page,
                             struct slice *out)
{
    const struct source *from = arg;
    struct overlay_row *row =
        overlay_page_row(from->overlay, from->keyspace, tree, page);
    struct overlay_record r;
    enum status st = overlay_read(from->overlay, row, VIEW_WHOLE, &r);

    *out = r.bytes;
    return st == STATUS_OK && !r.present ? STATUS_NOT_FOUND : st;
}

static struct overlay_row *row_of(const struct source *from, struct slice key)
{
    return overlay_row(from->overlay,
                       machine_data_key(from->step, from->keyspace, key));
}

/* Parses the paged string in `row`. Returns NOT_FOUND if it holds none. */
static enum status find(struct source *from, struct overlay_row *row,
                        struct paged_string *out)
{
    struct overlay_record r;
    struct layout_value v;
    enum status st =
        overlay_read(from->overlay, row, LAYOUT_VALUE_HEADER_BYTES, &r);

    from->waits |= st == STATUS_INCOMPLETE;
    if (st != STATUS_OK)
        return st;
    if (!r.present || layout_value_parse(r.bytes, &v) != STATUS_OK ||
        v.type != LAYOUT_TYPE_PAGED)
        return STATUS_NOT_FOUND;
    return paged_string_parse(v.bytes, out);
}

static enum status assemble(struct source *from,
                            const struct paged_string *string, size_t size,
                            struct piece *out)
{
    struct assembly *a = &from->step->assembly;
    struct blob *value = blob_new(size);
    enum status st =
        paged_string_read(string, 0, size, value->data, read_page, from);

    from->waits |= st == STATUS_INCOMPLETE;
    if (st != STATUS_OK) {
        blob_unref(value);
        return st;
    }
    buf_append(&a->values, &value, sizeof(struct blob *));
    a->bytes += size;
    *out = (struct piece){
        .where = PIECE_AT, .size = (uint32_t)size, .data = value->data};
    return STATUS_OK;
}

/* ---- operations ---- */

/* Assembles the first `size` bytes of a string from its pages. This does not
 * see the writes of a running transaction, but those never create or change a
 * paged string. */
static enum status read_value(struct doing *d, struct slice key, size_t size,
                              struct piece *out)
{
    struct machine_step *s = d->s;
    struct assembly *a = &s->assembly;
    struct source from = {s, machine_calls_overlay(s), d->keyspace};
    struct paged_string string;
    enum status st;

    if (a->needed >= s->bytes_max) {
        s->over_room |=
            s->saving && a->needed - a->needed_before >= s->bytes_max;
        return STATUS_BUSY;
    }
    st = find(&from, row_of(&from, key), &string);
    if (st == STATUS_OK)
        st = assemble(&from, &string, size, out);
    if (st == STATUS_OK)
        a->needed += size;
    s->waits = st == STATUS_INCOMPLETE;
    return st == STATUS_NOT_FOUND ? STATUS_CORRUPT : st;
}

size_t current_length(const struct current *c)
{
    return c->v.type == LAYOUT_TYPE_PAGED ? paged_string_length(&c->holds)
                                          : current_weight(c);
}

enum status machine_assemble(struct doing *d, struct slice key, size_t want,
                             struct current *c)
{
    const size_t size = MIN_OF(want, current_length(c));
    struct piece value = {0};
    enum status st = size > value_limit_peak(d->s->entry.limit)
                         ? STATUS_VALUE_TOO_LARGE
                     : size ? read_value(d, key, size, &value)
                            : STATUS_OK;

    if (st != STATUS_OK)
        return st;
    c->assembled = true;
    c->size = (uint32_t)current_length(c);
    c->cut = size < c->size;
    c->value = value;
    c->v.bytes = machine_bytes(d->s, value);
    return STATUS_OK;
}

void machine_assemble_rollback(struct assembly *a)
{
    while (a->needed > a->needed_before)
        a->needed -= free_last(a);
}

/* ---- changes ---- */

static bool is_wanted(const struct source *from, struct slice key, size_t size)
{
    const struct machine_step *s = from->step;

    return s->wants_value &&
           s->wants_value(s->wants_arg, from->keyspace, key, size);
}

/* Assembles a string from its pages for a watch event, and returns true on
 * success. Only one string at a time requests missing pages, which bounds the
 * size of a fetch. */
static bool list(struct source *from, const struct paged_string *string,
                 struct piece *out)
{
    struct assembly *a = &from->step->assembly;

    if (from->waits || a->listed >= LISTED_BYTES_MAX ||
        assemble(from, string, string->size, out) != STATUS_OK)
        return false;
    a->listed += string->size;
    return true;
}

/* An overwritten string can still be read here, because its pages stay until a
 * later entry reclaims them. */
void machine_assemble_previous(struct doing *d, struct result *r)
{
    struct machine_step *s = d->s;
    struct assembly *a = &s->assembly;
    struct source from = {s, machine_calls_overlay(s)};

    if (!a->is_listing)
        a->result = *r;
    *r = a->result;
    for (unsigned i = 0; i < s->n_made; i++) {
        struct made_change *c = &s->made[i];
        struct paged_string string;

        if (c->flags != WATCH_HAD_LARGE || c->previous.where == PIECE_NONE)
            continue;
        from.keyspace = c->keyspace;
        if (!paged_string_parse(machine_bytes(s, c->previous), &string) &&
            string.size <= WATCH_PREVIOUS_BYTES_MAX &&
            list(&from, &string, &c->previous))
            c->flags = WATCH_HAD_PREVIOUS;
        else if (!from.waits)
            c->previous = (struct piece){0};
    }
    s->waits = a->is_listing = a->has_previous = from.waits;
}

static struct old_value *old_value_of(const struct assembly *a,
                                      const struct overlay_row *row)
{
    struct old_value *all = (void *)a->old_values.data;

    for (size_t i = 0; i < a->old_values.size / sizeof *all; i++)
        if (all[i].row == row)
            return &all[i];
    return NULL;
}

struct saving_keys {
    struct source from;
    const struct call_words *call;
    size_t held; /* bytes in the overlay, or requested for it */
};

/* Requests the old value of a flat string. A command stops writing at the first
 * one that it lacks, so it would otherwise run again for each of its keys. */
static void load_flat(struct saving_keys *x, struct overlay_row *row)
{
    struct overlay *overlay = x->from.overlay;
    struct overlay_record r;

    if (x->held > APPLY_HOST_PREVIOUS_BYTES ||
        overlay_read(overlay, row, LAYOUT_VALUE_HEADER_BYTES, &r) ||
        r.size <= r.bytes.size || r.size > WATCH_PREVIOUS_BYTES_MAX)
        return;
    x->held += r.size;
    x->from.waits |=
        overlay_read(overlay, row, r.size, &r) == STATUS_INCOMPLETE;
}

static bool save_key(void *arg, uint32_t place, unsigned use)
{
    struct saving_keys *x = arg;
    struct assembly *a = &x->from.step->assembly;
    const struct slice key = x->call->words[place];
    struct paged_string string;
    struct overlay_row *row;
    struct piece value = {0};

    if (!(use & USE_WRITE) || !key.size || key.size > KEY_BYTES_MAX)
        return true;
    row = row_of(&x->from, key);
    if (x->call->kind->last != 1)
        load_flat(x, row);
    if (find(&x->from, row, &string) == STATUS_OK && !x->from.waits &&
        string.size <= WATCH_PREVIOUS_BYTES_MAX && !old_value_of(a, row) &&
        (!is_wanted(&x->from, key, string.size) ||
         list(&x->from, &string, &value)))
        buf_append(&a->old_values, &(struct old_value){row, value},
                   sizeof(struct old_value));
    return true;
}

bool machine_assemble_before(struct doing *d, struct overlay *overlay,
                             const struct call_words *w)
{
    struct saving_keys x = {{d->s, overlay, d->keyspace}, w,
                            overlay_bytes(overlay)};

    call_keys(w, save_key, &x);
    return !x.from.waits;
}

static void list_old_value(const struct source *from, struct made_change *c)
{
    struct old_value *old =
        old_value_of(&from->step->assembly, row_of(from, c->key));

    if (!old)
        return;
    c->flags = old->value.where == PIECE_NONE ? 0 : WATCH_HAD_PREVIOUS;
    c->previous = old->value;
    old->row = NULL; /* use the old value only for the key's first change */
}

static void list_new_value(struct source *from, struct made_change *c)
{
    struct paged_string string;

    if (find(from, row_of(from, c->key), &string) != STATUS_OK ||
        paged_string_is_sparse(&string))
        return;
    c->wanted = c->wanted || is_wanted(from, c->key, string.size);
    if (c->wanted && list(from, &string, &c->value))
        c->type = LAYOUT_TYPE_BYTES;
}

bool machine_assemble_after(struct doing *d, struct overlay *overlay,
                            unsigned first)
{
    struct machine_step *s = d->s;
    struct source from = {s, overlay, d->keyspace};

    for (unsigned i = first; i < s->n_made; i++) {
        struct made_change *c = &s->made[i];

        if (c->flags == WATCH_HAD_LARGE && s->assembly.old_values.size)
            list_old_value(&from, c);
        if (c->type == LAYOUT_TYPE_PAGED)
            list_new_value(&from, c);
    }
    buf_clear(&s->assembly.old_values);
    return !from.waits;
}
