/* console.h - the handlers of /v1/status and /console/api/.
 *
 * Each checks the right that the corresponding CLI command needs. */
#ifndef NODE_FRONT_HTTP_CONSOLE_CONSOLE_H
#define NODE_FRONT_HTTP_CONSOLE_CONSOLE_H

#include "node/front/http/exchange.h"

exchange_handler console_status, console_cluster, console_slow, console_series;
exchange_handler console_slots, console_users, console_keyspaces, console_top;
exchange_handler console_doctor;

#endif
