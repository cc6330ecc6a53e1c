/* library_set.h - the cluster's function libraries: their stored form, and an
 * index of their functions.
 *
 * All libraries are one string, the value of EVAL_LIBRARIES_KEY. It is a
 * sequence of libraries, little-endian:
 *
 *   library   word name | word code | word: a sequence of functions
 *   function  word name | u8 flags | word description
 *   word      u32 size | bytes
 *
 * Pure. The decoders check bounds. A set is immutable; any thread. */
#ifndef NODE_MACHINE_CALLS_SCRIPT_LIBRARY_SET_H
#define NODE_MACHINE_CALLS_SCRIPT_LIBRARY_SET_H

#include "proto/base/blob.h"

enum {
    LIBRARY_NAME_MAX = 256, /* also limits function names */
    LIBRARY_CODE_MAX = 1 << 20,
    LIBRARY_SET_BYTES_MAX = 8 << 20,
    LIBRARY_SET_LIBRARIES_MAX = 1024,
    LIBRARY_SET_FUNCTIONS_MAX = 16384,
};

/* Flag `1 << i` has the name library_flag_names[i]. */
enum {
    LIBRARY_NO_WRITES = 1 << 0,
    LIBRARY_FLAGS = 5,
    LIBRARY_DESCRIBED = 1 << 7, /* has a description, possibly empty */
};
extern const char *const library_flag_names[LIBRARY_FLAGS];

struct library {
    struct slice name, code, functions;
};

struct library_function {
    struct slice name, description;
    uint8_t flags;
    uint32_t library; /* index of its library in the set */
};

void library_encode(const struct library *l, struct buf *out);
void library_function_encode(const struct library_function *f, struct buf *out);
/* These decode the next item, whose slices borrow from `r`. They return false
 * at the end or if `r` has failed. */
bool library_next(struct reader *r, struct library *out);
bool library_function_next(struct reader *r, struct library_function *out);

/* Returns true if `name` is one or more letters, digits and underscores. */
bool library_name_is_valid(struct slice name);
/* Copies `text` in lowercase to `room`, which must be large enough. */
struct slice library_lowercase(struct slice text, uint8_t *room);

/* A library's first line: "#!lua name=mylib". */
struct library_header {
    char name[LIBRARY_NAME_MAX + 1];
    char error[160];
};
/* On failure, returns false and puts Redis' message in `out->error`. */
bool library_header_parse(struct slice code, struct library_header *out);

struct library_set {
    atomic_uint refs;
    uint64_t version; /* the key's version; 0 if it is absent */
    bool damaged;     /* the value is malformed, and the set is empty */
    uint32_t n_libraries, n_functions;
    struct library *libraries;
    struct library_function *functions; /* sorted by name, ignoring case */
    struct blob *value;
};

/* The error for commands that need a damaged set. */
extern const char library_set_damaged[];

/* Parses a copy of the stored `value` into a new set with one reference. */
struct library_set *library_set_new(struct slice value, uint64_t version);
/* These take and drop a reference. Both accept NULL. */
struct library_set *library_set_ref(struct library_set *s);
void library_set_unref(struct library_set *s);

/* Finds a function by name, ignoring case. Returns NULL if there is none. */
const struct library_function *library_set_find(const struct library_set *s,
                                                struct slice name);
/* Returns a function whose name an earlier library also uses, or NULL. */
const struct library_function *library_set_clash(const struct library_set *s);

#endif
