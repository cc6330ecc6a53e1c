/* lineage.h - is a node's data directory the one that was there last?
 *
 * An older copy of a directory (a restored backup, a copy started beside its
 * original) has forgotten what it acknowledged and whom it voted for since: let
 * in, it would make up majorities for logs that lack acknowledged writes.
 *
 * So each start of a node is a BOOT with a count and a random number. The
 * directory keeps the numbers of its last boots (struct lineage) and each HELLO
 * tells them. Each node remembers durably the last boot that it met of every
 * other (struct boots), and tells that in its HELLO, too. A directory that does
 * not know this boot is not the one that was there: the other refuses it, and
 * if it believes the other (trust.h), it refuses itself until an operator
 * decides. Counts alone would not do: an older copy reaches any count by being
 * started often enough.
 *
 * A copy can also be made of a node that runs. So a running node begins a new
 * boot, as far as this file goes, in each hour that brought writes, and says
 * HELLO again: what a copy has forgotten unnoticed is an hour's at most.
 *
 * When a copy runs beside its original, who comes second is refused; if the
 * other had met the second first, so is the first. A copy made of a running
 * directory descends from it, like a next boot: so who is still connected is
 * asked first, and shows by a new boot that it lives (greet.c). Should the copy
 * have got in all the same, an original without a majority refuses itself,
 * and says so, which a process that has ended cannot do: then the copy is
 * refused as well.
 *
 * What cannot be known: a boot that none of the nodes which are up has met, and
 * what was acknowledged since the copy was made if no boot began since.
 * Pure. */
#ifndef NODE_CORE_PEER_LINEAGE_H
#define NODE_CORE_PEER_LINEAGE_H

#include <stdint.h>

#include "proto/base/bytes.h"
#include "proto/base/macros.h"

/* So many boots a directory knows by number; of older ones the count alone
 * decides. */
enum { LINEAGE_BOOTS_MAX = 256 };

struct boot {
    uint64_t count;     /* 1 is the first; 0: none is known */
    uint64_t number;    /* random; 0: a boot of a release without numbers */
    uint32_t decisions; /* see struct lineage */
    bool refused;       /* it must not take part */
};

/* What a directory knows of itself. Zero-initialised: never started. */
struct lineage {
    uint64_t count; /* of the present boot */
    uint64_t starts; /* how many boots were starts of a process */
    unsigned n;     /* numbers that are known */
    uint64_t numbers[LINEAGE_BOOTS_MAX]; /* of boot count, count - 1, ... */
    /* How often somebody decided that this directory shall be the node's, what
     * it has forgotten notwithstanding. The higher one is right. */
    uint32_t decisions;
    bool refused; /* others have met a boot that it does not know */
    /* Decided for, and its replicas have not got back everything yet. */
    bool doubtful;
    /* It talks to no peer until an accusation is settled (trust.h). Not
     * encoded: store it as `refused`, so that a restart does not lift it. */
    bool suspended;
    struct boot met; /* with `refused` or `suspended`: that one */
};

/* The next boot: `count` is above l->count; boots between the two were of a
 * release without numbers. `number` is random and not 0. */
void lineage_boot(struct lineage *l, uint64_t count, uint64_t number);
/* Somebody has decided that a refused directory takes part again. Call before
 * lineage_boot(), whose count has to be above the one given here. */
uint64_t lineage_decide(struct lineage *l);
/* Is `b` a boot of this directory, as far as is known? */
bool lineage_knows(const struct lineage *l, const struct boot *b);
/* The present boot. */
struct boot lineage_present(const struct lineage *l);

/* u32 decisions | u8 refused | u8 doubtful | u16 n | u64 count | u64 starts |
 * n x u64 number | boot `met`: u32 decisions | u32 refused | u64 count |
 * u64 number */
void lineage_encode(const struct lineage *l, struct buf *out);
/* False: malformed. Reads no further than it has to. */
MUST_CHECK bool lineage_decode(struct reader *r, struct lineage *out);
void boot_encode(const struct boot *b, struct buf *out);
struct boot boot_decode(struct reader *r);

/* ---- of others ---- */

/* The last boot met of each node. Zero-initialised is empty. */
struct boots {
    struct met {
        uint32_t node;
        struct boot last;
        /* All that it said when it was let in last; not kept durably. */
        struct lineage *told;
        bool accuses; /* see boots_note_accuser(); not durable */
    } *v;
    unsigned n, cap;
    bool changed; /* since the owner looked: keep it durably */
};
void boots_release(struct boots *b);
/* For a file: u32 0xffffffff | u32 n | n x {u32 node, boot} | u32 CRC32C. */
void boots_encode(const struct boots *b, struct buf *out);
/* Into an empty one; false when damaged. Takes the earlier form, too:
 * u32 n | n x {u32 node, u64 boot count} | u32 CRC32C. */
MUST_CHECK bool boots_decode(struct boots *b, struct slice bytes);

/* `node` was removed: its id never comes back. */
void boots_forget(struct boots *b, uint32_t node);

/* What is remembered of `node`; a count of 0: nothing. */
struct boot boots_last(const struct boots *b, uint32_t node);
/* Is `l` said by the very process of `node` that was let in last, whatever
 * boots it has begun since? A copy cannot say so: it had to be started. */
bool boots_same_process(const struct boots *b, uint32_t node,
                        const struct lineage *l);
/* Has that process told of a later boot since it said `l`? */
bool boots_overtaken(const struct boots *b, uint32_t node,
                     const struct lineage *l);
/* `node` says that its directory is `l`. True: remembered as its last boot.
 * False: it must not be let in, and `*why` (static text) says why. */
MUST_CHECK bool boots_meet(struct boots *b, uint32_t node,
                           const struct lineage *l, const char **why);
/* Does `l` continue from the last boot that was met of `node`? */
bool boots_is_successor(const struct boots *b, uint32_t node,
                        const struct lineage *l);
/* The last lineage of `node` that this process accepted, or NULL. */
const struct lineage *boots_lineage(const struct boots *b, uint32_t node);
/* `node` counts as an accuser until boots_meet() accepts a process of it. */
void boots_note_accuser(struct boots *b, uint32_t node);
bool boots_has_accuser(const struct boots *b);

/* Would a node that remembers `known` take `l` for a copy? */
bool lineage_lacks(const struct lineage *l, const struct boot *known);
/* Refuse our own directory, which lacks `known`. Save it, and stop serving. */
void lineage_refuse(struct lineage *own, const struct boot *known);

#endif
