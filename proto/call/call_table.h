/* call_table.h - THE table of calls: Redis' commands about keys, which the
 * machine executes as they are typed. Doors, library, command line, scripts,
 * fuzzing and tests read it through calls.h; the functions are in
 * node/machine/calls/dispatch.c.
 *
 * A new call is a row with a number that was never used. Columns: name, number
 * on the wire and in logs, name as typed, family, arity (with the name;
 * negative: at least), traits (by the letters of enum call_trait), and where
 * its keys are: first, last, step as COMMAND tells them, and the place of a
 * number of keys that follow it. */
#ifndef PROTO_CALL_CALL_TABLE_H
#define PROTO_CALL_CALL_TABLE_H

#define CALL_TABLE(X)                                                          \
    X(DEL, 1, "del", KEY, -2, W, 1, -1, 1, 0)                                  \
    X(UNLINK, 2, "unlink", KEY, -2, W | F, 1, -1, 1, 0)                        \
    X(EXISTS, 3, "exists", KEY, -2, F, 1, -1, 1, 0)                            \
    X(TOUCH, 4, "touch", KEY, -2, F, 1, -1, 1, 0)                              \
    X(TYPE, 5, "type", KEY, 2, F, 1, 1, 1, 0)                                  \
    X(OBJECT, 6, "object", KEY, -2, 0, 2, 2, 1, 0)                             \
    X(EXPIRE, 7, "expire", KEY, -3, W | F, 1, 1, 1, 0)                         \
    X(PEXPIRE, 8, "pexpire", KEY, -3, W | F, 1, 1, 1, 0)                       \
    X(EXPIREAT, 9, "expireat", KEY, -3, W | F, 1, 1, 1, 0)                     \
    X(PEXPIREAT, 10, "pexpireat", KEY, -3, W | F, 1, 1, 1, 0)                  \
    X(PERSIST, 11, "persist", KEY, 2, W | F, 1, 1, 1, 0)                       \
    X(TTL, 12, "ttl", KEY, 2, F, 1, 1, 1, 0)                                   \
    X(PTTL, 13, "pttl", KEY, 2, F, 1, 1, 1, 0)                                 \
    X(EXPIRETIME, 14, "expiretime", KEY, 2, F, 1, 1, 1, 0)                     \
    X(PEXPIRETIME, 15, "pexpiretime", KEY, 2, F, 1, 1, 1, 0)                   \
    X(RENAME, 16, "rename", KEY, 3, W | T, 1, 2, 1, 0)                         \
    X(RENAMENX, 17, "renamenx", KEY, 3, W | T | F, 1, 2, 1, 0)                 \
    X(COPY, 18, "copy", KEY, -3, W | A | C, 1, 2, 1, 0)                        \
    X(SORT, 19, "sort", KEY, -2, W | A | C | O, 1, 1, 1, 0)                    \
    X(SORT_RO, 20, "sort_ro", KEY, -2, O, 1, 1, 1, 0)                          \
    X(GET, 21, "get", STRING, 2, F, 1, 1, 1, 0)                                \
    X(SET, 22, "set", STRING, -3, W | A | O, 1, 1, 1, 0)                       \
    X(SETEX, 23, "setex", STRING, 4, W | A, 1, 1, 1, 0)                        \
    X(PSETEX, 24, "psetex", STRING, 4, W | A, 1, 1, 1, 0)                      \
    X(SETNX, 25, "setnx", STRING, 3, W | A | F, 1, 1, 1, 0)                    \
    X(GETSET, 26, "getset", STRING, 3, W | A | T | F, 1, 1, 1, 0)              \
    X(GETDEL, 27, "getdel", STRING, 2, W | T | F, 1, 1, 1, 0)                  \
    X(GETEX, 28, "getex", STRING, -2, W | T | F, 1, 1, 1, 0)                   \
    X(MGET, 29, "mget", STRING, -2, F, 1, -1, 1, 0)                            \
    X(MSET, 30, "mset", STRING, -3, W | A, 1, -1, 2, 0)                        \
    X(MSETNX, 31, "msetnx", STRING, -3, W | A, 1, -1, 2, 0)                    \
    X(INCR, 32, "incr", STRING, 2, W | A | T | F, 1, 1, 1, 0)                  \
    X(DECR, 33, "decr", STRING, 2, W | A | T | F, 1, 1, 1, 0)                  \
    X(INCRBY, 34, "incrby", STRING, 3, W | A | T | F, 1, 1, 1, 0)              \
    X(DECRBY, 35, "decrby", STRING, 3, W | A | T | F, 1, 1, 1, 0)              \
    X(INCRBYFLOAT, 36, "incrbyfloat", STRING, 3, W | A | T | F, 1, 1, 1, 0)    \
    X(APPEND, 37, "append", STRING, 3, W | A | F, 1, 1, 1, 0)                  \
    X(STRLEN, 38, "strlen", STRING, 2, F, 1, 1, 1, 0)                          \
    X(GETRANGE, 39, "getrange", STRING, 4, 0, 1, 1, 1, 0)                      \
    X(SUBSTR, 40, "substr", STRING, 4, 0, 1, 1, 1, 0)                          \
    X(SETRANGE, 41, "setrange", STRING, 4, W | A, 1, 1, 1, 0)                  \
    X(LCS, 42, "lcs", STRING, -3, 0, 1, 2, 1, 0)                               \
    X(GETBIT, 43, "getbit", STRING, 3, F, 1, 1, 1, 0)                          \
    X(SETBIT, 44, "setbit", STRING, 4, W | A | T, 1, 1, 1, 0)                  \
    X(BITCOUNT, 45, "bitcount", STRING, -2, 0, 1, 1, 1, 0)                     \
    X(HSET, 46, "hset", HASH, -4, W | A | F, 1, 1, 1, 0)                       \
    X(HSETNX, 47, "hsetnx", HASH, 4, W | A | F, 1, 1, 1, 0)                    \
    X(HMSET, 48, "hmset", HASH, -4, W | A | F, 1, 1, 1, 0)                     \
    X(HGET, 49, "hget", HASH, 3, F, 1, 1, 1, 0)                                \
    X(HMGET, 50, "hmget", HASH, -3, F, 1, 1, 1, 0)                             \
    X(HDEL, 51, "hdel", HASH, -3, W | F, 1, 1, 1, 0)                           \
    X(HLEN, 52, "hlen", HASH, 2, F, 1, 1, 1, 0)                                \
    X(HSTRLEN, 53, "hstrlen", HASH, 3, F, 1, 1, 1, 0)                          \
    X(HEXISTS, 54, "hexists", HASH, 3, F, 1, 1, 1, 0)                          \
    X(HINCRBY, 55, "hincrby", HASH, 4, W | A | T | F, 1, 1, 1, 0)              \
    X(HINCRBYFLOAT, 56, "hincrbyfloat", HASH, 4, W | A | T | F, 1, 1, 1, 0)    \
    X(HKEYS, 57, "hkeys", HASH, 2, 0, 1, 1, 1, 0)                              \
    X(HVALS, 58, "hvals", HASH, 2, 0, 1, 1, 1, 0)                              \
    X(HGETALL, 59, "hgetall", HASH, 2, 0, 1, 1, 1, 0)                          \
    X(HRANDFIELD, 60, "hrandfield", HASH, -2, 0, 1, 1, 1, 0)                   \
    X(HSCAN, 61, "hscan", HASH, -3, 0, 1, 1, 1, 0)                             \
    X(SADD, 62, "sadd", SET, -3, W | A | F, 1, 1, 1, 0)                        \
    X(SREM, 63, "srem", SET, -3, W | F, 1, 1, 1, 0)                            \
    X(SCARD, 64, "scard", SET, 2, F, 1, 1, 1, 0)                               \
    X(SISMEMBER, 65, "sismember", SET, 3, F, 1, 1, 1, 0)                       \
    X(SMISMEMBER, 66, "smismember", SET, -3, F, 1, 1, 1, 0)                    \
    X(SMEMBERS, 67, "smembers", SET, 2, 0, 1, 1, 1, 0)                         \
    X(SPOP, 68, "spop", SET, -2, W | T | F, 1, 1, 1, 0)                        \
    X(SRANDMEMBER, 69, "srandmember", SET, -2, 0, 1, 1, 1, 0)                  \
    X(SMOVE, 70, "smove", SET, 4, W | T | F, 1, 2, 1, 0)                       \
    X(SSCAN, 71, "sscan", SET, -3, 0, 1, 1, 1, 0)                              \
    X(SINTER, 72, "sinter", SET, -2, 0, 1, -1, 1, 0)                           \
    X(SUNION, 73, "sunion", SET, -2, 0, 1, -1, 1, 0)                           \
    X(SDIFF, 74, "sdiff", SET, -2, 0, 1, -1, 1, 0)                             \
    X(SINTERCARD, 75, "sintercard", SET, -3, 0, 0, 0, 0, 1)                    \
    X(SINTERSTORE, 76, "sinterstore", SET, -3, W | A | S, 1, -1, 1, 0)         \
    X(SUNIONSTORE, 77, "sunionstore", SET, -3, W | A | S, 1, -1, 1, 0)         \
    X(SDIFFSTORE, 78, "sdiffstore", SET, -3, W | A | S, 1, -1, 1, 0)           \
    X(ZADD, 79, "zadd", ZSET, -4, W | A | O | F, 1, 1, 1, 0)                   \
    X(ZINCRBY, 80, "zincrby", ZSET, 4, W | A | T | F, 1, 1, 1, 0)              \
    X(ZREM, 81, "zrem", ZSET, -3, W | F, 1, 1, 1, 0)                           \
    X(ZCARD, 82, "zcard", ZSET, 2, F, 1, 1, 1, 0)                              \
    X(ZSCORE, 83, "zscore", ZSET, 3, F, 1, 1, 1, 0)                            \
    X(ZMSCORE, 84, "zmscore", ZSET, -3, F, 1, 1, 1, 0)                         \
    X(ZRANK, 85, "zrank", ZSET, 3, F, 1, 1, 1, 0)                              \
    X(ZREVRANK, 86, "zrevrank", ZSET, 3, F, 1, 1, 1, 0)                        \
    X(ZCOUNT, 87, "zcount", ZSET, 4, F, 1, 1, 1, 0)                            \
    X(ZLEXCOUNT, 88, "zlexcount", ZSET, 4, F, 1, 1, 1, 0)                      \
    X(ZRANGE, 89, "zrange", ZSET, -4, 0, 1, 1, 1, 0)                           \
    X(ZREVRANGE, 90, "zrevrange", ZSET, -4, 0, 1, 1, 1, 0)                     \
    X(ZRANGEBYSCORE, 91, "zrangebyscore", ZSET, -4, 0, 1, 1, 1, 0)             \
    X(ZREVRANGEBYSCORE, 92, "zrevrangebyscore", ZSET, -4, 0, 1, 1, 1, 0)       \
    X(ZRANGEBYLEX, 93, "zrangebylex", ZSET, -4, 0, 1, 1, 1, 0)                 \
    X(ZREVRANGEBYLEX, 94, "zrevrangebylex", ZSET, -4, 0, 1, 1, 1, 0)           \
    X(ZRANGESTORE, 95, "zrangestore", ZSET, -5, W | A | S, 1, 2, 1, 0)         \
    X(ZREMRANGEBYRANK, 96, "zremrangebyrank", ZSET, 4, W, 1, 1, 1, 0)          \
    X(ZREMRANGEBYSCORE, 97, "zremrangebyscore", ZSET, 4, W, 1, 1, 1, 0)        \
    X(ZREMRANGEBYLEX, 98, "zremrangebylex", ZSET, 4, W, 1, 1, 1, 0)            \
    X(ZPOPMIN, 99, "zpopmin", ZSET, -2, W | T | F, 1, 1, 1, 0)                 \
    X(ZPOPMAX, 100, "zpopmax", ZSET, -2, W | T | F, 1, 1, 1, 0)                \
    X(ZMPOP, 101, "zmpop", ZSET, -4, W | T, 0, 0, 0, 1)                        \
    X(BZPOPMIN, 102, "bzpopmin", ZSET, -3, W | T | B | F, 1, -2, 1, 0)         \
    X(BZPOPMAX, 103, "bzpopmax", ZSET, -3, W | T | B | F, 1, -2, 1, 0)         \
    X(BZMPOP, 104, "bzmpop", ZSET, -5, W | T | B, 0, 0, 0, 2)                  \
    X(ZRANDMEMBER, 105, "zrandmember", ZSET, -2, 0, 1, 1, 1, 0)                \
    X(ZSCAN, 106, "zscan", ZSET, -3, 0, 1, 1, 1, 0)                            \
    X(ZUNION, 107, "zunion", ZSET, -3, 0, 0, 0, 0, 1)                          \
    X(ZINTER, 108, "zinter", ZSET, -3, 0, 0, 0, 0, 1)                          \
    X(ZDIFF, 109, "zdiff", ZSET, -3, 0, 0, 0, 0, 1)                            \
    X(ZINTERCARD, 110, "zintercard", ZSET, -3, 0, 0, 0, 0, 1)                  \
    X(ZUNIONSTORE, 111, "zunionstore", ZSET, -4, W | A | S, 1, 1, 1, 2)        \
    X(ZINTERSTORE, 112, "zinterstore", ZSET, -4, W | A | S, 1, 1, 1, 2)        \
    X(ZDIFFSTORE, 113, "zdiffstore", ZSET, -4, W | A | S, 1, 1, 1, 2)          \
    X(LPUSH, 114, "lpush", LIST, -3, W | A | F, 1, 1, 1, 0)                    \
    X(RPUSH, 115, "rpush", LIST, -3, W | A | F, 1, 1, 1, 0)                    \
    X(LPUSHX, 116, "lpushx", LIST, -3, W | A | F, 1, 1, 1, 0)                  \
    X(RPUSHX, 117, "rpushx", LIST, -3, W | A | F, 1, 1, 1, 0)                  \
    X(LPOP, 118, "lpop", LIST, -2, W | T | F, 1, 1, 1, 0)                      \
    X(RPOP, 119, "rpop", LIST, -2, W | T | F, 1, 1, 1, 0)                      \
    X(LLEN, 120, "llen", LIST, 2, F, 1, 1, 1, 0)                               \
    X(LINDEX, 121, "lindex", LIST, 3, 0, 1, 1, 1, 0)                           \
    X(LRANGE, 122, "lrange", LIST, 4, 0, 1, 1, 1, 0)                           \
    X(LPOS, 123, "lpos", LIST, -3, 0, 1, 1, 1, 0)                              \
    X(LSET, 124, "lset", LIST, 4, W | A, 1, 1, 1, 0)                           \
    X(LINSERT, 125, "linsert", LIST, 5, W | A, 1, 1, 1, 0)                     \
    X(LREM, 126, "lrem", LIST, 4, W, 1, 1, 1, 0)                               \
    X(LTRIM, 127, "ltrim", LIST, 4, W, 1, 1, 1, 0)                             \
    X(LMOVE, 128, "lmove", LIST, 5, W | A | T, 1, 2, 1, 0)                     \
    X(RPOPLPUSH, 129, "rpoplpush", LIST, 3, W | A | T, 1, 2, 1, 0)             \
    X(LMPOP, 130, "lmpop", LIST, -4, W | T, 0, 0, 0, 1)                        \
    X(BLPOP, 131, "blpop", LIST, -3, W | T | B, 1, -2, 1, 0)                   \
    X(BRPOP, 132, "brpop", LIST, -3, W | T | B, 1, -2, 1, 0)                   \
    X(BLMOVE, 133, "blmove", LIST, 6, W | A | T | B, 1, 2, 1, 0)               \
    X(BRPOPLPUSH, 134, "brpoplpush", LIST, 4, W | A | T | B, 1, 2, 1, 0)       \
    X(BLMPOP, 135, "blmpop", LIST, -5, W | T | B, 0, 0, 0, 2)                  \
    X(XADD, 136, "xadd", STREAM, -5, W | A | F, 1, 1, 1, 0)                    \
    X(XTRIM, 137, "xtrim", STREAM, -4, W, 1, 1, 1, 0)                          \
    X(XDEL, 138, "xdel", STREAM, -3, W | F, 1, 1, 1, 0)                        \
    X(XLEN, 139, "xlen", STREAM, 2, F, 1, 1, 1, 0)                             \
    X(XRANGE, 140, "xrange", STREAM, -4, 0, 1, 1, 1, 0)                        \
    X(XREVRANGE, 141, "xrevrange", STREAM, -4, 0, 1, 1, 1, 0)                  \
    X(XREAD, 142, "xread", STREAM, -4, B | O, 0, 0, 0, 0)                      \
    X(MEMORY, 143, "memory", KEY, -2, 0, 2, 2, 1, 0)

#endif
