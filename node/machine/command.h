/* command.h - the payload of a Raft entry: a batch of commands.
 *
 * Little-endian:
 *
 *   entry     u8 level | u8 flags | u16 clients | u32 count |
 *             u64 clock (wall ms) | commands | clients | u32 leader id, with
 *             ENTRY_HAS_LEADER
 *   command   u32 size (all of it) | u16 slot | u16 client, or 0xffff |
 *             u32 keyspace | [u64 sequence | u64 not_after] | operation
 *   client    id, 16 bytes | u64 acknowledged
 *
 * The part in brackets stands in commands that have a session: those name a row
 * of the table of clients, which is there once however many commands of one
 * client the entry has. A row's `acknowledged` is the highest of its commands.
 * From level 9 on, COMMAND_HAS_AFTER in `client` adds the session's u64 `after`
 * to the brackets.
 * The operation's bytes are those of proto/op/operation.h.
 *
 * `level` is COMMAND_LEVEL until the cluster has feature level 7. From then on
 * it is the feature level that the leader knew. A command whose result differs
 * between levels goes by it, so that old entries replay as they first ran.
 *
 * From level 9 on, the upper six bits of `flags` are the value limit that the
 * leader knew: three for its steps, then three for its peak.
 *
 * ENTRY_JOINS is set if a command is a JOIN (parts.h): what that means depends
 * on the entries before, which have to be applied first. From level 7 on, a
 * leader's first entries carry its id (history/leader_ids.h).
 *
 * A decoder meets only what this program wrote and a majority kept; still all
 * is bounds-checked, and an op or level it does not know stops the replica
 * (SAFETY, Upgrades) instead of being skipped. */
#ifndef NODE_MACHINE_COMMAND_H
#define NODE_MACHINE_COMMAND_H

#include <stdint.h>

#include "proto/op/operation.h"
#include "proto/value_limit.h"

enum {
    COMMAND_LEVEL = 1,
    LEVEL_OF_MARKED_ENTRIES = 7,
    ENTRY_HEADER_BYTES = 16,
    COMMAND_HEADER_BYTES = 12,
    COMMAND_SESSION_BYTES = 16,
    ENTRY_CLIENT_BYTES = 24,
    COMMAND_NO_CLIENT = 0xffff,
    COMMAND_HAS_AFTER = 0x8000,
};

enum { ENTRY_JOINS = 1, ENTRY_HAS_LEADER = 2, ENTRY_LEADER_BYTES = 4 };

struct blob;

struct command {
    uint16_t slot;
    uint32_t keyspace;
    struct operation operation;
    struct session session; /* sequence 0: none */
};

/* Bytes that `c` takes in an entry at most (a new client's row counted). */
size_t command_bytes(const struct command *c);

/* An entry being built. Zero-initialised is empty. */
struct entry_writer {
    struct buf bytes;       /* header and commands */
    struct buf clients;     /* rows of the table */
    uint16_t *places;       /* open addressing by client id: row + 1; empty
                               while there is one client at most */
    uint16_t last;          /* the row of the last command with a session */
    uint32_t count;
    bool joins;
};
void entry_writer_release(struct entry_writer *w);
/* Empty it; keeps the memory, but not more than some. */
void entry_writer_clear(struct entry_writer *w);
/* Append `c`; at most ENTRY_COMMANDS_MAX of them. Copies. False: its client has
 * said in this entry that it needs no answer to it any more; nothing was added.
 * (What earlier entries say is looked at when they are applied. A row of the
 * table says the most that any of its commands did, so that applying could not
 * tell which of them came first.) */
MUST_CHECK bool entry_writer_add(struct entry_writer *w,
                                 const struct command *c);
/* Bytes that the entry has. */
static inline size_t entry_writer_size(const struct entry_writer *w)
{
    return w->bytes.size + w->clients.size;
}
/* Write the whole entry, entry_writer_size() bytes, stamped, to `at`. There is
 * at least one command. */
void entry_writer_write(struct entry_writer *w, uint64_t clock_ms,
                        uint8_t *at);
/* Record the cluster's feature level in a written entry. */
void entry_mark_level(uint8_t *entry, unsigned level);
/* Record the cluster's value limit in a written entry. */
void entry_mark_limit(uint8_t *entry, struct value_limit limit);
/* Takes a written entry, and gives a copy that carries a leader's id. */
struct blob *entry_with_leader(struct blob *entry, uint32_t id);
/* Returns the leader id in an entry, or 0. */
uint32_t entry_leader(struct slice entry);

/* Reading an entry, command by command. */
struct entry_reader {
    struct reader bytes;
    struct slice clients;
    uint32_t left;
    uint32_t position;   /* of the command given last, from 0 */
    uint64_t clock_ms;
    enum status status;  /* OK, CORRUPT, WRONG_VERSION */
    bool joins;
    uint8_t level;
    struct value_limit limit;
};

/* Start; look at `status` for an unknown level. */
struct entry_reader entry_reader_of(struct slice entry);
/* Has all before it to be applied before it is looked at? Cheap. */
static inline bool entry_joins(struct slice entry)
{
    return entry.size > 1 && entry.data[1] & ENTRY_JOINS;
}
/* The next command (slices borrow from the entry). False at the end or on an
 * error: look at `status`. */
bool entry_next(struct entry_reader *r, struct command *out);
/* The table of clients: how many rows, and one of them. */
unsigned entry_clients(const struct entry_reader *r);
struct slice entry_client(const struct entry_reader *r, unsigned row,
                          uint64_t *acknowledged);

#endif
