/* datadir.h - a node's data directory: who it is, and that it is ours alone.
 *
 *   lock       locked while a daemon runs (fcntl); holds its pid
 *   identity   directory id, boot counter, cluster id once accepted, seal
 *   lineage    the random numbers of its boots (node/core/peer/lineage.h)
 *   map        the cluster map as this node knows it, for cold starts
 *   boots      the last boots of other nodes that were met
 *   access     users and roles, for cold starts (users.h)
 *   copies/    a second copy of each of these, from which a damaged one heals
 *   wal/       segments of the write-ahead log
 *   groups/N/  CURRENT names the store directory of group N's replica,
 *              `replica` says which one it is (replica_id.h)
 *
 * Files are replaced by writing a new one, fsync, rename, fsync of the
 * directory; they carry a CRC and a format level. Everything here waits for
 * the disk. See SAFETY, Identity. */
#ifndef NODE_SHELL_DATADIR_DATADIR_H
#define NODE_SHELL_DATADIR_DATADIR_H

#include <stdint.h>

#include "node/core/peer/lineage.h"
#include "proto/base/macros.h"
#include "proto/base/status.h"
#include "proto/map/map.h"

enum { DATADIR_ERROR_SIZE = 512 };

struct datadir {
    char path[4096];
    int lock_fd;
    uint8_t directory[ID_BYTES];
    struct lineage lineage;       /* its present boot is of this start */
    enum init_state init;
    uint16_t seal;                /* see datadir_seal(); 0: none */
    uint8_t cluster[ID_BYTES];    /* from ACCEPTED on */
    struct cluster_map *map;      /* from ACCEPTED on; owned. NULL though it is
                                     ACTIVE: lost (heal.c) */
    double fsync_us;              /* measured at open */
    const char *unsafe_filesystem; /* its type, if only `unsafe_disk` admits it;
                                      else NULL */
};

/* Lock and read the directory (made if it is not there), count the boot, check
 * the file system: tmpfs and network file systems are refused unless
 * `unsafe_disk`, copy-on-write ones give a warning in the log.
 * On failure one line in error[DATADIR_ERROR_SIZE].
 *
 * STATUS_BUSY           another daemon runs on it
 * STATUS_WRONG_VERSION  written by a newer version
 * STATUS_CORRUPT        a file is damaged or missing, and so is its copy
 * STATUS_DENIED         the file system is refused, or a file is another user's
 * STATUS_DISK_FULL, STATUS_IO_ERROR
 *
 * Should the identity be lost, `address`, under which other nodes
 * reach this one, says which of the map's nodes it is; NULL: nobody knows. */
enum status datadir_open_at(struct datadir *d, const char *path,
                            bool unsafe_disk, const char *address, char *error);
/* Lock alone one that could not be opened; datadir_close() whatever it gives.*/
enum status datadir_lock(struct datadir *d, char *error);
/* Why the file `what` of it cannot be used, and what is safe to do: one line in
 * error[DATADIR_ERROR_SIZE]. `st` is file_recall()'s, not NOT_FOUND. */
void datadir_explain(const struct datadir *d, enum status st, const char *what,
                     char *error);
/* Unlock and free. */
void datadir_close(struct datadir *d);

/* Durably keeps releases below the feature `level` from opening the directory.
 * Call before it gets anything of that level. Does nothing below
 * LEVEL_OF_SEALED_DIRECTORIES, at or below the present seal, or while the
 * directory is blank. WRONG_VERSION: this release does not know `level`. */
enum status datadir_seal(struct datadir *d, unsigned level);
/* Seal the directory at the map's level, and make the map durable. `map` is
 * copied. */
enum status datadir_save_map(struct datadir *d, const struct cluster_map *map);
/* Make the identity durable with this state, sealed at least at its map's level
 * unless it is blank. */
enum status datadir_save_init(struct datadir *d, enum init_state init);

/* Somebody has decided that this directory, which others have refused, shall be
 * the node's again, what it has forgotten notwithstanding. Counts as a boot. */
enum status datadir_decide(struct datadir *d, char *error);
/* It lives on: begin a new boot of the lineage, so that a copy made before can
 * be told from it. */
enum status datadir_mark(struct datadir *d);
/* Make the lineage durable. */
enum status datadir_save_lineage(struct datadir *d);

const char *init_state_name(enum init_state s);

/* Write `bytes` as the file dir/name, atomically and durably.
 * UNKNOWN: it was renamed, but the directory could not be synced. */
enum status file_replace(const char *dir, const char *name, struct slice bytes);
/* Is this errno a want of open files or of memory? That passes, and says
 * nothing about a file. */
bool file_shortage(int cause);
/* Returns true if file_read() failed without learning anything of the file. */
bool file_is_unread(enum status st);
/* As status_text(), of what reading a file gave. */
const char *file_status_text(enum status st);
/* Read a whole file into `out`. NOT_FOUND, DENIED, IO_ERROR; BUSY: shortage. */
enum status file_read(const char *dir, const char *name, struct buf *out);
/* The beginning of such files, of all versions: six letters of `magic` | u16
 * level | u32 crc of all that stands before and behind it. Seal `b`, which has
 * FILE_HEADER_BYTES of room at its begin. */
enum { FILE_HEADER_BYTES = 12 };
void file_seal(struct buf *b, const char *magic, uint16_t level);
/* The level in the header of a whole file. */
uint16_t file_level(const struct buf *b);
/* Is it a whole file of ours? Gives what stands behind the header.
 * CORRUPT        it is not
 * WRONG_VERSION  it is, of a higher level than `level`: a newer program's */
enum status file_unseal(const struct buf *b, const char *magic, uint16_t level,
                        struct slice *rest);
/* The same for a small file that a node cannot do without: it is kept twice, as
 * DIR/NAME and as DIR/copies/NAME. */
enum status file_keep(const char *dir, const char *name, struct slice bytes);
/* Read it into `out`: the copy if it is missing, damaged or unreadable. The
 * other of the two is then made again. `check` says whether that is the whole
 * file: OK, CORRUPT, WRONG_VERSION.
 * NOT_FOUND              there is neither
 * DENIED, WRONG_VERSION  as it is: the copy counts for nothing then
 * BUSY                   likewise: a shortage
 * CORRUPT, IO_ERROR      neither is good */
enum status
file_recall(const char *dir, const char *name,
            enum status (*check)(const void *arg, const struct buf *bytes),
            const void *arg, struct buf *out);
/* mkdir -p of the last component only, and sync of its parent. */
enum status dir_make(const char *path);
enum status dir_sync(const char *path);

#endif
