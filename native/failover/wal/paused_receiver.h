/* Lets a standby stream while its replay is paused; see paused_receiver.c. */
#ifndef PGRAFT_PAUSED_RECEIVER_H
#define PGRAFT_PAUSED_RECEIVER_H

extern void pgraft_paused_receiver_init(const char *connection);
extern void pgraft_paused_receiver_check(int64 promised);
extern void pgraft_paused_receiver_start(void);

#endif /* PGRAFT_PAUSED_RECEIVER_H */
