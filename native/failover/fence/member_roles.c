/*
 * member_roles.c
 *	  Reserves the names of the roles of members and tokens, and notices changes of roles.
 *
 * After such a change, the engine repairs these roles (RoleRepair.java).
 *
 * Threads: a session's only thread.  Locks: none.
 */
#include "prelude.h"

#include "access/xact.h"
#include "tcop/utility.h"

#include "failover/fence/commit.h"
#include "failover/fence/member_roles.h"
#include "shmem/shared.h"

static ProcessUtility_hook_type next_process_utility = NULL;

/* Whether this session has changed a role since its last commit. */
static bool roles_changed = false;

/* The creator of such a role could keep it locked, and so block each repair and each revocation. */
static void
check_new_name(const char *name)
{
	static const char *const reserved[] = {"pgraft_member", "pgraft_token_", "pgraft_revoked_", "pgraft_pooler"};

	for (int i = 0; i < (int) lengthof(reserved); i++)
	{
		if (strncmp(name, reserved[i], strlen(reserved[i])) == 0 && !superuser())
			ereport(ERROR, (errcode(ERRCODE_RESERVED_NAME), errmsg("role name \"%s\" is reserved", name),
							errdetail("Only superusers can use role names that begin with \"%s\".", reserved[i]),
							errhint("Choose another name.")));
	}
}

static void
see_statement(PlannedStmt *statement, const char *text, bool read_only_tree, ProcessUtilityContext context,
			  ParamListInfo parameters, QueryEnvironment *environment, DestReceiver *receiver,
			  QueryCompletion *completion)
{
	Node *command = statement->utilityStmt;
	CommandTag tag = CreateCommandTag(command);

	if (IsA(command, CreateRoleStmt))
		check_new_name(castNode(CreateRoleStmt, command)->role);
	else if (IsA(command, RenameStmt) && tag == CMDTAG_ALTER_ROLE)
		check_new_name(castNode(RenameStmt, command)->newname);
	/* Other roles cannot change these roles, and must not postpone the repair. */
	if ((tag == CMDTAG_CREATE_ROLE || tag == CMDTAG_ALTER_ROLE || tag == CMDTAG_DROP_ROLE ||
		 tag == CMDTAG_REVOKE_ROLE) &&
		superuser())
		roles_changed = true;
	next_process_utility(statement, text, read_only_tree, context, parameters, environment, receiver, completion);
}

static void
see_commit(XactEvent event, void *argument)
{
	if (event != XACT_EVENT_COMMIT || !roles_changed)
		return;
	roles_changed = false;
	if (!pgraft_commits_locally)
		pgraft_failover()->roles_changed_ns = pgraft_boottime();
}

/* Called while the library is preloaded. */
void
pgraft_member_roles_install(void)
{
	next_process_utility = ProcessUtility_hook ? ProcessUtility_hook : standard_ProcessUtility;
	ProcessUtility_hook = see_statement;
	RegisterXactCallback(see_commit, NULL);
}
