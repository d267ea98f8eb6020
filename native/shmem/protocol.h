/*
 * protocol.h
 *	  Operations of the engine, their codes and their limits.
 *
 * org.pgraft.node.protocol is the Java counterpart.  Functions for requests and
 * responses are in wire.h.
 */
#ifndef PGRAFT_PROTOCOL_H
#define PGRAFT_PROTOCOL_H

#define PGRAFT_WIRE_VERSION 1

/* The lease id of a key without a lease. */
#define PGRAFT_NO_LEASE 0

/*
 * Limits that the engine enforces, too.  Checking them here gives better
 * messages.
 */
#define PGRAFT_KEY_MAX			480
#define PGRAFT_VALUE_MAX		(1024 * 1024)
#define PGRAFT_REQUEST_MAX		1245184
#define PGRAFT_TXN_COMPARES_MAX 128
#define PGRAFT_TXN_OPS_MAX		128
#define PGRAFT_PUT_MANY_MAX		10000
#define PGRAFT_LEASE_MS_MIN		1000
#define PGRAFT_LEASE_DAYS_MAX	366

/* SQLSTATEs that only pgraft uses. */
#define PGRAFT_ERRCODE_NOT_ACCEPTED MAKE_SQLSTATE('P', 'G', 'R', '0', '1')
#define PGRAFT_ERRCODE_REVISION		MAKE_SQLSTATE('P', 'G', 'R', '0', '2')
/* Internal: the grants have changed, so the session must check and send again. */
#define PGRAFT_ERRCODE_GRANTS  MAKE_SQLSTATE('P', 'G', 'R', '0', '3')
#define PGRAFT_ERRCODE_UNKNOWN ERRCODE_TRANSACTION_RESOLUTION_UNKNOWN

/*
 * The operations: name, name in messages, code.  org.pgraft.node.protocol.Op says what
 * they mean.  It must have the same codes, which WireHeaderTest checks.
 */
#define PGRAFT_OPS(OP) \
	OP(PUT, "put", 1) \
	OP(DELETE, "delete", 2) \
	OP(TXN, "txn", 3) \
	OP(RANGE, "range", 4) \
	OP(COMPACT, "compact", 5) \
	OP(RESET, "reset", 6) \
	OP(LEASE_GRANT, "lease_grant", 7) \
	OP(LEASE_REVOKE, "lease_revoke", 8) \
	OP(LOG_APPEND, "log_append", 10) \
	OP(AUTHORIZED, "authorized", 11) \
	OP(KEY_GRANT, "key_grant", 12) \
	OP(KEY_REVOKE, "key_revoke", 13) \
	OP(KEY_ENFORCE, "key_enforce", 14) \
	OP(CONFIRM_VERSION, "confirm_version", 15) \
	OP(LEASE_KEEP_ALIVE, "lease_keep_alive", 30) \
	OP(LEASE_LIST, "lease_list", 31) \
	OP(LEASE_KEYS, "lease_keys", 32) \
	OP(FAILOVER_STATUS, "failover_status", 34) \
	OP(FAILOVER_HISTORY, "failover_history", 35) \
	OP(FAILOVER_ORDER, "failover_order", 36) \
	OP(CUTOVER_STATUS, "cutover_status", 37) \
	OP(CUTOVER_ORDER, "cutover_order", 38) \
	OP(BARRIER, "barrier", 40) \
	OP(INIT, "init", 41) \
	OP(ADD_NODE, "add_node", 42) \
	OP(REMOVE_NODE, "remove_node", 43) \
	OP(LOG_WAIT, "log_wait", 44) \
	OP(LOG_LIST, "log_list", 46) \
	OP(TEST, "test", 47) \
	OP(SET_DEBUG, "set_debug", 48) \
	OP(TRANSFER, "transfer_leadership", 49) \
	OP(SNAPSHOT, "snapshot", 50) \
	OP(HASH, "hash", 51) \
	OP(BACKUP, "backup", 52) \
	OP(BACKUP_VERIFY, "backup_verify", 53) \
	OP(RESTORE, "restore", 54) \
	OP(REPLACE_NODE, "replace_node", 55) \
	OP(ADD_LEARNER, "add_learner", 56) \
	OP(SEND_CREDENTIALS, "send_credentials", 57) \
	OP(CONFIG_CHANGE, "config_change", 58) \
	OP(CONFIG_STATUS, "config_status", 59) \
	OP(CONFIG_HISTORY, "config_history", 60) \
	OP(RECOVER, "recover", 61) \
	OP(CHECK_PORT, "check_port", 62)

typedef enum PgraftOp
{
#define PGRAFT_OP_CODE(name, text, code) PGRAFT_OP_##name = (code),
	PGRAFT_OPS(PGRAFT_OP_CODE)
#undef PGRAFT_OP_CODE
} PgraftOp;

/*
 * An AUTHORIZED request is this header and another request.  The header ends
 * with the version of the grants that the session has checked, or with EXEMPT
 * for a superuser.
 */
#define PGRAFT_AUTHORIZED_HEADER_SIZE (1 + 1 + 8)
#define PGRAFT_AUTHORIZED_EXEMPT	  INT64CONST(-1)

/* Kind of a FAILOVER_ORDER. */
typedef enum PgraftFailoverOrder
{
	PGRAFT_ORDER_PAUSE = 0,
	PGRAFT_ORDER_RESUME = 1,
	PGRAFT_ORDER_SWITCHOVER = 2,
	PGRAFT_ORDER_FAILOVER = 3,
	PGRAFT_ORDER_COPY = 4,
	PGRAFT_ORDER_DISABLE = 5,
	PGRAFT_ORDER_RESTART = 6,
	PGRAFT_ORDER_RESTART_PENDING = 7,
	PGRAFT_ORDER_CANCEL_RESTART = 8,
	PGRAFT_ORDER_SWITCH_SITE = 9,
	PGRAFT_ORDER_FORCE_FAILOVER = 10,
	PGRAFT_ORDER_DELETE_AND_COPY = 11
} PgraftFailoverOrder;

/* States of a server that C needs.  org.pgraft.shared.health.ServerState has all. */
#define PGRAFT_STATE_STREAMING "streaming"
#define PGRAFT_STATE_WAITING   "waiting"

/* Parts of a TXN request. */
typedef enum PgraftCompareTarget
{
	PGRAFT_TARGET_VERSION = 0,
	PGRAFT_TARGET_CREATE_REVISION = 1,
	PGRAFT_TARGET_MOD_REVISION = 2,
	PGRAFT_TARGET_VALUE = 3,
	PGRAFT_TARGET_LEASE = 4
} PgraftCompareTarget;

typedef enum PgraftCompareOp
{
	PGRAFT_COMPARE_EQUAL = 0,
	PGRAFT_COMPARE_GREATER = 1,
	PGRAFT_COMPARE_LESS = 2,
	PGRAFT_COMPARE_NOT_EQUAL = 3
} PgraftCompareOp;

typedef enum PgraftTxnOp
{
	PGRAFT_TXN_PUT = 1,
	PGRAFT_TXN_RANGE = 2,
	PGRAFT_TXN_DELETE = 3
} PgraftTxnOp;

#define PGRAFT_RANGE_COUNT_ONLY 0x02

/* What LOG_WAIT waits for. */
#define PGRAFT_WAIT_COMMITTED 0
#define PGRAFT_WAIT_APPLIED	  1

/* Bytes in memory that is owned elsewhere. */
typedef struct PgraftBytes
{
	const char *data;
	int len;
} PgraftBytes;

#define PGRAFT_NO_BYTES ((PgraftBytes) {"", 0})

#endif /* PGRAFT_PROTOCOL_H */
