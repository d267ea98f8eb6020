/*
 * read_only.c
 *	  Rejects writes to the cluster in read-only transactions.
 *
 * A transaction is read-only if the user has requested that.  On a standby
 * every transaction is read-only, even one that continues after the promotion.
 * That does not concern pgraft, whose data is not in PostgreSQL, so pgraft
 * rejects writes only in the first case.
 *
 * Threads: a session's only thread.  Locks: none.
 */
#include "prelude.h"

#include "access/xact.h"
#include "utils/guc_tables.h"

#include "guc.h"
#include "shmem/read_only.h"

/* Whether a command or a setting made this transaction read-only. */
static bool
set_read_only_by_user(void)
{
	if (!TransactionStartedDuringRecovery() || DefaultXactReadOnly)
		return true;

	/*
	 * The start of a transaction sets the value, but only SET and BEGIN set the
	 * source.
	 */
	return pgraft_setting("transaction_read_only")->source == PGC_S_SESSION;
}

/* Raises an error if the user made the transaction read-only. */
void
pgraft_prevent_write(const char *function)
{
	if (XactReadOnly && set_read_only_by_user())
		ereport(ERROR, (errcode(ERRCODE_READ_ONLY_SQL_TRANSACTION),
						errmsg("cannot execute %s in a read-only transaction", function)));
}
