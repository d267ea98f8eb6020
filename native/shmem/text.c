/*
 * text.c
 *	  Conversion between SQL values and the data of the engine.
 *
 * The engine stores keys and values as bytes.  SQL text is stored in UTF-8, so
 * that databases with different encodings can share keys; bytea is stored
 * unchanged.  Text that cannot be converted is an error and never stored with
 * replacement characters.
 *
 * Threads: a session's only thread.  Locks: none.
 */
#include "prelude.h"

#include "catalog/namespace.h"
#include "mb/pg_wchar.h"
#include "utils/builtins.h"

#include "shmem/text.h"

/* Error context callback: names the value that could not be converted. */
static void
conversion_context(void *what)
{
	errcontext("converting the %s for pgraft", (const char *) what);
}

/* Calls pg_server_to_any() or pg_any_to_server(). */
static char *
convert(char *(*conversion)(const char *, int, int), const char *data, int len, const char *what)
{
	ErrorContextCallback callback = {
		.callback = conversion_context, .arg = unconstify(char *, what), .previous = error_context_stack};
	char *converted;

	error_context_stack = &callback;
	converted = conversion(data, len, PG_UTF8);
	error_context_stack = callback.previous;
	return converted;
}

/* Converts text to UTF-8.  *data need not end with NUL. */
PgraftBytes
pgraft_utf8(const char *data, int len, const char *what)
{
	const char *converted = convert(pg_server_to_any, data, len, what);

	return (PgraftBytes) {converted, converted == data ? len : (int) strlen(converted)};
}

/* Returns the bytes of a text or bytea value, in the current memory context. */
PgraftBytes
pgraft_from_varlena(const struct varlena *value, PgraftKind kind, const char *what)
{
	PgraftBytes bytes;

	bytes.data = VARDATA_ANY(value);
	bytes.len = VARSIZE_ANY_EXHDR(value);
	return kind == PGRAFT_TEXT ? pgraft_utf8(bytes.data, bytes.len, what) : bytes;
}

/* Raises an error if an argument is NULL. */
void
pgraft_not_null(FunctionCallInfo fcinfo, int number, const char *name)
{
	if (number >= PG_NARGS() || PG_ARGISNULL(number))
		ereport(ERROR, (errcode(ERRCODE_NULL_VALUE_NOT_ALLOWED), errmsg("%s must not be null", name)));
}

void
pgraft_check_key(PgraftBytes key)
{
	if (key.len == 0)
		ereport(ERROR, (errcode(ERRCODE_INVALID_PARAMETER_VALUE), errmsg("key must not be empty")));
	if (key.len > PGRAFT_KEY_MAX)
		ereport(ERROR, (errcode(ERRCODE_PROGRAM_LIMIT_EXCEEDED), errmsg("key is too long"),
						errdetail("The key has %d bytes in UTF-8; the maximum is %d bytes.", key.len, PGRAFT_KEY_MAX)));
}

void
pgraft_check_value(PgraftBytes value)
{
	if (value.len > PGRAFT_VALUE_MAX)
		ereport(ERROR,
				(errcode(ERRCODE_PROGRAM_LIMIT_EXCEEDED), errmsg("value is too long"),
				 errdetail("The value has %d bytes in UTF-8; the maximum is %d bytes.", value.len, PGRAFT_VALUE_MAX)));
}

PgraftBytes
pgraft_key_argument(FunctionCallInfo fcinfo, int number, PgraftKind kind)
{
	PgraftBytes key;

	pgraft_not_null(fcinfo, number, "key");
	key = pgraft_from_varlena(PG_GETARG_VARLENA_PP(number), kind, "key");
	pgraft_check_key(key);
	return key;
}

/* An empty prefix matches every key. */
PgraftBytes
pgraft_prefix_argument(FunctionCallInfo fcinfo, int number, PgraftKind kind)
{
	PgraftBytes prefix;

	pgraft_not_null(fcinfo, number, "prefix");
	prefix = pgraft_from_varlena(PG_GETARG_VARLENA_PP(number), kind, "prefix");
	if (prefix.len > 0)
		pgraft_check_key(prefix);
	return prefix;
}

PgraftBytes
pgraft_value_argument(FunctionCallInfo fcinfo, int number, PgraftKind kind, const char *name)
{
	PgraftBytes value;

	pgraft_not_null(fcinfo, number, name);
	value = pgraft_from_varlena(PG_GETARG_VARLENA_PP(number), kind, name);
	pgraft_check_value(value);
	return value;
}

/*
 * Returns the exclusive end of the range of keys with a prefix: the prefix with
 * its last byte incremented.  An empty prefix, or one of 0xff bytes only, ends
 * with the key space, for which the engine expects "\0".
 */
PgraftBytes
pgraft_prefix_end(PgraftBytes prefix)
{
	static const PgraftBytes end_of_keys = {"\0", 1};
	PgraftBytes end;
	char *bytes;

	end.len = prefix.len;
	while (end.len > 0 && (unsigned char) prefix.data[end.len - 1] == 0xff)
		end.len--;
	if (end.len == 0)
		return end_of_keys;
	bytes = palloc(end.len);
	memcpy(bytes, prefix.data, end.len);
	bytes[end.len - 1]++;
	end.data = bytes;
	return end;
}

/* Whether bytes are valid UTF-8 text. */
bool
pgraft_is_text(PgraftBytes bytes)
{
	return pg_verify_mbstr(PG_UTF8, bytes.data, bytes.len, true);
}

/*
 * Converts bytes to text in the database encoding.  Returns NULL if they are
 * not text or cannot be converted.
 */
char *
pgraft_text_or_null(PgraftBytes bytes)
{
	int encoding = GetDatabaseEncoding();
	char *copy;
	char *converted;
	int size;
	Oid procedure;

	if (!pgraft_is_text(bytes))
		return NULL;
	copy = pnstrdup(bytes.data, bytes.len);
	if (encoding == PG_UTF8 || encoding == PG_SQL_ASCII)
		return copy;
	procedure = FindDefaultConversionProc(PG_UTF8, encoding);
	if (!OidIsValid(procedure))
		return NULL;
	size = bytes.len * MAX_CONVERSION_GROWTH + 1;
	converted = palloc(size);
	if (pg_do_encoding_conversion_buf(procedure, PG_UTF8, encoding, (unsigned char *) copy, bytes.len,
									  (unsigned char *) converted, size, true) != bytes.len)
		return NULL;
	return converted;
}

/*
 * The same for messages: returns bytes that are not text in the hex format of
 * bytea.
 */
char *
pgraft_printable(PgraftBytes bytes)
{
	char *text = pgraft_text_or_null(bytes);
	char *hex;

	if (text != NULL)
		return text;
	hex = palloc(2 + 2 * bytes.len + 1);
	strcpy(hex, "\\x");
	hex[2 + hex_encode(bytes.data, bytes.len, hex + 2)] = '\0';
	return hex;
}

/*
 * Converts UTF-8 text of the engine to the database encoding, for messages and
 * status.  It never raises an error: if the text is not valid, or the database
 * does not use UTF-8, all non-ASCII bytes become question marks.  The text ends
 * after "size" bytes or with NUL.
 */
char *
pgraft_lossy_text(const char *text, int size)
{
	char *copy = pnstrdup(text, size);

	if (GetDatabaseEncoding() != PG_UTF8 || !pg_verify_mbstr(PG_UTF8, copy, strlen(copy), true))
	{
		for (char *c = copy; *c != '\0'; c++)
		{
			if (IS_HIGHBIT_SET(*c))
				*c = '?';
		}
	}
	return copy;
}

/*
 * Converts bytes to text in the database encoding, or raises an error.  For
 * data that is always text, or that a function's bytea variant can read.
 */
static char *
text_or_error(PgraftBytes bytes, const char *what)
{
	if (!pgraft_is_text(bytes))
		ereport(ERROR, (errcode(ERRCODE_CHARACTER_NOT_IN_REPERTOIRE), errmsg("%s is not valid text", what),
						errhint("It was written as bytea. Read it with the bytea variant of the function.")));
	return convert(pg_any_to_server, pnstrdup(bytes.data, bytes.len), bytes.len, what);
}

/* Converts bytes to a text or bytea value. */
Datum
pgraft_datum(PgraftBytes bytes, PgraftKind kind, const char *what)
{
	if (kind == PGRAFT_TEXT)
		return CStringGetTextDatum(text_or_error(bytes, what));
	return PointerGetDatum(cstring_to_text_with_len(bytes.data, bytes.len));
}
