/*
 * acl.c
 *	  Access control for keys.
 *
 * While grants are enforced, a user who is not a superuser needs a grant on a
 * prefix of the key, or on a prefix of the requested prefix. The grant must be
 * to "public" or to a role whose privileges the user has.
 *
 * A session caches the grants of its node's store together with their version.
 * The following rules ensure that a check never uses outdated grants:
 *   - A read of the store compares the version in the read's own transaction.
 *   - A request to the engine contains the version. The engine rejects the
 *	  request if the version has changed when it applies the request or reads
 *	  under the lease. The session then repeats the check and sends the request
 *	  again.
 *   - Before it denies access, the session waits until this node has applied
 *	  everything that the leader had applied. Local reads skip this.
 *
 * While grants are enforced, the engine also rejects requests without a
 * version. A superuser's session learns from this that grants are enforced.
 */
#include "prelude.h"

#include "utils/acl.h"
#include "utils/memutils.h"

#include "shmem/text.h"
#include "store/acl.h"
#include "store/barrier.h"

/* Checks of one request, if the grants change each time. */
#define TRIES_MAX 10

#define FIRST_BUFFER 8192

/* Cached grants, allocated in "context". */
static struct
{
	MemoryContext context; /* NULL: nothing cached yet */
	PgraftGrant *grants;
	int count;
	uint64 opening; /* of the store; 0: cache is invalid */
	int64 version;
	bool enforced;
} cache;

/* Whether a superuser's requests must state that they are exempt from grants. */
static bool send_exempt = false;

/* ---------- the grants ---------- */

bool
pgraft_is_public(const char *role)
{
	return strcmp(role, "public") == 0;
}

/* Caches the grants that a query returned. "context" becomes the cache's context. */
static void
cache_grants(const PgraftStoreGrants *query, MemoryContext context)
{
	Size at = 0;
	int count = 0;
	PgraftGrant *grants;

	for (; at < query->used; count++)
		at += PGRAFT_STORE_GRANT_SIZE((PgraftStoreGrant *) (query->buffer + at));
	grants = MemoryContextAllocZero(context, Max(count, 1) * sizeof(PgraftGrant));
	at = 0;
	for (int i = 0; i < count; i++)
	{
		const PgraftStoreGrant *row = (const PgraftStoreGrant *) (query->buffer + at);
		const char *role = (const char *) (row + 1);

		grants[i].rights = row->rights;
		memcpy(NameStr(grants[i].role), role, Min(row->role_len, NAMEDATALEN - 1));
		grants[i].prefix.data = role + row->role_len;
		grants[i].prefix.len = (int) row->prefix_len;
		at += PGRAFT_STORE_GRANT_SIZE(row);
	}

	if (cache.context != NULL)
		MemoryContextDelete(cache.context);
	MemoryContextSetParent(context, TopMemoryContext);
	cache.context = context;
	cache.grants = grants;
	cache.count = count;
	cache.opening = query->opening;
	cache.version = query->version;
	cache.enforced = query->enforced;
}

/* Updates the cache. Returns false if the store is unavailable. */
static bool
update_cache(void)
{
	PgraftStoreGrants query = {.known_opening = cache.opening, .known_version = cache.version};
	MemoryContext context = NULL;
	int rc;

	while ((rc = pgraft_store_run(NULL, pgraft_store_grants, &query)) == PGRAFT_STORE_TOO_SMALL)
	{
		if (context == NULL)
			context = AllocSetContextCreate(CurrentMemoryContext, "pgraft grants", ALLOCSET_SMALL_SIZES);
		if (query.buffer != NULL)
			pfree(query.buffer);
		query.capacity = Max(query.needed, FIRST_BUFFER);
		query.buffer = MemoryContextAlloc(context, query.capacity);
	}
	if (rc == PGRAFT_STORE_UNAVAILABLE)
		return false;
	if (rc != MDB_SUCCESS)
		pgraft_store_error(rc, 0);
	if (!query.unchanged)
	{
		if (context == NULL)
			context = AllocSetContextCreate(CurrentMemoryContext, "pgraft grants", ALLOCSET_SMALL_SIZES);
		cache_grants(&query, context);
	}
	return true;
}

static void
require_cache(void)
{
	if (!update_cache())
		pgraft_store_error(PGRAFT_STORE_UNAVAILABLE, 0);
}

/*
 * Returns all grants of this node's store. They are valid until the next update
 * of the cache.
 */
const PgraftGrant *
pgraft_access_grants(int *count, bool *enforced)
{
	require_cache();
	*count = cache.count;
	*enforced = cache.enforced;
	return cache.grants;
}

/* ---------- checks ---------- */

void
pgraft_access_begin(PgraftAccess *access, bool local)
{
	access->user = GetUserId();
	access->exempt = superuser();
	access->local = local;
	access->needs = NIL;
	memset(&access->authorization, 0, sizeof(access->authorization));
}

/* Adds a required right. The key must live as long as "access". */
void
pgraft_access_require(PgraftAccess *access, uint32 rights, PgraftBytes key, bool is_prefix)
{
	PgraftRequiredRight *need;

	if (access->exempt)
		return;
	need = palloc(sizeof(*need));
	*need = (PgraftRequiredRight) {key, is_prefix, rights};
	access->needs = lappend(access->needs, need);
}

/* Whether the user has the privileges of the grant's role, which may not exist. */
static bool
has_role(Oid user, const PgraftGrant *grant)
{
	Oid role;

	if (pgraft_is_public(NameStr(grant->role)))
		return true;
	if (!OidIsValid(user))
		return false;
	role = get_role_oid(NameStr(grant->role), true);
	return OidIsValid(role) && has_privs_of_role(user, role);
}

/* Returns the first required right that the cached grants do not cover, or NULL. */
static const PgraftRequiredRight *
first_missing(const PgraftAccess *access)
{
	/* For each grant: 0 not checked, 1 user has the role, 2 user does not. */
	char *roles = palloc0(cache.count + 1);
	const PgraftRequiredRight *missing_right = NULL;
	ListCell *cell;

	foreach(cell, access->needs)
	{
		const PgraftRequiredRight *need = lfirst(cell);
		uint32 missing = need->rights;

		CHECK_FOR_INTERRUPTS();
		for (int j = 0; j < cache.count && missing != 0; j++)
		{
			const PgraftGrant *grant = &cache.grants[j];

			if ((grant->rights & missing) == 0 || grant->prefix.len > need->key.len ||
				memcmp(grant->prefix.data, need->key.data, grant->prefix.len) != 0)
				continue;
			if (roles[j] == 0)
				roles[j] = has_role(access->user, grant) ? 1 : 2;
			if (roles[j] == 1)
				missing &= ~grant->rights;
		}
		if (missing != 0)
		{
			missing_right = need;
			break;
		}
	}
	pfree(roles);
	return missing_right;
}

/* Records that the cached grants allow the operation. */
static void
accept_cached(PgraftAccess *access)
{
	access->authorization.opening = cache.opening;
	access->authorization.version = cache.version;
}

/* Whether this node's grants cover the required rights, even if not enforced. */
bool
pgraft_access_has_rights(const PgraftAccess *access)
{
	if (access->exempt)
		return true;
	require_cache();
	return first_missing(access) == NULL;
}

/* The message must not reveal whether the keys exist. */
PGRAFT_NORETURN static void
deny(const PgraftRequiredRight *need)
{
	const char *needed = need->rights == PGRAFT_RIGHTS_ALL ? "read and write" :
						 need->rights == PGRAFT_RIGHT_READ ? "read" :
															 "write";
	const char *message;

	if (!need->is_prefix)
		message = psprintf("permission denied for key \"%s\"", pgraft_printable(need->key));
	else if (need->key.len > 0)
		message = psprintf("permission denied for keys with prefix \"%s\"", pgraft_printable(need->key));
	else
		message = "permission denied for all keys";
	ereport(ERROR,
			(errcode(ERRCODE_INSUFFICIENT_PRIVILEGE), errmsg_internal("%s", message),
			 errdetail("The right to %s %s is required.", needed, need->is_prefix ? "all of these keys" : "this key"),
			 errhint("Ask a superuser to grant the right with pgraft_kv_grant().")));
}

/* Checks the required rights and raises an error if one is missing. */
static void
require_rights(PgraftAccess *access)
{
	const PgraftRequiredRight *missing_right = first_missing(access);

	if (missing_right != NULL && !access->local)
	{
		/* The grant may exist, but may not have been applied on this node yet. */
		(void) pgraft_barrier();
		require_cache();
		missing_right = cache.enforced ? first_missing(access) : NULL;
	}
	if (missing_right != NULL)
		deny(missing_right);
	accept_cached(access);
}

PGRAFT_NORETURN static void
raise_grants_changing(void)
{
	ereport(ERROR, (errcode(PGRAFT_ERRCODE_NOT_ACCEPTED),
					errmsg("pgraft request was not accepted: grants on keys changed repeatedly"),
					errdetail("Nothing was changed. The grants were checked %d times.", TRIES_MAX),
					errhint("Retry the request.")));
}

/* ---------- authorized reads and requests ---------- */

/*
 * Runs a query if the grants in the same transaction allow it. Returns the
 * result of pgraft_store_run().
 */
int
pgraft_access_run(PgraftAccess *access, PgraftStoreQuery query, void *request)
{
	if (access == NULL || access->exempt)
		return pgraft_store_run(NULL, query, request);

	/* Usually the cached grants are still current. */
	if (access->authorization.opening == 0 && cache.opening != 0 && cache.enforced && first_missing(access) == NULL)
		accept_cached(access);
	for (int i = 0; i < TRIES_MAX; i++)
	{
		int rc = pgraft_store_run(&access->authorization, query, request);

		if (rc != PGRAFT_STORE_GRANTS_CHANGED)
		{
			/* The cache is outdated, but this query did not need the grants. */
			if (access->authorization.current != cache.version)
				cache.opening = 0;
			return rc;
		}
		require_cache();
		if (cache.enforced)
			require_rights(access);
	}
	raise_grants_changing();
}

/* Whether the store contains grants, according to a query that has run. */
bool
pgraft_access_is_checked(const PgraftAccess *access)
{
	return access != NULL && !access->exempt && access->authorization.current > 0;
}

/*
 * Checks the rights for an operation that is neither a query nor an authorized
 * request.
 */
void
pgraft_access_check(PgraftAccess *access)
{
	if (access->exempt)
		return;
	require_cache();
	if (cache.enforced)
		require_rights(access);
}

/* Returns whether the request must state a version of the grants, and the version. */
static bool
choose_version(PgraftAccess *access, int64 *version)
{
	*version = PGRAFT_AUTHORIZED_EXEMPT;
	if (access->exempt)
	{
		/* Check once, so that the first request is not rejected. */
		if (!send_exempt && cache.opening == 0 && update_cache())
			send_exempt = cache.version > 0;
		return send_exempt;
	}

	/* If the store is unavailable, the engine checks the grants. */
	if (!update_cache())
		return false;
	if (cache.enforced)
		require_rights(access);

	/* If the cluster never had grants, older members may not support them. */
	*version = cache.version;
	return cache.version > 0;
}

/* pgraft_call_raw() for a request that needs rights on keys. */
PgraftResponse
pgraft_access_call_raw(PgraftAccess *access, StringInfo request, int flags)
{
	for (int i = 0; i < TRIES_MAX; i++)
	{
		StringInfoData authorized;
		PgraftResponse response;
		int64 version;

		if (choose_version(access, &version))
		{
			pgraft_wire_authorize(&authorized, request, version);
			response = pgraft_call_raw(&authorized, flags);
			pfree(authorized.data);
		}
		else
			response = pgraft_call_raw(request, flags);
		if (!pgraft_wire_failed(&response, PGRAFT_ERRCODE_GRANTS))
			return response;
		if (access->exempt)
			send_exempt = true;
		else
		{
			/* Without the new grants, the next attempt would be rejected, too. */
			(void) pgraft_barrier();
			require_cache();
		}
	}
	raise_grants_changing();
}

/* pgraft_call() for a request that needs rights on keys. */
PgraftResponse
pgraft_access_call(PgraftAccess *access, StringInfo request, int flags)
{
	PgraftResponse response = pgraft_access_call_raw(access, request, flags);

	pgraft_wire_open(&response);
	return response;
}
