/* libraries.c - see libraries.h. */
#include "node/shell/scripts/libraries.h"

#include "node/shell/node.h"
#include "proto/call/eval.h"

/* Read timeouts. They are short, because the group's other scripts wait. */
enum { VERSION_MS = 1000, VALUE_MS = 4000 };
enum { READ_VERSION, READ_VALUE }; /* values of origin.tag */

struct libraries {
    uv_mutex_t lock;
    struct library_set *copy; /* NULL until the first read */
    struct libraries_request *waiting;
};

struct libraries *libraries_new(void)
{
    struct libraries *all = xcalloc(1, sizeof *all);

    if (uv_mutex_init(&all->lock))
        node_die("libraries", "cannot make a lock");
    return all;
}

static void read_store(struct libraries *all, struct loop *l,
                       struct libraries_request *q, uint32_t what)
{
    instant now = node_now();
    const struct request read = {
        .from = {.conn = LIBRARIES_CONN, .id = (uintptr_t)q, .tag = what},
        .operation = {.op = OP_GET, .key = slice_str(EVAL_LIBRARIES_KEY),
                      .flags = what == READ_VERSION ? OPERATION_META : 0},
        .deadline =
            instant_add(now, MS(what == READ_VERSION ? VERSION_MS : VALUE_MS)),
        .internal_keyspace = true};

    uv_mutex_lock(&all->lock);
    q->next = all->waiting;
    all->waiting = q;
    uv_mutex_unlock(&all->lock);
    loop_step(l, &(struct event){.type = EVENT_REQUEST, .now = now,
                                 .request = &read});
}

void libraries_confirm(struct libraries *all, struct loop *l,
                       struct libraries_request *q)
{
    read_store(all, l, q, READ_VERSION);
}

/* Unlinks and returns a request, or NULL if libraries_stop() already took
 * it. */
static struct libraries_request *take_request(struct libraries *all,
                                              uint64_t id)
{
    struct libraries_request **at = &all->waiting, *q;

    uv_mutex_lock(&all->lock);
    while (*at && (uintptr_t)*at != id)
        at = &(*at)->next;
    q = *at;
    if (q)
        *at = q->next;
    uv_mutex_unlock(&all->lock);
    return q;
}

/* Returns a reference to the cached set if it has this version, else NULL. */
static struct library_set *copy_at(struct libraries *all, uint64_t version)
{
    struct library_set *s;

    uv_mutex_lock(&all->lock);
    s = all->copy && all->copy->version == version ? library_set_ref(all->copy)
                                                   : NULL;
    uv_mutex_unlock(&all->lock);
    return s;
}

static void replace_copy(struct libraries *all, struct library_set *s)
{
    struct library_set *old;

    uv_mutex_lock(&all->lock);
    old = all->copy;
    all->copy = library_set_ref(s);
    uv_mutex_unlock(&all->lock);
    library_set_unref(old);
}

void libraries_on_reply(struct libraries *all, struct loop *l,
                        const struct effect *e)
{
    const struct reply *r = &e->reply.reply;
    struct libraries_request *q = take_request(all, e->reply.to.id);
    bool exists = r->status == STATUS_OK;
    uint64_t version = exists ? r->version : 0;
    struct library_set *current;

    if (!q)
        return;
    if (!exists && r->status != STATUS_NOT_FOUND) {
        q->done(q, NULL);
        return;
    }
    current = copy_at(all, version);
    if (!current && exists && e->reply.to.tag == READ_VERSION) {
        read_store(all, l, q, READ_VALUE);
        return;
    }
    if (!current) {
        current = library_set_new(exists ? r->value : slice_str(""), version);
        replace_copy(all, current);
    }
    q->done(q, current);
}

struct libraries_request *libraries_stop(struct libraries *all)
{
    struct libraries_request *waiting;

    replace_copy(all, NULL);
    uv_mutex_lock(&all->lock);
    waiting = all->waiting;
    all->waiting = NULL;
    uv_mutex_unlock(&all->lock);
    return waiting;
}
