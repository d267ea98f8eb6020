/*
 * catalog_locks.c
 *	  Locks of applications on the catalog that block logins, or commands of the program pgraft.
 *
 * Any role can lock any table or view exclusively, because statements such as CREATE RULE
 * check privileges after the lock.  The owner of a database can also use VACUUM FULL.  A
 * request that only waits for the lock has the same effect, because readers wait behind it.
 *
 * No role may keep standbys or poolers from logging in.  Logins to all databases read the shared
 * catalogs, and no application has a reason to lock them.  So such a session is ended.  A command
 * of the program pgraft can be repeated.  If it waits for another catalog, it fails instead, and
 * names the session.
 *
 * The program reads no tables of users in the database postgres.  So locks on the tables of an
 * application have neither effect.
 *
 * Threads: a session during its login; the worker's main thread for pgraft_catalog_locks_round().
 * Locks: those of the lock manager, only while such a process waits.
 */
#include "prelude.h"

#include <signal.h>

#include "libpq/auth.h"
#include "utils/acl.h"
#include "utils/array.h"
#include "utils/fmgrprotos.h"
#include "utils/timestamp.h"
#include "utils/wait_event.h"

#include "shmem/shared.h"
#include "failover/fence/catalog_locks.h"

#define LOGIN_PATIENCE_MS 1000

/* The program waits 5 seconds for its login. */
#define COMMAND_PATIENCE_MS 3000

static ClientAuthentication_hook_type previous_authentication = NULL;
static emit_log_hook_type previous_log_hook = NULL;

/* emit_log_hook of a command */
static void
name_blocker(ErrorData *message)
{
	int blocker = message->elevel == FATAL && MyProc != NULL ? pgraft_client(PGRAFT_MY_PROCNO)->blocker : 0;

	if (blocker != 0 && message->sqlerrcode == ERRCODE_ADMIN_SHUTDOWN)
	{
		message->sqlerrcode = ERRCODE_LOCK_NOT_AVAILABLE;
		message->message = psprintf("process %d of an application locks the catalog", blocker);
		message->hint = psprintf("Wait for it, or end it with \"kill -TERM %d\" on the machine of this server. "
								 "Then repeat the command.",
								 blocker);
	}
	if (previous_log_hook)
		previous_log_hook(message);
}

static void
record_client(Port *port, int status)
{
	volatile PgraftClient *client = pgraft_client(PGRAFT_MY_PROCNO);

	if (previous_authentication)
		previous_authentication(port, status);
	if (status != STATUS_OK)
		return;
	client->superuser = superuser_arg(get_role_oid(port->user_name, true));
	client->command = client->superuser && strcmp(port->database_name, "postgres") == 0 &&
					  port->application_name != NULL && strcmp(port->application_name, "pgraft") == 0;
	client->blocker = 0;
	if (client->command)
	{
		previous_log_hook = emit_log_hook;
		emit_log_hook = name_blocker;
	}
	/* The worker reads this first. */
	PGRAFT_WRITE(client->pid, MyProcPid);
}

/* Called while the library is preloaded. */
void
pgraft_catalog_locks_install(void)
{
	previous_authentication = ClientAuthentication_hook;
	ClientAuthentication_hook = record_client;
}

/* Whether a process has waited too long for a lock that conflicts with no reader and no writer. */
static bool
is_locked_out(PGPROC *process, int patience_ms)
{
	TimestampTz since = (TimestampTz) pg_atomic_read_u64(&process->waitStart);

	return since != 0 && PGRAFT_WAIT_EVENT(process) == (PG_WAIT_LOCK | LOCKTAG_RELATION) &&
		   process->waitLockMode <= RowExclusiveLock &&
		   TimestampDifferenceExceeds(since, GetCurrentTimestamp(), patience_ms);
}

/* PostgreSQL reuses the memory of locks, but never frees it. */
static bool
awaits_shared_catalog(const volatile PGPROC *process)
{
	const LOCK *lock = process->waitLock;

	return lock != NULL && lock->tag.locktag_field1 == InvalidOid;
}

static bool
is_application(int pid)
{
	for (int i = 0; i < MaxBackends; i++)
		if (PGRAFT_READ(pgraft_client(i)->pid) == pid && ProcGlobal->allProcs[i].pid == pid &&
			!pgraft_client(i)->superuser)
			return true;
	return false;
}

/* Ends the applications that block a login.  If "command" is not NULL, ends the waiting process instead. */
static void
resolve(int waiter, volatile PgraftClient *command)
{
	static int reported = 0;
	ArrayType *blockers = DatumGetArrayTypeP(DirectFunctionCall1(pg_blocking_pids, Int32GetDatum(waiter)));
	const int32 *pids = (const int32 *) ARR_DATA_PTR(blockers);

	for (int i = 0; i < ArrayGetNItems(ARR_NDIM(blockers), ARR_DIMS(blockers)); i++)
	{
		/* 0 stands for a prepared transaction. */
		if (pids[i] == 0 || !is_application(pids[i]))
			continue;
		if (command != NULL)
		{
			PGRAFT_WRITE(command->blocker, pids[i]);
			(void) kill(waiter, SIGTERM);
			return;
		}
		if (kill(pids[i], SIGTERM) == 0 && pids[i] != reported)
			ereport(LOG, (errmsg("terminating process %d, because it locks the catalog", pids[i]),
						  errdetail("Logins would wait for this lock.")));
		reported = pids[i];
	}
}

/* Called in each round of the worker. */
void
pgraft_catalog_locks_round(void)
{
	static int next = 0;

	/* The search for blockers stops all lock requests, so the waiting processes take turns. */
	for (int left = MaxBackends; left > 0; left--)
	{
		PGPROC *process = &ProcGlobal->allProcs[next];
		volatile PgraftClient *client = pgraft_client(next);
		int pid = process->pid;
		bool shared = awaits_shared_catalog(process);

		next = (next + 1) % MaxBackends;
		if (pid != 0 && (shared || (PGRAFT_READ(client->pid) == pid && client->command)) &&
			is_locked_out(process, shared ? LOGIN_PATIENCE_MS : COMMAND_PATIENCE_MS))
		{
			resolve(pid, shared ? NULL : client);
			return;
		}
	}
}
