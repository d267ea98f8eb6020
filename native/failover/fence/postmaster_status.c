/*
 * postmaster_status.c
 *	  Checks whether the server accepts connections.
 *
 * Only the postmaster knows this, and shared memory does not contain it. The
 * postmaster writes its state to postmaster.pid, which pg_ctl also reads. The
 * state is "ready" while the server accepts connections, on a primary or a hot
 * standby, until a shutdown is requested. With hot_standby = off, a standby
 * remains in state "standby".
 *
 * After a crash of a session, the file contains "ready" even while the server
 * recovers. The postmaster restarts background workers only after recovery, so
 * no worker reads the file during that time.
 *
 * Threads: the worker's main thread, and signal handlers of other processes.  Locks: none.
 */
#include "prelude.h"

#include "utils/pidfile.h"

#include "failover/fence/postmaster_status.h"
#include "failover/settings/small_file.h"

/* All server processes run in the data directory. */
#define LOCK_FILE	   "postmaster.pid"
#define LOCK_FILE_SIZE (2 * MAXPGPATH + 512)

/* Returns false if the file cannot be read. */
bool
pgraft_server_accepts_connections(void)
{
	char text[LOCK_FILE_SIZE];
	char *line = text;
	ssize_t length = pgraft_file_read(LOCK_FILE, text, sizeof(text) - 1);

	if (length < 0)
		return false;
	text[length] = '\0';
	for (int i = 1; i < LOCK_FILE_LINE_PM_STATUS; i++)
	{
		line = strchr(line, '\n');
		if (line == NULL)
			return false;
		line++;
	}
	return strncmp(line, PM_STATUS_READY, strlen(PM_STATUS_READY)) == 0;
}
