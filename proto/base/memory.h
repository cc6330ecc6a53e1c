/* memory.h - having memory come before it is looked at.
 *
 * A record that nobody has read lately is in no cache of the processor: each
 * step towards it (slot or node, then record) waits for memory, as long as a
 * hundred instructions. Who knows several keys that come next asks for the
 * first step of all of them, then for the second: they wait together. */
#ifndef PROTO_BASE_MEMORY_H
#define PROTO_BASE_MEMORY_H

#include <stddef.h>

enum {
    EXPECT_MAX = 8,     /* keys at once: what a processor can have under way */
    EXPECT_BYTES = 256, /* of a record: a small one is there as a whole */
    MEMORY_LINE = 64,   /* of the processor's cache */
};

/* Ask for the line with this byte. It need not be there: nothing is read. GCC
 * drops calls of a function that does nothing but prefetch: hence the asm. */
static inline void memory_prefetch_line(const void *at)
{
    __builtin_prefetch(at);
    __asm__ volatile("");
}

/* The same for all these bytes. NULL is legal, and costs nothing. */
static inline void memory_prefetch(const void *at, size_t size)
{
    for (size_t i = 0; at && i < size; i += MEMORY_LINE)
        memory_prefetch_line((const char *)at + i);
}

/* The same for kilobytes, which have to be there: processors drop what they are
 * only asked for when too much is under way, so this reads a byte a line. */
static inline void memory_touch(const void *at, size_t size)
{
    const volatile char *bytes = at;

    for (size_t i = 0; i < size; i += MEMORY_LINE)
        (void)bytes[i];
    if (size)
        (void)bytes[size - 1];
}

/* The same for the members `first` to `last` of the struct that `at` points to.
 * It does not compile if they stand the other way round. */
#define MEMORY_PREFETCH_MEMBERS(at, first, last)                               \
    do {                                                                       \
        enum {                                                                 \
            FROM = offsetof(__typeof__(*(at)), first),                         \
            TO = offsetof(__typeof__(*(at)), last) +                           \
                 sizeof(__typeof__((at)->last)),                               \
        };                                                                     \
        _Static_assert(FROM < TO, #first " has to stand before " #last);       \
        memory_prefetch((const char *)(at) + FROM, TO - FROM);                 \
        memory_prefetch_line((const char *)(at) + TO - 1);                     \
    } while (0)

#endif
