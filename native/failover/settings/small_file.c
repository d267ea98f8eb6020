/*
 * small_file.c
 *	  Reads small files, in any process.
 */
#include "prelude.h"

#include <fcntl.h>
#include <unistd.h>

#include "failover/settings/small_file.h"

/*
 * Reads the start of a file.  Returns the number of bytes, which is 0 if the read fails,
 * or -1 if the file cannot be opened.  Safe in a signal handler.
 */
ssize_t
pgraft_file_read(const char *path, void *buffer, size_t size)
{
	int file = open(path, O_RDONLY | O_CLOEXEC);
	ssize_t length;

	if (file < 0)
		return -1;
	length = read(file, buffer, size);
	(void) close(file);
	return Max(length, 0);
}

/* Returns the number with which a file begins, or "otherwise". */
int64
pgraft_file_number(const char *path, int64 otherwise)
{
	char text[32] = "";
	long long number;

	(void) pgraft_file_read(path, text, sizeof(text) - 1);
	return sscanf(text, "%lld", &number) == 1 ? number : otherwise;
}
