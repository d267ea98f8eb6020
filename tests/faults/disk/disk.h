/*-------------------------------------------------------------------------
 *
 * disk.h
 *	  Simulates power failures, full disks and I/O errors. To be preloaded into a
 *	  server.
 *
 * calls.c replaces functions of the C library, durable.c keeps a copy of the
 * synced data, fault.c decides which calls fail, and files.c has common
 * functions.
 *
 * Errors of the library itself abort the process, so that no test passes by
 * accident. All functions are thread-safe.
 *
 *-------------------------------------------------------------------------
 */
#ifndef POWERCUT_DISK_H
#define POWERCUT_DISK_H

#include <stdbool.h>
#include <sys/types.h>

/* The server must not see these symbols. */
#pragma GCC visibility push(hidden)

/* ---------- files.c ---------- */

/* Identifies a file independently of its name: INODE-BIRTH. */
typedef char file_id[64];

/* Aborts the process with a message from errno. */
extern void fail(const char *what, const char *path) __attribute__((noreturn));

/* snprintf into PATH_MAX bytes. Aborts if the result is too long. */
extern void format(char *buffer, const char *pattern, ...) __attribute__((format(printf, 2, 3)));

/*
 * Gets the id of a file, with the arguments of statx(2). Returns false if it
 * does not exist or is not a regular file.
 */
extern bool identify(int directory, const char *path, int flags, file_id id);

/*
 * Whether a path is in POWERCUT_DIR, or in a directory next to it whose name has a
 * suffix: pgraft's directory is DATA.pgraft.
 */
extern bool is_below_root(const char *path);

/*
 * Gets the path of an open file, in PATH_MAX bytes. Returns false if the file
 * is not below POWERCUT_DIR.
 */
extern bool path_of(int fd, char *path);

/* ---------- durable.c ---------- */

/* Records the synced state of a file, after a successful fsync. */
extern void record(int fd);

/* Records the state of all files as synced. */
extern void record_all(void);

/* ---------- fault.c ---------- */

/*
 * Returns how many bytes a call may write, or -1 with errno if it must fail.
 * Calls without data pass 0 bytes.
 */
extern ssize_t allowed(char call, const char *path, ssize_t bytes);

/*
 * Whether a file is lost, because an fsync failed; marks it as lost if
 * requested. The list is kept in POWERCUT_FAULT.lost, because a restarted
 * worker runs on the same kernel.
 */
extern bool is_lost(int fd, bool lose);

#pragma GCC visibility pop

#endif
