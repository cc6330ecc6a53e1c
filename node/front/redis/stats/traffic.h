/* traffic.h - samples Redis commands and their replies for `top --by`. */
#ifndef NODE_FRONT_REDIS_STATS_TRAFFIC_H
#define NODE_FRONT_REDIS_STATS_TRAFFIC_H

#include "node/front/redis/redis.h"
#include "node/front/traffic.h"

void redis_traffic_record_request(struct redis_client *c,
                                  const struct redis_args *a);
void redis_traffic_record_reply(const struct redis_cmd *cmd,
                                struct slice reply);

/* Counts a command as it is removed from the input, which happens only once. */
static inline void redis_traffic_request(struct redis_client *c,
                                         const struct redis_args *a,
                                         size_t bytes)
{
    c->commands++;
    if (top_meter_draw(&c->door->l->top, TOP_REQUEST, bytes))
        redis_traffic_record_request(c, a);
}

/* Counts a command's reply, or a piece of it. */
static inline void redis_traffic_reply(const struct redis_cmd *cmd,
                                       struct slice reply)
{
    if (top_meter_draw(&cmd->client->door->l->top, TOP_REPLY, reply.size))
        redis_traffic_record_reply(cmd, reply);
}

/* Counts output that belongs to no key. */
static inline void redis_traffic_output(struct redis_client *c, size_t bytes)
{
    if (top_meter_draw(&c->door->l->top, TOP_REPLY, bytes))
        traffic_record(c->door->l, &c->pass, NULL);
}

#endif
