/* step.c - see step.h. */
#include "client/agent/step.h"

#include <stdarg.h>
#include <stdio.h>

bool role_step_set(struct role_step *step, enum role_action action,
                   const char *advice, const char *format, ...)
{
    va_list ap;

    step->action = action;
    step->advice = advice;
    va_start(ap, format);
    vsnprintf(step->text, sizeof step->text, format, ap);
    va_end(ap);
    return true;
}
