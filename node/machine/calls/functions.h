/* functions.h - the function of each row of proto/call/call_table.h. One
 * function may serve several rows: it looks at its call's `kind`. */
#ifndef NODE_MACHINE_CALLS_FUNCTIONS_H
#define NODE_MACHINE_CALLS_FUNCTIONS_H

#include "node/machine/calls/call.h"

/* NULL: no such call. */
call_function *call_function_of(unsigned number);

/* ---- keys ---- */
call_function call_key_del, call_key_exists, call_key_type, call_key_object,
    call_key_expire, call_key_ttl, call_key_rename, call_key_copy,
    call_key_sort;

/* ---- strings ---- */
call_function call_string_get, call_string_getex, call_string_set,
    call_string_mget, call_string_mset, call_string_incr,
    call_string_incrbyfloat, call_string_append, call_string_setrange,
    call_string_strlen, call_string_getrange, call_string_getbit,
    call_string_setbit, call_string_bitcount, call_string_lcs;

/* ---- several types, by their row's family ---- */
call_function call_members_count, call_members_have, call_members_scan,
    call_members_random, call_members_memory;

/* ---- hashes ---- */
call_function call_hset, call_hsetnx, call_hdel, call_hincrby,
    call_hincrbyfloat, call_hget, call_hstrlen, call_hgetall;

/* ---- sets ---- */
call_function call_sadd, call_smove, call_spop, call_set_algebra,
    call_sintercard;

/* ---- lists ---- */
call_function call_push, call_pop, call_blocking_pop, call_lmpop, call_lmove,
    call_lindex, call_lset, call_lrange, call_ltrim, call_linsert, call_lrem,
    call_lpos;

/* ---- sorted sets ---- */

call_function call_zadd, call_zrem, call_zcard, call_zscore, call_zrank,
    call_zpop, call_bzpop, call_zmpop;
call_function call_zrange, call_zcount, call_zremrange, call_zrangestore;
call_function call_zcombine;

/* ---- streams ---- */

call_function call_xadd, call_xtrim, call_xdel, call_xlen, call_xrange,
    call_xread;

#endif
