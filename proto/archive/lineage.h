/* lineage.h - which cluster owns an archive, and how its timelines connect.
 *
 * The cluster that began the archive has generation 0. Each promotion takes a
 * higher generation and writes a marker. The last marker names the primary.
 *
 * A promotion without the archive takes the next generation. Other forced
 * promotions skip that one, and so does such a cluster once it reaches the
 * archive. It then cannot depose a rival that got there first.
 *
 * A promoted cluster's first timeline is a child: it starts with the state of a
 * cut in its parent, under the same sequence number but another ID. The parent
 * may go on after that cut, with changes that only the old primary had.
 *
 * A forced promotion writes its marker before it drains the log. Other standbys
 * therefore never pass its parent cut if they list the markers after fetching a
 * log file and before applying it. Pure. */
#ifndef PROTO_ARCHIVE_LINEAGE_H
#define PROTO_ARCHIVE_LINEAGE_H

#include "proto/archive/archive_file.h"

struct archive_marker archive_marker_of(const struct cluster_map *map);
/* Orders by generation, and rivals by cluster ID, as their names sort. */
int archive_marker_compare(const struct archive_marker *a,
                           const struct archive_marker *b);

struct lineage_timeline {
    struct archive_name name;
    struct archive_timeline file;
};

/* What was read from an archive, in any order. Starts zeroed. */
struct archive_lineage {
    struct archive_marker last; /* zeroed if there is no marker */
    struct lineage_timeline *timelines;
    unsigned count;
};
void lineage_release(struct archive_lineage *l);
/* Takes an entry of ARCHIVE_MARKER_FOLDER. Ignores other names. */
void lineage_add_marker(struct archive_lineage *l, const char *entry);
/* Adds or replaces a timeline, which also proves its primary's marker.
 * Invalidates pointers to timelines. */
void lineage_add_timeline(struct archive_lineage *l, const char *name,
                          const struct archive_timeline *file);

/* These return NULL if there is none. */
const struct lineage_timeline *lineage_find(const struct archive_lineage *l,
                                            const char *name);
const struct lineage_timeline *lineage_parent(const struct archive_lineage *l,
                                              const struct lineage_timeline *t);
/* The last timeline of the latest primary that has one. A new standby loads a
 * base of it, or else one of an ancestor that is exact by the parent cut. */
const struct lineage_timeline *lineage_newest(const struct archive_lineage *l);

/* Visits the timelines in descending order of their names, from the current
 * one on. Starts zeroed. */
struct lineage_walk {
    struct archive_timeline later; /* the last one that was not abandoned */
};
/* Returns the last cut of this timeline that no promotion has abandoned: 0 for
 * none, or UINT64_MAX for all. `file` is zeroed if it is unreadable. */
uint64_t lineage_walk_back(struct lineage_walk *w, const char *name,
                           const struct archive_timeline *file);

/* ---- for a primary ---- */

/* Returns true if another cluster was promoted after `own`. */
bool lineage_deposes(const struct archive_lineage *l,
                     const struct archive_marker *own);
/* The marker for a forced promotion of `cluster`. `known` is the highest
 * generation that it has had, followed or yielded to. Reuses the marker of
 * an agent that was interrupted. */
struct archive_marker lineage_next_marker(const struct archive_lineage *l,
                                          const uint8_t cluster[ID_BYTES],
                                          uint64_t known);
/* The marker with which a primary that was promoted without the archive, and is
 * not deposed, claims it. */
struct archive_marker lineage_claim(const struct archive_lineage *l,
                                    struct archive_marker own);

/* ---- for a standby ---- */

enum lineage_action {
    /* Apply this timeline's log files, up to `last`. */
    LINEAGE_APPLY,
    /* Move to `timeline`->file.start, which has the same data. Ask again. */
    LINEAGE_JUMP,
    /* Another cluster was promoted, and has not yet said from which cut. */
    LINEAGE_WAIT,
    /* `timeline`, the newest, does not descend from the position. If `last` is
     * above the position, the files up to it or to the end of the log may still
     * be applied. */
    LINEAGE_FORK,
    /* The archive lacks the position's timeline: it is pruned or foreign. */
    LINEAGE_UNKNOWN,
};

struct lineage_step {
    enum lineage_action action;
    uint64_t last; /* UINT64_MAX: no limit */
    const struct lineage_timeline *timeline;
};

/* Where the standby `cluster` goes from the cut `at` of `timeline`. It never
 * waits for a marker of its own, so a promotion drains with this too. */
struct lineage_step lineage_next(const struct archive_lineage *l,
                                 const uint8_t cluster[ID_BYTES],
                                 const char *timeline, struct archive_point at);

#endif
