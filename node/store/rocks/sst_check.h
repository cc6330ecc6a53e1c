/* sst_check.h - verifies pieces of a table file against its block checksums.
 *
 * A snapshot is checked in the buffers from which it is sent, so the disk is
 * read once. RocksDB's C API cannot verify a file or a part of one, so this
 * reads the block-based table format itself: version 5 with XXH3 checksums and
 * LZ4, as store_env.c configures it. It checks the same blocks as
 * store_scrub.h.
 *
 * Keeps the block list of the last file, 16 bytes per block. Thread-safe. */
#ifndef NODE_STORE_ROCKS_SST_CHECK_H
#define NODE_STORE_ROCKS_SST_CHECK_H

#include "proto/base/bytes.h"
#include "proto/base/status.h"

struct sst_check *sst_check_new(void);
void sst_check_free(struct sst_check *c);

/* Verifies the file's index and metadata, and every data block that overlaps
 * `piece`, which was read from `fd` at `offset`. `file` is any number that
 * identifies the file. May block on the disk.
 *
 * STATUS_CORRUPT        a data block's checksum is wrong, or it is cut off
 * STATUS_WRONG_VERSION  the metadata is damaged or in an unknown format; only
 *                       RocksDB can tell which (store_scrub.h)
 * STATUS_IO_ERROR       the disk failed
 * STATUS_BUSY           the kernel is short of memory */
enum status sst_check_piece(struct sst_check *c, uint32_t file, int fd,
                            uint64_t offset, struct slice piece);

#endif
