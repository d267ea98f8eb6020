/*
 * work_directory.c
 *	  Files in the data directory for the next start of the server.
 *
 * Threads: the main thread of any process.  Locks: none.
 */
#include "prelude.h"

#include <fcntl.h>
#include <unistd.h>

#include "storage/fd.h"

#include "failover/settings/work_directory.h"

/*
 * Writes a file in the work directory, without fsync.  After an error, it logs a warning
 * and returns false.  "detail" is added to this warning, and can be NULL.
 */
bool
pgraft_work_directory_write(const char *path, const void *data, size_t length, const char *detail)
{
	int file;
	bool written;

	(void) MakePGDirectory(PGRAFT_WORK_DIRECTORY);
	file = BasicOpenFile(path, O_WRONLY | O_CREAT | O_TRUNC | PG_BINARY);
	written = file >= 0 && write(file, data, length) == (ssize_t) length;
	if (!written)
		ereport(WARNING, (errcode_for_file_access(), errmsg("could not write file \"%s\": %m", path),
						  detail != NULL ? errdetail_internal("%s", detail) : 0));
	if (file >= 0)
		(void) close(file);
	return written;
}
