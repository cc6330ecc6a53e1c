/* key_event.h - what a command did to a key, as Redis' keyspace notifications
 * name it.
 *
 * Changes carry a key event, and watches report it. Columns: name, number on
 * the wire, name in notifications, class of notifications. */
#ifndef PROTO_CALL_KEY_EVENT_H
#define PROTO_CALL_KEY_EVENT_H

#include "proto/base/bytes.h"

#define KEY_EVENT_TABLE(X)                                                     \
    X(SET, 1, "set", STRING)                                                   \
    X(SETRANGE, 2, "setrange", STRING)                                         \
    X(INCRBY, 3, "incrby", STRING)                                             \
    X(INCRBYFLOAT, 4, "incrbyfloat", STRING)                                   \
    X(APPEND, 5, "append", STRING)                                             \
    X(SETBIT, 6, "setbit", STRING)                                             \
    X(DEL, 7, "del", KEY)                                                      \
    X(EXPIRE, 8, "expire", KEY)                                                \
    X(PERSIST, 9, "persist", KEY)                                              \
    X(EXPIRED, 10, "expired", KEY)                                             \
    X(RENAME_FROM, 11, "rename_from", KEY)                                     \
    X(RENAME_TO, 12, "rename_to", KEY)                                         \
    X(COPY_TO, 13, "copy_to", KEY)                                             \
    X(SORTSTORE, 14, "sortstore", LIST)                                        \
    X(LPUSH, 15, "lpush", LIST)                                                \
    X(RPUSH, 16, "rpush", LIST)                                                \
    X(LPOP, 17, "lpop", LIST)                                                  \
    X(RPOP, 18, "rpop", LIST)                                                  \
    X(LINSERT, 19, "linsert", LIST)                                            \
    X(LSET, 20, "lset", LIST)                                                  \
    X(LREM, 21, "lrem", LIST)                                                  \
    X(LTRIM, 22, "ltrim", LIST)                                                \
    X(HSET, 23, "hset", HASH)                                                  \
    X(HINCRBY, 24, "hincrby", HASH)                                            \
    X(HINCRBYFLOAT, 25, "hincrbyfloat", HASH)                                  \
    X(HDEL, 26, "hdel", HASH)                                                  \
    X(SADD, 27, "sadd", SET)                                                   \
    X(SREM, 28, "srem", SET)                                                   \
    X(SPOP, 29, "spop", SET)                                                   \
    X(SINTERSTORE, 30, "sinterstore", SET)                                     \
    X(SUNIONSTORE, 31, "sunionstore", SET)                                     \
    X(SDIFFSTORE, 32, "sdiffstore", SET)                                       \
    X(ZADD, 33, "zadd", ZSET)                                                  \
    X(ZINCR, 34, "zincr", ZSET)                                                \
    X(ZREM, 35, "zrem", ZSET)                                                  \
    X(ZREMRANGEBYSCORE, 36, "zremrangebyscore", ZSET)                          \
    X(ZREMRANGEBYRANK, 37, "zremrangebyrank", ZSET)                            \
    X(ZREMRANGEBYLEX, 38, "zremrangebylex", ZSET)                              \
    X(ZINTERSTORE, 39, "zinterstore", ZSET)                                    \
    X(ZUNIONSTORE, 40, "zunionstore", ZSET)                                    \
    X(ZDIFFSTORE, 41, "zdiffstore", ZSET)                                      \
    X(ZRANGESTORE, 42, "zrangestore", ZSET)                                    \
    X(ZPOPMIN, 43, "zpopmin", ZSET)                                            \
    X(ZPOPMAX, 44, "zpopmax", ZSET)                                            \
    X(XADD, 45, "xadd", STREAM)                                                \
    X(XTRIM, 46, "xtrim", STREAM)                                              \
    X(XDEL, 47, "xdel", STREAM)                                                \
    X(XGROUP_CREATE, 48, "xgroup-create", STREAM)                              \
    X(XGROUP_SETID, 49, "xgroup-setid", STREAM)                                \
    X(XGROUP_DESTROY, 50, "xgroup-destroy", STREAM)                            \
    X(XGROUP_CREATECONSUMER, 51, "xgroup-createconsumer", STREAM)              \
    X(XGROUP_DELCONSUMER, 52, "xgroup-delconsumer", STREAM)                    \
    X(XSETID, 53, "xsetid", STREAM)                                            \
    X(HEXPIRE, 54, "hexpire", HASH)                                            \
    X(HPERSIST, 55, "hpersist", HASH)                                          \
    X(HEXPIRED, 56, "hexpired", HASH) /* the TTL ran out */                    \
    X(HEXPIRED_AT_ONCE, 57, "hexpired", HASH) /* given a past deadline */      \
    X(RESTORE, 58, "restore", KEY)                                             \
    X(PFADD, 59, "pfadd", STRING)                                              \
    X(GEORADIUSSTORE, 60, "georadiusstore", ZSET)                              \
    X(GEOSEARCHSTORE, 61, "geosearchstore", ZSET)                              \
    X(EVICTED, 62, "evicted", KEY)                                             \
    X(JSON_SET, 63, "json.set", MODULE)                                        \
    X(JSON_MSET, 64, "json.mset", MODULE)                                      \
    X(JSON_MERGE, 65, "json.merge", MODULE)                                    \
    X(JSON_DEL, 66, "json.del", MODULE)                                        \
    X(JSON_CLEAR, 67, "json.clear", MODULE)                                    \
    X(JSON_TOGGLE, 68, "json.toggle", MODULE)                                  \
    X(JSON_NUMINCRBY, 69, "json.numincrby", MODULE)                            \
    X(JSON_NUMMULTBY, 70, "json.nummultby", MODULE)                            \
    X(JSON_STRAPPEND, 71, "json.strappend", MODULE)                            \
    X(JSON_ARRAPPEND, 72, "json.arrappend", MODULE)                            \
    X(JSON_ARRINSERT, 73, "json.arrinsert", MODULE)                            \
    X(JSON_ARRPOP, 74, "json.arrpop", MODULE)                                  \
    X(JSON_ARRTRIM, 75, "json.arrtrim", MODULE)                                \
    X(BF_RESERVE, 76, "bf.reserve", MODULE)                                    \
    X(BF_ADD, 77, "bf.add", MODULE)                                            \
    X(BF_LOADCHUNK, 78, "bf.loadchunk", MODULE)

enum key_event {
    KEY_EVENT_NONE = 0, /* no notification */
#define X(name, number, text, family) KEY_EVENT_##name = (number),
    KEY_EVENT_TABLE(X)
#undef X
    KEY_EVENT_NEXT, /* the next unused number */
};

/* Returns true for a keyspace notification channel. Only a user with rights to
 * all keys may publish there. */
static inline bool channel_is_notification(struct slice name)
{
    enum { SIZE = sizeof "__keyspace@" - 1 };

    return name.size >= SIZE && (!memcmp(name.data, "__keyspace@", SIZE) ||
                                 !memcmp(name.data, "__keyevent@", SIZE));
}

#endif
