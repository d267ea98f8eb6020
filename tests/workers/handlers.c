/*
 * handlers.c
 *	  Functions that replace the signal handlers of their session, as those of extensions do.
 *
 * run_with_handlers(statement) runs and commits a statement.  Meanwhile, the handlers of the
 * procedure receive SIGINT and SIGTERM.  It restores the previous ones with signal(), as
 * PL/v8 does.
 *
 * cancels() returns how often the session was canceled since the first call.  Its handler
 * remains, as those of foreign-data wrappers do.
 */
#include "postgres.h"

#include <signal.h>

#include "executor/spi.h"
#include "fmgr.h"
#include "miscadmin.h"
#include "storage/latch.h"
#include "utils/builtins.h"

PG_MODULE_MAGIC;

PG_FUNCTION_INFO_V1(run_with_handlers);
PG_FUNCTION_INFO_V1(cancels);

static volatile sig_atomic_t canceled = -1;

/* PL/v8 ends the script here. */
static void
handle_signal(int signal_number)
{
}

Datum
run_with_handlers(PG_FUNCTION_ARGS)
{
	char *statement = text_to_cstring(PG_GETARG_TEXT_PP(0));
	void (*previous_sigint)(int) = signal(SIGINT, handle_signal);
	void (*previous_sigterm)(int) = signal(SIGTERM, handle_signal);

	SPI_connect_ext(SPI_OPT_NONATOMIC);
	SPI_execute(statement, false, 0);
	SPI_commit();
	SPI_finish();
	(void) signal(SIGINT, previous_sigint);
	(void) signal(SIGTERM, previous_sigterm);
	PG_RETURN_VOID();
}

static void
count_cancel(SIGNAL_ARGS)
{
	canceled++;
	QueryCancelPending = true;
	InterruptPending = true;
	SetLatch(MyLatch);
}

Datum
cancels(PG_FUNCTION_ARGS)
{
	if (canceled < 0)
	{
		canceled = 0;
		pqsignal(SIGINT, count_cancel);
	}
	PG_RETURN_INT32(canceled);
}
