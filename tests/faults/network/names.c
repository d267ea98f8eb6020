/*
 * names.c
 *	  Resolves host names such as 10-0-0-1.example.com, and simulates an outage of the name servers.
 *
 * During an outage, requests wait.  It lasts as long as the file NAMES_OUTAGE exists.
 */
#include <dlfcn.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define SUFFIX ".example.com"

int
getaddrinfo(const char *name, const char *service, const struct addrinfo *hints, struct addrinfo **result)
{
	int (*original)(const char *, const char *, const struct addrinfo *, struct addrinfo **) =
		dlsym(RTLD_NEXT, "getaddrinfo");
	const char *suffix = name == NULL ? NULL : strstr(name, SUFFIX);
	char address[64];

	if (suffix == NULL)
		return original(name, service, hints, result);
	while (access(getenv("NAMES_OUTAGE"), F_OK) == 0)
		usleep(20000);
	snprintf(address, sizeof(address), "%.*s", (int) (suffix - name), name);
	for (char *at = address; *at != '\0'; at++)
		if (*at == '-')
			*at = '.';
	return original(address, service, hints, result);
}
