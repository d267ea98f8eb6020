/* Preparation of the engine's data directory; see data_directory.c. */
#ifndef PGRAFT_DATA_DIRECTORY_H
#define PGRAFT_DATA_DIRECTORY_H

/*
 * Creates missing directories. Returns NULL, or the reason why the directory
 * cannot be used, in the current memory context.
 */
extern const char *pgraft_data_directory_prepare(void);

#endif /* PGRAFT_DATA_DIRECTORY_H */
