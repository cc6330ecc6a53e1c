/* headroom.c - see headroom.h. */
#include "proto/base/headroom.h"

#include <stdatomic.h>
#include <stdlib.h>

#ifdef COAT_LIBRARY
enum { CHECK_EVERY_BYTES = 256 << 10, MARGIN_BYTES = 2 << 20 };

bool headroom_for(size_t bytes)
{
    /* Threads may lose each other's updates, which only delays a check. */
    static atomic_size_t unchecked;
    size_t sum = atomic_load_explicit(&unchecked, memory_order_relaxed) + bytes;

    if (sum >= CHECK_EVERY_BYTES) {
        /* Volatile, or the compiler would remove the allocation. */
        void *volatile room = malloc(bytes + MARGIN_BYTES);
        sum = room ? 0 : CHECK_EVERY_BYTES;
        free(room);
    }
    atomic_store_explicit(&unchecked, sum, memory_order_relaxed);
    return sum < CHECK_EVERY_BYTES;
}
#else
bool headroom_for(size_t bytes UNUSED)
{
    return true;
}
#endif
