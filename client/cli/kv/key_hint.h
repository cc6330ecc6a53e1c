/* key_hint.h - what a key would have matched as a pattern or a prefix.
 *
 * `del 'session:*'` and `watch s:` each name a single key. If that key does not
 * exist but others match it as a pattern or prefix, the message says so.
 * Queries the cluster, and examines a bounded number of keys. */
#ifndef CLIENT_CLI_KV_KEY_HINT_H
#define CLIENT_CLI_KV_KEY_HINT_H

#include "client/cli/kv/keys.h"

enum { KEY_HINT_LOOKED_AT = 1000, KEY_HINT_TEXT = 200 };

/* Into `text` "this is one key's name; as a pattern 12 keys match it: ADVICE";
 * empty if the key has none of * ? [ in it, or matches nothing. */
void key_hint_pattern(struct keys *k, struct slice key, const char *advice,
                      char *text, size_t size);

/* How many keys begin so (of KEY_HINT_LOOKED_AT); with `itself` also that
 * one. */
unsigned key_hint_prefix(struct keys *k, struct slice key, bool *itself);

#endif
