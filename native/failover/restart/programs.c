/*
 * programs.c
 *	  The programs that this server runs, which an upgrade can replace.
 *
 * Each worker inherits pgraft.so from the postmaster, and needs the jars of the same
 * version.  So the postmaster maps the jars at its start.  A mapping keeps the content of a
 * deleted file.  It needs no file descriptor, and no memory until a process reads it.
 * The same goes for the script of trial starts, which must notice that pgraft was removed.
 *
 * Threads: the postmaster, then the worker's main thread.  Locks: none.
 */
#include "prelude.h"

#include <dlfcn.h>
#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/string.h"
#include "storage/fd.h"
#include "utils/memutils.h"

#include "failover/restart/programs.h"
#include "guc.h"

typedef struct Program
{
	const char *path;
	struct stat status;	 /* when it was loaded; zeros if it was not found */
	const char *content; /* only for mapped files */
} Program;

static Program postgres;
static Program library;
static Program java;
static List *jars = NIL;
static const Program *trial_script = NULL;
static char *directory;

static Program
find(const char *path)
{
	Program program = {.path = path};

	if (stat(path, &program.status) != 0)
		memset(&program.status, 0, sizeof(program.status));
	return program;
}

/* The loaded file is still in use, so no other file can get its inode. */
static bool
is_replaced(const Program *loaded)
{
	Program installed = find(loaded->path);

	return installed.status.st_ino != loaded->status.st_ino || installed.status.st_dev != loaded->status.st_dev;
}

/* ---------- postmaster ---------- */

/* Resolves symbolic links, if the file exists. */
static char *
resolve(const char *path)
{
	char resolved[PATH_MAX];

	return pstrdup(realpath(path, resolved) != NULL ? resolved : path);
}

/* Returns NULL after an error.  PostgreSQL still starts, and the worker reports what is missing. */
static Program *
map_file(const char *name)
{
	Program *program = palloc(sizeof(Program));
	const char *path = psprintf("%s/%s", directory, name);
	int file = open(path, O_RDONLY | O_CLOEXEC);

	program->path = path;
	program->content = MAP_FAILED;
	if (file >= 0 && fstat(file, &program->status) == 0)
		program->content = mmap(NULL, program->status.st_size, PROT_READ, MAP_PRIVATE, file, 0);
	if (program->content == MAP_FAILED)
		ereport(WARNING, (errcode_for_file_access(), errmsg("could not read file \"%s\": %m", path),
						  errhint("Install pgraft again, and restart the server.")));
	if (file >= 0)
		(void) close(file);
	return program->content == MAP_FAILED ? NULL : program;
}

static int
by_path(const ListCell *a, const ListCell *b)
{
	return strcmp(((const Program *) lfirst(a))->path, ((const Program *) lfirst(b))->path);
}

/* Called while the library is preloaded. */
void
pgraft_programs_install(void)
{
	MemoryContext before = MemoryContextSwitchTo(TopMemoryContext);
	Dl_info info;
	DIR *dir;
	struct dirent *entry;

	if (dladdr((void *) pgraft_programs_install, &info) == 0)
		ereport(ERROR, (errcode(ERRCODE_SYSTEM_ERROR), errmsg("could not determine the path of pgraft.so")));
	postgres = find(my_exec_path);
	library = find(info.dli_fname);
	directory = resolve(library.path);
	get_parent_directory(directory);
	directory = resolve(psprintf("%s/pgraft", directory));

	dir = AllocateDir(directory);
	while ((entry = ReadDirExtended(dir, directory, WARNING)) != NULL)
	{
		Program *jar = pg_str_endswith(entry->d_name, ".jar") ? map_file(entry->d_name) : NULL;

		if (jar != NULL)
			jars = lappend(jars, jar);
	}
	FreeDir(dir);
	trial_script = map_file("trial_start");
	/* The class archive is valid only for the order with which it was created (packaging/installed/class_archive). */
	list_sort(jars, by_path);
	MemoryContextSwitchTo(before);
}

/* ---------- worker ---------- */

/* Called before libjvm is loaded.  Each worker uses the Java that is installed at its start. */
void
pgraft_programs_note_java(void)
{
	java = find(MemoryContextStrdup(TopMemoryContext, pgraft_libjvm));
}

/* Returns the directory of the installed jars: pgraft/, next to this library. */
const char *
pgraft_programs_directory(void)
{
	return directory;
}

/* Returns the text of the script with which the server has started. */
char *
pgraft_programs_trial_script(void)
{
	if (trial_script == NULL)
		return pstrdup("echo 'The script trial_start is missing. Install pgraft again, and restart the server.'");
	return pnstrdup(trial_script->content, trial_script->status.st_size);
}

/* Returns the path of a copy in memory.  It needs no disk space, and disappears with the worker. */
static const char *
copy_jar(const Program *jar)
{
	int file = memfd_create(last_dir_separator(jar->path) + 1, MFD_CLOEXEC);
	off_t done = 0;

	while (done < jar->status.st_size)
	{
		ssize_t written = file < 0 ? -1 : write(file, jar->content + done, jar->status.st_size - done);

		if (written < 0)
			ereport(FATAL, (errcode_for_file_access(), errmsg("could not copy replaced file \"%s\": %m", jar->path),
							errhint("Restart the server.")));
		done += written;
	}
	(void) madvise(unconstify(char *, jar->content), jar->status.st_size, MADV_DONTNEED);
	return psprintf("/proc/self/fd/%d", file);
}

/* Lists the jars with which the server has started, or new copies of them. */
char *
pgraft_programs_class_path(bool copies)
{
	StringInfoData path;
	ListCell *cell;

	initStringInfo(&path);
	foreach(cell, jars)
	{
		const Program *jar = lfirst(cell);

		appendStringInfo(&path, "%s%s", path.len > 0 ? ":" : "", copies ? copy_jar(jar) : jar->path);
	}
	/* An empty class path would mean the working directory. */
	return jars == NIL ? pstrdup(directory) : path.data;
}

/* Whether a jar was replaced or removed since the server has started. */
bool
pgraft_programs_jars_replaced(void)
{
	ListCell *cell;

	foreach(cell, jars)
		if (is_replaced(lfirst(cell)))
			return true;
	return false;
}

/* Whether a restart would load other files of PostgreSQL, pgraft or Java.  Calls stat() for each file. */
bool
pgraft_programs_replaced(void)
{
	return is_replaced(&postgres) || is_replaced(&library) || (java.path != NULL && is_replaced(&java)) ||
		   pgraft_programs_jars_replaced();
}
