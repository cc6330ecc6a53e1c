/* dispatch.c - which function a call has, and how it is run; see call.h. */
#include "node/machine/calls/functions.h"

static call_function *const functions[CALL_NEXT] = {
    [0] = NULL,
    /* keys */
    [CALL_DEL] = call_key_del,
    [CALL_UNLINK] = call_key_del,
    [CALL_EXISTS] = call_key_exists,
    [CALL_TOUCH] = call_key_exists,
    [CALL_TYPE] = call_key_type,
    [CALL_OBJECT] = call_key_object,
    [CALL_MEMORY] = call_members_memory,
    [CALL_EXPIRE] = call_key_expire,
    [CALL_PEXPIRE] = call_key_expire,
    [CALL_EXPIREAT] = call_key_expire,
    [CALL_PEXPIREAT] = call_key_expire,
    [CALL_PERSIST] = call_key_expire,
    [CALL_TTL] = call_key_ttl,
    [CALL_PTTL] = call_key_ttl,
    [CALL_EXPIRETIME] = call_key_ttl,
    [CALL_PEXPIRETIME] = call_key_ttl,
    [CALL_RENAME] = call_key_rename,
    [CALL_RENAMENX] = call_key_rename,
    [CALL_COPY] = call_key_copy,
    [CALL_SORT] = call_key_sort,
    [CALL_SORT_RO] = call_key_sort,

    /* strings */
    [CALL_GET] = call_string_get,
    [CALL_GETDEL] = call_string_get,
    [CALL_GETEX] = call_string_getex,
    [CALL_SET] = call_string_set,
    [CALL_SETEX] = call_string_set,
    [CALL_PSETEX] = call_string_set,
    [CALL_SETNX] = call_string_set,
    [CALL_GETSET] = call_string_set,
    [CALL_MGET] = call_string_mget,
    [CALL_MSET] = call_string_mset,
    [CALL_MSETNX] = call_string_mset,
    [CALL_INCR] = call_string_incr,
    [CALL_DECR] = call_string_incr,
    [CALL_INCRBY] = call_string_incr,
    [CALL_DECRBY] = call_string_incr,
    [CALL_INCRBYFLOAT] = call_string_incrbyfloat,
    [CALL_APPEND] = call_string_append,
    [CALL_SETRANGE] = call_string_setrange,
    [CALL_STRLEN] = call_string_strlen,
    [CALL_GETRANGE] = call_string_getrange,
    [CALL_SUBSTR] = call_string_getrange,
    [CALL_GETBIT] = call_string_getbit,
    [CALL_SETBIT] = call_string_setbit,
    [CALL_BITCOUNT] = call_string_bitcount,
    [CALL_LCS] = call_string_lcs,

    /* hashes */
    [CALL_HSET] = call_hset,
    [CALL_HMSET] = call_hset,
    [CALL_HSETNX] = call_hsetnx,
    [CALL_HGET] = call_hget,
    [CALL_HMGET] = call_hget,
    [CALL_HDEL] = call_hdel,
    [CALL_HLEN] = call_members_count,
    [CALL_HSTRLEN] = call_hstrlen,
    [CALL_HEXISTS] = call_members_have,
    [CALL_HINCRBY] = call_hincrby,
    [CALL_HINCRBYFLOAT] = call_hincrbyfloat,
    [CALL_HKEYS] = call_hgetall,
    [CALL_HVALS] = call_hgetall,
    [CALL_HGETALL] = call_hgetall,
    [CALL_HRANDFIELD] = call_members_random,
    [CALL_HSCAN] = call_members_scan,

    /* sets */
    [CALL_SADD] = call_sadd,
    [CALL_SREM] = call_sadd,
    [CALL_SCARD] = call_members_count,
    [CALL_SISMEMBER] = call_members_have,
    [CALL_SMISMEMBER] = call_members_have,
    [CALL_SPOP] = call_spop,
    [CALL_SRANDMEMBER] = call_members_random,
    [CALL_ZRANDMEMBER] = call_members_random,
    [CALL_SMOVE] = call_smove,
    [CALL_SSCAN] = call_members_scan,
    [CALL_ZSCAN] = call_members_scan,
    [CALL_SMEMBERS] = call_set_algebra,
    [CALL_SINTER] = call_set_algebra,
    [CALL_SUNION] = call_set_algebra,
    [CALL_SDIFF] = call_set_algebra,
    [CALL_SINTERSTORE] = call_set_algebra,
    [CALL_SUNIONSTORE] = call_set_algebra,
    [CALL_SDIFFSTORE] = call_set_algebra,
    [CALL_SINTERCARD] = call_sintercard,

    /* lists */
    [CALL_LPUSH] = call_push,
    [CALL_RPUSH] = call_push,
    [CALL_LPUSHX] = call_push,
    [CALL_RPUSHX] = call_push,
    [CALL_LPOP] = call_pop,
    [CALL_RPOP] = call_pop,
    [CALL_LLEN] = call_members_count,
    [CALL_LINDEX] = call_lindex,
    [CALL_LRANGE] = call_lrange,
    [CALL_LPOS] = call_lpos,
    [CALL_LSET] = call_lset,
    [CALL_LINSERT] = call_linsert,
    [CALL_LREM] = call_lrem,
    [CALL_LTRIM] = call_ltrim,
    [CALL_LMOVE] = call_lmove,
    [CALL_RPOPLPUSH] = call_lmove,
    [CALL_BLMOVE] = call_lmove,
    [CALL_BRPOPLPUSH] = call_lmove,
    [CALL_LMPOP] = call_lmpop,
    [CALL_BLMPOP] = call_lmpop,
    [CALL_BLPOP] = call_blocking_pop,
    [CALL_BRPOP] = call_blocking_pop,

    /* sorted sets */
    [CALL_ZADD] = call_zadd,
    [CALL_ZINCRBY] = call_zadd,
    [CALL_ZREM] = call_zrem,
    [CALL_ZCARD] = call_zcard,
    [CALL_ZSCORE] = call_zscore,
    [CALL_ZMSCORE] = call_zscore,
    [CALL_ZRANK] = call_zrank,
    [CALL_ZREVRANK] = call_zrank,
    [CALL_ZPOPMIN] = call_zpop,
    [CALL_ZPOPMAX] = call_zpop,
    [CALL_BZPOPMIN] = call_bzpop,
    [CALL_BZPOPMAX] = call_bzpop,
    [CALL_ZMPOP] = call_zmpop,
    [CALL_BZMPOP] = call_zmpop,
    [CALL_ZCOUNT] = call_zcount,
    [CALL_ZLEXCOUNT] = call_zcount,
    [CALL_ZRANGE] = call_zrange,
    [CALL_ZREVRANGE] = call_zrange,
    [CALL_ZRANGEBYSCORE] = call_zrange,
    [CALL_ZREVRANGEBYSCORE] = call_zrange,
    [CALL_ZRANGEBYLEX] = call_zrange,
    [CALL_ZREVRANGEBYLEX] = call_zrange,
    [CALL_ZRANGESTORE] = call_zrangestore,
    [CALL_ZREMRANGEBYRANK] = call_zremrange,
    [CALL_ZREMRANGEBYSCORE] = call_zremrange,
    [CALL_ZREMRANGEBYLEX] = call_zremrange,
    [CALL_ZUNION] = call_zcombine,
    [CALL_ZINTER] = call_zcombine,
    [CALL_ZDIFF] = call_zcombine,
    [CALL_ZINTERCARD] = call_zcombine,
    [CALL_ZUNIONSTORE] = call_zcombine,
    [CALL_ZINTERSTORE] = call_zcombine,
    [CALL_ZDIFFSTORE] = call_zcombine,

    /* streams */
    [CALL_XADD] = call_xadd,
    [CALL_XTRIM] = call_xtrim,
    [CALL_XDEL] = call_xdel,
    [CALL_XLEN] = call_xlen,
    [CALL_XRANGE] = call_xrange,
    [CALL_XREVRANGE] = call_xrange,
    [CALL_XREAD] = call_xread,
};

call_function *call_function_of(unsigned number)
{
    return number < CALL_NEXT ? functions[number] : NULL;
}

/* Of an error only that stays, whatever its function went on to write. */
static void keep_first(struct buf *out, size_t begins)
{
    out->size = begins + 5 + get_u32(out->data + begins + 1);
}

enum status call_run_piece(const struct call_host *host, void *on,
                           const struct call_words *w, uint32_t chance,
                           uint64_t clock_ms, struct call_piece *piece,
                           struct buf *out)
{
    _Alignas(16) uint8_t first[8192];
    call_function *run = call_function_of(w->kind->number);
    struct call c = {.host = host, .on = on, .kind = w->kind,
                     .words = w->words, .n = w->n, .clock_ms = clock_ms,
                     .rng = {chance}, .out = out, .begins = out->size,
                     .piece = piece};

    if (!run)
        return STATUS_WRONG_VERSION;
    arena_init(&c.memory, first, sizeof first, CALL_MEMORY_MAX);
    run(&c);
    call_over(&c);
    arena_release(&c.memory);
    if (c.stop != STATUS_OK) {
        out->size = c.begins;
        return c.stop;
    }
    if (c.failed)
        keep_first(out, c.begins);
    return c.failed ? STATUS_NOT_MET : STATUS_OK;
}

enum status call_run(const struct call_host *host, void *on,
                     const struct call_words *w, uint32_t chance,
                     uint64_t clock_ms, struct buf *out)
{
    return call_run_piece(host, on, w, chance, clock_ms, NULL, out);
}
