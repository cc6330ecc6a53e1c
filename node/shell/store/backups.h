/* backups.h - holds the store views that backups read, and serves their pages
 * on workers. See proto/backup/backup.h and node/core/backup_pace.h.
 *
 * A view pins its store's memory and old versions on disk. So a group has at
 * most BACKUPS_MAX views, and each is released after BACKUP_IDLE_MS without a
 * request, or when the group's store is replaced. Call on the loop's thread. */
#ifndef NODE_SHELL_STORE_BACKUPS_H
#define NODE_SHELL_STORE_BACKUPS_H

struct backups;
struct effect;
struct loop;

enum { BACKUPS_MAX = 4 };

struct backups *backups_new(struct loop *l);
/* Opens, reads, renews or releases a view for a backup request. Replies with
 * EVENT_SCANNED. */
void backups_serve(struct loop *l, const struct effect *e);
/* Releases idle views. Call periodically. */
void backups_tick(struct loop *l);

#endif
