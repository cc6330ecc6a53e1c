/* image_reader.h - reads seals and images for an archive's agent, on a
 * worker. */
#ifndef NODE_SHELL_HISTORY_IMAGE_READER_H
#define NODE_SHELL_HISTORY_IMAGE_READER_H

struct effect;
struct loop;

/* Performs an EFFECT_SCAN that has `archive` set. EVENT_SCANNED follows. */
void image_reader_begin(struct loop *l, const struct effect *e);

#endif
