/*
 * check_port.c
 *	  Tests whether this machine can connect to a TCP port.  No data is sent.
 */
#include "prelude.h"

#include <netdb.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "fmgr.h"
#include "utils/builtins.h"

#include "shmem/shared.h"
#include "sql/check_port.h"

PG_FUNCTION_INFO_V1(pgraft_check_port);

/* The kernel repeats a lost packet after one second. */
#define TIMEOUT_NS (2 * PGRAFT_NS_PER_S)
#define POLL_MS	   100

/* Returns 0 or an error number.  A cancel ends the wait; the caller handles it when the socket is closed. */
static int
await_connection(int descriptor)
{
	int64 deadline_ns = pgraft_boottime() + TIMEOUT_NS;
	struct pollfd writable = {.fd = descriptor, .events = POLLOUT};
	int error = 0;
	socklen_t size = sizeof(error);

	while (poll(&writable, 1, POLL_MS) <= 0)
		if (QueryCancelPending || ProcDiePending || pgraft_boottime() > deadline_ns)
			return ETIMEDOUT;
	return getsockopt(descriptor, SOL_SOCKET, SO_ERROR, &error, &size) == 0 ? error : errno;
}

static int
try_address(const struct addrinfo *address)
{
	int descriptor = socket(address->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	int error = 0;

	if (descriptor < 0)
		return errno;
	if (connect(descriptor, address->ai_addr, address->ai_addrlen) != 0)
		error = errno == EINPROGRESS ? await_connection(descriptor) : errno;
	close(descriptor);
	return error;
}

/* Returns why no address of the host accepts a connection, or NULL. */
char *
pgraft_port_error(const char *host, const char *port)
{
	const struct addrinfo wanted = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICSERV};
	struct addrinfo *addresses;
	int result = getaddrinfo(host, port, &wanted, &addresses);
	int error = EHOSTUNREACH;

	if (result != 0)
		return psprintf("could not translate host name \"%s\" to address: %s", host, gai_strerror(result));
	for (const struct addrinfo *address = addresses; address != NULL && error != 0; address = address->ai_next)
		error = try_address(address);
	freeaddrinfo(addresses);
	CHECK_FOR_INTERRUPTS();
	return error == 0 ? NULL : pstrdup(strerror(error));
}

Datum
pgraft_check_port(PG_FUNCTION_ARGS)
{
	int32 port = PG_GETARG_INT32(1);
	const char *error;

	if (port < 1 || port > PG_UINT16_MAX)
		ereport(ERROR, (errcode(ERRCODE_INVALID_PARAMETER_VALUE), errmsg("port must be between 1 and 65535")));
	error = pgraft_port_error(text_to_cstring(PG_GETARG_TEXT_PP(0)), psprintf("%d", port));
	if (error == NULL)
		PG_RETURN_NULL();
	PG_RETURN_TEXT_P(cstring_to_text(error));
}
