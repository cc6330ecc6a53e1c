/* shard_options.c - the defaults of a shard's options. See shard.h. */
#include "node/core/budget.h"
#include "node/core/shard.h"
#include "node/machine/pause.h"
#include "node/machine/view.h"

enum {
    LOG_TRAILING = 4096,        /* flushed entries kept for slow followers */
    VERIFY_EVERY_MS = 24 * 3600 * 1000,
    VERIFY_PIECE_BYTES = 4 << 20, /* takes tens of ms to read */
    REQUEST_BYTES = 512, /* memory assumed per request, to limit their number */
};

void shard_options_complete(struct shard_options *o)
{
    if (!o->shards)
        o->shards = 1;
    if (!o->election.ms)
        o->election = MS(ELECTION_MS_DEFAULT);
    if (!o->heartbeat.ms)
        o->heartbeat = MS(100);
    if (!o->pending_bytes_max)
        o->pending_bytes_max = budget(BUDGET_PENDING_WRITES);
    if (!o->entry_bytes_max)
        o->entry_bytes_max = ENTRY_BYTES_MAX;
    if (!o->part_bytes)
        o->part_bytes = 120u << 10;
    if (!o->view_bytes_max)
        o->view_bytes_max = VIEW_BYTES_MAX;
    if (!o->pause_interval)
        o->pause_interval = PAUSE_INTERVAL;
    if (!o->transaction_bytes_max)
        o->transaction_bytes_max = TRANSACTION_BYTES_MAX;
    if (!o->reads_max)
        o->reads_max = (unsigned)(budget(BUDGET_READS) / REQUEST_BYTES);
    if (!o->forwards_max)
        o->forwards_max = (unsigned)(budget(BUDGET_FORWARDS) / REQUEST_BYTES);
    if (!o->read_key_bytes_max)
        o->read_key_bytes_max = budget(BUDGET_READS);
    if (!o->forwards_bytes_max)
        o->forwards_bytes_max = budget(BUDGET_FORWARDS);
    if (!o->tail_bytes_max)
        o->tail_bytes_max = budget(BUDGET_ENTRY_CACHE);
    if (!o->node_flush_bytes)
        o->node_flush_bytes = budget(BUDGET_UNFLUSHED_LOG);
    if (!o->group_flush_bytes)
        o->group_flush_bytes = o->node_flush_bytes;
    if (!o->log_trailing)
        o->log_trailing = LOG_TRAILING;
    if (!o->uses_bytes_max)
        o->uses_bytes_max = 28u << 20;
    if (!o->verify_every.ms)
        o->verify_every = MS(VERIFY_EVERY_MS);
    if (!o->verify_bytes)
        o->verify_bytes = VERIFY_PIECE_BYTES;
}
