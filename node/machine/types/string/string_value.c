/* string_value.c - see string_value.h. */
#include "node/machine/types/string/string_value.h"

#include <assert.h>

#include "proto/old_levels.h"

/* A change of up to PATCH_BYTES can be made without copying its page. */
enum { PAGE = STRING_PAGE_BYTES, PATCH_BYTES = 4 };

static bool may_page(struct call *c)
{
    return call_may_page(c, SINCE_7);
}

size_t string_bit_bytes_max(struct call *c)
{
    /* A cross-group commit has no level of its own, but allows everything. */
    return call_may_page(c, LEVEL_OF_SPARSE_STRINGS) ||
                   (c->host->applies && call_allows(c, LEVEL_OF_SPARSE_STRINGS))
               ? STRING_SPARSE_MAX
               : STRING_DENSE_MAX;
}

bool string_open(struct call *c, struct slice key, uint32_t want,
                 struct string_value *s)
{
    struct held h;

    call_read_record(c, key, want > PAGE && may_page(c) ? PAGE : want, &h);
    s->call = c;
    s->key = key;
    s->present = h.present;
    s->deadline = h.deadline;
    s->is_paged = call_is_paged(c, &h, &s->paged);
    s->size = s->is_paged ? s->paged.size : h.size;
    s->window = h.body;
    s->window_at = 0;
    s->edited = NULL;
    if (layout_public_type(h.type) == LAYOUT_TYPE_BYTES)
        return true;
    call_wrong_type(c);
    return false;
}

/* ---- reading ---- */

static void load_prefix(struct string_value *s, size_t size)
{
    struct held h;

    call_read_record(s->call, s->key, (uint32_t)size, &h);
    s->window = h.body;
}

void string_select(struct string_value *s, size_t at, size_t end)
{
    struct call *c = s->call;

    end = MIN_OF(end, s->size);
    if (s->is_paged || at >= end || end <= s->window.size)
        return;
    if (!c->host->read_range) {
        load_prefix(s, end);
        return;
    }
    s->window.size = 0;
    s->window_at = at;
    call_stop(c, c->host->read_range(c, s->key, at, end - at, &s->window));
}

void string_select_all(struct string_value *s)
{
    if (!s->is_paged && s->window.size < s->size)
        load_prefix(s, s->size);
}

static enum status from_host(void *arg, uint64_t tree, uint32_t page,
                             struct slice *out)
{
    struct call *c = arg;

    return call_aborted(c) ? STATUS_INCOMPLETE
                           : c->host->page(c, tree, page, out);
}

/* Reads a page of the string. It is empty if it is not stored (all zeroes), is
 * not in memory, or the command is aborted. So is a directory. */
static struct string_page read_page(struct string_value *s, uint32_t page)
{
    struct string_page found;

    call_stop(s->call,
              paged_string_page(&s->paged, page, from_host, s->call, &found));
    return found;
}

static struct slice read_directory(struct string_value *s, uint32_t page)
{
    struct slice links;

    call_stop(s->call, paged_string_directory(&s->paged, page, from_host,
                                              s->call, &links));
    return links;
}

static size_t link_offset(uint32_t index)
{
    return (size_t)(index % DIRECTORY_PAGES) * LINK_BYTES;
}

/* The offset of the first stored page from `page` on, but at most `end`. */
static size_t next_stored(struct string_value *s, uint32_t page, size_t end)
{
    const struct paged_string *p = &s->paged;
    const bool sparse = paged_string_is_sparse(p);

    while (!sparse && (size_t)page * PAGE < end && !paged_string_has(p, page))
        page += get_u64(p->stored + (size_t)page / 64 * 8) ? 1 : 64 - page % 64;
    while (sparse && (size_t)page * PAGE < end) {
        const struct slice links = read_directory(s, page);
        const uint32_t next = page - page % DIRECTORY_PAGES + DIRECTORY_PAGES;

        for (; links.size && page < next; page++)
            if (get_u32(links.data + link_offset(page)))
                return MIN_OF((size_t)page * PAGE, end);
        page = next;
    }
    return MIN_OF((size_t)page * PAGE, end);
}

struct slice string_span(struct string_value *s, size_t at, size_t end)
{
    const uint32_t page = (uint32_t)(at / PAGE);
    struct slice bytes;
    size_t skip;

    assert(at < end);
    if (at >= s->size)
        return (struct slice){.size = end - at};
    bytes = s->is_paged ? read_page(s, page).bytes : s->window;
    skip = s->is_paged ? at % PAGE : at - s->window_at;
    if (skip < bytes.size)
        return slice_of(bytes.data + skip, MIN_OF(bytes.size - skip, end - at));
    if (s->is_paged)
        end = next_stored(s, page + 1, MIN_OF(end, s->size));
    return (struct slice){.size = end - at};
}

void string_get(struct string_value *s, size_t at, size_t size, uint8_t *out)
{
    for (size_t done = 0; done < size;) {
        const struct slice span = string_span(s, at + done, at + size);

        if (span.data)
            memcpy(out + done, span.data, span.size);
        else
            memset(out + done, 0, span.size);
        done += span.size;
    }
}

/* ---- writing ---- */

/* Strips trailing zeroes, but not from the first `least` bytes. */
static struct slice trimmed(struct slice bytes, size_t least)
{
    while (bytes.size >= least + 8 && !get_u64(bytes.data + bytes.size - 8))
        bytes.size -= 8;
    while (bytes.size > least && !bytes.data[bytes.size - 1])
        bytes.size--;
    return bytes;
}

/* Writes `bytes` at offset `at` of a page, and pads it to at least `size`. */
static void write_page(struct string_value *s, struct string_page old,
                       size_t size, size_t at, struct slice bytes)
{
    struct call *c = s->call;
    const size_t kept = old.bytes.size;
    uint8_t *data = NULL;

    size = MAX_OF(size, kept);
    if (call_over(c))
        return;
    if (c->host->page_patch && bytes.size <= PATCH_BYTES &&
        at + PATCH_BYTES <= kept)
        call_stop(c, c->host->page_patch(c, s->paged.tree, old.number, size, at,
                                         &data));
    else
        call_stop(c, c->host->page_write(c, s->paged.tree, old.number, size,
                                         kept, &data));
    if (call_over(c))
        return;
    memset(data + kept, 0, size - kept);
    memcpy(data + at, bytes.data, bytes.size);
}

/* Enters a newly stored page into a sparse string's directory. */
static void link_page(struct string_value *s, uint32_t page, uint32_t number)
{
    struct paged_string *p = &s->paged;
    uint8_t *root = p->stored + link_offset(page / DIRECTORY_PAGES);
    const struct slice links = read_directory(s, page);
    uint8_t link[LINK_BYTES];

    if (call_over(s->call))
        return;
    if (!links.size)
        put_u32(root, ++p->numbers);
    p->used += 1 + !links.size;
    put_u32(link, number + 1);
    write_page(s, (struct string_page){get_u32(root) - 1, links}, PAGE,
               link_offset(page), slice_of(link, sizeof link));
}

/* Writes `bytes` at offset `at` of a page, unless that changes nothing. */
static void put_in_page(struct string_value *s, uint32_t page, size_t at,
                        struct slice bytes)
{
    struct string_page old = read_page(s, page);
    const size_t size = old.bytes.size;

    bytes = trimmed(bytes, size - MIN_OF(at, size));
    if (call_over(s->call) || !bytes.size ||
        (at + bytes.size <= size &&
         !memcmp(old.bytes.data + at, bytes.data, bytes.size)))
        return;
    if (!paged_string_is_sparse(&s->paged)) {
        old.number = page;
        s->paged.stored[page / 8] |= (uint8_t)(1 << page % 8);
    } else if (!size) {
        old.number = s->paged.numbers++;
        link_page(s, page, old.number);
    }
    write_page(s, old, at + bytes.size, at, bytes);
}

void string_put(struct string_value *s, size_t at, struct slice bytes)
{
    assert(at + bytes.size <= s->size);
    if (!s->is_paged && bytes.size)
        memcpy(s->edited + at, bytes.data, bytes.size);
    for (size_t done = 0, n; s->is_paged && done < bytes.size; done += n) {
        const size_t skip = (at + done) % PAGE;

        n = MIN_OF(bytes.size - done, PAGE - skip);
        put_in_page(s, (uint32_t)((at + done) / PAGE), skip,
                    slice_of(bytes.data + done, n));
    }
}

/* Gives the string a new tree without pages, which reads as all zeroes. */
static void new_tree(struct string_value *s)
{
    struct call *c = s->call;

    s->is_paged = true;
    s->paged = (struct paged_string){.size = (uint32_t)s->size};
    call_stop(c, c->host->new_tree(c, s->key, &s->paged.tree));
}

static bool needs_pages(struct string_value *s)
{
    return !s->is_paged && s->size > STRING_FLAT_MAX &&
           (may_page(s->call) || s->size > STRING_DENSE_MAX) &&
           !call_over(s->call);
}

static void convert(struct string_value *s)
{
    new_tree(s);
    string_put(s, 0, s->window);
}

/* If a paged string becomes sparse, its pages keep their numbers. */
static void grow_paged(struct string_value *s)
{
    const struct paged_string was = s->paged;

    s->paged.size = (uint32_t)s->size;
    if (paged_string_is_sparse(&was) || !paged_string_is_sparse(&s->paged))
        return;
    s->paged = (struct paged_string){was.tree, (uint32_t)s->size,
                                     .numbers = paged_string_pages(&was)};
    for (uint32_t page = 0; page < paged_string_pages(&was); page++)
        if (paged_string_has(&was, page))
            link_page(s, page, page);
}

void string_create(struct call *c, struct slice key, size_t size,
                   struct string_value *s)
{
    *s = (struct string_value){.call = c, .key = key, .size = size};
    new_tree(s);
}

bool string_edit(struct string_value *s, size_t size)
{
    struct call *c = s->call;

    assert(size <= STRING_SPARSE_MAX);
    string_select_all(s);
    if (call_over(c))
        return false;
    s->size = MAX_OF(s->size, size);
    if (s->is_paged) {
        grow_paged(s);
    } else if (s->size > s->window.size && needs_pages(s)) {
        convert(s); /* to pages now, to avoid allocating the padding */
    } else if ((s->edited = call_alloc(c, s->size + 1))) {
        string_put(s, 0, s->window);
        memset(s->edited + s->window.size, 0, s->size - s->window.size);
        s->window = slice_of(s->edited, s->size);
    }
    return !call_over(c);
}

void string_save(struct string_value *s, enum key_event key_event)
{
    struct held h = {
        .present = true, .deadline = s->deadline, .body = s->window};
    uint8_t body[PAGED_STRING_BODY_MAX];

    if (needs_pages(s))
        convert(s);
    if (s->is_paged) {
        h.type = LAYOUT_TYPE_PAGED;
        h.flags = LAYOUT_TREE;
        h.flags |= paged_string_is_sparse(&s->paged) ? SPARSE_RECORD_FLAG : 0;
        h.body = paged_string_body(&s->paged, body);
    }
    h.size = (uint32_t)h.body.size;
    call_write(s->call, s->key, &h);
    if (key_event != KEY_EVENT_NONE)
        call_key_event(s->call, s->key, key_event);
}

void string_copy_pages(struct call *c, struct slice from, struct slice to)
{
    struct string_value source, copy;
    struct slice span;

    if (!string_open(c, from, 0, &source) || call_over(c))
        return;
    assert(source.is_paged);
    string_create(c, to, source.size, &copy);
    copy.deadline = source.deadline;
    for (size_t at = 0; at < source.size; at += span.size) {
        span = string_span(&source, at, source.size);
        if (span.data)
            string_put(&copy, at, span);
    }
    string_save(&copy, KEY_EVENT_NONE);
}
