/*
 * start_needs.c
 *	  The part of pgraft that runs in a trial start; see start_check.c.
 *
 * The trial ends before PostgreSQL reserves memory, opens ports and files, and reads
 * pg_hba.conf.  The running server has the memory and the ports, so this file only checks
 * whether they would be available.
 *
 * The working directory must remain the temporary one.  PostgreSQL deletes the file
 * postmaster.pid in it when it exits.
 *
 * Threads: the trial's only thread.  Locks: none.
 */
#include "prelude.h"

#include <netdb.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/sysinfo.h>
#include <unistd.h>

#include "common/file_perm.h"
#include "common/string.h"
#include "libpq/hba.h"
#include "storage/fd.h"
#include "utils/guc.h"
#include "utils/varlena.h"

#include "failover/settings/small_file.h"
#include "failover/settings/config_files.h"
#include "failover/settings/setting_list.h"
#include "failover/restart/start_check.h"
#include "failover/restart/start_needs.h"
#include "guc.h"

static const char *data_directory;

/* Whether the real start uses TLS. */
static bool uses_tls;

static const char *const tls_files[] = {"ssl_cert_file", "ssl_key_file", "ssl_ca_file", "ssl_crl_file",
										"ssl_dh_params_file"};

static char *
value_of(const char *name)
{
	return pstrdup(GetConfigOption(name, false, false));
}

static bool
is_on(const char *name)
{
	return strcmp(value_of(name), "on") == 0;
}

/* Returns a path as the real start would resolve it. */
static char *
real_path(char *path)
{
	return path[0] == '\0' || is_absolute_path(path) ? path : psprintf("%s/%s", data_directory, path);
}

/* ---------- memory ---------- */

/* PostgreSQL reserves shared memory at the start.  More than the machine has is a mistake. */
static const char *
check_memory(void)
{
	struct sysinfo machine;
	int megabytes = atoi(value_of("shared_memory_size"));

	if (sysinfo(&machine) != 0 ||
		(uint64) megabytes << 20 <= ((uint64) machine.totalram + machine.totalswap) * machine.mem_unit)
		return NULL;
	return psprintf("shared_buffers and other settings need %d MB, which is more than the memory of this machine",
					megabytes);
}

/*
 * With huge_pages = on, the server does not start without them.  The pages that it uses
 * now are free then, so only their total number counts.
 */
static const char *
check_huge_pages(void)
{
	int needed = atoi(value_of("shared_memory_size_in_huge_pages"));
	int pages;

	if (!is_on("huge_pages") || atoi(value_of("huge_page_size")) != 0)
		return NULL;
	pages = (int) (pgraft_file_number("/proc/sys/vm/nr_hugepages", 0) +
				   pgraft_file_number("/proc/sys/vm/nr_overcommit_hugepages", 0));
	return pages >= needed ? NULL :
							 psprintf("huge_pages = on needs %d huge pages, but this machine has %d", needed, pages);
}

/* ---------- files and directories ---------- */

static const char *
check_data_directory(void)
{
	struct stat status;

	if (stat(data_directory, &status) != 0 ||
		(status.st_uid == geteuid() && (status.st_mode & PG_MODE_MASK_GROUP) == 0))
		return NULL;
	return psprintf("directory \"%s\" must belong to the server's user, with permissions 0700 or 0750", data_directory);
}

static const char *
check_directory(const char *name, const char *path)
{
	return access(path, W_OK | X_OK) == 0 ? NULL : psprintf("%s: cannot write to directory \"%s\": %m", name, path);
}

static const char *
check_file(const char *name)
{
	const char *path = value_of(name);

	return path[0] == '\0' || access(path, R_OK) == 0 ? NULL : psprintf("%s: cannot read file \"%s\": %m", name, path);
}

static const char *
check_sockets(void)
{
	List *directories;
	ListCell *cell;
	const char *error = NULL;

	if (!SplitDirectoriesString(value_of("unix_socket_directories"), ',', &directories))
		return "unix_socket_directories: invalid list syntax";
	foreach(cell, directories)
		/* A name with @ is not in the file system. */
		if (error == NULL && ((const char *) lfirst(cell))[0] != '@')
			error = check_directory("unix_socket_directories", real_path(lfirst(cell)));
	return error;
}

/* PostgreSQL creates the directory, but not its parents.  With a fixed name, the file can exist. */
static const char *
check_log(void)
{
	char *path = real_path(psprintf("%s/%s", value_of("log_directory"), value_of("log_filename")));

	if (!is_on("logging_collector") || access(path, W_OK) == 0)
		return NULL;
	get_parent_directory(path);
	if (access(path, F_OK) != 0)
		get_parent_directory(path);
	return check_directory("log_directory", path);
}

/* PostgreSQL has loaded these files, unless the key has a passphrase. */
static const char *
check_tls(void)
{
	const char *error = NULL;

	for (int i = 0; i < (int) lengthof(tls_files) && uses_tls && error == NULL; i++)
		error = check_file(tls_files[i]);
	return error;
}

/* The server would start without Java, but not as a member of the cluster.  An update can remove its directory. */
static const char *
check_java(void)
{
	return strchr(pgraft_libjvm, '/') == NULL ? NULL : check_file("pgraft.libjvm");
}

/* PostgreSQL logs each error, but "postgres -C" has turned that off. */
static const char *
check_hba(void)
{
	SetConfigOption("log_min_messages", "log", PGC_POSTMASTER, PGC_S_OVERRIDE);
	return load_hba() ? NULL : psprintf("could not load \"%s\"", HbaFileName);
}

/* ---------- addresses ---------- */

/* Host names are not resolved, because the name servers may only be down for a moment. */
static bool
may_listen(const char *host)
{
	struct addrinfo hints = {.ai_flags = AI_NUMERICHOST, .ai_socktype = SOCK_STREAM};
	struct addrinfo *address;
	int listener;
	bool available;

	if (getaddrinfo(host, NULL, &hints, &address) != 0)
		return true;
	listener = socket(address->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
	available = listener < 0 || bind(listener, address->ai_addr, address->ai_addrlen) == 0 || errno != EADDRNOTAVAIL;
	if (listener >= 0)
		(void) close(listener);
	freeaddrinfo(address);
	return available;
}

/* One address is enough for a start. */
static const char *
check_addresses(void)
{
	List *hosts;
	ListCell *cell;

	if (!SplitGUCList(value_of("listen_addresses"), ',', &hosts))
		return "listen_addresses: invalid list syntax";
	foreach(cell, hosts)
		if (may_listen(lfirst(cell)))
			return NULL;
	return hosts == NIL ? NULL :
						  psprintf("listen_addresses: this machine does not have the address \"%s\"",
								   value_of("listen_addresses"));
}

/* ---------- new files for the configuration of the cluster ---------- */

/* A server would start with these errors, but ignore the line, or refuse each login. */
static void
check_cluster_line(const ConfigVariable *line)
{
	if ((GetConfigOptionFlags(line->name, true) & GUC_DISALLOW_IN_FILE) != 0)
		ereport(FATAL, (errmsg("parameter \"%s\" cannot be changed", line->name)));
	(void) set_config_option(line->name, line->value, PGC_POSTMASTER, PGC_S_FILE, GUC_ACTION_SET, false, FATAL, false);
	if (strcmp(line->name, "session_preload_libraries") == 0 || strcmp(line->name, "local_preload_libraries") == 0)
		process_session_preload_libraries();
	if (strcmp(line->name, "archive_library") == 0 && line->value[0] != '\0')
		(void) load_external_function(line->value, "_PG_archive_module_init", true, NULL);
}

/* In a trial of the engine, this also writes the resulting settings to the file that the engine names. */
static const char *
check_new_files(void)
{
	const char *result = getenv("PGRAFT_TRIAL_RESULT");
	ConfigVariable *lines;
	FILE *file;

	if (result == NULL)
		return NULL;
	if (strstr(IdentFileName, "pgsql_tmp") != NULL && !load_ident())
		return psprintf("could not load \"%s\"", IdentFileName);
	if (!pgraft_config_read(&lines))
		return "the configuration files contain errors";

	/* The first pass loads libraries, which define further settings. */
	for (int pass = 0; pass < 2; pass++)
		for (const ConfigVariable *line = lines; line != NULL; line = line->next)
			if (pg_str_endswith(line->filename, PGRAFT_CLUSTER_FILE))
				check_cluster_line(line);

	file = AllocateFile(result, "w");
	if (file == NULL || fputs(pgraft_setting_list(), file) < 0 || FreeFile(file) != 0)
		return psprintf("could not write file \"%s\": %m", result);
	return NULL;
}

/* ---------- the trial ---------- */

/* on_proc_exit callback.  With status 0, PostgreSQL has found no error. */
static void
check_at_exit(int code, Datum argument)
{
	static const char *(*const checks[])(void) = {
		check_data_directory, check_memory, check_huge_pages, check_sockets, check_log,
		check_addresses,	  check_tls,	check_java,		  check_hba,	 check_new_files};

	for (int i = 0; i < (int) lengthof(checks) && code == 0; i++)
	{
		const char *error = checks[i]();

		if (error != NULL)
		{
			write_stderr("%s\n", error);
			_exit(1);
		}
	}
}

/* Called while the library is preloaded.  Returns true in a trial start, in which pgraft must change nothing. */
bool
pgraft_start_needs_install(void)
{
	data_directory = getenv(PGRAFT_TRIAL_VARIABLE);
	if (data_directory == NULL)
		return false;
	uses_tls = is_on("ssl");
	for (int i = 0; i < (int) lengthof(tls_files); i++)
		SetConfigOption(tls_files[i], real_path(value_of(tls_files[i])), PGC_POSTMASTER, PGC_S_OVERRIDE);
	SetConfigOption("ssl_crl_dir", real_path(value_of("ssl_crl_dir")), PGC_POSTMASTER, PGC_S_OVERRIDE);
	/* The command can ask a person for the passphrase. */
	if (value_of("ssl_passphrase_command")[0] != '\0')
		SetConfigOption("ssl", "off", PGC_POSTMASTER, PGC_S_OVERRIDE);
	on_proc_exit(check_at_exit, (Datum) 0);
	return true;
}
