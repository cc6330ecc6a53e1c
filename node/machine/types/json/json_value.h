/* json_value.h - how a JSON document is stored.
 *
 * Its compact text (proto/json/doc.h) is split into chunks of 2 to 4 KiB, which
 * are the elements of a list. A document below 2 KiB is one chunk, and stays in
 * its key's record. The collection's note is
 *
 *   u32 size | u64 XXH3 of the text
 *
 * so that damage is detected without parsing. From feature level 9 on, a write
 * gives a document of 2 KiB or more the form of json_index.h instead, unless it
 * shrinks the text. */
#ifndef NODE_MACHINE_TYPES_JSON_JSON_VALUE_H
#define NODE_MACHINE_TYPES_JSON_JSON_VALUE_H

#include "node/machine/types/json/json_index.h"
#include "proto/base/blob.h"

struct json_value {
    struct slice key;
    bool exists;
    uint64_t deadline;
    /* Set by json_value_read(): */
    struct slice text;
    uint32_t chunks;
    uint32_t *starts; /* the offset of each chunk, and then the size */
    struct json_index index;
};

/* Reads only the key's record. Returns false if the call has stopped, or has
 * failed because the key has another type. */
bool json_value_open(struct call *c, struct slice key, struct json_value *out);
/* Reads the text of a document that exists. It is valid until the key is
 * written. Returns false if the call has stopped. */
bool json_value_read(struct call *c, struct json_value *v);
/* Like json_value_read(), but for an indexed document it only opens `index`,
 * which will use the budget. */
bool json_value_load(struct call *c, struct json_value *v,
                     struct doc_budget *budget);
/* Changes an indexed document. */
void json_value_edit(struct call *c, struct json_value *v,
                     const struct json_edit *edits, size_t n,
                     enum key_event event);
/* Stores compact text, which must not point into `v->text`. If that has been
 * read, unchanged chunks at both ends may be kept. Otherwise, `v` needs only a
 * key and a deadline, and the key's value is replaced, whatever its type. */
void json_value_write(struct call *c, const struct json_value *v,
                      struct slice text, enum key_event event);
/* Returns a budget of `granted` bytes whose use has pause points. */
struct doc_budget json_value_budget(size_t granted);
/* Fails the call, and returns false, if no document may have this size. */
bool json_value_fits(struct call *c, size_t size);

/* A document that is read outside a command. */
struct json_stored {
    struct slice record; /* whole, with its header */
    /* The page is borrowed until the next call. */
    enum status (*read_page)(void *arg, uint64_t tree, uint32_t page,
                             struct slice *out);
    void *arg;
    uint32_t size; /* of the text */
};

/* Sets `d->size`. If that is at most `most`, also sets `*text`, which the
 * caller must release. Fails with CORRUPT, or as `read_page` does. */
enum status json_value_text(struct json_stored *d, size_t most,
                            struct blob **text);

#endif
