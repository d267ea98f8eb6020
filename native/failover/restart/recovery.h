/* Keeps the server running when recovery has failed; see recovery.c. */
#ifndef PGRAFT_RECOVERY_H
#define PGRAFT_RECOVERY_H

extern void pgraft_recovery_install(void (*restart)(void));
extern void pgraft_recovery_watch(void);
extern bool pgraft_recovery_has_failed(void);
extern TimeLineID pgraft_recovery_timeline(void);
extern XLogRecPtr pgraft_recovery_received(TimeLineID *timeline);
extern void pgraft_recovery_prepare_start(bool crashed);

#endif /* PGRAFT_RECOVERY_H */
