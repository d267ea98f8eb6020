/* Tests whether this machine can connect to a TCP port; see check_port.c. */
#ifndef PGRAFT_CHECK_PORT_H
#define PGRAFT_CHECK_PORT_H

extern char *pgraft_port_error(const char *host, const char *port);

#endif /* PGRAFT_CHECK_PORT_H */
