/*
 * member_roles.c
 *	  Keeps the roles of members and tokens as the credentials require.
 *
 * A restored dump or a mistake can drop or change them.  The engine cannot run SQL.  So
 * on the primary, a short-lived background worker runs a script that the engine has
 * written (RoleScripts.java): after the promotion, after a change of any role, and once
 * per minute.  It uses template0, where users have no objects, defaults or locks.
 *
 * Its commit waits neither for the fence nor for standbys, which may need the role to
 * connect.  If a failover loses this commit, the next primary repeats it.  No client receives
 * an acknowledgement for it, and commits that wait for standbys remain invisible.  On a
 * deposed primary, it is rewound like the WAL of autovacuum.
 *
 * Threads: a single one; the worker's main thread for pgraft_role_repair_start_if_due();
 * any session for the callbacks.  Locks: those of the script; BackgroundWorkerLock.
 */
#include "prelude.h"

#include "access/xact.h"
#include "access/xlog.h"
#include "executor/spi.h"
#include "postmaster/bgworker.h"
#include "tcop/tcopprot.h"
#include "tcop/utility.h"
#include "utils/guc.h"
#include "utils/memutils.h"
#include "utils/snapmgr.h"

#include "failover/background/short_worker.h"
#include "failover/fence/commit.h"
#include "failover/settings/own_settings.h"
#include "guc.h"
#include "shmem/shared.h"
#include "failover/fence/member_roles.h"

#define INTERVAL_NS (60 * PGRAFT_NS_PER_S)
#define RETRY_NS	(5 * PGRAFT_NS_PER_S)

/* The statements of a dump would fail if the repair ran between them. */
#define QUIET_NS PGRAFT_NS_PER_S

#define SCRIPT "DO $$ BEGIN EXECUTE pg_read_file(current_setting('pgraft.credentials_dir') || '/roles.sql'); END $$"

static ProcessUtility_hook_type next_process_utility = NULL;

/* Whether this session has changed a role since its last commit. */
static bool roles_changed = false;

/* The creator of such a role could keep it locked, and so block each repair and each revocation. */
static void
check_new_name(const char *name)
{
	static const char *const reserved[] = {"pgraft_member", "pgraft_token_", "pgraft_revoked_", "pgraft_pooler"};

	for (int i = 0; i < (int) lengthof(reserved); i++)
	{
		if (strncmp(name, reserved[i], strlen(reserved[i])) == 0 && !superuser())
			ereport(ERROR, (errcode(ERRCODE_RESERVED_NAME), errmsg("role name \"%s\" is reserved", name),
							errdetail("Only superusers can use role names that begin with \"%s\".", reserved[i]),
							errhint("Choose another name.")));
	}
}

static void
see_statement(PlannedStmt *statement, const char *text, bool read_only_tree, ProcessUtilityContext context,
			  ParamListInfo parameters, QueryEnvironment *environment, DestReceiver *receiver,
			  QueryCompletion *completion)
{
	Node *command = statement->utilityStmt;
	CommandTag tag = CreateCommandTag(command);

	if (IsA(command, CreateRoleStmt))
		check_new_name(castNode(CreateRoleStmt, command)->role);
	else if (IsA(command, RenameStmt) && tag == CMDTAG_ALTER_ROLE)
		check_new_name(castNode(RenameStmt, command)->newname);
	/* Other roles cannot change these roles, and must not postpone the repair. */
	if ((tag == CMDTAG_CREATE_ROLE || tag == CMDTAG_ALTER_ROLE || tag == CMDTAG_DROP_ROLE ||
		 tag == CMDTAG_REVOKE_ROLE) &&
		superuser())
		roles_changed = true;
	next_process_utility(statement, text, read_only_tree, context, parameters, environment, receiver, completion);
}

static void
see_commit(XactEvent event, void *argument)
{
	if (event != XACT_EVENT_COMMIT || !roles_changed)
		return;
	roles_changed = false;
	if (!pgraft_commits_locally)
		pgraft_failover()->roles_changed_ns = pgraft_boottime();
}

/* Called while the library is preloaded. */
void
pgraft_role_repair_install(void)
{
	next_process_utility = ProcessUtility_hook ? ProcessUtility_hook : standard_ProcessUtility;
	ProcessUtility_hook = see_statement;
	RegisterXactCallback(see_commit, NULL);
}

static bool
is_due(int64 started_ns)
{
	int64 checked_ns = PGRAFT_READ(pgraft_failover()->roles_checked_ns);
	int64 changed_ns = PGRAFT_READ(pgraft_failover()->roles_changed_ns);
	int64 now = pgraft_boottime();

	if (checked_ns <= started_ns)
		return now - started_ns > RETRY_NS;
	return now - checked_ns > INTERVAL_NS || (changed_ns > checked_ns && now - changed_ns > QUIET_NS);
}

/* Called in each round of the worker. */
void
pgraft_role_repair_start_if_due(void)
{
	static BackgroundWorkerHandle *last = NULL;
	static int64 started_ns = 0;
	int64 now = pgraft_boottime();
	MemoryContext caller;
	pid_t pid;

	if (pgraft_credentials_dir[0] == '\0' || RecoveryInProgress() || pgraft_failover()->guarded == 0 ||
		PGRAFT_READ(pgraft_failover()->closing) != 0 || !is_due(started_ns))
		return;
	if (last != NULL)
	{
		if (GetBackgroundWorkerPid(last, &pid) != BGWH_STOPPED)
			return;
		pfree(last);
		last = NULL;
	}
	/* While other workers use all of max_worker_processes, each round tries again. */
	caller = MemoryContextSwitchTo(TopMemoryContext);
	if (pgraft_short_worker_start("pgraft role repair", "pgraft_role_repair_main", (Datum) 0, &last))
		started_ns = now;
	MemoryContextSwitchTo(caller);
}

void
pgraft_role_repair_main(Datum argument)
{
	int64 started_ns = pgraft_boottime();

	pgraft_commits_locally = true;
	pqsignal(SIGTERM, die);
	BackgroundWorkerUnblockSignals();
	BackgroundWorkerInitializeConnection("template0", NULL, BGWORKER_BYPASS_ALLOWCONN);
	pgraft_own_settings_use();
	SetConfigOption("synchronous_commit", "local", PGC_SUSET, PGC_S_OVERRIDE);
	/* CREATE DATABASE waits 5 seconds for the sessions in its template. */
	SetConfigOption("lock_timeout", "3s", PGC_SUSET, PGC_S_OVERRIDE);
	SetCurrentStatementStartTimestamp();
	StartTransactionCommand();
	PushActiveSnapshot(GetTransactionSnapshot());
	if (SPI_connect() != SPI_OK_CONNECT || SPI_execute(SCRIPT, false, 0) != SPI_OK_UTILITY)
		elog(ERROR, "could not repair the roles of the members");
	SPI_finish();
	PopActiveSnapshot();
	CommitTransactionCommand();
	pgraft_failover()->roles_checked_ns = started_ns;
}
