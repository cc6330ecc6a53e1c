/* shebang.h - a script's first line: "#!lua flags=no-writes,allow-oom". Pure.*/
#ifndef NODE_SCRIPT_SHEBANG_H
#define NODE_SCRIPT_SHEBANG_H

#include "proto/base/bytes.h"

struct shebang {
    size_t size;    /* without its end of line; 0: there is none */
    bool no_writes; /* Redis' other flags are known, and mean nothing here */
    char error[160];
};

/* False: `out->error` is Redis' error. */
bool shebang_parse(struct slice source, struct shebang *out);

#endif
