/*
 * jvm_options.c
 *	  Options of the Java virtual machine.
 *
 * If options conflict, the JVM uses the last one. Options for heap, garbage
 * collector and compiler come before those of pgraft.jvm_options, so that an
 * administrator can change them. Options that protect the server come last and
 * cannot be changed.
 *
 * Threads: the worker's main thread.  Locks: none.
 */
#include "prelude.h"

#include <dlfcn.h>
#include <glob.h>
#include <lmdb.h>

#include "common/string.h"

#include "failover/restart/programs.h"
#include "guc.h"
#include "worker/jvm_options.h"
#include "failover/settings/work_directory.h"

/*
 * Returns the path of the liblmdb that sessions use, so that the engine uses
 * the same one.
 */
static const char *
lmdb_library(void)
{
	Dl_info info;

	if (dladdr((void *) mdb_env_create, &info) == 0)
		ereport(FATAL, (errcode(ERRCODE_SYSTEM_ERROR), errmsg("could not determine the path of liblmdb")));
	return info.dli_fname;
}

static List *
user_options(void)
{
	List *options = NIL;
	char *rest = pstrdup(pgraft_jvm_options);
	char *option;

	while ((option = strsep(&rest, " \t\n")) != NULL)
	{
		if (option[0] != '\0')
			options = lappend(options, option);
	}
	return options;
}

/* Whether there is an option with this beginning and end. */
static bool
has_option(List *options, const char *begin, const char *end)
{
	ListCell *cell;

	foreach(cell, options)
	{
		if (strncmp(lfirst(cell), begin, strlen(begin)) == 0 && pg_str_endswith(lfirst(cell), end))
			return true;
	}
	return false;
}

/* Options that an administrator can change with pgraft.jvm_options. */
static const char *const defaults[] = {
	/* Keep memory and threads small, because the JVM shares the machine with a database. */
	"-XX:MaxDirectMemorySize=64m", "-XX:TieredStopAtLevel=1", "-XX:ReservedCodeCacheSize=32m",
	"-XX:MaxMetaspaceSize=96m", "-XX:StringTableSize=16384",
	/* Too small for the objects in the class archive, so the JVM omits them.  About half of them would never be used.
	 */
	"-Xms4m",
	/* Compiled code stays in memory.  Compile only what runs often, and copy only short methods into their callers. */
	"-XX:CompileThresholdScaling=10", "-XX:C1MaxInlineSize=20",
	/* By default, even the shortest compiled method takes 768 bytes. */
	"-XX:+UnlockDiagnosticVMOptions", "-XX:CodeCacheMinBlockLength=1",
#ifdef __x86_64__
	/* Each thread writes to these pages below its stack.  The default is 20, and other processors need that many. */
	"-XX:StackShadowPages=10",
#endif
	/* By default, the JVM looks for free memory after each compilation, to start and end further threads. */
	"-XX:CICompilerCount=2", "-XX:-UseDynamicNumberOfCompilerThreads",
	/* By default, lmdbjava assembles machine code for each function.  The calls are as fast without it. */
	"-Djnr.ffi.x86asm.enabled=false",
	/* By default, JNA runs ldconfig.  It calls only functions of this process. */
	"-Djna.platform.library.path=",
	/* By default, Netty loads the authorities of the system, which the engine does not trust. */
	"-Djavax.net.ssl.trustStore=NONE",
	/* Netty, which is relocated in Ratis. */
	"-Dorg.apache.ratis.thirdparty.io.netty.recycler.maxCapacityPerThread=0",
	"-Dorg.apache.ratis.thirdparty.io.netty.allocator.type=unpooled",
	/* By default, it records the callers of some allocations. */
	"-Dorg.apache.ratis.thirdparty.io.netty.leakDetection.level=disabled",

	/*
	 * By default, the JVM looks at least once per second for locks and tables that it
	 * can clean up.  The engine produces little of both.
	 */
	"-XX:AsyncDeflationInterval=5000", "-XX:ServiceThreadCleanupInterval=5000", "-Xshare:auto"};

/*
 * Patterns for methods that are usually short.  Their own compiled code is no longer used when their callers have
 * a copy, but it stays in memory.  The JVM cannot select methods by their length.
 */
static const char *const short_methods[] = {
	/* Constructors and accessors. */
	"*::<init>", "*::get*", "*::set*", "*::is*", "*::has*",
	/* Methods that the compiler or the JVM generates. */
	"*::access$*", "*$$Lambda*::*", "java.lang.invoke.*::*"};

/* How the heap grows, unless an administrator selects its initial size or the garbage collector. */
static const char *const small_heap[] = {
	/* The first full collection enlarges the space for new objects. */
	"-XX:NewSize=2m", "-XX:MaxNewSize=3m",
	/* Objects that live for a few seconds should end there, too.  This halves the number of full collections. */
	"-XX:SurvivorRatio=4", "-XX:TargetSurvivorRatio=90",
	/* By default, a full collection leaves some garbage, and up to 70 % of the heap stay free. */
	"-XX:MarkSweepDeadRatio=0", "-XX:MinHeapFreeRatio=20", "-XX:MaxHeapFreeRatio=30", "-XX:-ShrinkHeapInSteps"};

/* Options that protect the server, and that the libraries need. */
static const char *const fixed[] = {
	/* Leave signal handling to PostgreSQL. */
	"-Xrs",
	/* C code on the main thread would hit the JVM's guard pages. */
	"-XX:+UnlockExperimentalVMOptions", "-XX:+DisablePrimordialThreadGuardPages",
	/* Creates a file in /tmp that would remain after a crash. */
	"-XX:-UsePerfData", "-XX:-CreateCoredumpOnCrash",
	/* PostgreSQL would treat both exits as a crash of a session. */
	"-XX:-ExitOnOutOfMemoryError", "-XX:-CrashOnOutOfMemoryError", "-XX:-MaxFDLimit", "-XX:+DisplayVMOutputToStderr",
	"--add-opens=java.base/java.nio=ALL-UNNAMED", "--add-opens=java.base/sun.nio.ch=ALL-UNNAMED",
	"--enable-native-access=ALL-UNNAMED", "--sun-misc-unsafe-memory-access=allow", "-Djava.awt.headless=true",
	/* The host of a member can get another address. */
	"-Dsun.net.inetaddr.ttl=5",
	/* By default, the JVM starts programs through jspawnhelper, which fails after an update of Java. */
	"-Djdk.lang.Process.launchMechanism=FORK", "-Djna.nosys=true",
	"-Dslf4j.provider=org.pgraft.worker.ServerLogProvider", "-Dslf4j.internal.verbosity=WARN",
	/* No message contains serialized objects. */
	"-Djdk.serialFilter=!*"};

static List *
add_all(List *options, const char *const *texts, int count)
{
	for (int i = 0; i < count; i++)
		options = lappend(options, unconstify(char *, texts[i]));
	return options;
}

/* Lets short methods wait for 16 times as many calls as others before they are compiled. */
static List *
add_short_methods(List *options)
{
	/* By default, the JVM prints each command. */
	options = lappend(options, "-XX:CompileCommand=quiet");
	for (size_t i = 0; i < lengthof(short_methods); i++)
		options = lappend(options, psprintf("-XX:CompileCommand=CompileThresholdScaling,%s,16.0", short_methods[i]));
	return options;
}

/*
 * Uses the class archive that was created at installation. Its classes are
 * mapped from the file and need not be parsed. If the archive is missing or is
 * for another JVM, the JVM loads the classes from the jars. A corrupted archive
 * can crash the JVM, so the archive is not used after two failures in a row.
 */
static List *
add_archive(List *options, const char *engine)
{
	char *archive = psprintf("%s/pgraft.jsa", engine);

	if (access(archive, R_OK) != 0)
		return options;
	/* Map it at its original address. At any other address, the JVM would have to rewrite all pages. */
	options = lappend(options, "-XX:ArchiveRelocationMode=0");
	return lappend(options, psprintf("-XX:SharedArchiveFile=%s", archive));
}

/* Whether the server starts during a major upgrade; see Upgrade.java. */
static bool
is_upgrading(void)
{
	glob_t folders;
	bool found = glob(PGRAFT_WORK_DIRECTORY "/pgsql_tmp/cutover-*_new", GLOB_NOSORT, NULL, &folders) == 0;

	globfree(&folders);
	return found;
}

/*
 * Returns the options in the current memory context. "archive" enables the
 * class archive, if it exists. "copies" selects copies of the jars; see programs.c.
 */
List *
pgraft_jvm_option_texts(bool archive, bool copies)
{
	const char *engine = pgraft_programs_directory();
	const char *directory = pgraft_data_directory();
	List *own = user_options();
	List *options = NIL;

	/* The JVM accepts only one garbage collector. */
	if (!has_option(own, "-XX:+Use", "GC"))
	{
		options = lappend(options, "-XX:+UseSerialGC");
		if (!has_option(own, "-Xms", ""))
			options = add_all(options, small_heap, lengthof(small_heap));
	}
	options = lappend(options, psprintf("-Xmx%dm", pgraft_jvm_heap));
	options = add_all(options, defaults, lengthof(defaults));
	options = add_short_methods(options);
	/* Clients wait for this start, and all classes come from the installed jars. */
	if (is_upgrading())
		options = lappend(options, "-XX:-BytecodeVerificationRemote");
	if (archive && !copies)
		options = add_archive(options, engine);
	options = list_concat(options, own);
	options = add_all(options, fixed, lengthof(fixed));
	options = lappend(options, psprintf("-XX:ErrorFile=%s/pgraft_hs_err_%%p.log", directory));
	options = lappend(options, psprintf("-Djava.io.tmpdir=%s/tmp", directory));
	options = lappend(options, psprintf("-Djna.tmpdir=%s/tmp", directory));
	options = lappend(options, psprintf("-Djffi.extract.dir=%s/tmp", directory));
	options = lappend(options, psprintf("-Dlmdbjava.native.lib=%s", lmdb_library()));
	options = lappend(options, psprintf("-Dpgraft.tool.directory=%s/tool", engine));
	return lappend(options, psprintf("-Djava.class.path=%s", pgraft_programs_class_path(copies)));
}
