/* walfiles.h - creates, renames and removes the log's segment files
 * (walfiles.c), and passes them to recovery at startup (walopen.c). */
#ifndef NODE_SHELL_WAL_WALFILES_H
#define NODE_SHELL_WAL_WALFILES_H

#include <stdint.h>
#include <sys/types.h>

#include "proto/base/macros.h"
#include "proto/base/status.h"

struct node;
struct wal_recovered;

/* Recover the log in DATA/wal into n->journal; calls `take` before its entries
 * leave memory, and fails if that does. */
typedef enum status walfiles_take(void *arg, const struct wal_recovered *found);
enum status walfiles_open(struct node *n, walfiles_take *take, void *arg,
                          char *error);
/* Returns true if the operator has created wal/SKIP_UNREADABLE, to give up the
 * entries that the disk cannot read. */
bool walfiles_skips_unreadable(const struct node *n);
/* The size of a segment. The first `fill` bytes of a new one (0: all) are
 * written with zeros, so that syncs there change no metadata; the rest is only
 * allocated, and reads as zeros. */
struct segment_size {
    uint32_t bytes, fill;
};
/* Creates a segment file, on any thread. `pace`, if not NULL, is called before
 * each piece with the bytes `left` to fill. It may sleep, and returns the
 * piece's size. Errors go to error[DATADIR_ERROR_SIZE], if not NULL, instead of
 * the log, so that a caller that retries can avoid repeating them. */
typedef uint32_t walfiles_pace(void *arg, uint32_t left);
enum status walfiles_create(const char *dir, uint64_t segment,
                            uint64_t recycle_from, struct segment_size size,
                            walfiles_pace *pace, void *arg, char *error);
enum status walfiles_remove(const char *dir, uint64_t segment, char *error);
/* Opens a segment for reading, and optionally writing. Returns -1 on
 * failure. */
int walfiles_descriptor(const char *dir, uint64_t segment, bool write);

/* Switches `fd` to direct I/O if its file system supports that. A sync then
 * costs a third less, and the log takes no page cache from the stores. Buffers,
 * offsets and sizes must be aligned to WAL_BLOCK. */
void walfiles_direct(int fd);
/* Like pwrite() and pread(), but retry on EINTR. If the file system refuses
 * direct I/O, `fd` permanently falls back to buffered I/O. */
ssize_t walfiles_write(int fd, const void *data, size_t size, uint64_t at);
ssize_t walfiles_read(int fd, void *data, size_t size, uint64_t at);

#endif
