/*-------------------------------------------------------------------------
 *
 * clock.c
 *	  Gives a server its own clocks. To be preloaded.
 *
 * All test nodes run on one machine and would share its clocks. With this
 * library, the clocks of a node have an offset and a rate of their own, and
 * its wall clock can jump. The settings are in the file CLOCKS_FILE, which is
 * mapped into memory, so that changes take effect immediately in all
 * processes. It is an array of 64-bit integers in native byte order:
 *
 *	  0			 offset of CLOCK_BOOTTIME and CLOCK_MONOTONIC in ns
 *	  1			 number of rates
 *	  2 + 2 i	 start of rate i by the machine's clock in ns; 0 for the first
 *	  3 + 2 i	 rate i in millionths
 *	  256		 number of wall clock offsets
 *	  257 + 2 i	 start of offset i
 *	  258 + 2 i	 additional offset of CLOCK_REALTIME in ns
 *
 * Rates and offsets are only appended, and start in the future. Therefore all
 * clocks except the wall clock are continuous, and the test can compute what
 * they show. The machine's clock is CLOCK_MONOTONIC for CLOCK_MONOTONIC, and
 * CLOCK_BOOTTIME for the others; both are equal if the machine was never
 * suspended.
 *
 * Relative timeouts, such as those of sleep() and poll(), still use the
 * machine's clock, so they differ from the node's clock only by the rate.
 * Absolute timeouts must be converted, because the offset is hours: the JVM
 * uses pthread_cond_timedwait(), and pgraft uses pthread_mutex_timedlock().
 *
 * Threads: any. Locks: none.
 *
 *-------------------------------------------------------------------------
 */
#include <dlfcn.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

#define FILE_BYTES 4096
#define SECOND	   INT64_C(1000000000)
#define WALL	   256

/*
 * Later times are of CLOCK_REALTIME: no machine has an uptime of thirty
 * years.
 */
#define FIRST_WALL_SECOND INT64_C(1000000000)

typedef int (*CondTimedwait)(pthread_cond_t *, pthread_mutex_t *, const struct timespec *);
typedef int (*MutexTimedlock)(pthread_mutex_t *, const struct timespec *);

static const _Atomic int64_t *settings;
static CondTimedwait real_cond_timedwait;
static MutexTimedlock real_mutex_timedlock;

static void
fail(const char *what)
{
	perror(what);
	abort();
}

__attribute__((constructor)) static void
prepare(void)
{
	const char *path = getenv("CLOCKS_FILE");
	int fd = path == NULL ? -1 : open(path, O_RDONLY | O_CLOEXEC);
	void *mapped;

	if (fd < 0)
		fail("clocks: open");
	mapped = mmap(NULL, FILE_BYTES, PROT_READ, MAP_SHARED, fd, 0);
	if (mapped == MAP_FAILED)
		fail("clocks: mmap");
	close(fd);
	settings = mapped;
	/* the default version, whose name differs between architectures */
	real_cond_timedwait = (CondTimedwait) dlvsym(RTLD_NEXT, "pthread_cond_timedwait", "GLIBC_2.3.2");
	if (real_cond_timedwait == NULL)
		real_cond_timedwait = (CondTimedwait) dlsym(RTLD_NEXT, "pthread_cond_timedwait");
	real_mutex_timedlock = (MutexTimedlock) dlsym(RTLD_NEXT, "pthread_mutex_timedlock");
	if (real_cond_timedwait == NULL || real_mutex_timedlock == NULL)
		fail("clocks: dlsym");
}

static int64_t
machine_nanos(clockid_t id)
{
	struct timespec now;

	/* bypasses all preloaded libraries */
	if (syscall(SYS_clock_gettime, id, &now) != 0)
		fail("clocks: clock_gettime");
	return now.tv_sec * SECOND + now.tv_nsec;
}

/* nanos * by / from, without overflow */
static int64_t
scale(int64_t nanos, int64_t by, int64_t from)
{
	return (int64_t) ((__int128) nanos * by / from);
}

/* Convert a time of the machine's clock to that of the node. */
static int64_t
node_nanos(int64_t machine_time)
{
	int64_t count = settings[1];
	int64_t shown = settings[0];

	for (int64_t i = 0; i < count && settings[2 + 2 * i] < machine_time; i++)
	{
		int64_t begin = settings[2 + 2 * i];
		int64_t end = i + 1 < count && settings[4 + 2 * i] < machine_time ? settings[4 + 2 * i] : machine_time;

		shown += scale(end - begin, settings[3 + 2 * i], 1000000);
	}
	return shown;
}

/* Convert a time of the node's clock to that of the machine. */
static int64_t
machine_of_node(int64_t shown)
{
	int64_t count = settings[1];
	int64_t i = 0;

	/* find the rate in effect at that time */
	while (i + 1 < count && node_nanos(settings[4 + 2 * i]) <= shown)
		i++;
	return settings[2 + 2 * i] + scale(shown - node_nanos(settings[2 + 2 * i]), 1000000, settings[3 + 2 * i]);
}

/* Difference between the wall clocks of the node and the machine. */
static int64_t
wall_offset(void)
{
	int64_t boot = machine_nanos(CLOCK_BOOTTIME);
	int64_t offset = node_nanos(boot) - boot;
	int64_t jump = 0;

	for (int64_t i = 0; i < settings[WALL] && settings[WALL + 1 + 2 * i] < boot; i++)
		jump = settings[WALL + 2 + 2 * i];
	return offset + jump;
}

static int64_t
shown_nanos(clockid_t id)
{
	switch (id)
	{
		case CLOCK_REALTIME:
		case CLOCK_REALTIME_COARSE:
			return machine_nanos(id) + wall_offset();
		case CLOCK_BOOTTIME:
		case CLOCK_MONOTONIC:
		case CLOCK_MONOTONIC_RAW:
		case CLOCK_MONOTONIC_COARSE:
			return node_nanos(machine_nanos(id));
		default:
			return machine_nanos(id);
	}
}

int
clock_gettime(clockid_t id, struct timespec *now)
{
	int64_t nanos;

	/* before the constructor has run, and for CPU time clocks */
	if (settings == NULL || id == CLOCK_PROCESS_CPUTIME_ID || id == CLOCK_THREAD_CPUTIME_ID || id < 0)
		return (int) syscall(SYS_clock_gettime, id, now);
	nanos = shown_nanos(id);
	now->tv_sec = nanos / SECOND;
	now->tv_nsec = nanos % SECOND;
	return 0;
}

int
gettimeofday(struct timeval *restrict now, void *restrict zone)
{
	struct timespec precise;

	(void) zone;
	clock_gettime(CLOCK_REALTIME, &precise);
	now->tv_sec = precise.tv_sec;
	now->tv_usec = precise.tv_nsec / 1000;
	return 0;
}

time_t
time(time_t *result)
{
	struct timespec precise;

	clock_gettime(CLOCK_REALTIME, &precise);
	if (result != NULL)
		*result = precise.tv_sec;
	return precise.tv_sec;
}

/* Convert an absolute timeout to the machine's clock. */
static struct timespec
translate(const struct timespec *shown)
{
	struct timespec translated = *shown;
	int64_t nanos;

	if (settings == NULL || shown->tv_sec > INT64_MAX / SECOND - 1)
		return translated;
	nanos = shown->tv_sec * SECOND + shown->tv_nsec;
	nanos = shown->tv_sec >= FIRST_WALL_SECOND ? nanos - wall_offset() : machine_of_node(nanos);
	if (nanos < 0)
		nanos = 0;
	translated.tv_sec = nanos / SECOND;
	translated.tv_nsec = nanos % SECOND;
	return translated;
}

int
pthread_cond_timedwait(pthread_cond_t *restrict condition, pthread_mutex_t *restrict mutex,
					   const struct timespec *restrict until)
{
	struct timespec translated = translate(until);

	return real_cond_timedwait(condition, mutex, &translated);
}

int
pthread_mutex_timedlock(pthread_mutex_t *restrict mutex, const struct timespec *restrict until)
{
	struct timespec translated = translate(until);

	return real_mutex_timedlock(mutex, &translated);
}
