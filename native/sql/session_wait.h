/* Waits that can last for hours; see session_wait.c. */
#ifndef PGRAFT_SESSION_WAIT_H
#define PGRAFT_SESSION_WAIT_H

/* No deadline. */
#define PGRAFT_FOREVER PG_INT64_MAX

extern bool pgraft_session_wait(FunctionCallInfo fcinfo, int64 deadline_ns);

#endif /* PGRAFT_SESSION_WAIT_H */
