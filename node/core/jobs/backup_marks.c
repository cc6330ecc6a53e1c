/* backup_marks.c - see backup_marks.h. */
#include "node/core/jobs/backup_marks.h"

#include <stdio.h>

#include "node/core/request/propose.h"
#include "node/core/request/replies.h"
#include "node/core/request/requests.h"
#include "node/core/shard_state.h"
#include "proto/backup/backup.h"
#include "proto/call/eval.h"
#include "proto/slot.h"

/* Builds a mark's key: a hash tag that maps to `slot`, then `name`. */
static void make_key(uint16_t slot, struct slice name, struct buf *key)
{
    char tag[16];
    unsigned n = 0;

    do /* terminates: every slot has a tag below 110,000 */
        snprintf(tag, sizeof tag, "{%u}", n++);
    while (slot_of(slice_str(tag)) != slot);
    buf_append(key, tag, strlen(tag));
    buf_append(key, name.data, name.size);
}

bool backup_marks_serve(struct shard *s, struct replica *r,
                        const struct routed *q, struct effects *fx)
{
    struct operation o = {.flags = OPERATION_TTL, .expire = BACKUP_MARK_MS};
    struct routed write = *q;
    struct backup_request ask;
    struct buf key = {0};

    if (backup_request_decode(q->operation->value, &ask) != STATUS_OK ||
        (ask.what != BACKUP_MARK && ask.what != BACKUP_FIND_MARK))
        return false;
    write.slot = (uint16_t)ask.view;
    make_key(write.slot, ask.at, &key);
    o.op = ask.what == BACKUP_MARK ? OP_SET : OP_EXPIRE;
    o.key = buf_slice(&key);
    write.keyspace = EVAL_STORE_KEYSPACE;
    write.operation = &o;
    write.asked = OP_BACKUP;
    propose_write(s, r, &write, fx);
    buf_release(&key);
    return true;
}
