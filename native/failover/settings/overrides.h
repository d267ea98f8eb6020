/* Settings for which pgraft uses another value than the operator's; see overrides.c. */
#ifndef PGRAFT_OVERRIDES_H
#define PGRAFT_OVERRIDES_H

/* A setting that the configuration files cannot change while this server runs. */
typedef struct PgraftOverride
{
	const char *name;
	const char *reason;	  /* a clause that follows "because" */
	const char *hint;	  /* NULL: there is nothing to do */
	const char *argument; /* the value on the command line, or NULL */
	bool needs_restart;	  /* PostgreSQL reads it only at the start */
} PgraftOverride;

extern void pgraft_override_declare(const char *name, const char *reason, const char *hint);
extern void pgraft_override(const char *name, const char *value, const char *reason, const char *hint);
extern const PgraftOverride *pgraft_override_at(int number);
extern PgraftOverride *pgraft_override_find(const char *name);
extern int pgraft_override_compare(const char *name, const char *configured);
extern const char *pgraft_override_argument(const char *name);

#endif /* PGRAFT_OVERRIDES_H */
