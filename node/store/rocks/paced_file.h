/* paced_file.h - a file that can be written at any speed, but is sent to the
 * disk in small pieces.
 *
 * RocksDB writes a 16 MiB value in one call and has the kernel send all of it
 * at once, which delays the log's syncs by tens of milliseconds. So RocksDB
 * writes into memory, and we copy from there, freeing the memory as we go. The
 * copied data stays in the page cache for readers that need it soon.
 *
 * The memory has a name only in /proc. Without /proc, `memory` stays closed,
 * and the caller writes to the file's own path, unpaced.
 *
 * Private to node/store; used by one thread. Blocks on the disk. */
#ifndef NODE_STORE_ROCKS_PACED_FILE_H
#define NODE_STORE_ROCKS_PACED_FILE_H

#include <stddef.h>
#include <sys/types.h>

#include "proto/base/macros.h"

enum { PACED_FILE_NAME_BYTES = 32 };

struct paced_file {
    int memory, file; /* descriptors; 0: not open */
    off_t sent;
    /* Path of the memory file. Write it sequentially, and each byte only
     * once. */
    char name[PACED_FILE_NAME_BYTES];
};

/* Creates the file `path`. An existing file is unlinked, not overwritten. On
 * failure, this and the following functions return false and set errno. */
MUST_CHECK bool paced_file_open(struct paced_file *p, const char *path);
/* Sends up to `bytes` more of the written data to the disk. Sets `*more` if
 * unsent data remains. */
MUST_CHECK bool paced_file_send(struct paced_file *p, size_t bytes, bool *more);
/* Makes the file durable. Call after all data was written and sent. */
MUST_CHECK bool paced_file_sync(struct paced_file *p);
/* Closes the descriptors and keeps the file. Safe to call at any time, or
 * twice. */
void paced_file_close(struct paced_file *p);

#endif
