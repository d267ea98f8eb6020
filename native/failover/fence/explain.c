/*
 * explain.c
 *	  Reports to operators who connect to this server what does not work, and what they can do.
 *
 * The engine writes this to shared memory.  SHOW pgraft.problem returns it on every
 * server that accepts a login, also while it is fenced, and in a new cluster whose first
 * primary has not created the extension yet.  If the server accepts no login, the
 * refusal contains it.  Only clients on the same machine see that, because they are not
 * authenticated.
 *
 * The WAL receiver writes why it cannot stream from the primary, so that the engine
 * can report it.
 *
 * Texts can change while they are read.  Then a reader sees parts of both.
 *
 * Threads: a session's only thread, and the WAL receiver.  Locks: none.
 */
#include "prelude.h"

#include "libpq/libpq-be.h"
#include "replication/walreceiver.h"

#include "failover/fence/explain.h"
#include "shmem/shared.h"
#include "shmem/status.h"
#include "shmem/text.h"

static emit_log_hook_type previous_log_hook = NULL;

/* ---------- sessions ---------- */

static const char *
describe_worker(const char *state)
{
	static const struct
	{
		const char *state;
		const char *text;
	} texts[] = {
		{"INITIALIZING", "is starting"},
		{"STOPPING", "is stopping"},
		{"STOPPED", "does not run"},
		{"ERROR", "has failed"},
	};

	for (int i = 0; i < (int) lengthof(texts); i++)
		if (strcmp(state, texts[i].state) == 0)
			return texts[i].text;
	return "does not respond";
}

/*
 * Returns pairs of lines: what does not work, and what to do.  Without a working engine,
 * the status of the worker says it.
 */
const char *
pgraft_explain(void)
{
	static char text[sizeof(((PgraftFailover *) NULL)->problems)];
	const PgraftStatus *status;
	const char *state;

	if (pgraft_shared == NULL)
		return "";
	status = pgraft_status();
	state = pgraft_worker_state_name();
	if (strcmp(state, "RUNNING") == 0 || strcmp(state, "WAITING") == 0)
		strlcpy(text, pgraft_lossy_text(pgraft_failover()->problems, sizeof(text)), sizeof(text));
	else
		snprintf(text, sizeof(text), "the pgraft worker %s\n%s", describe_worker(state),
				 status->message[0] != '\0' ?
					 pgraft_lossy_text(status->message, sizeof(status->message)) :
					 "Wait. If this takes longer than a minute, the server log has the reason.");
	return text;
}

/* Adds the first problem to a refusal. */
static void
explain_refusal(ErrorData *message)
{
	const char *problem = pgraft_explain();
	const char *end = strchr(problem, '\n');
	const char *rest;

	if (end == NULL || end == problem)
		return;
	rest = pnstrdup(problem + 1, end - problem - 1);
	if (message->detail == NULL || strstr(message->detail, rest) == NULL)
		message->detail = psprintf("%s%s%c%s.", message->detail != NULL ? message->detail : "",
								   message->detail != NULL ? " " : "", pg_toupper((unsigned char) problem[0]), rest);
	if (message->hint == NULL && end[1] != '\n' && end[1] != '\0')
		message->hint = pnstrdup(end + 1, strcspn(end + 1, "\n"));
}

/* ---------- WAL receiver ---------- */

void
pgraft_explain_replication_error(const char *error)
{
	strlcpy(pgraft_failover()->replication_error, error, sizeof(pgraft_failover()->replication_error));
}

/* ---------- both ---------- */

/* emit_log_hook */
static void
see_message(ErrorData *message)
{
	if (previous_log_hook)
		previous_log_hook(message);
	if (message->elevel < ERROR || pgraft_shared == NULL)
		return;
	/* The engine itself ends the WAL receiver with ERRCODE_ADMIN_SHUTDOWN. */
	if (AmWalReceiverProcess() && message->sqlerrcode != ERRCODE_ADMIN_SHUTDOWN)
		pgraft_explain_replication_error(
			message->detail == NULL ? message->message : psprintf("%s: %s", message->message, message->detail));
	else if (message->elevel == FATAL && message->sqlerrcode == ERRCODE_CANNOT_CONNECT_NOW && MyProcPort != NULL &&
			 MyProcPort->raddr.addr.ss_family == AF_UNIX)
		explain_refusal(message);
}

/* Called while the library is preloaded. */
void
pgraft_explain_install(void)
{
	previous_log_hook = emit_log_hook;
	emit_log_hook = see_message;
}
