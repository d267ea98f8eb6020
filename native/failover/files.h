/* Finds out whether the files of this server are still there; see files.c. */
#ifndef PGRAFT_FILES_H
#define PGRAFT_FILES_H

extern bool pgraft_files_are_complete(bool working);

#endif /* PGRAFT_FILES_H */
