/* Requests a rebuild of the store after signs of corruption; see corruption_report.c. */
#ifndef PGRAFT_CORRUPTION_REPORT_H
#define PGRAFT_CORRUPTION_REPORT_H

extern void pgraft_corruption_prepare(void);
extern void pgraft_corruption_note(void);
extern void pgraft_corruption_report(int64 generation);
extern bool pgraft_corruption_reported(void);

#endif /* PGRAFT_CORRUPTION_REPORT_H */
