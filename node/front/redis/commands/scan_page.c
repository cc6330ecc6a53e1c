/* scan_page.c - SCAN: returns one page and the cursor of the next.
 *
 * Every group is asked for some keys, starting at the same position. The reply
 * contains the keys before the lowest position at which a group stopped. A
 * cursor is thus one position in the order of all keys, whichever groups own
 * them at the time. A first page that is also the last shows one moment.
 *
 * If this node does not remember a cursor, it first searches for the position
 * (cursor.h) by requesting ordinary pages of keys. */
#include "node/front/redis/admin/share.h"
#include "node/front/redis/commands/cursor.h"
#include "node/front/redis/commands/key_walk.h"
#include "proto/base/glob.h"

enum {
    SCAN_COUNT = 10, /* default COUNT for one group */
    SCAN_COUNT_MAX = 10000,
    GROUP_KEYS = 32, /* keys that are worth a request to a group */
    COUNT_GROUPS = 8, /* a small COUNT is divided among at most so many */
    /* Most remembered positions tried for an unknown cursor. */
    GUESSES = 8,
    GUESS_KEYS = 1000, /* minimum keys searched per guess */
    GUESS_PAGES = 10,  /* additional pages searched per guess */
};

static struct redis_cursors *cursors_of(const struct redis_cmd *cmd)
{
    return cmd->client->door->l->node->redis_cursors;
}

/* Makes the scan of every group continue at the key `place`. */
static void seek_to(struct key_walk *w, struct slice place)
{
    buf_clear(&w->low);
    buf_append(&w->low, place.data, place.size);
    for (uint32_t i = 0; i < w->n; i++) {
        buf_clear(&w->v[i].next);
        buf_append(&w->v[i].next, place.data, place.size);
    }
}

/* ---- searching for a cursor's position ---- */

/* Chooses the next range to search: the keys after a position that a recent
 * scan has visited or, as a last resort, all keys. */
static void search_next(struct redis_cmd *cmd, struct key_walk *w)
{
    struct buf near = {0};

    w->guessing = w->guess < GUESSES &&
                  redis_cursors_near(cursors_of(cmd), cmd->database, w->guess,
                                     &near);
    w->guess = w->guessing ? w->guess + 1 : GUESSES;
    seek_to(w, buf_slice(&near));
    buf_release(&near);
}

/* Ends the search for the cursor's position. The scan resumes at the key
 * `place`, with a random page length. */
static void search_ends(struct redis_cmd *cmd, struct key_walk *w,
                        struct slice place)
{
    struct rng *rng = &cmd->client->door->rng;

    seek_to(w, place);
    w->sought = 0;
    w->keys_max += (uint32_t)rng_below(rng, w->keys_max + 1);
}

/* Returns true if `key` sorts before the best match, or there is none yet. */
static bool comes_first(const struct key_walk *w, struct slice key)
{
    return !w->high.size || slice_compare(key, buf_slice(&w->high)) < 0;
}

/* Searches one group's page for the lowest key that matches the cursor. */
static void search_page(struct redis_cmd *cmd, uint32_t part,
                        struct scan_page *page)
{
    struct key_walk *w = cmd->data;
    struct scan_record k;

    while (scan_page_record(page, &k) && comes_first(w, k.key))
        if (redis_cursor_is(w->sought, cmd->database, k.key)) {
            buf_clear(&w->high);
            buf_append(&w->high, k.key.data, k.key.size);
        }
    if (!w->guessing && comes_first(w, page->next))
        redis_walk_advance(cmd, part, page);
}

/* Ends or continues the search after all groups have replied. */
static void search_over(struct redis_cmd *cmd, struct key_walk *w)
{
    /* Stop if the cursor's key was found, or if all keys were searched. */
    if (w->high.size || !w->guessing)
        search_ends(cmd, w, buf_slice(&w->high));
    else
        search_next(cmd, w);
}

/* ---- SCAN ---- */

/* Returns the size of a page, for a COUNT that is 0 if absent. Every page asks
 * all `groups`, so it grows with them to keep the cost per key low. */
static uint32_t page_keys(uint32_t count, uint32_t groups)
{
    uint32_t each = count ? MIN_OF(count / COUNT_GROUPS, (uint32_t)GROUP_KEYS)
                          : GROUP_KEYS;
    uint32_t least = MIN_OF(each * groups, (uint32_t)SCAN_COUNT_MAX);

    return !count && groups == 1 ? SCAN_COUNT : MAX_OF(count, least);
}

/* Returns the number of keys to request from each group. It exceeds an even
 * share, because the page ends at the lowest position at which a group
 * stops. */
static uint32_t keys_of_each(const struct key_walk *w)
{
    return w->n > 1 ? w->keys_max / w->n + 3 : w->keys_max;
}

static void page_ask(struct redis_cmd *cmd, uint32_t i, struct operation *o)
{
    struct key_walk *w = cmd->data;
    struct key_walk_part *p = &w->v[i];
    struct scan s = {
        .group = p->group,
        .key = slice_str(p->group ? "" : "-"),
        .flags = SCAN_KEYS_ONLY,
        .keys_max = keys_of_each(w),
        .begin = buf_slice(&p->next),
        .pattern = buf_slice(&w->pattern),
    };

    if (w->sought) {
        s.keys_max = w->guessing ? GUESS_KEYS + GUESS_PAGES * s.keys_max : 0;
        s.bytes_max = SCAN_PAGE_BYTES_MAX;
        s.pattern.size = 0;
    }
    o->op = OP_SCAN;
    redis_walk_bound(w, &s);
    buf_clear(&p->ask);
    scan_encode(&s, &p->ask);
    o->value = buf_slice(&p->ask);
}

static bool page_gather(struct redis_cmd *cmd, uint32_t part,
                        const struct operation_reply *r)
{
    struct key_walk *w = cmd->data;
    struct scan_page page;

    if (!redis_walk_page(cmd, part, r, &page))
        return false;
    if (w->sought) {
        search_page(cmd, part, &page);
        return true;
    }
    buf_clear(&w->v[part].page);
    buf_append(&w->v[part].page, r->value.data, r->value.size);
    return true;
}

/* Returns the lowest position at which a group stopped, or an empty slice if
 * all groups reached their end. */
static struct slice end_of_page(const struct key_walk *w)
{
    struct slice end = slice_of("", 0);
    struct scan_page page;

    for (uint32_t i = 0; i < w->n; i++)
        if (scan_page_decode(buf_slice(&w->v[i].page), &page) == STATUS_OK &&
            page.flags & SCAN_PAGE_MORE &&
            (!end.size || slice_compare(page.next, end) < 0))
            end = page.next;
    return end;
}

/* Adds one group's matching keys before `end` to the reply. */
static void take_keys(struct redis_cmd *cmd, const struct key_walk_part *p,
                      struct slice end)
{
    const struct key_walk *w = cmd->data;
    struct scan_page page;
    struct scan_record k;

    if (scan_page_decode(buf_slice(&p->page), &page) != STATUS_OK)
        return;
    while (scan_page_record(&page, &k)) {
        if (end.size && slice_compare(k.key, end) >= 0)
            break;
        if (w->filters && !glob_match(redis_kept_arg(cmd, cmd->flags), k.key))
            continue;
        if (w->type && !scan_type_is(k.type, redis_kept_arg(cmd, w->type)))
            continue;
        cmd->sum++;
        resp_bulk(&cmd->gathered, k.key);
    }
}

static void page_whole(struct redis_cmd *cmd, enum redis_more *more)
{
    struct key_walk *w = cmd->data;
    struct slice end;
    struct buf place = {0};

    if (w->sought) {
        search_over(cmd, w);
        *more = REDIS_MORE;
        return;
    }
    redis_walk_whole(cmd, more);
    if (*more != REDIS_DONE) {
        if (!w->tag) /* else earlier pages covered only the share */
            buf_append(&place, w->low.data, w->low.size);
        w->tag = 0;
        seek_to(w, buf_slice(&place));
        buf_release(&place);
        return;
    }
    end = end_of_page(w);
    for (uint32_t i = 0; i < w->n; i++)
        take_keys(cmd, &w->v[i], end);
    if (end.size)
        w->cursor = redis_cursors_put(cursors_of(cmd), cmd->database, end) |
                    (uint64_t)w->tag << CURSOR_TAG_SHIFT;
}

static void page_joined(struct redis_cmd *cmd, struct buf *out)
{
    struct key_walk *w = cmd->data;
    char text[RESP_INTEGER_SIZE];

    resp_array(out, 2);
    resp_bulk(out, slice_of(text, resp_from_integer(text,
                                                    (int64_t)w->cursor)));
    redis_keys_joined(cmd, out);
}

unsigned redis_scan_take_tag(const struct redis_client *c, uint64_t *cursor)
{
    const unsigned tag = (unsigned)(*cursor >> CURSOR_TAG_SHIFT);
    bool current;

    if (!redis_cursor_has_place(*cursor)) {
        *cursor = 0;
        return redis_share_tag(c);
    }
    if (!tag)
        return 0;
    current = redis_share_is_current(c->door, tag);
    *cursor = current ? *cursor - ((uint64_t)tag << CURSOR_TAG_SHIFT) : 0;
    return current ? tag : 0;
}

/* Parses MATCH, COUNT and TYPE, and sets `cmd->flags` to the pattern's index.
 * Returns an error or NULL. */
static const char *scan_options(struct redis_cmd *cmd, struct key_walk *w,
                                const struct redis_args *a, bool *nothing)
{
    int64_t n;

    for (uint32_t i = 2; i + 1 < a->n; i += 2) {
        if (redis_arg_is(a, i, "COUNT")) {
            if (!resp_to_integer(redis_arg(a, i + 1), &n))
                return "ERR value is not an integer or out of range";
            if (n < 1)
                return "ERR syntax error";
            w->keys_max = (uint32_t)MIN_OF(n, SCAN_COUNT_MAX);
        } else if (redis_arg_is(a, i, "MATCH")) {
            cmd->flags = i + 1;
        } else if (redis_arg_is(a, i, "TYPE")) {
            w->type = i + 1;
        } else {
            return "ERR syntax error";
        }
    }
    /* Skip the scan for an empty pattern: it matches only the empty key, which
     * cannot exist. */
    *nothing |= cmd->flags && !redis_arg(a, cmd->flags).size;
    return a->n % 2 ? "ERR syntax error" : NULL;
}

/* Moves the walk to the cursor's position, or starts a search for it. */
static void find_place(struct redis_cmd *cmd, struct key_walk *w,
                       uint64_t cursor)
{
    struct buf next = {0};

    if (!cursor || redis_cursors_find(cursors_of(cmd), cursor, cmd->database,
                                      &next)) {
        seek_to(w, buf_slice(&next));
    } else {
        w->sought = cursor;
        search_next(cmd, w);
    }
    buf_release(&next);
}

void redis_scan(struct redis_cmd *cmd, const struct redis_args *a)
{
    const struct cluster_map *map = redis_walk_map(cmd);
    const char *error;
    bool nothing = false;
    int64_t number;
    uint64_t cursor;
    unsigned tag;
    struct key_walk *w;

    if (!map)
        return;
    if (!resp_to_integer(redis_arg(a, 1), &number)) {
        redis_fail(cmd, "ERR invalid cursor");
        return;
    }
    cursor = (uint64_t)number;
    if (cursor >> CURSOR_TAG_SHIFT >= SHARE_TAGS) {
        redis_fail(cmd, "ERR invalid cursor: it was not returned by a SCAN of "
                        "this cluster");
        return;
    }
    tag = redis_scan_take_tag(cmd->client, &cursor);
    w = redis_walk_all(cmd, map, tag != 0);
    w->tag = tag;
    error = scan_options(cmd, w, a, &nothing);
    if (error) {
        redis_fail(cmd, error);
        return;
    }
    /* Reply with an empty page if no key can match, or if there is no group to
     * scan for this client. */
    if (nothing || !w->n) {
        page_joined(cmd, redis_begin(cmd));
        redis_end(cmd);
        return;
    }
    find_place(cmd, w, cursor);
    if (cmd->flags)
        redis_walk_pattern(cmd, redis_arg(a, cmd->flags));
    w->keys_max = page_keys(w->keys_max, w->n);
    redis_keep(cmd, a);
    cmd->whole = page_whole;
    if (cursor)
        redis_go_parts(cmd, w->n, page_ask, page_gather, page_joined);
    else
        redis_walk_go(cmd, page_ask, page_gather, page_joined);
}
