/* config_file.h - reads the daemon's YAML file, a flat mapping of setting names
 * to values. */
#ifndef NODE_CONFIG_FILE_H
#define NODE_CONFIG_FILE_H

#include "proto/base/macros.h"

enum { CONFIG_VALUE_MAX = 4000, CONFIG_ERROR_SIZE = 256 };

struct config_key {
    const char *name; /* matched without regard to case */
    bool takes_list;  /* a list's items are joined with commas */
    char *value;      /* freed by the caller; NULL if absent from the file */
    bool quoted;      /* the value is in quotes */
    unsigned line;    /* the key's line in the file */
};

/* Sets `value` and `line` of each key that the file contains. On failure,
 * returns false with a message in error[CONFIG_ERROR_SIZE]; some values may
 * already be set. */
MUST_CHECK bool config_file_read(const char *path, struct config_key *keys,
                                 unsigned n, char *error);

#endif
