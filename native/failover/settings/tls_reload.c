/*
 * tls_reload.c
 *	  Records the reload whose TLS files PostgreSQL uses.
 *
 * If the postmaster rejects one of the files, it keeps all previous ones, and only logs
 * that.  It logs no success.  So a reload counts from its start, before the worker receives
 * the signal, and a rejection restores the previous one.  The engine remembers the dates in
 * the files of each reload (CertificateWatch.java).
 *
 * Threads: the postmaster, and the worker's main thread.  Locks: none.
 */
#include "prelude.h"

#include "failover/settings/tls_reload.h"
#include "shmem/shared.h"

static emit_log_hook_type previous_log_hook = NULL;

static void
see_message(ErrorData *message)
{
	static int64 previous_ns = 0;

	if (previous_log_hook)
		previous_log_hook(message);
	if (MyProcPid != PostmasterPid || message->message_id == NULL)
		return;
	if (strcmp(message->message_id, "received SIGHUP, reloading configuration files") == 0)
	{
		previous_ns = pgraft_failover()->tls_reload_ns;
		pgraft_failover()->tls_reload_ns = pgraft_boottime();
	}
	else if (strcmp(message->message_id, "SSL configuration was not reloaded") == 0)
		pgraft_failover()->tls_reload_ns = previous_ns;
}

/* Called by the worker at a reload.  If log_min_messages hides these messages, each reload counts. */
void
pgraft_tls_reload_assume(void)
{
	if (!message_level_is_interesting(LOG))
		pgraft_failover()->tls_reload_ns = pgraft_boottime();
}

/* Called while the library is preloaded. */
void
pgraft_tls_reload_install(void)
{
	previous_log_hook = emit_log_hook;
	emit_log_hook = see_message;
}
