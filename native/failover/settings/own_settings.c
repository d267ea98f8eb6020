/*
 * own_settings.c
 *	  Settings of the queries that pgraft runs itself.
 *
 * Users can change the defaults of the server, of a database and of a role.  These are
 * for applications: a limit for statements would end a checkpoint that pgraft needs, and
 * a serializable transaction can wait for others.  The owner of a database can also use
 * them to make a superuser run the owner's functions.
 *
 * SessionSettings.java has the same list for servers without pgraft.
 *
 * Threads: the main thread of a background worker, or of a session of another member.
 * Locks: none.
 */
#include "prelude.h"

#include "utils/guc.h"

#include "failover/settings/own_settings.h"

static const char *const settings[][2] = {
	{"role", "none"},
	{"search_path", "pg_catalog, pg_temp"},
	/* how statements and names are read */
	{"standard_conforming_strings", "on"},
	{"array_nulls", "on"},
	{"client_encoding", "SQL_ASCII"},
	{"local_preload_libraries", ""},
	{"exit_on_error", "off"},
	/* A warning about a default can contain text from the database's owner.  Programs would read it as a row. */
	{"client_min_messages", "error"},
	/* programs look for errors; see SourceServer.java */
	{"lc_messages", "C"},
	{"default_transaction_isolation", "read committed"},
	{"default_transaction_read_only", "off"},
	{"default_transaction_deferrable", "off"},
	{"statement_timeout", "0"},
	{"lock_timeout", "0"},
	{"idle_in_transaction_session_timeout", "0"},
	{"idle_session_timeout", "0"},
	{"temp_tablespaces", ""},
	{"max_parallel_workers_per_gather", "0"},
	{"jit", "off"},
#if PG_VERSION_NUM >= 170000
	{"transaction_timeout", "0"},
	/* also those for logins */
	{"event_triggers", "off"},
#endif
};

/*
 * Called before the first transaction of the process, or during the login.  The settings
 * of the database and the role do not replace these.
 */
void
pgraft_own_settings_use(void)
{
	for (int i = 0; i < (int) lengthof(settings); i++)
		SetConfigOption(settings[i][0], settings[i][1], PGC_SUSET, PGC_S_OVERRIDE);
}
