/* Exit of the worker after a crash of the JVM; see crash_exit.c. */
#ifndef PGRAFT_CRASH_EXIT_H
#define PGRAFT_CRASH_EXIT_H

extern void pgraft_crash_prepare(void);
extern void pgraft_crash_watch(int failures);

/* JNI hooks, which the JVM calls instead of abort() and exit(). */
extern void pgraft_crash_abort_hook(void);
extern void pgraft_crash_exit_hook(int code);

/* The JVM did not start: exits the worker. pgraft.on_jvm_crash does not apply. */
PGRAFT_NORETURN extern void pgraft_crash_start_failed(const char *reason);

/* The main thread calls these before and after every call into the JVM. */
extern void pgraft_crash_enter(void);
extern void pgraft_crash_leave(void);

/* Whether the main thread must exit now. pgraft_crash_enter() checks this, too. */
extern bool pgraft_crash_pending(void);

/* The engine has started: from now on pgraft.hang_timeout limits each tick. */
extern void pgraft_crash_started(void);

/* A stop was requested: from now on the worker has a few seconds to exit. */
extern void pgraft_crash_stopping(void);

/* Reason of the crash, or NULL if the worker exits normally. */
extern const char *pgraft_crash_reason(void);

PGRAFT_NORETURN extern void pgraft_crash_exit(void);

/* Ends the process immediately, without PostgreSQL's cleanup. Safe in signal handlers. */
PGRAFT_NORETURN extern void pgraft_end_process(int status);

#endif /* PGRAFT_CRASH_EXIT_H */
