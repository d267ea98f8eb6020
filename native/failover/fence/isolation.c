/*
 * isolation.c
 *	  Sessions of standbys work with default_transaction_isolation = serializable.
 *
 * PostgreSQL refuses all queries of a standby with this default.  But all members have
 * the same settings, because each can become the primary, and operators need the state
 * of standbys.  So a transaction of a standby then uses "repeatable read", as PostgreSQL's
 * own hint recommends.
 *
 * PostgreSQL reads the default at the start of each transaction.  The setting has a
 * variable of its own here, and the default follows it.
 *
 * Threads: any process.  Locks: none.
 */
#include "prelude.h"

#include "access/xact.h"
#include "access/xlog.h"
#include "utils/guc_tables.h"
#include "utils/snapmgr.h"

#include "failover/fence/isolation.h"
#include "guc.h"

/* The value of default_transaction_isolation. */
static int isolation;

/* The postmaster and the logger cannot know whether the server is a standby. */
static void
use(int level)
{
	DefaultXactIsoLevel =
		level == XACT_SERIALIZABLE && MyProc != NULL && RecoveryInProgress() ? XACT_REPEATABLE_READ : level;
}

/* Called when a transaction ends, also the one that starts a session. */
void
pgraft_isolation_transaction_ends(void)
{
	use(isolation);
}

/* The first transaction after a promotion can have begun with the level of a standby. */
void
pgraft_isolation_statement_starts(void)
{
	if (DefaultXactIsoLevel == isolation || RecoveryInProgress())
		return;
	DefaultXactIsoLevel = isolation;
	if (XactReadOnly || XactIsoLevel != XACT_REPEATABLE_READ)
		return;
	if (FirstSnapshotSet)
		ereport(ERROR, (errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
						errmsg("could not serialize access because this server has become the primary"),
						errhint("The transaction might succeed if retried.")));
	XactIsoLevel = isolation;
}

static void
assign_isolation(int value, void *extra)
{
	use(value);
}

/* Called while the library is preloaded. */
void
pgraft_isolation_install(void)
{
	struct config_enum *setting = PGRAFT_SETTING(enum, "default_transaction_isolation");

	isolation = DefaultXactIsoLevel;
	setting->variable = &isolation;
	setting->assign_hook = assign_isolation;
}
