/* walfiles.h - the log's segment files: made, renamed, removed (walfiles.c);
 * given to recovery when the node starts (walopen.c). */
#ifndef NODE_SHELL_WAL_WALFILES_H
#define NODE_SHELL_WAL_WALFILES_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "proto/base/macros.h"
#include "proto/base/status.h"

struct node;
struct wal_recovered;

/* Recover the log in DATA/wal into n->journal; calls `each` for every group
 * before its entries leave memory. */
typedef void walfiles_each(void *arg, const struct wal_recovered *found,
                           unsigned i);
MUST_CHECK enum status walfiles_open(struct node *n, walfiles_each *each,
                                     void *arg, bool *lost_unnamed,
                                     char *error);
/* The size of a segment. The first `fill` bytes of a new one (0: all) are
 * written with zeros, so that syncs there change no metadata; the rest is only
 * allocated, and reads as zeros. */
struct segment_size {
    uint32_t bytes, fill;
};
/* Any thread. `pace` (or NULL) is called before each piece of a new file: it
 * may rest, and gives the piece's size; `left` bytes are to be filled. What
 * failed is said in error[DATADIR_ERROR_SIZE] (or NULL), not in the log: who
 * tries again and again knows what he has told. */
typedef uint32_t walfiles_pace(void *arg, uint32_t left);
MUST_CHECK enum status walfiles_create(const char *dir, uint64_t segment,
                                       uint64_t recycle_from,
                                       struct segment_size size,
                                       walfiles_pace *pace, void *arg,
                                       char *error);
MUST_CHECK enum status walfiles_remove(const char *dir, uint64_t segment,
                                       char *error);
/* An open descriptor for reading (and writing) a segment, or -1. */
int walfiles_descriptor(const char *dir, uint64_t segment, bool write);

/* From now on `fd` reads and writes past the kernel's cache, if its file system
 * can: a sync then costs a third less, and the log takes no memory from the
 * stores. Memory, places and sizes are then whole blocks (WAL_BLOCK). */
void walfiles_direct(int fd);
/* As pwrite() and pread(), which are not interrupted. What the file system
 * refuses to do directly goes through the cache, and so does all after it. */
ssize_t walfiles_write(int fd, const void *data, size_t size, uint64_t at);
ssize_t walfiles_read(int fd, void *data, size_t size, uint64_t at);

#endif
