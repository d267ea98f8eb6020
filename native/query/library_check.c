/*
 * library_check.c
 *	  Tests whether PostgreSQL could load a library.
 *
 * LOAD would also initialize the library, which can start an interpreter, change the
 * database, or end the process.  So this only links it, with the libraries that it needs.
 * PostgreSQL does not export its search for the file; its manual describes the rules.
 *
 * Threads: that of the process of query.c.  Locks: none.
 */
#include "prelude.h"

#include <dlfcn.h>
#include <sys/stat.h>

#include "query/library_check.h"

#define LIBDIR "$libdir"

/* Returns the path without the macro, or NULL if there is no such file. */
static const char *
existing(const char *path)
{
	struct stat file;

	if (strncmp(path, LIBDIR, strlen(LIBDIR)) == 0)
		path = psprintf("%s%s", pkglib_path, path + strlen(LIBDIR));
	return stat(path, &file) == 0 && !S_ISDIR(file.st_mode) ? path : NULL;
}

static const char *
search(const char *name)
{
	char *directories = pstrdup(Dynamic_library_path);
	const char *found = NULL;

	if (strchr(name, '/') != NULL)
		found = existing(name);
#if PG_VERSION_NUM >= 180000
	/* Extensions can be in other directories, although their scripts name this one. */
	if (strncmp(name, LIBDIR "/", strlen(LIBDIR "/")) == 0)
		name += strlen(LIBDIR "/");
#endif
	while (found == NULL && directories != NULL && strchr(name, '/') == NULL)
		found = existing(psprintf("%s/%s", strsep(&directories, ":"), name));
	return found;
}

/*
 * Returns the error, or NULL.  Spaces separate the functions that the library must have.
 * Sets "exists" if it can be linked.
 */
const char *
pgraft_library_check(const char *name, char *functions, bool *exists)
{
	const char *path = search(name);
	void *library;

	*exists = false;
	if (path == NULL)
		path = search(psprintf("%s.so", name));
	if (path == NULL)
		return "there is no such file";
	/* The process ends soon, and not every library can be unloaded. */
	library = dlopen(path, RTLD_NOW | RTLD_GLOBAL);
	if (library == NULL)
		return dlerror();
	*exists = true;
	while (functions != NULL)
	{
		const char *function = strsep(&functions, " ");

		if (function[0] != '\0' && dlsym(library, function) == NULL)
			return psprintf("the function %s is missing", function);
	}
	return NULL;
}
