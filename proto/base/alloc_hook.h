/* alloc_hook.h - lets a program serve some of xmalloc(), xcalloc() and
 * xrealloc() from other memory. The daemon uses it for spilling. */
#ifndef PROTO_BASE_ALLOC_HOOK_H
#define PROTO_BASE_ALLOC_HOOK_H

#include <stddef.h>

/* Like realloc(), but NULL leaves the request to the heap. free() and realloc()
 * must accept the result. Set it before threads start. Defined in bytes.c. */
extern void *(*alloc_hook)(void *old, size_t size);

#endif
