/* inbox.h - frames of items that other shards sent.
 *
 * Each item goes to whom it concerns. Gossip and maps are dealt with here. */
#ifndef NODE_CORE_PEER_INBOX_H
#define NODE_CORE_PEER_INBOX_H

struct effects;
struct event;
struct shard;

/* EVENT_PEER_FRAME. Nothing in it is trusted: at the first malformed item the
 * rest is left and the connections with that node end (EFFECT_BREAK). */
void inbox_on_frame(struct shard *s, const struct event *e,
                    struct effects *fx);

#endif
