/* embedded.h - the library inside the daemon, for its frontends. None of
 * this is exported from libcoatcheck. */
#ifndef CLIENT_EMBEDDED_H
#define CLIENT_EMBEDDED_H

#include "client/coatcheck.h"
#include "proto/base/time.h"

struct deleting;
struct once;
struct operation;
struct stream;

/* A client that opens no socket: each of its connections comes from `open`,
 * which returns NULL on failure. The node behind it forwards requests and
 * relays watches. `options` must be valid, and its endpoints are ignored.
 * `on_served` hears of each request that was served, except long polls. */
struct coat_client *embedded_client_new(
    struct uv_loop_s *loop, struct coat_options options,
    struct stream *(*open)(void *user),
    void (*on_served)(void *user, uint32_t group, duration took), void *user);

/* Submits any operation, as coat_set() does. */
enum coat_status embedded_submit(struct coat_client *c,
                                 const struct operation *o,
                                 const struct coat_call *how,
                                 coat_on_reply *on_reply, void *user);

/* Gives the client's next write its caller's ID (engine/once.h). Copies `once`;
 * NULL or a zeroed one is none. An empty fingerprint becomes the write's. */
void embedded_client_once(struct coat_client *c, const struct once *once);
/* Sends only a claim, with these further flags. A new record's reply is
 * CROSS_GROUP with `version`. */
enum coat_status embedded_claim(struct coat_client *c, const struct once *once,
                                uint8_t flags, uint64_t version,
                                unsigned timeout, coat_on_reply *on_reply,
                                void *user);
/* In a write's callback: is this the reply of an earlier write with its ID? */
bool embedded_reply_is_repeated(const struct coat_client *c);

/* Like coat_delete_range(). Each delete presents `fence`, unless that is 0.
 * With `done`, it ends early once that record has a version (embedded_claim()).
 * It borrows `done`, and `*out` is valid, until `on_count` is called. */
enum coat_status embedded_delete_range(struct coat_client *client,
                                       const struct coat_scan_options *options,
                                       bool dry_run, uint64_t fence,
                                       const struct once *done,
                                       coat_on_count *on_count, void *user,
                                       struct deleting **out);
/* Starts no further deletes. `on_count` is called once none is under way, which
 * may be before this returns. Not from a callback of the client. */
void embedded_delete_range_cancel(struct deleting *d);

/* Returns true while a group makes progress. It gets the client's `user`. */
typedef bool embedded_advances(void *user, uint32_t group);
/* Leaves each outstanding request at least this much time, if its group has a
 * leader and advances, or if it waits for the node and not for its group. */
void embedded_client_extend(struct coat_client *c, duration left,
                            embedded_advances *advances);
/* Ends the requests of this lane when a busy node next refuses them. */
void embedded_client_abandon(struct coat_client *c, unsigned lane);

/* Like coat_watch_resume() and coat_scan_resume(), but these run the callbacks
 * immediately, so the watch or scan may have ended on return. */
void embedded_watch_resume(struct coat_watch *watch);
void embedded_scan_resume(struct coat_scan *scan);

/* Returns true while the watch may be missing changes of some group. */
bool embedded_watch_is_in_doubt(const struct coat_watch *watch);
/* Asks each group for its head: the end of all that was decided before now. The
 * watch must not be one from the oldest change that has yet to get ready. */
void embedded_watch_seek_heads(struct coat_watch *watch);
/* Returns true once it has delivered all changes up to these heads. */
bool embedded_watch_is_at_heads(const struct coat_watch *watch);
/* Returns true if all groups advance that the watch has yet to hear from. */
bool embedded_watch_advances(const struct coat_watch *watch,
                             embedded_advances *advances);

/* Calls `on_wait` whenever the scan has no more entries until a page comes. */
void embedded_scan_on_wait(struct coat_scan *scan, void (*on_wait)(void *user));
/* As coat_scan_cursor(), but for the position after an earlier entry. */
char *embedded_scan_cursor(const struct coat_scan *scan, struct coat_bytes key);

/* These return the memory held by a scan's pages and a watch's queued
 * events. */
size_t embedded_scan_bytes(const struct coat_scan *scan);
size_t embedded_watch_bytes(const struct coat_watch *watch);

/* As coat_watch_cursor(), but several times shorter. Released libraries cannot
 * read it. */
char *embedded_watch_cursor(const struct coat_watch *watch);

#endif
