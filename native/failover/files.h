/* Finds out whether the files of this server are still there, and reads small files; see files.c. */
#ifndef PGRAFT_FILES_H
#define PGRAFT_FILES_H

extern bool pgraft_files_are_complete(bool working);
extern ssize_t pgraft_file_read(const char *path, void *buffer, size_t size);
extern int64 pgraft_file_number(const char *path, int64 otherwise);

#endif /* PGRAFT_FILES_H */
