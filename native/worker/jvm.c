/*
 * jvm.c
 *	  The worker's Java virtual machine, and calls into it.
 *
 * Only this file opens libjvm, and only after the fork, so sessions do not load
 * a JVM. Signals from other processes are blocked while the JVM is created and
 * during every call. The JVM's threads inherit the blocked signals, so
 * PostgreSQL's signals reach only the main thread, between two calls. The
 * exception is SIGQUIT: its handler (signals.c) works on any thread, so an
 * immediate shutdown does not wait for Java.
 *
 * No PostgreSQL error is raised while a Java frame is on the stack. No Java
 * exception leaves a call: the Java class catches most of them, and the others
 * set the worker's state to "error".
 *
 * The JVM is never destroyed; its process exits instead (crash_exit.c).
 *
 * Threads: the worker's main thread; the print hook runs on any JVM thread.
 * Locks: none.
 */
#include "prelude.h"

#include <dlfcn.h>
#include <jni.h>
#include <malloc.h>
#include <signal.h>
#include <unistd.h>

#include "storage/fd.h"

#include "failover/restart/programs.h"
#include "guc.h"
#include "shmem/log_ring.h"
#include "shmem/shared.h"
#include "worker/crash_exit.h"
#include "worker/jvm.h"
#include "worker/jvm_environment.h"
#include "worker/jvm_options.h"

#define WORKER_CLASS "org/pgraft/worker/Worker"

/* By default, each JVM thread would get its own malloc arena.  malloc_trim() shortens only the first one. */
#define MALLOC_ARENAS 1

/* Maximum number of local references in a call. */
#define LOCAL_REFERENCES 64

typedef jint(JNICALL *CreateJavaVM)(JavaVM **vm, void **env, void *arguments);

static JNIEnv *env = NULL;
static jclass worker_class = NULL;
static jmethodID boot_method;
static jmethodID tick_method;
static jmethodID reload_method;
static jmethodID shutdown_method;

/* The incomplete line that this thread has printed. */
static __thread char line[1024];
static __thread int line_len = 0;

/* Set while this thread creates the JVM. "printed" contains the output since then. */
static __thread bool starting = false;
static char printed[512] = "";

/* ---------- entering and leaving the JVM ---------- */

/*
 * Blocks signals from other processes. Signals that are raised by the thread's
 * own instructions remain unblocked: the JVM uses some of them (SIGSEGV stops
 * threads at a safepoint), and a blocked one would kill the process.
 */
static void
enter_jvm(sigset_t *before)
{
	static const int own[] = {SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGTRAP, SIGABRT};
	sigset_t block;

	/* Java can take long, or crash.  So no lightweight lock may be held; each one holds off interrupts. */
	Assert(InterruptHoldoffCount == 0 && CritSectionCount == 0);
	Assert(gettid() == MyProcPid);
	sigfillset(&block);
	for (int i = 0; i < (int) lengthof(own); i++)
		sigdelset(&block, own[i]);
	sigdelset(&block, SIGQUIT);
	pthread_sigmask(SIG_BLOCK, &block, before);
	pgraft_crash_enter();
}

static void
leave_jvm(const sigset_t *before)
{
	pgraft_crash_leave();
	pthread_sigmask(SIG_SETMASK, before, NULL);
}

static void
end_line(void)
{
	if (line_len == 0)
		return;
	pgraft_log_put(PGRAFT_LOG_WARNING, line, line_len);
	if (starting)
	{
		if (printed[0] != '\0')
			strlcat(printed, "; ", sizeof(printed));
		strlcat(printed, line, sizeof(printed));
	}
	line_len = 0;
}

/* The JVM calls this instead of vfprintf(), often with parts of a line. */
static jint JNICALL
print_hook(FILE *stream, const char *format, va_list arguments)
{
	int room = (int) sizeof(line) - line_len;
	int len;
	bool ends;

	/* for example -Xlog:gc:file=gc.log */
	if (stream != stdout && stream != stderr)
		return vfprintf(stream, format, arguments);
	len = vsnprintf(line + line_len, room, format, arguments);

	line_len += Max(0, Min(len, room - 1));
	ends = line_len == (int) sizeof(line) - 1;
	while (line_len > 0 && line[line_len - 1] == '\n')
	{
		line[--line_len] = '\0';
		ends = true;
	}
	if (ends)
		end_line();
	return len;
}

/* Returns the reason why the JVM did not start: its own output, if there is any. */
static const char *
start_failure(int code)
{
	static char reason[sizeof(printed) + 128];

	end_line();
	if (printed[0] == '\0')
		snprintf(printed, sizeof(printed), "error code %d", code);
	snprintf(reason, sizeof(reason), "the Java virtual machine did not start: %s%s", printed,
			 pgraft_jvm_options[0] == '\0' ? "" : "; check pgraft.jvm_options");
	return reason;
}

/*
 * If an option is invalid or memory is insufficient, the JVM prints the reason
 * and then aborts or exits. This is not a crash, because no Java code has run
 * yet.
 */
static void
exit_if_start_failed(int code)
{
	if (starting && (printed[0] != '\0' || line_len > 0))
		pgraft_crash_start_failed(start_failure(code));
}

static void JNICALL
abort_hook(void)
{
	exit_if_start_failed(JNI_ERR);
	pgraft_crash_abort_hook();
}

static void JNICALL
exit_hook(jint code)
{
	exit_if_start_failed((int) code);
	pgraft_crash_exit_hook((int) code);
}

/* ---------- creation ---------- */

static void
set_hook(JavaVMOption *option, char *hook, void *function)
{
	option->optionString = hook;
	option->extraInfo = function;
}

/* Creates the JVM. Returns NULL, or the reason why it failed. */
static const char *
create(CreateJavaVM create_vm, List *texts)
{
	int count = list_length(texts);
	JavaVMOption *options = palloc0(sizeof(*options) * (count + 3));
	JavaVMInitArgs arguments;
	JavaVM *vm;
	ListCell *cell;
	sigset_t before;
	jint error;
	int i = 0;

	/* The hooks come first, so that they receive messages about the other options. */
	set_hook(&options[i++], "abort", (void *) abort_hook);
	set_hook(&options[i++], "exit", (void *) exit_hook);
	set_hook(&options[i++], "vfprintf", (void *) print_hook);
	foreach(cell, texts)
		options[i++].optionString = lfirst(cell);

	arguments.version = JNI_VERSION_10;
	arguments.nOptions = i;
	arguments.options = options;
	arguments.ignoreUnrecognized = JNI_FALSE;

	(void) mallopt(M_ARENA_MAX, MALLOC_ARENAS);
	starting = true;
	enter_jvm(&before);
	error = create_vm(&vm, (void **) &env, &arguments);
	leave_jvm(&before);
	if (error != JNI_OK)
	{
		env = NULL;
		return start_failure((int) error);
	}
	starting = false;
	return NULL;
}

/*
 * Returns the text of the pending exception, in the current memory context, and
 * clears the exception.
 */
static const char *
pending_exception(void)
{
	jthrowable exception = (*env)->ExceptionOccurred(env);
	jclass class;
	jmethodID to_string;
	jstring text;
	const char *utf;
	char *copy;

	(*env)->ExceptionClear(env);
	if (exception == NULL)
		return "no exception";
	class = (*env)->GetObjectClass(env, exception);
	to_string = (*env)->GetMethodID(env, class, "toString", "()Ljava/lang/String;");
	text = (*env)->CallObjectMethod(env, exception, to_string);
	if ((*env)->ExceptionCheck(env) || text == NULL)
	{
		(*env)->ExceptionClear(env);
		return "an exception that cannot be shown";
	}
	utf = (*env)->GetStringUTFChars(env, text, NULL);
	copy = pstrdup(utf != NULL ? utf : "");
	if (utf != NULL)
		(*env)->ReleaseStringUTFChars(env, text, utf);
	return copy;
}

/*
 * The JVM opens a jar when it first searches it, and keeps it open. It searches
 * all jars for a class that does not exist.
 */
static void
open_jars(void)
{
	(void) (*env)->FindClass(env, "org/pgraft/Missing");
	(*env)->ExceptionClear(env);
}

static const char *
find_worker(void)
{
	jclass class = (*env)->FindClass(env, WORKER_CLASS);

	if (class == NULL)
		return psprintf("could not load class %s: %s; check that pgraft is installed completely and that the JVM is "
						"version 25 or later, then restart the server",
						WORKER_CLASS, pending_exception());
	worker_class = (*env)->NewGlobalRef(env, class);
	boot_method = (*env)->GetStaticMethodID(env, worker_class, "boot", "(Ljava/nio/ByteBuffer;[[B)V");
	tick_method = (*env)->GetStaticMethodID(env, worker_class, "tick", "()I");
	reload_method = (*env)->GetStaticMethodID(env, worker_class, "reload", "([[B)V");
	shutdown_method = (*env)->GetStaticMethodID(env, worker_class, "shutdown", "()V");
	if ((*env)->ExceptionCheck(env))
		return psprintf("pgraft.so and pgraft.jar have different versions: %s", pending_exception());
	return NULL;
}

/* Returns the major version of the JDK that contains pgraft.libjvm, or 0 if unknown. */
static int
java_release(void)
{
	char path[PATH_MAX];
	char line[256];
	FILE *file;
	int release = 0;

	/* <home>/lib/server/libjvm.so and <home>/release */
	if (realpath(pgraft_libjvm, path) == NULL)
		return 0;
	for (int i = 0; i < 3; i++)
		get_parent_directory(path);
	strlcat(path, "/release", sizeof(path));
	file = AllocateFile(path, "r");
	if (file == NULL)
		return 0;
	while (release == 0 && fgets(line, sizeof(line), file) != NULL)
	{
		if (sscanf(line, "JAVA_VERSION=\"%d", &release) != 1)
			release = 0;
	}
	FreeFile(file);
	return release;
}

/*
 * Loads libjvm and creates the JVM, with or without the class archive. Returns
 * NULL, or the reason why it failed.
 */
const char *
pgraft_jvm_create(bool archive)
{
	bool copies = pgraft_programs_jars_replaced();
	int release = java_release();
	void *library;
	CreateJavaVM create_vm;
	const char *reason;
	sigset_t before;

	if (copies)
		ereport(LOG, (errmsg("the files of pgraft were replaced"),
					  errdetail("The server uses the previous version until it restarts.")));
	pgraft_jvm_environment_prepare();
	pgraft_programs_note_java();
	/* An older JVM would only report an unknown option. */
	if (release > 0 && release < 25)
		return psprintf("\"%s\" belongs to Java %d; set pgraft.libjvm to the libjvm.so of Java 25 or later",
						pgraft_libjvm, release);
	library = dlopen(pgraft_libjvm, RTLD_NOW | RTLD_GLOBAL);
	if (library == NULL)
		return psprintf(
			"could not load the Java virtual machine: %s; set pgraft.libjvm to the libjvm.so of Java 25 or later",
			dlerror());
	create_vm = (CreateJavaVM) dlsym(library, "JNI_CreateJavaVM");
	if (create_vm == NULL)
		return psprintf("\"%s\" is not the library of a Java virtual machine; set pgraft.libjvm to the libjvm.so of "
						"Java 25 or later",
						pgraft_libjvm);
	reason = create(create_vm, pgraft_jvm_option_texts(archive, copies));
	if (reason != NULL)
		return reason;
	enter_jvm(&before);
	open_jars();
	reason = find_worker();
	leave_jvm(&before);
	if (!copies && pgraft_programs_jars_replaced())
		return "the files of pgraft were replaced while the engine was starting";
	return reason;
}

/* ---------- calls ---------- */

/*
 * Converts texts to byte arrays, because JNI uses a modified UTF-8. Returns
 * NULL, with a pending exception, if the JVM is out of memory.
 */
static jobjectArray
byte_arrays(List *texts)
{
	jclass bytes_class = (*env)->FindClass(env, "[B");
	jobjectArray array = (*env)->NewObjectArray(env, list_length(texts), bytes_class, NULL);
	ListCell *cell;
	int i = 0;

	if (array == NULL)
		return NULL;
	foreach(cell, texts)
	{
		const char *text = lfirst(cell);
		jsize len = (jsize) strlen(text);
		jbyteArray bytes = (*env)->NewByteArray(env, len);

		if (bytes == NULL)
			return NULL;
		(*env)->SetByteArrayRegion(env, bytes, 0, len, (const jbyte *) text);
		(*env)->SetObjectArrayElement(env, array, i++, bytes);
		(*env)->DeleteLocalRef(env, bytes);
	}
	return array;
}

/*
 * Clears and logs an exception that the last call did not catch. Returns its
 * text, or NULL if there is none.
 */
static const char *
log_exception(void)
{
	const char *text;

	if (!(*env)->ExceptionCheck(env))
		return NULL;
	text = psprintf("uncaught exception in the engine: %s", pending_exception());
	pgraft_log_put(PGRAFT_LOG_ERROR, text, (int) strlen(text));
	return text;
}

/*
 * Passes shared memory and settings to the engine. Returns NULL, or the reason
 * why it failed.
 */
const char *
pgraft_jvm_boot(List *settings)
{
	const char *reason = NULL;
	jobjectArray array;
	jobject shared;
	sigset_t before;

	enter_jvm(&before);
	if ((*env)->PushLocalFrame(env, LOCAL_REFERENCES) == 0)
	{
		shared = (*env)->NewDirectByteBuffer(env, pgraft_shared, (jlong) pgraft_shared->total);
		array = byte_arrays(settings);
		if (shared != NULL && array != NULL)
			(*env)->CallStaticVoidMethod(env, worker_class, boot_method, shared, array);
		if ((*env)->ExceptionCheck(env))
			reason = psprintf("could not initialize the engine: %s", pending_exception());
		(*env)->PopLocalFrame(env, NULL);
	}
	else
	{
		(void) log_exception();
		reason = "the Java virtual machine is out of memory";
	}
	leave_jvm(&before);
	return reason;
}

/* Runs one tick of the engine. After an uncaught exception, the status page shows it. */
PgraftTick
pgraft_jvm_tick(void)
{
	PgraftStatus *status = pgraft_status();
	const char *failure;
	sigset_t before;
	jint result;

	enter_jvm(&before);
	result = (*env)->CallStaticIntMethod(env, worker_class, tick_method);
	failure = log_exception();
	leave_jvm(&before);
	if (failure == NULL)
		return (PgraftTick) result;
	/* The engine cannot do this itself if it is out of memory. */
	strlcpy(status->message, failure, sizeof(status->message));
	PGRAFT_WRITE(status->worker_state, PGRAFT_WORKER_ERROR);
	return PGRAFT_TICK_FAILED;
}

/* Passes changed settings to the engine. */
void
pgraft_jvm_reload(List *settings)
{
	sigset_t before;

	enter_jvm(&before);
	if ((*env)->PushLocalFrame(env, LOCAL_REFERENCES) == 0)
	{
		jobjectArray array = byte_arrays(settings);

		if (array != NULL)
			(*env)->CallStaticVoidMethod(env, worker_class, reload_method, array);
		(void) log_exception();
		(*env)->PopLocalFrame(env, NULL);
	}
	(void) log_exception();
	leave_jvm(&before);
}

/*
 * Requests a stop. pgraft_jvm_tick() returns PGRAFT_TICK_STOPPED when the
 * engine has stopped.
 */
void
pgraft_jvm_shutdown(void)
{
	sigset_t before;

	enter_jvm(&before);
	(*env)->CallStaticVoidMethod(env, worker_class, shutdown_method);
	(void) log_exception();
	leave_jvm(&before);
}
