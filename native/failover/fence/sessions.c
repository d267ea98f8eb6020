/*
 * sessions.c
 *	  Applies the fence to the sessions of clients.
 *
 * A statement waits here until the fence is open; see fence.c.  Queries pass
 * executor_start(), other commands process_utility(), and function calls of the
 * fast-path interface object_access().  A statement that runs when the fence closes
 * continues, because it reads data from before that time.
 *
 * While the fence is closed, these still work, so that operators see the reason and
 * can act: login, SHOW, SET, ALTER SYSTEM, and queries that use only functions and
 * views of pgraft and of the configuration.  With pgraft.fence_reads = off, everything
 * that only reads works.
 *
 * Replication connections and background processes are not fenced.  SQL commands in
 * a replication connection to a database are.
 *
 * Threads: a session's only thread, and the worker's main thread for
 * pgraft_sessions_are_answering() and pgraft_sessions_end_expired().  Locks:
 * ProcArrayLock in these two.
 */
#include "prelude.h"

#include <signal.h>

#include "access/transam.h"
#include "access/xact.h"
#include "access/xlog.h"
#include "catalog/dependency.h"
#include "catalog/objectaccess.h"
#include "catalog/pg_authid.h"
#include "catalog/pg_class.h"
#include "catalog/pg_proc.h"
#include "commands/extension.h"
#include "executor/executor.h"
#include "libpq/auth.h"
#include "replication/walsender.h"
#include "storage/procarray.h"
#include "tcop/tcopprot.h"
#include "tcop/utility.h"
#include "utils/acl.h"
#include "utils/backend_status.h"
#include "utils/fmgroids.h"
#include "utils/guc_tables.h"
#include "utils/lsyscache.h"
#include "utils/wait_event.h"

#include "failover/background/checkpoint.h"
#include "failover/fence/commit.h"
#include "failover/fence/fence.h"
#include "failover/settings/guard.h"
#include "failover/fence/isolation.h"
#include "failover/fence/login.h"
#include "failover/settings/own_settings.h"
#include "failover/fence/sessions.h"
#include "failover/fence/subscription.h"
#include "guc.h"
#include "shmem/events.h"
#include "shmem/shared.h"

#define READ_ONLY_SETTING "default_transaction_read_only"

static ExecutorStart_hook_type previous_executor_start = NULL;
static ProcessUtility_hook_type previous_process_utility = NULL;
static object_access_hook_type previous_object_access = NULL;
static ClientAuthentication_hook_type previous_client_authentication = NULL;
static emit_log_hook_type previous_log_hook = NULL;

/* The login changed default_transaction_read_only, because the fence was closed. */
static bool admitted_read_only = false;

/*
 * executor_start() wants to know whether the plan calls functions that are always
 * available, and others that could read data.
 */
static bool searching = false;
static bool calls_available = false;
static bool calls_others = false;

/* ---------- login ---------- */

/* Like SET.  SetConfigOption() needs the user of the session, which is unknown during the login. */
static void
set_at_login(const char *name, const char *value)
{
	(void) set_config_option_ext(name, value, PGC_SUSET, PGC_S_SESSION, BOOTSTRAP_SUPERUSERID, GUC_ACTION_SET, true, 0,
								 false);
}

/* Superusers, and roles for monitoring. */
static bool
is_operator(const char *name)
{
	Oid role = get_role_oid(name, true);

	return OidIsValid(role) && has_privs_of_role(role, ROLE_PG_READ_ALL_STATS);
}

/* The agent of a pooler waits in its session until the fence opens.  It would otherwise log in ten times per second. */
static bool
is_pooler_agent(const Port *port)
{
	return port->application_name != NULL && strcmp(port->application_name, "pgraft_pooler") == 0 &&
		   strncmp(port->user_name, "pgraft_pooler_", strlen("pgraft_pooler_")) == 0;
}

/* Whether another member connects.  For other purposes than replication, its name contains a space. */
static bool
is_member(const Port *port)
{
	const char *name = port->application_name;

	return name != NULL && strncmp(name, "pgraft", strlen("pgraft")) == 0 &&
		   (am_walsender || name[strlen("pgraft")] == ' ') && pgraft_login_may_replicate(port->user_name);
}

/*
 * On a primary, a login waits like a statement.  A standby that may not be read can
 * remain so for hours, and may lack the roles of the cluster.
 *
 * If the fence remains closed, only operators can log in.  Others receive the error
 * after which libpq tries the next server.  The sessions of operators look like those
 * of a standby, so that a client does not take this server for the primary.
 */
static void
client_authentication(Port *port, int status)
{
	bool standby = RecoveryInProgress();

	if (previous_client_authentication)
		previous_client_authentication(port, status);
	if (status == STATUS_OK && is_member(port))
	{
		pgraft_own_settings_use();
		pgraft_fence_analyzes = strcmp(port->application_name, "pgraft cutover") == 0;
		/* A member copies its data also before clients are admitted, because they can wait for it. */
		if (!standby && strcmp(port->application_name, "pgraft copy") == 0)
		{
			set_at_login("pgraft.fence_reads", "off");
			return;
		}
	}
	if (status == STATUS_EOF || !pgraft_is_client() || (status != STATUS_OK && !standby))
		return;
	if (standby && status == STATUS_OK && is_pooler_agent(port))
		return;
	if (standby ? pgraft_fence_is_open() : pgraft_fence_wait())
		return;
	if (status != STATUS_OK || (pgraft_fence_reads && !is_operator(port->user_name)))
		pgraft_fence_refuse(status == STATUS_OK);
	if (standby)
		return;
	set_at_login(READ_ONLY_SETTING, "on");
	admitted_read_only = true;
}

/* Whether this session is read-only because it began on a fenced primary, and not by the choice of its user. */
bool
pgraft_sessions_admitted_read_only(void)
{
	return admitted_read_only;
}

/* The first statement after the fence has opened can write again. */
static void
allow_writes(void)
{
	if (IsTransactionBlock() || IsInParallelMode() || !pgraft_fence_admits())
		return;
	DefaultXactReadOnly = strcmp(GetConfigOptionResetString(READ_ONLY_SETTING), "on") == 0;
	/* The snapshot of a serializable transaction depends on this. */
	if (!IsolationIsSerializable())
		XactReadOnly = DefaultXactReadOnly;
	admitted_read_only = false;
	/* The client receives the new value. */
	SetConfigOption("in_hot_standby", "false", PGC_INTERNAL, PGC_S_OVERRIDE);
}

static const char *
show_in_hot_standby(void)
{
	return admitted_read_only || RecoveryInProgress() ? "on" : "off";
}

/* ---------- queries and functions ---------- */

/* Whether a function works while the fence is closed.  Operators can correct the configuration files. */
static bool
is_available(Oid function)
{
	Oid extension;

	switch (function)
	{
		case F_PG_RELOAD_CONF:
		case F_PG_SHOW_ALL_SETTINGS:
		case F_PG_SHOW_ALL_FILE_SETTINGS:
		case F_PG_HBA_FILE_RULES:
		case F_PG_IDENT_FILE_MAPPINGS:
			return true;
		default:
			extension = getExtensionOfObject(ProcedureRelationId, function);
			return OidIsValid(extension) && extension == get_extension_oid("pgraft", true);
	}
}

/* The list also contains the tables in a view. */
static bool
reads_only_views(const PlannedStmt *plan)
{
	ListCell *cell;

	foreach(cell, plan->relationOids)
		if (get_rel_relkind(lfirst_oid(cell)) != RELKIND_VIEW)
			return false;
	return true;
}

static void
executor_start(QueryDesc *query, int flags)
{
	bool closed = false;

	if (pgraft_is_client())
	{
		pgraft_isolation_statement_starts();
		if (admitted_read_only)
			allow_writes();
		closed = (pgraft_fence_reads || query->operation != CMD_SELECT || query->plannedstmt->hasModifyingCTE) &&
				 !pgraft_fence_admits();
	}
	if (closed && !reads_only_views(query->plannedstmt))
	{
		pgraft_fence_pass();
		closed = false;
	}
	searching = closed;
	calls_available = false;
	calls_others = false;
	if (previous_executor_start)
		previous_executor_start(query, flags);
	else
		standard_ExecutorStart(query, flags);
	searching = false;
	/* By now, object_access() has seen all functions of the plan. */
	if (closed && (!calls_available || calls_others))
		pgraft_fence_pass();
}

/* Functions of initdb that are not volatile only compute something, with few exceptions. */
static bool
may_read_data(Oid function)
{
	char volatility = func_volatile(function);

	return volatility != PROVOLATILE_IMMUTABLE &&
		   (volatility == PROVOLATILE_VOLATILE || function >= FirstNormalObjectId);
}

static void
object_access(ObjectAccessType access, Oid class, Oid object, int part, void *argument)
{
	if (previous_object_access)
		previous_object_access(access, class, object, part, argument);
	if (access != OAT_FUNCTION_EXECUTE || !pgraft_is_client())
		return;
	/* Only the fast-path interface calls functions without a query. */
	if (debug_query_string == NULL && pgraft_fence_reads)
		pgraft_fence_pass();
	else if (!searching)
		return;
	else if (is_available(object))
		calls_available = true;
	else if (may_read_data(object))
		calls_others = true;
}

/* Whether an error says that a statement names something that the catalog lacks. */
static bool
is_unknown_name(const ErrorData *error)
{
	switch (error->sqlerrcode)
	{
		case ERRCODE_UNDEFINED_TABLE:
		case ERRCODE_UNDEFINED_COLUMN:
		case ERRCODE_UNDEFINED_SCHEMA:
			return true;
		case ERRCODE_UNDEFINED_FUNCTION:
		case ERRCODE_UNDEFINED_OBJECT:
			/*
			 * Without a position, it can be a setting or a member.  The functions of pgraft are meant for
			 * fenced servers, too, so their callers must learn that this one lacks the extension.
			 */
			return error->cursorpos > 0 && error->message != NULL && strstr(error->message, "pgraft_") == NULL;
		default:
			return false;
	}
}

/*
 * emit_log_hook: the parser looks up names before any hook can apply the fence.  If it
 * fails, the client must not conclude that the cluster lacks the object.
 */
static void
mark_unknown_name(ErrorData *error)
{
	if (error->elevel == ERROR && is_unknown_name(error) && pgraft_is_client() && pgraft_fence_reads &&
		(admitted_read_only || RecoveryInProgress()) && !pgraft_fence_is_open())
	{
		error->sqlerrcode = ERRCODE_CANNOT_CONNECT_NOW;
		error->detail = pstrdup("This server is fenced, so it may lack objects that the primary has.");
		error->hint = pstrdup("Connect to another server. SHOW pgraft.problem shows why this one is fenced.");
	}
	if (previous_log_hook)
		previous_log_hook(error);
}

/* ---------- other commands ---------- */

static bool
is_fenced(Node *statement)
{
	switch (nodeTag(statement))
	{
		case T_TransactionStmt:
		case T_VariableShowStmt:
		case T_VariableSetStmt:
		case T_DiscardStmt:
		case T_DeallocateStmt:
		case T_AlterSystemStmt:
			return false;
		default:
			return pgraft_fence_reads || GetCommandLogLevel(statement) != LOGSTMT_ALL;
	}
}

/* These write the record that decides about the transaction within the command. */
static bool
ends_prepared_transaction(const Node *statement)
{
	return IsA(statement, TransactionStmt) &&
		   (((const TransactionStmt *) statement)->kind == TRANS_STMT_COMMIT_PREPARED ||
			((const TransactionStmt *) statement)->kind == TRANS_STMT_ROLLBACK_PREPARED);
}

static void
process_utility(PlannedStmt *statement, const char *text, bool read_only_tree, ProcessUtilityContext context,
				ParamListInfo parameters, QueryEnvironment *environment, DestReceiver *receiver,
				QueryCompletion *completion)
{
	ProcessUtility_hook_type next = previous_process_utility ? previous_process_utility : standard_ProcessUtility;
	volatile bool committed = false;

	if (pgraft_is_client())
	{
		pgraft_isolation_statement_starts();
		if (admitted_read_only)
			allow_writes();
		if (is_fenced(statement->utilityStmt))
			pgraft_fence_pass();
	}
	if (IsA(statement->utilityStmt, CheckPointStmt) && MyProcPort != NULL)
		pgraft_checkpoint_prepare((const CheckPointStmt *) statement->utilityStmt);
	if (IsA(statement->utilityStmt, AlterSystemStmt))
	{
		const AlterSystemStmt *change = (const AlterSystemStmt *) statement->utilityStmt;

		pgraft_guard_check_change(change);
		next(statement, text, read_only_tree, context, parameters, environment, receiver, completion);
		if (change->setstmt->kind == VAR_SET_VALUE)
			ereport(NOTICE, (errmsg("ALTER SYSTEM changes only this server"),
							 errhint("To change a setting on all members, use pgraft_config_set().")));
		return;
	}
	if (!pgraft_commits_user_data() || !ends_prepared_transaction(statement->utilityStmt))
	{
		next(statement, text, read_only_tree, context, parameters, environment, receiver, completion);
		return;
	}
	PG_TRY();
	{
		pgraft_commit_begin();
		next(statement, text, read_only_tree, context, parameters, environment, receiver, completion);
		committed = true;
	}
	PG_FINALLY();
	{
		pgraft_commit_end(committed);
	}
	PG_END_TRY();
}

/* ---------- end of sessions ---------- */

/* An entry of pg_stat_activity. */
static const LocalPgBackendStatus *
session(int number)
{
#if PG_VERSION_NUM >= 160000
	return pgstat_get_local_beentry_by_index(number);
#else
	return pgstat_fetch_stat_local_beentry(number);
#endif
}

/* Returns the id of a process of this type, or 0. */
int
pgraft_sessions_find(BackendType type)
{
	pgstat_clear_backend_activity_snapshot();
	for (int i = 1; i <= pgstat_fetch_stat_numbackends(); i++)
		if (session(i)->backendStatus.st_backendType == type)
			return session(i)->backendStatus.st_procpid;
	return 0;
}

/* Whether a session sleeps in a function of an extension, such as pgraft_kv_watch(), which releases its snapshot. */
static bool
is_sleeping(int pid)
{
	PGPROC *process = BackendPidGetProc(pid);

	return process != NULL && *(volatile uint32 *) &process->wait_event_info == PG_WAIT_EXTENSION;
}

/*
 * Whether a client still waits for the answer to a commit that ended before a time.
 *
 * If a driver sends COMMIT in the extended protocol, PostgreSQL checks between the
 * commit and the answer whether the session shall end.  The session is active then,
 * but has neither a transaction ID nor a snapshot.  Once it is idle, the answer is
 * sent in any case.  With track_activities = off, the state is unknown.
 */
bool
pgraft_sessions_are_answering(TimestampTz commits_ended)
{
	pgstat_clear_backend_activity_snapshot();
	for (int i = 1; i <= pgstat_fetch_stat_numbackends(); i++)
	{
		const LocalPgBackendStatus *entry = session(i);
		const PgBackendStatus *status = &entry->backendStatus;

		if (status->st_backendType == B_BACKEND && status->st_state == STATE_RUNNING &&
			status->st_state_start_timestamp <= commits_ended && !TransactionIdIsValid(entry->backend_xid) &&
			!TransactionIdIsValid(entry->backend_xmin) && !is_sleeping(status->st_procpid))
			return true;
	}
	return false;
}

/*
 * Ends all client sessions of a primary, also idle ones, when its lease was not
 * renewed in time.  Called in each round of the worker.
 */
void
pgraft_sessions_end_expired(void)
{
	static int64 ended = 0;
	/* Read first: if the lease is renewed meanwhile, there is no deadline. */
	int64 expiry = PGRAFT_READ(pgraft_failover()->lease_expiry_ns);
	int64 deadline = pgraft_fence_lease_deadline();
	int64 now = pgraft_boottime();
	int count = 0;

	if (deadline == 0 || expiry == ended || now < deadline)
		return;
	ended = expiry;
	pgstat_clear_backend_activity_snapshot();
	for (int i = 1; i <= pgstat_fetch_stat_numbackends(); i++)
	{
		const PgBackendStatus *status = &session(i)->backendStatus;

		if (status->st_backendType == B_BACKEND && kill(status->st_procpid, SIGTERM) == 0)
			count++;
		/* The next primary uses the same replication slot on the publisher. */
		if (status->st_backendType == B_BG_WORKER && pgraft_subscription_uses(status->st_procpid))
			(void) kill(status->st_procpid, SIGTERM);
	}
	ereport(LOG, (errmsg("terminated %d client sessions, because the primary lease was not renewed within %d ms after "
						 "it had expired",
						 count, (int) ((now - expiry) / 1000000))));
	pgraft_event_report(PGRAFT_EVENT_PRIMARY_FENCED,
						"terminated %d client sessions, because the primary lease was not renewed", count);
}

/* Called while the library is preloaded. */
void
pgraft_sessions_install(void)
{
	previous_executor_start = ExecutorStart_hook;
	ExecutorStart_hook = executor_start;
	previous_process_utility = ProcessUtility_hook;
	ProcessUtility_hook = process_utility;
	previous_object_access = object_access_hook;
	object_access_hook = object_access;
	previous_client_authentication = ClientAuthentication_hook;
	ClientAuthentication_hook = client_authentication;
	previous_log_hook = emit_log_hook;
	emit_log_hook = mark_unknown_name;
	PGRAFT_SETTING(bool, "in_hot_standby")->show_hook = show_in_hot_standby;
}
