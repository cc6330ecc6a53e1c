/* docs.h - the reply to COMMAND DOCS, from the table of commands. */
#ifndef NODE_FRONT_REDIS_REPLY_DOCS_H
#define NODE_FRONT_REDIS_REPLY_DOCS_H

#include "node/front/redis/commands/command.h"

redis_now redis_command_docs;

#endif
