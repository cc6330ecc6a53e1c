/* backups.h - pins the store views that backups read (node/core/pinned_views.h)
 * and serves their pages on workers. See proto/backup/backup.h and
 * node/core/backup_pace.h. Call on the loop's thread. */
#ifndef NODE_SHELL_STORE_BACKUPS_H
#define NODE_SHELL_STORE_BACKUPS_H

struct backups;
struct effect;
struct loop;

struct backups *backups_new(struct loop *l);
/* Opens, reads, renews or releases a view for a backup request. Replies with
 * EVENT_SCANNED. */
void backups_serve(struct loop *l, const struct effect *e);

#endif
