/* Runs pgraft_doctor() for the status page and the metrics; see doctor.c. */
#ifndef PGRAFT_DOCTOR_H
#define PGRAFT_DOCTOR_H

/* Whether this process is the background worker of doctor.c. */
extern bool pgraft_is_doctor_worker;

extern void pgraft_doctor_start_if_wanted(void);
extern PGDLLEXPORT void pgraft_doctor_main(Datum argument);

#endif /* PGRAFT_DOCTOR_H */
