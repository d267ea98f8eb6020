/*
 * txn_json.c
 *	  pgraft_kv_txn(): runs a key-value transaction that is described in jsonb.
 *
 * docs/reference/keys.md describes the format.  Unknown fields are errors, because
 * ignoring a misspelled field could change what the transaction does.
 */
#include "prelude.h"

#include "libpq/pqformat.h"
#include "utils/builtins.h"
#include "utils/numeric.h"

#include "shmem/request.h"
#include "shmem/text.h"
#include "sql/txn_json.h"
#include "store/acl.h"

PG_FUNCTION_INFO_V1(pgraft_kv_txn);

/* An element of one of the three lists, with its position for error messages. */
typedef struct Element
{
	const char *list;
	int index;
	JsonbContainer *object;
} Element;

/* In the order of PgraftJsonOp. */
const char *const pgraft_txn_op_names[] = {"put", "get", "get_prefix", "delete", "delete_prefix", NULL};

static const PgraftBytes first_key = {"\0", 1};

PGRAFT_NORETURN static void
invalid(const Element *element, const char *problem, const char *hint)
{
	ereport(ERROR, (errcode(ERRCODE_INVALID_PARAMETER_VALUE), errmsg("invalid transaction: %s", problem),
					errdetail("The error is in %s[%d].", element->list, element->index), errhint("%s", hint)));
}

/* Checks that a list is an array and returns its length. */
static int
element_count(Jsonb *list, const char *name, int limit)
{
	int length;

	if (!JB_ROOT_IS_ARRAY(list) || JB_ROOT_IS_SCALAR(list))
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE), errmsg("invalid transaction: %s must be a JSON array", name),
				 errhint("Use [] for an empty list.")));
	length = JB_ROOT_COUNT(list);
	if (length > limit)
		ereport(ERROR,
				(errcode(ERRCODE_PROGRAM_LIMIT_EXCEEDED), errmsg("invalid transaction: %s has too many elements", name),
				 errdetail("It has %d elements; the maximum is %d.", length, limit)));
	return length;
}

static Element
element_at(Jsonb *list, const char *name, int index)
{
	Element element = {name, index, NULL};
	JsonbValue *value = getIthJsonbValueFromContainer(&list->root, index);

	if (value == NULL || value->type != jbvBinary || !JsonContainerIsObject(value->val.binary.data))
		invalid(&element, "element is not a JSON object",
				"Specify each condition and each operation as a JSON object.");
	element.object = value->val.binary.data;
	return element;
}

/* Raises an error for fields that are not in "known", which ends with NULL. */
static void
check_fields(const Element *element, const char *const *known)
{
	JsonbIterator *iterator = JsonbIteratorInit(element->object);
	JsonbIteratorToken token;
	JsonbValue field;

	(void) JsonbIteratorNext(&iterator, &field, true);
	while ((token = JsonbIteratorNext(&iterator, &field, true)) != WJB_DONE)
	{
		const char *const *name = known;

		if (token != WJB_KEY)
			continue;
		while (*name != NULL && (strlen(*name) != (size_t) field.val.string.len ||
								 memcmp(*name, field.val.string.val, field.val.string.len) != 0))
			name++;
		if (*name == NULL)
			invalid(element, psprintf("unknown field \"%s\"", pnstrdup(field.val.string.val, field.val.string.len)),
					"Remove the field, or correct its name.");
	}
}

static JsonbValue *
field_of(const Element *element, const char *name)
{
	return getKeyJsonValueFromContainer(element->object, name, strlen(name), NULL);
}

static PgraftBytes
string_field(const Element *element, const char *name)
{
	JsonbValue *value = field_of(element, name);

	if (value == NULL || value->type != jbvString)
		invalid(element, psprintf("field \"%s\" %s", name, value == NULL ? "is missing" : "is not a string"),
				psprintf("Specify \"%s\" as a JSON string.", name));
	return pgraft_utf8(value->val.string.val, value->val.string.len, name);
}

static int64
number_field(const Element *element, const char *name)
{
	JsonbValue *value = field_of(element, name);
	char *text;
	char *end;
	int64 number;

	if (value == NULL || value->type != jbvNumeric)
		invalid(element, psprintf("field \"%s\" %s", name, value == NULL ? "is missing" : "is not a number"),
				psprintf("Specify \"%s\" as a JSON number.", name));
	text = DatumGetCString(DirectFunctionCall1(numeric_out, NumericGetDatum(value->val.numeric)));
	errno = 0;
	number = strtoll(text, &end, 10);
	if (*end != '\0' || errno != 0 || number < 0)
		invalid(element, psprintf("field \"%s\" is out of range", name),
				psprintf("Specify \"%s\" as an integer between 0 and %lld.", name, (long long) PG_INT64_MAX));
	return number;
}

/* Returns the position of a field's value in "words", which ends with NULL. */
static int
word_field(const Element *element, const char *name, const char *const *words, const char *hint)
{
	PgraftBytes value = string_field(element, name);

	for (int i = 0; words[i] != NULL; i++)
	{
		if (strlen(words[i]) == (size_t) value.len && memcmp(words[i], value.data, value.len) == 0)
			return i;
	}
	invalid(element, psprintf("field \"%s\" has an unknown value", name), hint);
}

static PgraftBytes
key_field(const Element *element)
{
	PgraftBytes key = string_field(element, "key");

	if (key.len == 0 || key.len > PGRAFT_KEY_MAX)
		invalid(element, key.len == 0 ? "key is empty" : "key is too long",
				psprintf("Use a key of 1 to %d bytes in UTF-8.", PGRAFT_KEY_MAX));
	return key;
}

/* Returns a prefix or a value, which can be empty. */
static PgraftBytes
limited_field(const Element *element, const char *name, int max)
{
	PgraftBytes bytes = string_field(element, name);

	if (bytes.len > max)
		invalid(element, psprintf("%s is too long", name),
				psprintf("Use a %s of at most %d bytes in UTF-8.", name, max));
	return bytes;
}

static void
encode_compare(StringInfo request, PgraftAccess *access, const Element *element)
{
	/* In the order of PgraftCompareTarget and PgraftCompareOp. */
	static const char *const targets[] = {"version", "create", "mod", "value", "lease", NULL};
	static const char *const ops[] = {"=", ">", "<", "!=", NULL};
	static const char *const fields[] = {"key", "target", "op", "value", NULL};
	PgraftCompareTarget target;
	PgraftCompareOp op;
	PgraftBytes key;

	check_fields(element, fields);
	key = key_field(element);
	pgraft_access_require(access, PGRAFT_RIGHT_READ, key, false);
	target = word_field(element, "target", targets, "Use \"value\", \"version\", \"create\", \"mod\" or \"lease\".");
	op = word_field(element, "op", ops, "Use \"=\", \"!=\", \"<\" or \">\".");
	if (target == PGRAFT_TARGET_VALUE)
		pgraft_wire_put_compare(request, target, op, key, 0, limited_field(element, "value", PGRAFT_VALUE_MAX));
	else
		pgraft_wire_put_compare(request, target, op, key, number_field(element, "value"), PGRAFT_NO_BYTES);
}

static PgraftJsonOp
encode_op(StringInfo request, PgraftAccess *access, const Element *element)
{
	/* In the order of PgraftJsonOp. */
	static const char *const fields[][5] = {
		{"op", "key", "value", "lease", NULL},
		{"op", "key", NULL},
		{"op", "prefix", "limit", NULL},
		{"op", "key", NULL},
		{"op", "prefix", NULL},
	};
	PgraftJsonOp op;
	PgraftBytes key;
	PgraftBytes prefix;
	int64 limit = 0;
	int64 lease = PGRAFT_NO_LEASE;

	op = word_field(element, "op", pgraft_txn_op_names,
					"Use \"put\", \"get\", \"get_prefix\", \"delete\" or \"delete_prefix\".");
	check_fields(element, fields[op]);
	switch (op)
	{
		case PGRAFT_JSON_PUT:
			pq_sendbyte(request, PGRAFT_TXN_PUT);
			if (field_of(element, "lease") != NULL)
				lease = number_field(element, "lease");
			key = key_field(element);
			pgraft_access_require(access, PGRAFT_RIGHT_WRITE, key, false);
			pgraft_wire_put_put(request, key, limited_field(element, "value", PGRAFT_VALUE_MAX), lease);
			break;
		case PGRAFT_JSON_GET:
			pq_sendbyte(request, PGRAFT_TXN_RANGE);
			key = key_field(element);
			pgraft_access_require(access, PGRAFT_RIGHT_READ, key, false);
			pgraft_wire_put_range(request, key, PGRAFT_NO_BYTES, 0, 0, 0);
			break;
		case PGRAFT_JSON_GET_PREFIX:
			prefix = limited_field(element, "prefix", PGRAFT_KEY_MAX);
			if (field_of(element, "limit") != NULL)
				limit = number_field(element, "limit");
			pgraft_access_require(access, PGRAFT_RIGHT_READ, prefix, true);
			pq_sendbyte(request, PGRAFT_TXN_RANGE);
			pgraft_wire_put_range(request, prefix.len > 0 ? prefix : first_key, pgraft_prefix_end(prefix), limit, 0, 0);
			break;
		case PGRAFT_JSON_DELETE:
			pq_sendbyte(request, PGRAFT_TXN_DELETE);
			key = key_field(element);
			pgraft_access_require(access, PGRAFT_RIGHT_WRITE, key, false);
			pgraft_wire_put_delete(request, key, PGRAFT_NO_BYTES);
			break;
		case PGRAFT_JSON_DELETE_PREFIX:
			prefix = limited_field(element, "prefix", PGRAFT_KEY_MAX);
			if (prefix.len == 0)
				invalid(element, "prefix is empty", "Use pgraft_kv_reset() to delete all keys.");
			pgraft_access_require(access, PGRAFT_RIGHT_WRITE, prefix, true);
			pq_sendbyte(request, PGRAFT_TXN_DELETE);
			pgraft_wire_put_delete(request, prefix, pgraft_prefix_end(prefix));
			break;
	}
	if (request->len > PGRAFT_REQUEST_MAX)
		ereport(ERROR, (errcode(ERRCODE_PROGRAM_LIMIT_EXCEEDED), errmsg("transaction is too large"),
						errdetail("The operations up to %s[%d] need %d bytes; the maximum is %d.", element->list,
								  element->index, request->len, PGRAFT_REQUEST_MAX)));
	return op;
}

static void
encode_branch(StringInfo request, PgraftAccess *access, Jsonb *list, const char *name, PgraftTxnBranch *branch,
			  bool *reads)
{
	branch->count = element_count(list, name, PGRAFT_TXN_OPS_MAX);
	pq_sendint16(request, (uint16) branch->count);
	for (int i = 0; i < branch->count; i++)
	{
		Element element = element_at(list, name, i);

		branch->ops[i] = encode_op(request, access, &element);
		if (branch->ops[i] == PGRAFT_JSON_GET || branch->ops[i] == PGRAFT_JSON_GET_PREFIX)
			*reads = true;
	}
}

/* Builds a TXN request from the three lists and collects the keys that it accesses. */
static void
encode(StringInfo request, PgraftAccess *access, Jsonb *compares, Jsonb *success, Jsonb *failure, PgraftTxnShape *shape)
{
	int count = element_count(compares, "compares", PGRAFT_TXN_COMPARES_MAX);

	pgraft_wire_begin(request, PGRAFT_OP_TXN);
	pq_sendint16(request, (uint16) count);
	for (int i = 0; i < count; i++)
	{
		Element element = element_at(compares, "compares", i);

		encode_compare(request, access, &element);
	}
	shape->reads = false;
	encode_branch(request, access, success, "success", &shape->success, &shape->reads);
	encode_branch(request, access, failure, "failure", &shape->failure, &shape->reads);
}

Datum
pgraft_kv_txn(PG_FUNCTION_ARGS)
{
	StringInfoData request;
	PgraftResponse response;
	PgraftAccess access;
	PgraftTxnShape *shape = palloc(sizeof(*shape));

	for (int i = 0; i < 3; i++)
	{
		static const char *const names[] = {"compares", "success", "failure"};

		pgraft_not_null(fcinfo, i, names[i]);
	}
	pgraft_access_begin(&access, false);
	encode(&request, &access, PG_GETARG_JSONB_P(0), PG_GETARG_JSONB_P(1), PG_GETARG_JSONB_P(2), shape);
	pgraft_prevent_write("pgraft_kv_txn()");
	response = pgraft_access_call(&access, &request, PGRAFT_CALL_WRITE | (shape->reads ? PGRAFT_CALL_LARGE : 0));
	PG_RETURN_JSONB_P(pgraft_txn_decode(&response, shape));
}
