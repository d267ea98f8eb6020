/*
 * subscription.c
 *	  Commits of logical replication workers.
 *
 * A publisher forgets the changes that a subscription has confirmed, so an election
 * must not lose them.  Most commits of a subscription follow the rules in commit.c.
 * But PostgreSQL calls no hook before COMMIT PREPARED and ROLLBACK PREPARED of a
 * subscription.  So the rules apply to a logical replication worker at all times: it
 * uses at least synchronous_commit = on, and nothing but a shutdown of the server ends
 * its wait for standbys.
 *
 * A new worker confirms what this server had received before.  So it first waits until
 * the fence is open; see commit.c.
 *
 * Threads: the worker's only thread.  Locks: none.
 */
#include "prelude.h"

#include "access/xact.h"
#include "postmaster/bgworker.h"
#include "replication/logicalworker.h"
#include "utils/guc_tables.h"
#include "utils/wait_event.h"

#include "failover/fence/subscription.h"
#include "guc.h"

/* Called before synchronous_commit changes, also by ALTER SUBSCRIPTION. */
static bool
check_synchronous_commit(int *value, void **extra, GucSource source)
{
	if (IsLogicalWorker() && *value < SYNCHRONOUS_COMMIT_REMOTE_FLUSH)
		*value = SYNCHRONOUS_COMMIT_REMOTE_FLUSH;
	return true;
}

/*
 * Whether the process can be in a COMMIT PREPARED, or begin one before it checks for
 * interrupts.  This command has no transaction id of its own, and waits only for disks,
 * LWLocks and standbys.
 */
static bool
can_commit_prepared(void)
{
	uint32 event = *(volatile uint32 *) my_wait_event_info;
	uint32 class = event & 0xFF000000;

	return !TransactionIdIsValid(GetTopTransactionIdIfAny()) &&
		   (class == 0 || class == PG_WAIT_IO || class == PG_WAIT_LWLOCK || event == WAIT_EVENT_SYNC_REP);
}

/*
 * Called after a signal to cancel or to end the process.  Either would end the wait of a
 * COMMIT PREPARED for standbys.  A lost connection also ends the process, but not this
 * wait.
 */
void
pgraft_subscription_signaled(void)
{
	if (!IsLogicalWorker() || !(ProcDiePending || QueryCancelPending) || !can_commit_prepared())
		return;
	ProcDiePending = false;
	QueryCancelPending = false;
	ClientConnectionLost = true;
}

/* Whether a process receives changes from a publisher. */
bool
pgraft_subscription_uses(pid_t process)
{
	const char *type = GetBackgroundWorkerTypeByPid(process);

	/* "worker" or "apply worker", but not "launcher" */
	return type != NULL && strncmp(type, "logical replication ", 20) == 0 && strstr(type, "worker") != NULL;
}

/* Called while the library is preloaded. */
void
pgraft_subscription_install(void)
{
	PGRAFT_SETTING(enum, "synchronous_commit")->check_hook = check_synchronous_commit;
}
