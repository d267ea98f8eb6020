/*
 * backup_funcs.c
 *	  SQL functions that write, verify and restore backups.
 *
 * The worker reads and writes the files on the server.  Callers therefore need the
 * same predefined roles as for COPY with a file, in addition to EXECUTE.
 */
#include "prelude.h"

#include "catalog/pg_authid.h"
#include "libpq/pqformat.h"
#include "utils/acl.h"
#include "utils/builtins.h"

#include "shmem/text.h"
#include "sql/arguments.h"
#include "sql/named_rows.h"
#include "sql/single_value.h"

PG_FUNCTION_INFO_V1(pgraft_kv_backup);
PG_FUNCTION_INFO_V1(pgraft_kv_backup_verify);
PG_FUNCTION_INFO_V1(pgraft_init_from);

static void
check_file_privilege(bool write, const char *function)
{
	if (!has_privs_of_role(GetUserId(), write ? ROLE_PG_WRITE_SERVER_FILES : ROLE_PG_READ_SERVER_FILES))
		ereport(ERROR, (errcode(ERRCODE_INSUFFICIENT_PRIVILEGE), errmsg("permission denied for function %s", function),
						errdetail("Only roles with privileges of the \"%s\" role may %s files on the server.",
								  write ? "pg_write_server_files" : "pg_read_server_files", write ? "write" : "read")));
}

/* The engine checks the directory and the type of the file. */
static PgraftBytes
path_argument(FunctionCallInfo fcinfo, const char *name)
{
	PgraftBytes path;

	path = pgraft_value_argument(fcinfo, 0, PGRAFT_TEXT, name);
	if (path.len == 0 || path.len >= MAXPGPATH)
		ereport(ERROR, (errcode(ERRCODE_INVALID_PARAMETER_VALUE),
						errmsg("%s must be between 1 and %d bytes long", name, MAXPGPATH - 1),
						errdetail("The path is %d bytes long.", path.len)));
	if (path.data[0] != '/')
		ereport(ERROR, (errcode(ERRCODE_INVALID_PARAMETER_VALUE), errmsg("%s must be an absolute path", name),
						errhint("Specify the full path of a file on the server.")));
	return path;
}

/* Sends the request and returns the row that describes the backup. */
static List *
call_backup(FunctionCallInfo fcinfo, StringInfo request, int flags)
{
	List *rows = pgraft_call_rows(request, flags, true);

	if (list_length(rows) != 1)
		elog(ERROR, "the engine has described %d backups instead of one", list_length(rows));
	return pgraft_column_add(linitial(rows), "file", text_to_cstring(PG_GETARG_TEXT_PP(0)));
}

Datum
pgraft_kv_backup(PG_FUNCTION_ARGS)
{
	StringInfoData request;
	PgraftBytes path = path_argument(fcinfo, "path");
	bool local;

	pgraft_not_null(fcinfo, 1, "consistency");
	local = pgraft_consistency_argument(fcinfo, 1) == PGRAFT_READ_LOCAL;
	check_file_privilege(true, "pgraft_kv_backup");
	pgraft_wire_begin(&request, PGRAFT_OP_BACKUP);
	pq_sendbyte(&request, local);
	pgraft_wire_put_bytes(&request, path);
	return pgraft_named_row_return(fcinfo, call_backup(fcinfo, &request, PGRAFT_CALL_FILE));
}

Datum
pgraft_kv_backup_verify(PG_FUNCTION_ARGS)
{
	StringInfoData request;
	PgraftBytes path = path_argument(fcinfo, "path");

	check_file_privilege(false, "pgraft_kv_backup_verify");
	pgraft_wire_begin(&request, PGRAFT_OP_BACKUP_VERIFY);
	pgraft_wire_put_bytes(&request, path);
	return pgraft_named_row_return(fcinfo, call_backup(fcinfo, &request, 0));
}

/* pgraft_init(restore_from) */
Datum
pgraft_init_from(PG_FUNCTION_ARGS)
{
	StringInfoData request;
	PgraftBytes path = path_argument(fcinfo, "restore_from");

	check_file_privilege(false, "pgraft_init");
	pgraft_prevent_write("pgraft_init()");
	pgraft_wire_begin(&request, PGRAFT_OP_RESTORE);
	pgraft_wire_put_bytes(&request, path);
	PG_RETURN_BOOL(pgraft_call_bool(&request, PGRAFT_CALL_WRITE));
}
