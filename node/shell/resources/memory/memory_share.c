/* memory_share.c - see memory_share.h. */
#include "node/shell/resources/memory/memory_share.h"

#include "node/machine/calls/script/script_run.h"
#include "proto/base/macros.h"
#include "proto/value_limit.h"

#define MIB (UINT64_C(1) << 20)

/* An allowance for a connection's state, TLS records and socket buffers. */
enum { CLIENT_BYTES = 64 << 10 };

uint64_t memory_default(uint64_t machine)
{
    return MIN_OF(MAX_OF(machine / 8, 448 * MIB), 16384 * MIB);
}

uint64_t memory_for_transaction(uint64_t configured, uint64_t machine)
{
    return MIN_OF(MAX_OF(configured ? configured / 8 : machine / 32, 16 * MIB),
                  (uint64_t)TRANSACTION_BYTES_MAX);
}

/* Divides `total` among the memtables, the block cache and the row cache.
 *
 * Beyond 128 MiB, the memtables' share mostly holds dirty pages, since
 * BUDGET_UNFLUSHED_LOG separately bounds the log that a restart replays.
 *
 * The block cache is more compact, but the row cache is ten times faster. So
 * the block cache has priority only when memory is scarce, because the files'
 * indexes and filters need it. */
struct memory_share memory_share_of(uint64_t total)
{
    struct memory_share s = {
        .tables = MAX_OF(MIN_OF(total / 4, 128 * MIB), total / 16)};
    uint64_t caches = total - 2 * s.tables;

    s.blocks = MAX_OF(MIN_OF(caches - caches / 3, 256 * MIB), caches / 4);
    s.rows = caches - s.blocks;
    s.uses = total / 16;
    return s;
}

struct memory_plan memory_plan_of(const struct memory_inputs *in)
{
    const uint64_t store_min = MEMORY_MIB_MIN * MIB;
    /* Memory for the program itself and for all budgets at their minimum. */
    const uint64_t base = MEMORY_LIMIT_MIB_MIN * MIB - store_min +
                          MEMORY_LOOP_MIB * MIB * (in->loops - 1);
    struct memory_plan p = {.limited = in->limit < in->machine,
                            .limit = MIN_OF(in->limit, in->machine)};
    uint64_t room = p.limit - MIN_OF(p.limit, base);
    uint64_t store = memory_default(in->machine);

    if (p.limited) {
        store = MIN_OF(store, p.limit / 4);
        store = MAX_OF(MIN_OF(store, room), store_min);
    }
    p.store = memory_share_of(in->store ? in->store : store);
    if (in->blocks)
        p.store.blocks = in->blocks;
    p.transaction = memory_for_transaction(in->store, p.limit);
    p.needed = base + 2 * p.store.tables + p.store.blocks + p.store.rows;
    p.spare = p.limited ? p.limit - MIN_OF(p.limit, p.needed) : UINT64_MAX;
    p.clients = p.limited ? MAX_OF(room, store_min) / CLIENT_BYTES : UINT64_MAX;
    return p;
}

uint8_t memory_value_steps(uint64_t limit, uint64_t read_bytes)
{
    /* Connections, parts, the stores and cached replies all hold copies. */
    enum { MEMORY_PER_VALUE = 24 };
    const uint64_t bytes =
        MIN_OF(limit / MEMORY_PER_VALUE, read_bytes - VALUE_BYTES_MAX);

    return (uint8_t)MIN_OF(MAX_OF(bytes / VALUE_BYTES_MAX, 1u) - 1,
                           (uint64_t)VALUE_LIMIT_STEPS_MAX);
}

/* Divides `total` among the script threads. When memory is short, lowers their
 * number first, and only then the memory per script. */
struct script_memory memory_for_scripts(uint64_t total)
{
    const uint64_t lua = SCRIPT_CONTEXT_SLOW_MEMORY;
    const uint64_t quick =
        (uint64_t)SCRIPT_CONTEXT_QUICK_MEMORY + SCRIPT_RUN_QUICK_BYTES;
    const uint64_t pair = quick + lua + SCRIPT_RUN_SLOW_BYTES;
    uint64_t slow = MIN_OF(total, pair) - quick;
    struct script_memory m = {.threads = (unsigned)MAX_OF(total / pair, 1u),
                              .lua = MIN_OF(slow / 2, lua)};

    m.scratch = slow - m.lua;
    return m;
}

bool memory_is_tight(uint64_t limit, uint64_t resident, bool was_tight)
{
    /* The headroom must exceed what a busy node allocates between two
     * checks. */
    uint64_t headroom = MAX_OF(limit / 8, 320 * MIB);

    return resident + headroom + (was_tight ? 64 * MIB : 0) > limit;
}

uint64_t memory_for_commands(uint64_t limit, uint64_t resident)
{
    /* With values of 16 MiB, a flush, a compaction, a read and two inputs need
     * 160 MiB together, and cannot spill. */
    const uint64_t others =
        MAX_OF(MAX_OF(limit / 8, 192 * MIB), MIN_OF(limit / 2, 320 * MIB));

    return limit - MIN_OF(resident + others, limit);
}

uint64_t memory_for_background(uint64_t spare)
{
    return MIN_OF(spare / 3 * 2, 192 * MIB);
}

bool memory_has_room(uint64_t limit, uint64_t resident, uint64_t size)
{
    /* Leave room for the program's code, and for copies of the value. */
    uint64_t reserve = 32 * MIB + MIN_OF(3 * size, 48 * MIB);

    return resident + size + reserve <= limit;
}
