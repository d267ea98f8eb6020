/* Files in the data directory for the next start of the server; see work_directory.c. */
#ifndef PGRAFT_WORK_DIRECTORY_H
#define PGRAFT_WORK_DIRECTORY_H

/* Base backups and pg_rewind skip names that begin with "pgsql_tmp". */
#define PGRAFT_WORK_DIRECTORY "pgsql_tmp_pgraft"

extern bool pgraft_work_directory_write(const char *path, const void *data, size_t length, const char *detail);

#endif /* PGRAFT_WORK_DIRECTORY_H */
