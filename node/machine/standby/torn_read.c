/* torn_read.c - see torn_read.h. */
#include "node/machine/standby/torn_read.h"

#include "node/machine/standby/replay_state.h"
#include "node/machine/state/tree_owner.h"
#include "node/store/layout.h"
#include "proto/slot.h"
#include "proto/standby/replay_torn.h"

enum { BATCH_BYTES = 16 << 10 };

struct search {
    const struct copy_source *view;
    struct replay_state state;
    struct replay_torn reply;
    struct buf counter, deletions;
};

static enum status read_state(struct search *s)
{
    const struct copy_source *view = s->view;
    struct copy_item counter = {COPY_RECORD, SLOT_COUNT,
                                layout_single_key(LAYOUT_NEXT_TREE)};
    struct slice record;
    size_t size;

    if (view->get(view->of, counter.key, &counter.value, &size))
        copy_item_append(&counter, &s->counter);
    if (view->get(view->of, layout_single_key(LAYOUT_SLOTS), &record, &size))
        s->reply.open_slot = open_slot_number(open_slot_stored(record));
    return view->get(view->of, replay_state_key(), &record, &size)
               ? replay_state_load(&s->state, record)
               : STATUS_OK;
}

/* Lists the iterator's key if its tree may be torn. */
static enum status examine(struct search *s, struct slice key)
{
    const struct copy_source *view = s->view;
    const struct torn_trees *torn = &s->state.torn;
    const struct copy_item gone = {COPY_GONE, s->reply.open_slot, key,
                                   slice_str("")};
    struct layout_value v;
    struct slice user_key;
    uint32_t keyspace;
    uint64_t tree;
    enum status st = layout_data_key_parse(key, &keyspace, &user_key);

    if (st != STATUS_OK || keyspace < torn->keyspace ||
        slot_in(keyspace, user_key) != s->reply.open_slot)
        return st;
    st = layout_value_parse(
        view->head ? view->head(view->of) : view->value(view->of), &v);
    if (st != STATUS_OK || v.type == LAYOUT_TYPE_BYTES ||
        v.version < torn->version)
        return st;
    st = tree_named_by(view->value(view->of), &tree);
    if (tree && (keyspace > torn->keyspace || tree >= torn->tree))
        copy_item_append(&gone, &s->deletions);
    return st;
}

static enum status scan(struct search *s, struct slice at)
{
    static const uint8_t first = LAYOUT_DATA;
    const struct copy_source *view = s->view;
    enum status st = STATUS_OK;
    struct slice key;

    view->seek(view->of, at.size ? at : slice_of(&first, 1));
    for (unsigned n = 1; st == STATUS_OK && view->key(view->of, &key) &&
                         key.data[0] == LAYOUT_DATA; n++) {
        if (n == COPY_KEYS_MAX || s->deletions.size >= BATCH_BYTES ||
            (view->enough && n % 256 == 0 && view->enough(view->of))) {
            s->reply.next = key;
            break;
        }
        st = examine(s, key);
        view->next(view->of);
    }
    return st;
}

enum status torn_read(const struct copy_source *view, struct slice at,
                      struct buf *out)
{
    struct search s = {.view = view, .reply.open_slot = REPLAY_NO_SLOT};
    enum status st =
        at.size && at.data[0] != LAYOUT_DATA ? STATUS_INVALID : read_state(&s);

    if (st == STATUS_OK && s.reply.open_slot != REPLAY_NO_SLOT &&
        s.state.torn.version != UINT64_MAX)
        st = scan(&s, at);
    s.reply.position = s.state.position;
    s.reply.counter = buf_slice(&s.counter);
    s.reply.deletions = buf_slice(&s.deletions);
    if (st == STATUS_OK)
        replay_torn_encode(&s.reply, out);
    buf_release(&s.counter);
    buf_release(&s.deletions);
    return st;
}
