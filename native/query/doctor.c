/*
 * doctor.c
 *	  Runs pgraft_doctor() for the status page and the metrics.
 *
 * The engine cannot run SQL.  When somebody reads one of these pages, it asks for a check
 * (DoctorPage.java).  A background worker then connects to the database postgres, writes the
 * findings to shared memory, and exits.  Without readers, nothing runs.
 *
 * Threads: a single one, and the worker's main thread for pgraft_doctor_start_if_wanted().
 * Locks: those of the queries; BackgroundWorkerLock for the start.
 */
#include "prelude.h"

#include "access/xact.h"
#include "commands/extension.h"
#include "executor/spi.h"
#include "postmaster/bgworker.h"
#include "utils/snapmgr.h"
#include "utils/timestamp.h"

#include "failover/background/short_worker.h"
#include "failover/settings/own_settings.h"
#include "failover/fence/postmaster_status.h"
#include "guc.h"
#include "shmem/shared.h"
#include "shmem/text.h"
#include "query/doctor.h"

#define INTERVAL_NS (60 * PGRAFT_NS_PER_S)

/* Problems come first, because the end may not fit.  The texts contain no control characters. */
#define QUERY \
	"SELECT count(*) FILTER (WHERE severity = 'problem'), coalesce(string_agg(" \
	"format(E'%s\\t%s\\t%s\\t%s\\n', member, severity, problem, hint), '' ORDER BY severity DESC, ordinality), '') " \
	"FROM pgraft_doctor() WITH ORDINALITY"

bool pgraft_is_doctor_worker = false;

static bool published = false;

/* Called in each round of the worker.  After a reload, the operator wants to see its effect soon. */
void
pgraft_doctor_start_if_wanted(void)
{
	static int64 started_ns = 0;
	static TimestampTz reloaded = 0;
	PgraftDoctor *page = &pgraft_failover()->doctor;

	if (PGRAFT_READ(page->wanted) == 0 || pgraft_witness ||
		pgraft_boottime() - started_ns <
			(reloaded == PgReloadTime ? INTERVAL_NS : PGRAFT_SHORT_WORKER_MS * PGRAFT_NS_PER_MS))
		return;
	page->wanted = 0;
	/* Otherwise, workers would wait for their start, and use up max_worker_processes. */
	if (!pgraft_server_accepts_connections() ||
		!pgraft_short_worker_start("pgraft doctor", "pgraft_doctor_main", (Datum) 0, NULL))
		return;
	started_ns = pgraft_boottime();
	reloaded = PgReloadTime;
}

/* before_shmem_exit callback: after a failed check, the findings are unknown. */
static void
at_exit(int code, Datum argument)
{
	if (!published)
		pgraft_failover()->doctor.checked_ms = 0;
}

static void
publish(const char *problems, const char *findings)
{
	PgraftDoctor *page = &pgraft_failover()->doctor;
	const char *text = pgraft_lossy_text(findings, (int) strlen(findings));

	page->checked_ms = 0;
	pg_write_barrier();
	page->problems = strtol(problems, NULL, 10);
	strlcpy(page->findings, text, sizeof(page->findings));
	pg_write_barrier();
	page->checked_ms = (GetCurrentTimestamp() - time_t_to_timestamptz(0)) / 1000;
	published = true;
}

void
pgraft_doctor_main(Datum argument)
{
	pgraft_is_doctor_worker = true;
	pgraft_short_worker_begin();
	before_shmem_exit(at_exit, (Datum) 0);
	BackgroundWorkerInitializeConnection("postgres", NULL, 0);
	pgraft_own_settings_use();
	SetCurrentStatementStartTimestamp();
	StartTransactionCommand();
	if (OidIsValid(get_extension_oid("pgraft", true)))
	{
		PushActiveSnapshot(GetTransactionSnapshot());
		if (SPI_connect() != SPI_OK_CONNECT || SPI_execute(QUERY, true, 0) != SPI_OK_SELECT)
			elog(ERROR, "could not run pgraft_doctor()");
		publish(SPI_getvalue(SPI_tuptable->vals[0], SPI_tuptable->tupdesc, 1),
				SPI_getvalue(SPI_tuptable->vals[0], SPI_tuptable->tupdesc, 2));
	}
	/* Unlike a commit, this never waits for the fence. */
	AbortCurrentTransaction();
}
