/*
 * login.c
 *	  Privileges of a client during its login.
 *
 * PostgreSQL calls the authentication hook before it checks whether the role may log
 * in and replicate.  So a hook must check this itself before it acts for a member.
 *
 * Threads: a session's only thread.  Locks: none.
 */
#include "prelude.h"

#include "access/htup_details.h"
#include "catalog/pg_authid.h"
#include "utils/syscache.h"

#include "failover/login.h"

/* Whether PostgreSQL will admit a replication connection of an authenticated role. */
bool
pgraft_login_may_replicate(const char *name)
{
	HeapTuple tuple = SearchSysCache1(AUTHNAME, CStringGetDatum(name));
	Form_pg_authid role;
	bool permitted;

	if (!HeapTupleIsValid(tuple))
		return false;
	role = (Form_pg_authid) GETSTRUCT(tuple);
	permitted = role->rolcanlogin && (role->rolsuper || role->rolreplication);
	ReleaseSysCache(tuple);
	return permitted;
}
