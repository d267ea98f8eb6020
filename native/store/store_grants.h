/* Queries for the grants on keys; see store_grants.c. */
#ifndef PGRAFT_STORE_GRANTS_H
#define PGRAFT_STORE_GRANTS_H

#include "store/store_query.h"

#define PGRAFT_RIGHT_READ  0x01
#define PGRAFT_RIGHT_WRITE 0x02
#define PGRAFT_RIGHTS_ALL  (PGRAFT_RIGHT_READ | PGRAFT_RIGHT_WRITE)

/* Maximum length of a role name, in bytes. */
#define PGRAFT_ROLE_MAX 63

/* Identifies the grants against which rights were checked. */
struct PgraftStoreAuthorization
{
	uint64 opening; /* of the store; 0: not checked */
	int64 version;	/* of the grants */
	int64 current;	/* latest version found in the store */
};

/* A row in the buffer of pgraft_store_grants, followed by role and prefix. */
typedef struct PgraftStoreGrant
{
	uint32 rights;
	uint32 role_len;
	uint32 prefix_len;
} PgraftStoreGrant;

#define PGRAFT_STORE_GRANT_SIZE(grant) MAXALIGN(sizeof(PgraftStoreGrant) + (grant)->role_len + (grant)->prefix_len)

/* pgraft_store_grants: all grants, unless the caller knows the current version. */
typedef struct PgraftStoreGrants
{
	/* request */
	uint64 known_opening;
	int64 known_version;
	char *buffer; /* MAXALIGNed */
	Size capacity;
	/* answer */
	uint64 opening;
	int64 version;
	bool enforced;
	bool unchanged; /* no grants were returned */
	Size used;
	Size needed; /* total size if it did not fit */
} PgraftStoreGrants;

extern int pgraft_store_grants(PgraftStoreHandle *store, void *request);
extern int pgraft_store_check_authorization(PgraftStoreHandle *store, PgraftStoreAuthorization *authorization);

#endif /* PGRAFT_STORE_GRANTS_H */
