/* backups.h - views of stores that backups are made of: kept, read by workers,
 * let go. See proto/backup/backup.h.
 *
 * A view holds what its store had in memory, and old versions on the disk, for
 * as long as it is kept. So there are BACKUPS_MAX of a group at most, and each
 * goes when nobody has asked for BACKUP_IDLE_MS, and when its store is not the
 * group's any more. On the loop's thread. */
#ifndef NODE_SHELL_STORE_BACKUPS_H
#define NODE_SHELL_STORE_BACKUPS_H

struct backups;
struct effect;
struct loop;

enum { BACKUPS_MAX = 4 };

struct backups *backups_new(void);
/* An EFFECT_SCAN of a backup; answered by EVENT_SCANNED. */
void backups_ask(struct loop *l, const struct effect *e);
/* Now and then: let go what nobody asks for. */
void backups_tick(struct loop *l);

#endif
