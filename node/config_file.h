/* config_file.h - the daemon's YAML file: one mapping of settings to texts. */
#ifndef NODE_CONFIG_FILE_H
#define NODE_CONFIG_FILE_H

#include <stdbool.h>

#include "proto/base/macros.h"

enum { CONFIG_VALUE_MAX = 4000, CONFIG_ERROR_SIZE = 256 };

struct config_key {
    const char *name; /* matched without regard to case */
    bool takes_list;  /* its items are joined with commas */
    char *value;      /* from the file, the caller's to free; NULL: not given */
    unsigned line;    /* where it is given */
};

/* Fill in the keys that the file has. False: error[CONFIG_ERROR_SIZE] says what
 * is wrong, and in which line; some values may be set all the same. */
MUST_CHECK bool config_file_read(const char *path, struct config_key *keys,
                                 unsigned n, char *error);

#endif
