/* space.h - counts this process's writes that found a storage full.
 *
 * The archive's agent deletes restore points on this evidence, so outages and
 * rate limits must not count. Any thread may call these. */
#ifndef CLIENT_CLI_STORAGE_SPACE_H
#define CLIENT_CLI_STORAGE_SPACE_H

/* Each takes the cause of a failed write: an errno, or rclone's message. */
void space_note_errno(int cause);
void space_note_remote(const char *cause);

unsigned space_refusals(void);

#endif
