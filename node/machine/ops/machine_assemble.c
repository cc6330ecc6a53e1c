/* machine_assemble.c - see machine_assemble.h. */
#include "node/machine/ops/machine_assemble.h"

#include "node/machine/host/apply_host.h"
#include "node/machine/paged_string.h"
#include "node/machine/pause.h"
#include "node/machine/types/json/json_value.h"
#include "proto/call/call_keys.h"
#include "proto/slot.h"

/* Bytes of values reported to watches per entry. */
enum { LISTED_BYTES_MAX = 2 * ASSEMBLY_ENTRY_BYTES };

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

/* Takes over `value` until the next step. */
static struct piece keep(struct assembly *a, struct blob *value)
{
    buf_append(&a->values, &value, sizeof(struct blob *));
    a->bytes += value->size;
    return (struct piece){
        .where = PIECE_AT, .size = (uint32_t)value->size, .data = value->data};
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
    *out = keep(a, value);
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
                 bool agreed, struct piece *out)
{
    struct assembly *a = &from->step->assembly;
    size_t *sum = agreed ? &a->agreed : &a->listed;

    if (from->waits || *sum >= LISTED_BYTES_MAX ||
        assemble(from, string, string->size, out) != STATUS_OK)
        return false;
    *sum += string->size;
    return true;
}

static bool stream_keeps_previous(const struct source *from)
{
    return event_logs_content(&from->step->run.m->events, from->keyspace) &
           CONTENT_PREVIOUS;
}

/* Returns the text of the document in `record`, or nothing if it is too large
 * or `from` waits. */
static struct piece list_document(struct source *from, struct slice record)
{
    struct assembly *a = &from->step->assembly;
    struct json_stored document = {record, read_page, from};
    struct blob *text = NULL;

    if (from->waits || a->agreed >= LISTED_BYTES_MAX)
        return (struct piece){0};
    from->waits = json_value_text(&document, LISTED_DOCUMENT_BYTES_MAX,
                                  &text) == STATUS_INCOMPLETE &&
                  !PLANTED(DOCUMENT_IF_CACHED);
    a->agreed += text ? text->size : 0;
    return text ? keep(a, text) : (struct piece){0};
}

/* The same for the document in `row`, if it has one. */
static struct piece list_document_in(struct source *from,
                                     struct overlay_row *row)
{
    struct overlay_record r;
    struct layout_value v;
    enum status st =
        overlay_read(from->overlay, row, LAYOUT_VALUE_HEADER_BYTES, &r);

    from->waits |= st == STATUS_INCOMPLETE;
    return st == STATUS_OK && r.present && !layout_value_parse(r.bytes, &v) &&
                   v.type == LAYOUT_TYPE_JSON
               ? list_document(from, r.bytes)
               : (struct piece){0};
}

/* Replaces the record in `c->previous` with its value, unless `from` waits. */
static void list_previous(struct source *from, struct made_change *c)
{
    const struct slice stored = machine_bytes(from->step, c->previous);
    struct paged_string string;
    struct piece value = {0};

    if (c->notes & WATCH_HAD_DOCUMENT)
        value = list_document(from, stored);
    else if (!paged_string_parse(stored, &string) &&
             string.size <= WATCH_PREVIOUS_BYTES_MAX)
        list(from, &string, stream_keeps_previous(from), &value);
    if (!from->waits)
        c->previous = value;
    if (value.where != PIECE_NONE)
        c->flags = WATCH_HAD_PREVIOUS;
}

/* An overwritten value can still be read here, because its pages stay until a
 * later entry reclaims them. */
void machine_assemble_previous(struct doing *d, struct result *r)
{
    struct machine_step *s = d->s;
    struct assembly *a = &s->assembly;
    struct source from = {s, machine_calls_overlay(s)};

    if (!a->is_listing)
        a->result = *r;
    *r = a->result;
    for (unsigned i = s->entry_made; i < s->n_made; i++) {
        struct made_change *c = &s->made[i];

        from.keyspace = c->keyspace;
        if (c->flags == WATCH_HAD_LARGE && c->previous.where != PIECE_NONE)
            list_previous(&from, c);
        if (c->is_record) {
            const struct piece text =
                list_document(&from, machine_bytes(s, c->value));

            c->is_record = from.waits;
            c->value = from.waits ? c->value : text;
        }
    }
    s->waits = a->is_listing = a->has_previous = from.waits;
}

static struct old_value *old_value_of(const struct assembly *a,
                                      const struct overlay_row *row)
{
    struct old_value *all = (void *)a->old_values.data;
    const size_t i = row->note.old_value;

    return i < a->old_values.size / sizeof *all && all[i].row == row ? &all[i]
                                                                     : NULL;
}

static void save_old_value(struct assembly *a, struct overlay_row *row,
                           struct piece value)
{
    row->note.old_value =
        (uint32_t)(a->old_values.size / sizeof(struct old_value));
    buf_append(&a->old_values, &(struct old_value){row, value},
               sizeof(struct old_value));
}

struct saving_keys {
    struct source from;
    const struct call_words *call;
    size_t held; /* bytes in the overlay, or requested for it */
    bool documents;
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
    const bool agreed = stream_keeps_previous(&x->from);
    struct paged_string string;
    struct overlay_row *row;
    struct piece value = {0};

    if (!(use & USE_WRITE) || !key.size || key.size > KEY_BYTES_MAX ||
        !machine_owns(x->from.step->run.m, slot_in(x->from.keyspace, key)))
        return true;
    row = row_of(&x->from, key);
    if (x->call->kind->last != 1)
        load_flat(x, row);
    if (old_value_of(a, row))
        return true;
    if (x->documents)
        value = list_document_in(&x->from, row);
    if (value.where != PIECE_NONE ||
        (find(&x->from, row, &string) == STATUS_OK && !x->from.waits &&
         string.size <= WATCH_PREVIOUS_BYTES_MAX &&
         ((!agreed && !is_wanted(&x->from, key, string.size)) ||
          list(&x->from, &string, agreed, &value))))
        save_old_value(a, row, value);
    return true;
}

bool machine_assemble_before(struct doing *d, struct overlay *overlay,
                             const struct call_words *w)
{
    struct saving_keys x = {{d->s, overlay, d->keyspace}, w,
                            overlay_bytes(overlay),
                            machine_content(d) & CONTENT_DOCUMENTS};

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
    if (c->wanted && list(from, &string, false, &c->value))
        c->type = LAYOUT_TYPE_BYTES;
}

/* Looking at a change costs about a quarter of a step. */
static void pause_in_scan(unsigned i)
{
    if (i % 64 == 63)
        pause_point(16);
}

bool machine_assemble_after(struct doing *d, struct overlay *overlay,
                            unsigned first)
{
    struct machine_step *s = d->s;
    struct source from = {s, overlay, d->keyspace};

    for (unsigned i = first; i < s->n_made; i++) {
        struct made_change *c = &s->made[i];

        pause_in_scan(i);
        if (c->type == LAYOUT_TYPE_PAGED)
            list_new_value(&from, c);
        else if (c->type == LAYOUT_TYPE_JSON && c->kind == CHANGE_PUT &&
                 c->notes & WATCH_LISTED && c->value.where == PIECE_NONE)
            c->value = list_document_in(&from, row_of(&from, c->key));
    }
    if (from.waits)
        return false;
    for (unsigned i = first; i < s->n_made; i++) {
        struct made_change *c = &s->made[i];

        pause_in_scan(i);
        if (c->flags == WATCH_HAD_LARGE && s->assembly.old_values.size)
            list_old_value(&from, c);
        /* JSON.MSET may change the key again. */
        if (c->type == LAYOUT_TYPE_JSON && c->flags && c->value.size)
            save_old_value(&s->assembly, row_of(&from, c->key), c->value);
    }
    buf_clear(&s->assembly.old_values);
    return true;
}
