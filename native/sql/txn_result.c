/*
 * txn_result.c
 *	  The result of a key-value transaction in jsonb.
 *
 * The transaction has already taken effect, so no stored value may cause an error
 * here.  Values that are not valid text in the database's encoding are returned in
 * base64.
 */
#include "prelude.h"

#include "common/base64.h"
#include "utils/numeric.h"

#include "shmem/text.h"
#include "sql/txn_json.h"

/* In PostgreSQL 19 and later, the state holds the result; earlier versions return it. */
#if PG_VERSION_NUM < 190000
typedef struct JsonbInState
{
	JsonbParseState *parseState;
	JsonbValue *result;
} JsonbInState;

#define pushJsonbValue(state, token, value) ((state)->result = pushJsonbValue(&(state)->parseState, token, value))
#endif

static void
add_key(JsonbInState *state, const char *name)
{
	JsonbValue value;

	value.type = jbvString;
	value.val.string.val = unconstify(char *, name);
	value.val.string.len = strlen(name);
	pushJsonbValue(state, WJB_KEY, &value);
}

static void
add_value(JsonbInState *state, const char *name, JsonbValue value)
{
	add_key(state, name);
	pushJsonbValue(state, WJB_VALUE, &value);
}

static void
add_string(JsonbInState *state, const char *name, const char *text)
{
	add_value(state, name, (JsonbValue) {.type = jbvString, .val.string = {strlen(text), unconstify(char *, text)}});
}

static void
add_number(JsonbInState *state, const char *name, int64 number)
{
	add_value(state, name, (JsonbValue) {.type = jbvNumeric, .val.numeric = int64_to_numeric(number)});
}

/* Adds bytes as the field "name", or in base64 as the field "name_base64". */
static void
add_bytes(JsonbInState *state, const char *name, PgraftBytes bytes)
{
	char *text = pgraft_text_or_null(bytes);
	const void *octets = bytes.data;
	int size;
	int len;

	if (text != NULL)
	{
		add_string(state, name, text);
		return;
	}
	size = pg_b64_enc_len(bytes.len) + 1;
	text = palloc(size);
	len = pg_b64_encode(octets, bytes.len, text, size - 1);
	text[Max(len, 0)] = '\0';
	add_string(state, psprintf("%s_base64", name), text);
}

static void
add_entry_fields(JsonbInState *state, const PgraftWireEntry *entry)
{
	add_bytes(state, "key", entry->key);
	add_bytes(state, "value", entry->value);
	add_number(state, "version", entry->version);
	add_number(state, "create_revision", entry->create_revision);
	add_number(state, "mod_revision", entry->mod_revision);
}

/* Adds the result of a get or get_prefix. */
static void
decode_range(JsonbInState *state, PgraftResponse *response, PgraftJsonOp op)
{
	int64 count = pgraft_wire_get_i64(response);
	bool more = pgraft_wire_get_u8(response) != 0;
	int32 rows = pgraft_wire_get_i32(response);
	PgraftWireEntry entry;

	if (op == PGRAFT_JSON_GET && rows == 0)
	{
		add_value(state, "entry", (JsonbValue) {.type = jbvNull});
		return;
	}
	if (op == PGRAFT_JSON_GET_PREFIX)
	{
		add_number(state, "count", count);
		add_value(state, "more", (JsonbValue) {.type = jbvBool, .val.boolean = more});
		add_key(state, "entries");
		pushJsonbValue(state, WJB_BEGIN_ARRAY, NULL);
	}
	else
		add_key(state, "entry");
	for (int32 i = 0; i < rows; i++)
	{
		pgraft_wire_get_entry(response, &entry);
		pushJsonbValue(state, WJB_BEGIN_OBJECT, NULL);
		add_entry_fields(state, &entry);
		pushJsonbValue(state, WJB_END_OBJECT, NULL);
		if (op == PGRAFT_JSON_GET)
			break;
	}
	if (op == PGRAFT_JSON_GET_PREFIX)
		pushJsonbValue(state, WJB_END_ARRAY, NULL);
}

/* Returns the response to a transaction in jsonb. */
Jsonb *
pgraft_txn_decode(PgraftResponse *response, const PgraftTxnShape *shape)
{
	JsonbInState state = {0};
	const PgraftTxnBranch *branch;
	bool succeeded;
	int count;

	succeeded = pgraft_wire_get_u8(response) != 0;
	branch = succeeded ? &shape->success : &shape->failure;
	pushJsonbValue(&state, WJB_BEGIN_OBJECT, NULL);
	add_value(&state, "succeeded", (JsonbValue) {.type = jbvBool, .val.boolean = succeeded});
	add_number(&state, "revision", pgraft_wire_get_i64(response));
	add_key(&state, "results");
	pushJsonbValue(&state, WJB_BEGIN_ARRAY, NULL);
	count = pgraft_wire_get_u16(response);
	for (int i = 0; i < count && i < branch->count; i++)
	{
		uint8 kind = pgraft_wire_get_u8(response);

		pushJsonbValue(&state, WJB_BEGIN_OBJECT, NULL);
		add_string(&state, "op", pgraft_txn_op_names[branch->ops[i]]);
		if (kind == PGRAFT_TXN_RANGE)
			decode_range(&state, response, branch->ops[i]);
		else if (kind == PGRAFT_TXN_DELETE)
			add_number(&state, "deleted", pgraft_wire_get_i64(response));
		pushJsonbValue(&state, WJB_END_OBJECT, NULL);
	}
	pushJsonbValue(&state, WJB_END_ARRAY, NULL);
	pgraft_wire_close(response);
	pushJsonbValue(&state, WJB_END_OBJECT, NULL);
	return JsonbValueToJsonb(state.result);
}
