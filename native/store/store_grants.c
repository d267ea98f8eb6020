/*
 * store_grants.c
 *	  Queries for the grants on keys.
 *
 * Checking whether a user has the privileges of a role needs the system
 * catalogs, which cannot be read during an LMDB transaction. A session
 * therefore reads the grants first and checks the rights. The actual read then
 * verifies in its own transaction that the version of the grants is unchanged.
 * Each change of the grants increments the version.
 *
 * As in store_query.c, the functions must not raise errors, allocate memory or
 * wait.
 */
#include "prelude.h"

#include "store/store_grants.h"

/*
 * Offset of the role in a record of the table "key_grant". Format: rights,
 * length of the role, role, prefix.
 */
#define RECORD_ROLE 2

/* Reads the version and whether grants are enforced. */
static int
read_state(PgraftStoreHandle *store, int64 *version, bool *enforced)
{
	int64 number = 0;
	int rc;

	*version = 0;
	rc = pgraft_store_read_meta(store, "grants_enforced", &number);
	*enforced = number != 0;
	if (rc == MDB_SUCCESS)
		rc = pgraft_store_read_meta(store, "grants_version", version);
	return rc;
}

/*
 * Checks that the authorization is still valid. Returns
 * PGRAFT_STORE_GRANTS_CHANGED if the rights must be checked again.
 */
int
pgraft_store_check_authorization(PgraftStoreHandle *store, PgraftStoreAuthorization *authorization)
{
	bool enforced;
	int rc;

	rc = read_state(store, &authorization->current, &enforced);
	if (rc != MDB_SUCCESS || !enforced)
		return rc;
	return authorization->opening == store->opening && authorization->version == authorization->current ?
			   MDB_SUCCESS :
			   PGRAFT_STORE_GRANTS_CHANGED;
}

/* Parses a record. Role and prefix follow the header in the map. */
static int
parse_grant(MDB_val data, PgraftStoreGrant *grant)
{
	const unsigned char *record = data.mv_data;

	if (data.mv_size < RECORD_ROLE)
		return PGRAFT_STORE_CORRUPT;
	grant->rights = record[0];
	grant->role_len = record[1];
	if (grant->rights == 0 || (grant->rights & ~PGRAFT_RIGHTS_ALL) != 0 || grant->role_len == 0 ||
		grant->role_len > PGRAFT_ROLE_MAX || data.mv_size < RECORD_ROLE + grant->role_len ||
		data.mv_size > RECORD_ROLE + grant->role_len + PGRAFT_KEY_MAX)
		return PGRAFT_STORE_CORRUPT;
	grant->prefix_len = (uint32) (data.mv_size - RECORD_ROLE - grant->role_len);
	return MDB_SUCCESS;
}

/* request: a PgraftStoreGrants */
int
pgraft_store_grants(PgraftStoreHandle *store, void *request)
{
	PgraftStoreGrants *grants = request;
	MDB_val key;
	MDB_val data;
	int rc;

	grants->used = 0;
	grants->needed = 0;
	grants->opening = store->opening;
	rc = read_state(store, &grants->version, &grants->enforced);
	if (rc != MDB_SUCCESS)
		return rc;
	grants->unchanged = grants->opening == grants->known_opening && grants->version == grants->known_version;
	if (grants->unchanged || grants->version == 0)
		return MDB_SUCCESS;

	for (rc = mdb_cursor_get(store->grants, &key, &data, MDB_FIRST); rc == MDB_SUCCESS;
		 rc = mdb_cursor_get(store->grants, &key, &data, MDB_NEXT))
	{
		PgraftStoreGrant grant;
		Size size;
		char *row = grants->buffer + grants->used;

		rc = parse_grant(data, &grant);
		if (rc != MDB_SUCCESS)
			return rc;
		size = PGRAFT_STORE_GRANT_SIZE(&grant);
		grants->needed += size;
		if (grants->needed > grants->capacity)
			continue;
		memcpy(row, &grant, sizeof(grant));
		memcpy(row + sizeof(grant), (char *) data.mv_data + RECORD_ROLE, grant.role_len + grant.prefix_len);
		grants->used += size;
	}
	if (rc != MDB_NOTFOUND)
		return rc;
	return grants->needed > grants->capacity ? PGRAFT_STORE_TOO_SMALL : MDB_SUCCESS;
}
