/*
 * warning_funcs.c
 *	  SQL functions that warn of expiring certificates, and of what holds back VACUUM.
 */
#include "prelude.h"

#include "fmgr.h"
#include "utils/builtins.h"
#include "utils/timestamp.h"

#include "shmem/shared.h"
#include "shmem/status.h"

PG_FUNCTION_INFO_V1(pgraft_certificate_expiry);
PG_FUNCTION_INFO_V1(pgraft_unused_slot);
PG_FUNCTION_INFO_V1(pgraft_pause_holds_back_vacuum);

Datum
pgraft_certificate_expiry(PG_FUNCTION_ARGS)
{
	int64 seconds;

	pgraft_require_preload();
	seconds = PGRAFT_READ(pgraft_failover()->certificate_expiry);
	if (seconds == 0)
		PG_RETURN_NULL();
	PG_RETURN_TIMESTAMPTZ(time_t_to_timestamptz((pg_time_t) seconds));
}

Datum
pgraft_unused_slot(PG_FUNCTION_ARGS)
{
	char name[PGRAFT_SLOT_NAME_SIZE];

	pgraft_require_preload();
	strlcpy(name, pgraft_failover()->unused_slot, sizeof(name));
	if (name[0] == '\0')
		PG_RETURN_NULL();
	PG_RETURN_TEXT_P(cstring_to_text(name));
}

Datum
pgraft_pause_holds_back_vacuum(PG_FUNCTION_ARGS)
{
	pgraft_require_preload();
	PG_RETURN_BOOL(PGRAFT_READ(pgraft_failover()->pause_holds_back_vacuum) != 0);
}
