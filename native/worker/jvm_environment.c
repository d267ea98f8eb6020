/*
 * jvm_environment.c
 *	  Environment variables and locale of the Java virtual machine.
 *
 * The server inherits environment variables and a locale from the process that
 * starts it. A JVM reads options from some of these variables, and the locale
 * determines the encoding of file names. The worker removes the variables and
 * sets the locale, so that the engine starts in the same way in every
 * environment.
 *
 * Threads: the worker's main thread, before the JVM exists.  Locks: none.
 */
#include "prelude.h"

#include <locale.h>

#include "worker/jvm_environment.h"

/* Variables with options for a JVM, and with the number of a signal that it uses. */
static const char *const variables[] = {"JAVA_TOOL_OPTIONS",  "_JAVA_OPTIONS",	 "JDK_JAVA_OPTIONS",
										"JDK_AOT_VM_OPTIONS", "_JAVA_SR_SIGNUM", "CLASSPATH"};

/* C.UTF-8 is available on almost all systems. */
static const char *const locales[] = {"C.UTF-8", "en_US.UTF-8"};

static void
remove_variables(void)
{
	for (int i = 0; i < (int) lengthof(variables); i++)
	{
		if (getenv(variables[i]) == NULL)
			continue;
		ereport(LOG, (errmsg("pgraft ignores the environment variable %s", variables[i]),
					  errhint("Set options of the Java virtual machine in pgraft.jvm_options.")));
		(void) unsetenv(variables[i]);
	}
}

/*
 * The JVM reads the character set of file names from LC_CTYPE in the environment.
 * The server's pg_perm_setlocale() does the same, but its header needs those of ICU.
 */
static void
choose_locale(void)
{
	for (int i = 0; i < (int) lengthof(locales); i++)
	{
		if (setlocale(LC_CTYPE, locales[i]) != NULL)
		{
			(void) setenv("LC_CTYPE", locales[i], 1);
			return;
		}
	}
	ereport(WARNING,
			(errmsg("could not find a UTF-8 locale for pgraft"),
			 errdetail("The engine cannot use files with non-ASCII names."), errhint("Install the locale C.UTF-8.")));
}

void
pgraft_jvm_environment_prepare(void)
{
	remove_variables();
	choose_locale();
}
