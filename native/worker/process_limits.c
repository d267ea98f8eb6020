/*
 * process_limits.c
 *	  Checks the operating system's limits for the worker.
 *
 * If address space, threads or open files are too limited, a JVM fails at many
 * different places with misleading errors. The worker therefore checks these
 * limits before it creates the JVM, and reports the one that is too low.
 * docs/explanation/guarantees-and-limits.md lists the requirements.
 * ProcessLimits.java reports limits that are reached later.
 *
 * Threads: the worker's main thread; the check starts threads and ends them.
 * Locks: a mutex for these threads.
 */
#include "prelude.h"

#include <pthread.h>
#include <signal.h>
#include <sys/resource.h>
#include <unistd.h>

#include "storage/fd.h"

#include "failover/settings/small_file.h"
#include "guc.h"
#include "worker/process_limits.h"

#define FILES_NEEDED   256
#define THREADS_NEEDED 96

#define MB (INT64CONST(1024) * 1024)

/*
 * Address space in addition to the Java heap: the JVM with its libraries and
 * stacks, and the map of the store. Store.Limits computes the size of the map
 * in the same way.
 */
#define FIXED_MB	  6144
#define MAP_PER_STORE 4

/* Returns the soft limit, or -1 if there is none. */
static int64
soft_limit(int resource)
{
	struct rlimit limit;

	if (getrlimit(resource, &limit) != 0 || limit.rlim_cur == RLIM_INFINITY)
		return -1;
	return (int64) limit.rlim_cur;
}

static const char *
check_address_space(void)
{
	int64 limit = soft_limit(RLIMIT_AS);
	int64 used = pgraft_file_number("/proc/self/statm", -1) * sysconf(_SC_PAGESIZE) / MB;
	int64 needed = used + FIXED_MB + pgraft_jvm_heap + (int64) pgraft_max_store_size * MAP_PER_STORE;

	if (limit < 0 || limit / MB >= needed)
		return NULL;
	return psprintf(
		"the address space limit is %lld MB, but pgraft needs %lld MB. Increase or remove the limit (ulimit -v, or "
		"LimitAS in systemd) and restart the server. A smaller pgraft.max_store_size needs less address space.",
		(long long) (limit / MB), (long long) needed);
}

static const char *
check_files(void)
{
	int64 limit = soft_limit(RLIMIT_NOFILE);

	if (limit < 0 || limit >= FILES_NEEDED)
		return NULL;
	return psprintf("the limit for open files is %lld, but pgraft needs %d. Increase the limit (ulimit -n, or "
					"LimitNOFILE in systemd) to at least 1024 and restart the server.",
					(long long) limit, FILES_NEEDED);
}

/* ---------- threads ---------- */

/* Locked while the test threads must keep running. */
static pthread_mutex_t running = PTHREAD_MUTEX_INITIALIZER;

static void *
wait_for_unlock(void *argument)
{
	pthread_mutex_lock(&running);
	pthread_mutex_unlock(&running);
	return NULL;
}

/* Returns the directory of the cgroup that limits this process's threads, or NULL. */
static const char *
control_group(void)
{
	FILE *file = AllocateFile("/proc/self/cgroup", "r");
	char line[MAXPGPATH];
	const char *directory = NULL;

	if (file == NULL)
		return NULL;
	while (directory == NULL && fgets(line, sizeof(line), file) != NULL)
	{
		line[strcspn(line, "\n")] = '\0';
		/* version 1 has a hierarchy for each controller, version 2 a single one */
		if (strstr(line, ":pids:") != NULL)
			directory = psprintf("/sys/fs/cgroup/pids%s", strrchr(line, ':') + 1);
		else if (strncmp(line, "0::", 3) == 0)
			directory = psprintf("/sys/fs/cgroup%s", line + 3);
	}
	FreeFile(file);
	return directory;
}

/* Returns the number of threads that can be started now, at most THREADS_NEEDED. */
static int
startable_threads(void)
{
	pthread_t threads[THREADS_NEEDED];
	pthread_attr_t attributes;
	sigset_t all;
	sigset_t before;
	int count = 0;

	sigfillset(&all);
	pthread_attr_init(&attributes);
	pthread_attr_setstacksize(&attributes, 256 * 1024);
	pthread_sigmask(SIG_SETMASK, &all, &before);
	pthread_mutex_lock(&running);
	while (count < THREADS_NEEDED && pthread_create(&threads[count], &attributes, wait_for_unlock, NULL) == 0)
		count++;
	pthread_mutex_unlock(&running);
	for (int i = 0; i < count; i++)
		pthread_join(threads[i], NULL);
	pthread_sigmask(SIG_SETMASK, &before, NULL);
	pthread_attr_destroy(&attributes);
	return count;
}

static const char *
check_threads(void)
{
	int missing = THREADS_NEEDED - startable_threads();
	int64 limit = soft_limit(RLIMIT_NPROC);
	const char *group = control_group();
	const char *scope = "the user that runs the server";
	const char *setting = "ulimit -u, or LimitNPROC in systemd";

	if (missing == 0)
		return NULL;
	if (group != NULL)
	{
		int64 maximum = pgraft_file_number(psprintf("%s/pids.max", group), -1);
		int64 current = pgraft_file_number(psprintf("%s/pids.current", group), -1);

		if (maximum >= 0 && current + THREADS_NEEDED > maximum)
		{
			limit = maximum;
			scope = "the server's service or container";
			setting = "TasksMax in systemd";
		}
	}
	if (limit < 0)
		return psprintf("the operating system allows only %d of the %d threads that pgraft needs. Increase "
						"kernel.threads-max and kernel.pid_max.",
						THREADS_NEEDED - missing, THREADS_NEEDED);
	return psprintf("the limit for processes and threads of %s is %lld, but pgraft needs at least %lld. Increase the "
					"limit (%s) and restart the server.",
					scope, (long long) limit, (long long) limit + missing, setting);
}

/* Returns NULL, or the reason why a limit is too low. */
const char *
pgraft_process_limits_check(void)
{
	const char *reason = check_address_space();

	if (reason == NULL)
		reason = check_files();
	if (reason == NULL)
		reason = check_threads();
	return reason;
}
