/*
 * prelude.h
 *	  Included first by every file: basic PostgreSQL headers, and macros for
 *	  the differences between PostgreSQL 15 to 19.
 */
#ifndef PGRAFT_PRELUDE_H
#define PGRAFT_PRELUDE_H

#include "postgres.h"

#include "fmgr.h"
#include "miscadmin.h"
#include "pgstat.h"
#include "storage/ipc.h"
#include "storage/latch.h"
#include "storage/lwlock.h"
#include "storage/proc.h"
#include "storage/shmem.h"
#include "storage/spin.h"
#if PG_VERSION_NUM >= 160000
#include "varatt.h"
#endif

/* The layout of Port does not depend on GSSAPI, whose headers may be missing. */
#undef ENABLE_GSS

/* PostgreSQL 18 changed pg_noreturn. */
#define PGRAFT_NORETURN __attribute__((noreturn))

/*
 * The number of this process in the array of processes, and the value that
 * means "any process".
 */
#if PG_VERSION_NUM >= 170000
#define PGRAFT_MY_PROCNO  ((int32) MyProcNumber)
#define PGRAFT_ANY_PROCNO INVALID_PROC_NUMBER
#elif PG_VERSION_NUM >= 150000
#define PGRAFT_MY_PROCNO  ((int32) MyProc->pgprocno)
#define PGRAFT_ANY_PROCNO InvalidBackendId
#else
#error "pgraft needs PostgreSQL 15 or later"
#endif

/* Flags for RequestCheckpoint(). */
#if PG_VERSION_NUM >= 190000
#define PGRAFT_CHECKPOINT_AT_ONCE (CHECKPOINT_FAST | CHECKPOINT_FORCE)
#else
#define PGRAFT_CHECKPOINT_AT_ONCE (CHECKPOINT_IMMEDIATE | CHECKPOINT_FORCE)
#endif

/* The tablespace of a block to which a WAL record refers. */
#if PG_VERSION_NUM >= 160000
#define PGRAFT_BLOCK_TABLESPACE(block) ((block)->rlocator.spcOid)
#else
#define PGRAFT_BLOCK_TABLESPACE(block) ((block)->rnode.spcNode)
#endif

/* What a process waits for now, and the class of this event, such as PG_WAIT_LOCK. */
#define PGRAFT_WAIT_EVENT(process) (*(const volatile uint32 *) &(process)->wait_event_info)
#define PGRAFT_WAIT_CLASS(event)   ((event) & 0xFF000000)

/* Processes the interrupts of the startup process, and of the WAL receiver. */
#if PG_VERSION_NUM >= 180000
#define PGRAFT_STARTUP_INTERRUPTS()	 ProcessStartupProcInterrupts()
#define PGRAFT_RECEIVER_INTERRUPTS() CHECK_FOR_INTERRUPTS()
#else
#define PGRAFT_STARTUP_INTERRUPTS()	 HandleStartupProcInterrupts()
#define PGRAFT_RECEIVER_INTERRUPTS() ProcessWalRcvInterrupts()
#endif

/*
 * The library hides all symbols that are not declared as exported.  Before
 * PostgreSQL 16, this macro does not export the function itself.
 */
#if PG_VERSION_NUM < 160000
#undef PG_FUNCTION_INFO_V1
#define PG_FUNCTION_INFO_V1(funcname) \
	extern PGDLLEXPORT Datum funcname(PG_FUNCTION_ARGS); \
	extern PGDLLEXPORT const Pg_finfo_record *CppConcat(pg_finfo_, funcname)(void); \
	const Pg_finfo_record *CppConcat(pg_finfo_, funcname)(void) \
	{ \
		static const Pg_finfo_record my_finfo = {1}; \
		return &my_finfo; \
	} \
	extern int no_such_variable
#endif

#endif /* PGRAFT_PRELUDE_H */
