/* cmd_lock_keeper.h - the process between `lock` and its command.
 *
 * The keeper is the command's parent, and adopts its orphans (a subreaper): so
 * all that the command starts stays below it, and nothing else is there. All
 * remain in the process group of `lock`, where the terminal's keys and a
 * shell's job control find them.
 *
 * It passes SIGTERM and SIGHUP on to the command, and exits with the command's
 * code, or 128 + its signal. Before, it ends all below it (SIGTERM, after 5 s
 * SIGKILL) if the command was cut short:
 *   - by keeper_end(), or by the death of who started the keeper;
 *   - a signal has killed the command, or SIGTERM was passed on;
 *   - the command fails after a SIGINT or SIGHUP, which need not mean the end.
 * What a command leaves behind that ends by itself is left alone: a daemon.
 *
 * Without /proc only the command is found. What may not be signalled (another
 * user's) is waited for 10 s, the command itself until it ends. */
#ifndef CLIENT_CLI_KV_CMD_LOCK_KEEPER_H
#define CLIENT_CLI_KV_CMD_LOCK_KEEPER_H

#include <signal.h>
#include <sys/types.h>

/* Start a keeper, a child of the caller's. `run` is called in the command's
 * process, with all signals blocked and `mask` as it was; it does not return.
 * -1: errno. */
pid_t keeper_start(void (*run)(const void *arg, const sigset_t *mask),
                   const void *arg);

/* Have it end the command and all that this has started. */
void keeper_end(pid_t keeper);

#endif
