/* The programs that this server runs, which an upgrade can replace; see programs.c. */
#ifndef PGRAFT_PROGRAMS_H
#define PGRAFT_PROGRAMS_H

extern void pgraft_programs_install(void);
extern void pgraft_programs_note_java(void);
extern const char *pgraft_programs_directory(void);
extern char *pgraft_programs_trial_script(void);
extern char *pgraft_programs_class_path(bool copies);
extern bool pgraft_programs_jars_replaced(void);
extern bool pgraft_programs_replaced(void);

#endif /* PGRAFT_PROGRAMS_H */
