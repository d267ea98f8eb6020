/* Distinguishes a slow server log from one that hangs; see log_progress.c. */
#ifndef PGRAFT_LOG_PROGRESS_H
#define PGRAFT_LOG_PROGRESS_H

extern bool pgraft_log_is_full(void);
extern bool pgraft_log_await_progress(void);

#endif /* PGRAFT_LOG_PROGRESS_H */
