/* call_table.h - the one list of calls: Redis commands on keys, which the state
 * machine executes from their arguments. Frontends, library, scripts and tests
 * read it through calls.h.
 *
 * A new call is a row with a number that was never used, and a function in
 * node/machine/types/. The columns are:
 *
 *   constant, number on the wire and in logs, command name
 *   function, without its prefix call_; one may serve several rows
 *   family, arity (including the name; negative: at least that many)
 *   traits, by the letters of enum call_trait
 *   keys: first, last and step as COMMAND reports them, and the position of an
 *     argument that counts the keys after it */
#ifndef PROTO_CALL_CALL_TABLE_H
#define PROTO_CALL_CALL_TABLE_H

#define CALL_TABLE(X)                                                          \
    X(DEL, 1, "del", key_del, KEY, -2, W, 1, -1, 1, 0)                         \
    X(UNLINK, 2, "unlink", key_del, KEY, -2, W | F, 1, -1, 1, 0)               \
    X(EXISTS, 3, "exists", key_exists, KEY, -2, F, 1, -1, 1, 0)                \
    X(TOUCH, 4, "touch", key_exists, KEY, -2, F, 1, -1, 1, 0)                  \
    X(TYPE, 5, "type", key_type, KEY, 2, F, 1, 1, 1, 0)                        \
    X(OBJECT, 6, "object", key_object, KEY, -2, 0, 2, 2, 1, 0)                 \
    X(EXPIRE, 7, "expire", key_expire, KEY, -3, W | F, 1, 1, 1, 0)             \
    X(PEXPIRE, 8, "pexpire", key_expire, KEY, -3, W | F, 1, 1, 1, 0)           \
    X(EXPIREAT, 9, "expireat", key_expire, KEY, -3, W | F, 1, 1, 1, 0)         \
    X(PEXPIREAT, 10, "pexpireat", key_expire, KEY, -3, W | F, 1, 1, 1, 0)      \
    X(PERSIST, 11, "persist", key_expire, KEY, 2, W | F, 1, 1, 1, 0)           \
    X(TTL, 12, "ttl", key_ttl, KEY, 2, F, 1, 1, 1, 0)                          \
    X(PTTL, 13, "pttl", key_ttl, KEY, 2, F, 1, 1, 1, 0)                        \
    X(EXPIRETIME, 14, "expiretime", key_ttl, KEY, 2, F, 1, 1, 1, 0)            \
    X(PEXPIRETIME, 15, "pexpiretime", key_ttl, KEY, 2, F, 1, 1, 1, 0)          \
    X(RENAME, 16, "rename", key_rename, KEY, 3, W | T, 1, 2, 1, 0)             \
    X(RENAMENX, 17, "renamenx", key_rename, KEY, 3, W | T | F, 1, 2, 1, 0)     \
    X(COPY, 18, "copy", key_copy, KEY, -3, W | A | C, 1, 2, 1, 0)              \
    X(SORT, 19, "sort", key_sort, KEY, -2, W | A | C | O, 1, 1, 1, 0)          \
    X(SORT_RO, 20, "sort_ro", key_sort, KEY, -2, O, 1, 1, 1, 0)                \
    X(GET, 21, "get", string_get, STRING, 2, F, 1, 1, 1, 0)                    \
    X(SET, 22, "set", string_set, STRING, -3, W | A | O, 1, 1, 1, 0)           \
    X(SETEX, 23, "setex", string_set, STRING, 4, W | A, 1, 1, 1, 0)            \
    X(PSETEX, 24, "psetex", string_set, STRING, 4, W | A, 1, 1, 1, 0)          \
    X(SETNX, 25, "setnx", string_set, STRING, 3, W | A | F, 1, 1, 1, 0)        \
    X(GETSET, 26, "getset", string_set, STRING, 3, W | A | T | F, 1, 1, 1, 0)  \
    X(GETDEL, 27, "getdel", string_get, STRING, 2, W | T | F, 1, 1, 1, 0)      \
    X(GETEX, 28, "getex", string_getex, STRING, -2, W | T | F, 1, 1, 1, 0)     \
    X(MGET, 29, "mget", string_mget, STRING, -2, F, 1, -1, 1, 0)               \
    X(MSET, 30, "mset", string_mset, STRING, -3, W | A, 1, -1, 2, 0)           \
    X(MSETNX, 31, "msetnx", string_mset, STRING, -3, W | A, 1, -1, 2, 0)       \
    X(INCR, 32, "incr", string_incr, STRING, 2, W | A | T | F, 1, 1, 1, 0)     \
    X(DECR, 33, "decr", string_incr, STRING, 2, W | A | T | F, 1, 1, 1, 0)     \
    X(INCRBY, 34, "incrby", string_incr, STRING, 3, W | A | T | F, 1, 1, 1, 0) \
    X(DECRBY, 35, "decrby", string_incr, STRING, 3, W | A | T | F, 1, 1, 1, 0) \
    X(INCRBYFLOAT, 36, "incrbyfloat", string_incrbyfloat,                      \
      STRING, 3, W | A | T | F, 1, 1, 1, 0)                                    \
    X(APPEND, 37, "append", string_append, STRING, 3, W | A | F, 1, 1, 1, 0)   \
    X(STRLEN, 38, "strlen", string_strlen, STRING, 2, F, 1, 1, 1, 0)           \
    X(GETRANGE, 39, "getrange", string_getrange, STRING, 4, 0, 1, 1, 1, 0)     \
    X(SUBSTR, 40, "substr", string_getrange, STRING, 4, 0, 1, 1, 1, 0)         \
    X(SETRANGE, 41, "setrange", string_setrange, STRING, 4, W | A, 1, 1, 1, 0) \
    X(LCS, 42, "lcs", string_lcs, STRING, -3, 0, 1, 2, 1, 0)                   \
    X(GETBIT, 43, "getbit", string_getbit, STRING, 3, F, 1, 1, 1, 0)           \
    X(SETBIT, 44, "setbit", string_setbit, STRING, 4, W | A | T, 1, 1, 1, 0)   \
    X(BITCOUNT, 45, "bitcount", string_bitcount, STRING, -2, 0, 1, 1, 1, 0)    \
    X(HSET, 46, "hset", hset, HASH, -4, W | A | F, 1, 1, 1, 0)                 \
    X(HSETNX, 47, "hsetnx", hsetnx, HASH, 4, W | A | F, 1, 1, 1, 0)            \
    X(HMSET, 48, "hmset", hset, HASH, -4, W | A | F, 1, 1, 1, 0)               \
    X(HGET, 49, "hget", hget, HASH, 3, F, 1, 1, 1, 0)                          \
    X(HMGET, 50, "hmget", hget, HASH, -3, F, 1, 1, 1, 0)                       \
    X(HDEL, 51, "hdel", hdel, HASH, -3, W | F, 1, 1, 1, 0)                     \
    X(HLEN, 52, "hlen", members_count, HASH, 2, F, 1, 1, 1, 0)                 \
    X(HSTRLEN, 53, "hstrlen", hstrlen, HASH, 3, F, 1, 1, 1, 0)                 \
    X(HEXISTS, 54, "hexists", members_have, HASH, 3, F, 1, 1, 1, 0)            \
    X(HINCRBY, 55, "hincrby", hincrby, HASH, 4, W | A | T | F, 1, 1, 1, 0)     \
    X(HINCRBYFLOAT, 56, "hincrbyfloat", hincrbyfloat,                          \
      HASH, 4, W | A | T | F, 1, 1, 1, 0)                                      \
    X(HKEYS, 57, "hkeys", hgetall, HASH, 2, 0, 1, 1, 1, 0)                     \
    X(HVALS, 58, "hvals", hgetall, HASH, 2, 0, 1, 1, 1, 0)                     \
    X(HGETALL, 59, "hgetall", hgetall, HASH, 2, 0, 1, 1, 1, 0)                 \
    X(HRANDFIELD, 60, "hrandfield", members_random, HASH, -2, 0, 1, 1, 1, 0)   \
    X(HSCAN, 61, "hscan", members_scan, HASH, -3, 0, 1, 1, 1, 0)               \
    X(SADD, 62, "sadd", sadd, SET, -3, W | A | F, 1, 1, 1, 0)                  \
    X(SREM, 63, "srem", sadd, SET, -3, W | F, 1, 1, 1, 0)                      \
    X(SCARD, 64, "scard", members_count, SET, 2, F, 1, 1, 1, 0)                \
    X(SISMEMBER, 65, "sismember", members_have, SET, 3, F, 1, 1, 1, 0)         \
    X(SMISMEMBER, 66, "smismember", members_have, SET, -3, F, 1, 1, 1, 0)      \
    X(SMEMBERS, 67, "smembers", set_algebra, SET, 2, 0, 1, 1, 1, 0)            \
    X(SPOP, 68, "spop", spop, SET, -2, W | T | F, 1, 1, 1, 0)                  \
    X(SRANDMEMBER, 69, "srandmember", members_random, SET, -2, 0, 1, 1, 1, 0)  \
    X(SMOVE, 70, "smove", smove, SET, 4, W | T | F, 1, 2, 1, 0)                \
    X(SSCAN, 71, "sscan", members_scan, SET, -3, 0, 1, 1, 1, 0)                \
    X(SINTER, 72, "sinter", set_algebra, SET, -2, 0, 1, -1, 1, 0)              \
    X(SUNION, 73, "sunion", set_algebra, SET, -2, 0, 1, -1, 1, 0)              \
    X(SDIFF, 74, "sdiff", set_algebra, SET, -2, 0, 1, -1, 1, 0)                \
    X(SINTERCARD, 75, "sintercard", sintercard, SET, -3, 0, 0, 0, 0, 1)        \
    X(SINTERSTORE, 76, "sinterstore", set_algebra,                             \
      SET, -3, W | A | S, 1, -1, 1, 0)                                         \
    X(SUNIONSTORE, 77, "sunionstore", set_algebra,                             \
      SET, -3, W | A | S, 1, -1, 1, 0)                                         \
    X(SDIFFSTORE, 78, "sdiffstore", set_algebra,                               \
      SET, -3, W | A | S, 1, -1, 1, 0)                                         \
    X(ZADD, 79, "zadd", zadd, ZSET, -4, W | A | O | F, 1, 1, 1, 0)             \
    X(ZINCRBY, 80, "zincrby", zadd, ZSET, 4, W | A | T | F, 1, 1, 1, 0)        \
    X(ZREM, 81, "zrem", zrem, ZSET, -3, W | F, 1, 1, 1, 0)                     \
    X(ZCARD, 82, "zcard", zcard, ZSET, 2, F, 1, 1, 1, 0)                       \
    X(ZSCORE, 83, "zscore", zscore, ZSET, 3, F, 1, 1, 1, 0)                    \
    X(ZMSCORE, 84, "zmscore", zscore, ZSET, -3, F, 1, 1, 1, 0)                 \
    X(ZRANK, 85, "zrank", zrank, ZSET, -3, F, 1, 1, 1, 0)                      \
    X(ZREVRANK, 86, "zrevrank", zrank, ZSET, -3, F, 1, 1, 1, 0)                \
    X(ZCOUNT, 87, "zcount", zcount, ZSET, 4, F, 1, 1, 1, 0)                    \
    X(ZLEXCOUNT, 88, "zlexcount", zcount, ZSET, 4, F, 1, 1, 1, 0)              \
    X(ZRANGE, 89, "zrange", zrange, ZSET, -4, 0, 1, 1, 1, 0)                   \
    X(ZREVRANGE, 90, "zrevrange", zrange, ZSET, -4, 0, 1, 1, 1, 0)             \
    X(ZRANGEBYSCORE, 91, "zrangebyscore", zrange, ZSET, -4, 0, 1, 1, 1, 0)     \
    X(ZREVRANGEBYSCORE, 92, "zrevrangebyscore", zrange,                        \
      ZSET, -4, 0, 1, 1, 1, 0)                                                 \
    X(ZRANGEBYLEX, 93, "zrangebylex", zrange, ZSET, -4, 0, 1, 1, 1, 0)         \
    X(ZREVRANGEBYLEX, 94, "zrevrangebylex", zrange, ZSET, -4, 0, 1, 1, 1, 0)   \
    X(ZRANGESTORE, 95, "zrangestore", zrangestore,                             \
      ZSET, -5, W | A | S, 1, 2, 1, 0)                                         \
    X(ZREMRANGEBYRANK, 96, "zremrangebyrank", zremrange,                       \
      ZSET, 4, W, 1, 1, 1, 0)                                                  \
    X(ZREMRANGEBYSCORE, 97, "zremrangebyscore", zremrange,                     \
      ZSET, 4, W, 1, 1, 1, 0)                                                  \
    X(ZREMRANGEBYLEX, 98, "zremrangebylex", zremrange, ZSET, 4, W, 1, 1, 1, 0) \
    X(ZPOPMIN, 99, "zpopmin", zpop, ZSET, -2, W | T | F, 1, 1, 1, 0)           \
    X(ZPOPMAX, 100, "zpopmax", zpop, ZSET, -2, W | T | F, 1, 1, 1, 0)          \
    X(ZMPOP, 101, "zmpop", zmpop, ZSET, -4, W | T, 0, 0, 0, 1)                 \
    X(BZPOPMIN, 102, "bzpopmin", bzpop, ZSET, -3, W | T | B | F, 1, -2, 1, 0)  \
    X(BZPOPMAX, 103, "bzpopmax", bzpop, ZSET, -3, W | T | B | F, 1, -2, 1, 0)  \
    X(BZMPOP, 104, "bzmpop", zmpop, ZSET, -5, W | T | B, 0, 0, 0, 2)           \
    X(ZRANDMEMBER, 105, "zrandmember", members_random,                         \
      ZSET, -2, 0, 1, 1, 1, 0)                                                 \
    X(ZSCAN, 106, "zscan", members_scan, ZSET, -3, 0, 1, 1, 1, 0)              \
    X(ZUNION, 107, "zunion", zcombine, ZSET, -3, 0, 0, 0, 0, 1)                \
    X(ZINTER, 108, "zinter", zcombine, ZSET, -3, 0, 0, 0, 0, 1)                \
    X(ZDIFF, 109, "zdiff", zcombine, ZSET, -3, 0, 0, 0, 0, 1)                  \
    X(ZINTERCARD, 110, "zintercard", zcombine, ZSET, -3, 0, 0, 0, 0, 1)        \
    X(ZUNIONSTORE, 111, "zunionstore", zcombine,                               \
      ZSET, -4, W | A | S, 1, 1, 1, 2)                                         \
    X(ZINTERSTORE, 112, "zinterstore", zcombine,                               \
      ZSET, -4, W | A | S, 1, 1, 1, 2)                                         \
    X(ZDIFFSTORE, 113, "zdiffstore", zcombine,                                 \
      ZSET, -4, W | A | S, 1, 1, 1, 2)                                         \
    X(LPUSH, 114, "lpush", push, LIST, -3, W | A | F, 1, 1, 1, 0)              \
    X(RPUSH, 115, "rpush", push, LIST, -3, W | A | F, 1, 1, 1, 0)              \
    X(LPUSHX, 116, "lpushx", push, LIST, -3, W | A | F, 1, 1, 1, 0)            \
    X(RPUSHX, 117, "rpushx", push, LIST, -3, W | A | F, 1, 1, 1, 0)            \
    X(LPOP, 118, "lpop", pop, LIST, -2, W | T | F, 1, 1, 1, 0)                 \
    X(RPOP, 119, "rpop", pop, LIST, -2, W | T | F, 1, 1, 1, 0)                 \
    X(LLEN, 120, "llen", members_count, LIST, 2, F, 1, 1, 1, 0)                \
    X(LINDEX, 121, "lindex", lindex, LIST, 3, 0, 1, 1, 1, 0)                   \
    X(LRANGE, 122, "lrange", lrange, LIST, 4, 0, 1, 1, 1, 0)                   \
    X(LPOS, 123, "lpos", lpos, LIST, -3, 0, 1, 1, 1, 0)                        \
    X(LSET, 124, "lset", lset, LIST, 4, W | A, 1, 1, 1, 0)                     \
    X(LINSERT, 125, "linsert", linsert, LIST, 5, W | A, 1, 1, 1, 0)            \
    X(LREM, 126, "lrem", lrem, LIST, 4, W, 1, 1, 1, 0)                         \
    X(LTRIM, 127, "ltrim", ltrim, LIST, 4, W, 1, 1, 1, 0)                      \
    X(LMOVE, 128, "lmove", lmove, LIST, 5, W | A | T, 1, 2, 1, 0)              \
    X(RPOPLPUSH, 129, "rpoplpush", lmove, LIST, 3, W | A | T, 1, 2, 1, 0)      \
    X(LMPOP, 130, "lmpop", lmpop, LIST, -4, W | T, 0, 0, 0, 1)                 \
    X(BLPOP, 131, "blpop", blocking_pop, LIST, -3, W | T | B, 1, -2, 1, 0)     \
    X(BRPOP, 132, "brpop", blocking_pop, LIST, -3, W | T | B, 1, -2, 1, 0)     \
    X(BLMOVE, 133, "blmove", lmove, LIST, 6, W | A | T | B, 1, 2, 1, 0)        \
    X(BRPOPLPUSH, 134, "brpoplpush", lmove,                                    \
      LIST, 4, W | A | T | B, 1, 2, 1, 0)                                      \
    X(BLMPOP, 135, "blmpop", lmpop, LIST, -5, W | T | B, 0, 0, 0, 2)           \
    X(XADD, 136, "xadd", xadd, STREAM, -5, W | A | F, 1, 1, 1, 0)              \
    X(XTRIM, 137, "xtrim", xtrim, STREAM, -4, W, 1, 1, 1, 0)                   \
    X(XDEL, 138, "xdel", xdel, STREAM, -3, W | F, 1, 1, 1, 0)                  \
    X(XLEN, 139, "xlen", xlen, STREAM, 2, F, 1, 1, 1, 0)                       \
    X(XRANGE, 140, "xrange", xrange, STREAM, -4, 0, 1, 1, 1, 0)                \
    X(XREVRANGE, 141, "xrevrange", xrange, STREAM, -4, 0, 1, 1, 1, 0)          \
    X(XREAD, 142, "xread", xread, STREAM, -4, B | O, 0, 0, 0, 0)               \
    X(MEMORY, 143, "memory", members_memory, KEY, -2, 0, 2, 2, 1, 0)           \
    /* from feature level 6 on */                                              \
    X(ASSIGN, 144, "assign", assign, KEY, 4, W | A | I, 1, 1, 1, 0)            \
    X(EXTRACT, 145, "extract", extract, KEY, 2, I, 1, 1, 1, 0)                 \
    X(MESSAGE, 146, "message", message, KEY, 4, I, 0, 0, 0, 0)                 \
    X(XGROUP, 147, "xgroup", xgroup, STREAM, -2, W, 2, 2, 1, 0)                \
    X(XREADGROUP, 148, "xreadgroup", xreadgroup,                               \
      STREAM, -7, W | T | B | O, 0, 0, 0, 0)                                   \
    X(XACK, 149, "xack", xack, STREAM, -4, W | F, 1, 1, 1, 0)                  \
    X(XPENDING, 150, "xpending", xpending, STREAM, -3, 0, 1, 1, 1, 0)          \
    X(XCLAIM, 151, "xclaim", xclaim, STREAM, -6, W | T | F, 1, 1, 1, 0)        \
    X(XAUTOCLAIM, 152, "xautoclaim", xautoclaim,                               \
      STREAM, -6, W | T | F, 1, 1, 1, 0)                                       \
    X(XINFO, 153, "xinfo", xinfo, STREAM, -2, 0, 2, 2, 1, 0)                   \
    X(XSETID, 154, "xsetid", xsetid, STREAM, -3, W | A | F, 1, 1, 1, 0)        \
    X(HEXPIRE, 155, "hexpire", hexpire, HASH, -6, W | F, 1, 1, 1, 0)           \
    X(HPEXPIRE, 156, "hpexpire", hexpire, HASH, -6, W | F, 1, 1, 1, 0)         \
    X(HEXPIREAT, 157, "hexpireat", hexpire, HASH, -6, W | F, 1, 1, 1, 0)       \
    X(HPEXPIREAT, 158, "hpexpireat", hexpire, HASH, -6, W | F, 1, 1, 1, 0)     \
    X(HPERSIST, 159, "hpersist", hpersist, HASH, -5, W | F, 1, 1, 1, 0)        \
    X(HTTL, 160, "httl", httl, HASH, -5, F, 1, 1, 1, 0)                        \
    X(HPTTL, 161, "hpttl", httl, HASH, -5, F, 1, 1, 1, 0)                      \
    X(HEXPIRETIME, 162, "hexpiretime", httl, HASH, -5, F, 1, 1, 1, 0)          \
    X(HPEXPIRETIME, 163, "hpexpiretime", httl, HASH, -5, F, 1, 1, 1, 0)        \
    X(HSETEX, 164, "hsetex", hsetex, HASH, -6, W | A | F, 1, 1, 1, 0)          \
    X(HGETEX, 165, "hgetex", hgetex, HASH, -5, W | T | F, 1, 1, 1, 0)          \
    X(HGETDEL, 166, "hgetdel", hgetdel, HASH, -5, W | T | F, 1, 1, 1, 0)       \
    X(HSWEEP, 167, "hsweep", hsweep, HASH, 3, W | I, 1, 1, 1, 0)               \
    X(DUMP, 168, "dump", key_dump, KEY, 2, 0, 1, 1, 1, 0)                      \
    X(RESTORE, 169, "restore", key_restore, KEY, -4, W | A, 1, 1, 1, 0)        \
    X(RESTORE_ASKING, 170, "restore-asking", key_restore,                      \
      KEY, -4, W | A, 1, 1, 1, 0)                                              \
    X(PFADD, 171, "pfadd", pfadd, STRING, -2, W | A | F, 1, 1, 1, 0)           \
    X(PFCOUNT, 172, "pfcount", pfcount, STRING, -2, 0, 1, -1, 1, 0)            \
    X(PFMERGE, 173, "pfmerge", pfmerge,                                        \
      STRING, -2, W | A | T | S, 1, -1, 1, 0)                                  \
    X(BITFIELD, 174, "bitfield", bitfield,                                     \
      STRING, -2, W | A | T | O, 1, 1, 1, 0)                                   \
    X(BITFIELD_RO, 175, "bitfield_ro", bitfield, STRING, -2, F, 1, 1, 1, 0)    \
    X(BITOP, 176, "bitop", bitop, STRING, -4, W | A | S, 2, -1, 1, 0)          \
    X(BITPOS, 177, "bitpos", bitpos, STRING, -3, 0, 1, 1, 1, 0)                \
    X(GEOADD, 178, "geoadd", geoadd, ZSET, -5, W | A, 1, 1, 1, 0)              \
    X(GEOPOS, 179, "geopos", geopos, ZSET, -2, 0, 1, 1, 1, 0)                  \
    X(GEOHASH, 180, "geohash", geopos, ZSET, -2, 0, 1, 1, 1, 0)                \
    X(GEODIST, 181, "geodist", geodist, ZSET, -4, 0, 1, 1, 1, 0)               \
    X(GEOSEARCH, 182, "geosearch", geosearch, ZSET, -7, 0, 1, 1, 1, 0)         \
    X(GEOSEARCHSTORE, 183, "geosearchstore", geosearch,                        \
      ZSET, -8, W | A | S, 1, 2, 1, 0)                                         \
    X(GEORADIUS, 184, "georadius", geosearch,                                  \
      ZSET, -6, W | A | C | O, 1, 1, 1, 0)                                     \
    X(GEORADIUS_RO, 185, "georadius_ro", geosearch, ZSET, -6, 0, 1, 1, 1, 0)   \
    X(GEORADIUSBYMEMBER, 186, "georadiusbymember", geosearch,                  \
      ZSET, -5, W | A | C | O, 1, 1, 1, 0)                                     \
    X(GEORADIUSBYMEMBER_RO, 187, "georadiusbymember_ro", geosearch,            \
      ZSET, -5, 0, 1, 1, 1, 0)                                                 \
    X(DELIFEQ, 188, "delifeq", string_delifeq,                                 \
      STRING, 3, W | T | F, 1, 1, 1, 0)                                        \
    X(MSETEX, 189, "msetex", string_msetex, STRING, -4, W | A, 0, 0, 0, 1)     \
    X(XDELEX, 190, "xdelex", xdelex, STREAM, -5, W | F, 1, 1, 1, 0)            \
    X(XACKDEL, 191, "xackdel", xdelex, STREAM, -6, W | F, 1, 1, 1, 0)          \
    X(INCREX, 192, "increx", string_increx,                                    \
      STRING, -2, W | A | T | F, 1, 1, 1, 0)                                   \
    X(DELEX, 193, "delex", string_delex, STRING, -2, W | O | F, 1, 1, 1, 0)    \
    X(DIGEST, 194, "digest", string_digest, STRING, 2, F, 1, 1, 1, 0)

#endif
