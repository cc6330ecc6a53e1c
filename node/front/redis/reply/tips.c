/* tips.c - see tips.h.
 *
 * The tips are those of Valkey 9.1, except that the replies to ACL DELUSER are
 * added up: nodes share their users, so only one finds each. */
#include "node/front/redis/reply/tips.h"

#include "rpc/text/resp.h"

#define SHARDS "request_policy:all_shards"
#define NODES "request_policy:all_nodes"
#define BY_SLOT "request_policy:multi_shard"
#define ALL "response_policy:all_succeeded"
#define SUM "response_policy:agg_sum"
#define SPECIAL "response_policy:special"
#define VARIES "nondeterministic_output"

static const struct {
    const char *tips[3];
    const char *names; /* each between spaces */
} rows[] = {
    {{SHARDS, ALL}, " flushall flushdb function|delete function|flush "
                    "function|load function|restore ping "},
    {{SHARDS, SUM}, " dbsize "},
    {{SHARDS, "response_policy:one_succeeded"}, " function|kill script|kill "},
    {{SHARDS, "response_policy:agg_logical_and"}, " script|exists "},
    {{SHARDS, "response_policy:agg_min"}, " wait waitaof "},
    {{SHARDS, VARIES "_order"}, " keys "},
    {{SHARDS, SPECIAL, VARIES}, " function|stats info randomkey "},
    {{NODES, ALL}, " acl|setuser client|setinfo client|setname "
                   "commandlog|reset config|resetstat config|set script|flush "
                   "script|load slowlog|reset "},
    {{NODES, SUM}, " acl|deluser latency|reset "},
    {{NODES, SUM, VARIES}, " commandlog|len slowlog|len "},
    {{NODES, VARIES}, " commandlog|get slowlog|get "},
    {{NODES, SPECIAL, VARIES},
     " latency|histogram latency|history latency|latest "},
    {{BY_SLOT}, " mget "},
    {{BY_SLOT, ALL}, " mset msetex "},
    {{BY_SLOT, SUM}, " del exists touch unlink "},
    {{"request_policy:special", SPECIAL, VARIES}, " scan "},
    {{VARIES}, " client|info client|list cluster|info cluster|myshardid "
               "cluster|nodes cluster|shards cluster|slots dump hrandfield "
               "hscan lastsave object|encoding object|freq object|idletime "
               "object|refcount pttl spop srandmember sscan time ttl xadd "
               "xautoclaim xclaim xinfo|consumers xpending xtrim zrandmember "
               "zscan "},
    {{VARIES "_order"}, " command command|docs command|info command|list "
                        "function|list hgetall hkeys hvals module|list sdiff "
                        "sinter smembers sunion "},
};

static bool has_name(const char *names, const char *name)
{
    for (const char *at = names; (at = strstr(at, name)); at++)
        if (at[-1] == ' ' && at[strlen(name)] == ' ')
            return true;
    return false;
}

void redis_reply_tips(const char *name, unsigned protocol, struct buf *out)
{
    unsigned i = 0, n = 0;

    while (i < ARRAY_LEN(rows) && !has_name(rows[i].names, name))
        i++;
    while (i < ARRAY_LEN(rows) && n < ARRAY_LEN(rows->tips) && rows[i].tips[n])
        n++;
    resp_set(out, protocol, n);
    for (unsigned k = 0; k < n; k++)
        resp_bulk_text(out, rows[i].tips[k]);
}
