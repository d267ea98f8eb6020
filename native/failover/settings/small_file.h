/* Reads small files; see small_file.c. */
#ifndef PGRAFT_SMALL_FILE_H
#define PGRAFT_SMALL_FILE_H

extern ssize_t pgraft_file_read(const char *path, void *buffer, size_t size);
extern int64 pgraft_file_number(const char *path, int64 otherwise);

#endif /* PGRAFT_SMALL_FILE_H */
