/* spill_file.h - memory in a mapped file, for node/machine/host/spill.h.
 *
 * It is an arena of jemalloc, so free() and realloc() work on its blocks. The
 * file is created at the first use and has no name, so nothing of it survives
 * the process. Disk space is allocated before a block is returned, and given
 * back about a second after it is freed. Any thread. */
#ifndef NODE_SHELL_RESOURCES_MEMORY_SPILL_FILE_H
#define NODE_SHELL_RESOURCES_MEMORY_SPILL_FILE_H

#include <stddef.h>
#include <stdint.h>

/* Call before threads start. The file will be in the directory `dir`, and leave
 * `keep_free` bytes of its disk. Returns false without jemalloc. */
bool spill_file_start(const char *dir, uint64_t keep_free);

/* Like realloc(). If the file cannot be created or grow, returns NULL, and
 * logs `spill_failed` unless the previous call failed too. */
void *spill_file_allocate(void *old, size_t size);

/* Returns true if jemalloc's arena of this index is the file's. */
bool spill_file_has_arena(unsigned index);

#endif
