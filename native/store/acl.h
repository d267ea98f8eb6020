/* Access control for keys; see acl.c. */
#ifndef PGRAFT_ACL_H
#define PGRAFT_ACL_H

#include "shmem/request.h"
#include "store/store_grants.h"
#include "store/store_reader.h"

/* Rights that an operation requires on a key, or on all keys with a prefix. */
typedef struct PgraftRequiredRight
{
	PgraftBytes key;
	bool is_prefix;
	uint32 rights;
} PgraftRequiredRight;

/* The rights that an operation requires, and the grants that allow them. */
typedef struct PgraftAccess
{
	bool exempt; /* superusers need no grants */
	bool local;	 /* deny without asking the leader */
	Oid user;	 /* InvalidOid: only grants to "public" count */
	List *needs; /* of PgraftRequiredRight */
	PgraftStoreAuthorization authorization;
} PgraftAccess;

extern void pgraft_access_begin(PgraftAccess *access, bool local);
extern void pgraft_access_require(PgraftAccess *access, uint32 rights, PgraftBytes key, bool is_prefix);
extern int pgraft_access_run(PgraftAccess *access, PgraftStoreQuery query, void *request);
extern bool pgraft_access_is_checked(const PgraftAccess *access);
extern void pgraft_access_check(PgraftAccess *access);
extern PgraftResponse pgraft_access_call(PgraftAccess *access, StringInfo request, int flags);
extern PgraftResponse pgraft_access_call_raw(PgraftAccess *access, StringInfo request, int flags);

/* A grant, as cached by this session. */
typedef struct PgraftGrant
{
	NameData role;
	PgraftBytes prefix;
	uint32 rights;
} PgraftGrant;

extern const PgraftGrant *pgraft_access_grants(int *count, bool *enforced);
extern bool pgraft_access_has_rights(const PgraftAccess *access);
extern bool pgraft_is_public(const char *role);

#endif /* PGRAFT_ACL_H */
