/*
 * guc.c
 *	  Settings of pgraft.
 *
 * PostgreSQL checks types, units and ranges. The engine checks at its start
 * whether the settings are consistent (org.pgraft.node.settings). It receives all of
 * them; see worker/engine_settings.c.
 *
 * Threads: the main thread of any process.  Locks: none.
 */
#include "prelude.h"

#include <limits.h>

#include "utils/guc_tables.h"
#include "utils/memutils.h"

#include "failover/fence/explain.h"
#include "failover/wal/tablespace.h"
#include "guc.h"
#include "guc_check.h"

bool pgraft_failover_enabled;
bool pgraft_witness;
bool pgraft_fence_reads;
int pgraft_config_version;
int pgraft_fence_wait_ms;
int pgraft_pooler_timeout_ms;
int pgraft_stop_wait_ms = 0;
int pgraft_max_requests;
int pgraft_large_buffers;
int pgraft_command_timeout;
int pgraft_election_timeout;
int pgraft_hang_timeout;
int pgraft_jvm_heap;
int pgraft_max_store_size;
int pgraft_read_consistency;
int pgraft_on_jvm_crash;
char *pgraft_libjvm;
char *pgraft_jvm_options;
char *pgraft_replication_options;
char *pgraft_credentials_dir;
char *pgraft_tablespace_mapping;

static char *data_dir;
static char *problem;

static const struct config_enum_entry read_consistencies[] = {
	{"linearizable", PGRAFT_READ_LINEARIZABLE, false}, {"local", PGRAFT_READ_LOCAL, false}, {NULL, 0, false}};

static const struct config_enum_entry crash_actions[] = {{"restart_worker", PGRAFT_CRASH_RESTART_WORKER, false},
														 {"crash_restart", PGRAFT_CRASH_RESTART_SERVER, false},
														 {NULL, 0, false}};

static const struct config_enum_entry durabilities[] = {
	{"quorum", 0, false}, {"strict", 1, false}, {"async", 2, false}, {NULL, 0, false}};

static const struct config_enum_entry log_levels[] = {
	{"debug", 0, false}, {"info", 1, false}, {"warning", 2, false}, {"error", 3, false}, {NULL, 0, false}};

/* The hidden entries are alternative spellings for booleans. */
static const struct config_enum_entry tls_modes[] = {{"off", 0, false}, {"accept", 1, false}, {"prefer", 2, false},
													 {"on", 3, false},	{"false", 0, true},	  {"no", 0, true},
													 {"0", 0, true},	{"true", 3, true},	  {"yes", 3, true},
													 {"1", 3, true},	{NULL, 0, false}};

/* ---------- definitions ---------- */

/*
 * These functions define a setting of a type.  If "variable" is NULL, only the engine uses
 * the value.
 */
static void
define_text(const char *name, const char *description, const char *details, char **variable, const char *value,
			GucContext context, int flags, GucStringCheckHook check)
{
	if (variable == NULL)
		variable = MemoryContextAllocZero(TopMemoryContext, sizeof(*variable));
	DefineCustomStringVariable(name, description, details, variable, value, context, flags, check, NULL, NULL);
}

static void
define_number(const char *name, const char *description, const char *details, int *variable, int value, int min,
			  int max, GucContext context, int flags)
{
	if (variable == NULL)
		variable = MemoryContextAllocZero(TopMemoryContext, sizeof(*variable));
	DefineCustomIntVariable(name, description, details, variable, value, min, max, context, flags, NULL, NULL, NULL);
}

static void
define_switch(const char *name, const char *description, const char *details, bool *variable, bool value,
			  GucContext context, GucBoolCheckHook check)
{
	if (variable == NULL)
		variable = MemoryContextAllocZero(TopMemoryContext, sizeof(*variable));
	DefineCustomBoolVariable(name, description, details, variable, value, context, 0, check, NULL, NULL);
}

static void
define_choice(const char *name, const char *description, const char *details, int *variable, int value,
			  const struct config_enum_entry *choices, GucContext context)
{
	if (variable == NULL)
		variable = MemoryContextAlloc(TopMemoryContext, sizeof(*variable));
	/* Builds of PostgreSQL with assertions expect this. */
	*variable = value;
	DefineCustomEnumVariable(name, description, details, variable, value, choices, context, 0, NULL, NULL, NULL);
}

static void
define_identity(void)
{
	define_text("pgraft.name", "Name of this node in pgraft.initial_cluster.", NULL, NULL, "", PGC_POSTMASTER, 0,
				pgraft_check_name);
	define_text("pgraft.initial_cluster", "First members of a new cluster: name=host:port, separated by commas.",
				"Use the same value on all of them.", NULL, "", PGC_POSTMASTER, 0, NULL);
	define_text("pgraft.listen_address", "Address on which the node accepts other members.", NULL, NULL, "127.0.0.1",
				PGC_POSTMASTER, 0, NULL);
	define_text("pgraft.cluster_id", "Name of the cluster, the same on all members.", NULL, NULL, "pgraft",
				PGC_POSTMASTER, 0, pgraft_check_cluster_id);
	define_number("pgraft.node_id", "Id of this node.",
				  "0 means the position of pgraft.name in pgraft.initial_cluster, or 1 without these.", NULL, 0, 0,
				  1000000, PGC_POSTMASTER, 0);
	define_text("pgraft.address", "Address under which the other members reach this node.", NULL, NULL, "",
				PGC_POSTMASTER, 0, NULL);
	define_number("pgraft.port", "Peer port of this node.", "0 means the port in pgraft.initial_cluster, or 7001.",
				  NULL, 0, 0, 65535, PGC_POSTMASTER, 0);
	define_text("pgraft.data_dir", "Directory for the log, the store and snapshots.",
				"If empty, the path of the data directory with the suffix \".pgraft\".", &data_dir, "", PGC_POSTMASTER,
				GUC_SUPERUSER_ONLY, pgraft_check_data_dir);
}

static void
define_failover(void)
{
	define_switch("pgraft.failover", "Promotes another server if the primary fails.", NULL, &pgraft_failover_enabled,
				  false, PGC_POSTMASTER, pgraft_check_failover);
	define_switch("pgraft.fence_reads", "Also reads wait while the primary lease is not valid.", NULL,
				  &pgraft_fence_reads, true, PGC_SUSET, NULL);
	define_number("pgraft.fence_wait", "How long sessions wait at most for the renewal of the primary lease.", NULL,
				  &pgraft_fence_wait_ms, 5000, 0, 3600000, PGC_POSTMASTER, GUC_UNIT_MS);
	define_number("pgraft.pooler_timeout", "How long a switchover or a shutdown waits for the transactions of poolers.",
				  NULL, &pgraft_pooler_timeout_ms, 2000, 0, 30000, PGC_SIGHUP, GUC_UNIT_MS);
	define_number("pgraft.stop_wait", "How long a shutdown waits while the majority needs this member.", NULL,
				  &pgraft_stop_wait_ms, 0, 0, 3600000, PGC_SIGHUP, GUC_UNIT_MS);
	define_text("pgraft.members_file", "File with the members that the cluster shall have.",
				"The leader adds, restores and removes members to match it.", NULL, "", PGC_POSTMASTER,
				GUC_SUPERUSER_ONLY, NULL);
	define_number("pgraft.prewarm_rate", "How much of the primary's cached data a standby loads per second.",
				  "0 turns this off.", NULL, 40, 0, 10000, PGC_SIGHUP, GUC_UNIT_MB);
	define_choice(
		"pgraft.durability", "How many standbys must have a commit.",
		"\"quorum\" counts the available servers, \"strict\" all members. With \"async\", commits do not wait.", NULL,
		0, durabilities, PGC_POSTMASTER);
	define_number("pgraft.max_failover_lag",
				  "With asynchronous replication, a server that lacks more WAL is not promoted automatically.", NULL,
				  NULL, 16 * 1024, 0, INT_MAX, PGC_POSTMASTER, GUC_UNIT_KB);
	define_number("pgraft.standby_timeout", "A standby that is silent for longer no longer counts for commits.", NULL,
				  NULL, 3000, 500, 3600000, PGC_POSTMASTER, GUC_UNIT_MS);
	define_number("pgraft.failover_priority",
				  "Among servers with the same data, the one with the highest priority becomes the primary.",
				  "0 means that this server never becomes the primary, and that commits do not wait for it.", NULL, 100,
				  0, 1000, PGC_POSTMASTER, 0);
	define_switch("pgraft.witness", "This server has no copy of the data, and only votes.", NULL, &pgraft_witness,
				  false, PGC_POSTMASTER, NULL);
	define_text("pgraft.site", "Site of this member.", "Only the members at the site of the primary vote.", NULL,
				"main", PGC_POSTMASTER, 0, pgraft_check_site);
	define_switch("pgraft.site_read_only", "The site of this member only serves reads.", NULL, NULL, false,
				  PGC_POSTMASTER, NULL);
	define_switch("pgraft.failover_on_shutdown", "Promotes another server after a normal shutdown of the primary.",
				  NULL, NULL, true, PGC_POSTMASTER, NULL);
	define_text("pgraft.role_command", "Shell command that runs when this server becomes or stops being the primary.",
				"Its arguments are the new role and the name of the primary.", NULL, "", PGC_SIGHUP, GUC_SUPERUSER_ONLY,
				NULL);
	define_number("pgraft.role_command_timeout", "Time after which pgraft.role_command is killed.", NULL, NULL, 30000,
				  100, 3600000, PGC_SIGHUP, GUC_UNIT_MS);
	define_text("pgraft.replication_options", "Connection parameters for replication between the members.",
				"In the format of libpq, without host and port.", &pgraft_replication_options, "user=postgres",
				PGC_POSTMASTER, GUC_SUPERUSER_ONLY, pgraft_check_replication_options);
	define_text("pgraft.base_backup", "Base backups for new standbys and for restores.",
				"A directory, or \"pgbackrest\". If empty, a new standby copies the primary.", NULL, "", PGC_SIGHUP,
				GUC_SUPERUSER_ONLY, pgraft_check_base_backup);
	define_number("pgraft.copy_rate", "How much data per second this server reads when it copies the primary.",
				  "0 means no limit.", NULL, 0, 0, 1024 * 1024, PGC_SIGHUP, GUC_UNIT_KB);
	define_text("pgraft.tablespace_mapping", "Directories for tablespaces whose directories on other members differ.",
				"The format is \"/old=/new, ...\". An entry also applies to directories below.",
				&pgraft_tablespace_mapping, "", PGC_POSTMASTER, 0, pgraft_tablespace_check_mapping);
	define_number("pgraft.config_version", "Shows the version of the cluster's configuration that this server uses.",
				  NULL, &pgraft_config_version, 0, 0, INT_MAX, PGC_SIGHUP,
				  GUC_NOT_IN_SAMPLE | GUC_DISALLOW_IN_AUTO_FILE);
	DefineCustomStringVariable(
		"pgraft.problem", "Shows why this server has no primary, or does not follow it, and what to do.", NULL,
		&problem, "", PGC_INTERNAL, GUC_SUPERUSER_ONLY | GUC_NOT_IN_SAMPLE | GUC_DISALLOW_IN_FILE, NULL, NULL,
		pgraft_explain);
}

static void
define_times(void)
{
	define_number("pgraft.election_timeout", "Time without a leader before an election starts.", NULL,
				  &pgraft_election_timeout, 1000, 100, 60000, PGC_POSTMASTER, GUC_UNIT_MS);
	define_number("pgraft.heartbeat_interval", "Interval at which the leader sends heartbeats, which renew its lease.",
				  "The leader sends at least three per lease, and four per pgraft.election_timeout.", NULL, 100, 10,
				  10000, PGC_SIGHUP, GUC_UNIT_MS);
	define_number("pgraft.fsync_timeout", "A leader hands over to a faster member if an fsync takes longer.", NULL,
				  NULL, 1000, 10, 60000, PGC_SIGHUP, GUC_UNIT_MS);
	define_number("pgraft.hang_timeout", "The worker restarts if its engine hangs for longer.", NULL,
				  &pgraft_hang_timeout, 10000, 1000, 600000, PGC_SIGHUP, GUC_UNIT_MS);
	define_number("pgraft.command_timeout", "Maximum time of a call.", NULL, &pgraft_command_timeout, 5000, 1, 3600000,
				  PGC_USERSET, GUC_UNIT_MS);
}

static void
define_sizes(void)
{
	define_number("pgraft.max_store_size", "Quota of the store.",
				  "Writes that exceed it fail. Use the same value on all members.", &pgraft_max_store_size, 2048, 16,
				  INT_MAX, PGC_POSTMASTER, GUC_UNIT_MB);
	define_number("pgraft.max_requests", "Maximum number of sessions that can wait for the cluster at the same time.",
				  NULL, &pgraft_max_requests, 256, 16, 4096, PGC_POSTMASTER, 0);
	define_number("pgraft.large_buffers", "Maximum number of concurrent requests or results above 8 kB.", NULL,
				  &pgraft_large_buffers, 8, 1, 64, PGC_POSTMASTER, 0);
	define_number("pgraft.snapshot_interval", "Number of log entries between two snapshots.", NULL, NULL, 10000, 100,
				  INT_MAX, PGC_SIGHUP, 0);
	define_number("pgraft.max_log_entries", "Number of log entries kept after a snapshot.", NULL, NULL, 1000, 0,
				  INT_MAX, PGC_POSTMASTER, 0);
	define_number("pgraft.compaction_threshold", "Number of revisions that are kept as history.", NULL, NULL, 10000,
				  100, INT_MAX, PGC_SIGHUP, 0);
	define_number("pgraft.compaction_age", "Maximum age of history.", "0 means no limit.", NULL, 0, 0, INT_MAX,
				  PGC_SIGHUP, GUC_UNIT_S);
}

static void
define_tls(void)
{
	define_choice("pgraft.tls_enabled", "Use TLS between members.",
				  "\"accept\" and \"prefer\" allow connections with and without TLS while TLS is being enabled in a "
				  "running cluster.",
				  NULL, 0, tls_modes, PGC_POSTMASTER);
	define_text("pgraft.tls_cert_file", "Certificate of this node.", "Relative paths start in the data directory.",
				NULL, "", PGC_SIGHUP, 0, NULL);
	define_text("pgraft.tls_key_file", "Private key of this node's certificate.", NULL, NULL, "", PGC_SIGHUP,
				GUC_SUPERUSER_ONLY, NULL);
	define_text("pgraft.tls_ca_file", "Certificates of the authorities that sign the members' certificates.", NULL,
				NULL, "", PGC_SIGHUP, 0, NULL);
	define_text("pgraft.tls_allowed_names", "Names that a member's certificate may have, separated by commas.",
				"If empty, any name is allowed.", NULL, "", PGC_SIGHUP, 0, NULL);
	define_text("pgraft.credentials_dir", "Directory with the credentials that pgraft renews and replaces.",
				"The commands pgraft init and pgraft join create it.", &pgraft_credentials_dir, "", PGC_POSTMASTER,
				GUC_SUPERUSER_ONLY, NULL);
	define_switch("pgraft.allow_insecure", "Allow failover and remote members without TLS.", NULL, NULL, false,
				  PGC_POSTMASTER, NULL);
}

static void
define_metrics(void)
{
	define_number("pgraft.monitoring_port", "Serve metrics on this port, with the credentials of the cluster.",
				  "0 turns this off. It has no effect if pgraft.metrics_enabled is on.", NULL, 0, 0, 65535, PGC_SIGHUP,
				  0);
	define_switch("pgraft.metrics_enabled", "Serve metrics and health checks over HTTP.", NULL, NULL, false, PGC_SIGHUP,
				  NULL);
	define_number("pgraft.metrics_port", "Port of the metrics endpoint.", NULL, NULL, 9100, 1, 65535, PGC_SIGHUP, 0);
	define_text("pgraft.metrics_address", "Address of the metrics endpoint.", NULL, NULL, "127.0.0.1", PGC_SIGHUP, 0,
				NULL);
	define_text("pgraft.metrics_tls_cert_file", "Certificate of the metrics endpoint.",
				"If empty, the endpoint does not use TLS.", NULL, "", PGC_SIGHUP, 0, NULL);
	define_text("pgraft.metrics_tls_key_file", "Private key of the metrics endpoint's certificate.", NULL, NULL, "",
				PGC_SIGHUP, GUC_SUPERUSER_ONLY, NULL);
	define_text("pgraft.metrics_token_file", "File containing the token required to read /metrics and /status.",
				"If empty, no token is required.", NULL, "", PGC_SIGHUP, GUC_SUPERUSER_ONLY, NULL);
}

static void
define_jvm(void)
{
	define_text("pgraft.libjvm", "Path of libjvm.so, Java 25 or later.", NULL, &pgraft_libjvm, PGRAFT_LIBJVM,
				PGC_POSTMASTER, GUC_SUPERUSER_ONLY, NULL);
	define_text("pgraft.jvm_options", "Additional options of the Java virtual machine, separated by spaces.", NULL,
				&pgraft_jvm_options, "", PGC_POSTMASTER, GUC_SUPERUSER_ONLY, NULL);
	define_number("pgraft.jvm_heap", "Size of the Java heap.", NULL, &pgraft_jvm_heap, 64, 32, 4096, PGC_POSTMASTER,
				  GUC_UNIT_MB);
	define_choice("pgraft.on_jvm_crash", "What restarts after a crash of the Java virtual machine.", NULL,
				  &pgraft_on_jvm_crash, PGRAFT_CRASH_RESTART_WORKER, crash_actions, PGC_POSTMASTER);
	define_choice("pgraft.log_level", "Least severe engine messages in the server log.", NULL, NULL, 2, log_levels,
				  PGC_SIGHUP);
}

/* Called once, while the library is preloaded. */
void
pgraft_define_settings(void)
{
	define_identity();
	define_failover();
	define_times();
	define_sizes();
	define_tls();
	define_metrics();
	define_jvm();
	define_choice("pgraft.read_consistency", "Default consistency of reads.", NULL, &pgraft_read_consistency,
				  PGRAFT_READ_LINEARIZABLE, read_consistencies, PGC_USERSET);
	MarkGUCPrefixReserved("pgraft");
}

/* ---------- access for other files ---------- */

/* Returns the engine's data directory. The text is valid until the next call. */
const char *
pgraft_data_directory(void)
{
	static char path[MAXPGPATH];

	if (data_dir[0] != '\0')
		return data_dir;
	snprintf(path, sizeof(path), "%s.pgraft", DataDir);
	return path;
}

/* Returns the settings of PostgreSQL and of all libraries. */
struct config_generic **
pgraft_all_settings(int *count)
{
#if PG_VERSION_NUM >= 160000
	return get_guc_variables(count);
#else
	*count = GetNumConfigOptions();
	return get_guc_variables();
#endif
}

/* Returns a setting of PostgreSQL or of pgraft, which must exist. */
struct config_generic *
pgraft_setting(const char *name)
{
#if PG_VERSION_NUM >= 160000
	return find_option(name, false, false, ERROR);
#else
	struct config_generic **settings = get_guc_variables();

	while (strcmp((*settings)->name, name) != 0)
		settings++;
	return *settings;
#endif
}
