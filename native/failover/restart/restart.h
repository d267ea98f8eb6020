/* Restarts the server in place; see restart.c. */
#ifndef PGRAFT_RESTART_H
#define PGRAFT_RESTART_H

#define PGRAFT_ARGUMENTS_MAX 256

extern void pgraft_restart_arguments(char **arguments);
extern void pgraft_restart_install(void);
extern void pgraft_restart_request(void);
extern void pgraft_restart_demote(void);
extern void pgraft_restart_end_shutdown(void);
extern bool pgraft_restart_may_stop(void);
extern void pgraft_restart_stop(int signal_number);
PGRAFT_NORETURN extern void pgraft_restart_execute(void);

#endif /* PGRAFT_RESTART_H */
