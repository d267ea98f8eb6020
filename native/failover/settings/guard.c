/*
 * guard.c
 *	  Prevents that a member of a cluster starts without pgraft or without failover.
 *
 * Such a server could accept writes while another one is the primary.  So the data
 * directory of a member contains a file backup_label that is not one.  PostgreSQL
 * then ends before it changes anything.  Base backups never contain this file: all
 * programs that create them write their own.
 *
 * With pgraft, the postmaster moves the guard away before recovery looks for a backup
 * label, and the worker moves it back afterwards.  Meanwhile, standby.signal exists,
 * which the postmaster has written before.  So if the server crashes then, and starts
 * without pgraft, it is a standby without a primary.  A promotion removes standby.signal,
 * and begins only when the guard is back.  In single-user mode, the guard is missing only
 * during recovery.
 *
 * While the files of the server are exchanged (offline.c), backup_label can be a real
 * one.  The guard then has the name recovery.conf, with which PostgreSQL does not start
 * either.
 *
 * Threads: the postmaster during the start; then the worker's main thread, and sessions
 * that use ALTER SYSTEM.  Locks: none.
 */
#include "prelude.h"

#include <unistd.h>

#include "access/xact.h"
#include "access/xlog.h"
#include "access/xlogrecovery.h"
#include "storage/fd.h"
#include "utils/acl.h"
#include "utils/builtins.h"
#include "utils/guc_tables.h"
#include "utils/varlena.h"

#include "failover/settings/small_file.h"
#include "failover/settings/guard.h"
#include "failover/settings/settings.h"
#include "failover/settings/work_directory.h"
#include "guc.h"
#include "shmem/shared.h"

#define SUSPENDED_FILE PGRAFT_WORK_DIRECTORY "/guard"
#define EXCHANGE_FILE  "recovery.conf"

#define LIBRARIES_SETTING "shared_preload_libraries"
#define FAILOVER_SETTING  "pgraft.failover"

#define CHECK_NS PGRAFT_NS_PER_S

/* Identifies the file, also for DetachCommand.java.  Never change it. */
#define FIRST_LINE "This server is a member of a pgraft cluster, and does not start without pgraft.\n"

static const char content[] =
	FIRST_LINE "Otherwise it could accept writes while another server is the primary.\n"
			   "\n"
			   "To start it, add pgraft to shared_preload_libraries, and set pgraft.failover = on.\n"
			   "To use it without pgraft, first remove it from the cluster with pgraft_remove_node(), or turn off\n"
			   "failover for all servers with pgraft_failover_disable(). If the cluster no longer exists, see\n"
			   "'invalid data in file \"backup_label\"' in docs/how-to/troubleshooting.md.\n";

static shmem_startup_hook_type previous_startup_hook = NULL;

/* ---------- the file ---------- */

static bool
is_guard(const char *path)
{
	char found[sizeof(FIRST_LINE) - 1];

	return pgraft_file_read(path, found, sizeof(found)) == sizeof(found) &&
		   memcmp(found, FIRST_LINE, sizeof(found)) == 0;
}

/* Moves the suspended guard to its place, durably.  This also works while the disk is full. */
static bool
place(const char *path)
{
	return (is_guard(SUSPENDED_FILE) || pgraft_work_directory_write(SUSPENDED_FILE, content, strlen(content), NULL)) &&
		   durable_rename(SUSPENDED_FILE, path, WARNING) == 0;
}

/* After a crash, the guard may be back, so this need not be durable. */
static void
suspend(const char *path)
{
	if (!is_guard(path))
		return;
	(void) MakePGDirectory(PGRAFT_WORK_DIRECTORY);
	if (rename(path, SUSPENDED_FILE) != 0 && unlink(path) != 0)
		ereport(FATAL, (errcode_for_file_access(), errmsg("could not remove file \"%s\": %m", path)));
}

/* ---------- start ---------- */

/* Called while the library is preloaded, if failover is turned off. */
void
pgraft_guard_refuse(void)
{
	if (is_guard(BACKUP_LABEL_FILE))
		ereport(FATAL, (errcode(ERRCODE_CONFIG_FILE_ERROR),
						errmsg("pgraft.failover is off, but this server is a member of a cluster with failover"),
						errdetail("It could accept writes while another server is the primary."),
						errhint("Set pgraft.failover = on. To turn off failover, start all servers with it, and run "
								"SELECT pgraft_failover_disable() first.")));
}

/* Called before the files of the stopped server are exchanged. */
void
pgraft_guard_protect_exchange(void)
{
	if (is_guard(EXCHANGE_FILE))
		return;
	if (is_guard(BACKUP_LABEL_FILE))
		(void) durable_rename(BACKUP_LABEL_FILE, EXCHANGE_FILE, FATAL);
	else if (!place(EXCHANGE_FILE))
		ereport(FATAL, (errmsg("could not create file \"%s\"", EXCHANGE_FILE)));
}

/* Whether the server is going to recover from a base backup. */
bool
pgraft_guard_is_base_backup(void)
{
	return access(BACKUP_LABEL_FILE, F_OK) == 0 && !is_guard(BACKUP_LABEL_FILE);
}

/*
 * on_proc_exit callback of the postmaster, which can end before the worker has restored
 * the guard, and of a server in single-user mode, which has no worker.
 */
static void
restore_at_exit(int code, Datum argument)
{
	if (!IsUnderPostmaster && is_guard(SUSPENDED_FILE) && access(BACKUP_LABEL_FILE, F_OK) != 0)
		(void) place(BACKUP_LABEL_FILE);
}

/* In single-user mode, the first transaction ends right after recovery.  A crash may follow. */
static void
restore_after_recovery(XactEvent event, void *argument)
{
	if (event == XACT_EVENT_COMMIT)
		restore_at_exit(0, (Datum) 0);
}

/*
 * Lets the server start.  Called when standby.signal exists durably, or in single-user mode.
 * The latter does not complete an exchange of files, so it is refused meanwhile.
 */
void
pgraft_guard_suspend(void)
{
	if (IsPostmasterEnvironment)
		suspend(EXCHANGE_FILE);
	else
		RegisterXactCallback(restore_after_recovery, NULL);
	suspend(BACKUP_LABEL_FILE);
	/* If recovery fails early, the guard returns only when the server stops.  pg_upgrade has no shared memory of
	 * pgraft. */
	if (pgraft_shared != NULL)
		pgraft_failover()->guarded = is_guard(SUSPENDED_FILE);
}

static void
suspend_for_upgrade(void)
{
	if (previous_startup_hook)
		previous_startup_hook();
	if (!IsUnderPostmaster)
		pgraft_guard_suspend();
}

/* pg_upgrade starts the old server to read its data.  There is no worker then. */
void
pgraft_guard_install_for_upgrade(void)
{
	previous_startup_hook = shmem_startup_hook;
	shmem_startup_hook = suspend_for_upgrade;
	on_proc_exit(restore_at_exit, (Datum) 0);
}

/* ---------- the running server ---------- */

/*
 * Puts the guard in its place, unless the server may start without it.  Recovery has
 * used the backup label of a base backup, so another one is obsolete.  Returns false
 * after an error.
 */
bool
pgraft_guard_restore(void)
{
	PgraftFailover *failover = pgraft_failover();

	if (PGRAFT_READ(failover->guard) == PGRAFT_GUARD_REMOVE)
		return true;
	if (pgraft_guard_is_base_backup() && durable_rename(BACKUP_LABEL_FILE, BACKUP_LABEL_OLD, WARNING) != 0)
		return false;
	failover->guarded = is_guard(BACKUP_LABEL_FILE) || place(BACKUP_LABEL_FILE);
	return failover->guarded != 0;
}

/* Called in each round of the worker, also while no engine runs. */
void
pgraft_guard_maintain(void)
{
	static int64 due = 0;
	static PgraftGuard last = PGRAFT_GUARD_UNKNOWN;
	PgraftFailover *failover = pgraft_failover();
	PgraftGuard wanted = PGRAFT_READ(failover->guard);

	/* Recovery has not begun, so it may still look for a backup label. */
	if (RecoveryInProgress() && GetXLogReplayRecPtr(NULL) == InvalidXLogRecPtr)
		return;
	/* The engine learns only afterwards whether this server becomes a primary. */
	if (wanted == PGRAFT_GUARD_REMOVE && RecoveryInProgress() && PromoteIsTriggered())
		return;
	if (wanted == last && pgraft_boottime() < due)
		return;
	last = wanted;
	due = pgraft_boottime() + CHECK_NS;
	if (wanted == PGRAFT_GUARD_REMOVE)
	{
		(void) unlink(SUSPENDED_FILE);
		if (is_guard(BACKUP_LABEL_FILE))
			(void) durable_unlink(BACKUP_LABEL_FILE, WARNING);
		failover->guarded = 0;
	}
	/* Before the engine has decided, a guard from before the start returns. */
	else if (wanted == PGRAFT_GUARD_KEEP || is_guard(SUSPENDED_FILE))
		(void) pgraft_guard_restore();
}

/* ---------- settings with which the server would not start ---------- */

static bool
preloads_pgraft(const char *libraries)
{
	List *paths;
	ListCell *cell;

	if (libraries == NULL || !SplitDirectoriesString(pstrdup(libraries), ',', &paths))
		return false;
	foreach(cell, paths)
	{
		const char *path = lfirst(cell);
		const char *separator = last_dir_separator(path);
		const char *name = separator == NULL ? path : separator + 1;

		if (strcmp(name, "pgraft") == 0 || strcmp(name, "pgraft.so") == 0)
			return true;
	}
	return false;
}

/* Whether the server starts with a value of a setting, NULL for the default. */
static bool
accepts(const char *name, const char *value)
{
	bool enabled;

	/* The command line takes precedence over the files. */
	if (pgraft_setting(name)->source > PGC_S_FILE)
		return true;
	if (strcmp(name, LIBRARIES_SETTING) == 0)
		return preloads_pgraft(value);
	return value != NULL && parse_bool(value, &enabled) && enabled;
}

/* Whether the server would start again with the settings of the configuration files. */
bool
pgraft_guard_accepts(const ConfigVariable *settings)
{
	return pgraft_failover()->guarded == 0 ||
		   (accepts(LIBRARIES_SETTING, pgraft_settings_find(settings, LIBRARIES_SETTING)) &&
			accepts(FAILOVER_SETTING, pgraft_settings_find(settings, FAILOVER_SETTING)));
}

/* ALTER SYSTEM RESET leaves the value in postgresql.conf. */
static void
check_change(VariableSetStmt *change, const char *name)
{
	ConfigVariable *settings = NULL;
	ConfigVariable *last = NULL;
	const char *value;

	if (change->kind != VAR_RESET_ALL && pg_strcasecmp(change->name, name) != 0)
		return;
	/* PostgreSQL refuses the statement. */
	if (pg_parameter_aclcheck(name, GetUserId(), ACL_ALTER_SYSTEM) != ACLCHECK_OK)
		return;
	if (change->kind == VAR_SET_VALUE)
		value = ExtractSetVariableArgs(change);
	else if (ParseConfigFile(ConfigFileName, true, NULL, 0, 0, DEBUG5, &settings, &last))
		value = pgraft_settings_find(settings, name);
	else
		return;
	if (!accepts(name, value))
		ereport(ERROR, (errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
						strcmp(name, LIBRARIES_SETTING) == 0 ?
							errmsg("cannot remove pgraft from shared_preload_libraries on a member of a cluster") :
							errmsg("cannot turn off pgraft.failover on a member of a cluster"),
						errdetail("The server would not start again."),
						errhint("First remove this server from the cluster with pgraft_remove_node(), or turn off "
								"failover for all servers with pgraft_failover_disable().")));
}

/* Called before ALTER SYSTEM.  Raises an error if the server would not start again. */
void
pgraft_guard_check_change(const AlterSystemStmt *statement)
{
	if (pgraft_failover()->guarded == 0)
		return;
	check_change(statement->setstmt, LIBRARIES_SETTING);
	check_change(statement->setstmt, FAILOVER_SETTING);
}

/* Called while the library is preloaded, after pgraft_restart_install(), whose callback executes the server again. */
void
pgraft_guard_install(void)
{
	on_proc_exit(restore_at_exit, (Datum) 0);
}
