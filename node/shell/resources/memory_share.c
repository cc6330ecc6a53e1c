/* memory_share.c - see memory_share.h. */
#include "node/shell/resources/memory_share.h"

#include "proto/base/macros.h"
#include "proto/limits.h"

#define MIB (UINT64_C(1) << 20)

uint64_t memory_usual(uint64_t machine)
{
    return MIN_OF(MAX_OF(machine / 8, 448 * MIB), 16384 * MIB);
}

uint64_t memory_for_transaction(uint64_t told, uint64_t machine)
{
    return MIN_OF(MAX_OF(told ? told / 8 : machine / 32, 16 * MIB),
                  (uint64_t)TRANSACTION_BYTES_MAX);
}

/* More than 128 MiB of tables would not fit the log, which keeps what is not
 * flushed. A value costs less memory in a block than alone, and a tenth of the
 * time to read alone: so blocks come first only while there is little, which
 * the files' indexes and filters need. */
struct memory_share memory_share_of(uint64_t total)
{
    struct memory_share s = {.tables = MIN_OF(total / 4, 128 * MIB)};
    uint64_t caches = total - 2 * s.tables;

    s.blocks = MAX_OF(MIN_OF(caches - caches / 3, 256 * MIB), caches / 4);
    s.rows = caches - s.blocks;
    return s;
}
