/* Checks whether the server accepts connections; see postmaster_status.c. */
#ifndef PGRAFT_POSTMASTER_STATUS_H
#define PGRAFT_POSTMASTER_STATUS_H

extern bool pgraft_server_accepts_connections(void);

#endif /* PGRAFT_POSTMASTER_STATUS_H */
