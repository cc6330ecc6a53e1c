/* detail.c - see detail.h. */
#include "client/engine/detail.h"

#include "proto/base/macros.h"

static const char *const usual[] = {
    [STATUS_NOT_MET] = "the key does not meet a condition",
    [STATUS_INVALID] = "the arguments conflict or are out of range",
    [STATUS_KEY_EMPTY] = "a key must have 1 to 65535 bytes",
    [STATUS_KEY_TOO_LARGE] = "a key must have 1 to 65535 bytes",
    [STATUS_VALUE_TOO_LARGE] = "values must fit `coatcheck value-limit`",
    [STATUS_NO_KEYSPACE] = "the keyspace was never created, or was dropped",
    [STATUS_BUSY] = "this client or the leader has too many requests pending",
    [STATUS_UNAVAILABLE] = "the group has no leader: a majority may be down",
    [STATUS_TIMEOUT] = "no reply within the timeout",
    [STATUS_UNKNOWN] = "the write was not answered, and may still be executed",
    [STATUS_CANCELLED] = "the caller cancelled it; nothing was executed",
    [STATUS_DENIED] = "the user lacks the right for this request",
    [STATUS_DISK_FULL] = "the leader's disk is nearly full; deletes still work",
    [STATUS_NOT_INITIALISED] = "no endpoint belongs to a cluster",
    [STATUS_WRONG_VERSION] = "a node or the cluster's feature level is too old",
    [STATUS_NO_MEMORY] = "this process or the node has too little free memory",
    [STATUS_EXISTS] = "it already exists with different settings",
    [STATUS_CLOSED] = "the client is closed, or belongs to the parent process",
    [STATUS_EXPIRED] = "retries took too long: it may have been executed",
    [STATUS_NOT_A_NUMBER] = "the stored value cannot be incremented",
    [STATUS_OVERFLOW] = "integers must fit in 64 bits, and floats be finite",
    [STATUS_WRONG_TYPE] = "use coat_run() for types other than strings",
    [STATUS_CROSS_GROUP] = "give all keys one hash tag",
    [STATUS_TOO_LARGE] = "split it into several requests",
    [STATUS_QUOTA] = "delete keys, or raise the keyspace's limit",
    [STATUS_BAD_CURSOR] = "use the options that produced this cursor",
    [STATUS_COMPACTED] = ("read the keys again with a position, and use that "
                          "as the cursor of a new watch"),
    [STATUS_FENCED] = "the lock now has another holder",
    [STATUS_READONLY] = "only the primary accepts writes and watches",
};

const char *detail_or_usual(enum status status, const char *detail)
{
    if (detail && detail[0])
        return detail;
    if (status == STATUS_OK || status == STATUS_NOT_FOUND)
        return "";
    return (size_t)status < ARRAY_LEN(usual) && usual[status]
               ? usual[status]
               : status_text(status);
}
