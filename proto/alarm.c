/* alarm.c - see alarm.h. */
#include "proto/alarm.h"

const struct alarm_kind alarm_kinds[ALARMS] = {
#define X(constant, name, severity, meaning, advice)                           \
    {#name, #severity, meaning, advice},
    ALARM_LIST(X)
#undef X
};
